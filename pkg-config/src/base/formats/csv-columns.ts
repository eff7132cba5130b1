// Converts the cells of a CSV file by the declared or inferred types of their columns.
import { isBoolean, parseJsonCell, parseSetCell, parseStringCell, startsLikeJson, typedValue } from './csv-cells.js';
import { type Change, ChangeTally, summarize } from './csv-changes.js';
import { type Cell, ColumnStatistics, type InferredType } from './csv-inference.js';
import type { CsvLayout } from './csv-layout.js';
import type { Row } from './csv-parser.js';
import { FileError, type Remedy } from './file-error.js';
import { type AttributeType, type AttributeValue, attributeOf, isTyped } from './item.js';
import {
  type DecimalSeparator,
  fitsNumberType,
  isJsonNumber,
  isPlainNumber,
  normalizeNumber,
  numberText,
  possibleSeparators,
} from './numbers.js';
import { excerpt } from './visible.js';

export interface ColumnOptions {
  /** By attribute name, or by the header's spelling of it. */
  readonly types?: Readonly<Record<string, AttributeType>> | undefined;
  readonly decimal?: DecimalSeparator | undefined;
  /** The cell that stands for NULL in every column. */
  readonly nullText?: string | undefined;
}

export interface Column {
  readonly name: string;
  /** Whether the user, the table or the header declares the type. */
  readonly isDeclared: boolean;
  /** Whether it is a key attribute of the table or an index. */
  readonly isKey: boolean;
  type: AttributeType | InferredType;
  /** Whether the spaces around unquoted cells belong to the value. */
  readonly keepsSpaces: boolean;
  readonly statistics: ColumnStatistics;
  /** The cells that may change, depending on the type. */
  readonly changes: ChangeTally;
}

/** A cell or row whose interpretation the user should check. */
export interface ColumnWarning {
  readonly line: number;
  readonly column?: string;
  readonly reason: string;
  readonly remedy?: Remedy;
}

const NOUNS: Readonly<Record<Column['type'], string>> = {
  S: 'string',
  N: 'number',
  B: 'binary value',
  BOOL: 'Boolean',
  NULL: 'null',
  SS: 'string set',
  NS: 'number set',
  BS: 'binary set',
  L: 'list',
  M: 'map',
  JSON: 'JSON value',
};

/** Saves parsing plain JSON twice. */
const TYPE_DESCRIPTOR = /"[A-Z]{1,4}"\s*:/;

/** The columns of a file. Call `sample` with all rows, then `resolve`, then `parse` for each cell. */
export class Columns {
  /** By position; undefined for a column without a name. */
  readonly all: readonly (Column | undefined)[];
  private decimal: DecimalSeparator = '.';
  /** Names the number from which a decimal point was inferred, for errors about a decimal comma. */
  private evidence = '';
  /** The decimal separators that are plausible in this file. */
  private readonly candidates: readonly DecimalSeparator[];
  /** The number of rows with fewer cells than the header, and the line of the last row if it is one of them. */
  private shortRows = 0;
  private shortLastLine: number | undefined;
  private readonly skipped = new ChangeTally();

  constructor(
    readonly layout: CsvLayout,
    definitions: ReadonlyMap<string, AttributeType>,
    private readonly options: ColumnOptions = {},
  ) {
    const specified = new Map(Object.entries(options.types ?? {}));
    // Locales with a decimal comma use another delimiter.
    this.candidates = layout.delimiter === ',' && options.decimal !== ',' ? ['.'] : ['.', ','];
    this.all = layout.columns.map((name, index) => {
      if (name === undefined) return undefined;
      const given = specified.get(name) ?? specified.get(layout.header[index]!);
      const type = given ?? definitions.get(name) ?? layout.types?.[index];
      const changes = new ChangeTally(name);
      const statistics = new ColumnStatistics(type === 'N' ? ['.', ','] : this.candidates, changes);
      const keepsSpaces = given === 'S' && !layout.isPadded;
      return {
        name,
        type: type ?? 'S',
        isDeclared: type !== undefined,
        isKey: definitions.has(name),
        keepsSpaces,
        statistics,
        changes,
      };
    });
  }

  /** The text that `parse` takes. Spaces mean nothing in a column that is declared with another type than S. */
  cellAt({ cells, padded }: Row, index: number): string {
    const column = this.all[index];
    const cell = cells[index]!;
    if (column?.keepsSpaces) return padded?.[index] ?? cell;
    return column?.isDeclared && column.type !== 'S' && cell !== this.options.nullText ? cell.trim() : cell;
  }

  skip({ line, cells }: Row): void {
    this.skipped.add('row', line, cells.join(this.layout.delimiter));
  }

