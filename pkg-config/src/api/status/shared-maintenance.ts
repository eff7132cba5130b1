// The problem `maintenanceLag`. An instance that its host ends reports no failure, so only the stored state shows it.

import type { SharedBackend } from '../../database/shared-log/backend.js';
import { CHECK_TIMEOUT_MS, type Report, withTimeout } from './report.js';

/** A checkpoint is attempted at each multiple of the limit, and responses wait for it from the second. */
const LOG_LOAD_MAX = 4;
const MERGE_LAG_MAX = 64;
/** From the deadline of a cleanup to the end of the day within which data is erased. */
const CLEANUP_HOURS_MAX = 4;

const ACTION = 'If this lasts, call db.compact() from a machine without a CPU limit';

export async function checkSharedMaintenance(report: Report, shared: SharedBackend): Promise<void> {
  // Other checks report a failing storage.
  const lag = await withTimeout(CHECK_TIMEOUT_MS, shared.maintenanceLag()).catch(() => undefined);
  if (lag === undefined) return;
  const warn = (message: string) => report.add('warning', 'maintenanceLag', message, ACTION);
  const cleanupHours = Math.floor(lag.cleanupMs / 3_600_000);
  if (lag.logLoad >= LOG_LOAD_MAX) warn(`No checkpoint has replaced the log, which has ${lag.logLoad} times its limit`);
  else if (lag.mergeLag >= MERGE_LAG_MAX) warn(`Merges are ${lag.mergeLag} checkpoints behind`);
  else if (cleanupHours >= CLEANUP_HOURS_MAX) warn(`A cleanup began ${cleanupHours} hours ago, and has not ended`);
}
