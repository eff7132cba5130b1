// A streaming CSV parser.
import { FileError } from './file-error.js';
import { countNewlines } from './text.js';

export interface Row {
  /** The line in which the row starts. */
  readonly line: number;
  readonly cells: readonly string[];
}

export interface CsvDialect {
  readonly delimiter: string;
  readonly quote: string;
  /**
   * Follow RFC 4180 and preserve every character of a cell. By default, the parser trims spaces around cells, accepts quotes that are escaped
   * with a backslash, and normalises line breaks in cells.
   */
  readonly isStrict?: boolean;
}

/** The length limit of a row. An item has at most 400 KB. */
const ROW_CHARACTERS_MAX = 2 ** 21;

/** The methods are generators, so that the rows before a syntax error are not lost. Consume each before the next call. */
export class CsvParser {
  private text = '';
  private line = 1;
  private readonly cellEnd: RegExp;
  /** Whether the last quoted cell had a quote escaped with a backslash. */
  private hasBackslashes = false;

  constructor(private readonly dialect: CsvDialect) {
    this.cellEnd = new RegExp(`[\\r\\n${dialect.delimiter}]`, 'g');
  }

  /** Yields the rows that this chunk completes; with `isLast`, all remaining rows. @throws FileError */
  *parse(chunk: string, isLast = false): Generator<Row> {
    this.text += chunk;
    let offset = 0;
    while (offset < this.text.length) {
      const cells: string[] = [];
      const end = this.parseRow(offset, cells, isLast);
      if (end === undefined) {
        if (!isLast && this.text.length - offset <= ROW_CHARACTERS_MAX) break;
        const isQuoted = this.text.includes(this.dialect.quote, offset);
        throw new FileError(this.line, isQuoted ? 'a quote in this row is not closed' : 'this row is too long for an item');
      }
      yield { line: this.line, cells };
      const row = this.text.slice(offset, end);
      // Classic Mac OS ends lines with a carriage return alone.
      this.line += countNewlines(row) || row.split('\r').length - 1;
      offset = end;
    }
    this.text = this.text.slice(offset);
  }

  /** Appends the cells of the row at `start`. Returns the offset of the next row, or undefined if this one is incomplete. */
  private parseRow(start: number, cells: string[], isLast: boolean): number | undefined {
    const { text } = this;
    const { delimiter, quote, isStrict } = this.dialect;
    for (let offset = start; ; ) {
      let quoted: string | undefined;
      let first = offset;
      if (!isStrict) while (text.charAt(first) === ' ') first += 1;
      if (text.charAt(first) === quote) {
        const closing = this.findClosingQuote(first + 1, isLast);
        if (closing === undefined) return undefined;
        const raw = text.slice(first + 1, closing);
        quoted = this.hasBackslashes ? raw.replaceAll(/\\(.)/gs, '$1') : raw.replaceAll(quote + quote, quote);
        // A literal carriage return belongs to the file's line endings. The writer escapes one that belongs to the value.
        if (!isStrict && quoted.includes('\r')) quoted = quoted.replaceAll(/\r\n?/g, '\n');
        offset = closing + 1;
      }
      this.cellEnd.lastIndex = offset;
      const end = this.cellEnd.exec(text)?.index ?? text.length;
      if (end === text.length && !isLast) return undefined;
      const unquoted = isStrict ? text.slice(offset, end) : text.slice(offset, end).trim();
      if (quoted !== undefined && unquoted !== '') {
        const excerpt = quote + quoted.slice(-20) + quote + text.slice(offset, end).slice(0, 20);
        throw new FileError(this.line, `unexpected text after a closing quote: ${excerpt}`);
      }
      cells.push(quoted ?? unquoted);
      if (text.charAt(end) === delimiter) {
        offset = end + 1;
        continue;
      }
      if (text.charAt(end) !== '\r') return end + 1;
      // The line feed may be in the next chunk.
      if (end + 1 === text.length && !isLast) return undefined;
      return text.charAt(end + 1) === '\n' ? end + 2 : end + 1;
    }
  }

  private findClosingQuote(start: number, isLast: boolean): number | undefined {
    const { text } = this;
    const { quote } = this.dialect;
    this.hasBackslashes = false;
    for (let offset = text.indexOf(quote, start); offset >= 0; offset = text.indexOf(quote, offset + 1)) {
      const next = text.charAt(offset + 1);
      if (next === '' && !isLast) return undefined;
      if (next === quote) offset += 1;
      else if (offset > start && text.charAt(offset - 1) === '\\' && this.isEscape(next)) this.hasBackslashes = true;
      else return offset;
    }
    return undefined;
  }

  /** Whether `\"` before `next` is an escaped quote. At the end of a cell it is a path that ends in a backslash, unless the cell had other escapes. */
  private isEscape(next: string): boolean {
    const { delimiter, isStrict } = this.dialect;
    return !isStrict && next !== '' && (this.hasBackslashes || !`${delimiter}\r\n`.includes(next));
  }
}
