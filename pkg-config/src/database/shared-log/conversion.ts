// A database before its first shared write. It is empty or has the single-writer layout, and is read without changing anything. The first
// write fences all single writers for good, and commits the whole state as the first checkpoint of the log.
import { checkReplica } from '../engine/replica-hooks.js';
import type { StoredFormat } from '../engine/stored-format.js';
import { hasSuccessor } from '../owner/deletion.js';
import { deletedError, Fencing } from '../owner/fencing.js';
import { type Found, recover, stateKeys } from '../owner/recovery.js';
import type { StorageAdapter } from '../storage/adapter.js';
import {
  deletedTerm,
  deletionKey,
  isTombstone,
  latestOf,
  pagePrefix,
  sharedMarkerKey,
  termKey,
  termOf,
  termPrefix,
} from '../storage/keys.js';
import { deleteKeys, getValue, storedKeys } from '../storage/values.js';
import type { Anchor } from './anchor.js';
import { PLACEHOLDER } from './keys.js';
import { HEADER } from './slots.js';

/** The owner in the key of the writer epoch that is never withdrawn. */
const FENCE_OWNER = 0xffff_ffff;

/** The state that an engine was loaded from. */
export interface SingleWriterState {
  /** Whether a writer that has claimed an epoch may still void its last group. */
  readonly isInDoubt: boolean;
  /** Whether the storage has nothing newer. */
  isCurrent(): Promise<boolean>;
}

export class Conversion {
  /** The storage without the marker, which makes a single writer reject the database. */
  readonly #unmarked: StorageAdapter;

  /** `knownKeys` were there before the encryption key was read. Without them, the first load defines them. */
  constructor(
    /** Replaced with the wasm instance. */
    public format: StoredFormat,
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly anchor: Anchor,
    private knownKeys: ReadonlySet<string> | undefined,
  ) {
    this.#unmarked = {
      get: (key) => storage.get(key),
      put: (key, value) => storage.put(key, value),
      delete: (key) => storage.delete(key),
      batch: (operations) => storage.batch(operations),
      list: async (prefix) => (await storedKeys(storage, database, prefix)).filter((key) => key !== sharedMarkerKey(database)),
    };
  }

  /** Whether an earlier database of this name was deleted. Valid after a load. */
  get followsDeletion(): boolean {
    return this.deletedTerm >= 0;
  }

  /** The epoch of that database's tombstone, or -1. */
  get deletedTerm(): number {
    return deletedTerm(this.database, [...this.knownKeys!]);
  }

  /** @throws StorageError `taken` if the database was deleted since it was opened */
  async load(
    options: () => unknown,
    reading: Parameters<typeof recover>[4],
  ): Promise<Pick<Found, 'engine' | 'refused'> & { state: SingleWriterState }> {
    const { format, database } = this;
    const found = await recover(format, this.#unmarked, database, options, reading);
    checkReplica(found.engine);
    this.knownKeys ??= found.keys;
    if ([...found.keys].some((key) => isTombstone(key) && !this.knownKeys!.has(key))) {
      found.engine?.free();
      throw deletedError(database);
    }
    const fencing = new Fencing(format, this.#unmarked, database, found);
    const isCurrent = () =>
      fencing.verify().then(
        () => true,
        (error) => (error.reason === 'taken' ? false : Promise.reject(error)),
      );
    return { ...found, state: { isInDoubt: found.term > found.writtenTerm && found.group > 0, isCurrent } };
  }

  /**
   * After this, no single writer acknowledges a write. The epoch fences the present owner, and the marker keeps others from claiming one.
   * The first epoch also keeps that owner from deleting the marker as garbage.
   */
  async fence(): Promise<void> {
    await this.#claimEpoch();
    await this.mark();
    await this.#claimEpoch();
  }

  mark(): Promise<void> {
    return this.storage.put(sharedMarkerKey(this.database), HEADER);
  }

  /** For a converted database, whose marker may be lost, or removed by a late request of its predecessor's deletion. */
  async restoreMarker(plain: StorageAdapter): Promise<void> {
    const { database } = this;
    if ((await getValue(plain, sharedMarkerKey(database))) !== undefined) return;
    const terms = await storedKeys(plain, database, termPrefix(database));
    if (hasSuccessor(database, terms) || !terms.some(isTombstone)) await this.mark();
  }

  async #claimEpoch(): Promise<void> {
    const { storage, database } = this;
    const keys = await storedKeys(storage, database, termPrefix(database));
    // An epoch above the tombstone would pass for that of a new database.
    if (deletedTerm(database, keys) > this.deletedTerm) throw deletedError(database);
    const latest = latestOf(keys.map((key) => termOf(database, key)));
    const isFenced = keys.every((key) => termOf(database, key) < latest || key === termKey(database, latest, FENCE_OWNER));
    if (latest === 0 || !isFenced) await storage.put(termKey(database, latest + 1, FENCE_OWNER), PLACEHOLDER);
  }

  /** Deletes the roots, the journal and the pages of the single-writer layout. Its segments are in the catalog of the first checkpoint. */
  async deleteLayout(guarded: StorageAdapter): Promise<void> {
    const { format, database } = this;
    const storage = this.#unmarked;
    const older = [pagePrefix(database), format.chunkPrefix(database)].map((prefix) => storedKeys(storage, database, prefix));
    const listed = await Promise.all([stateKeys(format, storage, database), ...older]);
    const keys = listed.flat().filter((key) => key !== deletionKey(database));
    // If this database was deleted meanwhile, they may be those of a successor that is not converted.
    if (keys.length > 0 && (await this.anchor.lastSlotKey()) !== undefined) await deleteKeys(guarded, keys);
  }
}
