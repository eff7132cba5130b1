// Encryption at rest: a storage around another one, which seals every value before it is stored. It is a file of its own, which is loaded
// if a database has a key.
//
// ```text
// value := header salt:16 frame*                           frames: `encryption/frames.ts`
// key   := header isWhole:u8 nonce:12 sealed               the database's own key, sealed by the application's
// ```
//
// Each opening seals with a key of its own, which follows from the database's key and a random salt. So a number never comes twice under one
// key, also if a copied folder is opened in two places. The name of a value is sealed with it: values that were exchanged are noticed.
import { joined } from '../../base/bytes.js';
import { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter, StorageOperation } from '../adapter.js';
import { cipherKey as keyName, nextCipherKey } from '../keys.js';
import { getValue } from '../values.js';
import { type Cipher, type CryptoKey, cipherOf, derivedCipher, KEY_BYTES, randomBytes, TAG_BYTES } from './cipher.js';
import { deleteBallots, storeFirstKey } from './first-key.js';
import { FRAME_HEAD_BYTES, NONCE_BYTES, openFrame, openFrames, sealFrame } from './frames.js';
import { beginsValue, HEADER_BYTES, headerOf, isEncrypted, isOfLaterCipher, Kind, kindOf } from './header.js';

/** An encryption key: 32 bytes, or a `CryptoKey` for AES-GCM with the usages `encrypt` and `decrypt`. */
export type EncryptionKey = Uint8Array | ArrayBuffer | CryptoKey;

/** A key after it was checked. */
export type OwnKey = Uint8Array | CryptoKey;

const SALT_BYTES = 16;
/** What a value takes beside its bytes. */
const MORE_BYTES = HEADER_BYTES + SALT_BYTES + FRAME_HEAD_BYTES + TAG_BYTES;

const utf8 = new TextEncoder();

/** A storage in which all values of one database are encrypted. */
export class EncryptedStorage implements StorageAdapter {
  readonly maxValueBytes?: number;
  readonly maxAppendedBytes?: number;
  readonly append?: (key: string, bytes: Uint8Array) => Promise<void>;
  readonly sync?: () => Promise<void>;
  /** Set if other databases share the application's key: it changes the key of all. */
  onKeyChange: ((key: OwnKey) => Promise<void>) | undefined;
  readonly #storage: StorageAdapter;
  readonly #database: string;
  readonly #key: Uint8Array;
  readonly #salt: Uint8Array;
  readonly #own: Cipher;
  /** The ciphers of earlier openings, by their salts. */
  readonly #ciphers = new Map<string, Promise<Cipher>>();
  readonly #close: () => Promise<void>;
  #number = 0;
  /** False while values of before the encryption may be there. */
  #isWhole: boolean;

  private constructor(
    storage: StorageAdapter,
    database: string,
    { key, isWhole }: DatabaseKey,
    [salt, own]: [Uint8Array, Cipher],
    close: () => Promise<void>,
  ) {
    this.#storage = storage;
    this.#database = database;
    this.#key = key;
    this.#isWhole = isWhole;
    this.#salt = salt;
    this.#own = own;
    this.#close = close;
    if (storage.maxValueBytes !== undefined) this.maxValueBytes = storage.maxValueBytes - MORE_BYTES;
    if (storage.maxAppendedBytes !== undefined) this.maxAppendedBytes = storage.maxAppendedBytes;
    if (storage.append !== undefined) this.append = (name, bytes) => this.#append(name, bytes);
    if (storage.sync !== undefined) this.sync = () => storage.sync!();
  }

  /**
   * Opens the values of a database with the application's key. `stored` are the names of values that tell its state.
   *
   * @throws StorageError `key` if that is another one, or the database's own key is missing
   */
  static async open(
    storage: StorageAdapter,
    database: string,
    key: OwnKey,
    stored: readonly string[],
    close: () => Promise<void>,
  ): Promise<EncryptedStorage> {
    const own = (await databaseKey(storage, database, key)) ?? (await firstKey(storage, database, key, stored));
    const salt = randomBytes(SALT_BYTES);
    return new EncryptedStorage(storage, database, own, [salt, await derivedCipher(own.key, salt)], close);
  }

  get isExclusive(): boolean {
    return this.#storage.isExclusive === true;
  }

  /** Whether nothing is there from before the encryption. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** Seals the database's key with another one of the application. No value is written again. */
  changeKey(key: OwnKey): Promise<void> {
    return this.onKeyChange?.(key) ?? this.commitKey(key);
  }

  /** Lets a second key open the database, until {@link commitKey}. */
  async prepareKey(key: OwnKey): Promise<void> {
    await this.#storage.put(nextCipherKey(this.#database), await sealedKey({ key: this.#key, isWhole: this.#isWhole }, key));
  }

