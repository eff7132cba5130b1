// The rounds of the model of `snowglobe/kv` that demand progress, or a rejection. Each runs on one store, and counts its functions' runs or its consecutive commits.
// A step with `runs: [first, last]` applies only to those runs of its function.

import assert from 'node:assert/strict';

const KEYS = ['p', 'p/a', 'p/b', 'q/a'];
const ALWAYS = 50;

const entry = (key) => ({ method: 'entry', key });
const add = (key) => ({ method: 'add', key });
const increment = (key) => ({ method: 'increment', key });
const set = (key) => ({ method: 'set', key, value: 1 });
const transaction = (steps) => ({ method: 'transaction', steps });
/** Another caller's transaction, which commits while this function runs. */
const nested = (steps, runs) => ({ method: 'nested', steps, runs });

const shuffled = ({ next }, list) =>
  list
    .map((each) => [next(), each])
    .sort(([a], [b]) => a - b)
    .map(([, each]) => each);
/** The values that the last run has read. */
const valuesOf = ({ attempts }) => attempts.at(-1).map((read) => read?.[0] ?? 0);
const stored = async (send, keys) => (await send({ sequence: keys.map((key) => ({ method: 'get', key })) })).map(Number);

/** All transactions add to one key, and use the others in any order. */
async function hotKey(random, send, [hot, ...others]) {
  const count = 12 + random.below(8);
  const plans = Array.from({ length: count }, () => {
    const uses = others.flatMap((key) => random.pick([[], [entry(key)], [add(key)], [increment(key)]]));
    return shuffled(random, [add(hot), ...uses]);
  });
  const results = await send({ sequence: plans.map((steps) => transaction([...steps, { method: 'wait' }])) });
  const readsOf = (steps) => steps.filter(({ method }) => method !== 'increment');
  const numbers = results.map((result, at) => valuesOf(result)[readsOf(plans[at]).findIndex(({ key }) => key === hot)]);
  assert.deepEqual(
    numbers.sort((a, b) => a - b),
    [...plans.keys()],
  );
  const additions = (key) => plans.flat().filter((step) => step.method !== 'entry' && step.key === key).length;
  assert.deepEqual(await stored(send, KEYS), KEYS.map(additions));
  const runs = results.reduce((sum, { attempts }) => sum + attempts.length, 0);
  assert.ok(runs <= 4 * count, `${count} transactions took ${runs} runs`);
}

/**
 * A burst of transactions, each with a key of its own, whose retries cannot conflict once `first` or a few of them have committed.
 * Their backoff has a jitter of 4 ms, so they can still take a few consecutive commits.
 */
const burst = (plan) => async (random, send, keys, hasLocks) => {
  const { first = [], steps, total } = plan(random, keys);
  const own = Array.from({ length: 32 }, (_, n) => `own/${n}`);
  const plans = own.map((key) => [...steps, { method: 'wait' }, random.pick([set, increment])(key)]);
  const results = await send({ sequence: [...plans, first].map(transaction) });
  assert.deepEqual(await stored(send, [keys[0], ...own]), [total, ...own.map(() => 1)]);
  await send(transaction(own.map((key) => ({ method: 'delete', key }))));
  const commits = new Set(results.map(({ position }) => position)).size;
  assert.ok(hasLocks || commits <= own.length / 2, `${own.length} transactions took ${commits} consecutive commits`);
};

/** The first one creates a key, or the first few get a seat. The others only read that key. */
const limitedSeats = burst(({ pick }, [key]) => {
  const upTo = pick([1, 3]);
  return { steps: [{ ...add(key), upTo }], total: upTo };
});

/** All write a key without reading it, and a key that they read changes once. */
const blindWriters = burst((_, [key, blind]) => ({ first: [add(key)], steps: [entry(key), set(blind)], total: 1 }));

/** The worst steady writer changes all keys between any two reads. They are equal at every instant. */
const besideWriter = (keys, runs) => keys.flatMap((key) => [entry(key), nested(KEYS.map(add), runs)]);

