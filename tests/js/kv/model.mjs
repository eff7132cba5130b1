// A seeded model of `snowglobe/kv`. Each round races up to five calls on one key: some serial order must explain their results and the
// entry that they leave, and keep the order of each sequence of calls that one store received.
// The callers' clocks jump by hours, and keys expire half-way between, so real time decides nothing.
// `KV_SEEDS=50` runs more seeds, from FIRST_SEED on.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { generator } from '../support/random.mjs';

const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const SEEDS = Number(process.env.KV_SEEDS ?? 1);
const HOUR_MS = 3_600_000;
// UTF-8 and UTF-16 order the last two differently.
const KEYS = ['a', 'a:b', '/a/b', 'https://a/b', 'g/', 'g/a', 'g/a/b', 'g/\uffff', 'g/😀'];
const METHODS = ['get', 'set', 'set', 'set', 'delete', 'take', 'increment', 'increment', 'increment', 'update', 'update'];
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
  if (method === 'update') {
    const next = Array.isArray(entry?.value) ? [...entry.value, value] : [value];
    return [next, { value: next, expiry: expiry ?? entry?.expiry, isNew: true }];
  }
  const count = entry?.value ?? 0;
  if (!Number.isInteger(count)) return ['TypeError', entry];
  if (!Number.isSafeInteger(count + by)) return ['RangeError', entry];
  return [count + by, { value: count + by, expiry: entry ? entry.expiry : expiry, isNew: true }];
}

/** The entries that can remain after the calls, in any order that gives their results. */
function outcomes(entry, calls) {
  if (calls.length === 0) return [entry];
  return calls.flatMap((call, at) => {
    // An update whose function returns a promise gives up its place.
    if (calls.slice(0, at).some((earlier) => earlier.sender === call.sender && !earlier.isAsync)) return [];
    const [result, next] = apply(entry, call);
    return isDeepStrictEqual(result, call.result) ? outcomes(next, calls.toSpliced(at, 1)) : [];
  });
}

function matches(expected, found, versions) {
  if (!expected || !found) return !expected && !found;
  const isOnTime = expected.expiry ? Math.abs(found.expiresMs - realNow() - expected.expiry) < HOUR_MS / 2 : !found.expiresMs;
  const hasVersion =
    (expected.version ?? found.version) === found.version && expected.isNew !== versions.includes(found.version);
  return isOnTime && hasVersion && isDeepStrictEqual(expected.value, found.value);
}

/** Divides the calls into concurrent sequences, and adds their results. */
async function race({ below }, send, planned) {
  const sequences = Array.from({ length: 1 + below(3) }, () => []);
  for (const call of planned) sequences[below(sequences.length)].push(call);
  const run = async (sequence, sender) => (await send({ sequence })).map((result, at) => ({ ...sequence[at], sender, result }));
  return (await Promise.all(sequences.filter(({ length }) => length > 0).map(run))).flat();
}

async function checkListings({ pick }, send, entries, label) {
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
}

/** @param clients functions that each run `perform()` on a store of the same empty database */
export async function runModel(clients, rounds) {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const random = generator(seed);
    const send = (call) => random.pick(clients)({ ...call, aheadMs });
    const entries = new Map();
    const history = new Map(KEYS.map((key) => [key, ['unknown']]));
    for (let round = 0; round < rounds; round++) {
      const label = `seed ${seed}, round ${round}`;
      if (random.below(8) === 0) aheadMs += HOUR_MS;
      for (const [key, { expiry }] of entries) if (expiry < aheadMs) entries.delete(key);
      if (random.below(6) === 0) await checkListings(random, send, entries, label);
      const key = random.pick(KEYS);
      const versions = history.get(key);
      const method = random.pick([undefined, random.pick(METHODS)]);
      const planned = Array.from({ length: 1 + random.below(5) }, () => randomCall(random, key, versions, method));
      const calls = await race(random, send, planned);
      const found = await send({ method: 'entry', key });
      const explained = outcomes(entries.get(key), calls).filter((entry) => matches(entry, found, versions));
      assert.ok(explained.length > 0, `${label}: ${JSON.stringify({ before: entries.get(key), calls, found })}`);
      entries.delete(key);
      if (found === null) continue;
      entries.set(key, { ...explained[0], version: found.version, isNew: false });
      versions.push(found.version);
    }
    for (const key of KEYS) await send({ method: 'delete', key });
  }
}
