// Encryption at rest: a storage adapter that wraps another and encrypts every value. It is loaded only if a database has a key.
// It uses envelope encryption: the application's master key wraps a random data key (`key-store.ts`).
//
// ```text
// value := header salt:16 frame*                           frames: `frames.ts`
// ```
//
// Each session derives its own key from the data key and a random salt. So a nonce is never reused with one key, even if a copied
// folder is opened twice. The name of a value is associated data, so swapped values are detected.
import { joined } from '../../../base/bytes.js';
import { type Cipher, type CryptoKey, derivedCipher, randomBytes, TAG_BYTES } from '../../../base/cipher.js';
import { StorageError } from '../../../base/storage-error.js';
import type { StorageAdapter, StorageOperation } from '../adapter.js';
import { ballotPrefix, cipherKey, journalPrefix, journalValue } from '../keys.js';
import { lockOf, type RevocableLock, revocableLock } from '../revocable-lock.js';
import { getValue, type JournalStorage, keepsValue, rangeReader } from '../values.js';
import type { correctValue } from './correction.js';
import { FRAME_HEAD_BYTES, hasFrame, openFrame, openFrames, sealFrame } from './frames.js';
import {
  HEADER_BYTES,
  headerOf,
  isEncrypted,
  isOfLaterCipher,
  isZeros,
  Kind,
  kindOf,
  SALT_BYTES,
  startsValue,
} from './header.js';
import { databaseKey, KeyStore, type Survey } from './key-store.js';
import type { MasterKey, UnwrappedKey } from './wrapped-key.js';

export { databaseKey } from './key-store.js';
export { decryptSnapshot, encryptSnapshot } from './snapshot-cipher.js';
export { unwrapWithAny } from './wrapped-key.js';
export type { MasterKey, Survey };

/** 32 bytes, or a `CryptoKey` for AES-GCM with the usages `encrypt` and `decrypt`, which need not be extractable. */
export type EncryptionKey = Uint8Array | ArrayBuffer | CryptoKey;

/** The overhead of an encrypted value. */
const OVERHEAD_BYTES = HEADER_BYTES + SALT_BYTES + FRAME_HEAD_BYTES + TAG_BYTES;

const utf8 = new TextEncoder();

export function warnOfPreviousKey(database: string, error: unknown): void {
  console.warn(
    `snowglobe: the database "${database}" still needs a previous encryptionKey. The next opening retries the rotation: ${error}`,
  );
}

/** The frames of one value share a salt. An opening that appends to the value of an earlier one shares this object, so no nonce repeats. */
export interface CipherSession {
  readonly salt: Uint8Array;
  nextNonce: number;
}

/** A storage in which all values of one database are encrypted. */
export class EncryptedStorage implements StorageAdapter {
  readonly maxValueBytes?: number;
  readonly maxAppendedBytes?: number;
  readonly journalPartBytes?: number;
  readonly append?: (key: string, bytes: Uint8Array) => Promise<void>;
  readonly sync?: () => Promise<void>;
  /** Set if other databases share the master key. It rotates the key of all of them. */
  onKeyChange: ((key: MasterKey) => Promise<void>) | undefined;
  /** Called after {@link wrappedKey} has changed. */
  onRewrap: (() => void) | undefined;
  /** Set by salvage. Its result, if any, replaces a stored value. */
  correct: ((name: string, ...value: Parameters<typeof correctValue>) => Promise<Uint8Array | undefined>) | undefined;
  /** The journal values whose lost salt has been reported. Readers that open the same storage repeatedly share it. */
  lostSalts = new Set<string>();
  readonly session: CipherSession;
  readonly #storage: StorageAdapter;
  readonly #database: string;
  readonly #keys: KeyStore;
  readonly #sessionCipher: Cipher;
  /** The ciphers of earlier sessions, by salt. A promise would end with the Worker request that created it. */
  readonly #ciphers = new Map<string, Cipher>();
  readonly #close: () => Promise<void>;
  #isWhole: boolean;
  #stored: UnwrappedKey;
  #needsPreviousKey = false;

  private constructor(
    storage: JournalStorage,
    database: string,
    keys: KeyStore,
    stored: UnwrappedKey,
    [session, sessionCipher]: [CipherSession, Cipher],
    close: () => Promise<void>,
  ) {
    this.#storage = storage;
    this.#database = database;
    this.#keys = keys;
    this.#stored = stored;
    this.#isWhole = stored.isWhole;
    this.session = session;
    this.#sessionCipher = sessionCipher;
    this.#close = close;
    if (storage.maxValueBytes !== undefined) this.maxValueBytes = storage.maxValueBytes - OVERHEAD_BYTES;
    if (storage.maxAppendedBytes !== undefined) this.maxAppendedBytes = storage.maxAppendedBytes;
    if (storage.journalPartBytes !== undefined) this.journalPartBytes = storage.journalPartBytes;
    if (storage.append !== undefined) this.append = (name, bytes) => this.#append(name, bytes);
    if (storage.sync !== undefined) this.sync = () => storage.sync!();
  }

