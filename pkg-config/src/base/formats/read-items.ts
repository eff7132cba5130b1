// Streams the items of a file in any supported format.
import { type ColumnOptions, Columns } from './csv-columns.js';
import { CsvItemReader, DataRowParser } from './csv-items.js';
import { type CsvLayout, detectLayout, isCsv } from './csv-layout.js';
import { ChecksumError, FileError } from './file-error.js';
import { IonItemReader, isIon } from './ion-items.js';
import { type JsonFormat, JsonItemReader } from './json-items.js';
import { HEAD_CHARACTERS } from './limits.js';
import type { Entry, ItemReader, ItemRecord, TableKeys } from './reader.js';
import { decodeChunks } from './text.js';
import { excerpt } from './visible.js';

export type InputFormat = JsonFormat | 'csv' | 'ion';

export interface ReadOptions extends ColumnOptions {
  /** Detected by default. */
  readonly format?: InputFormat | undefined;
  /** A label of `TextDecoder`; detected by default. */
  readonly encoding?: string | undefined;
  /** The column names of a CSV file without a header. */
  readonly columns?: readonly string[] | undefined;
  /** Called once the header of a CSV file is found. */
  readonly onLayout?: ((layout: CsvLayout) => void) | undefined;
  /** Called once the types of the CSV columns are inferred, before the first item. */
  readonly onColumns?: ((columns: Columns) => void) | undefined;
}

/** Reads a file from its start. Earlier passes detect the format and the types of CSV columns; the last one reads the items. */
export type ByteSource = (isLastPass: boolean) => AsyncIterable<Uint8Array>;

/** Yields the items in batches, in file order. @throws FileError at the first invalid record, after the items before it */
export async function* readItems(
  source: ByteSource,
  table: TableKeys,
  options: ReadOptions = {},
): AsyncGenerator<ItemRecord[]> {
  const reader = await createReader(() => decodeChunks(source(false), options.encoding), table, options);
  for await (const chunk of decodeChunks(source(true), options.encoding)) yield* validate(reader.push(chunk), table.keys);
  yield* validate(reader.end(), table.keys);
}

async function createReader(open: () => AsyncIterable<string>, table: TableKeys, options: ReadOptions): Promise<ItemReader> {
  const { head, failure } = await readHead(open());
  if (!/\S/.test(head)) return new JsonItemReader(table);
  const { format = isIon(head) ? 'ion' : isJson(head, table, options.columns) ? undefined : 'csv' } = options;
  if (format === 'ion') return new IonItemReader();
  if (format !== 'csv') return new JsonItemReader(table, format);
  let columns: Columns;
  try {
    const isComplete = failure === undefined && head.length < HEAD_CHARACTERS;
    columns = new Columns(detectLayout(head, isComplete, table, options.columns), table, options);
  } catch (error) {
    throw failure ?? error;
  }
  options.onLayout?.(columns.layout);
  const parser = new DataRowParser(columns.layout, (row) => columns.skip(row));
  // An error ends the import here, because the cells behind it could change the types.
  for await (const chunk of open()) for (const row of parser.parse(chunk)) columns.sample(row);
  for (const row of parser.parse('', true)) columns.sample(row);
  const doubt = columns.resolve();
  if (doubt !== undefined) throw doubt;
  options.onColumns?.(columns);
  return new CsvItemReader(columns);
}

/**
 * Returns an error in the file instead of throwing it: it recurs in a later pass.
 *
 * @throws ChecksumError, so that no damaged item is read
 */
async function readHead(chunks: AsyncIterable<string>): Promise<{ head: string; failure?: FileError }> {
  let head = '';
  try {
    for await (const chunk of chunks) {
      head += chunk;
      if (head.length >= HEAD_CHARACTERS) break;
    }
    return { head };
  } catch (error) {
    if (error instanceof FileError && !(error instanceof ChecksumError)) return { head, failure: error };
    throw error;
  }
}

/**
 * A file is JSON if it starts like JSON items, or if a line starts with a bracket and there is no CSV header. Other text before the JSON,
 * such as a comment, is then reported as a syntax error.
 */
export function isJson(head: string, table: TableKeys, columns?: readonly string[]): boolean {
  if (/^\s*(?:```\w*\s+)?(?:\[\s*)?(?:\{\s*["}]|\])/.test(head)) return true;
  return /^[ \t]*[{[]/m.test(head) && !isCsv(head, table, columns);
}

/** Small enough for the items to be written while they are in the CPU cache and the young generation. */
const BATCH_MAX = 100;

function* validate(entries: Iterable<Entry>, keys: readonly string[]): Generator<ItemRecord[]> {
  let records: ItemRecord[] = [];
  try {
    for (const entry of entries) {
      if ('error' in entry) throw entry.error;
      if (!keys.every((key) => Object.hasOwn(entry.key ?? entry.item, key))) throw missingKey(entry, keys);
      if (records.push(entry) < BATCH_MAX) continue;
      yield records;
      records = [];
    }
  } catch (error) {
    if (records.length > 0) yield records;
    throw error;
  }
  if (records.length > 0) yield records;
}

function missingKey({ item, line }: ItemRecord, keys: readonly string[]): FileError {
  const missing = keys.filter((key) => !Object.hasOwn(item, key));
  const names = excerpt(Object.keys(item).slice(0, 8).join(', '), 200) || 'no attributes';
  return new FileError(line, `missing key attribute ${missing.join(' and ')}. The item has ${names}`);
}
