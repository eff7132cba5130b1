// Reads the items in a file, in whichever form people have them, while the file arrives.
import { type CellHints, type Column, Columns } from './csv-columns.js';
import { isItem, rowItem } from './csv-items.js';
import { type CsvHints, layoutOf } from './csv-layout.js';
import { CsvRows, type Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { Item } from './item.js';
import { type JsonEntry, type JsonForm, JsonItems } from './json-items.js';
import { TextReader } from './text.js';

/** What a file is; by default, its content shows it. */
export type FileForm = 'json' | 'dynamodb' | 'csv';

/** The table that the items are for. */
export interface TableKeys {
  /** The names of the key attributes. */
  readonly keys: readonly string[];
  /** The types that the table defines attributes with. */
  readonly types: ReadonlyMap<string, 'S' | 'N' | 'B'>;
  /** Names that its items have. The header of a CSV file may write them otherwise: `IMDB Rating` is `imdbRating`. */
  readonly known?: Iterable<string>;
}

export interface ReadOptions extends CsvHints, CellHints {
  readonly form?: FileForm | undefined;
  /** As `TextDecoder` names it. */
  readonly encoding?: string | undefined;
  /** Is called with what the columns of a CSV file were taken for. */
  readonly onColumns?: ((columns: readonly Column[]) => void) | undefined;
}

export interface ReadItem {
  readonly item: Item;
  /** The line in which it begins. */
  readonly line: number;
}

/** How much of a text shows how it is laid out. */
const HEAD_CHARACTERS = 2 ** 17;

/** The items of a file, in its order. @throws FileError with the line and the cause */
export async function* readItems(
  pieces: AsyncIterable<Uint8Array>,
  table: TableKeys,
  options: ReadOptions = {},
): AsyncGenerator<ReadItem[]> {
  const texts = textsOf(pieces, options.encoding);
  let head = '';
  let isWhole = true;
  for await (const text of { [Symbol.asyncIterator]: () => ({ next: () => texts.next() }) }) {
    head += text;
    if (head.length < HEAD_CHARACTERS) continue;
    isWhole = false;
    break;
  }
  // What is copied from a chat or a README has a line of ``` above and below.
  head = head.replace(/^(\ufeff?\s*)```.*/, '$1');
  // Something may stand above the first bracket that does not belong there. Its line is then named as a fault in JSON.
  const form = options.form ?? (/^\s*[{[]/m.test(head) ? undefined : 'csv');
  const batches = form === 'csv' ? csvItems(head, isWhole, texts, table, options) : jsonItems(head, texts, table, form);
  for await (const batch of batches) {
    for (const { item, line } of batch) checkKeys(item, line, table);
    yield batch;
  }
}

async function* textsOf(pieces: AsyncIterable<Uint8Array>, encoding: string | undefined): AsyncGenerator<string> {
  const reader = new TextReader(encoding);
  for await (const piece of pieces) yield reader.push(piece);
  yield reader.end();
}

async function* jsonItems(
  head: string,
  rest: AsyncGenerator<string>,
  { keys }: TableKeys,
  form: JsonForm,
): AsyncGenerator<ReadItem[]> {
  const reader = new JsonItems(keys, form);
  const valid = (entry: JsonEntry): ReadItem => {
    if ('fault' in entry) throw new FileError(entry.line, entry.fault);
    return entry;
  };
  yield reader.push(head).map(valid);
  for await (const text of rest) yield reader.push(text).map(valid);
  yield reader.end().map(valid);
}

async function* csvItems(
  head: string,
  isWhole: boolean,
  rest: AsyncGenerator<string>,
  table: TableKeys,
  options: ReadOptions,
): AsyncGenerator<ReadItem[]> {
  if (head.trim() === '') return;
  const layout = layoutOf(head, isWhole, table.keys, table.known ?? [], options);
  const rows = new CsvRows(layout);
  const first = rows.push(head);
  if (isWhole) rows.end(first);
  const items = first.filter((row) => isItem(row, layout));
  const columns = new Columns(layout, table.types, options);
  for (const row of items) columns.see(row);
  columns.settle();
  const named = columns.all.filter((column) => column !== undefined);
  options.onColumns?.(named);
  for (const { name, stray } of named) if (stray !== undefined) options.onStray?.(name, stray);
  const read = (found: readonly Row[]): ReadItem[] =>
    found.filter((row) => isItem(row, layout)).map((row) => ({ item: rowItem(row, layout, columns), line: row.line }));
  yield read(first);
  if (isWhole) return;
  for await (const text of rest) yield read(rows.push(text));
  yield read(rows.end());
}

function checkKeys(item: Item, line: number, { keys }: TableKeys): void {
  const missing = keys.filter((key) => !Object.hasOwn(item, key));
  if (missing.length === 0) return;
  const names = Object.keys(item).slice(0, 8).join(', ');
  throw new FileError(
    line,
    `this item has no ${missing.join(' and no ')}, which the table's key needs. It has ${names || 'nothing'}`,
  );
}