  /**
   * Opens a database's values with a master key, or with any of a list that starts with the current one.
   *
   * @throws StorageError `key` if the master key is wrong, or the data key is missing
   */
  static async open(
    storage: StorageAdapter,
    database: string,
    key: MasterKey | readonly MasterKey[],
    survey: Survey,
    close: () => Promise<void>,
    continued?: CipherSession,
  ): Promise<EncryptedStorage> {
    const keys = new KeyStore(storage, database, survey);
    const masterKeys = [key].flat();
    const dataKey = await keys.open(masterKeys);
    const session = continued ?? { salt: randomBytes(SALT_BYTES), nextNonce: 0 };
    const opened = new EncryptedStorage(
      storage,
      database,
      keys,
      dataKey,
      [session, await derivedCipher(dataKey.key, session.salt)],
      close,
    );
    opened.#needsPreviousKey = dataKey.masterKey !== masterKeys[0];
    return opened;
  }

  get dataKey(): Uint8Array {
    return this.#stored.key;
  }

  /** The stored form of the data key. */
  get wrappedKey(): Uint8Array {
    return this.#stored.wrapped;
  }

  /** The key that unwraps {@link wrappedKey}. */
  get masterKey(): MasterKey {
    return this.#stored.masterKey;
  }

  /** Whether the database was opened with a previous key, and has not been rotated since. */
  get needsPreviousKey(): boolean {
    return this.#needsPreviousKey;
  }

  /** The error `key` if none of these unwraps the stored data key. Undefined also if that cannot be read. */
  keyError(masterKeys: readonly MasterKey[]): Promise<Error | undefined> {
    return databaseKey(this.#storage, this.#database, masterKeys).then(
      () => undefined,
      (error) => (error.reason === 'key' ? error : undefined),
    );
  }

