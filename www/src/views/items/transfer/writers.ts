// Items as text in the formats that other programs read.
import type { Item } from '../../../backend/backend.js';
import { formatJson } from '../../../backend/json.js';
import { csvCells, csvHeader, exportedItem } from '../../../data/item-files.js';
import { visible } from '../../../data/plain-json.js';
import { definedTypes, keyFirst, keyNamesOf, type TableDescription } from '../../../data/table.js';

export const FORMATS = { json: 'JSON', lines: 'JSON lines', typed: 'DynamoDB JSON', csv: 'CSV' };
export type Format = keyof typeof FORMATS;

export const ENDINGS: Readonly<Record<Format, string>> = { json: 'json', lines: 'jsonl', typed: 'json', csv: 'csv' };

/** Takes items, some at a time, and has the parts of a text at the end. */
export interface Writer {
  add(items: readonly Item[]): void;
  end(): readonly string[];
}

export function writerOf(format: Format, table: TableDescription): Writer {
  if (format === 'csv') return new CsvWriter(table);
  if (format === 'json') return new ListWriter();
  return new LineWriter(format === 'lines' ? exportedItem : (item) => ({ Item: item }));
}

/** An object a line. DynamoDB's own exports are written so, and its imports read it. */
class LineWriter implements Writer {
  readonly #parts: string[] = [];
  readonly #form: (item: Item) => object;

  constructor(form: (item: Item) => object) {
    this.#form = form;
  }

  add(items: readonly Item[]): void {
    this.#parts.push(items.map((item) => `${visible(formatJson(this.#form(item)))}\n`).join(''));
  }

  end(): readonly string[] {
    return this.#parts;
  }
}

class ListWriter implements Writer {
  readonly #parts: string[] = [];

  add(items: readonly Item[]): void {
    if (items.length === 0) return;
    const texts = items.map((item) => visible(formatJson(exportedItem(item), 2)).replace(/^/gm, '  '));
    this.#parts.push(`${this.#parts.length === 0 ? '[' : ','}\n${texts.join(',\n')}`);
  }

  end(): readonly string[] {
    return this.#parts.length === 0 ? ['[]\n'] : [...this.#parts, '\n]\n'];
  }
}

/** Spreadsheets read UTF-8 only where a file begins so. */
const MARK = '\uFEFF';

/** A row for each item. The columns are known once all items are. */
class CsvWriter implements Writer {
  readonly #table: TableDescription;
  readonly #names: Set<string>;
  readonly #pages: { readonly width: number; readonly rows: readonly string[] }[] = [];

  constructor(table: TableDescription) {
    this.#table = table;
    this.#names = new Set(keyNamesOf(table));
  }

  add(items: readonly Item[]): void {
    for (const item of items) for (const name of Object.keys(keyFirst(this.#table, item))) this.#names.add(name);
    const names = [...this.#names];
    const types = definedTypes(this.#table);
    const rows = items.map((item) => csvCells(item, names, types));
    this.#pages.push({ width: names.length, rows });
  }

  end(): readonly string[] {
    return [
      MARK + csvHeader([...this.#names]),
      ...this.#pages.map(({ width, rows }) => rows.map((row) => `${row}${','.repeat(this.#names.size - width)}\r\n`).join('')),
    ];
  }
}
