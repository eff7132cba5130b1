// Splits and joins values for storages with a size limit, and validates the results of third-party adapters.
import { joined } from '../../base/bytes.js';
import { binaryBytes } from '../../base/codec/binary.js';
import type { StorageAdapter, StorageReader } from './adapter.js';
import { DELETED_TOGETHER, isKeyOf, partKey } from './keys.js';

/** The part size for a storage without a limit. It is bounded because each part is in memory twice while it is written. */
export const UNBOUNDED_VALUE_BYTES = 8 * 1024 * 1024;

export const deferredPut = Symbol('deferredPut');
export const directAppends = Symbol('directAppends');
/** Registered, because encryption is a bundle of its own. */
export const keepsValue = Symbol.for('snowglobe.keepsValue');

/** Appends that may finish synchronously. */
export interface DirectAppends {
  /** Whether a small append would probably do so now. */
  isReady(): boolean;
  /** Like the storage's `append`, but returns undefined if it has finished. */
  append(key: string, bytes: Uint8Array): Promise<void> | undefined;
  /** Set if the storage has no reference to the bytes of any write that has succeeded. */
  readonly releasesBytes?: boolean;
}

/** An adapter with members that only built-in adapters have. */
export interface JournalStorage extends StorageAdapter {
  /** If set, a longer journal value is divided into parts of this size, which one batch stores. */
  readonly journalPartBytes?: number;
  /** Like `put`, but a power failure may undo it until the next `put` or `batch` takes effect. */
  [deferredPut]?(key: string, value: Uint8Array): Promise<void>;
  readonly [directAppends]?: DirectAppends | undefined;
  /** Whether garbage collection must leave a journal value of an earlier owner. It never fails. */
  [keepsValue]?(key: string): Promise<boolean>;
}

/** A custom adapter may be a proxy that has a value for every key. */
export const directAppendsOf = (storage: JournalStorage): DirectAppends | undefined =>
  directAppends in storage ? storage[directAppends] : undefined;

/** Stores a value that only counts once a later `put` refers to it. */
export const putDeferred = (storage: JournalStorage, key: string, value: Uint8Array): Promise<void> =>
  deferredPut in storage ? storage[deferredPut]!(key, value) : storage.put(key, value);

/** Stores a value, in parts if it is long. The first part is written last, so its presence implies that all parts are stored. */
export async function putWhole(storage: StorageAdapter, key: string, value: Uint8Array): Promise<void> {
  for (const part of partsOf(storage, key, value).reverse()) await storage.put(part.key, part.value);
}

/** Splits a value into parts within the storage's size limit. */
export function partsOf(
  storage: StorageAdapter,
  key: string,
  value: Uint8Array,
  bytesMax = storage.maxValueBytes ?? UNBOUNDED_VALUE_BYTES,
): { key: string; value: Uint8Array }[] {
  if (value.length <= bytesMax) return [{ key, value }];
  return Array.from({ length: Math.ceil(value.length / bytesMax) }, (_, part) => ({
    key: partKey(key, part),
    value: value.subarray(part * bytesMax, (part + 1) * bytesMax),
  }));
}

/** Reads a value of `bytes` bytes from its parts. Returns undefined if a part is missing. */
export async function getWhole(
  storage: Pick<StorageAdapter, 'get'>,
  key: string,
  bytes: number,
): Promise<Uint8Array | undefined> {
  const parts: Uint8Array[] = [];
  for (let length = 0; length < bytes || parts.length === 0; length += parts.at(-1)!.length) {
    const part = await getValue(storage, partKey(key, parts.length));
    if (part === undefined || (part.length === 0 && bytes > 0)) return undefined;
    parts.push(part);
  }
  return joined(parts);
}

/** Reads one stored value. Third-party adapters may return null for a missing key, or another binary type. */
export async function getValue(storage: Pick<StorageAdapter, 'get'>, key: string): Promise<Uint8Array | undefined> {
  return storedBytes(await storage.get(key), 'get', key);
}

/** Reads part of a stored value, as `StorageAdapter.getRange` does. */
export type RangeReader = (key: string, offset: number, length: number) => Promise<Uint8Array | undefined>;

/**
 * The storage's `getRange`, bound and with its result validated like that of `get`, or undefined if it must not be used.
 *
 * An adapter may have an unrelated method of that name, as lmdb does, so it has to opt in. A subclass or proxy of a built-in adapter
 * inherits the opt-in. If it overrides only `get`, for example to decompress values, the inherited `getRange` would bypass it.
 */
export function rangeReader(storage: StorageReader): RangeReader | undefined {
  if (storage.supportsGetRange !== true || typeof storage.getRange !== 'function') return undefined;
  let owner: StorageReader | null = storage;
  while (owner !== null && !Object.hasOwn(owner, 'getRange')) owner = Object.getPrototypeOf(owner);
  if (owner?.get !== storage.get) return undefined;
  return async (key, offset, length) => storedBytes(await storage.getRange!(key, offset, length), 'getRange', key);
}

function storedBytes(value: unknown, method: string, key: string): Uint8Array | undefined {
  if (value === undefined || value === null) return undefined;
  const bytes = typeof value === 'object' ? binaryBytes(value) : undefined;
  if (bytes === undefined)
    throw new TypeError(`the storage's ${method}() returned a value of type ${typeof value} for ${key}; expected bytes`);
  return bytes;
}

/** Deletes keys in order, in batches that every storage accepts. */
export async function deleteKeys(storage: StorageAdapter, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += DELETED_TOGETHER) {
    await storage.batch(keys.slice(at, at + DELETED_TOGETHER).map((key) => ({ key })));
  }
}

/** Lists a database's keys that begin with `prefix`, sorted. Others may too, such as those of a database named `NAME/journal`. */
export async function storedKeys(storage: StorageReader, database: string, prefix: string): Promise<string[]> {
  const keys: unknown = await storage.list(prefix);
  if (!Array.isArray(keys))
    throw new TypeError(`the storage's list() returned a value of type ${typeof keys}; expected an array of keys`);
  return (keys as string[]).filter((key) => key.startsWith(prefix) && isKeyOf(database, key)).sort();
}
