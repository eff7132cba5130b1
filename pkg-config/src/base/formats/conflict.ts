// The rule of imports and copies: by default, they stop at a key that the table or the file already has with other content.
import type { Item } from './item.js';
import { excerpt } from './visible.js';

/**
 * @param names the attributes that differ
 * @param earlier where the file has the key before, such as `line 2`
 */
export function describeConflict(keys: readonly string[], item: Item, names: readonly string[], earlier?: string): string {
  const key = keys.map((name) => `${name} '${excerpt(String(Object.values(item[name]!)[0]))}'`).join(', ');
  const place = earlier ?? 'the table';
  return `${place} already has the key ${key}, with a difference in ${excerpt(names.join(', '), 200)}`;
}
