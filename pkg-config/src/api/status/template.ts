// The differences between a database and its template or version.

import { handlePolicy, lacksVersion, ownHandle, schemaState } from '../../database/engine/schema-version.js';
import type { Session } from '../../database/engine/session.js';
import type { StorageJob } from '../../database/engine/storage-jobs.js';
import type { TableDefinition } from '../../database/template/definition.js';
import { drift } from '../../database/template/drift.js';
import type { Report } from './report.js';

export function checkPausedTtl(report: Report, session: Session, jobs: readonly StorageJob[], isReadOnly: boolean): void {
  for (const table of session.use((engine) => engine.pausedTables()))
    report.add(
      'warning',
      'ttlOff',
      `TTL deletes nothing in the table ${table}, because the template lacks that TTL`,
      'Declare it in the template again, or disable it with updateTimeToLive()',
    );
  // `isSweepOverdue()` would miss the pause in an engine that has not lived until its first sweep, as in a shared store.
  if (isReadOnly || !jobs.some(({ kind }) => kind === 'ttl') || !session.use(lacksVersion)) return;
  const { target } = session.use(schemaState);
  report.add(
    'warning',
    'ttlOff',
    `TTL deletes nothing, because the database has version ${target}, and is open without it`,
    "Open it with the application's version and upgrade, or pass --run-ttl to snowglobe serve",
  );
}

export function checkDrift(report: Report, session: Session, tables: readonly TableDefinition[]): void {
  const found = session.use((engine) => {
    // A pending upgrade may resolve it, and a later release has its own template.
    const isCurrent = handlePolicy(schemaState(engine), ownHandle(engine)).stored === 'current';
    return isCurrent ? drift(engine, tables) : [];
  });
  for (const difference of found)
    report.add(
      'warning',
      'templateDiffers',
      `A table differs from the template: ${difference}`,
      'Correct the template, or raise version and delete the old definition in upgrade',
    );
}
