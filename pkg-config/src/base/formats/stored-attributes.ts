// Derives the types of a file's columns from a sample of the table's items.
import { type AttributeType, type Item, typeDescriptor } from './item.js';

/** The names of the attributes, each with its type if it has only one. Nulls have no type. */
export function storedAttributes(items: readonly Item[]): Map<string, AttributeType | undefined> {
  const byName = new Map<string, Set<string | undefined>>();
  for (const [name, value] of items.flatMap((item) => Object.entries(item))) {
    const types = byName.get(name) ?? new Set();
    if (!('NULL' in value)) types.add(typeDescriptor(value));
    byName.set(name, types);
  }
  return new Map([...byName].map(([name, [type, other]]) => [name, other ? undefined : (type as AttributeType | undefined)]));
}
