// Items in the rows of a CSV file.
import type { Columns } from './csv-columns.js';
import type { CsvLayout } from './csv-layout.js';
import type { Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { AttributeValue, Item } from './item.js';

/**
 * Whether a row is below the header and has something in it. A header that comes again, as in files that were put together, is none; nor is the
 * fence around a piece of code.
 */
export function isItem({ line, cells }: Row, { headerLine, columns }: CsvLayout): boolean {
  if (line <= headerLine || cells.every((cell) => cell.trim() === '') || cells[0]?.startsWith('```') === true) return false;
  return !columns.every((name, at) => (name ?? '') === cells[at]);
}

/** Programs such as pandas and R number the rows in a first column without a name. */
const ROW_NUMBER = /^\s*\d+\s*$/;

/** The item in a row. @throws FileError */
export function rowItem({ line, cells }: Row, { columns: names }: CsvLayout, columns: Columns): Item {
  const values: [string, AttributeValue][] = [];
  for (const [at, cell] of cells.entries()) {
    const name = names[at];
    if (at === 0 && names.length > 1 && name === undefined && ROW_NUMBER.test(cell)) continue;
    if (name === undefined && cell.trim() !== '') {
      const cause =
        at < names.length ? `column ${at + 1} has no name` : `there are ${cells.length} cells, and ${names.length} columns`;
      throw new FileError(line, `${cause}, but the row has '${cell.slice(0, 40)}' there`);
    }
    const value = columns.read(cell, at, line);
    if (name !== undefined && value !== undefined) values.push([name, value]);
  }
  return Object.fromEntries(values);
}
