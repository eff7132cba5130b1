// `clear()`: lists the keys with a prefix, and deletes them. On each key, it takes effect in call order.
import { requestProbe } from '../base/request-scopes.js';
import type { ItemKey } from './items.js';
import { iterate } from './listing.js';
import type { TableClient } from './table-client.js';

/** So many concurrent deletes share a commit, and an RPC. */
const BATCH_KEYS = 128;

export async function clear(client: TableClient, prefix: string): Promise<void> {
  const deletions: Promise<unknown>[] = [];
  /** The keys of later calls, which must not be deleted again. */
  const used = new Set<string>();
  let latestBatch: ItemKey[] = [];
  let own: ItemKey | undefined;
  function remove(Key: ItemKey): void {
    own = { ...Key };
    const deletion = client.enqueue(own, 'write', () => client.send('delete', { TableName: client.TableName, Key }));
    deletion.catch(() => {});
    deletions.push(deletion);
  }
  async function removeAll(batch: ItemKey[]): Promise<void> {
    latestBatch = batch;
    for (const Key of batch) if (!used.has(Key.sk)) remove(Key);
    while (deletions.length > 0) await Promise.all(deletions.splice(0));
  }
  // A Worker's request can end without running `finally`, so the calls of other requests do not count.
  const isOwnRequest = requestProbe();
  /** A later call does not wait for the listing, which may take long: its key is deleted just before it. */
  function beforeCall(Key: ItemKey): void {
    const { sk } = Key;
    if (Key === own || !sk.startsWith(prefix) || used.has(sk) || !isOwnRequest()) return;
    used.add(sk);
    if (!latestBatch.some((sent) => sent.sk === sk)) remove(Key);
  }
  client.beforeCalls.add(beforeCall);
  try {
    const listed: ItemKey[] = [];
    // Without its expiry, an expired item is listed too.
    const items = iterate(client, prefix, (item) => item, undefined, 'pk, sk, snowglobeLarge');
    for await (const { pk, sk, snowglobeLarge } of items) {
      // The deletion of a large value can merge many times its size, and one RPC must stay within an object's time limits.
      if (listed.push({ pk, sk }) === BATCH_KEYS || snowglobeLarge) await removeAll(listed.splice(0));
    }
    await removeAll(listed);
  } finally {
    client.beforeCalls.delete(beforeCall);
  }
}
