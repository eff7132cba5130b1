// JSON with tags for the types that it lacks. The format is permanent: see docs/reference/formats.md.
import { base64 } from '../../base/bytes.js';

export const VALUE_BYTES_MAX = 400_000;
const DEPTH_MAX = 200;

/** Unlike `instanceof`, it recognises the objects of other realms. */
export const typeName = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

export const isPlainObject = (value: unknown): value is Record<string, unknown> =>
  typeName(value) === 'Object' && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

export function checkValueSize(bytes: number): void {
  if (bytes > VALUE_BYTES_MAX) throw new RangeError('The encoded value exceeds 400,000 bytes');
}

/** @throws TypeError with the path of an unsupported value */
export function stringify(root: unknown): string {
  const ancestors: unknown[] = [];
  let json = '';
  // Stops early, because shared references can make the text exponentially larger than the value.
  const append = (text: string) => {
    json += text;
    checkValueSize(json.length);
  };
  const write = (value: unknown, path: string): void => {
    const reject = (reason: string) => {
      throw new TypeError(`Cannot store ${path}: it is ${reason}`);
    };
    const container = <Child>(
      open: string,
      children: Iterable<Child>,
      each: (child: Child, index: number) => void,
      close: string,
    ) => {
      if (ancestors.includes(value)) reject('part of a cycle');
      if (ancestors.push(value) > DEPTH_MAX) reject(`nested beyond ${DEPTH_MAX} levels`);
      append(open);
      let index = 0;
      for (const child of children) {
        if (index > 0) append(',');
        each(child, index++);
      }
      append(close);
      ancestors.pop();
    };
    const element = (child: unknown, index: number) => write(child, `${path}[${index}]`);
    const pair = ([key, child]: unknown[], index: number) => {
      append('[');
      write(key, `${path}[${index}][0]`);
      append(',');
      write(child, `${path}[${index}][1]`);
      append(']');
    };
    const property = ([name, child]: [string, unknown]) => {
      append(`${JSON.stringify(name[0] === '$' ? `$${name}` : name)}:`);
      write(child, `${path}.${name}`);
    };
    const type = typeof value === 'object' ? typeName(value) : typeof value;
    if (Object.is(value, -0)) append('{"$number":"-0"}');
    else if (type === 'string' || type === 'boolean' || value === null || Number.isFinite(value)) append(JSON.stringify(value));
    else if (type === 'number' || type === 'bigint') append(`{"$${type}":"${value}"}`);
    else if (type === 'undefined') append('{"$undefined":true}');
    else if (type === 'Date') append(`{"$date":"${new Date(value as Date).toJSON() ?? reject('an invalid Date')}"}`);
    else if (type === 'Uint8Array') {
      checkValueSize((value as Uint8Array).length);
      append(`{"$bytes":"${base64(value as Uint8Array)}"}`);
    } else if (type === 'Array') container('[', value as unknown[], element, ']');
    else if (type === 'Set') container('{"$set":[', value as Set<unknown>, element, ']}');
    else if (type === 'Map') container('{"$map":[', value as Map<unknown, unknown>, pair, ']}');
    else if (isPlainObject(value)) container('{', Object.entries(value), property, '}');
    else reject(`of type ${(value as object).constructor?.name || type}`);
  };
  write(root, 'value');
  return json;
}

function fromTag(tag: string, content: unknown): unknown {
  if (tag === '$undefined' && content === true) return undefined;
  if (typeof content === 'string') {
    if (tag === '$date' && new Date(content).toJSON()) return new Date(content);
    if (tag === '$bigint' && /^-?\d+$/.test(content)) return BigInt(content);
    if (tag === '$number' && /^(NaN|-0|-?Infinity)$/.test(content)) return Number(content);
    if (tag === '$bytes') return Uint8Array.from(atob(content), (character) => character.charCodeAt(0));
  } else if (Array.isArray(content)) {
    if (tag === '$set') return new Set(content.map(revive));
    if (tag === '$map' && content.every((pair) => pair.length === 2))
      return new Map(content.map(revive) as [unknown, unknown][]);
  }
  throw new TypeError(`the tag ${tag} is invalid`);
}

function revive(node: unknown): unknown {
  if (typeof node !== 'object' || node === null) return node;
  if (Array.isArray(node)) return node.map(revive);
  const entries = Object.entries(node);
  const tag = entries.find(([name]) => name[0] === '$' && name[1] !== '$');
  // A tag is valid only as the sole property.
  if (tag) return fromTag(tag[0], entries.length === 1 && tag[1]);
  // Unlike an assignment, this keeps `__proto__` an ordinary property.
  return Object.fromEntries(entries.map(([name, child]) => [name[0] === '$' ? name.slice(1) : name, revive(child)]));
}

export const parse = (json: string): unknown => (json.includes('"$') ? revive(JSON.parse(json)) : JSON.parse(json));
