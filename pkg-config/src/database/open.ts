// What a database works on: its engine, and whoever stores it. Storages, and databases that others use too, are in `storing.ts`, which is
// imported when the first of them is opened. Most tests have their databases in memory, and should not wait for that.

import { type Engine, type EngineModule, engineModule } from '../engine/engine.js';
import type { Session, SessionKeeper } from '../engine/session.js';
import { engineOptions, type Settings } from '../options/options.js';
import { StorageEvents } from '../persistence/storage-events.js';
import type { SharedDatabase } from '../remote/shared-database.js';
import type { EncryptedStorage, OwnKey } from '../storage/encryption/encrypted-storage.js';
import { lazyModule } from './lazy-modules.js';

/** What a database needs of the one who stores it. */
export interface DatabaseKeeper extends SessionKeeper {
  /** Resolves once the present state is stored. */
  save(): Promise<void>;
  close(): Promise<void>;
}

/** A database whose engine may be evicted from memory and reloaded. */
export interface Reloadable {
  /** The module that the engine is in. */
  readonly module: EngineModule;
  /** `rewound` is called after a reload that may lack changes which the previous engine had. */
  connect(session: Session, rewound: () => void): void;
  /** Runs `work` while the engine is loaded, after all earlier requests. */
  withEngine<Result>(work: () => Result): Result | Promise<Result>;
  changeKey(key: OwnKey): Promise<void>;
}

export interface Kept {
  readonly module: EngineModule;
  readonly engine: Engine;
  /** Undefined for a database in memory. */
  readonly keeper: DatabaseKeeper | undefined;
  /** Set if the database is encrypted. */
  readonly encryption?: EncryptedStorage;
  readonly events: StorageEvents;
  /** Set if others use the database, too. */
  readonly tab?: SharedDatabase;
  /** Set in a Durable Object. */
  readonly reloadable?: Reloadable;
}

/**
 * The engine that the settings ask for, with what its store holds.
 *
 * @throws Error when a store is asked for by name and this host has none of its kind, or when what is stored cannot be read
 */
export async function openKept(settings: Settings, seed: number | undefined): Promise<Kept> {
  const { storage } = settings;
  if (storage === 'memory' || (storage === 'auto' && !('indexedDB' in globalThis))) return openInMemory(settings);
  // The module is loaded at the same time. If it cannot be, `openStored` says so.
  engineModule().catch(() => {});
  const { openStored } = await lazyModule('storing');
  return openStored(settings, seed);
}

/** @throws TypeError if there is a key, with which nothing would be encrypted */
export async function openInMemory(settings: Settings): Promise<Kept> {
  const module = await engineModule();
  refuseKey(settings);
  return { module, engine: new module.Engine(engineOptions(settings)), keeper: undefined, events: new StorageEvents() };
}

export function refuseKey({ encryptionKey }: Settings): void {
  if (encryptionKey === undefined) return;
  throw new TypeError('encryptionKey is of no use for a database in memory: name a storage, or leave it out');
}

/** @throws Error if the database is not encrypted */
export async function changeKeyOf(encryption: EncryptedStorage | undefined, key: OwnKey): Promise<void> {
  if (encryption !== undefined) await encryption.changeKey(key);
  else throw new Error('This database is not encrypted: open it with an encryptionKey first');
}
