// Converts between attribute values and CSV cells. Every value survives a round trip, also through a spreadsheet.
import { type AttributeValue, attributeOf, plainOf } from './item.js';
import { parseJson } from './json.js';
import { isJsonNumber, isNumberLike } from './numbers.js';
import { visible } from './visible.js';

/** Spreadsheets evaluate a cell with such a prefix as a formula. */
const FORMULA = /^[=+\-@\t\r]/;

/** Formats numbers and strings as they are, and other values as plain JSON. */
export function formatCell(value: AttributeValue): string {
  if (value['N'] !== undefined) return String(value['N']);
  if (value['S'] !== undefined) return formatStringCell(String(value['S']));
  return visible(JSON.stringify(plainOf(value)));
}

/** A string that would be read as another type or as a formula is written as a JSON string. */
export function formatStringCell(text: string): string {
  const isSafe = !FORMULA.test(text) && !isNumberLike(text) && !/^["'`]|\r/.test(text);
  const roundTrips = parseCell(text)?.['S'] === text && visible(text) === text && text.trim() !== '';
  return isSafe && roundTrips ? text : visible(JSON.stringify(text));
}

/** Parses a cell that is known to be a string. */
export function parseStringCell(cell: string): string {
  const parsed = cell.startsWith('"') ? tryParseJson(cell) : undefined;
  return typeof parsed === 'string' ? parsed : cell;
}

/** Parses a cell without regard to its column. Returns undefined for an empty cell. */
export function parseCell(cell: string): AttributeValue | undefined {
  if (cell === '') return undefined;
  if (isJsonNumber(cell)) return { N: cell };
  if (/^(?:true|false)$/i.test(cell)) return { BOOL: cell.toLowerCase() === 'true' };
  if (cell === 'null') return { NULL: true };
  const parsed = /^["[{]/.test(cell) ? tryParseJson(cell) : undefined;
  return parsed === undefined ? { S: cell } : attributeOf(parsed);
}

function tryParseJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    // An ordinary string may start with a bracket.
    return undefined;
  }
}