  async hasPreparedKey(): Promise<boolean> {
    return (await getValue(this.#storage, nextCipherKey(this.#database))) !== undefined;
  }

  /** Makes this the only key that opens the database. */
  async commitKey(key: OwnKey): Promise<void> {
    await deleteBallots(this.#storage, this.#database);
    await this.#storage.put(keyName(this.#database), await sealedKey({ key: this.#key, isWhole: this.#isWhole }, key));
    if (await this.hasPreparedKey()) await this.#storage.delete(nextCipherKey(this.#database));
  }

  /** Notes that all values are encrypted now. */
  async finish(key: OwnKey): Promise<void> {
    this.#isWhole = true;
    await this.changeKey(key);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    // Whoever looks for it has no key.
    if (name === keyName(this.#database)) return undefined;
    const value = await getValue(this.#storage, name);
    if (value === undefined) return undefined;
    const cipher = () => this.#cipher(value.subarray(HEADER_BYTES, HEADER_BYTES + SALT_BYTES));
    const frames = value.subarray(HEADER_BYTES + SALT_BYTES);
    const context = this.#context(name);
    if (isEncrypted(value)) {
      const opened = kindOf(value) === Kind.Value ? await openFrames(await cipher(), frames, context) : undefined;
      if (opened !== undefined) return opened;
      throw new StorageError('damaged', `the value "${name}" was modified after it was encrypted`);
    }
    // What is shorter than a header holds no data: a crash has torn it.
    if (!this.#isWhole || value.length < HEADER_BYTES) return value;
    // Recovery reports a later release's value as `newer`. If it opens with this release's cipher, only its header is damaged.
    if (isOfLaterCipher(value) && (await openFrame(await cipher(), frames, context)) === undefined) return value;
    throw new StorageError('damaged', `the value "${name}" is not encrypted, but the database is`);
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    await this.#storage.put(name, await this.#sealed(name, value));
  }

  async #append(name: string, bytes: Uint8Array): Promise<void> {
    const sealed = beginsValue(bytes) ? await this.#sealed(name, bytes) : await this.#frame(name, bytes);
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
      value === undefined ? { key } : { key, value: await this.#sealed(key, value) },
    );
    await this.#storage.batch(await Promise.all(sealed));
  }

  close(): Promise<void> {
    return this.#close();
  }

  async #sealed(name: string, value: Uint8Array): Promise<Uint8Array> {
    return joined([headerOf(Kind.Value), this.#salt, await this.#frame(name, value)]);
  }

  #frame(name: string, bytes: Uint8Array): Promise<Uint8Array> {
    const number = this.#number;
    this.#number += 1;
    return sealFrame(this.#own, number, bytes, this.#context(name));
  }

  /** A database keeps its values when its folder gets another name. */
  #context(name: string): Uint8Array {
    return utf8.encode(name.slice(this.#database.length));
  }

  #cipher(salt: Uint8Array): Promise<Cipher> {
    const name = salt.join();
    const known = this.#ciphers.get(name) ?? derivedCipher(this.#key, salt);
    this.#ciphers.set(name, known);
    return known;
  }
}

interface DatabaseKey {
  readonly key: Uint8Array;
  readonly isWhole: boolean;
}

/** The key is stored before any value that it has sealed. Without it, the database would look as if a crash had left nothing of it. */
async function refuseIfEncrypted(storage: StorageAdapter, database: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const value = await getValue(storage, name);
    if (value === undefined || !isEncrypted(value)) continue;
    const missing = `the value "${keyName(database)}", which is required for decryption, is missing from the storage`;
    throw new StorageError('key', `the database "${database}" is encrypted, and ${missing}. Nothing was changed`);
  }
}

/** Gives a database its key, unless another process does so first. Returns the key that it has. */
async function firstKey(
  storage: StorageAdapter,
  database: string,
  own: OwnKey,
  stored: readonly string[],
): Promise<DatabaseKey> {
  await refuseIfEncrypted(storage, database, stored);
  await storeFirstKey(storage, database, await sealedKey({ key: randomBytes(KEY_BYTES), isWhole: stored.length === 0 }, own));
  const key = await databaseKey(storage, database, own);
  if (key === undefined) throw new StorageError('failed', `the storage did not persist the value "${keyName(database)}"`);
  return key;
}

async function sealedKey({ key, isWhole }: DatabaseKey, own: OwnKey): Promise<Uint8Array> {
  const head = joined([headerOf(Kind.Key), Uint8Array.of(isWhole ? 1 : 0)]);
  const nonce = randomBytes(NONCE_BYTES);
  return joined([head, nonce, await (await cipherOf(own)).seal(key, nonce, head)]);
}

/**
 * The key of a database; undefined if it has none.
 *
 * @throws StorageError `key` if the application's key does not open it
 */
export async function databaseKey(
  storage: Pick<StorageAdapter, 'get'>,
  database: string,
  own: OwnKey,
): Promise<DatabaseKey | undefined> {
  const stored = await getValue(storage, keyName(database));
  if (stored === undefined) return undefined;
  const key = (await openedKey(stored, own)) ?? (await openedKey(await getValue(storage, nextCipherKey(database)), own));
  if (key !== undefined) return key;
  throw new StorageError('key', `the database "${database}" is encrypted with a different key. Nothing was changed`);
}

async function openedKey(stored: Uint8Array | undefined, own: OwnKey): Promise<DatabaseKey | undefined> {
  if (stored === undefined) return undefined;
  const headEnd = HEADER_BYTES + 1;
  const [head, nonce] = [stored.subarray(0, headEnd), stored.subarray(headEnd, headEnd + NONCE_BYTES)];
  const isKey = isEncrypted(stored) && kindOf(stored) === Kind.Key && nonce.length === NONCE_BYTES;
  const key = isKey ? await (await cipherOf(own)).open(stored.subarray(headEnd + NONCE_BYTES), nonce, head) : undefined;
  return key && { key, isWhole: head[HEADER_BYTES] === 1 };
}
