// What the adapters for R2, S3 and PostgreSQL have in common. They encode keys alike, so the first two can open the same R2 bucket.

import { backoffMs } from '../../base/backoff.js';
import { delay } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { hex } from '../../database/storage/keys.js';

/** The limit of R2 and S3. It also fits an index entry of PostgreSQL. */
const NAME_BYTES_MAX = 1_024;
/** A Worker can have six connections open. */
const CONCURRENT_CALLS = 6;
const ATTEMPTS_MAX = 4;
const BACKOFF_MS = { first: 200, max: 800 };

/**
 * The object's name for a key. Everything that URLs, signatures or file-backed stores treat specially is written as `~` and four hexadecimal
 * digits. The name of a prefix is a prefix of the name.
 */
export function objectName(key: string): string {
  const isPlain = (unit: string, at: number): boolean => './'.includes(unit) && at > 0 && key[at - 1] !== '/';
  const name = key.replace(/[^\w-]/g, (unit, at) => (isPlain(unit, at) ? unit : `~${hex(unit.charCodeAt(0), 4)}`));
  if (name.length <= NAME_BYTES_MAX) return name;
  const sentence = `the database name is too long: it produces an object name of ${name.length} bytes, and the limit is ${NAME_BYTES_MAX}`;
  throw new StorageError('failed', sentence);
}

/** A binding or a `fetch`, and the place that is reached through it. */
type Identity = readonly [client: object, place: string];

const identities = new WeakMap<StorageAdapter, Identity>();

export function setStoreIdentity(adapter: StorageAdapter, identity: Identity): void {
  identities.set(adapter, identity);
}

/** Adapters with equal identities are interchangeable. One whose methods were replaced may have other data, such as that of a tenant. */
export function storeIdentity(adapter: StorageAdapter): Identity {
  const isModified = Object.values(adapter).some((member) => typeof member === 'function');
  return (isModified ? undefined : identities.get(adapter)) ?? [adapter, ''];
}

/** The keys of listed objects, sorted. */
export const keysOf = (names: readonly string[]): string[] =>
  names.map((name) => name.replace(/~([0-9a-f]{4})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 16)))).sort();

/**
 * Retries a call, with backoff, while `isTransient` accepts its error. A retried conditional write may be rejected because of its own first
 * attempt, so its callers read the value to learn who wrote it.
 */
export async function withRetries<Result>(
  call: () => Promise<Result>,
  isTransient: (error: unknown) => boolean,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !isTransient(error)) throw error;
      await delay(backoffMs(BACKOFF_MS, attempt - 1) * (0.75 + Math.random() / 2));
    }
  }
}

/** Object stores have no atomic batch. A shared database needs none. */
export async function applyEach(storage: StorageAdapter, operations: readonly StorageOperation[]): Promise<void> {
  if (operations.some(({ value }) => value !== undefined && !ArrayBuffer.isView(value))) {
    throw new TypeError('batch() expects values of type Uint8Array');
  }
  const apply = ({ key, value }: StorageOperation) => (value === undefined ? storage.delete(key) : storage.put(key, value));
  for (let at = 0; at < operations.length; at += CONCURRENT_CALLS) {
    await Promise.all(operations.slice(at, at + CONCURRENT_CALLS).map(apply));
  }
}
