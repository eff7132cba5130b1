// One item that a file has, or what is wrong with it.
import type { AttributeValue, Item } from '../../../backend/backend.js';
import { faultOf, faultWords, TYPES } from '../../../data/faults.js';
import { ITEM_BYTES_MAX, itemBytes, KEY_BYTES_MAX, valueBytes } from '../../../data/size.js';
import { indexesOf, type TableDescription, typeOf, valueIn } from '../../../data/table.js';
import { count } from '../../../data/words.js';

export interface Entry {
  /** Where it begins in the file. */
  readonly line: number;
  readonly item?: Item;
  /** Why it cannot be put into the table. */
  readonly fault?: string;
}

/** A file of which nothing can be read from a line on. */
export class UnreadableError extends Error {}

/** An item as an entry, which lacks what the table needs or has it in another type. */
export function entryOf(table: TableDescription, line: number, item: Item): Entry {
  const fault = faultOf({ M: item });
  if (fault !== undefined) return { line, item, fault: faultWords(fault) };
  const words = keysFault(table, item) ?? indexFault(table, item) ?? sizeFault(item);
  return { line, item, ...(words !== undefined && { fault: words }) };
}

function keysFault(table: TableDescription, item: Item): string | undefined {
  for (const { AttributeName: name, KeyType } of table.KeySchema) {
    const value = valueIn(item, name);
    const words = value === undefined ? `${name} is missing` : keyFault(name, value, typeOf(table, name), KeyType);
    if (words !== undefined) return `invalid key: ${words}`;
  }
  return undefined;
}

/** An item need not be in an index. If it has an attribute that an index has as its key, that must fit. */
function indexFault(table: TableDescription, item: Item): string | undefined {
  for (const { IndexName, KeySchema } of indexesOf(table)) {
    for (const { AttributeName: name, KeyType } of KeySchema) {
      const value = valueIn(item, name);
      const words = value === undefined ? undefined : keyFault(name, value, typeOf(table, name), KeyType);
      if (words !== undefined) return `invalid key for index ${IndexName}: ${words}`;
    }
  }
  return undefined;
}

function keyFault(
  name: string,
  value: AttributeValue,
  type: 'S' | 'N' | 'B',
  role: keyof typeof KEY_BYTES_MAX,
): string | undefined {
  const [found = 'NULL', content] = Object.entries(value)[0] ?? [];
  if (found !== type) return `${name} is ${TYPES[found as keyof typeof TYPES]}, expected ${TYPES[type]}`;
  if (content === '') return `${name} is empty`;
  const [bytes, most] = [valueBytes(value), KEY_BYTES_MAX[role]];
  return bytes > most ? `${name} is ${count(bytes)} bytes; the limit is ${count(most)}` : undefined;
}

function sizeFault(item: Item): string | undefined {
  // Only the database knows whether it takes a large entry of a key-value store.
  if (valueIn(item, 'snowglobeLarge') !== undefined) return undefined;
  const bytes = itemBytes(item);
  return bytes > ITEM_BYTES_MAX ? `the item is ${count(bytes)} bytes; the limit is ${count(ITEM_BYTES_MAX)}` : undefined;
}
