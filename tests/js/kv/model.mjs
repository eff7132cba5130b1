// A seeded model of `snowglobe/kv`. Each round races calls on one key, or transactions and calls on up to three: some serial order must
// explain their results and the entries that they leave, and keep the order of each sequence of calls that one store received.
// Values such as `{ $n: 7 }` are stored as large ones: see perform.mjs.
// Each seed ends with the rounds of model-progress.mjs.
// The callers' clocks jump by hours, and keys expire half-way between, so real time decides nothing.
// `KV_SEEDS=50` runs more seeds, from FIRST_SEED on.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { generator } from '../support/random.mjs';
import { checkProgress } from './model-progress.mjs';
import { applyIncrement, applyTransaction, conflictsOf, randomTransaction } from './model-transactions.mjs';

const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const SEEDS = Number(process.env.KV_SEEDS ?? 1);
const HOUR_MS = 3_600_000;
// UTF-8 and UTF-16 order the last two differently.
const KEYS = ['a', 'a:b', '/a/b', 'https://a/b', 'g/', 'g/a', 'g/a/b', 'g/\uffff', 'g/😀'];
const METHODS = ['get', 'set', 'set', 'set', 'delete', 'take', 'increment', 'increment', 'increment', 'update', 'update'];
const CLEARED = ['g/', 'g/a/', '/a/', 'https://'];
/** The result of a call whose caller was killed. It may have taken effect. */
export const UNKNOWN = 'unknown outcome';
const realNow = () => performance.timeOrigin + performance.now();
/** Shared by all runs, so that no clock goes back. */
let aheadMs = 0;

function randomCall({ pick, below }, key, versions, method = pick(METHODS)) {
  const ttl = pick([{}, { ttlMs: HOUR_MS / 2 }, { ttlMs: 2.5 * HOUR_MS }]);
  const condition = pick([{}, { ifVersion: null }, { ifVersion: versions.at(-1) }, { ifVersion: pick(versions) }]);
  const options = {
    set: { ...ttl, ...condition },
    delete: condition,
    increment: { ...ttl, by: pick([1, 0, -3, 7]) },
    update: ttl,
  };
  const value = pick([below(99), below(99), pick([1, -1]) * Number.MAX_SAFE_INTEGER, pick(['', '7', 1.5, { $n: below(99) }])]);
  return { method, key, value, options: options[method], isAsync: method === 'update' && below(3) === 0 };
}

/** Returns the result of a call, and the next entry. A version is `undefined` until it is observed. */
function apply(entry, { method, value, options: { ttlMs, ifVersion, by } = {}, result }) {
  const expiry = ttlMs && aheadMs + ttlMs;
  const holds = ifVersion === undefined || ifVersion === (entry ? entry.version : null);
  if (method === 'get' || method === 'take') return [entry?.value ?? null, method === 'get' ? entry : undefined];
  if (method === 'set') return holds ? [String(result), { value, expiry, version: result, isNew: true }] : [null, entry];
  if (method === 'delete') return holds ? [entry !== undefined, undefined] : [false, entry];
  if (method === 'clear') return [null, undefined];
  if (method === 'update') {
    const next = Array.isArray(entry?.value) ? [...entry.value, value] : [value];
    return [next, { value: next, expiry: expiry ?? entry?.expiry, isNew: true }];
  }
  return applyIncrement(entry, by, expiry);
}

/** The entries after a call, by key. Undefined if the call would have had another result. */
function after(entries, call) {
  const isUnknown = call.result === UNKNOWN;
  if (call.steps) return applyTransaction(entries, call.steps, isUnknown ? undefined : call.result, aheadMs);
  const [result, next] = apply(entries[call.key], isUnknown ? { ...call, result: undefined } : call);
  return isUnknown || isDeepStrictEqual(result, call.result) ? { ...entries, [call.key]: next } : undefined;
}

/** A transaction that throws discards its writes, so it uses only the keys whose stored values it has read. */
function keysOf({ steps, key, result }) {
  if (!steps) return [key];
  const isStoredRead = (step) => /entry|increment/.test(step.method) && steps.find((first) => first.key === step.key) === step;
  // Only its first step is known to have run.
  if (result.failure) return isStoredRead(steps[0]) ? [steps[0].key] : [];
  return (steps.at(-1).method === 'throw' ? steps.filter(isStoredRead) : steps).map((step) => step.key);
}

