// Chooses the decimal separator of a CSV file from the numbers in its columns.
import type { ColumnStatistics } from './csv-inference.js';
import { FileError } from './file-error.js';
import { type DecimalSeparator, normalizeNumber } from './numbers.js';

export interface NumericColumn {
  readonly name: string;
  readonly statistics: ColumnStatistics;
}

const firstWith = (columns: readonly NumericColumn[], separator: DecimalSeparator): NumericColumn | undefined =>
  columns.find(({ statistics }) => statistics.separators.has(separator));

export function inferDecimal(columns: readonly NumericColumn[]): DecimalSeparator {
  return firstWith(columns, ',') !== undefined && firstWith(columns, '.') === undefined ? ',' : '.';
}

/** The error for a number that is invalid with this separator. @param evidence why the file has that separator */
export function wrongSeparator(name: string, line: number, text: string, decimal: DecimalSeparator, evidence = ''): FileError {
  const reason = `${name} is ${text}, but the file's decimal separator is '${decimal}'${evidence}`;
  return new FileError(line, reason, 'decimal', undefined, name);
}

/** The error for a number that contradicts the separator. */
export function findContradiction(
  columns: readonly NumericColumn[],
  decimal: DecimalSeparator,
  isSpecified: boolean,
): FileError | undefined {
  const other = decimal === '.' ? ',' : '.';
  const column = firstWith(columns, other);
  if (column === undefined) return undefined;
  const { line, text } = column.statistics.separators.get(other)!;
  const source = isSpecified ? undefined : firstWith(columns, decimal);
  const cell = source?.statistics.separators.get(decimal);
  const evidence = cell && `, because ${source?.name} is ${cell.text} in line ${cell.line}`;
  return wrongSeparator(column.name, line, text, decimal, evidence);
}

/** The error for a number such as `1,234`, if nothing shows how to read it. */
export function findAmbiguity(columns: readonly NumericColumn[], delimiter: string): FileError | undefined {
  const hasComma = firstWith(columns, ',') !== undefined;
  // Between commas, a decimal point is the rule. A decimal comma there decides only its own column, because `"1,2"` may be a list.
  if (firstWith(columns, '.') !== undefined || (delimiter === ',' ? !hasComma : hasComma)) return undefined;
  const column = columns.find(({ statistics }) => statistics.firstAmbiguous !== undefined && statistics.separators.size === 0);
  if (column === undefined) return undefined;
  const { line, text } = column.statistics.firstAmbiguous!;
  const reason = `${text} could be ${normalizeNumber(text, '.')} or ${normalizeNumber(text, ',')}`;
  return new FileError(line, reason, 'decimal', 'Specify the decimal separator', column.name);
}
