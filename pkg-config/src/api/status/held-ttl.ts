// The problem `ttlOff`: a restore or an incomplete upgrade holds back TTL, and only the application can end that.

import { lineageOf } from '../../database/archive/lineage.js';
import { tablesWithHeldTtl } from '../../database/engine/restore-state.js';
import { isIncomplete } from '../../database/engine/schema-policy.js';
import { schemaState } from '../../database/engine/schema-version.js';
import type { Session } from '../../database/engine/session.js';
import type { StorageJob } from '../../database/engine/storage-jobs.js';
import { NO_VERSION } from '../../database/options/options.js';
import type { TableDefinition } from '../../database/template/definition.js';
import type { Report } from './report.js';

/** Programs wait for the state `ok` before they check the restored data and enable TTL. */
const GRACE_MS = 86_400_000;

const ACTION = 'Check that its expired items may be deleted, and call updateTimeToLive(). Or remove the TTL from the template';

/** `readTemplate` is called only for a restored database. */
export async function checkHeldTtl(
  report: Report,
  session: Session,
  readTemplate: () => Promise<readonly TableDefinition[]>,
): Promise<void> {
  const held = session.use(tablesWithHeldTtl);
  if (held.length === 0 || session.time() - (session.use(lineageOf)?.time ?? 0) < GRACE_MS) return;
  for (const { create, expiry } of await readTemplate()) {
    if (expiry === undefined || !held.includes(String(create.TableName))) continue;
    report.add(
      'warning',
      'ttlOff',
      `The table ${create.TableName} was restored, so the template does not enable its TTL`,
      ACTION,
    );
  }
}

/**
 * An opening with `version` ends its pause by itself, or reports why it cannot. `isSweepOverdue()` would miss the pause in an engine
 * that has not lived until its first sweep, as in a shared store, so this looks for a sweep among the `jobs`.
 */
export function checkPausedTtl(report: Report, session: Session, jobs: readonly StorageJob[]): void {
  if (!jobs.some(({ kind }) => kind === 'ttl') || session.use((engine) => engine.wantedVersion()) !== NO_VERSION) return;
  const state = session.use(schemaState);
  if (!isIncomplete(state)) return;
  report.add(
    'warning',
    'ttlOff',
    `TTL deletes nothing, because the upgrade to version ${state.target} is incomplete`,
    `Open the database with version: ${state.target} and a corrected upgrade`,
  );
}
