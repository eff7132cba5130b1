// `db.status()`: the checks that every deployment has. None queues behind requests, and each has a timeout.

import { isCore } from '../../base/edition.js';
import { isFull as isFullError } from '../../base/storage-error.js';
import { storageStats } from '../../database/engine/maintenance.js';
import { resourcesOf } from '../../database/engine/resources.js';
import type { Session } from '../../database/engine/session.js';
import { damagedTables, describeJob } from '../../database/engine/storage-jobs.js';
import { memoryWaitMs } from '../../database/options/memory-budget.js';
import type { Settings } from '../../database/options/options.js';
import { reasonOf } from '../../database/owner/driver.js';
import { traitsOf } from '../../database/owner/storage-traits.js';
import { SLOW_WRITE_MS } from '../../database/storage/write-timer.js';
import type { TableDefinition } from '../../database/template/definition.js';
import type { OpenDatabase } from '../../deployments/deployment.js';
import { checkArchive, checkRestores } from './archive.js';
import { checkHeldTtl } from './held-ttl.js';
import {
  CHECK_TIMEOUT_MS,
  type Draft,
  describeError,
  Report,
  SHARD_TIMEOUT_MS,
  seconds,
  unreachable,
  withTimeout,
} from './report.js';
import { checkSharedMaintenance } from './shared-maintenance.js';
import { hostSpace } from './space.js';
import { checkDrift, checkPausedTtl } from './template.js';
import type { DatabaseStatus, ResourceUsage } from './types.js';

const KEEP_KEY = `Keep it in encryptionKey${isCore ? '' : '. Earlier incarnations in an archive may need it: see docs/reference/archive.md#encryption'}`;
/** Databases briefly take turns in a busy process. */
const MEMORY_WAIT_MS = 1_000;
const FREE_MEMORY = 'Delete data, or raise memoryLimitBytes';
const FLUSH_MEMORY = 'Check the storage, and call db.compact()';
const RETRY_JOB = 'Call db.verify(). If it finds nothing, check the storage, and call db.compact()';
const STREAM_LAG_MS = 5 * 60_000;
/** A tenth of a large disk is plenty for a small database. */
const AMPLE_BYTES = 2 ** 28;
/** It exceeds the largest item. With a share of the stored data, it also exceeds what a full database leaves free for its journal. */
const TRIAL_BYTES = 2 ** 19;
const FREE_SPACE = 'Provide more space, or delete data that no backup, PITR or stream retains';

type Shortage = 'full' | 'low' | undefined;

export interface StatusSource {
  readonly opened: OpenDatabase;
  readonly settings: Settings;
  /** The time of the oldest record that the handlers of this instance are working on; Infinity if there is none. */
  readonly deliveringSince: number;
  /** The subscription of an object's sync server, which has no position in the streams of other tables. */
  readonly syncStream?: { readonly name: string; readonly tables: readonly string[] } | undefined;
  /** Set in any shard but the root. */
  readonly isChild?: boolean;
  /** Set in a Durable Object. */
  readonly template?: readonly TableDefinition[];
}

export async function databaseStatus(source: StatusSource): Promise<DatabaseStatus> {
  const { backend } = source.opened;
  const { name } = source.settings;
  const run = async (session: Session) => (await inspect(source, session)).status;
  try {
    const { session } = backend;
    return await withTimeout(SHARD_TIMEOUT_MS, session ? run(session) : backend.control('database.status', [], run));
  } catch (error) {
    return unreachable(name, error, 'Open the database again');
  }
}

/** For a handle, whose calls wait for its opening. An `upgrade` can delay that without bound. */
export function openingStatus(status: Promise<DatabaseStatus>, name: string): Promise<DatabaseStatus> {
  return withTimeout(SHARD_TIMEOUT_MS, Promise.allSettled([status])).then(
    () => status,
    () => unreachable(name, 'The database is still opening', 'Wait, or check the upgrade'),
  );
}

