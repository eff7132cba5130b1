// `increment()`. Concurrent increments of a key apply in call order, and still share commits: see docs/internals/key-value.md.
import { counterExpiry, countOf, overflowError } from './counter.js';
import { type AdditionTarget, type Amount, addition, hasRegularExpiry, subtraction } from './expressions.js';
import { entryOf, expiryAfter, type ItemKey, isCount, liveEntry, newVersion, valueAttribute } from './items.js';
import { read, write } from './requests.js';
import type { TableClient } from './table-client.js';

interface Call {
  readonly by: number;
  readonly ttlMs: number | undefined;
  /** Resolves to `undefined` if the call has not been applied. */
  count?: Promise<number | undefined>;
}

/** The kind of a stage of increments. */
interface Batch {
  /** The calls that wait for the stage. No call joins one that has started. */
  waiting?: Call[] | undefined;
  /** The version that the last call writes, if its request was sent at the call. */
  version?: string | undefined;
  applied?: Promise<void>;
}

function amountOf(calls: Call[]): Amount {
  const amount = { by: 0, low: 0, high: 0 };
  for (const { by } of calls) {
    amount.by += by;
    amount.low = Math.min(amount.low, amount.by);
    amount.high = Math.max(amount.high, amount.by);
  }
  return amount;
}

/** The first call with `ttlMs` leaves an expiry, which the later ones keep. */
const ttlOf = (calls: Call[]) => calls.find(({ ttlMs }) => ttlMs)?.ttlMs;

const staysSafe = (count: number, { low, high }: Amount) => isCount(count + low) && isCount(count + high);

/** Returns the new count, or `undefined` if the condition fails. */
async function sendAddition(client: TableClient, Key: ItemKey, calls: Call[], own: string, target: AdditionTarget) {
  const amount = amountOf(calls);
  const { TableName } = client;
  target.expiresMs = expiryAfter(ttlOf(calls));
  const added = await client.send('update', addition(TableName, Key, amount, own, target));
  if (!added) return undefined;
  try {
    return entryOf<number>(added.Attributes!).value;
  } catch (error) {
    // A condition cannot tell a hand-written fraction from an integer.
    await client.send('update', { TableName, Key, ...subtraction(amount.by, own) });
    throw error;
  }
}

/**
 * Applies the calls in one write. Returns the last count, or `undefined` if any would overflow.
 * Needs no backoff or limit: it repeats only if the key was created, replaced or removed meanwhile, or expired.
 */
async function add(client: TableClient, Key: ItemKey, calls: Call[], own = newVersion()): Promise<number | undefined> {
  const amount = amountOf(calls);
  if (!staysSafe(0, amount)) return undefined;
  const ttlMs = ttlOf(calls);
  for (let isKnownCounter = false; ;) {
    const added = await sendAddition(client, Key, calls, own, { mayCreate: true, isKnownCounter });
    if (added !== undefined) return added;
    const item = await read(client, Key);
    // A proxy or a request handler resent the update.
    if (item?.version === own) return entryOf<number>(item).value;
    const entry = liveEntry(item);
    const count = countOf(Key.sk, entry);
    if (!staysSafe(count, amount)) return undefined;
    isKnownCounter = entry !== undefined && item!.val !== undefined && (!ttlMs || hasRegularExpiry(item!, entry));
    if (isKnownCounter) continue;
    const sum = count + amount.by;
    if (await write(client, Key, valueAttribute(sum), counterExpiry(entry, ttlMs), entry?.version ?? null)) return sum;
  }
}

/** A call whose request has failed may have been applied, so it is never resent. */
const isUnapplied = async ({ count }: Call) => (await count?.catch(() => null)) === undefined;

async function unapplied(calls: Call[]): Promise<Call[]> {
  const remaining = [];
  for (const call of calls) if (!call.count || (await isUnapplied(call))) remaining.push(call);
  return remaining;
}

/** Sends a call that applies only directly after the write of `version`. */
function sendAfter(client: TableClient, Key: ItemKey, call: Call, own: string, version: string): void {
  call.count = sendAddition(client, Key, [call], own, { version });
  call.count.catch(() => {});
}

/**
 * Gives each call its own write, and so its own stream record. The calls of a round are sent together, and share a commit.
 * A round settles at least its first call. The next one sends twice as many as it has settled, so conflicts at most triple the requests.
 */
async function applyEach(client: TableClient, Key: ItemKey, calls: Call[]): Promise<void> {
  for (let remaining = calls, size = calls.length; remaining.length > 0;) {
    const [first, ...followers] = remaining.slice(0, size) as [Call, ...Call[]];
    let version = newVersion();
    first.count = add(client, Key, [first], version);
    for (const call of followers) {
      const own = newVersion();
      sendAfter(client, Key, call, own, version);
      version = own;
    }
    await first.count.catch(() => {});
    const failed = await unapplied(followers);
    remaining = failed.concat(remaining.slice(size));
    size = 2 * (1 + followers.length - failed.length);
  }
}

/** Without an order among requests, calls can share a commit only as one write. */
async function applyMerged(client: TableClient, Key: ItemKey, remaining: Call[]): Promise<void> {
  const total = add(client, Key, remaining);
  const last = await total.catch(() => null);
  let count = (last ?? 0) - amountOf(remaining).by;
  for (const call of remaining) {
    count += call.by;
    if (last === null) call.count = total;
    else if (last !== undefined) call.count = Promise.resolve(count);
    else {
      // Only the calls that overflow must fail.
      call.count = add(client, Key, [call]);
      await call.count.catch(() => {});
    }
  }
}

/** Settles the `count` of each call that no request has applied yet. */
async function applyRemaining(client: TableClient, Key: ItemKey, batch: Batch): Promise<void> {
  const calls = batch.waiting!;
  batch.waiting = batch.version = undefined;
  const remaining = await unapplied(calls);
  if (remaining.length > 0) await (client.keepsOrder() ? applyEach : applyMerged)(client, Key, remaining);
}

function enqueue(client: TableClient, Key: ItemKey, call: Call): Promise<number | undefined> {
  const queue = client.queueOf(Key);
  const blocker = queue.blocker(Key.sk);
  const own = newVersion();
  if (!blocker) return queue.run(Key.sk, () => add(client, Key, [call], own), { version: own } satisfies Batch);
  const previous: Batch = Object(blocker.kind);
  const batch: Batch = previous.waiting ? previous : { waiting: [] };
  batch.waiting!.push(call);
  if (previous.version && client.keepsOrder()) {
    sendAfter(client, Key, call, own, previous.version);
    batch.version = own;
  }
  const result = async (_leave: unknown, isEarly: boolean) => {
    if (isEarly && batch.waiting) {
      const count = Promise.resolve(call.count).then((sent) => sent ?? add(client, Key, [call]));
      // It can outlast its critical section. The rest of the batch then waits for it, and never repeats it.
      call.count = count.then((result) => result ?? 0);
      call.count.catch(() => {});
      return count;
    }
    batch.applied ??= applyRemaining(client, Key, batch);
    await batch.applied;
    return call.count;
  };
  return queue.run(Key.sk, result, batch);
}

export async function increment(client: TableClient, Key: ItemKey, by: number, ttlMs: number | undefined): Promise<number> {
  const count = await enqueue(client, Key, { by, ttlMs });
  if (count === undefined) throw overflowError(Key.sk);
  return count;
}
