// A streaming CSV parser.
import { FileError } from './file-error.js';
import {
  COLUMNS_MAX,
  formatLimit,
  HEAD_CHARACTERS,
  RECORD_CHARACTERS_MAX,
  recordTooLong,
  retryLength,
  VALUE_TOO_LARGE,
} from './limits.js';
import { countCharacter, countNewlines, isEscaped } from './text.js';

export interface Row {
  /** The line in which the row starts. */
  readonly line: number;
  readonly cells: readonly string[];
  /** By position, the text of the unquoted cells that were trimmed. */
  readonly padded?: readonly string[] | undefined;
  /** By position, the text of the quoted cells that had backslash escapes. */
  readonly escaped?: readonly string[] | undefined;
}

export interface CsvDialect {
  readonly delimiter: string;
  readonly quote: string;
  /**
   * Follow RFC 4180 and preserve every character of a cell. By default, the parser trims unquoted cells, and accepts quotes that are escaped
   * with a backslash.
   */
  readonly isStrict?: boolean;
}

/** In a file with several columns, `#ff0000,red` is data. */
export const isComment = (cells: readonly string[]): boolean => cells.length === 1 && cells[0]!.startsWith('#');

/** The first value beyond the header's columns. */
export const surplusCell = (cells: readonly string[], width: number): string | undefined =>
  cells.length > width ? cells.slice(width).find((cell) => cell.trim() !== '') : undefined;

/** In TSV, a quote that is not closed within this many characters belongs to the value. */
const QUOTED_TSV_MAX = HEAD_CHARACTERS;

const [LF, CR, SPACE] = [10, 13, 32];

function indexOrEnd(text: string, character: string, start: number): number {
  const index = text.indexOf(character, start);
  return index < 0 ? text.length : index;
}

const isPrintableAscii = (code: number): boolean => code > SPACE && code < 0x7f;

function trimmed(text: string, start: number, end: number): string {
  if (start === end) return '';
  const cell = text.slice(start, end);
  return isPrintableAscii(text.charCodeAt(start)) && isPrintableAscii(text.charCodeAt(end - 1)) ? cell : cell.trim();
}

/** Skips empty lines. `parse` is a generator, so that the rows before a syntax error are not lost. Consume it before the next call. */
export class CsvParser {
  /** The unparsed input, and its length. */
  private chunks: string[] = [];
  private length = 0;
  private text = '';
  private line = 1;
  private retryAt = 0;
  /** The line breaks in the cells of the current row. */
  private breaks = 0;
  private padded: string[] | undefined;
  private escaped: string[] | undefined;
  /** Whether the current row ends inside quotes. */
  private isInQuotes = false;
  /** Whether the last quoted cell had a quote escaped with a backslash. */
  private hasBackslashes = false;
  /** The next offset of each character that ends a cell. It is searched again once the parser has passed it. */
  private lineFeed = -1;
  private carriageReturn = -1;
  private delimiter = -1;

  private rowStart = 0;

  /** @param width the number of cells in the header, if it is known */
  constructor(
    private readonly dialect: CsvDialect,
    private readonly width?: number,
  ) {}

  /** Yields complete rows; with `isLast`, all remaining rows. @throws FileError */
  *parse(chunk: string, isLast = false): Generator<Row> {
    this.chunks.push(chunk);
    this.length += chunk.length;
    if (this.length < this.retryAt && !isLast) return;
    // Unlike `+`, `join` yields a flat string, whose characters are faster to read.
    this.text = this.chunks.join('');
    this.forgetCellEnds();
    let offset = this.skipEmptyLines(0);
    while (offset < this.text.length) {
      const cells: string[] = [];
      const end = this.parseRow(offset, cells, isLast);
      if ((end ?? this.text.length) - offset > RECORD_CHARACTERS_MAX)
        throw recordTooLong(this.line, this.isInQuotes ? 'a quote in this row is not closed, or the row' : 'this row');
      if (end === undefined && isLast) throw new FileError(this.line, 'a quote in this row is not closed');
      if (end === undefined) break;
      yield { line: this.line, cells, padded: this.padded, escaped: this.escaped };
      this.line += 1 + this.breaks;
      offset = this.skipEmptyLines(end);
    }
    this.chunks = [this.text.slice(offset)];
    this.length = this.text.length - offset;
    this.retryAt = retryLength(this.length);
  }

  private forgetCellEnds(): void {
    this.lineFeed = -1;
    this.carriageReturn = -1;
    this.delimiter = -1;
  }

  private skipEmptyLines(start: number): number {
    const { text } = this;
    let offset = start;
    for (; offset < text.length; offset += 1) {
      const code = text.charCodeAt(offset);
      if (code !== LF && (code !== CR || offset + 1 === text.length)) break;
      if (code === LF || text.charCodeAt(offset + 1) !== LF) this.line += 1;
    }
    return offset;
  }

  /** Appends the cells of the row at `start`. Returns the offset of the next row, or undefined if this one is incomplete. */
  private parseRow(start: number, cells: string[], isLast: boolean): number | undefined {
    const { text } = this;
    this.rowStart = start;
    this.breaks = 0;
    this.padded = undefined;
    this.escaped = undefined;
    this.isInQuotes = false;
    for (let offset = start; ;) {
      const end = this.parseCell(offset, cells, isLast);
      if (end === undefined) return undefined;
      if (cells.length > COLUMNS_MAX)
        throw new FileError(this.line, `this row exceeds the limit of ${formatLimit(COLUMNS_MAX)} columns`);
      if (end === text.length) return end;
      const code = text.charCodeAt(end);
      offset = end + 1;
      if (code === LF) return offset;
      if (code !== CR) continue;
      // The line feed may be in the next chunk. Classic Mac OS ends lines with a carriage return alone.
      if (offset === text.length) return isLast ? offset : undefined;
      return text.charCodeAt(offset) === LF ? offset + 1 : offset;
    }
  }

