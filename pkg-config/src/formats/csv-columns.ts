// What the columns of a CSV file hold. Whether 1,234 is a thousand, and 00123 a code, can only be said of a whole column.
import { readCell, textOfCell } from './csv-cells.js';
import type { CsvLayout } from './csv-layout.js';
import type { Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { AttributeValue } from './item.js';
import { type DecimalSign, digitsOf, isCode, isPlainNumber, narrow, signed, signsOf } from './numbers.js';

/** The types that a column can be said to have. */
export type CellType = 'S' | 'N' | 'B';

/** What a user says of the cells. */
export interface CellHints {
  readonly types?: Readonly<Record<string, CellType>> | undefined;
  /** The decimal sign of numbers. */
  readonly decimal?: DecimalSign | undefined;
  /** Is called with the first text in a column of numbers that comes after `settle`. */
  readonly onStray?: ((name: string, cell: Cell) => void) | undefined;
}

export interface Cell {
  readonly line: number;
  readonly text: string;
}

/** A column with so many different texts is none of numbers. */
const TEXTS_MAX = 1_000;

/** One column, by the rows that were seen. */
export class Column {
  /** How many cells are numbers. */
  numbers = 0;
  /** The other cells, each once; no more than `TEXTS_MAX`. */
  readonly texts = new Set<string>();
  /** The first text, where other cells say what they are, such as `null`. */
  firstText: Cell | undefined;
  /** Whether there are digits that are no amount, such as 00123. */
  hasCodes = false;
  /** The decimal signs of numbers that can be meant in one way only, and the first that can be meant in two. */
  readonly signs = new Set<DecimalSign>();
  doubtful: Cell | undefined;

  /** `type` is what the table or the user says that it has. */
  constructor(
    readonly name: string,
    readonly type: CellType | undefined,
  ) {}

  /** True if it has numbers, apart from a few texts such as `n/a`. The same word for a missing number may come in most of the rows. */
  get isNumeric(): boolean {
    if (this.type !== undefined) return this.type === 'N';
    return !this.hasCodes && this.numbers > 0 && this.texts.size <= Math.min(this.numbers, TEXTS_MAX - 1);
  }

  /** The first text among its numbers, where nobody has said what it has: it may be a mistake. */
  get stray(): Cell | undefined {
    return this.type === undefined && this.isNumeric ? this.firstText : undefined;
  }
}

/** Reads the cells of a file, once it has seen enough rows and `settle` was called. */
export class Columns {
  /** One for each column that has a name, at its place. */
  readonly all: readonly (Column | undefined)[];
  private sign: DecimalSign = '.';
  /** Those that the numbers of the file can have. */
  private readonly signs: readonly DecimalSign[];

  constructor(
    private readonly layout: CsvLayout,
    defined: ReadonlyMap<string, CellType>,
    private readonly hints: CellHints = {},
  ) {
    const { types = {}, decimal } = hints;
    this.all = layout.columns.map((name) =>
      name === undefined ? undefined : new Column(name, Object.hasOwn(types, name) ? types[name] : defined.get(name)),
    );
    // Where a comma parts the columns, nobody writes it into numbers for the point.
    this.signs = layout.separator === ',' && decimal !== ',' ? ['.'] : ['.', ','];
  }

  see({ line, cells }: Row): void {
    for (const [at, column] of this.all.entries()) {
      const cell = cells[at] ?? '';
      if (column === undefined || cell === '') continue;
      if (/^[1-9]\d{0,8}$/.test(cell)) {
        column.numbers += 1;
        continue;
      }
      const written = narrow(cell);
      const text = signed(written);
      if (isCode(text)) column.hasCodes = true;
      const isNumber = this.canBeNumber(text);
      // In a column that only has (1) and (2), they are no amounts.
      if (this.canBeNumber(written)) column.numbers += 1;
      if (!isNumber) {
        if (column.firstText === undefined && readCell(cell)?.['S'] !== undefined) column.firstText = { line, text: cell };
        if (column.texts.size < TEXTS_MAX) column.texts.add(text);
      }
      if (!isNumber && column.type !== 'N') continue;
      const [sign, other] = signsOf(text);
      if (sign !== undefined && other === undefined) column.signs.add(sign);
      else if (text.includes(',') && sign !== undefined) column.doubtful ??= { line, text };
    }
  }

  /** Decides how the numbers of the file are written. @throws FileError if they can be meant in two ways */
  settle(said = this.hints.decimal): void {
    const numeric = this.all.filter((column) => column?.isNumeric === true);
    const has = (sign: DecimalSign): boolean => numeric.some((column) => column?.signs.has(sign));
    this.sign = said ?? (has(',') && !has('.') ? ',' : '.');
    if (said !== undefined || has(',') || has('.') || this.layout.separator === ',') return;
    const doubt = numeric.find((column) => column?.doubtful !== undefined)?.doubtful;
    if (doubt === undefined) return;
    const { line, text } = doubt;
    throw new FileError(
      line,
      `${text} could be ${digitsOf(text, '.')} or ${digitsOf(text, ',')}`,
      'decimal',
      'Say which sign comes before the decimals',
    );
  }

  /** The value of a cell; undefined where there is none. @throws FileError */
  read(cell: string, at: number, line: number): AttributeValue | undefined {
    const column = this.all[at];
    if (cell === '' || column === undefined) return undefined;
    const { name, type, hasCodes } = column;
    if (type === 'S' || type === 'B') return { [type]: textOfCell(cell) };
    if (!column.isNumeric) return hasCodes && isPlainNumber(cell) ? { S: cell } : readCell(cell);
    const text = signed(narrow(cell));
    if (isPlainNumber(text) && (this.sign === '.' || !text.includes('.'))) return { N: text };
    const signs = signsOf(text);
    if (signs.includes(this.sign)) return { N: digitsOf(text, this.sign) };
    if (type === 'N') throw new FileError(line, `${name} is '${cell}', and it has to be a number`);
    if (column.texts.size === 0 || this.canBeNumber(text)) {
      if (signs.length > 0) throw new FileError(line, `${name} is ${text}, and other numbers are written otherwise`, 'decimal');
      if (isCode(text)) throw new FileError(line, `${name} is ${text}, which is a text, and has numbers before it`, 'types');
    }
    const value = readCell(cell);
    if (column.firstText === undefined && value?.['S'] !== undefined) {
      column.firstText = { line, text: cell };
      this.hints.onStray?.(name, column.firstText);
    }
    return value;
  }

  private canBeNumber(text: string): boolean {
    return isPlainNumber(text) || signsOf(text).some((sign) => this.signs.includes(sign));
  }
}
