// `transaction()`: ordinary reads, and one TransactWriteItems on the condition that they are still current. See docs/internals/ownership.md.
import { ATTEMPTS, backOff, KvConflictError } from './conflicts.js';
import { expect } from './expect.js';
import { versionCondition } from './expressions.js';
import { entryOf, expiryAfter, type Item, type ItemKey, isLive, itemKey, newItem, valueAttribute, versionOf } from './items.js';
import { checked, expectNoCondition } from './options.js';
import { read } from './requests.js';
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

interface Attempt {
  readonly accesses: Map<string, Access>;
  hasEnded?: boolean;
  /** Set by a call after the function has ended. A missing `await` must not commit the writes before it alone. */
  isMisused?: boolean;
}

const ifLive = (item: Item | undefined) => (isLive(item) ? item : undefined);
const versionIn = (item: Item | undefined) => (item ? versionOf(item.version) : null);
const checkUse = ({ isMisused }: Attempt) => expect(!isMisused, 'tx', 'used before its function ends: await each read');

async function run<Result>(client: TableClient, attempt: Attempt, fn: (tx: KvTransaction) => Result) {
  const { accesses } = attempt;
  function accessOf(key: string): Access {
    attempt.isMisused = attempt.hasEnded === true;
    checkUse(attempt);
    if (!accesses.has(key)) {
      const Key = itemKey(key);
      if (accesses.size === KEYS_MAX) throw new RangeError(`The transaction exceeds ${KEYS_MAX} keys`);
      accesses.set(key, { Key });
    }
    return accesses.get(key)!;
  }
  async function load(access: Access) {
    const item = ifLive(await client.enqueue(access.Key, 'read', () => read(client, access.Key)));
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
        expectNoCondition(options, 'use entry() for a condition');
        // An invalid call must not count as an access.
        const Item = newItem(itemKey(key), valueAttribute(value), expiryAfter(checked(options, 'ttlMs').ttlMs));
        accessOf(key).write = { Item };
      },
      delete(key, options?: unknown) {
        expectNoCondition(options, 'use entry() for a condition');
        const access = accessOf(key);
        access.write = { Key: access.Key };
      },
    });
  } finally {
    attempt.hasEnded = true;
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
  for (let count = 0; count < ATTEMPTS; count++) {
    if (count > 0) await backOff(count);
    client.check();
    const attempt: Attempt = { accesses: new Map() };
    const result = run(client, attempt, fn);
    const hasReturned = await result.then(
      () => true,
      () => false,
    );
    const accesses = [...attempt.accesses.values()];
    const reads = accesses.filter(({ read }) => read);
    const writes = accesses.filter(({ write }) => write && hasReturned);
    // A failed read ends the transaction, even if the function has caught its error.
    await Promise.all(reads.map(({ read }) => read));
    // An empty call passes each queue on its own, so the commit follows the earlier calls, and no two transactions can deadlock.
    await Promise.all(writes.map(({ Key }) => client.enqueue(Key, 'write', async () => {})));
    client.check();
    // Reads from different instants can cause an error, so even an error counts only if they are current.
    if (writes.length === 0 && !(await validate(client, reads))) continue;
    if (hasReturned) checkUse(attempt);
    if (writes.length === 0 || (await commit(client, accesses))) return result;
  }
  throw new KvConflictError(`Cannot commit the transaction: ${ATTEMPTS} attempts conflicted`);
}
