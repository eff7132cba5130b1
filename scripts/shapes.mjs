// Writes the input shapes of every operation from AWS's service models: all of each shape to src/request/shapes/model.rs, and where
// attribute values are in it to pkg-config/src/base/codec/request-shapes.ts.
//
//   node scripts/shapes.mjs DYNAMODB/service-2.json STREAMS/service-2.json && npm run format
//
// The models are those that botocore carries: `data/dynamodb/2012-08-10` and `data/dynamodbstreams/2012-08-10` of the Python
// package, unpacked with gunzip. Run it again when the API has grown; the diff then is the API's own.
import { readFileSync, writeFileSync } from 'node:fs';

const models = process.argv.slice(2).map((path) => JSON.parse(readFileSync(path, 'utf8')));
if (models.length !== 2) {
  console.error('usage: node scripts/shapes.mjs DYNAMODB_MODEL STREAMS_MODEL');
  process.exit(2);
}

const structures = new Map();
const constant = (name) => name.replace(/([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])/g, '$1$3_$2$4').toUpperCase();
const scalars = {
  string: 'String',
  boolean: 'Boolean',
  integer: 'Integer',
  long: 'Long',
  double: 'Double',
  float: 'Double',
  timestamp: 'Timestamp',
  blob: 'Blob',
};

function shape(shapes, name) {
  const { type, member, value } = shapes[name];
  if (name === 'AttributeValue') return 'Shape::AttributeValue';
  if (type === 'list') return `Shape::List(&${shape(shapes, member.shape)})`;
  if (type === 'map') {
    return value.shape === 'AttributeValue' ? 'Shape::Attributes' : `Shape::Map(&${shape(shapes, value.shape)})`;
  }
  if (type === 'structure') {
    structure(shapes, name);
    return `Shape::Structure(&${constant(name)})`;
  }
  if (!(type in scalars)) throw new Error(`${name}: no shape for ${type}`);
  return `Shape::${scalars[type]}`;
}

function structure(shapes, name) {
  const text = [];
  if (!structures.has(name)) {
    structures.set(name, text);
    for (const [member, target] of Object.entries(shapes[name].members)) {
      text.push(`Member { name: "${member}", shape: ${shape(shapes, target.shape)} }`);
    }
  }
}

const arms = [];
for (const { operations, shapes } of models) {
  for (const [name, { input }] of Object.entries(operations).sort(([a], [b]) => (a < b ? -1 : 1))) {
    structure(shapes, input.shape);
    arms.push(`Operation::${name} => &${constant(input.shape)},`);
  }
}

const write = (path, text) => writeFileSync(new URL(`../${path}`, import.meta.url), text);
const sorted = (map) => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
const statics = sorted(structures).map(
  ([name, members]) =>
    `static ${constant(name)}: Structure = Structure { name: "${name}", members: &[${members.join(', ')}] };\n`,
);

write(
  'src/request/shapes/model.rs',
  `//! The input shapes of every operation. Written by scripts/shapes.mjs from AWS's service models; not edited by hand.

use super::{Member, Shape, Structure};
use crate::request::Operation;

/// The structure that an operation's body is read into.
pub const fn input(operation: Operation) -> &'static Structure {
    match operation {
        ${arms.join('\n')}
    }
}

${statics.join('\n')}`,
);

/** Structures that hold attribute values, by name, each behind those that it is made of. */
const holders = new Map();

/** Where the attribute values are in a shape, as TypeScript; undefined if it has none. */
function content(shapes, name) {
  const { type, member, value, members } = shapes[name];
  if (name === 'AttributeValue') return `'value'`;
  if (type === 'list' && member.shape === 'AttributeValue') return `'values'`;
  if (type === 'map' && value.shape === 'AttributeValue') return `'attributes'`;
  if (type === 'list' || type === 'map') {
    const each = content(shapes, (member ?? value).shape);
    return each && `each(${each})`;
  }
  if (type !== 'structure') return undefined;
  if (!holders.has(name)) {
    const held = Object.entries(members).map(([key, target]) => [key, content(shapes, target.shape)]);
    const holding = held
      .filter(([, content]) => content !== undefined)
      .map(([key, content]) => (key === content ? key : `${key}: ${content}`));
    holders.set(name, holding.length > 0 ? `shape({ ${holding.join(', ')} })` : undefined);
  }
  return holders.get(name) && name;
}

const requests = models.flatMap(({ operations, shapes }) =>
  Object.entries(operations).flatMap(([name, { input }]) => {
    const holder = content(shapes, input.shape);
    return holder === undefined ? [] : [`${name}: ${holder},`];
  }),
);
const constants = [...holders].flatMap(([name, text]) => (text === undefined ? [] : [`const ${name} = ${text};`]));

write(
  'pkg-config/src/base/codec/request-shapes.ts',
  `// Where the attribute values are in each operation's request. Written by scripts/shapes.mjs from AWS's service models; not edited by hand.
import { each, plainShape, type Shape, shape } from './shapes.js';

${constants.join('\n')}

const shapes: Record<string, Shape> = {
  ${requests.join('\n  ')}
};

/** Where the attribute values are in a request of \`operation\`. */
export function requestShape(operation: string): Shape {
  return shapes[operation] ?? plainShape;
}
`,
);
