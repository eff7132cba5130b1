// Creates, finds and rotates the wrapped data key of a database. See "The data key" in docs/internals/storage-format.md.

import { KEY_BYTES, randomBytes } from '../../../base/cipher.js';
import { StorageError } from '../../../base/storage-error.js';
import type { StorageAdapter } from '../adapter.js';
import { ballotPrefix, cipherKey, deletedTerm, nextCipherKey, partKey, termPrefix } from '../keys.js';
import { deleteKeys, getValue, storedKeys } from '../values.js';
import { Ballots } from './ballots.js';
import { isEncrypted } from './header.js';
import { type KeyVersion, KeyVersions } from './key-versions.js';
import {
  correctKey,
  type DataKey,
  type MasterKey,
  type UnwrappedKey,
  unwrapKey,
  unwrapWithAny,
  WRAPPED_BYTES,
  wrapKey,
} from './wrapped-key.js';

/** The metadata of a stored database that is readable without its data key. */
export interface Survey {
  /** The writer epoch of the latest tombstone, or -1. */
  readonly deletedTerm: number;
  /** Names values that show whether the database is encrypted. There are none if it is empty. */
  sampleKeys(): Promise<readonly string[]>;
}

type Reader = Pick<StorageAdapter, 'get'>;

/**
 * The data key of a database in a storage with a lock; undefined if it has none.
 *
 * @throws StorageError `key` if no master key unwraps it
 */
export async function databaseKey(
  storage: Reader,
  database: string,
  masterKeys: readonly MasterKey[],
): Promise<UnwrappedKey | undefined> {
  const wrapped = await getValue(storage, cipherKey(database));
  return wrapped && unlock(database, masterKeys, wrapped, () => getValue(storage, nextCipherKey(database)));
}

async function unlock(
  database: string,
  masterKeys: readonly MasterKey[],
  wrapped: Uint8Array,
  readPrepared: () => Promise<Uint8Array | undefined>,
): Promise<UnwrappedKey> {
  const key = (await unwrapWithAny(wrapped, masterKeys)) ?? (await unwrapWithAny(await readPrepared(), masterKeys));
  if (key !== undefined) return key;
  // Other damage cannot be told from a wrong master key.
  if (wrapped.length < WRAPPED_BYTES || (await correctKey(wrapped, masterKeys)))
    throw new StorageError('damaged', `the data key of the database "${database}" is damaged`);
  throw new StorageError('key', `the database "${database}" is encrypted with a different key. Nothing was changed`);
}

export class KeyStore {
  readonly #name: string;
  /** Undefined in a storage with a lock, which has no late requests. */
  readonly #versions: KeyVersions | undefined;
  readonly #ballots: Ballots;
  /** The newest version, when it was last read. */
  #version: KeyVersion | undefined;

  constructor(
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly survey: Survey,
  ) {
    this.#name = cipherKey(database);
    this.#versions = storage.isExclusive === true ? undefined : new KeyVersions(storage, database, survey.deletedTerm);
    this.#ballots = new Ballots(storage, database, ballotPrefix(database));
  }

