// Regions that are opened together have one encryption key, so a change of it applies to all of them. They may be in separate storages, so
// the change has two phases: first every region also accepts the new key, then each drops the old one. Whenever it is interrupted, one of the
// two keys opens all regions.
import type { EncryptedStorage, MasterKey } from '../../database/storage/encryption/encrypted-storage.js';

/** Has `changeKey()` of any region change the key of all. If a change was interrupted, `key`, which has opened them, becomes their only one. */
export async function shareKey(storages: readonly EncryptedStorage[], key: MasterKey): Promise<void> {
  /** A key that all regions accept, and that some may not have committed. */
  let prepared: MasterKey | undefined;
  let latest: Promise<unknown> = Promise.resolve();

  const commit = async (): Promise<void> => {
    if (prepared === undefined) return;
    for (const storage of storages) await storage.commitKey(prepared);
    prepared = undefined;
  };
  const change = async (next: MasterKey): Promise<void> => {
    await commit();
    for (const storage of storages) await storage.prepareKey(next);
    prepared = next;
    await commit();
  };

  for (const storage of storages) {
    if (await storage.hasPreparedKey()) prepared = key;
    storage.onKeyChange = (next) => {
      const changed = latest.then(() => change(next));
      latest = changed.catch(() => {});
      return changed;
    };
  }
  await commit();
}
