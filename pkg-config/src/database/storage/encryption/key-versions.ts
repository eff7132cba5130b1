// Versions of the wrapped data key, in a storage without a lock. There, a late request of a deletion or a rotation can remove or replace
// `{database}/key`. No two versions have the same name, and the newest overrides that value, which earlier releases still read.
//
// A version is named after a ballot, and after the tombstone that its database follows. Earlier releases take it for a ballot, so their
// rotations and deletions remove it.
import type { StorageAdapter } from '../adapter.js';
import { allKeyVersionsPrefix, ballotKey, ballotPrefix, isKeyVersion, keyVersionOf, keyVersionPrefix } from '../keys.js';
import { getValue, storedKeys } from '../values.js';
import { Ballots, isProposal } from './ballots.js';
import { WRAPPED_BYTES } from './wrapped-key.js';

export interface KeyVersion {
  readonly name: string;
  readonly wrapped: Uint8Array;
  /** The storage keys that it supersedes. They may hold a data key that a former master key unwraps. */
  readonly garbage: readonly string[];
}

export class KeyVersions {
  readonly #prefix: string;
  readonly #ballots: Ballots;

  constructor(
    private readonly storage: StorageAdapter,
    private readonly database: string,
    deletedTerm: number,
  ) {
    this.#prefix = keyVersionPrefix(database, deletedTerm);
    this.#ballots = new Ballots(storage, database, this.#prefix);
  }

  async newest(): Promise<KeyVersion | undefined> {
    const { database, storage } = this;
    const isOwn = (key: string): boolean => key.startsWith(this.#prefix);
    const unreadable = new Set<string>();
    for (;;) {
      const keys = await storedKeys(storage, database, ballotPrefix(database));
      const name = keys.filter((key) => isOwn(key) && isKeyVersion(key) && !unreadable.has(key)).at(-1);
      if (name === undefined) return undefined;
      const wrapped = await getValue(storage, name);
      // Higher ballots stay, because their versions may still arrive. So do the versions of a later database.
      const isLive = (key: string): boolean => key >= name && key.startsWith(allKeyVersionsPrefix(database));
      const garbage = keys.filter((key) => !isLive(key) || (isOwn(key) && isProposal(key)));
      if (wrapped?.length === WRAPPED_BYTES) return { name, wrapped, garbage };
      // It is torn, or a rotation has replaced it since the listing.
      unreadable.add(name);
    }
  }

  /** Resolves when there is a version: `wrapped`, or that of another process. */
  storeFirst(wrapped: Uint8Array): Promise<void> {
    const exists = async () => (await this.newest()) !== undefined;
    return this.#ballots.agree(keyVersionOf(ballotKey(this.#prefix, 0, 0)), wrapped, exists);
  }

  /** Returns the name of the new version. Its ballot is stored first, so that the next rotation outranks it even if it is still in flight. */
  async add(wrapped: Uint8Array): Promise<string> {
    const name = keyVersionOf(await this.#ballots.start());
    await this.storage.put(name, wrapped);
    return name;
  }
}
