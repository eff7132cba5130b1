// `archive.restoreIfEmpty`: opens a directory, and restores it first if it has no database. See docs/internals/archive.md.

import { StorageError } from '../../base/storage-error.js';
import { CutReader } from '../../database/archive/cut-reader.js';
import { findContinuation, type RestorePoint } from '../../database/archive/discovery.js';
import { listArchives } from '../../database/archive/histories.js';
import { runJob } from '../../database/archive/local-restore.js';
import { isContinuation, type Job, Restores, withRetries } from '../../database/archive/restores.js';
import { isRestoring, serverState, setServerState } from '../../database/archive/server-state.js';
import type { Shipper } from '../../database/archive/shipper.js';
import { engineModule } from '../../database/engine/engine.js';
import { blockingJob } from '../../database/engine/restore-state.js';
import { newerVersionError } from '../../database/engine/schema-version.js';
import type { Session } from '../../database/engine/session.js';
import { masterKeys, type Settings, type StorageOption } from '../../database/options/options.js';
import type { LocalDatabase } from '../../database/owner/local-database.js';
import { release } from '../../database/owner/sharing.js';
import { isStorageAdapter, type StorageAdapter } from '../../database/storage/adapter.js';
import { ENTRIES } from '../../database/storage/file-names.js';
import { exists } from '../../hosts/directory/folder-files.js';
import { realFileSystem } from '../../hosts/directory/folder-host.js';
import { openBucket } from '../archive-bucket.js';
import { probe, withBucket } from '../archive-lookup.js';
import { type OpenDatabase, withSession } from '../open.js';
import { RestoreReporter } from './reporter.js';
import { invalidateCursors, markCleanClose, revokeCleanClose, tableNames } from './sync-reload.js';
import { inTurn } from './turns.js';

/** The parts of `open-persistent.ts`, which imports this module. */
export interface DirectoryAccess {
  /** Takes the lock. The caller must release the result. */
  openStorage(settings: Settings): Promise<StorageAdapter>;
  isEmpty(storage: StorageAdapter): Promise<boolean>;
  openAlone(settings: Settings): Promise<LocalDatabase>;
}

/** The state to restore, or else the IDs that the archive has. */
type Lookup = { readonly point: RestorePoint } | { readonly point?: undefined; readonly ids: readonly string[] };

/** Until the lookup has succeeded, nothing is written: a data key would tie the directory to a wrong master key. */
export async function openOrRestore(settings: Settings, access: DirectoryAccess): Promise<OpenDatabase> {
  const early = (await isUnused(settings.storage)) ? await lookUp(settings) : undefined;
  const storage = await access.openStorage(settings);
  try {
    const lookup = (await access.isEmpty(storage)) ? (early ?? (await lookUp(settings))) : undefined;
    const reporter = new RestoreReporter(settings);
    const opened = withSession(await access.openAlone({ ...settings, storage, onProgress: reporter.onLoad }), settings);
    const session = opened.backend.session!;
    try {
      await prepare(session, settings, reporter, lookup);
      reporter.complete();
    } catch (error) {
      await session
        .drain(false)
        .then(opened.close)
        .catch(() => {});
      throw error;
    }
    // Without the mark, replicas only reload needlessly.
    return { ...opened, close: () => markCleanClose(session).then(opened.close, opened.close) };
  } finally {
    await release(storage);
  }
}

const isUnused = async (storage: StorageOption): Promise<boolean> =>
  typeof storage === 'object' &&
  !isStorageAdapter(storage) &&
  !(await exists(await realFileSystem(), `${storage.directory}/${ENTRIES}`));

async function lookUp(settings: Settings): Promise<Lookup> {
  const { name } = settings;
  try {
    const lookup = await withBucket(settings, async (bucket): Promise<Lookup> => {
      const point = await findContinuation(bucket, name, masterKeys(settings));
      if (point !== undefined) return { point };
      await probe(bucket, name);
      return { ids: (await listArchives(bucket)).map(({ source }) => source) };
    });
    if (lookup.point !== undefined) await checkVersion(lookup.point, settings);
    return lookup;
  } catch (error) {
    throw withContext(`the database "${name}" cannot be restored from its archive`, error);
  }
}

/** The opening would reject it too, but only after it has uploaded a full copy. */
async function checkVersion({ archive, cut }: RestorePoint, { name, version }: Settings): Promise<void> {
  if (version === undefined) return;
  const module = await engineModule();
  const reader = await inTurn(() => withRetries(() => CutReader.open(module, archive, cut)));
  reader.close();
  if (reader.schema.target > version) throw newerVersionError(name, reader.schema, version);
}

/** An error of the bucket would otherwise read like one of the directory. */
const withContext = (context: string, cause: unknown): unknown =>
  cause instanceof StorageError && cause.reason === 'failed'
    ? new StorageError('failed', `${context}: ${cause.message}`, { cause })
    : cause;

async function prepare(
  session: Session,
  settings: Settings,
  reporter: RestoreReporter,
  lookup: Lookup | undefined,
): Promise<void> {
  if (lookup !== undefined && lookup.point === undefined) return reporter.created(lookup.ids);
  const shipper = session.persistence!.shipper as Shipper;
  const hasTables = () => session.use(tableNames).length > 0;
  // A kill may have torn the first commit.
  const isNew = lookup !== undefined || (shipper.storedBatch === 0 && !hasTables());
  // No `await` may precede this: it has to be in the first commit.
  if (isNew) session.use((engine) => setServerState(engine, 'restoring'));
  const [state, job] = [session.use(serverState), session.use(blockingJob) as Job | undefined];
  // An operator's unfinished restore is not replaced. The opening reports it.
  if (state === undefined || (job !== undefined && !isContinuation(job))) return;
  // A database in a full storage must still open. The next opening tries again.
  if (!session.use(isRestoring)) return revokeCleanClose(session).catch((error) => reporter.notRevoked(error));
  const found = job !== undefined || !hasTables() ? (lookup ?? (await lookUp(settings))) : undefined;
  if (found !== undefined && found.point === undefined) {
    if (!isNew) throw sourceGone(settings.name);
    session.change(setServerState);
    return reporter.created(found.ids);
  }
  await shipper.whileStarting(async () => {
    if (found === undefined) await reloadReplicas(session);
    else await shipper.whileRestoring(() => restore(session, settings, reporter, found.point));
    // Later writes are restorable only once the restored rows are.
    await withRetries(() => shipper.flush()).catch((error) => {
      throw withContext(`the restored database "${settings.name}" cannot be archived`, error);
    });
    session.change(setServerState);
    await session.flush();
  });
  reporter.restored();
}

async function restore(session: Session, settings: Settings, reporter: RestoreReporter, point: RestorePoint): Promise<void> {
  const restores = new Restores(session, { ...settings, openBucket });
  reporter.restoring(point);
  const report = (progress: number): void => reporter.advance(progress);
  await inTurn(async () => runJob(session, restores, await restores.continueFrom(point), report));
  await reloadReplicas(session);
}

async function reloadReplicas(session: Session): Promise<void> {
  if (session.use(serverState) === 'restoring') await invalidateCursors(session);
  await session.flush();
}

const sourceGone = (name: string): StorageError =>
  new StorageError(
    'damaged',
    `the restore of the database "${name}" is incomplete, and the archive no longer has it: check the archive's location, or delete the directory to start a new database`,
  );
