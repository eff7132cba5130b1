// Attribute values as cells of a CSV file. What is written comes back the same, also from a spreadsheet.
import { type AttributeValue, attributeOf, plainOf } from './item.js';
import { parseJson } from './json.js';
import { isNumberLike, isPlainNumber } from './numbers.js';
import { visible } from './visible.js';

/** Spreadsheets take a cell that begins so for a formula. */
const FORMULA = /^[=+\-@\t\r]/;

/** A value as a cell: numbers and texts as they are, everything else as plain JSON. */
export function cellOf(value: AttributeValue): string {
  if (value['N'] !== undefined) return String(value['N']);
  if (value['S'] !== undefined) return textCell(String(value['S']));
  return visible(JSON.stringify(plainOf(value)));
}

/** A text as a cell. One that would be taken for something else, also for a formula, is written as JSON writes it: in quotation marks. */
export function textCell(text: string): string {
  const isSafe = !FORMULA.test(text) && !isNumberLike(text) && !/^["'`]|\r/.test(text);
  const isSame = readCell(text)?.['S'] === text && visible(text) === text && text.trim() !== '';
  return isSafe && isSame ? text : visible(JSON.stringify(text));
}

/** The text that a cell has where it can be nothing else. */
export function textOfCell(cell: string): string {
  const written = cell.startsWith('"') ? jsonOf(cell) : undefined;
  return typeof written === 'string' ? written : cell;
}

/** The value that a cell stands for by itself; undefined for an empty one. */
export function readCell(cell: string): AttributeValue | undefined {
  if (cell === '') return undefined;
  if (isPlainNumber(cell)) return { N: cell };
  if (/^(?:true|false)$/i.test(cell)) return { BOOL: cell.toLowerCase() === 'true' };
  if (cell === 'null') return { NULL: true };
  const written = /^["[{]/.test(cell) ? jsonOf(cell) : undefined;
  return written === undefined ? { S: cell } : attributeOf(written);
}

function jsonOf(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    // A text may begin with a bracket.
    return undefined;
  }
}