async function reader(random, send, keys) {
  const ending = random.pick([[], [{ method: 'throw' }], [{ method: 'set', key: keys[0], value: -1 }, { method: 'throw' }]]);
  const result = await send(transaction([...besideWriter(keys.slice(random.below(3))), ...ending]));
  assert.ok(result.attempts.length <= 3, `it took ${result.attempts.length} runs`);
  assert.deepEqual([new Set(valuesOf(result)).size, result.hasThrown], [1, ending.length > 0]);
}

/** From its second run on, it reads a key that its snapshot lacks. */
async function readerOfAnotherKey({ below }, send, [other, ...keys]) {
  const steps = [...besideWriter(keys.slice(below(3)), [1, 2]), { ...entry(other), runs: [2, ALWAYS] }];
  assert.equal(new Set(valuesOf(await send(transaction(steps)))).size, 1);
}

/** From its second run on, it writes, although its snapshot is stale by then. */
async function readerThatWrites(_, send, [key]) {
  const result = await send(transaction([...besideWriter([key], [1, 2]), { ...add(key), runs: [2, ALWAYS] }]));
  assert.deepEqual([valuesOf(result), await stored(send, [key])], [[2, 2], [3]]);
}

/** A retry waits for a nested transaction, whose own retry needs the same key. */
async function nestedRetry(_, send, [common, outer, inner]) {
  const conflicting = (key) => [entry(key), nested([add(key)], [1, 1]), entry(common), set(common)];
  const { attempts } = await send(transaction([...conflicting(outer), nested(conflicting(inner), [2, 2])]));
  // The nested commit conflicts with the second attempt.
  assert.deepEqual([attempts.length, await stored(send, [common, outer, inner])], [3, [1, 1, 1]]);
}

/** The read is of a new key, of one that was read, or of one that was written. */
const withRead = (method, value, isRejected) => async (random, send, keys) => {
  const key = random.pick(keys);
  const result = await send(transaction([entry(keys[0]), add(keys[1]), { method, key, value }]));
  const count = value === 'increment' && key === keys[1] ? 2 : 1;
  assert.deepEqual([result === 'TypeError', await stored(send, [keys[1]])], [isRejected, [isRejected ? 0 : count]]);
};

const WRITES = ['set', 'delete', 'take', 'increment', 'update', 'transaction'];
/** A call on the store itself. It precedes the first `await`, where every host detects it. */
const misuse = ({ pick }, methods, key) => ({ method: 'misuse', value: pick(methods), key });

async function callInTransaction(random, send, [key, paid]) {
  await send(set(paid));
  const steps = [misuse(random, [...WRITES, 'get', 'entry'], paid), add(key), nested([add(key)], [1, 1])];
  const { refused } = await send(transaction(steps));
  assert.deepEqual(
    [refused, await stored(send, [key, paid])],
    [
      [true, true],
      [2, 1],
    ],
  );
}

/** The update stores whether the call was rejected. */
async function callInUpdate(random, send, [key, paid]) {
  await send(set(paid));
  const isRefused = (methods) => send({ method: 'update', key, inner: misuse(random, methods, paid) });
  assert.deepEqual(
    [await isRefused(WRITES), await isRefused(['get', 'entry']), await stored(send, [paid])],
    [true, false, [1]],
  );
}

const PROGRESS_ROUNDS = {
  'a hot key': hotKey,
  'limited seats': limitedSeats,
  'blind writers': blindWriters,
  'a reader': reader,
  'a reader of another key': readerOfAnotherKey,
  'a reader that writes': readerThatWrites,
  'a nested retry': nestedRetry,
  'a forgotten read': withRead('forget', 'get', true),
  'a spread read': withRead('spread', 'get', true),
  'an unused read': withRead('ignore', 'get', false),
  'a forgotten increment': withRead('forget', 'increment', true),
  'an unused increment': withRead('ignore', 'increment', false),
  'a call in a transaction': callInTransaction,
  'a call in an update': callInUpdate,
};

/** @param send executes a call on one store */
export async function checkProgress(random, send, label, { names = Object.keys(PROGRESS_ROUNDS), hasLocks = false } = {}) {
  for (const name of names) {
    await PROGRESS_ROUNDS[name](random, send, shuffled(random, KEYS), hasLocks).catch((cause) => {
      throw new Error(`${label}, ${name}: ${cause.message}`, { cause });
    });
    await send(transaction(KEYS.map((key) => ({ method: 'delete', key }))));
  }
}
