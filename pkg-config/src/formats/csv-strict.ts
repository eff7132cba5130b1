// Reads CSV as ImportTable does: by RFC 4180, with a header in the first line unless the names are given.
import { FileError } from './file-error.js';

/** How the rows of an import are to be read. */
export interface CsvForm {
  readonly delimiter: string;
  /** The names of the columns; undefined if the first row has them. */
  readonly header: readonly string[] | undefined;
  /** The types of the attributes that are in keys. All others are texts. */
  readonly types: ReadonlyMap<string, string>;
  /** The attributes that each item must have. */
  readonly keys: readonly string[];
}

/** What separates columns in the files that people have. */
const DELIMITERS = [',', ';', '\t', '|', ':', ' '];

/** An item has 400 KB. */
const CHARACTERS_MAX = 2 ** 21;

/** Turns rows into lines of DynamoDB's JSON, while they arrive. */
export class CsvLines {
  private text = '';
  private header: readonly string[] | undefined;
  private row = 1;

  constructor(private readonly form: CsvForm) {
    this.header = form.header;
  }

  /** The lines of the rows that are complete with this piece. @throws FileError for a row that cannot be read */
  push(piece: string, isLast = false): string {
    this.text += piece;
    let lines = '';
    let at = 0;
    while (at < this.text.length) {
      const cells: string[] = [];
      const end = this.cells(at, cells, isLast);
      if (end === undefined) {
        if (this.text.length - at > CHARACTERS_MAX) throw new FileError(this.row, 'this row has no end');
        break;
      }
      at = end;
      if (cells.length > 1 || cells[0] !== '') lines += this.line(cells);
      this.row += 1;
    }
    this.text = this.text.slice(at);
    return lines;
  }

  /** Why no row can be an item: no column has the key. */
  get fault(): string | undefined {
    const { header = [] } = this;
    const missing = this.form.keys.filter((name) => !header.includes(name));
    if (missing.length === 0) return undefined;
    const said = `no column is called ${missing.join(' or ')}`;
    const [first = ''] = header;
    const other = header.length === 1 ? DELIMITERS.find((delimiter) => first.includes(delimiter)) : undefined;
    return other === undefined
      ? said
      : `${said}: the columns seem to be separated by ${JSON.stringify(other)}. Say so in Delimiter`;
  }

  private line(cells: readonly string[]): string {
    if (this.header === undefined) {
      this.header = cells;
      return '';
    }
    const { header } = this;
    if (cells.length > header.length)
      throw new FileError(this.row, `there are ${cells.length} cells, and ${header.length} columns`);
    const Item: Record<string, Record<string, string>> = {};
    for (const [at, cell] of cells.entries()) {
      const name = header[at] as string;
      if (cell !== '') Item[name] = { [this.form.types.get(name) ?? 'S']: cell };
    }
    return `${JSON.stringify({ Item })}\n`;
  }

  /** Reads the cells of the row at a place. Returns where the next one begins; undefined if this one is not complete. */
  private cells(start: number, cells: string[], isLast: boolean): number | undefined {
    const { text } = this;
    const { delimiter } = this.form;
    for (let at = start; ; at += 1) {
      let cell = '';
      if (text[at] === '"') {
        const from = at + 1;
        at = this.closing(from);
        if (at < 0 || (at + 1 === text.length && !isLast)) {
          if (isLast) throw new FileError(this.row, 'a quote that begins in this row has no end');
          return undefined;
        }
        cell = text.slice(from, at).replaceAll('""', '"');
        at += 1;
      } else {
        const from = at;
        while (at < text.length && text[at] !== delimiter && text[at] !== '\n' && text[at] !== '\r') at += 1;
        cell = text.slice(from, at);
      }
      cells.push(cell);
      if (text[at] === delimiter) continue;
      if (at === text.length) return isLast ? at : undefined;
      if (text[at] === '\n') return at + 1;
      if (text[at] !== '\r') throw new FileError(this.row, 'there is text behind a closing quote');
      // Its newline may be in the next piece.
      if (at + 1 === text.length && !isLast) return undefined;
      return text[at + 1] === '\n' ? at + 2 : at + 1;
    }
  }

  /** Where the quote is that ends a cell: inside, quotes are doubled. -1 if it has not come. */
  private closing(from: number): number {
    let at = this.text.indexOf('"', from);
    while (at >= 0 && this.text[at + 1] === '"') at = this.text.indexOf('"', at + 2);
    return at;
  }
}
