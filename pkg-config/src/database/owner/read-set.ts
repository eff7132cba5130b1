// Optimistic concurrency control for a reader without a lock. It records the roots, the journal and the data key as they are first read,
// and validates them afterwards. All other values are covered by the root's chain of checksums.
import type { StorageReader } from '../storage/adapter.js';
import { allSegmentsPrefix, cipherKey, closeMarker, journalPrefix } from '../storage/keys.js';
import { getValue, rangeReader, storedKeys } from '../storage/values.js';

type Value = Uint8Array | undefined;

const CONCURRENT_READS = 16;

const isEqual = (before: Value, now: Value): boolean =>
  before?.length === now?.length && (before === undefined || before.every((byte, at) => byte === now![at]));

/** Appends may overwrite the zeros of a preallocated file, which are removed when it is closed. */
function usedLength(value: Uint8Array): number {
  let end = value.length;
  while (value[end - 1] === 0) end -= 1;
  return end;
}

function isExtended(before: Value, now: Value): boolean {
  if (before === undefined || now === undefined) return false;
  const end = usedLength(before);
  return isEqual(before.subarray(0, end), now.subarray(0, end));
}

/** A writer that closes changes no data. */
const withoutMarkers = (keys: readonly string[]): string => keys.filter((key) => closeMarker(key) === undefined).join();

export class ReadSet implements StorageReader {
  readonly isExclusive: boolean;
  readonly supportsGetRange: boolean;
  readonly #journalPrefix: string;
  readonly #values = new Map<string, Value>();
  readonly #listings = new Map<string, string[]>();

  constructor(
    private readonly storage: StorageReader,
    private readonly database: string,
    private readonly rootPrefix: string,
  ) {
    this.isExclusive = storage.isExclusive === true;
    this.supportsGetRange = rangeReader(storage) !== undefined;
    this.#journalPrefix = journalPrefix(database);
  }

  get(key: string): Promise<Value> {
    return this.#recorded(this.#values, key, () => getValue(this.storage, key));
  }

  getRange(key: string, offset: number, length: number): Promise<Value> {
    return this.storage.getRange!(key, offset, length);
  }

  list(prefix: string): Promise<string[]> {
    return this.#recorded(this.#listings, prefix, () => storedKeys(this.storage, this.database, prefix));
  }

  /** Whether the values that were read form one state. A root is deleted before the journal after it, so it is checked last. */
  async isConsistent(root: string | undefined): Promise<boolean> {
    if (!(await this.#valuesMatch(this.#journalPrefix, isExtended))) return false;
    return root === undefined ? this.hasSameRoots() : this.#valuesMatch(root, isEqual);
  }

  /** Whether there has been no checkpoint and no deletion. */
  async hasSameRoots(): Promise<boolean> {
    return (await this.#valuesMatch(this.rootPrefix, isEqual)) && this.#listingMatches(this.rootPrefix, withoutMarkers);
  }

  /** Whether there has been no write that could explain a failed recovery. */
  async isUnchanged(): Promise<boolean> {
    if (!(await this.#valuesMatch('', isEqual))) return false;
    for (const prefix of this.#listings.keys()) if (!(await this.#listingMatches(prefix))) return false;
    return true;
  }

  /** Frees what {@link hasSameRoots} does not need, and returns its size in bytes. */
  dropJournal(): number {
    let bytes = 0;
    for (const [key, value] of this.#values) {
      if (!key.startsWith(this.#journalPrefix)) continue;
      if (value !== undefined) bytes += usedLength(value);
      this.#values.delete(key);
    }
    return bytes;
  }

  async #recorded<Result>(results: Map<string, Result>, key: string, read: () => Promise<Result>): Promise<Result> {
    const isState = key.startsWith(this.rootPrefix) || key.startsWith(this.#journalPrefix);
    // Without a root, recovery lists the segments.
    if (!isState && key !== cipherKey(this.database) && key !== allSegmentsPrefix(this.database)) return read();
    if (!results.has(key)) results.set(key, await read());
    return results.get(key) as Result;
  }

  async #valuesMatch(prefix: string, matches: (before: Value, now: Value) => boolean): Promise<boolean> {
    const values = [...this.#values].filter(([key]) => key.startsWith(prefix));
    while (values.length > 0) {
      const checks = values
        .splice(0, CONCURRENT_READS)
        .map(async ([key, before]) => matches(before, await getValue(this.storage, key)));
      if ((await Promise.all(checks)).includes(false)) return false;
    }
    return true;
  }

  async #listingMatches(prefix: string, stateOf: (keys: string[]) => string = String): Promise<boolean> {
    return stateOf(await this.list(prefix)) === stateOf(await storedKeys(this.storage, this.database, prefix));
  }
}
