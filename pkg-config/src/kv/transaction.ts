// `transaction()`: ordinary reads, and one TransactWriteItems on the condition that they are still current. See docs/internals/key-value.md.
import { outsideKvContext } from '../base/kv-context.js';
import { nestedCallError } from './call-guard.js';
import { ATTEMPTS, backOff, conflictError } from './conflicts.js';
import { counterExpiry, countOf, overflowError } from './counter.js';
import { expect } from './expect.js';
import { conditional } from './expressions.js';
import {
  entryOf,
  expiryAfter,
  type Item,
  type ItemKey,
  isCount,
  isLive,
  itemKey,
  newItem,
  valueAttribute,
  versionOf,
} from './items.js';
import { isPaced } from './large-writes.js';
import { checked, expectNoCondition } from './options.js';
import { read } from './requests.js';
import type { RetryLock } from './retry-locks.js';
import type { TableClient } from './table-client.js';
import { type ReadTracker, TrackedRead } from './tracked-read.js';
import type { KvTransaction } from './types.js';

const KEYS_MAX = 100;
/** Where a commit locks its items, as on AWS, retries that share a turn cancel each other. After this many cancellations, one runs alone. */
const CANCELLATIONS_MAX = 3;
/** A commit waits so long, because a late call reveals a forgotten helper only if it comes first. */
const GRACE_MICROTASKS = 8;

/** An attempt's use of a key. */
interface Access {
  readonly Key: ItemKey;
  /** The stored item, if it is live. */
  read?: Promise<Item | undefined>;
  /** The version that was read, or `null` if the key was absent. */
  version?: string | null;
  /** The buffered write. A delete has no item. */
  write?: { Item?: Item };
  /** Set if the last write is an increment. `write` has its item once this resolves. */
  sum?: Promise<number> | undefined;
}

/** The live items of some keys at one instant. */
type Snapshot = Map<string, Item | undefined>;

interface Attempt {
  readonly accesses: Map<string, Access>;
  /** Serves the reads of its keys. */
  readonly snapshot: Snapshot | undefined;
  /** The reads that were used as values, or that code still waited for when the function ended. */
  unawaitedReads: number;
  hasEnded?: boolean;
  /** Set by a call after the function has ended. A missing `await` must not commit the writes before it alone. */
  isMisused?: boolean;
}

const ifLive = (item: Item | undefined) => (isLive(item) ? item : undefined);
const versionIn = (item: Item | undefined) => (item ? versionOf(item.version) : null);
const keysOf = (accesses: Access[]) => accesses.map(({ Key }) => Key.sk);
const checkUse = (isMisused?: boolean) => expect(!isMisused, 'tx', 'used before its function ends: await each read');

async function run<Result>(client: TableClient, attempt: Attempt, fn: (tx: KvTransaction) => Result) {
  const { accesses, snapshot } = attempt;
  const sums: Promise<number>[] = [];
  const tracker: ReadTracker = {
    onAwait: () => void attempt.unawaitedReads++,
    onMisuse: () => void attempt.unawaitedReads++,
    onResume() {
      if (!attempt.hasEnded) attempt.unawaitedReads--;
    },
  };
  function accessOf(key: string): Access {
    attempt.isMisused = attempt.hasEnded === true;
    checkUse(attempt.isMisused);
    if (!accesses.has(key)) {
      const Key = itemKey(key);
      if (accesses.size === KEYS_MAX) throw new RangeError(`The transaction exceeds ${KEYS_MAX} keys`);
      accesses.set(key, { Key });
    }
    return accesses.get(key)!;
  }
  async function load(access: Access) {
    const { Key } = access;
    const item = snapshot?.has(Key.sk)
      ? snapshot.get(Key.sk)
      : ifLive(await client.enqueue(Key, 'read', () => read(client, Key)));
    access.version = versionIn(item);
    return item;
  }
  async function entry(key: string) {
    const access = accessOf(key);
    // A later call may replace them meanwhile.
    const { write, sum } = access;
    if (sum) await sum;
    if (!write) access.read ??= outsideKvContext(load, access);
    const item = write ? ifLive(write.Item) : await access.read;
    return item && entryOf<never>(item);
  }
  const value = async (key: string) => (await entry(key))?.value;
  try {
    const result = await fn({
      entry: (key) => new TrackedRead(entry(key), tracker),
      get: (key) => new TrackedRead(value(key), tracker),
      set(key, value, options) {
        expectNoCondition(options, 'use entry() for a condition');
        // An invalid call must not count as an access.
        const Item = newItem(itemKey(key), valueAttribute(value), expiryAfter(checked(options, 'ttlMs').ttlMs));
        Object.assign(accessOf(key), { write: { Item }, sum: undefined });
      },
      delete(key, options?: unknown) {
        expectNoCondition(options, 'use entry() for a condition');
        Object.assign(accessOf(key), { write: {}, sum: undefined });
      },
      increment(key, options) {
        const { by = 1, ttlMs } = checked(options, 'by', 'ttlMs');
        const access = accessOf(key);
        const write: Access['write'] = {};
        const sum = entry(key).then((counter) => {
          const count = countOf(key, counter) + by;
          if (!isCount(count)) throw overflowError(key);
          write.Item = newItem(access.Key, valueAttribute(count), counterExpiry(counter, ttlMs));
          return count;
        });
        Object.assign(access, { write, sum });
        sums.push(sum);
        const tracked = new TrackedRead(sum, tracker);
        // The transaction reports the failure, so an unused result is no unhandled rejection.
        tracked.catch(() => {});
        return tracked;
      },
    });
    attempt.hasEnded = true;
    // A failed increment counts as an error of the function, even if a later write has replaced it.
    for (const sum of sums) await sum;
    return result;
  } finally {
    attempt.hasEnded = true;
  }
}

