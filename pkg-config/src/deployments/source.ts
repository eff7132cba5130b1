// Recovers a stored database of any layout without a lock and without a write, for `readOnly` and for salvage.
import { StorageError } from '../base/storage-error.js';
import type { Engine } from '../database/engine/engine.js';
import type { StoredFormat } from '../database/engine/stored-format.js';
import { instantiate } from '../database/engine/wasm.js';
import { masterKeys, type Settings, storedEngineOptions } from '../database/options/options.js';
import { type CloseRecord, closeRecords, recoverClosed } from '../database/owner/closed-state.js';
import type { OpenedState } from '../database/owner/read-only-persistence.js';
import { ReadSet } from '../database/owner/read-set.js';
import { type Found, recover, stateKeys, survey } from '../database/owner/recovery.js';
import { release, share } from '../database/owner/sharing.js';
import { LogReader } from '../database/shared-log/log-reader.js';
import {
  isStorageAdapter,
  type SharedStorage,
  type StorageAdapter,
  type StorageOperation,
  type StorageReader,
} from '../database/storage/adapter.js';
import type { EncryptedStorage, Survey } from '../database/storage/encryption/encrypted-storage.js';
import {
  allSegmentsPrefix,
  cipherKey,
  deletedTerm,
  isKeyVersion,
  keyVersionPrefix,
  manifestKey,
  sharedMarkerKey,
  termPrefix,
} from '../database/storage/keys.js';
import { lastKeyReaders } from '../database/storage/last-key.js';
import { Overlay } from '../database/storage/overlay.js';
import { ReadDeadline } from '../database/storage/read-deadline.js';
import { noIndexedDb } from '../hosts/browser/indexeddb-connection.js';
import { indexedDbReader } from '../hosts/browser/indexeddb-reader.js';
import { OpfsStorage } from '../hosts/browser/opfs.js';
import { FolderReader } from '../hosts/directory/folder-reader.js';
import { wrongName } from '../hosts/directory/neighbours.js';
import { loadFeature } from './platform.js';
import type { Corrections } from './salvage/corrections.js';

export type Recovered = Found & { readonly engine: Engine };

async function readerOf({ storage, name }: Settings, corrections?: Corrections): Promise<StorageReader> {
  if (isStorageAdapter(storage)) return storage;
  if (typeof storage === 'object') return FolderReader.open(storage.directory);
  if (storage === 'opfs') return corrections?.openOpfs() ?? OpfsStorage.open(name, instantiate);
  if ('indexedDB' in globalThis) return indexedDbReader(name);
  throw noIndexedDb();
}

export async function missingDatabase(settings: Settings): Promise<StorageError> {
  const { storage, name } = settings;
  const place = typeof storage === 'object' && !isStorageAdapter(storage) ? storage.directory : 'the storage';
  return (await wrongName(settings)) ?? new StorageError('failed', `${place} has no database named "${name}"`);
}

/** One reading of a database. A writer may invalidate it at any time, so its results count only once they are validated. */
export class Source implements OpenedState {
  readonly reads: ReadSet;
  segments: StorageAdapter;
  /** The log of the last recovery. */
  log: LogReader | undefined;
  encryption: EncryptedStorage | undefined;
  readonly #lostSalts = new Set<string>();
  #isShared = false;
  #deletedTerm = -1;

  private constructor(
    readonly format: StoredFormat,
    readonly settings: Settings,
    private readonly storage: StorageAdapter,
    private readonly corrections: Corrections | undefined,
    private readonly folder: FolderReader | undefined,
    private readonly closeRecord: CloseRecord | undefined,
  ) {
    this.reads = new ReadSet(storage, settings.name, format.manifestPrefix(settings.name));
    this.segments = storage;
  }

  static async open(format: StoredFormat, settings: Settings, corrections?: Corrections): Promise<Source> {
    // All writes end in an overlay, so the missing methods are never called.
    const reader = share((await readerOf(settings, corrections)) as StorageAdapter);
    const deadline = new ReadDeadline(settings);
    const folder = reader instanceof FolderReader ? reader : undefined;
    const record = folder?.closeRecord ?? closeRecords.get(reader)?.stored;
    return new Source(
      format,
      settings,
      deadline.around(reader, () => release(reader)),
      corrections,
      folder,
      record && { path: record.path, stateOf: (name) => deadline.run(record.path, () => record.stateOf(name)) },
    );
  }

