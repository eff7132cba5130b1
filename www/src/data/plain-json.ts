import type { AttributeValue, Document } from '../backend/backend.js';
import { JsonSyntaxError, parseJson } from '../backend/json.js';
import { isMap, plainOf, visible } from './item-files.js';

export { itemOf, plainItem, plainOf, visible } from './item-files.js';

/** The object that a text in JSON is. @throws JsonSyntaxError if it is none */
export function parseObject(text: string): Document {
  const value = parseJson(text);
  if (!isMap(value)) throw new JsonSyntaxError('expected an object in braces', 0);
  return value;
}

/** One line for a table's cell. Texts that could not be seen are shown as they are written in JSON. */
export function cellText(value: AttributeValue | undefined): string {
  return value === undefined ? '' : visible(lineOf(value));
}

function lineOf(value: AttributeValue): string {
  const plain = plainOf(value);
  if (typeof plain === 'string') return plain.trim() === '' ? JSON.stringify(plain) : plain;
  if (value['SS'] || value['NS']) return `{${((value['SS'] ?? value['NS']) as string[]).join(', ')}}`;
  if (value['N']) return String(value['N']);
  return JSON.stringify(plain);
}
