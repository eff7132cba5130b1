// Reads items in plain JSON or DynamoDB JSON, bare or in the wrappers of AWS's exports, requests and responses. The table's key
// distinguishes an item from a wrapper, and plain JSON from DynamoDB JSON.
import { FileError } from './file-error.js';
import { type Item, isMap, isTyped, itemOf, PLAIN_DESCRIPTORS, typeDescriptor } from './item.js';
import { formatJson, parseRecord } from './json.js';
import { withLine } from './json-file.js';
import { parseLine } from './json-line.js';
import { JsonSplitter, type JsonText } from './json-splitter.js';
import { JsonSyntaxError } from './json-syntax.js';
import { findWrappedArray, isSingleItem, unwrap } from './json-wrappers.js';
import { PlainRecord } from './plain-record.js';
import type { Entry, ItemReader, TableKeys } from './reader.js';
import { excerpt } from './visible.js';

/** DynamoDB JSON or plain JSON. */
export type JsonFormat = 'dynamodb' | 'json';

type JsonObject = Readonly<Record<string, unknown>>;

export class JsonItemReader implements ItemReader {
  private readonly splitter: JsonSplitter;

  /** @param format detected for each item by default */
  constructor(
    private readonly table: TableKeys,
    private readonly format?: JsonFormat,
  ) {
    this.splitter = new JsonSplitter(
      (text, isPrefix) => findWrappedArray(text, isPrefix, table),
      (text) => {
        const value = parseLine(text);
        return isSingleItem(value, table) ? value : undefined;
      },
    );
  }

  *push(chunk: string): Generator<Entry> {
    for (const value of this.splitter.push(chunk)) yield* this.parse(value);
  }

  *end(): Generator<Entry> {
    for (const value of this.splitter.end()) yield* this.parse(value);
  }

  private parse({ text, line, isInArray, value: parsed }: JsonText): Entry[] {
    const record = isMap(parsed) && this.format !== 'dynamodb' && PlainRecord.of(line, parsed, this.table.keys);
    if (record) return [record];
    let value: unknown;
    try {
      value = parsed ?? parseRecord(text.trimEnd());
    } catch (cause) {
      if (!(cause instanceof JsonSyntaxError)) throw cause;
      const error = withLine(cause, text, line);
      if (isInArray) throw error;
      return [{ line, error }];
    }
    return unwrap(value, this.table, line).map((element) => this.toEntry(element, line));
  }

  private toEntry(value: unknown, line: number): Entry {
    if (!isMap(value)) return { line, error: new FileError(line, `expected an object, found ${excerpt(formatJson(value))}`) };
    if (!(this.format === undefined ? isDynamoDbJson(value, this.table.keys) : this.format === 'dynamodb'))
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
  return `${excerpt(path)} is ${excerpt(formatJson(value))}; expected DynamoDB JSON, such as {"S": "a"} or {"N": "1"}`;
}
