// Fencing for storages without a lock. Each owner writes in a term of its own, and acknowledges nothing unless its term is still the latest.
import { delay } from '../../base/host-timers.js';
import { SharedCheck } from '../../base/shared-check.js';
import { StorageError } from '../../base/storage-error.js';
import type { StoredFormat } from '../engine/stored-format.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { closeMarker, groupPrefix, isTombstone, latestOf, termKey, termOf, termPrefix } from '../storage/keys.js';
import { storedKeys } from '../storage/values.js';
import { claimValue } from './claims.js';
import { type Found, stateKeys } from './recovery.js';

/** How often another term is drawn because another process has drawn the same. */
const DRAWS_MAX = 20;
/** The number that distinguishes two owners is drawn out of so many. */
const OWNERS = 2 ** 32;
/** How often, and at which interval, an owner polls whether a later one has withdrawn. */
const POLLS_MAX = 20;
const POLL_MS = 50;

/** What an owner has found in the storage when it opened the database. */
export type Opened = Omit<Found, 'engine'>;

export const deletedError = (database: string): StorageError =>
  new StorageError('taken', `another process has deleted the database "${database}" since this one opened it`);

/** One process's ownership of a stored database. */
export class Fencing {
  /** The term of this owner; without a lock, undefined until its first write. */
  term: number | undefined;
  /** Whether another process can write to the storage. */
  readonly isNeeded: boolean;
  /** The key that announces the term, in a storage without a lock. */
  #termKey: string | undefined;
  readonly #checks = new SharedCheck(() => this.#check());

  constructor(
    private readonly format: StoredFormat,
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly opened: Opened,
  ) {
    this.isNeeded = storage.isExclusive !== true;
    if (!this.isNeeded) this.term = opened.term + 1;
  }

  get claimKey(): string | undefined {
    return this.#termKey;
  }

  /**
   * The term whose data this owner continues, if there are others between the two. Their owners had written nothing when this one claimed its
   * term, so whatever arrives from them later was not acknowledged, and is void.
   */
  get predecessor(): number | undefined {
    const { writtenTerm } = this.opened;
    return this.isNeeded && this.term! > writtenTerm + 1 ? writtenTerm : undefined;
  }

  /**
   * Claims a term. Returns the keys of earlier ones, which are to be deleted because every check lists them.
   *
   * @throws StorageError `taken` if another process has written since the database was opened here
   */
  async claim(): Promise<string[]> {
    this.#rejectNew(await this.#stateKeys());
    const key = await this.#draw();
    try {
      // An owner that wrote before this one had its term is found now. One that writes later finds this term.
      this.#rejectNew(await this.#stateKeys());
      const keys = await this.#rejectLater(key);
      this.#termKey = key;
      this.term = termOf(this.database, key);
      return keys.filter((other) => other !== key);
    } catch (error) {
      // The other owner is waiting for this.
      await this.storage.delete(key);
      throw error;
    }
  }

  /** Stores the key of an unused term: of two processes that draw the same, at least one sees the other's key, and draws again. */
  async #draw(): Promise<string> {
    let latest = this.opened.term;
    for (let draw = 0; draw < DRAWS_MAX; draw += 1) {
      const term = latest + 1 + Math.floor(Math.random() * 2 ** draw);
      const own = termKey(this.database, term, Math.floor(Math.random() * OWNERS));
      await this.storage.put(own, claimValue(this.opened));
      const keys = await this.#termKeys().catch(async (error) => {
        if ((error as Partial<StorageError>).reason === 'taken') await this.storage.delete(own);
        throw error;
      });
      const others = keys.filter((key) => key !== own).map((key) => termOf(this.database, key));
      if (!others.includes(term)) return own;
      await this.storage.delete(own);
      latest = latestOf(others);
    }
    throw this.#taken();
  }

  /** To be called after each write, before it is acknowledged. @throws StorageError `taken` if there is a later owner */
  async refuseIfOvertaken(): Promise<void> {
    if (this.isNeeded) await this.#rejectLater(this.#termKey!);
  }

  /**
   * Resolves if no other process had acknowledged a write that this one lacks at the time of the call. It writes nothing. Concurrent calls
   * share a check, but only one that starts after them.
   *
   * @throws StorageError `taken`
   */
  verify(): Promise<void> {
    return this.#checks.run();
  }

  async #check(): Promise<void> {
    if (this.term === undefined) {
      const keys = await this.#keysOfNextWrite();
      // Otherwise this process has claimed a term meanwhile, and the new keys may be its own.
      if (this.term === undefined) return this.#rejectNew(keys);
    }
    await this.refuseIfOvertaken();
  }

  /** Keys among which any write since the opening would be. Listing the whole journal costs as much as reading it in some storages. */
  async #keysOfNextWrite(): Promise<string[]> {
    const { database, format, opened, storage } = this;
    const next = groupPrefix(database, opened.writtenTerm, opened.group + 1);
    const [terms, values] = await Promise.all([this.#termKeys(), storedKeys(storage, database, next)]);
    if (terms.some((key) => termOf(database, key) > opened.writtenTerm)) return this.#stateKeys();
    // Listed last: a journal value is deleted only after a root has replaced it.
    return [...values, ...(await storedKeys(storage, database, format.manifestPrefix(database)))];
  }

  #rejectNew(keys: readonly string[]): void {
    // The previous owner may close after this process has read its last write.
    if (keys.some((key) => !this.opened.keys.has(key) && closeMarker(key) === undefined)) throw this.#taken();
  }

  /** Returns the keys of all terms, once `own` is the latest. */
  async #rejectLater(own: string): Promise<string[]> {
    const term = termOf(this.database, own);
    for (let poll = 1; ; poll += 1) {
      const keys = await this.#termKeys();
      if (!keys.includes(own)) throw this.#taken();
      if (keys.every((key) => termOf(this.database, key) <= term)) return keys;
      if (poll === POLLS_MAX) throw this.#taken();
      // The later owner withdraws if it finds what was written here.
      await delay(POLL_MS);
    }
  }

  /** @throws StorageError `taken` if the database was deleted since it was opened here */
  async #termKeys(): Promise<string[]> {
    const keys = await storedKeys(this.storage, this.database, termPrefix(this.database));
    if (keys.some((key) => isTombstone(key) && !this.opened.keys.has(key))) {
      throw deletedError(this.database);
    }
    return keys.filter((key) => !isTombstone(key));
  }

  #stateKeys(): Promise<string[]> {
    return stateKeys(this.format, this.storage, this.database);
  }

  #taken(): StorageError {
    return new StorageError(
      'taken',
      `another process has written to the database "${this.database}" since this one opened it. Reopen it to continue from the persisted state`,
    );
  }
}
