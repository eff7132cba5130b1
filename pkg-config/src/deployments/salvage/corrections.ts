// The single-bit corrections of one salvage, at each layer that a `Source` reads through. None of them changes the original.
import { instantiate } from '../../database/engine/wasm.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import { correctValue } from '../../database/storage/encryption/correction.js';
import type { EncryptedStorage, MasterKey } from '../../database/storage/encryption/encrypted-storage.js';
import { correctKey } from '../../database/storage/encryption/wrapped-key.js';
import { allKeyVersionsPrefix, cipherKey, isKeyVersion } from '../../database/storage/keys.js';
import { Overlay } from '../../database/storage/overlay.js';
import { OpfsStorage } from '../../hosts/browser/opfs.js';
import { CorrectedReader } from './corrected-reader.js';
import { type ReadableFile, withCorrectedLog } from './opfs-log.js';

export class Corrections {
  /** The keys of the corrected values. The name of the database stands for the directory of its OPFS file. */
  readonly repaired = new Set<string>();
  #reader: CorrectedReader | undefined;

  constructor(private readonly database: string) {}

  openOpfs(): Promise<OpfsStorage> {
    const note = () => this.repaired.add(this.database);
    return OpfsStorage.open(this.database, async () => {
      const OpfsStore = new Proxy((await instantiate()).glue.OpfsStore, {
        construct: (Store, [file]: [ReadableFile]) => withCorrectedLog(file, note, () => new Store(file)),
      });
      return { glue: { OpfsStore } };
    });
  }

  /** Corrects the data key in `plain`, and then the ciphertext of the storage that `open` returns. */
  async decrypted(
    plain: Overlay,
    masterKeys: readonly MasterKey[],
    open: () => Promise<EncryptedStorage>,
  ): Promise<EncryptedStorage> {
    const versions = (await plain.list(allKeyVersionsPrefix(this.database))).filter(isKeyVersion);
    for (const key of [cipherKey(this.database), ...versions]) {
      const wrapped = await plain.get(key);
      const corrected = wrapped && this.#noted(key, await correctKey(wrapped, masterKeys));
      if (corrected !== undefined) await plain.put(key, corrected);
    }
    const storage = await open();
    storage.correct = async (key, ...value) => this.#noted(key, await correctValue(...value));
    return storage;
  }

  /** Corrects plaintext. Catalogs and segments also need {@link followRoots}. */
  around(storage: StorageAdapter): Overlay {
    this.#reader = new CorrectedReader(storage, this.database, this.repaired);
    return new Overlay(this.#reader);
  }

  async followRoots(layout: StorageAdapter, rootPrefix: string): Promise<void> {
    // Recovery reports a failure if it needs that root.
    await Promise.allSettled((await layout.list(rootPrefix)).map(async (key) => this.#reader!.follow(await layout.get(key))));
  }

  #noted(key: string, corrected: Uint8Array | undefined): Uint8Array | undefined {
    if (corrected !== undefined) this.repaired.add(key);
    return corrected;
  }
}
