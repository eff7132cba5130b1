// The rules of a counter, which the store's `increment()` shares with that of a transaction.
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

/** The expiry of a counter after an increment. It is never extended, so a window is fixed, and never missing, so a rate limit ends. */
export const counterExpiry = (entry: KvEntry | undefined, ttlMs: number | undefined) => entry?.expiresMs ?? expiryAfter(ttlMs);
