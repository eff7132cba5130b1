// An engine in this thread, with what stores it.
import type { Engine, EngineModule } from '../engine/engine.js';
import type { EncryptedStorage, MasterKey } from '../storage/encryption/encrypted-storage.js';
import type { Persistence } from './persistence.js';
import type { StorageEvents } from './storage-events.js';

export interface StoredDatabase {
  readonly module: EngineModule;
  readonly engine: Engine;
  readonly persistence: Persistence;
  /** Set if the database is encrypted. */
  readonly encryption?: EncryptedStorage;
  /** Set if the engine was changed after it was loaded. */
  readonly isModified?: boolean;
}

/** A database with one engine for its lifetime. In memory, it has no `persistence`. */
export interface LocalDatabase extends Partial<Omit<StoredDatabase, 'engine'>> {
  readonly module: EngineModule;
  readonly engine: Engine;
  readonly events: StorageEvents;
}

/** @throws Error if the database is not encrypted */
export async function changeKeyOf(
  { encryption, persistence }: { encryption?: EncryptedStorage | undefined; persistence?: LocalDatabase['persistence'] } = {},
  key: MasterKey,
): Promise<void> {
  if (encryption === undefined) throw new Error('This database is not encrypted: open it with an encryptionKey first');
  const change = () => encryption.changeKey(key);
  await (persistence?.writeDirectly(change) ?? change());
}