/** The engine is read before the first `await`, because it may be evicted or replaced afterwards. */
export async function inspect(source: StatusSource, session: Session): Promise<Report> {
  const report = new Report(source.settings.name);
  const resources = session.use(resourcesOf);
  const { isStorageFull, memoryLimitBytes, isMemoryFull, isMemoryLow, needsFlush } = resources;
  const storedBytes = resources.storedBytes + (source.opened.journalBytes ?? 0);
  const { jobs = [] } = storageStats(session);
  const usesPreviousKey = source.opened.encryption?.needsPreviousKey === true;
  Object.assign(report.shard, {
    storedBytes,
    space: { usedBytes: storedBytes, isFull: isStorageFull },
    memory: { usedBytes: session.module.memory.buffer.byteLength, limitBytes: memoryLimitBytes, isFull: isMemoryFull },
    oldestMs: report.oldestMs,
    jobs,
    usesPreviousKey,
  });
  if (isMemoryFull) report.add('critical', 'memoryFull', 'The memory is full', FREE_MEMORY);
  else if (isMemoryLow)
    report.add(
      'warning',
      'memoryLow',
      'There is no memory for a large request',
      'Send smaller batches, or raise memoryLimitBytes',
    );
  if (memoryWaitMs() >= MEMORY_WAIT_MS) report.add('warning', 'memoryLow', 'Work is waiting for memory', FREE_MEMORY);
  for (const job of jobs)
    if (job.failures > 0) report.add('warning', 'jobFailed', `The ${describeJob(job)} has failed`, RETRY_JOB);
  for (const table of session.use(damagedTables))
    report.add(
      'warning',
      'dataDamaged',
      `The table ${table} has a damaged block`,
      'Call db.compact() if db.verify() finds nothing. Otherwise restore the database, or salvage it without a backup',
    );
  for (const table of new Set(session.use((engine) => engine.mismatchedTables()).match(/\S+/g)))
    report.add(
      'warning',
      'dataDamaged',
      `The table ${table} may have lost a write, or a backup of it may have a later one`,
      'Compare it with your own records. All requests work, and this warning ends when the database is loaded again',
    );
  if (!isCore) checkRestores(report, session);
  checkPausedTtl(report, session, jobs, source.settings.readOnly);
  const { template = source.opened.template ?? [] } = source;
  if (!source.isChild) checkDrift(report, session, template);
  if (!isCore) checkHeldTtl(report, session, template);
  await Promise.all([
    !isCore && checkArchive(report, session, source.settings, !source.isChild),
    checkStreams(report, source, session),
    session.persistence && checkStorage(report, source, session),
  ]);
  // The checks may have stored a checkpoint.
  if (needsFlush && !isMemoryFull && source.opened.backend.storageState()?.checkpointError !== undefined) {
    Object.assign(report.shard.memory!, { isFull: true });
    report.add('critical', 'memoryFull', 'The memory is full of writes that no checkpoint has stored', FLUSH_MEMORY);
  }
  if (report.shard.usesPreviousKey) report.add('warning', 'previousKey', 'A previous key is still in use', KEEP_KEY);
  return report;
}

async function checkStorage(report: Report, { opened, settings }: StatusSource, session: Session): Promise<void> {
  const { backend, shared } = opened;
  const holder = session.use((engine) => engine.largestHolder());
  const probed = withTimeout(CHECK_TIMEOUT_MS, backend.probeStorage());
  // The probe may find that a failure is limited to one block.
  const probeBlocks = () => session.persistence!.probeBlocks();
  const trialBytes = TRIAL_BYTES + Math.min(Math.floor(report.shard.storedBytes! / 128), 7 * TRIAL_BYTES);
  const lacksRoom = async (): Promise<boolean> => {
    const storageLayout = traitsOf(settings.storage).layout?.(settings.name);
    if (storageLayout === undefined) return (await session.persistence!.hasFreeSpace(trialBytes)) === false;
    // An object is loaded for most calls of `status()`, and its writes are billed. Its size and limit are known without them.
    report.shard.storageLayout = storageLayout;
    return false;
  };
  const knownShortage = findShortage(opened, session);
  const runJob = async (current: Session) => current.persistence!.checkpointRetry?.runIfDue();
  // Either probe may end an outage, which makes the job due. In a Worker, only a task of a shared store may write.
  const retried = Promise.all([probed, knownShortage]).then(() => {
    const current = backend.session ?? session;
    if (current.persistence!.checkpointRetry?.isDue !== true) return undefined;
    return shared?.control('database.status', [], runJob) ?? runJob(current);
  });
  const [host, probeError, blockError, shortage, trial] = await Promise.all([
    withTimeout(CHECK_TIMEOUT_MS, hostSpace(settings.storage)).catch(() => {}),
    probed.catch(describeError),
    withTimeout(CHECK_TIMEOUT_MS, probed.then(probeBlocks)).catch(describeError),
    knownShortage,
    withTimeout(CHECK_TIMEOUT_MS, lacksRoom()).catch(describeError),
    withTimeout(CHECK_TIMEOUT_MS, retried).catch(() => {}),
  ]);
  report.shard.scheduledJobs = [...session.persistence!.jobs.all].flatMap((job) => job.status() ?? []);
  const { fault, error, readError, checkpointError, isTaken, isWriteSlow } = backend.storageState()!;
  const trialError = typeof trial === 'string' ? trial : undefined;
  const failure =
    fault ?? readError ?? (isWriteSlow ? `No response within ${seconds(SLOW_WRITE_MS)}` : (probeError ?? trialError));
  const space = Object.assign(report.shard.space!, host) as Draft<ResourceUsage>;
  const isLost = isTaken || reasonOf(error) === 'emptied';
  const isOverflow = isFullError(error);
  space.isFull = shortage === 'full' || isOverflow;
  if (failure !== undefined && !isOverflow)
    report.add('critical', 'storageFailing', describeError(failure), isLost ? 'Open the database again' : 'Check the storage');
  else if (blockError !== undefined) report.add('warning', 'blockUnreadable', blockError, 'Check the storage');
  if (checkpointError !== undefined && failure === undefined && !space.isFull)
    report.add('warning', 'checkpointFailing', describeError(checkpointError), 'Check the storage, and call db.compact()');
  const { remedy = FREE_SPACE } = (error ?? checkpointError ?? {}) as { remedy?: string };
  if (space.isFull) report.add('critical', 'storageFull', `The storage is full${holder}`, remedy);
  else if (
    shortage ||
    trial === true ||
    (host && host.limitBytes - host.usedBytes < Math.min(host.limitBytes / 10, report.shard.storedBytes! + AMPLE_BYTES))
  )
    report.add('warning', 'spaceLow', `The storage is almost full${holder}`, FREE_SPACE);
  if (shared && (failure ?? checkpointError) === undefined && !space.isFull) await checkSharedMaintenance(report, shared);
}

