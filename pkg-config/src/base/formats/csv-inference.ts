// Infers the type of a CSV column. Only the whole column shows whether 1,234 is a thousand, and whether 123 is an identifier like 00123.
import { isBoolean, parseJsonCell, parseStringCell, typedValue } from './csv-cells.js';
import type { ChangeTally } from './csv-changes.js';
import {
  type DecimalSeparator,
  fitsNumberType,
  isJsonNumber,
  isPlainNumber,
  numberText,
  possibleSeparators,
} from './numbers.js';

/** `'JSON'` stands for lists and maps. */
export type InferredType = 'S' | 'N' | 'BOOL' | 'NULL' | 'JSON';

export interface Cell {
  readonly line: number;
  readonly text: string;
}

/** Placeholders for a missing value. They do not determine a column's type. */
const PLACEHOLDER = /^(?:n\/?a|n\.a\.|nan|nil|none|null|unknown|missing|tbd|\\N|[-\u2013\u2014?.]+|#[a-z/0]+[!?]?)$/i;
/** An identifier such as `AB12`, `12a` or `1.2.3`. */
const CODE = /^(?=\D*\d)[\w.:/#+-]+$/;
/** A number that is also a plausible identifier, such as `12E3`. */
const CODE_NUMBER = /^\d+e\d+$/i;
/** An IPv4 address such as `192.168.100.200` resembles a number with thousands separators. */
const IP_ADDRESS = /^\d{1,3}(?:\.(?:1\d\d|2[0-4]\d|25[0-5])){3}$/;
/** If a column has one code for this many numbers, the numbers are identifiers too. Fewer codes are typing errors. */
const NUMBERS_PER_CODE = 20;
/** If strings are the majority when a column has this many, later cells cannot change its type. */
const DECISIVE_STRINGS = 1_000;

function isPaddedTyped(cell: string): boolean {
  const trimmed = cell.trim();
  return trimmed.length < cell.length && parseJsonCell(cell) === undefined && typedValue(parseJsonCell(trimmed)) !== undefined;
}

class Tally {
  count = 0;
  first: Cell | undefined;

  add(line: number, text: string): void {
    this.count += 1;
    this.first ??= { line, text };
  }
}

export class ColumnStatistics {
  /** The bare cells by their apparent type. */
  private readonly cells = { S: new Tally(), N: new Tally(), BOOL: new Tally(), NULL: new Tally(), JSON: new Tally() };
  private readonly placeholders = new Tally();
  /** Cells of DynamoDB JSON. They do not determine a column's type. */
  private typedCells = 0;
  private codes = 0;
  private codeNumbers = 0;
  private isText = false;
  private hasLeadingZeros = false;
  private hasDistinctStrings = false;
  /** The decimal separators of unambiguous numbers, with the first number for each. */
  readonly separators = new Map<DecimalSeparator, Cell>();
  /** The first number whose value depends on the decimal separator. */
  firstAmbiguous: Cell | undefined;
  /** Numbers such as 1.200, which change only if the decimal separator is a comma. */
  readonly pointed = new Tally();
  /** Strings that would be DynamoDB JSON without their surrounding spaces. */
  readonly paddedTyped = new Tally();

  /** @param candidates the decimal separators that are plausible in this column */
  constructor(
    private readonly candidates: readonly DecimalSeparator[],
    private readonly changes: ChangeTally,
  ) {}

  add(line: number, cell: string): void {
    const { cells } = this;
    if (isPaddedTyped(cell)) this.paddedTyped.add(line, cell);
    if (this.isText && cell !== 'null') return;
    // The first branch is a shortcut for the most common cells.
    if (isPlainNumber(cell) && (this.separators.has('.') || !cell.includes('.'))) cells.N.add(line, cell);
    else if (this.addNumber(line, cell)) return;
    else if (isBoolean(cell)) cells.BOOL.add(line, cell);
    else if (cell === 'null') cells.NULL.add(line, cell);
    else if (PLACEHOLDER.test(cell)) this.placeholders.add(line, cell);
    else if (parseStringCell(cell) === cell) {
      const json = parseJsonCell(cell);
      if (json === undefined) this.addString(line, cell);
      else if (typedValue(json) === undefined) cells.JSON.add(line, cell);
      else this.typedCells += 1;
    }
  }

  private addNumber(line: number, cell: string): boolean {
    const text = numberText(cell);
    if (text === undefined || IP_ADDRESS.test(text)) return false;
    if (/^-?0\d+$/.test(text)) this.hasLeadingZeros = true;
    const separators = possibleSeparators(text);
    if (!(isJsonNumber(text) || separators.some((one) => this.candidates.includes(one))) || !fitsNumberType(text)) return false;
    if (separators.length === 1 && !this.separators.has(separators[0]!)) this.separators.set(separators[0]!, { line, text });
    else if (separators.length === 0 && CODE_NUMBER.test(text)) this.codeNumbers += 1;
    else if (separators.length === 2 && this.firstAmbiguous === undefined && /[.,]/.test(text))
      this.firstAmbiguous = { line, text };
    if (!isJsonNumber(cell.trim())) this.changes.add('number', line, cell);
    else if (separators.length === 2 && text.includes('.')) this.pointed.add(line, cell);
    // Accounting formats do not count: a column of only (1) and (2) is not numeric.
    if (!cell.endsWith(')') && !cell.endsWith('-')) this.cells.N.add(line, cell);
    return true;
  }

  private addString(line: number, cell: string): void {
    this.cells.S.add(line, cell);
    this.hasDistinctStrings ||= cell !== this.cells.S.first?.text;
    if (CODE.test(cell)) this.codes += 1;
    if (this.cells.S.count === DECISIVE_STRINGS)
      this.isText = this.hasDistinctStrings && this.runnerUp === undefined && this.type === 'S';
  }

  /** The most frequent type other than strings and nulls, with the numbers of cells that support and contradict it. */
  private get candidate(): { type: InferredType; matches: number; others: number } {
    const { cells } = this;
    const type = (['N', 'BOOL', 'JSON'] as const).reduce((best, one) => (cells[one].count > cells[best].count ? one : best));
    const matches = cells[type].count;
    return { type, matches, others: cells.S.count + cells.N.count + cells.BOOL.count + cells.JSON.count - matches };
  }

  /** The type of most cells. In doubt, it is a string, which loses nothing. */
  get type(): InferredType {
    const { type, matches, others } = this.candidate;
    if (matches + others + this.placeholders.count === 0 && this.cells.NULL.count > 0) return 'NULL';
    const codes = others === 0 ? 0 : this.codes + this.codeNumbers;
    const isIdentifier = type === 'N' && (this.hasLeadingZeros || codes * NUMBERS_PER_CODE >= matches);
    return matches > others && !isIdentifier ? type : 'S';
  }

  /** The type that a column of strings nearly had. */
  get runnerUp(): InferredType | undefined {
    const { type, matches, others } = this.candidate;
    const isClose = matches >= others || (matches > 1 && !this.hasDistinctStrings);
    return matches > 0 && isClose && !this.hasLeadingZeros ? type : undefined;
  }

  get isMostlyTyped(): boolean {
    return !this.isText && this.typedCells >= this.cells.S.count;
  }

  get firstString(): Cell | undefined {
    return this.cells.S.first;
  }

  get firstNull(): Cell | undefined {
    return this.cells.NULL.first;
  }

  /** The bare cells that a column of this type cannot represent, with the first of them. */
  mismatches(type: InferredType, withPlaceholders: boolean): { count: number; first: Cell | undefined } {
    const tallies = Object.entries(this.cells).flatMap(([name, tally]) => (name === type || name === 'NULL' ? [] : [tally]));
    if (withPlaceholders) tallies.push(this.placeholders);
    const [first] = tallies.flatMap((tally) => tally.first ?? []).sort((one, other) => one.line - other.line);
    return { count: tallies.reduce((sum, { count }) => sum + count, 0), first };
  }
}
