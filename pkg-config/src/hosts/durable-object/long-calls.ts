// `compact()` and `verify()` in a Durable Object. They span invocations, so a rollback or an eviction may replace their engine.
import { DatabaseClosedError } from '../../base/errors.js';
import { StorageError } from '../../base/storage-error.js';
import type { Session } from '../../database/engine/session.js';
import type { CompactionProgress } from '../../database/engine/session-persistence.js';
import { SupersededError } from '../../database/engine/superseded-error.js';
import type { ObjectPauses } from './pauses.js';

/** A verification starts over on each new engine. Beside regular rollbacks, it would never end. */
const VERIFICATIONS_MAX = 10;

/** Nothing is in flight between two slices, so no request depends on the pause. */
export async function compactInSlices(
  pauses: ObjectPauses,
  slice: (progress: CompactionProgress) => unknown,
  flush: () => Promise<void>,
  closed: Promise<void>,
): Promise<void> {
  const progress: CompactionProgress = { isDone: false, unmerged: undefined };
  await slice(progress);
  try {
    while (!progress.isDone) {
      await flush();
      await pauses.yieldJob(pauses.limits.mergedBytes);
      await slice(progress);
    }
  } catch (error) {
    // `close()` takes the compaction over.
    if (!(error instanceof DatabaseClosedError)) throw error;
    await closed;
  }
}

/** @param checkStorage supersedes the session if a rollback or `deleteAll()` has removed its data */
export function withLimitedRestarts(
  verify: (session: Session) => unknown,
  checkStorage: () => Promise<void>,
): (session: Session) => Promise<unknown> {
  let attempts = 0;
  return async (session) => {
    if (++attempts > VERIFICATIONS_MAX) {
      const advice = 'Retry it while no transaction that writes to the database is rolled back';
      throw new StorageError('busy', `the database was reloaded ${VERIFICATIONS_MAX} times during verify(). ${advice}`);
    }
    const problems = (await verify(session)) as readonly unknown[];
    if (problems.length === 0) return problems;
    // Segments that were removed during a pause look like damage.
    if (session.isOpen) await checkStorage();
    if (session.isSuperseded) throw new SupersededError('the database was reloaded during verify()', false);
    return problems;
  };
}
