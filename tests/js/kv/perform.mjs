// Executes one call of the model, or a `sequence` of calls that do not await each other, on a store, on any host. Calls and results are JSON.

import { otherCaller } from './other-caller.mjs';

export const realNow = Date.now;
let offsetMs = 0;
Date.now = () => realNow() + offsetMs;

/** Above AWS's item size limit. A transaction can still write several. */
const PADDING = 410_000;
const padded = (n) => new Uint8Array(PADDING + n).fill(n + 1);
/** The large value that stands for `{ $n }` in the store, in each stored form. */
const LARGE_FORMS = [
  (n) => String.fromCharCode(65 + (n % 26)).repeat(PADDING + n),
  (n) => '\0'.repeat(PADDING + n),
  padded,
  (n) => ({ large: padded(n) }),
];
const inflated = (value) => (value?.$n === undefined ? value : LARGE_FORMS[value.$n % 4](value.$n));

/** Undoes `inflated()` anywhere in a result. */
function deflated(value) {
  const content = value?.large ?? value;
  if (!(content?.length >= PADDING)) {
    if (Array.isArray(value)) return value.map(deflated);
    return value?.value === undefined ? value : { ...value, value: deflated(value.value) };
  }
  const $n = content.length - PADDING;
  const expected = inflated({ $n });
  const isSame = typeof value === 'string' ? value === expected : content.every((byte) => byte === $n + 1);
  return isSame && value.constructor === expected.constructor ? { $n } : 'a damaged large value';
}

/** The steps that call the method in their `value`, and do not await it. */
const UNAWAITED = {
  forget: async (read) => void (await read),
  spread: (read) => ({ ...read }),
  ignore() {},
};

/** Calls a method of the store inside one of its functions. Returns whether the store has rejected that. */
function misuse(kv, method, key) {
  const args = { set: [key, -1], update: [key, () => -1], transaction: [(tx) => tx.set(key, -1)] }[method] ?? [key];
  return kv[method](...args).then(
    () => false,
    (error) => /^TypeError.*Use tx/.test(error) || Promise.reject(error),
  );
}

/** The length of the longest chain of transactions, each of which ended before the last attempt of the next one began. */
let consecutive = 0;

/**
 * Returns the value and version of each read, for each attempt. The last attempt is the one that counts, and `sums` has the results of
 * its awaited increments. `position` is the transaction's place in a chain of consecutive commits.
 */
async function transact(kv, steps) {
  const [attempts, refused] = [[], []];
  let [sums, position] = [];
  const thrown = new Error('thrown by the model');
  const beside = otherCaller();
  const run = async (tx) => {
    const reads = [];
    attempts.push(reads);
    [sums, position] = [[], consecutive + 1];
    const read = async (key) => {
      const entry = await tx.entry(key);
      reads.push(entry ? [deflated(entry.value), entry.version] : null);
      return entry?.value;
    };
    for (const { method, key, value, options, pause, runs, upTo = Infinity, isAwaited, steps: inner } of steps) {
      if (runs && (attempts.length < runs[0] || attempts.length > runs[1])) continue;
      for (let left = pause; left > 0; left--) await undefined;
      if (method === 'throw') throw thrown;
      if (method === 'entry') await read(key);
      else if (method === 'add') {
        const count = (await read(key)) ?? 0;
        if (count < upTo) tx.set(key, count + 1);
      } else if (method === 'increment' && isAwaited) sums.push(await tx.increment(key, options));
      else if (method === 'increment') tx.increment(key, options);
      else if (method === 'wait') await new Promise((resolve) => setTimeout(resolve));
      else if (method === 'nested') await beside(() => transact(kv, inner));
      else if (method === 'misuse') refused.push(await misuse(kv, value, key));
      else if (method in UNAWAITED) UNAWAITED[method](tx[value](key));
      else tx[method](key, inflated(value), options);
    }
  };
  const error = await kv.transaction(run).catch((error) => error);
  const failure = /^Cannot increment/.test(error?.message) ? error.name : undefined;
  if (error && error !== thrown && !failure) throw error;
  consecutive = Math.max(consecutive, position);
  return { attempts, refused, sums, position, hasThrown: error === thrown, failure };
}

const rowOf = ({ key, value, version }) => [key, deflated(value), version];

/** The first result of `watchList()`. */
async function firstList(kv, prefix, options) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const stop = kv.watchList(prefix, resolve, { ...options, onError: reject });
  return (await promise.finally(stop)).map(rowOf);
}

export async function perform(kv, { method, key, value, options, isAsync, steps, sequence, aheadMs, inner }) {
  if (sequence) return Promise.all(sequence.map((call) => perform(kv, { ...call, aheadMs })));
  const append = (old) => [...(Array.isArray(old) ? deflated(old) : []), inflated(value)];
  offsetMs = aheadMs ?? offsetMs;
  try {
    if (method === 'transaction') return await transact(kv, steps);
    if (method === 'set') return (await kv.set(key, inflated(value), options)) ?? null;
    if (inner) return await kv.update(key, () => misuse(kv, inner.value, inner.key));
    if (method === 'update')
      return deflated(await kv.update(key, isAsync ? async (old) => append(await old) : append, options));
    if (method === 'watchList') return await firstList(kv, key, options);
    if (method === 'clear') return (await kv.clear(value)) ?? null;
    if (method !== 'list' && method !== 'scan') return deflated(await kv[method](key, options)) ?? null;
    const entries = [];
    for await (const entry of kv[method](key, options)) entries.push(rowOf(entry));
    return entries;
  } catch (error) {
    if (!/^Cannot increment|await each read$/.test(error.message) && error.name !== 'DatabaseClosedError') throw error;
    return error.name;
  }
}
