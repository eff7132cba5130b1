// The transactions of the model of `snowglobe/kv`. Each is a list of steps, and its result has all that it has read.

import { isDeepStrictEqual } from 'node:util';

/** The first is the shape of a write skew. */
const SHAPES = [
  'entry set',
  'entry set',
  'entry entry set set',
  'entry entry',
  'entry entry throw',
  'set entry throw',
  'set set',
  'increment increment entry',
];
const METHODS = ['entry', 'entry', 'set', 'delete', 'increment'];

/** The conflicts that a run must reach. */
export const CONFLICTS = ['only read', 'absent', 'recreated', 'of a reader', 'of a discarded error'];

/** perform.mjs stores such an object as a large value. */
const someLarge = (count) => (count % 7 === 0 ? { $n: count % 99 } : count);

export function randomTransaction({ pick, below }, keys, hourMs) {
  const methods = below(2) === 0 ? pick(SHAPES).split(' ') : Array.from({ length: 1 + below(5) }, () => pick(METHODS));
  const ttl = () => pick([{}, {}, { ttlMs: hourMs / 2 }, { ttlMs: 2.5 * hourMs }]);
  const steps = methods.map((method) => ({
    method,
    // In microtasks.
    pause: pick([0, 0, 3, 30]),
    ...(method !== 'throw' && { key: pick(keys) }),
    ...(method === 'set' && { value: someLarge(100 + below(1_000)), options: ttl() }),
    ...(method === 'increment' && { options: { ...ttl(), by: pick([1, 0, -3, 7]) }, isAwaited: below(2) === 0 }),
  }));
  return { method: 'transaction', steps };
}

/** Returns the result of an increment, or the name of its error, and the next entry. */
export function applyIncrement(entry, by, expiry) {
  const count = entry?.value ?? 0;
  if (!Number.isInteger(count)) return ['TypeError', entry];
  if (!Number.isSafeInteger(count + by)) return ['RangeError', entry];
  return [count + by, { value: count + by, expiry: entry?.expiry ?? expiry, isNew: true }];
}

/** The entries after a transaction that runs alone, or undefined if it would have another result. Without a result, any is accepted. */
export function applyTransaction(before, steps, result, aheadMs) {
  const entries = { ...before };
  const reads = result?.attempts.at(-1).values();
  const sums = result?.sums.values();
  for (const { method, key, value, options, isAwaited } of steps) {
    const expiry = options?.ttlMs && aheadMs + options.ttlMs;
    if (method === 'throw') return result?.hasThrown === false ? undefined : before;
    if (method === 'set') entries[key] = { value, expiry, isNew: true };
    else if (method === 'delete') entries[key] = undefined;
    else if (method === 'increment') {
      const [sum, next] = applyIncrement(entries[key], options.by, expiry);
      // Without `await`, the function continues, and another error can come first.
      if (typeof sum === 'string') return !result || result.failure || result.hasThrown ? before : undefined;
      if (sums && isAwaited && sums.next().value !== sum) return undefined;
      entries[key] = next;
    } else if (reads) {
      const [seen, entry] = [reads.next().value, entries[key]];
      if (!isDeepStrictEqual(seen, entry ? [entry.value, entry.version ?? seen?.[1]] : null)) return undefined;
      // This also checks the future version of an own write.
      if (entry) entries[key] = { ...entry, version: seen[1] };
    }
  }
  return result?.failure ? undefined : entries;
}

/** The kinds of conflict that have made a transaction run again, from the differences between its first and last attempts. */
export function conflictsOf(steps, { attempts, hasThrown }) {
  const isWritten = (key, among) => among.some((step) => step.key === key && step.method !== 'entry');
  const reads = steps.filter(({ method }) => method === 'entry');
  return reads.flatMap((read, at) => {
    const [first, last] = [attempts[0][at], attempts.at(-1)[at]];
    // A failed increment has ended that attempt earlier.
    if (first === undefined || last === undefined) return [];
    if (isWritten(read.key, steps.slice(0, steps.indexOf(read))) || isDeepStrictEqual(first, last)) return [];
    const isReader = reads.length === steps.length;
    const holds = {
      'only read': !isReader && !hasThrown && !isWritten(read.key, steps),
      absent: first === null,
      recreated: first !== null && isDeepStrictEqual(first[0], last?.[0]),
      'of a reader': isReader,
      'of a discarded error': hasThrown,
    };
    return CONFLICTS.filter((name) => holds[name]);
  });
}
