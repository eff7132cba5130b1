// Recognizes the items of a key-value store, for the tools that write them in DynamoDB JSON: imports, copies and the console.
import type { Item } from '../base/formats/item.js';
import { differingNames } from '../base/formats/item-equality.js';
import type { TableKeys } from '../base/formats/reader.js';
import { storedAttributes } from '../base/formats/stored-attributes.js';
import { groupOf, newVersion } from './items.js';
import { kvTable } from './table.js';

type Table = Pick<TableKeys, 'name' | 'keys'>;

/** The versions that the store writes, and those of releases up to 0.8.0. */
const KV_VERSION = /^(?:[\w-]{16}|[\da-z]{3,7}(?:-[\da-z]{3,7}){2})$/;

/** A store's table may have any name. Under another than the default, only the layout of the item shows it. */
export function isKvItem({ name, keys }: Table, item: Item): boolean {
  if (keys[0] !== 'pk' || keys[1] !== 'sk') return false;
  if (name === kvTable.TableName) return true;
  const key = item['sk']?.['S'];
  return (
    typeof key === 'string' &&
    item['pk']?.['S'] === (groupOf(key) ?? key) &&
    'val' in item !== 'doc' in item &&
    KV_VERSION.test(String(item['version']?.['S']))
  );
}

/** With its old version, an edited item of a key-value store could be overwritten by a conditional write that has not seen the edit. */
export function withNewVersion(table: Table, item: Item): Item {
  return isKvItem(table, item) ? { ...item, version: { S: newVersion() } } : item;
}

/** The attributes in which an item differs from the stored one, apart from the version of a key-value store. */
export function differences(table: Table, item: Item, stored: Item): string[] {
  return differingNames(item, stored).filter((name) => name !== 'version' || !isKvItem(table, stored));
}

/** Like `storedAttributes`, but the values of a store's other keys say nothing about the type of a new one. */
export function knownAttributes(table: Table, items: readonly Item[]): ReturnType<typeof storedAttributes> {
  const known = storedAttributes(items);
  if (items.some((item) => 'val' in item && isKvItem(table, item))) known.set('val', undefined);
  return known;
}