/** Whether all keys have the versions that were read, at one instant. It writes nothing, so it works in a read-only database. */
async function validate(client: TableClient, reads: Access[]) {
  const { TableName } = client;
  const gets = reads.map(({ Key }) => ({ Get: { TableName, Key, ProjectionExpression: 'sk, version, expiresMs' } }));
  const output = await client.transact('transactGet', gets);
  return output && reads.every(({ version }, at) => versionIn(ifLive(output.Responses![at]?.Item)) === version);
}

function commit(client: TableClient, accesses: Access[], onCancelled: () => void) {
  const { TableName } = client;
  const actions = accesses.map(({ Key, version, write }) => {
    const input = conditional(write?.Item ? { TableName, Item: write.Item } : { TableName, Key }, version);
    return !write ? { ConditionCheck: input } : write.Item ? { Put: input } : { Delete: input };
  });
  return client.transact('transactWrite', actions, onCancelled);
}

/** Resolves to `undefined` if a write cancels it, or if the items exceed 4 MB. The next attempt then reads each key. */
async function snapshotOf(client: TableClient, reads: Access[]): Promise<Snapshot | undefined> {
  const gets = reads.map(({ Key }) => ({ Get: { TableName: client.TableName, Key } }));
  const output = await client.transact('transactGet', gets).catch((error) => {
    if (error?.name !== 'ValidationException') throw error;
  });
  return output ? new Map(reads.map(({ Key }, at) => [Key.sk, ifLive(output.Responses![at]?.Item)])) : undefined;
}

/** @param isInUpdate set if the function of an `update()` has called it, which must not write */
export async function transaction<Result>(
  client: TableClient,
  lock: RetryLock,
  fn: (tx: KvTransaction) => Result | PromiseLike<Result>,
  isInUpdate: boolean,
) {
  // Those of the latest attempt, which prepare the next one.
  let reads: Access[] = [];
  let writes: Access[] = [];
  let cancellations = 0;
  for (let count = 0; count < ATTEMPTS; count++) {
    // Only a timer ends the turn of a function that never returns.
    const hasTimers = count > 0 && (await backOff(count));
    const isExclusive = cancellations >= CANCELLATIONS_MAX;
    const unlock =
      hasTimers && writes.length > 0 ? await lock(keysOf(reads), keysOf(writes), count === 1, isExclusive) : undefined;
    try {
      client.check();
      const snapshot = count > 0 && writes.length === 0 ? await snapshotOf(client, reads) : undefined;
      const attempt: Attempt = { accesses: new Map(), snapshot, unawaitedReads: 0 };
      const result = run(client, attempt, fn);
      const hasReturned = await result.then(
        () => true,
        () => false,
      );
      const accesses = [...attempt.accesses.values()];
      reads = accesses.filter(({ read }) => read);
      writes = accesses.filter(({ write }) => write && hasReturned);
      if (isInUpdate && writes.length > 0) throw nestedCallError('transaction', 'update');
      // A failed read ends the transaction, even if the function has caught its error.
      if (reads.some(({ version }) => version === undefined)) await Promise.all(reads.map(({ read }) => read));
      for (let left = GRACE_MICROTASKS; left > 0; left--) await undefined;
      const isIncomplete = writes.length > 0 && attempt.unawaitedReads > 0;
      // An empty call passes each queue on its own, so the commit follows the earlier calls, and no two transactions can deadlock.
      const blocked = writes.filter(({ Key }) => client.queueOf(Key).blocker(Key.sk));
      if (blocked.length > 0) await Promise.all(blocked.map(({ Key }) => client.enqueue(Key, 'write', async () => {})));
      client.check();
      // Reads from different instants can cause an error, so even an error counts only if they are consistent.
      const isConsistent =
        writes.length === 0 && (reads.every(({ Key }) => snapshot?.has(Key.sk)) || (await validate(client, reads)));
      if (hasReturned) checkUse(attempt.isMisused || isIncomplete);
      const send = () => commit(client, accesses, () => cancellations++);
      const isLarge = writes.some(({ write }) => isPaced(write!.Item));
      if (writes.length === 0 ? isConsistent : await (isLarge ? client.pace(send) : send())) return result;
    } finally {
      unlock?.(keysOf(writes));
    }
  }
  throw conflictError('commit the transaction');
}