  sample(row: Row): void {
    const { line, cells, padded, escaped } = row;
    this.shortLastLine = cells.length < this.all.length ? line : undefined;
    if (this.shortLastLine !== undefined) this.shortRows += 1;
    for (let index = 0; index < cells.length; index += 1) {
      const column = this.all[index];
      const cell = this.cellAt(row, index);
      if (column === undefined) {
        if (index === 0 && /^\s*\d+\s*$/.test(cell)) this.skipped.add('rowNumber', line, cell);
        continue;
      }
      const { changes } = column;
      if (padded?.[index] !== undefined && !column.keepsSpaces) changes.add('spaces', line, padded[index]!);
      if (escaped?.[index] !== undefined) changes.add('backslashes', line, escaped[index]!);
      if (cell === '' || cell === this.options.nullText) continue;
      if (startsLikeJson(cell) && this.isEncoded(cell, column)) changes.add('json', line, cell);
      if (!column.isDeclared || column.type === 'N') column.statistics.add(line, cell);
    }
  }

  /** Whether a column of strings would decode the cell. */
  private isEncoded(cell: string, { isDeclared, type }: Column): boolean {
    if (cell.startsWith('"')) return this.layout.types === undefined && parseStringCell(cell) !== cell;
    if (!TYPE_DESCRIPTOR.test(cell)) return false;
    const json = parseJsonCell(cell);
    return (isDeclared ? declaredValue(json, type) : typedValue(json)) !== undefined;
  }

  /** Sets the types and the file's decimal separator. @throws FileError if no separator is specified and the numbers are ambiguous */
  resolve(specified = this.options.decimal): void {
    for (const column of this.all) if (column?.isDeclared === false) column.type = column.statistics.type;
    const numeric = this.all.flatMap((column) => (column?.type === 'N' ? [column.statistics] : []));
    const has = (separator: DecimalSeparator): boolean => numeric.some(({ separators }) => separators.has(separator));
    this.decimal = specified ?? (has(',') && !has('.') ? ',' : '.');
    const source = this.all.find((column) => column?.type === 'N' && column.statistics.separators.has('.'));
    const cell = specified === undefined ? source?.statistics.separators.get('.') : undefined;
    this.evidence = cell === undefined ? '' : `, because ${source?.name} is ${cell.text} in line ${cell.line}`;
    if (specified !== undefined || has(',') || has('.') || this.layout.delimiter === ',') return;
    const ambiguous = numeric.find(({ firstAmbiguous }) => firstAmbiguous !== undefined)?.firstAmbiguous;
    if (ambiguous === undefined) return;
    const { line, text } = ambiguous;
    const reason = `${text} could be ${normalizeNumber(text, '.')} or ${normalizeNumber(text, ',')}`;
    throw new FileError(line, reason, 'decimal', 'Specify the decimal separator');
  }

  /** Describes the columns whose cells suggest more than one type, and a last row that may be truncated. */
  get warnings(): ColumnWarning[] {
    const warnings = this.all.flatMap((column) => (column === undefined || column.isDeclared ? [] : warningsOf(column)));
    // Some programs omit empty cells at the end of every row.
    if (this.shortRows === 1 && this.shortLastLine !== undefined)
      warnings.push({
        line: this.shortLastLine,
        reason: 'the last row has fewer cells than the header, so the file may be truncated',
      });
    return warnings;
  }

  /** Describes the names and cells that are not imported as they are written. Call `resolve` first. */
  get changes(): ColumnWarning[] {
    const { header, headerLine, types, isPadded } = this.layout;
    const renamed = this.all.flatMap((column, index) => {
      const written = types?.[index] === undefined ? header[index]! : header[index]!.replace(/ \(\w+\)\s*$/, '');
      return column === undefined || column.name === written ? [] : [`'${written}' to ${column.name}`];
    });
    const changes = [
      ...this.skipped.all,
      ...this.all.flatMap((column) => (column === undefined ? [] : this.changesOf(column))),
    ];
    return [
      ...(renamed.length === 0 ? [] : [{ line: headerLine, reason: `renamed ${excerpt(renamed.join(', '), 200)}` }]),
      ...summarize(changes).map(
        ({ kind, line, column, reason }): ColumnWarning =>
          kind === 'spaces' && !isPadded ? { line, reason, column: column!, remedy: 'spaces' } : { line, reason },
      ),
    ];
  }

  private changesOf({ name, type, isDeclared, changes, statistics }: Column): Change[] {
    const { all } = changes;
    const { first, count } = statistics.pointed;
    if (this.decimal === ',' && first !== undefined) all.push({ kind: 'number', column: name, ...first, count });
    const hasStrings = type === 'S' || (!isDeclared && statistics.mismatches(statistics.type, true).count > 0);
    return all.flatMap((change) => {
      if (change.kind === 'number')
        return type === 'N' ? [{ ...change, result: normalizeNumber(numberText(change.text)!, this.decimal) }] : [];
      return hasStrings || (change.kind !== 'spaces' && !isDeclared) ? [change] : [];
    });
  }

