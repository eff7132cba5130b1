// The items in a JSON text: plain JSON or DynamoDB JSON, bare or in the wrappers of AWS's exports, requests and responses. The table's key
// tells an item from a wrapper, and plain JSON from DynamoDB JSON.
import { FileError } from './file-error.js';
import { type Item, isMap, isTyped, itemOf, KEPT, typeNameOf } from './item.js';
import { formatJson, parseJson, TOKENS } from './json.js';
import { type JsonText, JsonValues } from './json-splitter.js';
import { JsonFault } from './json-syntax.js';
import { newlines } from './text.js';

/** `'dynamodb'` or `'json'` if the user has named the format; by default, each item shows it. */
export type JsonForm = 'dynamodb' | 'json' | undefined;

/** An item, or why the value in this line is none. */
export type JsonEntry = { readonly line: number } & ({ readonly item: Item } | { readonly fault: string });

type JsonObject = Readonly<Record<string, unknown>>;

/** Reads the items of a text that comes in chunks. Its methods throw a FileError where the rest of the text cannot be read. */
export class JsonItems {
  private readonly values: JsonValues;

  /** @param keys the names of the table's key attributes */
  constructor(
    private readonly keys: readonly string[],
    private readonly form: JsonForm = undefined,
  ) {
    this.values = new JsonValues((text) => wrappedList(text, keys));
  }

  push(chunk: string): JsonEntry[] {
    return this.values.push(chunk).flatMap((value) => this.entries(value));
  }

  end(): JsonEntry[] {
    return this.values.end().flatMap((value) => this.entries(value));
  }

  private entries({ text, line, isInList }: JsonText): JsonEntry[] {
    let value: unknown;
    try {
      value = parseJson(text.trimEnd());
    } catch (error) {
      if (!(error instanceof JsonFault)) throw error;
      const at = line + newlines(text.slice(0, error.at));
      if (isInList) throw new FileError(at, error.message);
      return [{ line: at, fault: error.message }];
    }
    return unwrapped(value, this.keys).map((one) => ({ line, ...this.read(one) }));
  }

  private read(value: unknown): { item: Item } | { fault: string } {
    if (!isMap(value)) return { fault: `an item is an object, not ${shortened(value)}` };
    if (!(this.form === undefined ? isDynamoDbJson(value, this.keys) : this.form === 'dynamodb'))
      return { item: itemOf(value) };
    const fault = typeFault(Object.entries(value));
    return fault === undefined ? { item: value as Item } : { fault };
  }
}

/**
 * A key without a type shows plain JSON, whatever its maps look like. But plain JSON writes binary values and long numbers with their types, too.
 * With such a key, an item is DynamoDB JSON if it has a type that plain JSON does not use.
 */
function isDynamoDbJson(item: JsonObject, keys: readonly string[]): boolean {
  if (keys.some((key) => Object.hasOwn(item, key) && typeNameOf(item[key]) === undefined)) return false;
  return Object.values(item).some((value) => typeNameOf(value) !== undefined && !isTyped(value, KEPT));
}

/** Names the first of these values, or the part of it, that is not DynamoDB JSON. */
function typeFault(values: readonly (readonly [path: string, value: unknown])[]): string | undefined {
  const found = values.find(([, value]) => !isTyped(value));
  if (found === undefined) return undefined;
  const [path, value] = found;
  const type = typeNameOf(value);
  const content = type && (value as JsonObject)[type];
  if (type === 'M' && isMap(content)) return typeFault(Object.entries(content).map(([name, one]) => [`${path}.${name}`, one]));
  if (type === 'L' && Array.isArray(content)) return typeFault(content.map((one, index) => [`${path}[${index}]`, one]));
  return `${path} is ${shortened(value)}, and not a value of DynamoDB JSON, such as {"S": "a"} or {"N": "1"}`;
}

/** The members in which requests, responses and exports have one item, or the items of tables. */
const WRAPPERS = ['Item', 'PutRequest', 'RequestItems', 'Responses'];

/** The items that a value wraps; or the value itself. */
function unwrapped(value: unknown, keys: readonly string[]): unknown[] {
  if (!isMap(value)) return [value];
  const names = Object.keys(value);
  // A key attribute may be called `Item`, too.
  const isKey = (name: string) => keys.includes(name) && (!isMap(value[name]) || typeNameOf(value[name]) !== undefined);
  if (names.some(isKey) && !isResponse(names)) return [value];
  const inner = WRAPPERS.map((name) => value[name]).find((one) => isMap(one) || Array.isArray(one));
  if (isMap(inner)) return unwrapped(inner, keys);
  const list = value['Items'] ?? inner ?? (names.length === 1 ? value[names[0]!] : undefined);
  const isList = Array.isArray(list) && (isMap(list[0]) || (list.length === 0 && list === value['Items']));
  return isList ? list.flatMap((one) => unwrapped(one, keys)) : [value];
}

/** A response to Scan or Query is one even if the table's key is called `Count`. */
function isResponse(names: readonly string[]): boolean {
  return ['Items', 'Count', 'ScannedCount'].every((name) => names.includes(name));
}

/** Where the list of `{"Items": [...], ...}` or `{"TableName": [...]}` begins, unless the object has a key attribute. */
function wrappedList(text: string, keys: readonly string[]): number | undefined {
  if (!text.includes('[')) return undefined;
  const members = new Map<string, number>();
  let depth = 0;
  for (const { 0: token, 1: quoted, 2: colon, index } of text.matchAll(TOKENS)) {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (depth === 1 && colon !== undefined) {
      const name = nameOf(quoted!);
      if (keys.includes(name)) return undefined;
      members.set(name, index + token.length);
    }
  }
  const at = members.get('Items') ?? (members.size === 1 ? [...members.values()][0] : undefined);
  return at !== undefined && /^\[\s*\{/.test(text.slice(at)) ? at : undefined;
}

function nameOf(quoted: string): string {
  try {
    return JSON.parse(quoted) as string;
  } catch {
    // The syntax error is reported when the object is parsed.
    return quoted;
  }
}

function shortened(value: unknown): string {
  const text = formatJson(value);
  return text.length > 60 ? `${text.slice(0, 60)}...` : text;
}
