// The engine reads one record of DynamoDB JSON per line. These converters bring any JSON, Ion or CSV object into that form.
import type { StrictCsvReader } from '../../base/formats/csv-strict.js';
import { FileError } from '../../base/formats/file-error.js';
import { IonReader } from '../../base/formats/ion-items.js';
import type { AttributeValue, Item } from '../../base/formats/item.js';
import { JsonSplitter } from '../../base/formats/json-splitter.js';
import { TextReader } from '../../base/formats/text.js';

/** A record without line breaks, or the error of one that is skipped. */
export type Line = string | FileError;

/** Yields the records that a chunk completes. @throws FileError if the rest of the object must be skipped */
export type Converter = (chunk: string, isLast: boolean) => Iterable<Line>;

/** A bucket may return a whole object as one chunk. */
const CHUNK_BYTES = 2 ** 18;

/** No field of a record is a Boolean, so the engine rejects the record as malformed. */
const WRONG_TYPE = false;

/**
 * Yields the records of each chunk. Each iterable must be consumed before the next.
 * @param onProgress receives the size of each chunk before its records are yielded
 */
export async function* convert(
  chunks: AsyncIterable<Uint8Array>,
  converter: Converter,
  onProgress: (bytes: number) => void,
): AsyncGenerator<Iterable<Line>> {
  const decoder = new TextReader();
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
      const slice = chunk.subarray(at, at + CHUNK_BYTES);
      onProgress(slice.length);
      yield converter(decoder.push(slice), false);
    }
  }
  yield converter(decoder.end(), true);
}

function* read<Value>(
  reader: { push(chunk: string): Iterable<Value>; end(): Iterable<Value> },
  chunk: string,
  isLast: boolean,
): Generator<Value> {
  yield* reader.push(chunk);
  if (isLast) yield* reader.end();
}

export function csvConverter(reader: StrictCsvReader): Converter {
  return function* (chunk, isLast) {
    for (const Item of reader.read(chunk, isLast)) yield JSON.stringify({ Item });
  };
}

/** As on AWS, values can span or share lines, and one without `Item` ends its object. The engine reports syntax errors. */
export function jsonConverter(): Converter {
  const splitter = new JsonSplitter();
  return function* (chunk, isLast) {
    for (const { text, line, isInArray } of read(splitter, chunk, isLast)) {
      if (isInArray) throw new FileError(line, 'expected one {"Item": {...}} after another, not an array');
      if (lacksItem(text)) throw new FileError(line, 'the value has no field Item');
      yield text.replaceAll('\n', ' ');
    }
  };
}

function lacksItem(text: string): boolean {
  if (/^\{\s*"Item"\s*:/.test(text) || !text.startsWith('{')) return false;
  try {
    return !Object.hasOwn(JSON.parse(text), 'Item');
  } catch {
    return false;
  }
}

/** @param optional the fields that a record can have beside `Item` */
export function ionConverter(optional: readonly string[] = []): Converter {
  const reader = new IonReader();
  return function* (chunk, isLast) {
    for (const entry of read(reader, chunk, isLast)) {
      if ('error' in entry) {
        yield entry.error;
        continue;
      }
      if (entry.item['Item']?.['M'] === undefined) throw new FileError(entry.line, 'the value has no struct named Item');
      const other = Object.keys(entry.item).find((name) => name !== 'Item' && !optional.includes(name));
      if (other !== undefined) throw new FileError(entry.line, `unexpected field ${other.slice(0, 60)} beside Item`);
      yield JSON.stringify(requestFields(entry.item));
    }
  };
}

/** Ion is parsed into attribute values throughout, but a request has them only in the item and the expression's values. */
function requestFields({ Item, ExpressionAttributeValues: values, ...others }: Item): object {
  const present = Object.entries(others).filter(([, { NULL }]) => !NULL);
  return { Item: Item?.['M'], ExpressionAttributeValues: values && (values['M'] ?? WRONG_TYPE), ...untyped(present) };
}

/** Removes the type descriptors of strings and maps. */
function untyped(fields: [string, AttributeValue][]): object {
  return Object.fromEntries(
    fields.map(([name, { S, M }]) => [name, S ?? (M ? untyped(Object.entries(M as Item)) : WRONG_TYPE)]),
  );
}
