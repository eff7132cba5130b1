// Opens a database with its schema, and registers it for upgrades and deletion.

import { isVirtual } from '../base/clock.js';
import { isCore } from '../base/edition.js';
import { StorageError } from '../base/storage-error.js';
import { blockingJob, jobState, storedJobs } from '../database/engine/restore-state.js';
import { newerVersionError } from '../database/engine/schema-version.js';
import { hasSchema, masterKeys, type Settings } from '../database/options/options.js';
import { rejectMissingFeatures } from '../database/template/core-support.js';
import { declaredTtlOf, storePauses } from '../database/template/ttl.js';
import type { DatabaseHandle } from '../deployments/deployment.js';
import { CLOSE_REPLICAS, Location, outdate } from '../deployments/locations.js';
import { loadFeature } from '../deployments/platform.js';
import { missingKeyError } from '../hosts/election/options.js';
import { migrate, readTemplate } from './migration.js';
import { OpeningProgress } from './opening-progress.js';

const closeForDeletion = (settings: Settings) =>
  Location.use(settings, true, async (location) => location?.closeOutdated(null));

/**
 * Opens a database, and migrates it before other tabs can use it. If another tab or process takes over meanwhile, it starts again, once:
 * two upgrades that block their threads would displace each other forever.
 */
export function openMigrated(settings: Settings, open: (settings: Settings) => Promise<DatabaseHandle>, isRestore: boolean) {
  const { version } = settings;
  return Location.use(settings, hasSchema(settings), async (location) => {
    const tables = await readTemplate(settings);
    if (isCore) rejectMissingFeatures(tables);
    if (tables.length > 0) settings.declaredTtl = declaredTtlOf(tables);
    const closeOlder = () => location!.closeOutdated(version!, settings.replica?.user);
    const mayUpgrade = location !== undefined && version !== undefined && !isRestore && !settings.readOnly;
    const isKeyInDoubt = mayUpgrade && (await hasOtherKey(location, settings));
    if (mayUpgrade && !isKeyInDoubt) await closeOlder();
    const progress = settings.onProgress && tables.length > 0 ? new OpeningProgress(settings.onProgress) : undefined;
    for (let mayRetry = !isRestore; ; mayRetry = false) {
      const handle = await open(progress === undefined ? settings : { ...settings, onProgress: progress.onLoad });
      closeWhenCleared(settings, handle);
      try {
        if (isKeyInDoubt) await closeOlder();
        const resuming = !isCore && resumeRestores(settings, handle);
        if (resuming) await resuming;
        if (hasSchema(settings)) await migrate(handle, guardUpgrade(settings, location), tables, progress);
        if (settings.declaredTtl && !settings.readOnly) await storePauses(handle.opened.backend);
        progress?.complete();
      } catch (error) {
        const { opened, db, versionChange } = handle;
        const { backend, isUpgradeInterrupted } = opened;
        const wasTakenOver = isUpgradeInterrupted || (backend.isOpen && backend.storageState()?.isTaken);
        await db.close().catch(() => {});
        const { event } = versionChange;
        if (event?.newVersion === null) {
          throw new StorageError('emptied', `the database "${settings.name}" was deleted while it was being opened`);
        }
        if (event !== undefined && version !== undefined) {
          throw newerVersionError(settings.name, { version: event.newVersion, target: event.newVersion }, version);
        }
        if (mayRetry && (wasTakenOver || event !== undefined)) continue;
        throw error;
      }
      handle.opened.template = tables;
      location?.add(handle);
      settings.replica?.onOpen();
      handle.serve();
      resumeTtl(settings, handle);
      if (isCore && settings.replica) Reflect.set(globalThis, Symbol.for(CLOSE_REPLICAS), closeForDeletion);
      if (settings.persistentStorage) requestPersistence(settings);
      return handle.db;
    }
  });
}

/** Browsers have no asynchronous context, so there an `upgrade` that awaits another opening of its database deadlocks. */
function guardUpgrade(settings: Settings, location: Location | undefined): Settings {
  const { upgrade } = settings;
  if (location === undefined || upgrade === undefined) return settings;
  return { ...settings, upgrade: (...args) => location.runUpgrade(() => upgrade(...args)) };
}

/** After a rollback of a shared store, which may have undone the template or the upgrade. */
export async function migrateRestored(handle: DatabaseHandle, settings: Settings): Promise<void> {
  if (await handle.opened.shared!.whenRestored()) await migrate(handle, settings, await readTemplate(settings), undefined);
}

/**
 * An opening with a wrong key must close no other handle. Tabs and followers check that themselves. Without a lock, another process may be
 * changing the key, so the opening decides.
 *
 * @throws StorageError `key` if a handle holds the lock
 */
async function hasOtherKey({ handles }: Location, settings: Settings): Promise<boolean> {
  const encryption = handles.reverse().find(({ opened }) => opened.encryption && !opened.outdate)?.opened.encryption;
  const error = await encryption?.keyError(masterKeys(settings));
  if (error && encryption!.isExclusive) throw settings.encryptionKey ? error : missingKeyError();
  return error !== undefined;
}

/** Continues the restores of single tables. @throws StorageError if the restore of the whole database is incomplete */
function resumeRestores(settings: Settings, { opened: { backend } }: DatabaseHandle): Promise<void> | undefined {
  const job = backend.session?.isOpen ? backend.session.use(blockingJob) : undefined;
  if (job !== undefined) {
    const { failure } = backend.session!.use((engine) => jobState(engine, job));
    const state = failure === undefined ? 'is incomplete: repeat the restore to resume it' : `has failed: ${failure.message}`;
    throw new StorageError('damaged', `the restore of the database "${settings.name}" from "${job.from}" ${state}`);
  }
  if (settings.readOnly) return undefined;
  let known: unknown;
  const resume = (): Promise<void> | undefined => {
    const { session } = backend;
    if (session === known || session?.isOpen !== true) return undefined;
    known = session;
    if (session.use(storedJobs).length === 0) return undefined;
    return loadFeature('archive').then(({ restoresOf }) => restoresOf(session, settings).resume());
  };
  // An owner with an archive has loaded the script. Otherwise that can fail, and must fail the opening.
  if (settings.archive === undefined) return resume();
  void resume();
  // A Durable Object's engine may be evicted and loaded again.
  if (backend.session !== backend) backend.onChange(resume, false);
  return undefined;
}

/** For a single owner, and the owner of a directory with followers; other backends schedule their own work. */
function resumeTtl({ clock, followers }: Settings, { opened: { backend } }: DatabaseHandle): void {
  const { session } = backend;
  if ((session === backend || followers) && session?.persistence?.mayWriteUnasked && !isVirtual(clock)) session.resumeTtl();
}

/** Lets a deletion close a database that was opened in another way. */
export function register(settings: Settings, handle: DatabaseHandle): void {
  closeWhenCleared(settings, handle);
  void Location.use(settings, false, async (location) => location?.add(handle));
}

/** For a browser's storage without tabs, such as that of regions. A tab has its own signal. */
function closeWhenCleared({ storage }: Settings, handle: DatabaseHandle): void {
  const { events, versionChange } = handle.opened;
  if (typeof storage !== 'string' || versionChange !== undefined) return;
  events.listen(({ reason }) => reason === 'emptied' && void outdate(handle, null));
}

/** Not awaited, because Firefox asks the user. Workers have no such method. */
function requestPersistence({ storage }: Settings): void {
  if (typeof storage !== 'string' || storage === 'memory') return;
  globalThis.navigator?.storage?.persist?.().catch(() => {});
}