/** A transaction that throws discards its writes, and a failed increment is such an error. */
function onlyReads({ method, steps, result }, key) {
  if (!steps) return method === 'get';
  return result.hasThrown || result.failure || steps.every((step) => step.key !== key || step.method === 'entry');
}

/** A transaction has no place among later calls, and neither has an update whose function returns a promise. */
const mustFollow = (call, earlier) =>
  earlier.sender === call.sender &&
  !earlier.isAsync &&
  !earlier.steps &&
  keysOf(call).includes(earlier.key) &&
  !(earlier.isUnorderedRead && onlyReads(call, earlier.key));

/** The entries that can remain after the calls, in any order that gives their results. */
function outcomes(entries, calls) {
  if (calls.length === 0) return [entries];
  return calls.flatMap((call, at) => {
    if (calls.slice(0, at).some((earlier) => mustFollow(call, earlier))) return [];
    const states = [after(entries, call), call.result === UNKNOWN && entries].filter(Boolean);
    return states.flatMap((state) => outcomes(state, calls.toSpliced(at, 1)));
  });
}

function matches(expected, found, versions) {
  if (!expected || !found) return !expected && !found;
  const isOnTime = expected.expiry ? Math.abs(found.expiresMs - realNow() - expected.expiry) < HOUR_MS / 2 : !found.expiresMs;
  const hasVersion =
    (expected.version ?? found.version) === found.version && expected.isNew !== versions.includes(found.version);
  return isOnTime && hasVersion && isDeepStrictEqual(expected.value, found.value);
}

/** Divides the calls into concurrent sequences, and adds their results. A call that a closed store has rejected had no effect. */
async function race({ below }, send, planned, hasSequences) {
  const sequences = hasSequences ? Array.from({ length: 1 + below(3) }, () => []) : planned.map((call) => [call]);
  if (hasSequences) for (const call of planned) sequences[below(sequences.length)].push(call);
  async function run(sequence, sender) {
    const results = await send({ sequence });
    return sequence.map((call, at) => ({ ...call, sender, result: results === UNKNOWN ? UNKNOWN : results[at] }));
  }
  const calls = await Promise.all(sequences.filter(({ length }) => length > 0).map(run));
  return calls.flat().filter(({ result }) => result !== 'DatabaseClosedError');
}

function planCalls(random, key, history) {
  const method = random.pick([undefined, random.pick(METHODS)]);
  return Array.from({ length: 1 + random.below(5) }, () => randomCall(random, key, history.get(key), method));
}

/** May replace one of the calls on a key. On that key, `clear()` is a delete without a result. */
function planClear({ pick, below }, key, calls) {
  const prefix = pick(CLEARED);
  if (key.startsWith(prefix)) calls[below(calls.length)] = { method: 'clear', key, value: prefix };
}

function planTransactions(random, keys, history, entries) {
  const several = (least, create) => Array.from({ length: least + random.below(3) }, create);
  const planned = several(1, () => randomTransaction(random, keys, HOUR_MS));
  const key = random.pick(keys);
  // Only its version shows that such a key has changed.
  const recreation = ['delete', 'set'].map((method) => ({ method, key, value: entries.get(key)?.value ?? 0 }));
  const plain =
    random.below(4) === 0
      ? recreation
      : several(0, () => random.pick(keys)).map((key) => randomCall(random, key, history.get(key)));
  let at = planned.length;
  for (const call of plain.toReversed()) {
    at = random.below(at + 1);
    planned.splice(at, 0, call);
  }
  return planned;
}

