// The workload of the section `kv`, for Node and Deno: 100 objects of about 200 bytes under one prefix.

import assert from 'node:assert/strict';
import { measure } from '../rounds.mjs';

export const KEYS = 100;
const BURST = { get: 400, set: 40, increment: 40, transaction: 40, 'list 100': 10 };
/** The first few hundred sets cost 2.6 times as much as those after these rounds. */
const WARM_UP_ROUNDS = 75;
export const OPERATIONS = Object.keys(BURST);

const idOf = (n) => String(n % KEYS).padStart(3, '0');
export const user = (n) => ({ n, name: `User ${n}`, roles: ['reader', 'writer'], isActive: true, note: 'x'.repeat(120) });

/** The operation whose concurrent transactions each add 1 to the same key. */
export const HOT_KEY = '100 transactions';
const HOT_KEY_WARM_UP_ROUNDS = 5;

/** The operation of a server: independent callers that each await one durable `set()` after another. */
export const CALLERS = '32 callers';
const WRITES_PER_CALLER = 10;
const CALLERS_WARM_UP_ROUNDS = 20;

/** The change of a transaction to each of its two objects. */
export const moved = (value, by) => ({ ...value, n: value.n + by });

export async function collect(entries) {
  const all = [];
  for await (const entry of entries) all.push(entry);
  return all;
}

/** @param kv the result of `openKv()` */
export function kvStore(kv) {
  return {
    get: (id) => kv.get(`users/${id}`),
    set: (id, value) => kv.set(`users/${id}`, value),
    setBytes: (id, value) => kv.set(`users/${id}`, value),
    increment: () => kv.increment('count'),
    update: (id) => kv.update(`users/${id}`, (value) => moved(value, 1)),
    transaction: (from, to) =>
      kv.transaction(async (tx) => {
        const [source, target] = await Promise.all([tx.get(`users/${from}`), tx.get(`users/${to}`)]);
        tx.set(`users/${from}`, moved(source, -1));
        tx.set(`users/${to}`, moved(target, 1));
      }),
    addOne: () => kv.transaction(async (tx) => tx.set('hot', ((await tx.get('hot')) ?? 0) + 1)),
    total: () => kv.get('hot'),
    list: () => collect(kv.list('users/')),
    entries: () => kv.list('users/'),
    close: kv.close,
  };
}

/** @param stores `{ get(id), set(id, value), increment(), transaction(from, to), list() }` by name */
export async function measureStores(stores, rounds) {
  const subjects = [];
  for (const [name, { get, set, increment, transaction, list }] of Object.entries(stores)) {
    for (let n = 0; n < KEYS; n++) await set(idOf(n), user(n));
    assert.deepEqual([await get(idOf(7)), (await list()).length], [user(7), KEYS], name);
    subjects.push({
      name,
      operations: {
        get: (n) => get(idOf(n)),
        set: (n) => set(idOf(n), user(n)),
        increment,
        transaction: transaction && ((n) => transaction(idOf(n), idOf(n + 1))),
        'list 100': list,
      },
    });
  }
  return measure(subjects, OPERATIONS, { rounds: WARM_UP_ROUNDS + rounds, warmUp: WARM_UP_ROUNDS, burst: BURST });
}

/** The time until 100 concurrent transactions on one key have committed. @param stores `{ addOne(), total() }` by name */
export async function measureHotKey(stores, rounds) {
  const subjects = Object.entries(stores).map(([name, { addOne, total }]) => {
    async function run() {
      const before = (await total()) ?? 0;
      await Promise.all(Array.from({ length: 100 }, addOne));
      assert.equal(await total(), before + 100, name);
    }
    return { name, operations: { [HOT_KEY]: run } };
  });
  return measure(subjects, [HOT_KEY], { rounds: HOT_KEY_WARM_UP_ROUNDS + rounds, warmUp: HOT_KEY_WARM_UP_ROUNDS, burst: 1 });
}

/** The elapsed time per write. No store gets a batch or a transaction. @param stores `{ get(id), set(id, value) }` by name */
export async function measureCallers(stores, rounds) {
  const writes = 32 * WRITES_PER_CALLER;
  const subjects = Object.entries(stores).map(([name, { get, set }]) => {
    async function run(round) {
      async function caller(_, id) {
        for (let n = 0; n < WRITES_PER_CALLER; n++) await set(`${id}-${n}`, user(round));
      }
      await Promise.all(Array.from({ length: 32 }, caller));
      assert.deepEqual(await get('7-7'), user(round), name);
    }
    return { name, operations: { [CALLERS]: run } };
  });
  const plan = { rounds: CALLERS_WARM_UP_ROUNDS + rounds, warmUp: CALLERS_WARM_UP_ROUNDS, burst: 1 };
  return measure(subjects, [CALLERS], { ...plan, now: () => performance.now() / writes });
}
