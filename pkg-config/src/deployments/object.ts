import { rejectRestoreIfEmpty, type Settings } from '../database/options/options.js';
import type { StoredDatabase } from '../database/owner/local-database.js';
import type { StorageAdapter } from '../database/storage/adapter.js';
import type { DurableObjectStorage } from '../hosts/durable-object/durable-object.js';
import { EvictedError, loadOnce } from '../hosts/durable-object/load.js';
import { ObjectDatabase, type Opener } from '../hosts/durable-object/object-database.js';
import type { Deployment } from './deployment.js';
import { intoStorage, owner, reopen, withIndexes } from './owner.js';

const storageOf = ({ storage }: Settings) => storage as DurableObjectStorage;

export const object: Deployment = {
  accepts(settings) {
    rejectRestoreIfEmpty(settings);
    return true;
  },
  open: (settings) => ObjectDatabase.open(storageOf(settings), settings, reopen, reopen),
  async restore(settings, _seed, source) {
    const restore: Opener = (module, current, storage, notify) =>
      intoStorage(module, current, async () => storage, source, notify);
    return withIndexes(await ObjectDatabase.open(storageOf(settings), settings, restore, reopen), settings);
  },
  delete: owner.delete,
  loadAlone: (settings, load) => loadOnce(storageOf(settings), settings, load),
};

/**
 * A database in a Durable Object that is not loaded yet. `prepare` runs on each engine before any request does. If it resolves with false,
 * that engine is discarded and the load starts over.
 */
export function objectDatabase(
  storage: DurableObjectStorage,
  settings: Settings,
  prepare: (loaded: StoredDatabase, storage: StorageAdapter) => Promise<boolean>,
): ObjectDatabase {
  return new ObjectDatabase(storage, settings, async (module, current, guard, notify) => {
    const loaded = await reopen(module, current, guard, notify);
    try {
      const revision = loaded.engine.revision();
      if (await prepare(loaded, guard)) return { ...loaded, isModified: loaded.engine.revision() !== revision };
      throw new EvictedError();
    } catch (error) {
      await loaded.persistence.abandon(error);
      throw error;
    }
  });
}
