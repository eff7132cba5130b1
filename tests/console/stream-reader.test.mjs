// The Stream page's reader on a real database, without a browser.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { Store } from '../js/shared/store.mjs';
import { source } from './support/source.mjs';

const { StreamReader } = await source('views/table/stream/records.ts');
const TableName = 'Events';

async function setUp(t, options = { storage: 'memory', clock: 'virtual' }) {
  const db = await Snowglobe.open(options);
  t.after(() => db.close());
  const { TableDescription } = await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  });
  let [written, downloaded] = [0, 0];
  const call = async (operation, input) => {
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDBStreams_20120810.${operation}` };
    const response = await db.fetch('http://localhost/', { method: 'POST', headers, body: JSON.stringify(input) });
    const output = await response.json();
    if (!response.ok) throw Object.assign(new Error(output.message), { name: output.__type.split('#')[1] });
    downloaded += output.Records?.length ?? 0;
    return output;
  };
  return {
    db,
    readerAt: (start) => new StreamReader(call, TableDescription.LatestStreamArn, start),
    async write(items, pauseMs = 0) {
      for (let n = 0; n < items; n += 1) {
        if (pauseMs > 0) await db.cluster.advance(pauseMs);
        await db.putItem({ TableName, Item: { id: { N: String(++written) } } });
      }
    },
    async assertNewest(reader, downloadMax, length = Math.min(written, 200)) {
      downloaded = 0;
      await reader.read();
      assert.deepEqual(
        reader.records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)),
        Array.from({ length }, (_, n) => written - n),
      );
      assert.ok(downloaded <= downloadMax, `it downloaded ${downloaded} of ${written} records`);
    },
  };
}

test('one read has the newest records, and downloads few others, also across splits and expired iterators', async (t) => {
  const { db, readerAt, write, assertNewest } = await setUp(t);
  const follower = readerAt('tail');
  for (const items of [0, 1, 199, 1, 1_002, 10_000]) {
    await write(items);
    await assertNewest(readerAt('tail'), 270);
    await assertNewest(follower, 770);
  }
  await db.cluster.split(db.cluster.describe().partitions[0].id);
  await write(30, 60_000);
  await assertNewest(readerAt('tail'), 300);
  await assertNewest(follower, 30);
});

test('one read has the newest records of a shared store, whose sequence numbers have gaps', async (t) => {
  let now = Date.UTC(2030, 0, 1);
  const { readerAt, write, assertNewest } = await setUp(t, { storage: new Store().adapter(), clock: () => now });
  const follower = readerAt('tail');
  for (const items of [1, 2, 700, 1, 150, 100]) {
    now += 600_000;
    await Promise.all(Array.from({ length: items }, () => write(1)));
    for (const reader of [readerAt('tail'), follower]) await assertNewest(reader, 8_000);
  }
});

test('without the search, it reports unread records and gaps', async (t) => {
  const { db, readerAt, write, assertNewest } = await setUp(t);
  await write(3_000);
  const [oldest, latest] = [readerAt('oldest'), readerAt('latest')];
  await oldest.read();
  assert.equal(oldest.isBehind, true);
  await assertNewest(oldest, 500);
  await assertNewest(latest, 0, 0);
  assert.deepEqual([oldest.isBehind, latest.hasGap], [false, false]);
  await db.cluster.advance(20 * 60_000);
  await latest.read();
  assert.equal(latest.hasGap, true);
  await write(2);
  await assertNewest(latest, 2, 2);
});