  /**
   * Returns the data key, and creates it with the first master key if the database is not encrypted yet.
   *
   * @throws StorageError `key` if all master keys are wrong, or the data key is missing
   */
  async open(masterKeys: readonly MasterKey[]): Promise<UnwrappedKey> {
    const found = await this.#read(masterKeys);
    if (found !== undefined && !this.#needsVersion) return found;
    const sample = await this.survey.sampleKeys();
    // Another process may have stored the data key and some data meanwhile.
    if (await this.#isAnyEncrypted(sample)) return (await this.#read(masterKeys)) ?? Promise.reject(this.#missing());
    const isWhole = sample.length === 0;
    const key = found ?? (await this.#create({ key: randomBytes(KEY_BYTES), isWhole }, masterKeys));
    if (!this.#needsVersion) return key;
    // Late requests of the deleted database may have shown each process another data key.
    await this.#versions!.storeFirst(await wrapKey({ ...key, isWhole: key.isWhole && isWhole }, masterKeys[0]!));
    return this.#readBack(masterKeys);
  }

  /** Lets a second master key unwrap the data key, until {@link commit}. */
  async prepare(key: DataKey, masterKey: MasterKey): Promise<void> {
    await this.storage.put(this.#preparedName, await wrapKey(key, masterKey));
  }

  async hasPrepared(): Promise<boolean> {
    return (await getValue(this.storage, this.#preparedName)) !== undefined;
  }

  /**
   * Makes this the only master key that unwraps the data key.
   *
   * @throws StorageError `busy` if another rotation has overtaken this one; `taken` if the database was deleted
   */
  async commit(key: DataKey, masterKey: MasterKey): Promise<UnwrappedKey> {
    const { database, storage } = this;
    const wrapped = await wrapKey(key, masterKey);
    if (this.#versions === undefined) {
      // The database may have been copied from a storage without a lock.
      await deleteKeys(storage, await storedKeys(storage, database, ballotPrefix(database)));
      await storage.put(this.#name, wrapped);
    } else await this.#addVersion(this.#versions, wrapped, masterKey);
    if ((await getValue(storage, nextCipherKey(database))) !== undefined) await storage.delete(nextCipherKey(database));
    return { ...key, wrapped, masterKey };
  }

  /** No late request can change the data key of a name's first database before its first rotation. */
  get #needsVersion(): boolean {
    return this.survey.deletedTerm >= 0 && this.#version === undefined;
  }

  /** After a deletion, `next-key` may hold the data key of the deleted database. */
  get #preparedName(): string {
    return this.survey.deletedTerm >= 0 && this.#version ? partKey(this.#version.name, 1) : nextCipherKey(this.database);
  }

  async #read(masterKeys: readonly MasterKey[]): Promise<UnwrappedKey | undefined> {
    // A rotation writes them in the opposite order, so the version is never the older one.
    const unversioned = await getValue(this.storage, this.#name);
    this.#version = await this.#versions?.newest();
    const wrapped = this.#version?.wrapped ?? unversioned;
    const key = wrapped && (await unlock(this.database, masterKeys, wrapped, () => getValue(this.storage, this.#preparedName)));
    // A storage that is full or read-only still opens. The next opening retries the repair.
    if (this.#version !== undefined) await this.#publish(this.#version, unversioned).catch(() => {});
    return key;
  }

  async #readBack(masterKeys: readonly MasterKey[]): Promise<UnwrappedKey> {
    const key = await this.#read(masterKeys);
    if (key === undefined) throw new StorageError('failed', `the storage did not persist the value "${this.#name}"`);
    return key;
  }

  /** Returns the stored key, which may be that of another process. */
  async #create(key: DataKey, masterKeys: readonly MasterKey[]): Promise<UnwrappedKey> {
    const wrapped = await wrapKey(key, masterKeys[0]!);
    if (this.#versions === undefined) await this.storage.put(this.#name, wrapped);
    else {
      await this.#ballots.agree(this.#name, wrapped, async () => (await getValue(this.storage, this.#name)) !== undefined);
      await this.#ballots.clear();
    }
    return this.#readBack(masterKeys);
  }

  async #addVersion(versions: KeyVersions, wrapped: Uint8Array, masterKey: MasterKey): Promise<void> {
    const { database, storage } = this;
    const name = await versions.add(wrapped);
    if (deletedTerm(database, await storedKeys(storage, database, termPrefix(database))) > this.survey.deletedTerm) {
      await storage.delete(name);
      throw new StorageError('taken', `another process has deleted the database "${database}" during the key rotation`);
    }
    this.#version = await versions.newest();
    if (this.#version !== undefined) await this.#publish(this.#version, undefined);
    if (await unwrapKey(this.#version?.wrapped, masterKey)) return;
    throw new StorageError('busy', `another request has changed the key of the database "${database}". Retry the rotation`);
  }

  /** Copies a version to where earlier releases read it, and deletes what it supersedes. */
  async #publish({ wrapped, garbage }: KeyVersion, unversioned: Uint8Array | undefined): Promise<void> {
    if (unversioned?.join() !== wrapped.join()) await this.storage.put(this.#name, wrapped);
    await deleteKeys(this.storage, garbage);
  }

  async #isAnyEncrypted(names: readonly string[]): Promise<boolean> {
    for (const name of names) {
      const value = await getValue(this.storage, name);
      if (value !== undefined && isEncrypted(value)) return true;
    }
    return false;
  }

  /** The data key is stored before any value encrypted with it. With a new one, the database would look empty, as after a crash. */
  #missing(): StorageError {
    const missing = `the value "${this.#name}", which is required for decryption, is missing from the storage`;
    return new StorageError('key', `the database "${this.database}" is encrypted, and ${missing}. Nothing was changed`);
  }
}
