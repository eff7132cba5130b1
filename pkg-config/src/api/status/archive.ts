// The checks of the archive, and of restores from it.

import { SKEW_MS } from '../../database/archive/types.js';
import { restoreStatus } from '../../database/engine/restore-state.js';
import type { Session } from '../../database/engine/session.js';
import type { Shipping } from '../../database/engine/shipping.js';
import { lazyModule } from '../lazy-modules.js';
import { CHECK_TIMEOUT_MS, describeError, type Report, seconds, withTimeout } from './report.js';

/** Added to `intervalMs`. */
const UPLOAD_LAG_MS = 5 * 60_000;
/** A gap cannot be repaired, so it is a problem only for long enough that a daily check sees it. */
const GAP_REPORTED_MS = 24 * 3_600_000;
const CHECK_BUCKET = "Check the archive's bucket and its credentials. Writes continue, and uploads are retried";

/** The window covers all shards, so only the root reads it. */
export async function checkArchive(report: Report, session: Session, isRoot: boolean): Promise<void> {
  const shipper = session.persistence?.shipper;
  if (shipper === undefined) return;
  const now = session.time();
  const { intervalMs, unshippedBytes, unshippedSince, error, isStopped, gap, isKeyPending } = shipper.status();
  // Uploads follow the host's clock.
  const lagMs = unshippedSince === undefined ? 0 : Math.max(Date.now() - unshippedSince, 0);
  report.oldestMs.unshippedCommit = lagMs;
  report.shard.archive = { unshippedBytes, ...(error && { error }), ...(gap && { gap }) };
  if (isKeyPending) report.shard.usesPreviousKey = true;
  if (isStopped) {
    const action = 'Stop any other writer of this archive, and start a new one: see docs/archive.md';
    report.add('critical', 'archiveStopped', `Archiving has stopped: ${error}`, action);
  } else if (error !== undefined) report.add('warning', 'archiveFailing', `An upload has failed: ${error}`, CHECK_BUCKET);
  else if (lagMs >= intervalMs + UPLOAD_LAG_MS)
    report.add('warning', 'archiveLag', `The archive is ${seconds(lagMs)} behind`, CHECK_BUCKET);
  if (gap !== undefined && Math.abs(now - (gap.to ?? now)) < GAP_REPORTED_MS) {
    const [from, to] = [gap.from, gap.to ?? now].map((time) => new Date(time).toISOString());
    const action = gap.to === undefined ? CHECK_BUCKET : 'Find out why uploads failed. Archiving has resumed';
    report.add('warning', 'archiveGap', `The time from ${from} to ${to} cannot be restored`, action);
  }
  if (!isRoot) return;
  try {
    const window = await readWindow(shipper);
    if (window === undefined) return;
    // The last commit may be from before a correction of the clock.
    const to = session.clock.isReal && window.latest > session.time() + SKEW_MS ? now : window.latest;
    report.database.archive = { from: Math.min(window.earliest, to), to, gaps: window.gaps };
  } catch (cause) {
    if (error !== undefined) return;
    const action = "Check the archive's bucket and its credentials, and run 'snowglobe archive verify'";
    report.add('warning', 'archiveFailing', `The archive cannot be read: ${describeError(cause)}`, action);
  }
}

/** The window takes many calls, so a bucket that is only slow may not deliver it in time. That is no failure. */
function readWindow(shipper: Shipping) {
  let isOnlySlow = false;
  const read = async () => {
    const archive = await (await lazyModule('archive')).shippedArchive(shipper);
    await archive.windowStart();
    isOnlySlow = true;
    return archive.window().finally(() => (isOnlySlow = false));
  };
  return withTimeout(CHECK_TIMEOUT_MS, read()).catch((error) => (isOnlySlow ? undefined : Promise.reject(error)));
}

export function checkRestores(report: Report, session: Session): void {
  for (const restore of session.use(restoreStatus)) {
    const { state, from, table, progress, error } = restore;
    const subject = `The restore of ${table === undefined ? `"${from}"` : `the table ${table}`}`;
    report.database.restore = restore;
    if (state === 'failed') {
      const action = 'Resolve that error or choose another time, and restore again';
      report.add(table === undefined ? 'critical' : 'warning', 'restoreFailed', `${subject} has failed: ${error}`, action);
    } else if (error !== undefined) {
      report.add('warning', 'restoring', `${subject} is being retried: ${error}`, 'Resolve that error');
    } else if (table === undefined) {
      const action = 'Wait. Requests are rejected until it ends';
      report.add('warning', 'restoring', `${subject} is ${Math.floor(progress * 100)} % complete`, action);
    }
  }
}
