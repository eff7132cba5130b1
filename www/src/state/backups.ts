// Backups, and tables that are made of them or of the past.
import { backend } from './connection.js';
import { call } from './requests.js';
import { readTables, tables, waitWhile } from './tables.js';
import type { Writer } from './writer.js';

export interface Backup {
  readonly BackupArn: string;
  readonly BackupName: string;
  /** The system makes one itself when a table with point-in-time recovery is deleted. */
  readonly BackupType: 'USER' | 'SYSTEM';
  readonly BackupCreationDateTime: number;
  readonly BackupExpiryDateTime?: number;
  readonly BackupSizeBytes: number;
  readonly TableName: string;
}

/** What a table is made of: a backup, or a table as it was at a second. */
export type Source = { readonly BackupArn: string } | { readonly SourceTableName: string; readonly RestoreDateTime: number };

const LONGEST_NAME = 255;

/** The backups of a table, or of all tables, the newest first. Those of tables that are gone are among them. */
export async function listBackups(TableName?: string, region = backend.value): Promise<readonly Backup[]> {
  const found: Backup[] = [];
  let ExclusiveStartBackupArn: string | undefined;
  do {
    const input = {
      BackupType: 'ALL',
      ...(TableName && { TableName }),
      ...(ExclusiveStartBackupArn && { ExclusiveStartBackupArn }),
    };
    const page = await call('ListBackups', input, region);
    found.push(...(page['BackupSummaries'] as readonly Backup[]));
    ExclusiveStartBackupArn = page['LastEvaluatedBackupArn'] as string | undefined;
  } while (ExclusiveStartBackupArn !== undefined);
  return found.sort((a, b) => b.BackupCreationDateTime - a.BackupCreationDateTime);
}

/** Makes a table, and resolves once it can be used. */
export async function restore(writer: Writer, TargetTableName: string, source: Source): Promise<void> {
  const operation = 'BackupArn' in source ? 'RestoreTableFromBackup' : 'RestoreTableToPointInTime';
  await writer.change(operation, { TargetTableName, ...source });
  await waitWhile('CREATING', TargetTableName, writer.region);
  if (writer.region === backend.value) await readTables();
}

/** A name that no table has: the table's own once it is gone, or else one that says what the new table is. */
export function nameFor(table: string, what = 'restored'): string {
  const taken = new Set(tables.value?.map(({ TableName }) => TableName));
  if (!taken.has(table)) return table;
  for (let n = 1; ; n += 1) {
    const end = n === 1 ? `-${what}` : `-${what}-${n}`;
    const name = table.slice(0, LONGEST_NAME - end.length) + end;
    if (!taken.has(name)) return name;
  }
}

/** Creates an on-demand backup, and returns its ARN. */
export async function createBackup(writer: Writer, TableName: string, BackupName: string): Promise<string> {
  const { BackupDetails } = await writer.change('CreateBackup', { TableName, BackupName });
  return (BackupDetails as Backup).BackupArn;
}
