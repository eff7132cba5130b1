// What brings a deleted table back: a backup, and the settings that a restore drops.
import { type Backend, type Document, ServiceError } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { createBackup, restore } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import { call, change } from '../../../state/requests.js';
import { onward } from '../../../state/route.js';
import { readTable } from '../../../state/tables.js';
import { tagsOf } from './table-tags.js';

/** A request that sets something again. */
type Step = readonly [operation: string, input: Document];

/** A backup of a table that is about to be deleted. */
export interface Return {
  /** Restores the table under its name, with its settings. */
  readonly bringBack: () => Promise<void>;
}

export async function prepareReturn(table: TableDescription, backupName: string, region: Backend | undefined): Promise<Return> {
  const { TableName } = table;
  const steps = await stepsFor(table, region);
  const BackupArn = await createBackup(TableName, backupName, region);
  const bringBack = async () => {
    const goOn = onward();
    await restore(TableName, { BackupArn }, region);
    const refused: string[] = [];
    for (const [operation, input] of steps) {
      await change(operation, input, region).catch((error: unknown) => refused.push(`${operation}: ${sentenceOf(error)}`));
    }
    if (region === backend.value) {
      await readTable(TableName);
      goOn(['table', TableName, 'items']);
    }
    if (refused.length === 0) tell({ kind: 'done', text: `Restored ${TableName}` });
    else tell({ kind: 'problem', text: `Restored ${TableName}, but not all of its settings. ${refused.join(' ')}` });
  };
  return { bringBack };
}

async function stepsFor(table: TableDescription, region: Backend | undefined): Promise<readonly Step[]> {
  const { TableName, TableArn: ResourceArn, StreamSpecification, TableClassSummary } = table;
  const [expiry, recovery, { Policy }, Tags] = await Promise.all([
    known(call('DescribeTimeToLive', { TableName }, region), {}),
    known(call('DescribeContinuousBackups', { TableName }, region), {}),
    known(call('GetResourcePolicy', { ResourceArn }, region), {}),
    known(tagsOf(ResourceArn, region), []),
  ]);
  const { TimeToLiveStatus, AttributeName } = (expiry['TimeToLiveDescription'] ?? {}) as Document;
  const { PointInTimeRecoveryDescription = {} } = (recovery['ContinuousBackupsDescription'] ?? {}) as Document;
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays } = PointInTimeRecoveryDescription as Document;
  const steps: (Step | false)[] = [
    StreamSpecification?.StreamEnabled === true && ['UpdateTable', { TableName, StreamSpecification }],
    TableClassSummary !== undefined && ['UpdateTable', { TableName, TableClass: TableClassSummary.TableClass }],
    TimeToLiveStatus === 'ENABLED' && [
      'UpdateTimeToLive',
      { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } },
    ],
    Tags.length > 0 && ['TagResource', { ResourceArn, Tags }],
    Policy !== undefined && ['PutResourcePolicy', { ResourceArn, Policy }],
    PointInTimeRecoveryStatus === 'ENABLED' && [
      'UpdateContinuousBackups',
      { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays } },
    ],
  ];
  return steps.filter((step) => step !== false);
}

/** What is answered, or else nothing where it is refused: whoever may not read a setting cannot set it again either. */
async function known<Answer>(answer: Promise<Answer>, nothing: Answer): Promise<Answer> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ServiceError) return nothing;
    throw error;
  }
}
