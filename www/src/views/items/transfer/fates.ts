// What an import will do with each item.
import type { Document, Item } from '../../../backend/backend.js';
import { describeConflict, keyId } from '../../../data/item-files.js';
import { differingContent } from '../../../data/kv.js';
import { keyNamesOf, keyOf, type TableDescription } from '../../../data/table.js';
import { call } from '../../../state/requests.js';
import type { Entry } from './entry.js';

/** What happens to an item whose key the table or the file already has with other content. */
export type Policy = 'stop' | 'skip' | 'replace';

export interface Fate {
  /** `existing` has its key in the table, and `duplicate` in an earlier row. */
  readonly kind: 'new' | 'existing' | 'duplicate' | 'faulty';
  /** The description of the conflict, if that item has other content. */
  readonly conflict?: string | undefined;
}

const BATCH = 100;

/** The fate of each entry, in their order. */
export async function fatesOf(table: TableDescription, entries: readonly Entry[]): Promise<readonly Fate[]> {
  const firsts = new Map<string, { readonly item: Item; readonly line: number; readonly index: number }>();
  const fates = entries.map(({ item, line, fault }, index): Fate => {
    if (item === undefined || fault !== undefined) return { kind: 'faulty' };
    const id = keyId(keyNamesOf(table), item);
    const first = firsts.get(id);
    if (first !== undefined) return { kind: 'duplicate', conflict: conflictOf(table, item, first.item, first.line) };
    firsts.set(id, { item, line, index });
    return { kind: 'new' };
  });
  const all = [...firsts.values()];
  for (let from = 0; from < all.length; from += BATCH) {
    const batch = all.slice(from, from + BATCH);
    const stored = await readStored(table, batch, call);
    for (const [at, { item, index }] of batch.entries()) {
      const old = stored[at];
      if (old !== undefined) fates[index] = { kind: 'existing', conflict: conflictOf(table, item, old) };
    }
  }
  return fates;
}

/** Undefined if the items are equal, apart from the version of a key-value store. @param line where the file has `other` */
export function conflictOf(table: TableDescription, item: Item, other: Item, line?: number): string | undefined {
  const names = differingContent(table, item, other);
  const earlier = line === undefined ? undefined : `line ${line}`;
  return names.length === 0 ? undefined : describeConflict(keyNamesOf(table), item, names, earlier);
}

/** The stored item for each of up to 100 entries with distinct keys. */
export async function readStored(
  table: TableDescription,
  entries: readonly { readonly item: Item }[],
  send: (operation: string, input: Document) => Promise<Document>,
): Promise<readonly (Item | undefined)[]> {
  const idOf = (item: Item) => keyId(keyNamesOf(table), item);
  const stored = new Map<string, Item>();
  const Keys = entries.map(({ item }) => keyOf(table, item));
  let RequestItems: Document = Keys.length === 0 ? {} : { [table.TableName]: { Keys, ConsistentRead: true } };
  while (Object.keys(RequestItems).length > 0) {
    const output = await send('BatchGetItem', { RequestItems });
    for (const item of (output['Responses'] as Record<string, Item[]>)[table.TableName] ?? []) stored.set(idOf(item), item);
    RequestItems = (output['UnprocessedKeys'] ?? {}) as Document;
  }
  return entries.map(({ item }) => stored.get(idOf(item)));
}
