// Items and values in a few words, for sentences and titles.
import type { AttributeValue, Item } from '../backend/backend.js';
import { isKvTable } from './kv.js';
import { cellText } from './plain-json.js';
import { keyOf, type TableDescription } from './table.js';
import { count } from './words.js';

const LONGEST = 60;
const NAMED = 3;

/** An item by its key: `1999 · The Matrix`. */
export function itemWords(table: TableDescription, item: Item): string {
  if (isKvTable(table)) return valueWords(item['sk']);
  return Object.values(keyOf(table, item))
    .map((value) => valueWords(value))
    .join(' · ');
}

/** Several items: the first three by their keys, and how many more there are. */
export function itemsWords(table: TableDescription, items: readonly Item[]): string {
  const named = items.slice(0, NAMED).map((item) => itemWords(table, item));
  const more = items.length - named.length;
  return more > 0 ? `${named.join(', ')} and ${count(more)} more` : named.join(', ');
}

/** A value in so many letters at most; `(not set)` where there is none. */
export function valueWords(value: AttributeValue | undefined, longest = LONGEST): string {
  if (value === undefined) return '(not set)';
  const text = cellText(value);
  return text.length > longest ? `${text.slice(0, longest - 1)}…` : text;
}
