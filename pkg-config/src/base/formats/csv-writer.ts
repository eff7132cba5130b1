// Writes items as CSV that `readItems` reads back unchanged.
import { formatCell, formatExplicitCell, formatStringCell, toExplicitCell } from './csv-cells.js';
import { CsvParser } from './csv-parser.js';
import type { AttributeValue, Item } from './item.js';
import { COLUMNS_MAX, formatLimit } from './limits.js';
import type { TableKeys } from './reader.js';

const LINE_END = '\r\n';

/** The types of bare cells, as bits. Binary values and sets are always explicit. */
const [STRING, NUMBER, BOOLEAN, DOCUMENT, NULL] = [1, 2, 4, 8, 16];

interface Column {
  readonly index: number;
  readonly isBinaryKey: boolean;
  types: number;
}

/** Rows that were formatted before all columns were known. */
export interface CsvPage {
  readonly text: string;
  /** The number of cells in each row. */
  readonly width: number;
}

/**
 * The header and the mixed columns are known only after the last item. So call `write` for all items and keep the pages. The file is
 * `header()`, followed by `finish(page)` for each page.
 */
export class CsvItemWriter {
  private readonly columns = new Map<string, Column>();
  private mixed: readonly number[] = [];

  constructor(private readonly table: TableKeys) {
    for (const key of table.keys) this.addColumn(key);
  }

  /** @throws RangeError for too many columns */
  write(items: readonly Item[]): CsvPage {
    const rows = items.map((item) => this.cellsOf(item));
    const width = this.columns.size;
    return { text: rows.map((cells) => joinCells(cells, width)).join(''), width };
  }

  header(): string {
    this.mixed = [...this.columns.values()].filter(isMixed).map(({ index }) => index);
    const names = [...this.columns.keys()].map((name) => quote(formatStringCell(name)));
    return joinCells(names, names.length);
  }

  finish({ text, width }: CsvPage): string {
    const mixed = this.mixed.filter((index) => index < width);
    if (width === this.columns.size && mixed.length === 0) return text;
    return Array.from(new CsvParser({ delimiter: ',', quote: '"', isStrict: true }).parse(text, true), (row) => {
      const cells = [...row.cells];
      for (const index of mixed) cells[index] = toExplicitCell(cells[index]!);
      return joinCells(cells.map(quote), this.columns.size);
    }).join('');
  }

  private addColumn(name: string): Column {
    if (this.columns.size === COLUMNS_MAX)
      throw new RangeError(`The items have more than ${formatLimit(COLUMNS_MAX)} attribute names, the limit for CSV. Use JSON`);
    const column = { index: this.columns.size, isBinaryKey: this.table.types.get(name) === 'B', types: 0 };
    this.columns.set(name, column);
    return column;
  }

  /** The quoted cells by position, with holes for missing attributes. */
  private cellsOf(item: Item): string[] {
    const cells = new Array<string>(this.columns.size);
    for (const name of Object.keys(item)) {
      const value = item[name]!;
      const column = this.columns.get(name) ?? this.addColumn(name);
      column.types |= bareType(value);
      // The type of a key attribute is known, so bare base64 is unambiguous.
      const cell = column.isBinaryKey && 'B' in value ? formatStringCell(value['B'] as string) : formatCell(value);
      // A reader skips a row that equals the header.
      cells[column.index] = quote(column.index === 0 && cell === formatStringCell(name) ? formatExplicitCell(value) : cell);
    }
    return cells;
  }
}

function bareType(value: AttributeValue): number {
  if (value['S'] !== undefined) return STRING;
  if (value['N'] !== undefined) return NUMBER;
  if (value['BOOL'] !== undefined) return BOOLEAN;
  if (value['NULL'] !== undefined) return NULL;
  return value['L'] === undefined && value['M'] === undefined ? 0 : DOCUMENT;
}

/** Whether the bare cells have more than one type. `null` is unambiguous except among strings. */
function isMixed({ types }: Column): boolean {
  const counted = (types & STRING) === 0 ? types & ~NULL : types;
  return (counted & (counted - 1)) !== 0;
}

function quote(cell: string): string {
  return /[",;\t\n\r]/.test(cell) || cell.trim() !== cell ? `"${cell.replaceAll('"', '""')}"` : cell;
}

function joinCells(cells: readonly string[], width: number): string {
  return cells.join(',') + ','.repeat(width - cells.length) + LINE_END;
}