/**
 * A storage also counts as full if it has space only for smaller writes than a recent one, and later as low. Only a probe or a write notices
 * new space.
 */
async function findShortage({ shared }: OpenDatabase, session: Session): Promise<Shortage> {
  const isFull = (current: Session): boolean => current.use(resourcesOf).isStorageFull;
  const lacksSpace = (current: Session): boolean =>
    shared?.space.lacksSpace ?? current.use((engine) => engine.lacksSpace(false));
  const shortageOf = (current: Session): Shortage => {
    const isRecent = shared?.space.hasRecentRejection ?? current.use(resourcesOf).hasRecentRejection;
    return isFull(current) ? 'full' : lacksSpace(current) ? (isRecent ? 'full' : 'low') : undefined;
  };
  const known = shortageOf(session);
  if (known === undefined) return undefined;
  const probe = async (current: Session): Promise<Shortage> => {
    if (isFull(current)) await current.persistence!.probeSpace();
    if (!isFull(current) && lacksSpace(current)) await current.persistence!.probeSpace();
    return shortageOf(current);
  };
  return withTimeout(CHECK_TIMEOUT_MS, shared?.control('database.status', [], probe) ?? probe(session)).catch(() => known);
}

async function checkStreams(report: Report, source: StatusSource, session: Session): Promise<void> {
  const now = session.time();
  const named = isCore ? undefined : await oldestUnhandled(source, session);
  const ageMs = Math.max(now - Math.min(source.deliveringSince, named?.since ?? now), 0);
  report.oldestMs.streamRecord = ageMs;
  if (ageMs < STREAM_LAG_MS) return;
  const subject = named && now - named.since >= STREAM_LAG_MS ? named.subject : 'A subscription';
  report.add('warning', 'streamLag', `${subject} is ${seconds(ageMs)} behind`, 'Check its handler, or remove the subscription');
}

/** Stored positions also cover the subscriptions of other tabs and instances, and those that nobody has opened. */
async function oldestUnhandled({ opened: { shared }, syncStream }: StatusSource, session: Session) {
  if (session.feeds().length === 0) return undefined;
  const read = (current: Session) =>
    current.useLoaded((engine) => engine.oldestUnhandled(syncStream?.name, syncStream?.tables.slice()), false);
  // In a Worker, only a task of a shared store may load blocks.
  const oldest = shared?.control('database.status', [], read) ?? read(session);
  const [since, source, name] = await withTimeout(CHECK_TIMEOUT_MS, oldest).catch(() => []);
  return since === undefined ? undefined : { since: Number(since), subject: `The subscription '${name}' to '${source}'` };
}
