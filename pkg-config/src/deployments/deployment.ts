// The contract between the API and a deployment, which decides who writes to a database's storage.

import { type Clock, makeClock } from '../base/clock.js';
import type { Backend } from '../database/engine/backend.js';
import type { Engine, EngineModule } from '../database/engine/engine.js';
import { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import { changeKeyOf, type LocalDatabase, type StoredDatabase } from '../database/owner/local-database.js';
import { StorageEvents } from '../database/owner/storage-events.js';
import type { VersionChangeSignal } from '../database/owner/version-change.js';
import type { SharedBackend } from '../database/shared-log/backend.js';
import type { StorageAdapter } from '../database/storage/adapter.js';
import type { EncryptedStorage, MasterKey } from '../database/storage/encryption/encrypted-storage.js';
import type { MutexFactory } from '../database/streams/mutex.js';
import type { TableDefinition } from '../database/template/definition.js';
import type { Restartable, Served } from '../hosts/remote/server.js';

/** The result of `db.snapshot()` or `db.snapshotStream()`, or any other stream of those bytes. */
export type SnapshotSource = Uint8Array | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;

/** A call that fails must release the locks that it has taken. `seed` is the option as the application has passed it. */
export interface Deployment {
  /** Set if it may leave the storage to a single owner. @throws TypeError if the options fit neither */
  accepts?(settings: Settings, isRestore: boolean): boolean | Promise<boolean>;
  /** @throws Error if this host has no storage of the requested kind, or if the stored data cannot be read */
  open(settings: Settings, seed: number | undefined): Promise<OpenDatabase>;
  /**
   * Stores the snapshot before it returns.
   *
   * @throws SnapshotError if the bytes are not a complete snapshot; Error if the storage has a database of that name already
   */
  restore(settings: Settings, seed: number | undefined, source: SnapshotSource): Promise<OpenDatabase>;
  /** `closeHandles` closes the database in this thread. @throws StorageError if the storage cannot be used, or the database stays open */
  delete(settings: Settings, closeHandles: () => Promise<void>): Promise<void>;
  /** Set if a single engine, as for salvage or a region, cannot simply take the storage. */
  loadAlone?(settings: Settings, load: Loader): Promise<StoredDatabase>;
}

/** Creates an engine and its persistence. */
export type Loader = (module: EngineModule, settings: Settings, storage: StorageAdapter) => Promise<StoredDatabase>;

/** A backend, with the resources that belong to it. */
export interface OpenDatabase {
  readonly backend: Backend;
  readonly events: StorageEvents;
  /** The same backend, if it is on a shared store. */
  readonly shared?: SharedBackend;
  /** Set where the database may have other instances. */
  readonly mutex?: MutexFactory;
  /** Set if its mutexes are Web Locks, which the clients of a port can take too. */
  readonly mutexScope?: string | undefined;
  /** Set where other threads may upgrade or delete the database. */
  readonly versionChange?: VersionChangeSignal;
  /** Whether another tab or instance has taken over during an upgrade. */
  readonly isUpgradeInterrupted?: boolean;
  /** Set where other tabs may use the database: they are served from now on. */
  serve?(served: Served): void;
  stopServing?(): void;
  /** Set likewise. Handles the request to close for an upgrade, or with null for a deletion. */
  outdate?(newVersion: number | null): Promise<void>;
  /** Set if the storage must be released while this worker's page is frozen. */
  readonly setFrozen?: ((isFrozen: boolean) => void) | undefined;
  readonly restartable?: Restartable | undefined;
  /** Set where a reload may lack changes that the previous engine had. `listener` is called after such a reload. */
  onRewind?(listener: (isRollback?: boolean) => void): void;
  /** Called only while the backend has a session. */
  changeKey?(key: MasterKey): Promise<void>;
  /** Set while an encrypted database is loaded in this thread. */
  readonly encryption?: EncryptedStorage | undefined;
  /** The current key of a tab or a follower, which may have changed since the opening. */
  readonly masterKey?: MasterKey | undefined;
  /** Set for a connection to an encrypted database, and for its forks. */
  readonly hasRemoteKey?: boolean | undefined;
  /** Set with `readOnly`, where the engine does not count the journal. */
  readonly journalBytes?: number;
  /** The tables of the option `template`, once that is applied. */
  template?: readonly TableDefinition[];
  /** Set where the host may cancel a caller of `close()`. Each later caller then closes the database again. */
  readonly isCloseCancellable?: boolean;
  close(): Promise<void>;
}

/** The interface of an open database for upgrades and deletion. */
export interface DatabaseHandle {
  readonly db: { version(): Promise<number>; close(): Promise<void> };
  readonly opened: OpenDatabase;
  readonly versionChange: VersionChangeSignal;
  /** Set for a replica. */
  readonly user?: string | undefined;
  /** Lets other tabs use the database. */
  serve(): void;
  onClosed?: () => void;
}

export const isInMemory = ({ storage }: Settings): boolean => storage === 'memory';

export function withSession(local: LocalDatabase, settings: Settings, clock?: Clock): OpenDatabase {
  const { engine, module, persistence, encryption, events } = local;
  const ids = { seed: settings.seed, sequence: 0 };
  const backend = new Session(engine, module, clock ?? makeClock(settings.clock, engine.now()), ids, persistence);
  backend.retainInstance();
  const changeKey = (key: MasterKey): Promise<void> => changeKeyOf(local, key);
  return { backend, events, encryption, changeKey, close: () => backend.close() };
}

export const inMemory = (module: EngineModule, engine: Engine): LocalDatabase => ({
  module,
  engine,
  events: new StorageEvents(),
});