async function checkListings({ pick }, send, entries, label, hasLiveQueries) {
  const order = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));
  const sorted = (rows) => rows.sort(([a], [b]) => order(a, b));
  const under = (prefix) =>
    sorted([...entries].filter(([key]) => key.startsWith(prefix)).map(([key, { value, version }]) => [key, value, version]));
  const scanned = pick(['', 'a', 'g', 'g/a', '/', 'https://']);
  assert.deepEqual(sorted(await send({ method: 'scan', key: scanned })), under(scanned), label);
  const key = pick(['g/', 'g/', 'g/a']);
  const after = pick([undefined, pick(KEYS.filter((other) => other.startsWith(key)))]);
  const [reverse, limit] = [pick([false, true]), pick([undefined, 1, 2])];
  const rows = under(key).filter(([other]) => after === undefined || order(other, after) === (reverse ? -1 : 1));
  const expected = (reverse ? rows.reverse() : rows).slice(0, limit);
  assert.deepEqual(await send({ method: 'list', key, options: { after, reverse, limit } }), expected, label);
  if (hasLiveQueries && after === undefined)
    assert.deepEqual(await send({ method: 'watchList', key, options: { reverse, limit } }), expected, label);
}

/**
 * Returns the names of the conflicts and faults that it has reached.
 *
 * @param clients functions that each run `perform()` on a store of the same empty database
 * @param failOver ends the database's owner during the rounds that it gets, and resolves when all clients work again
 * @param mayOvertake set if calls that wait for a transaction's lock keep no order
 * @param reordersReads set if the client keeps no order among requests, so that consecutive reads of a key have none
 * @param hasLiveQueries set if `watchList()` works
 * @param hasLocks set if a commit that meets another one on a key is cancelled
 */
export async function runModel(clients, rounds, options = {}) {
  const { failOver, failovers = 0, mayOvertake = false, hasLocks = mayOvertake, reordersReads = false } = options;
  const reached = new Set();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const [random, clears] = [generator(seed), generator(seed + 1e6)];
    const send = (call) => random.pick(clients)({ ...call, aheadMs });
    const entries = new Map();
    const history = new Map(KEYS.map((key) => [key, ['unknown']]));
    for (let round = 0; round < rounds; round++) {
      const label = `seed ${seed}, round ${round}`;
      if (random.below(8) === 0) aheadMs += HOUR_MS;
      for (const [key, { expiry }] of entries) if (expiry < aheadMs) entries.delete(key);
      if (random.below(6) === 0) await checkListings(random, send, entries, label, options.hasLiveQueries);
      const hasFailover = (round + 1) % Math.floor(rounds / failovers) === 0;
      const hasTransactions = random.below(5) < 2 || hasFailover;
      const keys = [...new Set(Array.from({ length: hasTransactions ? 3 : 1 }, () => random.pick(KEYS)))];
      const planned = hasTransactions ? planTransactions(random, keys, history, entries) : planCalls(random, keys[0], history);
      if (!hasTransactions) planClear(clears, keys[0], planned);
      if (reordersReads) for (const call of planned) call.isUnorderedRead = call.method === 'get';
      const racing = race(random, send, planned, !(hasTransactions && mayOvertake));
      const [calls] = await Promise.all([racing, hasFailover && failOver(random)]);
      const before = Object.fromEntries(keys.map((key) => [key, entries.get(key)]));
      const found = await send({ sequence: keys.map((key) => ({ method: 'entry', key })) });
      const explained = outcomes(before, calls).find((state) =>
        keys.every((key, at) => matches(state[key], found[at], history.get(key))),
      );
      assert.ok(explained, `${label}: ${JSON.stringify({ before, calls, found })}`);
      for (const { method, value } of calls)
        if (method === 'clear') for (const key of entries.keys()) if (key.startsWith(value)) entries.delete(key);
      for (const [at, key] of keys.entries()) {
        entries.delete(key);
        if (found[at] === null) continue;
        entries.set(key, { ...explained[key], version: found[at].version, isNew: false });
        history.get(key).push(found[at].version);
      }
      for (const { steps, result } of calls) {
        if (steps) for (const name of result === UNKNOWN ? [UNKNOWN] : conflictsOf(steps, result)) reached.add(name);
      }
    }
    for (const key of KEYS) await send({ method: 'delete', key });
    const client = random.pick(clients);
    await checkProgress(random, (call) => client({ ...call, aheadMs }), `seed ${seed}`, { hasLocks });
  }
  return reached;
}
