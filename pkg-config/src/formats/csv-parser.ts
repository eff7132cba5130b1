// Takes rows of separated values apart, while they arrive.
import { FileError } from './file-error.js';
import { newlines } from './text.js';

export interface Row {
  /** The line in which the row begins. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** How cells are written. */
export interface CsvStyle {
  readonly separator: string;
  readonly quote: string;
}

/** The longest row: an item has 400 KB. */
const CHARACTERS_MAX = 2 ** 21;

export class CsvRows {
  private text = '';
  private line = 1;
  private readonly separator: string;
  private readonly quote: string;
  private readonly cellEnd: RegExp;
  /** Whether the last quoted cell had a quote with a backslash before it. */
  private hasBackslashes = false;

  constructor({ separator, quote }: CsvStyle) {
    this.separator = separator;
    this.quote = quote;
    this.cellEnd = new RegExp(`[\\r\\n${separator === '|' ? '\\|' : separator}]`, 'g');
  }

  /** Adds the rows that are complete with this piece to `rows`, and returns them. @throws FileError behind a row with a fault */
  push(piece: string, rows: Row[] = []): Row[] {
    this.text += piece;
    return this.read(false, rows);
  }

  /** Does the same with the last rows. @throws FileError if a quote is open */
  end(rows: Row[] = []): Row[] {
    return this.read(true, rows);
  }

  private read(isLast: boolean, rows: Row[]): Row[] {
    let at = 0;
    while (at < this.text.length) {
      const cells: string[] = [];
      const end = this.row(at, cells, isLast);
      if (end === undefined) {
        if (isLast || this.text.length - at > CHARACTERS_MAX)
          throw new FileError(this.line, 'a quote that begins in this row has no end');
        break;
      }
      rows.push({ line: this.line, cells });
      this.line += lineEnds(this.text, at, end);
      at = end;
    }
    this.text = this.text.slice(at);
    return rows;
  }

  /** Reads the row at a place. Returns where the next one begins; undefined if this one is not complete. */
  private row(start: number, cells: string[], isLast: boolean): number | undefined {
    const { text, separator, quote } = this;
    for (let at = start; ; ) {
      let quoted: string | undefined;
      let from = at;
      while (text.charAt(from) === ' ') from += 1;
      if (text.charAt(from) === quote) {
        const end = this.closing(from + 1, isLast);
        if (end === undefined) return undefined;
        const raw = text.slice(from + 1, end);
        quoted = this.hasBackslashes ? raw.replaceAll(/\\(.)/gs, '$1') : raw.replaceAll(quote + quote, quote);
        // The file's line ends are no part of the text. One that is has the form that JSON gives it.
        if (quoted.includes('\r')) quoted = quoted.replaceAll(/\r\n?/g, '\n');
        at = end + 1;
      }
      this.cellEnd.lastIndex = at;
      const end = this.cellEnd.exec(text)?.index ?? text.length;
      if (end === text.length && !isLast) return undefined;
      const rest = text.slice(at, end);
      if (quoted !== undefined && rest.trim() !== '') {
        throw new FileError(
          this.line,
          `there is text behind a closing quote: ${quote}${quoted.slice(-20)}${quote}${rest.slice(0, 20)}`,
        );
      }
      cells.push(quoted ?? rest.trim());
      if (text.charAt(end) === separator) {
        at = end + 1;
        continue;
      }
      if (text.charAt(end) !== '\r') return end + 1;
      // Its newline may be in the next piece.
      if (end + 1 === text.length && !isLast) return undefined;
      return text.charAt(end + 1) === '\n' ? end + 2 : end + 1;
    }
  }

  /** Where the quote is that ends a cell. Inside, quotes are doubled, or have a backslash before them. */
  private closing(from: number, isLast: boolean): number | undefined {
    const { text, quote } = this;
    this.hasBackslashes = false;
    for (let at = text.indexOf(quote, from); at >= 0; at = text.indexOf(quote, at + 1)) {
      const next = text.charAt(at + 1);
      if (next === '' && !isLast) return undefined;
      if (next === quote) at += 1;
      else if (at > from && text.charAt(at - 1) === '\\' && this.isInside(next)) this.hasBackslashes = true;
      else return at;
    }
    return undefined;
  }

  /**
   * Whether a quote with a backslash before it, and this character behind it, belongs to the cell. A path may end with a backslash; but not
   * where the cell had other such quotes.
   */
  private isInside(next: string): boolean {
    return next !== '' && (this.hasBackslashes || !`${this.separator}\r\n`.includes(next));
  }
}

/** How many lines end between two places: at newlines, or at carriage returns where there are no newlines. */
function lineEnds(text: string, from: number, to: number): number {
  const part = text.slice(from, to);
  return newlines(part) || part.split('\r').length - 1;
}
