// The problem `ttlOff`: a restore holds back TTL, and only the application can end that.

import { lineageOf } from '../../database/archive/lineage.js';
import { tablesWithHeldTtl } from '../../database/engine/restore-state.js';
import type { Session } from '../../database/engine/session.js';
import type { TableDefinition } from '../../database/template/definition.js';
import type { Report } from './report.js';

/** Programs wait for the state `ok` before they check the restored data and enable TTL. */
const GRACE_MS = 86_400_000;

const ACTION = 'Check that its expired items may be deleted, and call updateTimeToLive(). Or remove the TTL from the template';

export function checkHeldTtl(report: Report, session: Session, template: readonly TableDefinition[]): void {
  const held = session.use(tablesWithHeldTtl);
  if (held.length === 0 || session.time() - (session.use(lineageOf)?.time ?? 0) < GRACE_MS) return;
  for (const { create, expiry } of template) {
    if (expiry === undefined || !held.includes(String(create.TableName))) continue;
    report.add(
      'warning',
      'ttlOff',
      `The table ${create.TableName} was restored, so the template does not enable its TTL`,
      ACTION,
    );
  }
}