  /** Returns undefined for an empty cell and in a column without a name. @throws FileError */
  parse(cell: string, index: number, line: number): AttributeValue | undefined {
    const column = this.all[index];
    if (cell === '' || column === undefined) return undefined;
    // A key attribute cannot be NULL. Without it, the item is not in the index.
    if (cell === this.options.nullText) return column.isKey ? undefined : { NULL: true };
    const { name, type, isDeclared } = column;
    if (type === 'S' && !startsLikeJson(cell)) return { S: cell };
    if (type === 'N' && this.decimal === '.' && isPlainNumber(cell)) return { N: cell };
    const json = parseJsonCell(cell);
    if (json instanceof Error && type !== 'S') throw new FileError(line, `${name}: ${json.message}`);
    const explicit = json === undefined ? undefined : isDeclared ? declaredValue(json, type) : typedValue(json);
    const value = explicit ?? this.parseBare(cell, json, column, line);
    if (value !== undefined) return value;
    if (cell === 'null' && !column.isKey) return { NULL: true };
    if (isDeclared) throw new FileError(line, `${name} must be a ${NOUNS[type]}, but is '${excerpt(cell)}'`);
    return { S: parseStringCell(cell) };
  }

  /** Returns undefined if the cell is not of the column's type. */
  private parseBare(cell: string, json: unknown, column: Column, line: number): AttributeValue | undefined {
    switch (column.type) {
      case 'S':
        // AWS's console does not escape strings.
        return { S: this.layout.types === undefined ? parseStringCell(cell) : cell };
      case 'B':
        return { B: parseStringCell(cell) };
      case 'N':
        return this.parseNumber(cell, column, line);
      case 'BOOL':
        return isBoolean(cell) ? { BOOL: cell.toLowerCase() === 'true' } : undefined;
      case 'NULL':
        return cell === 'true' ? { NULL: true } : undefined;
      case 'SS':
      case 'NS':
      case 'BS': {
        const members = parseSetCell(cell);
        return members && { [column.type]: members };
      }
      case 'L':
      case 'M':
      case 'JSON': {
        const value = json === undefined ? undefined : (typedValue(json) ?? attributeOf(json));
        return column.type === 'JSON' || value?.[column.type] !== undefined ? value : undefined;
      }
    }
  }

  private parseNumber(cell: string, { name, isDeclared }: Column, line: number): AttributeValue | undefined {
    const text = numberText(cell);
    // In a declared column, DynamoDB's own message describes a number that is out of range.
    if (text === undefined || !(isDeclared || fitsNumberType(text))) return undefined;
    const separators = possibleSeparators(text);
    if (separators.includes(this.decimal)) return { N: normalizeNumber(text, this.decimal) };
    if (isJsonNumber(text) && (this.decimal === '.' || !text.includes('.'))) return { N: text };
    if (!isJsonNumber(text) && !separators.some((separator) => this.candidates.includes(separator))) return undefined;
    throw new FileError(
      line,
      `${name} is ${text}, but the file's decimal separator is '${this.decimal}'${this.evidence}`,
      'decimal',
    );
  }
}

/** DynamoDB JSON of the declared type. */
function declaredValue(json: unknown, type: Column['type']): AttributeValue | undefined {
  return isTyped(json) && Object.hasOwn(json, type) ? json : undefined;
}

const stringAmong = (type: InferredType): string => `a string in a column of ${NOUNS[type]}s`;
const firstOf = (count: number): string => (count > 1 ? `, the first of ${count.toLocaleString('en')}` : '');

function warningsOf({ name, statistics }: Column): ColumnWarning[] {
  const warning = (cell: Cell | undefined, consequence: string, remedy: Remedy): ColumnWarning[] =>
    cell === undefined
      ? []
      : [{ line: cell.line, column: name, reason: `${name} is '${excerpt(cell.text)}', ${consequence}`, remedy }];
  const { type, runnerUp, firstNull, firstString, paddedTyped, isMostlyTyped } = statistics;
  const expected = type === 'S' ? runnerUp : type;
  const padding = isMostlyTyped ? stringAmong('JSON') : 'which is a string because of its surrounding spaces';
  const strings =
    type === 'S'
      ? [
          ...warning(paddedTyped.first, padding + firstOf(paddedTyped.count), 'types'),
          ...warning(firstNull, 'which is a string in a column of strings', 'nullText'),
        ]
      : [];
  // Sets are not inferred: PostgreSQL writes arrays in the same way, and those can have duplicates.
  if (type === 'S' && firstString?.text.startsWith('{') && parseSetCell(firstString.text) !== undefined)
    return [...warning(firstString, 'which is a string unless the column has the type SS, NS or BS', 'types'), ...strings];
  if (expected === undefined) return strings;
  const { count, first } = statistics.mismatches(expected, type !== 'S');
  const hasDecimalComma = expected === 'N' && possibleSeparators(first?.text ?? '').includes(',');
  const consequence =
    type === 'S' ? `so the ${NOUNS[expected]}s in this column are strings too` : stringAmong(type) + firstOf(count);
  return [...warning(first, consequence, hasDecimalComma ? 'decimal' : 'types'), ...strings];
}
