// Reads items from CSV as spreadsheets and people write it.
import type { Columns } from './csv-columns.js';
import type { CsvLayout } from './csv-layout.js';
import { CsvParser, type Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { AttributeValue, Item } from './item.js';
import type { Entry, ItemReader } from './reader.js';

/** Parses the rows below the header. Skips empty rows, Markdown code fences, and repeated headers of concatenated files. */
export class DataRowParser extends CsvParser {
  constructor(private readonly layout: CsvLayout) {
    super(layout);
  }

  override *parse(chunk: string, isLast = false): Generator<Row> {
    const { headerLine, columns } = this.layout;
    for (const row of super.parse(chunk, isLast)) {
      const { line, cells } = row;
      if (line <= headerLine || cells.every((cell) => cell.trim() === '') || cells[0]?.startsWith('```') === true) continue;
      if (!columns.every((name, index) => (name ?? '') === cells[index])) yield row;
    }
  }
}

/** pandas and R write row numbers into a first column without a name. */
const ROW_NUMBER = /^\s*\d+\s*$/;

export class CsvItemReader implements ItemReader {
  private readonly parser: DataRowParser;

  constructor(
    private readonly layout: CsvLayout,
    private readonly columns: Columns,
  ) {
    this.parser = new DataRowParser(layout);
  }

  push(chunk: string): Entry[] {
    return Array.from(this.parser.parse(chunk), (row) => this.toEntry(row));
  }

  end(): Entry[] {
    return Array.from(this.parser.parse('', true), (row) => this.toEntry(row));
  }

  private toEntry(row: Row): Entry {
    try {
      return { line: row.line, item: this.toItem(row) };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      return { line: row.line, error };
    }
  }

  private toItem({ line, cells }: Row): Item {
    const names = this.layout.columns;
    const attributes: [string, AttributeValue][] = [];
    for (const [index, cell] of cells.entries()) {
      const name = names[index];
      if (index === 0 && names.length > 1 && name === undefined && ROW_NUMBER.test(cell)) continue;
      if (name === undefined && cell.trim() !== '') {
        const cause =
          index < names.length
            ? `column ${index + 1} has no name`
            : `the row has ${cells.length} cells, but the header has ${names.length}`;
        throw new FileError(line, `${cause}: unexpected value '${cell.slice(0, 40)}'`);
      }
      const value = this.columns.parse(cell, index, line);
      if (name !== undefined && value !== undefined) attributes.push([name, value]);
    }
    return Object.fromEntries(attributes);
  }
}
