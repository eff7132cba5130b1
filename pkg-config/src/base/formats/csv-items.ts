// Reads items from CSV as spreadsheets, AWS's console and people write it.
import type { Columns } from './csv-columns.js';
import type { CsvLayout } from './csv-layout.js';
import { CsvParser, isComment, type Row, surplusCell } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { AttributeValue, Item } from './item.js';
import type { Entry, ItemReader } from './reader.js';
import { excerpt } from './visible.js';

/** The row count of psql and sqlcmd, or the end-of-file character of DOS. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the character is meant
const FOOTER = /^(?:\(\d+ rows?(?: affected)?\)|\x1a)$/;
/** A cell of the line that Markdown and SQL clients draw below the header. */
const RULE = /^(?::?-[-+]+:?)?$/;

/** A comment that its commas have split, such as `# moved, see below`. The short row `# of users,5` is data. */
function isSplitComment({ cells, padded }: Row, { header, isPadded }: CsvLayout): boolean {
  if (isPadded || cells.length === header.length || !cells[0]!.startsWith('# ')) return false;
  return cells.every((_, index) => index === 0 || padded?.[index]?.startsWith(' '));
}

/** Parses the rows below the header. Skips blank rows, comments, rules, footers, Markdown code fences, and repeated headers of concatenated files. */
export class DataRowParser {
  private readonly parser: CsvParser;

  /** @param onSkip receives the skipped rows that have content, except the header */
  constructor(
    private readonly layout: CsvLayout,
    private readonly onSkip?: (row: Row) => void,
  ) {
    this.parser = new CsvParser(layout, layout.columns.length);
  }

  *parse(chunk: string, isLast = false): Generator<Row> {
    for (const row of this.parser.parse(chunk, isLast)) {
      if (this.isData(row)) yield row;
      else if (row.line !== this.layout.headerLine && row.cells.some((cell) => cell.trim() !== '')) this.onSkip?.(row);
    }
  }

  private isData(row: Row): boolean {
    const { line, cells } = row;
    const { headerLine, header } = this.layout;
    if (line <= headerLine || cells.every((cell, index) => cell.trim() === '' || (index === 0 && /^```\w*$/.test(cell))))
      return false;
    if (header.length > 1) {
      if (cells.length === 1 && (isComment(cells) || FOOTER.test(cells[0]!))) return false;
      if (isSplitComment(row, this.layout)) return false;
      if (headerLine > 0 && line === headerLine + 1 && cells.every((cell) => RULE.test(cell))) return false;
    }
    // With a single column, a key that equals its name is as likely as a repeated header.
    return (header.length === 1 && (headerLine > 0 || line > 1)) || header.some((name, index) => name !== cells[index]);
  }
}

/** pandas and R write row numbers into a first column without a name. */
const ROW_NUMBER = /^\s*\d+\s*$/;

export class CsvItemReader implements ItemReader {
  private readonly parser: DataRowParser;

  constructor(private readonly columns: Columns) {
    this.parser = new DataRowParser(columns.layout);
  }

  *push(chunk: string, isLast = false): Generator<Entry> {
    for (const row of this.parser.parse(chunk, isLast)) yield this.toEntry(row);
  }

  end(): Iterable<Entry> {
    return this.push('', true);
  }

  private toEntry(row: Row): Entry {
    try {
      return { line: row.line, item: this.toItem(row) };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      return { line: row.line, error };
    }
  }

  private toItem(row: Row): Item {
    const { line, cells } = row;
    const { columns: names, types } = this.columns.layout;
    // Its other cells may be shifted, so that their errors would mislead.
    const surplus = surplusCell(cells, names.length);
    if (surplus !== undefined) {
      const cause = `the row has ${cells.length} cells, but the header has ${names.length}`;
      throw new FileError(line, `${cause}: unexpected value '${excerpt(surplus)}'`);
    }
    let item: Record<string, AttributeValue> = {};
    for (let index = 0; index < cells.length; index += 1) {
      const name = names[index];
      const cell = this.columns.cellAt(row, index);
      if (name === undefined) {
        if (cell.trim() === '' || (index === 0 && names.length > 1 && ROW_NUMBER.test(cell))) continue;
        throw new FileError(line, `column ${index + 1} has no name: unexpected value '${excerpt(cell)}'`);
      }
      const value = this.columns.parse(cell, index, line);
      if (value === undefined) continue;
      if (types !== undefined && Object.hasOwn(item, name)) throw new FileError(line, `${name} has values in two columns`);
      // An assignment to this name would set the prototype.
      if (name === '__proto__') item = { ...item, [name]: value };
      else item[name] = value;
    }
    return item;
  }
}
