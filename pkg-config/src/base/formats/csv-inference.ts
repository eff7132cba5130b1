// Infers the type of a CSV column. Only the whole column shows whether 1,234 is a thousand, and whether 123 is an identifier like 00123.
import { isBoolean, parseJsonCell, typedValue } from './csv-cells.js';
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

const PLACEHOLDER =
  /^\s*(?:(?:#?n\/a|na|n\.a\.|nan|nil|none|null|unknown|missing|tbd|\\N|[-\u2013\u2014?.]+|#[a-z/0]+[!?])\s*)?$/i;
/** An IPv4 address such as `192.168.100.200` resembles a number with thousands separators. */
const IP_ADDRESS = /^\d{1,3}(?:\.(?:1\d\d|2[0-4]\d|25[0-5])){3}$/;
const TELEPHONE_NUMBER = /^\s*\+\d{7,}\s*$/;
/** `(1)`, `1-` and `+49` are numbers only beside other numbers. `+40,00` is an amount in any case. */
const NUMBER_IN_CONTEXT = /[)-]\s*$|^\s*\+(?!.*[.,]\d\d?\s*$)/;
/** `10,20` may be a list of two integers, unlike `750,00`, `-8,78` and `0,750`. */
const INTEGER_PAIR = /^(?!0,\d{3})\d+,(?:0|[1-9]\d*)$/;
/** The major number, and a minor one of one digit or of two that end in a zero. */
const VERSION = /^(\d{1,2})\.(?:\d|([1-9]0))$/;
/** Once a column has this many strings, and no other type comes close, its other cells are not examined. */
const DECISIVE_STRINGS = 1_000;

/** Whether the cell stands for a missing value, unless its column has strings. */
export const isPlaceholder = (cell: string): boolean => PLACEHOLDER.test(cell);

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

/** A program writes all amounts with the same decimals, or none with a trailing zero. So `3.10` beside `3.9` is a version, and not 3.1. */
class Versions {
  readonly #shortMajors = new Set<string>();
  readonly #padded = new Map<string, Cell>();

  add(line: number, text: string): void {
    const [, major, paddedMinor] = VERSION.exec(text) ?? [];
    if (major === undefined) return;
    if (paddedMinor === undefined) this.#shortMajors.add(major);
    else if (!this.#padded.has(major)) this.#padded.set(major, { line, text });
  }

  /** The first version that would change as a number. */
  get tally(): Pick<Tally, 'count' | 'first'> {
    const first = this.#padded.entries().find(([major]) => this.#shortMajors.has(major))?.[1];
    return { count: first === undefined ? 0 : 1, first };
  }
}

export class ColumnStatistics {
  /** The bare cells by their apparent type. */
  private readonly cells = { S: new Tally(), N: new Tally(), BOOL: new Tally(), NULL: new Tally(), JSON: new Tally() };
  private readonly numbersInContext = new Tally();
  /** They are strings, unless negative numbers show that the plus is a sign. */
  private readonly telephoneNumbers = new Tally();
  private readonly versions = new Versions();
  private hasNegatives = false;
  readonly placeholders = new Tally();
  /** Cells of DynamoDB JSON. They do not determine a column's type. */
  typedCells = 0;
  private isText = false;
  private hasLeadingZeros = false;
  private hasDistinctStrings = false;
  /** The decimal separators of unambiguous numbers, with the first number for each. */
  readonly separators = new Map<DecimalSeparator, Cell>();
  /** Whether a number needs a decimal comma, and cannot be a list. */
  provesComma = false;
  /** The first number whose value depends on the decimal separator. */
  firstAmbiguous: Cell | undefined;
  /** Numbers such as 1.200, which change only if the decimal separator is a comma. */
  readonly pointed = new Tally();
  /** Strings that would be DynamoDB JSON without their surrounding spaces. */
  readonly paddedTyped = new Tally();

  constructor(private readonly changes: ChangeTally) {}

  add(line: number, cell: string): void {
    const { cells } = this;
    if (isPaddedTyped(cell)) this.paddedTyped.add(line, cell);
    if (this.isText && cell !== 'null') return;
    if (cell.length <= 5) this.versions.add(line, cell);
    // The first branch is a shortcut for the most common cells.
    if (isPlainNumber(cell) && (this.separators.has('.') || !cell.includes('.'))) {
      cells.N.add(line, cell);
      this.hasNegatives ||= cell.startsWith('-');
    } else if (this.addNumber(line, cell)) return;
    else if (isBoolean(cell)) cells.BOOL.add(line, cell);
    else if (cell === 'null') cells.NULL.add(line, cell);
    else if (isPlaceholder(cell)) this.placeholders.add(line, cell);
    else {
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
    if (separators.length === 0 || !fitsNumberType(text)) return false;
    if (separators.length === 1 && !this.separators.has(separators[0]!)) this.separators.set(separators[0]!, { line, text });
    else if (separators.length === 2 && /[.,]/.test(text)) this.firstAmbiguous ??= { line, text };
    this.provesComma ||= separators.length === 1 && separators[0] === ',' && !INTEGER_PAIR.test(text);
    if (!isJsonNumber(cell.trim())) this.changes.add('number', line, cell);
    else if (separators.length === 2 && text.includes('.')) this.pointed.add(line, cell);
    this.hasNegatives ||= text.startsWith('-');
    if (TELEPHONE_NUMBER.test(cell)) this.telephoneNumbers.add(line, cell);
    else (NUMBER_IN_CONTEXT.test(cell) ? this.numbersInContext : this.cells.N).add(line, cell);
    return true;
  }

  private addString(line: number, cell: string): void {
    this.cells.S.add(line, cell);
    this.hasDistinctStrings ||= cell !== this.cells.S.first?.text;
    if (this.cells.S.count === DECISIVE_STRINGS) this.isText = this.hasDistinctStrings && this.runnerUp === undefined;
  }

  /** The most frequent type other than strings and nulls, with the numbers of cells that support and contradict it. */
  private get candidate(): { type: InferredType; matches: number; others: number } {
    const { cells } = this;
    const type = (['N', 'BOOL', 'JSON'] as const).reduce((best, one) => (cells[one].count > cells[best].count ? one : best));
    return { type, matches: cells[type].count, others: this.mismatches(type).count };
  }

  /** The type of all cells, apart from nulls and placeholders. If there is none, they are strings, which loses nothing. */
  get type(): InferredType {
    if (this.cells.NULL.count > 0 && this.mismatches('NULL').count + this.placeholders.count === 0) return 'NULL';
    const { type, matches, others } = this.candidate;
    return matches > 0 && others === 0 ? type : 'S';
  }

  /** The type that a column of strings nearly had. */
  get runnerUp(): InferredType | undefined {
    const { type, matches, others } = this.candidate;
    const isClose = matches >= others || (matches > 1 && !this.hasDistinctStrings);
    return matches > 0 && isClose && !this.hasLeadingZeros ? type : undefined;
  }

  get firstString(): Cell | undefined {
    return this.cells.S.first;
  }

  get firstNull(): Cell | undefined {
    return this.cells.NULL.first;
  }

  /** The bare cells that are neither of this type nor nulls or placeholders, with the first of them. Among known numbers, none is a version. */
  mismatches(type: InferredType, isKnown = false): { count: number; first: Cell | undefined } {
    const tallies: Pick<Tally, 'count' | 'first'>[] = Object.entries(this.cells).flatMap(([name, tally]) =>
      name === type || name === 'NULL' ? [] : [tally],
    );
    if (type !== 'N') tallies.push(this.numbersInContext);
    if (type !== 'N' || !this.hasNegatives) tallies.push(this.telephoneNumbers);
    if (type === 'N' && !isKnown && !this.hasNegatives) tallies.push(this.versions.tally);
    const [first] = tallies.flatMap((tally) => tally.first ?? []).sort((one, other) => one.line - other.line);
    return { count: tallies.reduce((sum, { count }) => sum + count, 0), first };
  }
}
