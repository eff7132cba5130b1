// Reads items in plain JSON or DynamoDB JSON, bare or in the wrappers of AWS's exports, requests and responses. The table's key
// distinguishes an item from a wrapper, and plain JSON from DynamoDB JSON.
import { FileError } from './file-error.js';
import { type Item, isMap, isTyped, itemOf, PLAIN_DESCRIPTORS, typeDescriptor } from './item.js';
import { formatJson, parseJson, TOKENS } from './json.js';
import { withLine } from './json-file.js';
import { JsonSplitter, type JsonText } from './json-splitter.js';
import { JsonSyntaxError } from './json-syntax.js';
import type { Entry, ItemReader } from './reader.js';

/** DynamoDB JSON or plain JSON. */
export type JsonFormat = 'dynamodb' | 'json';

type JsonObject = Readonly<Record<string, unknown>>;

export class JsonItemReader implements ItemReader {
  private readonly splitter: JsonSplitter;

  /**
   * @param keys the names of the table's key attributes
   * @param format detected for each item by default
   */
  constructor(
    private readonly keys: readonly string[],
    private readonly format?: JsonFormat,
  ) {
    this.splitter = new JsonSplitter((text) => findWrappedArray(text, keys));
  }

  push(chunk: string): Entry[] {
    return this.splitter.push(chunk).flatMap((value) => this.parse(value));
  }

  end(): Entry[] {
    return this.splitter.end().flatMap((value) => this.parse(value));
  }

  private parse({ text, line, isInArray }: JsonText): Entry[] {
    let value: unknown;
    try {
      value = parseJson(text.trimEnd());
    } catch (cause) {
      if (!(cause instanceof JsonSyntaxError)) throw cause;
      const error = withLine(cause, text, line);
      if (isInArray) throw error;
      return [{ line, error }];
    }
    return unwrap(value, this.keys).map((element) => this.toEntry(element, line));
  }

  private toEntry(value: unknown, line: number): Entry {
    if (!isMap(value)) return { line, error: new FileError(line, `expected an object, found ${excerpt(value)}`) };
    if (!(this.format === undefined ? isDynamoDbJson(value, this.keys) : this.format === 'dynamodb'))
      return { line, item: itemOf(value) };
    const reason = findTypeError(Object.entries(value));
    return reason === undefined ? { line, item: value as Item } : { line, error: new FileError(line, reason) };
  }
}

/**
 * A key without a type descriptor implies plain JSON, whatever the maps look like. But binary values and long numbers have one there too.
 * With such a key, an item is DynamoDB JSON if it has a descriptor that plain JSON does not use.
 */
function isDynamoDbJson(item: JsonObject, keys: readonly string[]): boolean {
  if (keys.some((key) => Object.hasOwn(item, key) && typeDescriptor(item[key]) === undefined)) return false;
  return Object.values(item).some((value) => typeDescriptor(value) !== undefined && !isTyped(value, PLAIN_DESCRIPTORS));
}

/** Describes the first value, at any depth, that is not DynamoDB JSON. */
function findTypeError(values: readonly (readonly [path: string, value: unknown])[]): string | undefined {
  const found = values.find(([, value]) => !isTyped(value));
  if (found === undefined) return undefined;
  const [path, value] = found;
  const type = typeDescriptor(value);
  const content = type && (value as JsonObject)[type];
  if (type === 'M' && isMap(content))
    return findTypeError(Object.entries(content).map(([name, element]) => [`${path}.${name}`, element]));
  if (type === 'L' && Array.isArray(content))
    return findTypeError(content.map((element, index) => [`${path}[${index}]`, element]));
  return `${path} is ${excerpt(value)}; expected DynamoDB JSON, such as {"S": "a"} or {"N": "1"}`;
}

/** The fields of requests, responses and exports that contain an item, or the items of tables. */
const WRAPPERS = ['Item', 'PutRequest', 'RequestItems', 'Responses'];

/** The items that a value wraps; or the value itself. */
function unwrap(value: unknown, keys: readonly string[]): unknown[] {
  if (!isMap(value)) return [value];
  const names = Object.keys(value);
  // A key attribute may be called `Item`, too.
  const isKey = (name: string) => keys.includes(name) && (!isMap(value[name]) || typeDescriptor(value[name]) !== undefined);
  if (names.some(isKey) && !isResponse(names)) return [value];
  const inner = WRAPPERS.map((name) => value[name]).find((element) => isMap(element) || Array.isArray(element));
  if (isMap(inner)) return unwrap(inner, keys);
  const array = value['Items'] ?? inner ?? (names.length === 1 ? value[names[0]!] : undefined);
  const isItemArray = Array.isArray(array) && (isMap(array[0]) || (array.length === 0 && array === value['Items']));
  return isItemArray ? array.flatMap((element) => unwrap(element, keys)) : [value];
}

/** A Scan or Query response is recognised even if the table's key is called `Count`. */
function isResponse(names: readonly string[]): boolean {
  return ['Items', 'Count', 'ScannedCount'].every((name) => names.includes(name));
}

/** The offset of the array in `{"Items": [...], ...}` or `{"TableName": [...]}`, unless the object has a key attribute. */
function findWrappedArray(text: string, keys: readonly string[]): number | undefined {
  if (!text.includes('[')) return undefined;
  const fields = new Map<string, number>();
  let depth = 0;
  for (const { 0: token, 1: quoted, 2: colon, index } of text.matchAll(TOKENS)) {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (depth === 1 && colon !== undefined) {
      const name = unquote(quoted!);
      if (keys.includes(name)) return undefined;
      fields.set(name, index + token.length);
    }
  }
  const offset = fields.get('Items') ?? (fields.size === 1 ? [...fields.values()][0] : undefined);
  return offset !== undefined && /^\[\s*\{/.test(text.slice(offset)) ? offset : undefined;
}

function unquote(quoted: string): string {
  try {
    return JSON.parse(quoted) as string;
  } catch {
    // The syntax error is reported when the object is parsed.
    return quoted;
  }
}

function excerpt(value: unknown): string {
  const text = formatJson(value);
  return text.length > 60 ? `${text.slice(0, 60)}...` : text;
}