  /** Appends the cell at `start`. Returns its end offset, or undefined if it is incomplete. */
  private parseCell(start: number, cells: string[], isLast: boolean): number | undefined {
    const { text } = this;
    const { quote, isStrict } = this.dialect;
    let first = start;
    while (!isStrict && first < text.length && text.charCodeAt(first) === SPACE) first += 1;
    if (first < text.length && text.charCodeAt(first) === quote.charCodeAt(0)) {
      const end = this.parseQuotedCell(first, cells, isLast);
      if (end !== 'unquoted') return end;
      this.isInQuotes = false;
      this.forgetCellEnds();
    }
    const end = this.findCellEnd(first, isLast);
    if (end === undefined) return undefined;
    const cell = isStrict ? text.slice(first, end) : trimmed(text, first, end);
    if (cell.length < end - start) {
      this.padded ??= [];
      this.padded[cells.length] = text.slice(start, end);
    }
    cells.push(cell);
    return end;
  }

  /** Like `parseCell`. Many programs write TSV without quoting, so that a quote may belong to the value. */
  private parseQuotedCell(opening: number, cells: string[], isLast: boolean): number | 'unquoted' | undefined {
    const { text } = this;
    const { delimiter, quote, isStrict } = this.dialect;
    const isTsv = delimiter === '\t' && !isStrict;
    const closing = this.findClosingQuote(opening + 1, isLast);
    this.isInQuotes = closing === undefined;
    if (isTsv && ((closing ?? text.length - 1) - opening > QUOTED_TSV_MAX || (closing === undefined && isLast)))
      return 'unquoted';
    const end = closing === undefined ? undefined : this.findCellEnd(closing + 1, isLast);
    if (closing === undefined || end === undefined) return undefined;
    const content = text.slice(opening + 1, closing);
    const rest = text.slice(closing + 1, end);
    if ((isStrict ? rest : rest.trim()) !== '') {
      if (isTsv) return 'unquoted';
      const excerpt = quote + content.slice(-20) + quote + rest.slice(0, 20);
      throw new FileError(this.line, `unexpected text after a closing quote: ${excerpt}`);
    }
    if (isTsv && content.includes('\t')) {
      const lineEnd = Math.min(this.lineFeed, this.carriageReturn);
      if (lineEnd === text.length && !isLast) return undefined;
      if (this.areWholeRows(text.slice(this.rowStart, lineEnd))) return 'unquoted';
      if (/[\n\r]/.test(content)) {
        const reason = 'a quoted cell contains both a tab and a line break, so it could be several rows';
        throw new FileError(this.line, reason, undefined, 'Save the file as CSV, or remove the quote');
      }
    }
    if (this.hasBackslashes) {
      this.escaped ??= [];
      this.escaped[cells.length] = content;
    }
    cells.push(this.unescape(content));
    return end;
  }

  /** Whether each of these lines of TSV has as many cells as the header, if quotes mean nothing. Without a header, any two lines do. */
  private areWholeRows(text: string): boolean {
    const { width } = this;
    const lines = text.split(/[\n\r]+/);
    return width === undefined ? lines.length > 1 : lines.every((line) => countCharacter(line, '\t') === width - 1);
  }

  private findCellEnd(start: number, isLast: boolean): number | undefined {
    const { text } = this;
    if (this.lineFeed < start) this.lineFeed = indexOrEnd(text, '\n', start);
    if (this.carriageReturn < start) this.carriageReturn = indexOrEnd(text, '\r', start);
    if (this.delimiter < start) this.delimiter = indexOrEnd(text, this.dialect.delimiter, start);
    const end = Math.min(this.lineFeed, this.carriageReturn, this.delimiter);
    return end < text.length || isLast ? end : undefined;
  }

  private findClosingQuote(start: number, isLast: boolean): number | undefined {
    const { text } = this;
    const { delimiter, quote, isStrict } = this.dialect;
    this.hasBackslashes = false;
    for (let offset = text.indexOf(quote, start); offset >= 0; offset = text.indexOf(quote, offset + 1)) {
      const next = text.charAt(offset + 1);
      if (next === '') return isLast ? offset : undefined;
      // Unless the cell had such an escape before, `\"` at its end is a path that ends in a backslash, and `\""` is RFC 4180.
      if (!isStrict && isEscaped(text, offset) && (this.hasBackslashes || !`${delimiter}${quote}\r\n`.includes(next)))
        this.hasBackslashes = true;
      else if (next === quote) offset += 1;
      else return offset;
    }
    return undefined;
  }

  private unescape(content: string): string {
    const { quote } = this.dialect;
    // No item needs this many, and replacing them would take seconds.
    if (content.length > 2 ** 22 && (countCharacter(content, '\r') > 2 ** 22 || countCharacter(content, quote) > 2 ** 23))
      throw new FileError(this.line, VALUE_TOO_LARGE);
    let cell = content;
    // A backslash before any other character escapes nothing, and is part of the value.
    if (this.hasBackslashes) cell = cell.replace(quote === '"' ? /\\(["\\])|"(")/g : /\\(['\\])|'(')/g, '$1$2');
    else if (cell.includes(quote)) cell = cell.split(quote + quote).join(quote);
    this.breaks += countNewlines(cell.includes('\r') ? cell.replace(/\r\n?/g, '\n') : cell);
    return cell;
  }
}