  /** Like {@link recover}, but rejects another state than the one that the database was closed with. */
  recoverChecked(): Promise<Recovered | undefined> {
    const { name } = this.settings;
    const keys = () => stateKeys(this.format, this.storage, name);
    return recoverClosed(this.closeRecord, name, () => this.recover(), keys);
  }

  /** In a directory, keeps the segments readable. A root is deleted before its segments, so those of a state that is valid afterwards are complete. */
  async pin(): Promise<void> {
    await this.folder?.pin(allSegmentsPrefix(this.settings.name));
  }

  /** Recovers the database as if `edits` had been stored. Returns undefined if there is none. */
  async recover(edits: readonly StorageOperation[] = []): Promise<Recovered | undefined> {
    const { format, settings } = this;
    const { name } = settings;
    const plain = new Overlay(this.reads);
    await plain.batch(edits);
    // Only edits and an incomplete deletion hide slots, and the latter hides the whole log.
    const lastKey = edits.length === 0 && lastKeyReaders.get(this.storage);
    if (lastKey) lastKeyReaders.set(plain, lastKey);
    const surveyed = await survey(format, plain, name);
    this.#deletedTerm = surveyed.deletedTerm;
    const decrypted = await this.#decrypted(plain, surveyed);
    if (decrypted === undefined) return undefined;
    const storage = this.corrections?.around(decrypted) ?? decrypted;
    if (storage !== plain) this.segments = storage;
    this.log = new LogReader(storage, plain, name, surveyed.deletedTerm);
    const shared = await this.log.read(format.manifestPrefix(name));
    this.#isShared = shared !== undefined;
    // Writer epochs do not apply to a shared log. A conversion may be incomplete on either side of its first slot.
    const layout = new Overlay(storage, this.#isShared || plain.isExclusive);
    const hidden = this.#isShared ? await stateKeys(format, plain, name) : [sharedMarkerKey(name)];
    await layout.batch([...hidden.map((key) => ({ key })), ...(shared ?? [])]);
    await this.corrections?.followRoots(layout, format.manifestPrefix(name));
    const { engine, ...found } = await recover(format, layout, name, () => storedEngineOptions(settings), settings);
    return engine && { ...found, engine };
  }

  /** Undefined if there is nothing to decrypt. */
  async #decrypted(plain: Overlay, surveyed: Survey): Promise<SharedStorage | undefined> {
    const { name } = this.settings;
    const keys = masterKeys(this.settings);
    if (keys.length === 0) return plain;
    const hasKey =
      (await plain.get(cipherKey(name))) !== undefined ||
      (await plain.list(keyVersionPrefix(name, surveyed.deletedTerm))).some(isKeyVersion);
    if (!hasKey) {
      if ((await surveyed.sampleKeys()).length === 0) return undefined;
      throw new StorageError('key', `the database "${name}" is not encrypted, or its data key is missing`);
    }
    const { EncryptedStorage } = await loadFeature('encryption');
    const open = () => EncryptedStorage.open(plain, name, keys, surveyed, async () => {});
    this.encryption = await (this.corrections?.decrypted(plain, keys, open) ?? open());
    this.encryption.lostSalts = this.#lostSalts;
    return this.encryption;
  }

  /** Whether the last recovery has found a state that the database had meanwhile. */
  async isValid({ checkpoint, refused }: Recovered): Promise<boolean> {
    // A shared log validates its own reads. But a resident database must not have skipped deleted segments as damaged ones.
    if (this.#isShared) return Number.isFinite(storedEngineOptions(this.settings).cacheBytes) || !(await this.isSuperseded());
    const root = checkpoint && manifestKey(this.format.manifestPrefix(this.settings.name), checkpoint.generation);
    return (refused.length === 0 && (await this.reads.isConsistent(root))) || this.isUnchanged();
  }

  /** Whether no writer can have caused a failure of the last recovery. */
  async isUnchanged(): Promise<boolean> {
    if ((await this.log?.isSuperseded()) || !(await this.reads.isUnchanged())) return false;
    // A whole database may have come and gone.
    const { name } = this.settings;
    return this.reads.isExclusive || deletedTerm(name, await this.reads.list(termPrefix(name))) === this.#deletedTerm;
  }

  async isSuperseded(): Promise<boolean> {
    return !(await this.reads.hasSameRoots()) || this.log!.isSuperseded();
  }

  close(): Promise<void> {
    return this.storage.close!();
  }
}
