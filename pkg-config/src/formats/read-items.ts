// Streams the items of a file in any supported format.
import { type Column, type ColumnOptions, Columns } from './csv-columns.js';
import { CsvItemReader, DataRowParser } from './csv-items.js';
import { detectLayout } from './csv-layout.js';
import { FileError } from './file-error.js';
import type { Item } from './item.js';
import { type JsonFormat, JsonItemReader } from './json-items.js';
import type { Entry, ItemReader, TableKeys } from './reader.js';
import { decodeChunks, stripCodeFence } from './text.js';

export type InputFormat = JsonFormat | 'csv';

export interface ReadOptions extends ColumnOptions {
  /** Detected by default. */
  readonly format?: InputFormat | undefined;
  /** A label of `TextDecoder`; detected by default. */
  readonly encoding?: string | undefined;
  /** The column names of a CSV file without a header. */
  readonly columns?: readonly string[] | undefined;
  /** Called once the types of the CSV columns are inferred. */
  readonly onColumns?: ((columns: readonly Column[]) => void) | undefined;
}

export interface ItemRecord {
  readonly item: Item;
  /** The line in which the item starts. */
  readonly line: number;
}

/** The length of the sample from which the format, the CSV layout and the column types are detected. */
export const HEAD_CHARACTERS = 2 ** 17;

/** Yields the items in batches, in file order. @throws FileError at the first invalid record */
export async function* readItems(
  bytes: AsyncIterable<Uint8Array>,
  table: TableKeys,
  options: ReadOptions = {},
): AsyncGenerator<ItemRecord[]> {
  const chunks = decodeChunks(bytes, options.encoding);
  let head = '';
  let isComplete = false;
  while (!isComplete && head.length < HEAD_CHARACTERS) {
    const next = await chunks.next();
    if (next.done) isComplete = true;
    else head += next.value;
  }
  if (isComplete && head.trim() === '') return;
  const { format = isJson(head, table, options.columns) ? undefined : 'csv' } = options;
  const reader = format === 'csv' ? csvReader(head, isComplete, table, options) : new JsonItemReader(table.keys, format);
  const validate = (entry: Entry): ItemRecord => validateEntry(entry, table.keys);
  yield reader.push(head).map(validate);
  for await (const chunk of chunks) yield reader.push(chunk).map(validate);
  yield reader.end().map(validate);
}

/**
 * A file is JSON if a line starts with a bracket, unless a CSV header precedes that line. Other text before it, such as a comment, is then
 * reported as a syntax error.
 */
export function isJson(head: string, table: TableKeys, columns?: readonly string[]): boolean {
  const bracket = head.search(/^[^\S\r\n]*[{[]/m);
  if (bracket < 0) return false;
  try {
    detectLayout(stripCodeFence(head.slice(0, bracket)), true, table, columns);
    return false;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return error.remedy === 'columns';
  }
}

function csvReader(head: string, isComplete: boolean, table: TableKeys, options: ReadOptions): ItemReader {
  const layout = detectLayout(head, isComplete, table, options.columns);
  const columns = new Columns(layout, table.types, options);
  for (const row of new DataRowParser(layout).parse(head, isComplete)) columns.sample(row);
  columns.resolveDecimal();
  const named = columns.all.filter((column) => column !== undefined);
  options.onColumns?.(named);
  for (const { name, outlier } of named) if (outlier !== undefined) options.onOutlier?.(name, outlier);
  return new CsvItemReader(layout, columns);
}

function validateEntry(entry: Entry, keys: readonly string[]): ItemRecord {
  if ('error' in entry) throw entry.error;
  const missing = keys.filter((key) => !Object.hasOwn(entry.item, key));
  if (missing.length === 0) return entry;
  const names = Object.keys(entry.item).slice(0, 8).join(', ') || 'no attributes';
  throw new FileError(entry.line, `missing key attribute ${missing.join(' and ')}. The item has ${names}`);
}
