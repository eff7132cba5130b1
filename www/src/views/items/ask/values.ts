// What a written value may mean. `42` is a number in some items and a text in others: a key's type is defined, all else is read both ways.
import type { AttributeValue } from '../../../backend/backend.js';
import { compareTexts, isNumber } from '../../../data/order.js';
import { definedType, type TableDescription } from '../../../data/table.js';
import type { Condition, Written } from './clauses.js';
import type { Operator } from './spelling.js';

const ORDERED: ReadonlySet<Operator> = new Set(['<', '<=', '>', '>=', 'between']);

/** A key-value store keeps fractions as JSON text, which only the page can compare as numbers. */
export const comparesKvNumbers = ({ label, isNumeric }: Condition): boolean => label === 'value' && isNumeric === true;

/** The values of a condition in each way that they can be read: one list for each reading, all of one type. */
export function readingsOf(
  table: TableDescription,
  { name, operator, values, isNumeric }: Condition,
): readonly (readonly AttributeValue[])[] {
  const type = isNumeric ? 'N' : definedType(table, name);
  if (values.length === 0) return [];
  // A beginning is always one of a text; the service says so itself where the attribute is a number.
  if (operator === 'begins_with') return [values.map(({ text }) => ({ [type === 'B' ? 'B' : 'S']: text }))];
  if (type !== undefined) return [values.map(({ text }) => ({ [type]: text }))];
  if (operator === 'in') return [values.flatMap((value) => meaningsOf(value))];
  const texts = values.map(({ text }) => ({ S: text }));
  const isTyped = values.every((value) => meaningsOf(value).length > 1);
  const typed = isTyped ? values.map((value) => meaningsOf(value)[0] as AttributeValue) : undefined;
  if (typed === undefined) return [texts];
  if (!ORDERED.has(operator)) return [typed, texts];
  // Neither true nor nothing stands before or behind anything.
  if (typed.some((value) => value['N'] === undefined)) return [texts];
  // From 9 to 10 is a range of numbers, but none of texts.
  const isRange = operator !== 'between' || compareTexts(values[0]?.text ?? '', values[1]?.text ?? '') <= 0;
  return isRange ? [typed, texts] : [typed];
}

/** What a single value can be, with the text that it always can be in the last place. */
function meaningsOf({ text, isQuoted }: Written): readonly AttributeValue[] {
  const asText = { S: text };
  if (isQuoted) return [asText];
  if (isNumber(text)) return [{ N: text }, asText];
  if (text === 'true' || text === 'false') return [{ BOOL: text === 'true' }, asText];
  if (text === 'null') return [{ NULL: true }, asText];
  return [asText];
}

/** The parts of a path such as `dollars.budget` or `cast[0]`. A name that an attribute has as a whole is no path. */
export function pathOf(name: string, known: ReadonlySet<string>): readonly (string | number)[] {
  if (known.has(name)) return [name];
  const parts = name.match(/[^.[\]]+|\[\d+\]/g) ?? [name];
  return parts.map((part) => (part.startsWith('[') ? Number(part.slice(1, -1)) : part));
}
