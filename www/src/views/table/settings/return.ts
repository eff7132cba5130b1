// What brings a deleted table back: a backup, and the settings that a restore drops.
import type { Backend, Document } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { createBackup, restore } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { call } from '../../../state/requests.js';
import { onward } from '../../../state/route.js';
import { noteReturn } from '../../../state/same-table.js';
import { currentTable } from '../../../state/tables.js';
import type { Undo } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { known, type Setting, scalingAndInsightsOf, settingBy, undoByRecreating } from '../recreation.js';
import { tagsOf } from './table-tags.js';

/** Backs up a table that is about to be deleted. Returns the undo of that deletion. */
export async function prepareReturn(writer: Writer, { TableName }: TableDescription, backupName: string): Promise<Undo> {
  const table = await currentTable(TableName, writer.region);
  const settings = await settingsOf(table, writer.region);
  const BackupArn = await createBackup(writer, TableName, backupName);
  const create = (undoer: Writer) => restore(undoer, TableName, { BackupArn });
  const undo = undoByRecreating({ table: TableName, name: TableName, create, settings });
  return async (undoer) => {
    const goOn = onward();
    const notice = await undo(undoer);
    noteReturn(table, await currentTable(TableName, undoer.region));
    if (undoer.region === backend.value) goOn(['table', TableName, 'items']);
    return notice;
  };
}

async function settingsOf(table: TableDescription, region: Backend): Promise<readonly Setting[]> {
  const { TableName, TableArn: ResourceArn, StreamSpecification, TableClassSummary, GlobalSecondaryIndexes = [] } = table;
  const indexes = [undefined, ...GlobalSecondaryIndexes.map(({ IndexName }) => IndexName)];
  const [expiry, recovery, { Policy }, Tags, kinesis, ...ofIndexes] = await Promise.all([
    known(call('DescribeTimeToLive', { TableName }, region), {}),
    known(call('DescribeContinuousBackups', { TableName }, region), {}),
    known(call('GetResourcePolicy', { ResourceArn }, region), {}),
    known(tagsOf(ResourceArn, region), []),
    known(call('DescribeKinesisStreamingDestination', { TableName }, region), {}),
    ...indexes.map((index) => scalingAndInsightsOf(region, table, index)),
  ]);
  const { TimeToLiveStatus, AttributeName } = (expiry['TimeToLiveDescription'] ?? {}) as Document;
  const { PointInTimeRecoveryDescription = {} } = (recovery['ContinuousBackupsDescription'] ?? {}) as Document;
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays } = PointInTimeRecoveryDescription as Document;
  const destinations = (kinesis['KinesisDataStreamDestinations'] ?? []) as readonly Document[];
  const settings: (Setting | false)[] = [
    StreamSpecification?.StreamEnabled === true && settingBy('Stream', 'UpdateTable', { TableName, StreamSpecification }),
    TableClassSummary !== undefined &&
      settingBy('Table class', 'UpdateTable', { TableName, TableClass: TableClassSummary.TableClass }),
    TimeToLiveStatus === 'ENABLED' &&
      settingBy('TTL', 'UpdateTimeToLive', { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } }),
    Tags.length > 0 && settingBy('Tags', 'TagResource', { ResourceArn, Tags }),
    PointInTimeRecoveryStatus === 'ENABLED' &&
      settingBy('PITR', 'UpdateContinuousBackups', {
        TableName,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
      }),
    ...ofIndexes.flat(),
    destinations.some(({ DestinationStatus }) => DestinationStatus === 'ACTIVE') && { name: 'Kinesis streaming destination' },
    Boolean(table.Replicas?.length) && { name: 'Replication to other regions' },
    // It comes last, because it may deny the other requests.
    Policy !== undefined && settingBy('Resource policy', 'PutResourcePolicy', { ResourceArn, Policy }),
  ];
  return settings.filter((setting) => setting !== false);
}
