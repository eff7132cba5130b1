// JSON with tags for the types that it lacks. The format is permanent: see docs/reference/formats.md.
import { base64, decodeBase64 } from '../../base/bytes.js';

export const VALUE_BYTES_MAX = 400_000;
const DEPTH_MAX = 200;

/** Unlike `instanceof`, it recognises the objects of other realms. */
export function typeName(value: unknown): string {
  const tag = Object.prototype.toString.call(value);
  // A slice is slow to create and to compare.
  return tag === '[object Object]' ? 'Object' : tag === '[object Array]' ? 'Array' : tag.slice(8, -1);
}

export const isPlainObject = (value: unknown): value is Record<string, unknown> =>
  typeName(value) === 'Object' && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

export function checkValueSize(bytes: number): void {
  if (bytes > VALUE_BYTES_MAX) throw new RangeError('The encoded value exceeds 400,000 bytes');
}

/** The characters that JSON escapes, and surrogates. */
const ESCAPED = /[^ !#-[\]-\ud7ff]/;
/** For most strings, the test costs much less than `JSON.stringify()`. */
const quoted = (text: string): string => (ESCAPED.test(text) ? JSON.stringify(text) : `"${text}"`);

/** @throws TypeError with the path of an unsupported value */
export function stringify(root: unknown): string {
  const ancestors: unknown[] = [];
  const path: (string | number)[] = [];
  let json = '';
  // Stops early, because shared references can make the text exponentially larger than the value.
  function append(text: string): void {
    json += text;
    checkValueSize(json.length);
  }
  function reject(reason: string): never {
    const steps = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
    throw new TypeError(`Cannot store value${steps.join('')}: it is ${reason}`);
  }
  function child(before: string, step: string | number, value: unknown): void {
    append(before);
    path.push(step);
    write(value);
    path.pop();
  }
  function container(value: unknown, type: string, open: string, children: Iterable<unknown>, close: string): void {
    if (ancestors.includes(value)) reject('part of a cycle');
    if (ancestors.push(value) > DEPTH_MAX) reject(`nested beyond ${DEPTH_MAX} levels`);
    append(open);
    let index = 0;
    for (const each of children as Iterable<[string, unknown]>) {
      const comma = index > 0 ? ',' : '';
      if (type === 'Object') {
        const name = each[0];
        child(`${comma}${quoted(name[0] === '$' ? `$${name}` : name)}:`, name, each[1]);
      } else if (type === 'Map') {
        path.push(index);
        child(`${comma}[`, 0, each[0]);
        child(',', 1, each[1]);
        append(']');
        path.pop();
      } else child(comma, index, each);
      index++;
    }
    append(close);
    ancestors.pop();
  }
  function write(value: unknown): void {
    const type = typeof value === 'object' ? typeName(value) : typeof value;
    if (typeof value === 'string') append(quoted(value));
    else if (Object.is(value, -0)) append('{"$number":"-0"}');
    else if (typeof value === 'boolean' || value === null || Number.isFinite(value)) append(`${value}`);
    else if (type === 'number' || type === 'bigint') append(`{"$${type}":"${value}"}`);
    else if (type === 'undefined') append('{"$undefined":true}');
    else if (type === 'Date') append(`{"$date":"${new Date(value as Date).toJSON() ?? reject('an invalid Date')}"}`);
    else if (type === 'Uint8Array') {
      checkValueSize((value as Uint8Array).length);
      append(`{"$bytes":"${base64(value as Uint8Array)}"}`);
    } else if (type === 'Array') container(value, type, '[', value as unknown[], ']');
    else if (type === 'Set') container(value, type, '{"$set":[', value as Set<unknown>, ']}');
    else if (type === 'Map') container(value, type, '{"$map":[', value as Map<unknown, unknown>, ']}');
    else if (isPlainObject(value)) container(value, type, '{', Object.entries(value), '}');
    else
      reject(
        `of type ${(value as object).constructor?.name || type}${'toJSON' in Object(value) ? '. Store its toJSON()' : ''}`,
      );
  }
  write(root);
  return json;
}

function fromTag(tag: string, content: unknown): unknown {
  if (tag === '$undefined' && content === true) return undefined;
  if (typeof content === 'string') {
    if (tag === '$date' && new Date(content).toJSON()) return new Date(content);
    if (tag === '$bigint' && /^-?\d+$/.test(content)) return BigInt(content);
    if (tag === '$number' && /^(NaN|-0|-?Infinity)$/.test(content)) return Number(content);
    if (tag === '$bytes') return decodeBase64(content);
  } else if (Array.isArray(content)) {
    if (tag === '$set') return new Set(content.map(revive));
    if (tag === '$map' && content.every((pair) => pair.length === 2))
      return new Map(content.map(revive) as [unknown, unknown][]);
  }
  throw new TypeError(`the tag ${tag} is invalid`);
}

/** Changes the result of `JSON.parse()` in place, where it can. */
function revive(node: unknown): unknown {
  if (typeof node !== 'object' || node === null) return node;
  if (Array.isArray(node)) return node.map(revive);
  const [names, fields] = [Object.keys(node), node as Record<string, unknown>];
  const marked = names.filter((name) => name[0] === '$');
  if (marked.length === 0) {
    // All are own properties, so an assignment is safe for `__proto__` too.
    for (const name of names) if (typeof fields[name] === 'object') fields[name] = revive(fields[name]);
    return node;
  }
  const tag = marked.find((name) => name[1] !== '$');
  // A tag is valid only as the sole property.
  if (tag) return fromTag(tag, names.length === 1 && fields[tag]);
  return Object.fromEntries(names.map((name) => [name[0] === '$' ? name.slice(1) : name, revive(fields[name])]));
}

export const parse = (json: string): unknown => (json.includes('"$') ? revive(JSON.parse(json)) : JSON.parse(json));
