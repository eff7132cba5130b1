// `Snowglobe.restore({ archive })`: runs a restore job to its end, before the application gets the database.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { RESTORE_POINT_OPTIONS, type RestorePointOptions, restorePointOf } from '../../base/restore-point.js';
import { jobState } from '../engine/restore-state.js';
import type { Session } from '../engine/session.js';
import { type ArchiveOptions, archiveOf } from '../options/options.js';
import { isStorageAdapter } from '../storage/adapter.js';
import { type Job, locate, type RestoreSettings, Restores, withRetries } from './restores.js';
import type { Shipper } from './shipper.js';

/** The progress of a restore from an archive. */
export interface RestoreProgress {
  /** The source database. */
  readonly from: string;
  /** The time of the last restored commit, in epoch milliseconds. */
  readonly at: number;
  /** The completed fraction, from 0 to 1. */
  readonly progress: number;
}

/** A state in an archive, for `Snowglobe.restore()`. */
export interface ArchiveSource extends RestorePointOptions {
  /** The source's option `archive`, or only its `storage`. */
  readonly archive: ArchiveOptions | ArchiveOptions['storage'];
  /** Called at the start, after about each megabyte, and at the end. If it throws, the restore stops, and can be resumed. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

/**
 * Finds the source, and returns a function that restores it into a session. So a wrong name, time or key leaves no trace in the target.
 *
 * @throws TypeError for invalid options; the errors of `findRestorePoint()`
 */
export async function prepareRestore(
  source: ArchiveSource,
  target: RestoreSettings,
  hasTarget: boolean,
): Promise<(session: Session) => Promise<void>> {
  rejectUnknown('restore option', source, ['archive', 'onProgress', ...RESTORE_POINT_OPTIONS]);
  const { archive, onProgress } = source;
  expect(onProgress === undefined || typeof onProgress === 'function', 'onProgress', onProgress, 'a function');
  const isStorage = isStorageAdapter(archive) || (isRecord(archive) && 'directory' in archive);
  const settings = {
    ...target,
    archive: archiveOf((isStorage ? { storage: archive } : archive) as ArchiveOptions, target.cwd),
  };
  const point = restorePointOf(source, target.name);
  const request = { ...point, source: point.from };
  const found = await locate(settings, request).catch((error: Error) => {
    // Only the open target shows whether its own incarnation hides the source, or its job has begun before the window moved.
    const mayBeHidden = (target.archive !== undefined || hasTarget) && error.name === 'InvalidRestoreTimeException';
    return mayBeHidden ? undefined : Promise.reject(error);
  });
  return async (session) => {
    const restores = new Restores(session, settings);
    const restore = async (): Promise<void> => {
      const job = restores.jobFor(request) ?? (await restores.restoreDatabase(request, found));
      await runJob(session, restores, job, (progress) => onProgress?.({ from: job.from, at: job.at, progress }));
    };
    const shipper = session.persistence?.shipper as Shipper | undefined;
    await (shipper?.storedBatch === 0 ? shipper.whileRestoring(restore) : restore());
  };
}

export async function runJob(
  session: Session,
  restores: Restores,
  job: Job,
  report: (progress: number) => void,
): Promise<void> {
  try {
    do report(session.use((engine) => jobState(engine, job).progress));
    while (!(await withRetries(() => restores.step(job))));
  } finally {
    restores.close();
  }
  await session.flush();
  report(1);
}