  /** Rotates to the current key if a previous one is in effect. It never fails: a full storage must open, so that space can be freed. */
  async rewrap(current: MasterKey): Promise<void> {
    if (this.#needsPreviousKey) await this.commitKey(current).catch((error) => warnOfPreviousKey(this.#database, error));
  }

  get isExclusive(): boolean {
    return this.#storage.isExclusive === true;
  }

  get [revocableLock](): RevocableLock | undefined {
    return lockOf(this.#storage);
  }

  /** Rotates the master key by rewrapping the data key. No value is rewritten. */
  changeKey(key: MasterKey): Promise<void> {
    return this.onKeyChange?.(key) ?? this.commitKey(key);
  }

  /** Lets a second key open the database, until {@link commitKey}. */
  prepareKey(key: MasterKey): Promise<void> {
    return this.#keys.prepare({ key: this.dataKey, isWhole: this.#isWhole }, key);
  }

  hasPreparedKey(): Promise<boolean> {
    return this.#keys.hasPrepared();
  }

  /** Makes this the only key that opens the database. */
  async commitKey(key: MasterKey): Promise<void> {
    const former = this.masterKey;
    this.#stored = await this.#keys.commit({ key: this.dataKey, isWhole: this.#isWhole }, key);
    this.#needsPreviousKey &&= key === former;
    this.onRewrap?.();
  }

  /** Whether values from before the encryption may be stored. */
  get hasPlaintext(): boolean {
    return !this.#isWhole;
  }

  /** If plaintext may remain: lets `rewrite` replace it, and records that all values are encrypted. */
  async encryptRest(key: MasterKey, rewrite: () => Promise<void>): Promise<void> {
    if (this.#isWhole) return;
    try {
      await rewrite();
    } catch (error) {
      // Some data may be encrypted by now, so neither a damaged block nor a lack of space may keep the database from opening with the key.
      const { reason } = error as StorageError;
      if (reason !== 'damaged' && reason !== 'full') throw error;
      return console.warn(`snowglobe: the database "${this.#database}" is only partly encrypted: ${(error as Error).message}`);
    }
    this.#isWhole = true;
    await this.changeKey(key);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    // Callers read the data key only to detect encryption without a key, so it is hidden here.
    if (name === cipherKey(this.#database) || name.startsWith(ballotPrefix(this.#database))) return undefined;
    const stored = await getValue(this.#storage, name);
    return stored && this.decrypt(name, stored);
  }

  /** @throws StorageError `damaged` */
  async decrypt(name: string, stored: Uint8Array): Promise<Uint8Array> {
    const context = this.#context(name);
    const value =
      (this.correct && (await this.correct(name, stored, (salt) => derivedCipher(this.dataKey, salt), context))) || stored;
    const cipher = () => this.#cipher(value.subarray(HEADER_BYTES, HEADER_BYTES + SALT_BYTES));
    const frames = value.subarray(HEADER_BYTES + SALT_BYTES);
    if (isEncrypted(value)) {
      const opened = kindOf(value) === Kind.Value ? await openFrames(await cipher(), frames, context) : undefined;
      if (opened !== undefined) return opened;
      throw new StorageError('damaged', `the value "${name}" was modified after it was encrypted`);
    }
    if (this.#hasZeroedHeader(name, value)) return this.#withoutHeader(name, value);
    // A value shorter than a header is a torn write, and holds no data.
    if (!this.#isWhole || value.length < HEADER_BYTES) return value;
    // Recovery reports a later release's value as `newer`. If it opens with this release's cipher, only its header is damaged.
    if (isOfLaterCipher(value) && (await openFrame(await cipher(), frames, context)) === undefined) return value;
    throw new StorageError('damaged', `the value "${name}" is not encrypted, but the database is`);
  }

  /** Only a journal value is written in place, so only its first sector can be missing after a crash. */
  #hasZeroedHeader(name: string, value: Uint8Array): boolean {
    const isJournal = name.startsWith(journalPrefix(this.#database)) && journalValue(this.#database, name) !== undefined;
    return isJournal && isZeros(value.subarray(0, HEADER_BYTES));
  }

  /** The content of a journal value whose first write is torn. @throws StorageError `damaged` if that write was complete */
  #withoutHeader(name: string, value: Uint8Array): Uint8Array {
    // The first frame begins in the header's sector, and a later one is written only after the first is durable.
    if (hasFrame(value)) throw new StorageError('damaged', `the start of the value "${name}" is missing`);
    // It may be plaintext, which recovery searches for batches.
    if (!this.#isWhole) return value;
    if (!isZeros(value) && !this.lostSalts.has(name)) {
      this.lostSalts.add(name);
      console.warn(
        `snowglobe: the journal value "${name}" starts with zeros and cannot be decrypted. It is treated as an interrupted write, ` +
          'and is kept in case it is damage. You can delete it if no data is missing',
      );
    }
    return new Uint8Array(0);
  }

  /** A directory is checked again, because an opening does not read the journal before its checkpoint. */
  async [keepsValue](name: string): Promise<boolean> {
    if (this.lostSalts.has(name)) return true;
    if (!this.#isWhole || lockOf(this.#storage) === undefined) return false;
    try {
      const header = await rangeReader(this.#storage)?.(name, 0, HEADER_BYTES);
      if (header === undefined || !this.#hasZeroedHeader(name, header)) return false;
      const value = await getValue(this.#storage, name);
      return value !== undefined && !isZeros(value);
    } catch {
      // An unreadable file must not stop garbage collection.
      return false;
    }
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    await this.#storage.put(name, await this.encrypt(name, value));
  }

  /** Called only if the wrapped storage has it. */
  async create(name: string, value: Uint8Array): Promise<boolean> {
    return this.#storage.create!(name, await this.encrypt(name, value));
  }

  async #append(name: string, bytes: Uint8Array): Promise<void> {
    const sealed = startsValue(bytes) ? await this.encrypt(name, bytes) : await this.#frame(name, bytes);
    await this.#storage.append!(name, sealed);
  }

  delete(name: string): Promise<void> {
    return this.#storage.delete(name);
  }

  list(prefix: string): Promise<string[]> {
    return this.#storage.list(prefix);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    const sealed = operations.map(async ({ key, value }) =>
      value === undefined ? { key } : { key, value: await this.encrypt(key, value) },
    );
    await this.#storage.batch(await Promise.all(sealed));
  }

  close(): Promise<void> {
    return this.#close();
  }

  async encrypt(name: string, value: Uint8Array): Promise<Uint8Array> {
    return joined([headerOf(Kind.Value), this.session.salt, await this.#frame(name, value)]);
  }

  #frame(name: string, bytes: Uint8Array): Promise<Uint8Array> {
    const nonce = this.session.nextNonce;
    this.session.nextNonce += 1;
    return sealFrame(this.#sessionCipher, nonce, bytes, this.#context(name));
  }

  /** The associated data omits the database's name, so that its folder can be renamed. */
  #context(name: string): Uint8Array {
    return utf8.encode(name.slice(this.#database.length));
  }

  async #cipher(salt: Uint8Array): Promise<Cipher> {
    const name = salt.join();
    const known = this.#ciphers.get(name) ?? (await derivedCipher(this.dataKey, salt));
    this.#ciphers.set(name, known);
    return known;
  }
}
