// Items as text in the formats that other programs read.
import type { Item } from '../../../backend/backend.js';
import { CSV_LINE_END, csvHeader, csvRow, JsonItemWriter } from '../../../data/item-files.js';
import { definedTypes, keyFirst, keyNamesOf, type TableDescription } from '../../../data/table.js';

export const FORMATS = { json: 'JSON', lines: 'JSON lines', typed: 'DynamoDB JSON', csv: 'CSV' };
export type Format = keyof typeof FORMATS;

export const ENDINGS: Readonly<Record<Format, string>> = { json: 'json', lines: 'jsonl', typed: 'json', csv: 'csv' };

/** Takes items, some at a time, and has the parts of a text at the end. */
export interface Writer {
  add(items: readonly Item[]): void;
  end(): readonly string[];
}

const JSON_FORMATS = { json: 'json', lines: 'jsonl', typed: 'dynamodb' } as const;

export function writerOf(format: Format, table: TableDescription): Writer {
  if (format === 'csv') return new CsvWriter(table);
  const writer = new JsonItemWriter(JSON_FORMATS[format], 2);
  const parts: string[] = [];
  return { add: (items) => void parts.push(writer.write(items)), end: () => [...parts, writer.end()] };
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
    const rows = items.map((item) => csvRow(item, names, types));
    this.#pages.push({ width: names.length, rows });
  }

  end(): readonly string[] {
    return [
      MARK + csvHeader([...this.#names]) + CSV_LINE_END,
      ...this.#pages.map(({ width, rows }) =>
        rows.map((row) => row + ','.repeat(this.#names.size - width) + CSV_LINE_END).join(''),
      ),
    ];
  }
}
