// Loads a database from a Durable Object's storage, under a lease of the registry.
import { isCore } from '../../base/edition.js';
import { type EngineModule, engineModule } from '../../database/engine/engine.js';
import type { Settings } from '../../database/options/options.js';
import type { StoredDatabase } from '../../database/owner/local-database.js';
import { share } from '../../database/owner/sharing.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import { WriteDeadline } from '../../database/storage/write-deadline.js';
import { type DurableObjectStorage, hostStorageOf } from './durable-object.js';
import { GuardedStorage } from './guarded-storage.js';
import { handoverOf, identityOf, takeKeptEngine } from './kept-engine.js';
import { type Lease, Workload } from './lease.js';
import { leasedModule, unleased } from './leased-module.js';
import { withPauses } from './pauses.js';
import { registry } from './registry.js';

/** Creates an engine and its persistence. */
export type Opener = (module: EngineModule, settings: Settings, storage: StorageAdapter) => Promise<StoredDatabase>;

/** How a database that can reload takes part. */
export interface Reloader {
  readonly workload: Workload;
  /** Called in the database's own context when it finds the lease revoked. */
  onRevoked(lease: Lease): void;
}

export interface Loaded extends StoredDatabase {
  readonly lease: Lease;
  readonly guard: GuardedStorage;
}

export class EvictedError extends Error {
  constructor() {
    super('the database was evicted from memory');
  }
}

/** Without a `reloader`, the engine is freed only when it is closed or its object is gone. */
export async function load(
  storage: DurableObjectStorage,
  settings: Settings,
  open: Opener,
  reloader?: Reloader,
): Promise<Loaded> {
  for (;;) {
    WriteDeadline.rejectIfHung(hostStorageOf(storage), settings.name);
    const lease = registry.grant({
      module: await engineModule(),
      workload: reloader?.workload ?? new Workload(),
      isRelaxed: settings.durability === 'relaxed',
      isEvictable: reloader !== undefined,
      isResident: settings.cacheBytes === Number.POSITIVE_INFINITY,
    });
    const revoked = (): Error => {
      reloader?.onRevoked(lease);
      return new EvictedError();
    };
    const guard = new GuardedStorage(share(storage) as DurableObjectStorage, settings, lease, revoked);
    registry.bind(lease, guard);
    try {
      await guard.readId();
      const identity = isCore ? undefined : identityOf(settings);
      if (!isCore && identity !== undefined) await takeKeptEngine(identity, lease, guard, revoked);
      await registry.revokePredecessors(lease);
      const module = leasedModule(lease, registry.memoryOptions(settings.memoryLimitBytes), revoked);
      const local = await open(module, withPauses(settings, hostStorageOf(storage)), guard);
      if (lease.isRevoked) throw new EvictedError();
      lease.markSaved(unleased(local.engine));
      if (!isCore && identity !== undefined) lease.handover = handoverOf(identity, guard, local);
      return { ...local, module: lease.terms.module, lease, guard };
    } catch (error) {
      await guard.close();
      // The load starts over if it was evicted, or if data was removed meanwhile, which makes the rest look damaged.
      if (!(error instanceof EvictedError) && (await guard.isIntact())) throw error;
    } finally {
      guard.dropListedValues();
    }
  }
}

/** Loads a database that cannot reload: a region, whose state is tied to the other regions. Once stored data is removed, it fails. */
export async function loadOnce(storage: DurableObjectStorage, settings: Settings, open: Opener): Promise<StoredDatabase> {
  const loaded = await load(storage, settings, open);
  const { guard, persistence } = loaded;
  const whenStored = persistence.whenStored.bind(persistence);
  persistence.whenStored = (kind) => {
    const stored = whenStored(kind);
    if (kind === 'state' || guard.isIntactNow()) return stored;
    const checked = Promise.all([stored, guard.rejectIfEmptied()]).then(() => {});
    // Some callers only ask whether there is something to wait for.
    checked.catch(() => {});
    return checked;
  };
  return loaded;
}
