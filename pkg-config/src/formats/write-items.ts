// Writes items as `readItems` reads them.
import { cellOf, textCell } from './csv-cells.js';
import { exportedItem, type Item } from './item.js';

/** `'json'` is a list, `'jsonl'` an item a line, `'dynamodb'` the lines of AWS's exports. */
export type WrittenForm = 'json' | 'jsonl' | 'dynamodb';

/** Writes items one after another. */
export class ItemWriter {
  private isFirst = true;

  constructor(private readonly form: WrittenForm) {}

  write(items: readonly Item[]): string {
    return items.map((item) => this.line(item)).join('');
  }

  end(): string {
    if (this.form !== 'json') return '';
    return this.isFirst ? '[]\n' : '\n]\n';
  }

  private line(item: Item): string {
    if (this.form === 'dynamodb') return `${JSON.stringify({ Item: item })}\n`;
    const text = JSON.stringify(exportedItem(item));
    if (this.form === 'jsonl') return `${text}\n`;
    const before = this.isFirst ? '[\n' : ',\n';
    this.isFirst = false;
    return before + text;
  }
}

/** The first row of separated values. */
export function csvHeader(columns: readonly string[]): string {
  return `${line(columns.map(textCell))}\r\n`;
}

/** A row of separated values, with the attributes of these names. `types` are those that the table defines. */
export function csvRow(item: Item, columns: readonly string[], types: ReadonlyMap<string, string>): string {
  return `${csvCells(item, columns, types)}\r\n`;
}

/** The same without its end, for a row to which more columns may come. */
export function csvCells(item: Item, columns: readonly string[], types: ReadonlyMap<string, string>): string {
  return line(
    columns.map((name) => {
      if (!Object.hasOwn(item, name)) return '';
      // A defined attribute is never anything else, so base64 alone will do.
      return types.get(name) === 'B' ? String(item[name]!['B']) : cellOf(item[name]!);
    }),
  );
}

function line(cells: readonly string[]): string {
  return cells.map((cell) => (/[",;\t\n\r]|^\s|\s$/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(',');
}
