// Converts the cells of a CSV file by the declared or inferred types of their columns.
import { isBoolean, parseJsonCell, parseSetCell, parseStringCell, startsLikeJson, typedValue } from './csv-cells.js';
import { type Change, ChangeTally, summarize } from './csv-changes.js';
import { findAmbiguity, findContradiction, inferDecimal, wrongSeparator } from './csv-decimal.js';
import { type Cell, ColumnStatistics, type InferredType, isPlaceholder } from './csv-inference.js';
import type { CsvLayout } from './csv-layout.js';
import { type Row, surplusCell } from './csv-parser.js';
import { FileError, type Remedy } from './file-error.js';
import { type AttributeType, type AttributeValue, attributeOf, isTyped } from './item.js';
import {
  type DecimalSeparator,
  fitsNumberType,
  isPlainNumber,
  normalizeNumber,
  numberText,
  possibleSeparators,
} from './numbers.js';
import type { TableKeys } from './reader.js';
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
  /** The type of the attribute in the table's items. */
  readonly storedType: AttributeType | undefined;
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
  /** The number of rows with fewer cells than the header. */
  private shortRows = 0;
  private lastRow: Row | undefined;
  private readonly skipped = new ChangeTally();
  private readonly keyPositions: readonly number[];

  constructor(
    readonly layout: CsvLayout,
    { keys, types: definitions, known }: TableKeys,
    private readonly options: ColumnOptions = {},
  ) {
    const specified = new Map(Object.entries(options.types ?? {}));
    this.keyPositions = keys.map((key) => layout.columns.indexOf(key));
    this.all = layout.columns.map((name, index) => {
      if (name === undefined) return undefined;
      const given = specified.get(name) ?? specified.get(layout.header[index]!);
      const type = given ?? definitions.get(name) ?? layout.types?.[index];
      const changes = new ChangeTally(name);
      const statistics = new ColumnStatistics(changes);
      const keepsSpaces = given === 'S' && !layout.isPadded;
      return {
        name,
        type: type ?? 'S',
        isDeclared: type !== undefined,
        isKey: definitions.has(name),
        storedType: known?.get(name),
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
    this.lastRow = row;
    if (cells.length < this.all.length) this.shortRows += 1;
    // A row that will be rejected, such as a total or one with shifted cells, says nothing about the types.
    if (this.keyPositions.some((index) => !cells[index]) || surplusCell(cells, this.all.length) !== undefined) return;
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

  /** Sets the types and the file's decimal separator. Returns the error, if the user has to choose one of them. */
  resolve(): FileError | undefined {
    const { decimal: specified } = this.options;
    const { delimiter } = this.layout;
    const inferred = this.all.filter((column): column is Column => column?.isDeclared === false);
    const numeric = (): Column[] => this.all.filter((column): column is Column => column?.type === 'N');
    for (const column of inferred) column.type = adoptedType(column) ?? column.statistics.type;
    const candidates = numeric();
    // Between commas, `"1,2"` is a list, unless its column is known to have numbers or another cell shows a decimal comma.
    const mayHaveComma =
      delimiter !== ',' ||
      candidates.some(
        (column) =>
          column.statistics.provesComma ||
          ((column.isDeclared || adoptedType(column)) && column.statistics.separators.has(',')),
      );
    this.decimal = specified ?? (mayHaveComma ? inferDecimal(candidates) : '.');
    if (delimiter === ',' && this.decimal === '.')
      for (const column of inferred)
        if (column.type === 'N' && !adoptedType(column) && column.statistics.separators.has(',')) column.type = 'S';
    return (
      inferred.map(findStoredMismatch).find(Boolean) ??
      findContradiction(numeric(), this.decimal, specified !== undefined) ??
      (specified === undefined ? findAmbiguity(candidates, delimiter) : undefined)
    );
  }

  /** Describes the columns whose cells suggest more than one type, and a last row that may be truncated or a total. */
  get warnings(): ColumnWarning[] {
    const warnings = this.all.flatMap((column) => (column === undefined || column.isDeclared ? [] : warningsOf(column)));
    if (this.lastRow === undefined) return warnings;
    const { line, cells } = this.lastRow;
    // Some programs omit empty cells at the end of every row.
    if (this.shortRows === 1 && cells.length < this.all.length)
      warnings.push({ line, reason: 'the last row has fewer cells than the header, so the file may be truncated' });
    // It is not skipped, because an item may have that key.
    if (/^(?:(?:grand )?totals?|sum):?$/i.test(cells[0]!) && cells.some((cell) => cell === ''))
      warnings.push({ line, reason: 'the last row looks like a total, but is read as an item' });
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
    const { placeholders } = statistics;
    if (!isDeclared && type !== 'S' && placeholders.first !== undefined)
      all.push({ kind: 'placeholder', column: name, ...placeholders.first, count: placeholders.count });
    return all.flatMap((change) => {
      if (change.kind === 'number')
        return type === 'N' ? [{ ...change, result: normalizeNumber(numberText(change.text)!, this.decimal) }] : [];
      return type === 'S' || (change.kind !== 'spaces' && !isDeclared) ? [change] : [];
    });
  }

  /** Returns undefined for an empty cell, a placeholder, and in a column without a name. @throws FileError */
  parse(cell: string, index: number, line: number): AttributeValue | undefined {
    const column = this.all[index];
    if (cell === '' || column === undefined) return undefined;
    // A key attribute cannot be NULL. Without it, the item is not in the index.
    if (cell === this.options.nullText) return column.isKey ? undefined : { NULL: true };
    const { name, type, isDeclared } = column;
    if (type === 'S' && !startsLikeJson(cell)) return { S: cell };
    if (type === 'N' && this.decimal === '.' && isPlainNumber(cell)) return { N: cell };
    if (!isDeclared && type !== 'S' && cell !== 'null' && isPlaceholder(cell)) return undefined;
    const json = parseJsonCell(cell);
    if (json instanceof Error && type !== 'S') throw new FileError(line, `${name}: ${json.message}`);
    const explicit = json === undefined ? undefined : isDeclared ? declaredValue(json, type) : typedValue(json);
    const value = explicit ?? this.parseBare(cell, json, column, line);
    if (value !== undefined) return value;
    if (cell === 'null' && !column.isKey) return { NULL: true };
    const reason = `${name} must be a ${NOUNS[type]}, but is '${excerpt(cell)}'`;
    throw isDeclared ? new FileError(line, reason) : new FileError(line, reason, 'types', undefined, name);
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
    if (separators.length === 0) return undefined;
    throw wrongSeparator(name, line, text, this.decimal);
  }
}

/** DynamoDB JSON of the declared type. */
function declaredValue(json: unknown, type: Column['type']): AttributeValue | undefined {
  return isTyped(json) && Object.hasOwn(json, type) ? json : undefined;
}

/** The type that an inferred column takes from the table. An export of several types states them, and one of nulls has none. */
function adoptedType({ storedType, statistics }: Column): Column['type'] | undefined {
  if (statistics.typedCells > 0 || statistics.type === 'NULL') return undefined;
  return storedType === 'L' || storedType === 'M' ? 'JSON' : storedType;
}

/** The error for the first cell that does not have the type of the table's attribute. Sets and binary values are checked row by row. */
function findStoredMismatch({ name, type, storedType, statistics }: Column): FileError | undefined {
  const cell = type === 'N' || type === 'BOOL' || type === 'JSON' ? statistics.mismatches(type, true).first : undefined;
  if (cell === undefined || storedType === undefined) return undefined;
  const reason = `${name} is '${excerpt(cell.text)}', but a ${NOUNS[storedType]} in the table's items`;
  return new FileError(cell.line, reason, 'types', undefined, name);
}

const firstOf = (count: number): string => (count > 1 ? `, the first of ${count.toLocaleString('en')}` : '');

/** Explains why a column has strings, if the user may expect another type. */
function warningsOf(column: Column): ColumnWarning[] {
  const { name, type, statistics } = column;
  if (type !== 'S') return [];
  const warning = (cell: Cell | undefined, consequence: string, remedy: Remedy): ColumnWarning[] =>
    cell === undefined
      ? []
      : [{ line: cell.line, column: name, reason: `${name} is '${excerpt(cell.text)}', ${consequence}`, remedy }];
  const { runnerUp, firstNull, firstString, paddedTyped } = statistics;
  const strings = [
    ...warning(paddedTyped.first, `which is a string because of its surrounding spaces${firstOf(paddedTyped.count)}`, 'types'),
    ...warning(firstNull, 'which is a string in a column of strings', 'nullText'),
  ];
  if (adoptedType(column) !== undefined) return strings;
  // Sets are not inferred: PostgreSQL writes arrays in the same way, and those can have duplicates.
  if (firstString?.text.startsWith('{') && parseSetCell(firstString.text) !== undefined)
    return [...warning(firstString, 'which is a string unless the column has the type SS, NS or BS', 'types'), ...strings];
  if (runnerUp === undefined) return strings;
  const consequence = `so the ${NOUNS[runnerUp]}s in this column are strings too`;
  const { first } = statistics.mismatches(runnerUp);
  if (first === undefined) return [...warning(statistics.separators.get(','), consequence, 'decimal'), ...strings];
  return [...warning(first, consequence, 'types'), ...strings];
}
