// Tables as a whole: a backup and a restore, an export to a bucket and an import from there. For comparison, `snowglobe serve` gets
// the same items through BatchWriteItem, eight requests at a time.

import { marshall } from '@aws-sdk/util-dynamodb';
import { item } from './documents.mjs';
import { openHttpSubjects } from './http.mjs';
import { measure } from './rounds.mjs';
import { TABLE_DEFINITION } from './snowglobe-subject.mjs';

const BUCKET = 'bench';
const SOURCE = 'Source';
const BATCH = 25;
const REQUESTS_AT_ONCE = 8;
/** How many items are sent over HTTP in a round. */
const SENT = 2_500;

/**
 * @param {{Snowglobe: object, MemoryStorage: object}} modules
 * @param {{rounds: number, items: number, cli: string}} plan
 * @returns {Promise<Record<string, Record<string, {median: number, best: number}>>>} microseconds an item
 */
export async function measureTransfers({ Snowglobe, MemoryStorage }, { rounds, items, cli }) {
  const bucket = new MemoryStorage();
  const lines = Array.from({ length: items }, (_, n) => `${JSON.stringify({ Item: marshall(item(n)) })}\n`);
  await bucket.put('items/all.json', new TextEncoder().encode(lines.join('')));
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', buckets: { [BUCKET]: bucket } });
  const own = { name: 'snowglobe', operations: await jobs(db, items) };
  const served = await openHttpSubjects({ cli }, BATCH, ['snowglobe serve']);
  const subjects = [own, ...served.map(({ name, operations }) => ({ name, operations: { import: batches(operations) } }))];
  const results = await measure(subjects, ['backup', 'restore', 'export', 'import'], { rounds, burst: 1 });
  for (const subject of served) await subject.close();
  await db.close();
  const anItem = ({ median, best }, count) => ({ median: median / count, best: best / count });
  return Object.fromEntries(
    Object.entries(results).map(([name, figures]) => {
      const count = name === own.name ? items : SENT;
      return [name, Object.fromEntries(Object.entries(figures).map(([what, figure]) => [what, anItem(figure, count)]))];
    }),
  );
}

async function jobs(db, items) {
  let made = 0;
  const ended = async (ask, member, count) => {
    for (;;) {
      const told = (await ask())[member];
      const status = told.ImportStatus ?? told.ExportStatus;
      if (status === 'COMPLETED' && told[count] === items) return;
      if (status !== 'IN_PROGRESS') throw new Error(`${status}: ${told.FailureMessage}`);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  };
  const importTable = async (TableName) => {
    const { ImportTableDescription } = await db.importTable({
      S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix: 'items/' },
      InputFormat: 'DYNAMODB_JSON',
      TableCreationParameters: { ...TABLE_DEFINITION, TableName },
    });
    const { ImportArn } = ImportTableDescription;
    await ended(() => db.describeImport({ ImportArn }), 'ImportTableDescription', 'ImportedItemCount');
  };
  /** The table is in the way of the next round. Deleting it costs nothing beside making it. */
  const forgotten = async (make) => {
    made += 1;
    const TableName = `Copy-${made}`;
    await make(TableName);
    await db.deleteTable({ TableName });
  };
  await importTable(SOURCE);
  const { BackupDetails } = await db.createBackup({ TableName: SOURCE, BackupName: 'first' });
  const { Table } = await db.describeTable({ TableName: SOURCE });
  await db.updateContinuousBackups({
    TableName: SOURCE,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  await db.cluster.advance(600_000);
  return {
    backup: () => db.createBackup({ TableName: SOURCE, BackupName: 'next' }),
    restore: () =>
      forgotten((TargetTableName) => db.restoreTableFromBackup({ TargetTableName, BackupArn: BackupDetails.BackupArn })),
    export: async () => {
      const { ExportDescription } = await db.exportTableToPointInTime({ TableArn: Table.TableArn, S3Bucket: BUCKET });
      const { ExportArn } = ExportDescription;
      await ended(() => db.describeExport({ ExportArn }), 'ExportDescription', 'ItemCount');
    },
    import: () => forgotten(importTable),
  };
}

/** Sends the items of a round. */
function batches(operations) {
  return async () => {
    let left = SENT / BATCH;
    const send = async () => {
      while (left > 0) {
        left -= 1;
        await operations['batch write 25']();
      }
    };
    await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, send));
  };
}
