// Infers the types of CSV columns. Only a whole column shows whether 1,234 is a thousand, and whether 123 is an identifier like 00123.
import { parseCell, parseStringCell } from './csv-cells.js';
import type { CsvLayout } from './csv-layout.js';
import type { Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { AttributeValue } from './item.js';
import {
  type DecimalSeparator,
  hasLeadingZero,
  isJsonNumber,
  normalizeNumber,
  possibleSeparators,
  toAscii,
  withLeadingMinus,
} from './numbers.js';

/** The types that can be declared for a column. */
export type ColumnType = 'S' | 'N' | 'B';

export interface ColumnOptions {
  readonly types?: Readonly<Record<string, ColumnType>> | undefined;
  readonly decimal?: DecimalSeparator | undefined;
  /** Called with the first string in a numeric column, if it was not among the sampled rows. */
  readonly onOutlier?: ((name: string, cell: Cell) => void) | undefined;
}

export interface Cell {
  readonly line: number;
  readonly text: string;
}

/** A column with this many distinct strings is not numeric. */
const DISTINCT_MAX = 1_000;

/** Statistics of the sampled cells of one column. */
export class Column {
  numberCount = 0;
  /** The distinct cells that are not numbers, up to `DISTINCT_MAX`. */
  readonly nonNumbers = new Set<string>();
  /** The first cell that parses as a string, unlike `null` or `true`. */
  firstString: Cell | undefined;
  hasLeadingZeros = false;
  /** The decimal separators of unambiguous numbers. */
  readonly separators = new Set<DecimalSeparator>();
  /** The first number that is valid with both decimal separators. */
  firstAmbiguous: Cell | undefined;

  /** @param type as declared by the table or the user */
  constructor(
    readonly name: string,
    readonly type: ColumnType | undefined,
  ) {}

  /** True if the cells are numbers, except for a few distinct placeholders such as `n/a`. A placeholder may fill most rows. */
  get isNumeric(): boolean {
    if (this.type !== undefined) return this.type === 'N';
    return (
      !this.hasLeadingZeros && this.numberCount > 0 && this.nonNumbers.size <= Math.min(this.numberCount, DISTINCT_MAX - 1)
    );
  }

  /** The first string in a column that was inferred to be numeric. It may be a mistake. */
  get outlier(): Cell | undefined {
    return this.type === undefined && this.isNumeric ? this.firstString : undefined;
  }
}

/** The columns of a file. Call `sample` with some rows, then `resolveDecimal`, then `parse` for each cell. */
export class Columns {
  /** By position; undefined for a column without a name. */
  readonly all: readonly (Column | undefined)[];
  private decimal: DecimalSeparator = '.';
  /** The decimal separators that are plausible in this file. */
  private readonly candidates: readonly DecimalSeparator[];

  constructor(
    private readonly layout: CsvLayout,
    definitions: ReadonlyMap<string, ColumnType>,
    private readonly options: ColumnOptions = {},
  ) {
    const { types = {}, decimal } = options;
    this.all = layout.columns.map((name) =>
      name === undefined ? undefined : new Column(name, Object.hasOwn(types, name) ? types[name] : definitions.get(name)),
    );
    // Locales with a decimal comma use another delimiter.
    this.candidates = layout.delimiter === ',' && decimal !== ',' ? ['.'] : ['.', ','];
  }

  sample({ line, cells }: Row): void {
    for (const [index, column] of this.all.entries()) {
      const cell = cells[index] ?? '';
      if (column === undefined || cell === '') continue;
      if (/^[1-9]\d{0,8}$/.test(cell)) {
        column.numberCount += 1;
        continue;
      }
      const ascii = toAscii(cell);
      const text = withLeadingMinus(ascii);
      if (hasLeadingZero(text)) column.hasLeadingZeros = true;
      const isNumber = this.canBeNumber(text);
      // Accounting formats do not count: a column of only (1) and (2) is not numeric.
      if (this.canBeNumber(ascii)) column.numberCount += 1;
      if (!isNumber) {
        if (column.firstString === undefined && parseCell(cell)?.['S'] !== undefined) column.firstString = { line, text: cell };
        if (column.nonNumbers.size < DISTINCT_MAX) column.nonNumbers.add(text);
      }
      if (!isNumber && column.type !== 'N') continue;
      const [separator, other] = possibleSeparators(text);
      if (separator !== undefined && other === undefined) column.separators.add(separator);
      else if (text.includes(',') && separator !== undefined) column.firstAmbiguous ??= { line, text };
    }
  }

  /** Sets the file's decimal separator, by default from the sample. @throws FileError if the sample is ambiguous */
  resolveDecimal(specified = this.options.decimal): void {
    const numeric = this.all.filter((column) => column?.isNumeric === true);
    const has = (separator: DecimalSeparator): boolean => numeric.some((column) => column?.separators.has(separator));
    this.decimal = specified ?? (has(',') && !has('.') ? ',' : '.');
    if (specified !== undefined || has(',') || has('.') || this.layout.delimiter === ',') return;
    const ambiguous = numeric.find((column) => column?.firstAmbiguous !== undefined)?.firstAmbiguous;
    if (ambiguous === undefined) return;
    const { line, text } = ambiguous;
    const reason = `${text} could be ${normalizeNumber(text, '.')} or ${normalizeNumber(text, ',')}`;
    throw new FileError(line, reason, 'decimal', 'Specify the decimal separator');
  }

  /** Returns undefined for an empty cell and in a column without a name. @throws FileError */
  parse(cell: string, index: number, line: number): AttributeValue | undefined {
    const column = this.all[index];
    if (cell === '' || column === undefined) return undefined;
    const { name, type, hasLeadingZeros } = column;
    if (type === 'S' || type === 'B') return { [type]: parseStringCell(cell) };
    if (!column.isNumeric) return hasLeadingZeros && isJsonNumber(cell) ? { S: cell } : parseCell(cell);
    const text = withLeadingMinus(toAscii(cell));
    if (isJsonNumber(text) && (this.decimal === '.' || !text.includes('.'))) return { N: text };
    const separators = possibleSeparators(text);
    if (separators.includes(this.decimal)) return { N: normalizeNumber(text, this.decimal) };
    if (type === 'N') throw new FileError(line, `${name} must be a number, but is '${cell}'`);
    if (column.nonNumbers.size === 0 || this.canBeNumber(text)) {
      if (separators.length > 0)
        throw new FileError(line, `${name} is ${text}, but other numbers use a different decimal separator`, 'decimal');
      if (hasLeadingZero(text))
        throw new FileError(line, `${name} is ${text}, with a leading zero, but earlier rows were read as numbers`, 'types');
    }
    const value = parseCell(cell);
    if (column.firstString === undefined && value?.['S'] !== undefined) {
      column.firstString = { line, text: cell };
      this.options.onOutlier?.(name, column.firstString);
    }
    return value;
  }

  private canBeNumber(text: string): boolean {
    return isJsonNumber(text) || possibleSeparators(text).some((separator) => this.candidates.includes(separator));
  }
}
