// The rules of a counter, which the store's `increment()` shares with that of a transaction.
import { warnOnce } from '../../base/warn-once.js';
import { expiryAfter, isCount } from './items.js';
import type { KvEntry } from './types.js';

/** @throws TypeError if the key has another value than a counter */
export function countOf(key: string, entry: KvEntry | undefined): number {
  const count = entry ? entry.value : 0;
  if (!isCount(count)) throw new TypeError(`Cannot increment the key '${key}': the value is not a safe integer`);
  return count;
}

export const overflowError = (key: string) =>
  new RangeError(`Cannot increment the key '${key}': the result is not a safe integer`);

/** `ttlMs` applies only to a new counter, so a rate limit without an expiry never ends. The warning omits the key, which may be private. */
export function warnIfPermanent({ expiresMs }: KvEntry, ttlMs: number | undefined): void {
  if (ttlMs && !expiresMs)
    warnOnce('increment() ignores ttlMs on a counter without an expiry. Reset it with delete(), and pass ttlMs to every write');
}

/** The expiry of a counter after an increment. */
export function counterExpiry(entry: KvEntry | undefined, ttlMs: number | undefined): number | undefined {
  if (!entry) return expiryAfter(ttlMs);
  warnIfPermanent(entry, ttlMs);
  return entry.expiresMs;
}
