// `transaction()`: ordinary reads, and one TransactWriteItems on the condition that they are still current. See docs/internals/ownership.md.
import { ATTEMPTS, backOff, KvConflictError } from './conflicts.js';
import { expect } from './expect.js';
import { versionCondition } from './expressions.js';
import { entryOf, expiryAfter, type Item, type ItemKey, isLive, itemKey, newItem, valueAttribute, versionOf } from './items.js';
import { checked, expectNoCondition } from './options.js';
import { enqueueRead } from './requests.js';
import type { TableClient } from './table-client.js';
import type { KvTransaction } from './types.js';

const KEYS_MAX = 100;

/** An attempt's use of a key. */
interface Access {
  readonly Key: ItemKey;
  /** The stored item, if it is live. */
  read?: Promise<Item | undefined>;
  /** The version that was read, or `null` if the key was absent. */
  version?: string | null;
  /** The buffered write, as an action of TransactWriteItems. */
  write?: { Item?: Item; Key?: ItemKey };
}

const ifLive = (item: Item | undefined) => (isLive(item) ? item : undefined);
const versionIn = (item: Item | undefined) => (item ? versionOf(item.version) : null);

async function run<Result>(client: TableClient, accesses: Map<string, Access>, fn: (tx: KvTransaction) => Result) {
  let isRunning = true;
  function accessOf(key: string): Access {
    expect(isRunning, 'tx', 'used before its function ends: await each read');
    if (!accesses.has(key)) {
      const Key = itemKey(key);
      if (accesses.size === KEYS_MAX) throw new RangeError(`The transaction exceeds ${KEYS_MAX} keys`);
      accesses.set(key, { Key });
    }
    return accesses.get(key)!;
  }
  async function load(access: Access) {
    const item = ifLive((await enqueueRead(client, access.Key)).Item);
    access.version = versionIn(item);
    return item;
  }
  async function entry(key: string) {
    const access = accessOf(key);
    if (!access.write) access.read ??= load(access);
    const item = access.write ? ifLive(access.write.Item) : await access.read;
    return item && entryOf<never>(item);
  }
  try {
    return await fn({
      entry,
      get: async (key) => (await entry(key))?.value,
      set(key, value, options) {
        expectNoCondition(options, 'compare the version of entry()');
        // An invalid call must not count as an access.
        const Item = newItem(itemKey(key), valueAttribute(value), expiryAfter(checked(options, 'ttlMs').ttlMs));
        accessOf(key).write = { Item };
      },
      delete(key, options?: unknown) {
        expectNoCondition(options, 'compare the version of entry()');
        const access = accessOf(key);
        access.write = { Key: access.Key };
      },
    });
  } finally {
    isRunning = false;
  }
}

/** Whether all keys have the versions that were read, at one instant. It writes nothing, so it works in a read-only database. */
async function validate(client: TableClient, reads: Access[]) {
  if (reads.length === 0) return true;
  const gets = reads.map(({ Key }) => ['Get', { Key, ProjectionExpression: 'sk, version, expiresMs' }] as const);
  const output = await client.transact('transactGet', gets);
  return output && reads.every(({ version }, at) => versionIn(ifLive(output.Responses![at]?.Item)) === version);
}

const commit = (client: TableClient, accesses: Access[]) =>
  client.transact(
    'transactWrite',
    accesses.map(({ Key, version, write }) => [
      write ? (write.Item ? 'Put' : 'Delete') : 'ConditionCheck',
      { ...(write ?? { Key }), ...versionCondition(version) },
    ]),
  );

export async function transaction<Result>(client: TableClient, fn: (tx: KvTransaction) => Result | PromiseLike<Result>) {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (attempt > 0) await backOff(attempt);
    client.check();
    const byKey = new Map<string, Access>();
    const result = run(client, byKey, fn);
    const [{ status }] = await Promise.allSettled([result]);
    const accesses = [...byKey.values()];
    const reads = accesses.filter(({ read }) => read);
    const writes = accesses.filter(({ write }) => write && status === 'fulfilled');
    // A failed read ends the transaction, even if the function has caught its error.
    await Promise.all(reads.map(({ read }) => read));
    // An empty call passes each queue on its own, so the commit follows the earlier calls, and no two transactions can deadlock.
    await Promise.all(writes.map(({ Key }) => client.enqueue(Key, 'write', async () => {})));
    client.check();
    // Reads from different instants can cause an error, so even an error counts only if they are current.
    if (await (writes.length > 0 ? commit(client, accesses) : validate(client, reads))) return result;
  }
  throw new KvConflictError(`Cannot commit the transaction: ${ATTEMPTS} attempts conflicted`);
}
