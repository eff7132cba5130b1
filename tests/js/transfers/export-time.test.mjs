// An export reaches the present: it has every write that was acknowledged before it began.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';

const START = Date.UTC(2030, 0, 1);
const MINUTE = 60_000;
const TableName = 'fruit';

/** A table with PITR. `exported` returns the number of items in an export. */
async function open(t, clock) {
  const db = await Snowglobe.open({ storage: 'memory', clock, buckets: { exports: new MemoryStorage() } });
  t.after(() => db.close());
  const { TableDescription } = await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
  const put = (S) => db.putItem({ TableName, Item: { id: { S } } });
  const exported = async (input) => {
    let job = await db.exportTableToPointInTime({ TableArn: TableDescription.TableArn, S3Bucket: 'exports', ...input });
    while (job.ExportDescription.ExportStatus === 'IN_PROGRESS') {
      await new Promise((resolve) => setTimeout(resolve, 5));
      job = await db.describeExport({ ExportArn: job.ExportDescription.ExportArn });
    }
    return job.ExportDescription.ItemCount;
  };
  return { db, put, exported };
}

for (const clock of ['real', 'virtual']) {
  test(`a full export has the latest writes, on a ${clock} clock`, async (t) => {
    const { db, put, exported } = await open(t, clock);
    await put('fig');
    assert.equal(await exported(), 1);
    if (clock === 'virtual') db.cluster.advance(MINUTE);
    await put('pear');
    assert.equal(await exported(), 2);
    assert.equal(await exported({ ExportTime: new Date(clock === 'real' ? Date.now() : db.cluster.describe().now) }), 2);
  });
}

test('a full export of a recent second has its writes and no later ones', async (t) => {
  const { db, put, exported } = await open(t, { virtual: START });
  for (const id of ['fig', 'pear', 'plum']) {
    await put(id);
    db.cluster.advance(1_000);
  }
  await put('quince');
  for (const second of [0, 1, 2, 3]) assert.equal(await exported({ ExportTime: new Date(START + second * 1_000) }), second + 1);
});

test('an incremental export reaches the present, and its end is exclusive', async (t) => {
  const { db, put, exported } = await open(t, { virtual: START });
  const since = (from, to) =>
    exported({
      ExportType: 'INCREMENTAL_EXPORT',
      IncrementalExportSpecification: { ExportFromTime: new Date(from), ...(to && { ExportToTime: new Date(to) }) },
    });
  await put('fig');
  db.cluster.advance(19 * MINUTE);
  await put('pear');
  db.cluster.advance(MINUTE);
  await put('plum');
  assert.equal(await since(START), 3);
  assert.equal(await since(START + MINUTE), 2);
  assert.equal(await since(START, START + 20 * MINUTE), 2);
  db.cluster.advance(500);
  assert.equal(await since(START, START + 20 * MINUTE + 500), 3);
});
