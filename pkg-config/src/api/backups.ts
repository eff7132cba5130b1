// Connects the backup jobs of an engine with the archive, whose module is loaded on first use.

import type { TableDescription } from '../base/types/api.js';
import type { ArchivedDatabase, OperationHost } from '../database/archive/operations.js';
import type { TableRequest } from '../database/archive/restores.js';
import { jsonCaller } from '../database/client/caller.js';
import type { BackupJob } from '../database/engine/backup-jobs.js';
import type { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import { loadFeature } from '../deployments/platform.js';
import { failTransfer } from './transfers.js';

/** On a single owner or a root. Returns false if the name is taken. */
export async function restoreTable(session: Session, settings: Settings, request: TableRequest): Promise<boolean> {
  const { restoresOf } = await loadFeature('archive');
  try {
    await restoresOf(session, settings).restoreTable(request);
    return true;
  } catch (error) {
    if ((error as Error).name === 'TableAlreadyExistsException') return false;
    throw error;
  }
}

async function describeTable(session: Session, TableName: string): Promise<TableDescription | undefined> {
  const caller = jsonCaller(session);
  try {
    return ((await caller.call(caller.operation('DescribeTable'), { TableName })) as { Table: TableDescription }).Table;
  } catch (error) {
    if ((error as Error).name === 'ResourceNotFoundException') return undefined;
    throw error;
  }
}

/** Makes the backup operations of a session use the archive. */
export function runBackups(session: Session, settings: Settings, database: ArchivedDatabase): void {
  const host: OperationHost = {
    ...database,
    describeTable: (name) => describeTable(session, name),
    runExport: (job, read) =>
      loadFeature('transfers').then(
        ({ runExport, transferHost }) => runExport(transferHost(session, settings), job, read),
        (error) => failTransfer(session, job.id, error),
      ),
  };
  const run = async (job: BackupJob) => new (await loadFeature('archive')).ArchiveOperation(session, host).run(job);
  const take = () => (session.isOpen ? session.use((engine) => engine.takeBackupJob()) : undefined);
  session.onBackupJob = () => {
    for (let job = take(); job !== undefined; job = take()) void session.track(run(job));
  };
  session.onBackupJob();
}

/** The same outside Durable Objects, if the session has an archive. */
export function runLocalBackups(session: Session, settings: Settings): void {
  const shipper = session.persistence?.shipper;
  if (shipper === undefined || settings.archiveHost !== undefined) return;
  runBackups(session, settings, {
    archive: async () => (await loadFeature('archive')).shippedArchive(shipper),
    flush: async () => ({ time: session.time(), positions: [await shipper.flush()] }),
    restoreTable: (request) => restoreTable(session, settings, request),
  });
}
