// Backups, restores and the past, as an application uses them: over restarts, and through the AWS SDK.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';

const directory = await mkdtemp(join(tmpdir(), 'snowglobe-backups-'));
after(() => rm(directory, { recursive: true, force: true }));

const shop = {
  TableName: 'Shop',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const item = { TableName: 'Shop', Key: { id: 'a' } };

/** What the item says in a table. */
async function priceIn(db, TableName) {
  const { Item } = await db.documentClient().get({ ...item, TableName });
  return Item?.price;
}

for (const [where, storage] of [
  ['a folder', { directory }],
  ['a storage without append', new MemoryStorage()],
]) {
  test(`backups and the past are there after a restart: ${where}`, async () => {
    const open = (day) => Snowglobe.open({ storage, clock: { virtual: new Date(day) } });
    const db = await open('2030-01-01');
    await db.createTable(shop);
    const doc = db.documentClient();
    await doc.put({ TableName: 'Shop', Item: { id: 'a', price: 1 } });
    const { BackupDetails } = await db.createBackup({ TableName: 'Shop', BackupName: 'first' });
    await db.updateContinuousBackups({
      TableName: 'Shop',
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
    });
    const moments = [];
    for (const price of [2, 3, 4]) {
      await db.cluster.advance(3_600_000);
      await doc.put({ TableName: 'Shop', Item: { id: 'a', price } });
      moments.push({ price, at: db.cluster.describe().now });
    }
    await db.close();

    const again = await open('2030-01-02');
    await again.restoreTableFromBackup({ TargetTableName: 'First', BackupArn: BackupDetails.BackupArn });
    assert.equal(await priceIn(again, 'First'), 1);
    for (const { price, at } of moments) {
      const TargetTableName = `Restored-${price}`;
      await again.restoreTableToPointInTime({ SourceTableName: 'Shop', TargetTableName, RestoreDateTime: at / 1000 });
      assert.equal(await priceIn(again, TargetTableName), price);
    }
    await again.close();
  });
}

test('a view of the past is read-only, and has the tables that remember', async () => {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', history: 2 });
  await db.createTable(shop);
  const doc = db.documentClient();
  await doc.put({ TableName: 'Shop', Item: { id: 'a', price: 1 } });
  const before = db.cluster.describe().now;
  await db.cluster.advance(60_000);
  await doc.put({ TableName: 'Shop', Item: { id: 'a', price: 2 } });
  const then = await db.at(new Date(before + 30_000));
  assert.equal(await priceIn(then, 'Shop'), 1);
  await assert.rejects(then.documentClient().delete(item), { name: 'ServiceUnavailable', message: /point-in-time view/ });
  assert.equal(await priceIn(await db.at(db.cluster.describe().now), 'Shop'), 2);
  await db.cluster.advance(3 * 86_400_000);
  await assert.rejects(db.at(before), { name: 'RangeError', message: /^No table has history for 2/ });
  await assert.rejects(db.at('yesterday'), TypeError);
  await assert.rejects(db.at(db.cluster.describe().now + 60_000), { name: 'RangeError', message: /is in the future/ });
  await db.close();
});

test('a clock that is set back does not extend the PITR window over expired history', async () => {
  const [start, hour] = [Date.UTC(2030, 0, 1), 3_600_000];
  let now = start;
  const options = { storage: new MemoryStorage(), clock: () => now, history: 1 };
  const first = await Snowglobe.open(options);
  await first.createTable(shop);
  now += 30 * hour;
  await first.documentClient().put({ TableName: 'Shop', Item: { id: 'a', price: 1 } });
  await first.close();

  now -= 2 * hour;
  const db = await Snowglobe.open(options);
  const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName: 'Shop' });
  const { EarliestRestorableDateTime } = ContinuousBackupsDescription.PointInTimeRecoveryDescription;
  assert.deepEqual(EarliestRestorableDateTime, new Date(start + 6 * hour));
  await assert.rejects(db.at(start + 5 * hour), RangeError);
  assert.equal(await priceIn(db, 'Shop'), 1);
  await db.close();
});

/** A storage that awaits `storage.before[method]()`, once, before the next call of that method. */
class SlowStorage extends MemoryStorage {
  before = {};

  async #pause(method) {
    const pause = this.before[method];
    delete this.before[method];
    await pause?.();
  }

  async list(prefix) {
    await this.#pause('list');
    return super.list(prefix);
  }

  async get(key) {
    await this.#pause('get');
    return super.get(key);
  }
}

async function priceAt(db, ms) {
  const past = await db.at(ms);
  return priceIn(past, 'Shop').finally(() => past.close());
}

test('changes that are ahead of the clock are dated to the second in which loading starts', async () => {
  const start = Date.UTC(2030, 0, 1);
  let now = start;
  const storage = new SlowStorage();
  const options = { storage, clock: () => now, history: 1 };
  const first = await Snowglobe.open(options);
  await first.createTable(shop);
  await first.documentClient().put({ TableName: 'Shop', Item: { id: 'a', price: 1 } });
  now = start + 100_000;
  await first.documentClient().put({ TableName: 'Shop', Item: { id: 'a', price: 2 } });
  await first.close();

  now = start + 50_000;
  storage.before.get = () => {
    now += 6_000;
  };
  const db = await Snowglobe.open(options);
  assert.equal(now, start + 56_000);
  assert.deepEqual([await priceAt(db, start + 49_000), await priceAt(db, start + 50_000)], [1, 2]);
  await db.close();
});

/** Opens a database while its owner runs `work`, before the opening has listed the stored keys. */
async function openDuring(clock, work) {
  const storage = new SlowStorage();
  const options = { storage, clock, history: 1 };
  const owner = await Snowglobe.open(options);
  await owner.createTable(shop);
  await owner.updateTimeToLive({ TableName: 'Shop', TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  storage.before.list = async () => {
    await work(owner.documentClient());
    await owner.close();
  };
  return Snowglobe.open(options);
}

test('changes that another process makes during an opening keep their time', async () => {
  const start = Date.UTC(2030, 0, 1);
  let now = start;
  const db = await openDuring(
    () => now,
    async (doc) => {
      for (const price of [1, 2, 3]) {
        now = start + price * 10_000;
        await doc.put({ TableName: 'Shop', Item: { id: 'a', price } });
      }
    },
  );
  now = start + 60_000;
  const prices = [];
  for (const seconds of [9, 10, 19, 20, 29, 30]) prices.push(await priceAt(db, start + seconds * 1000));
  assert.deepEqual(prices, [undefined, 1, 1, 2, 2, 3]);
  await db.close();
});

test('an item that another process writes during an opening does not expire early', async () => {
  const start = Date.UTC(2030, 0, 1);
  let now = start;
  const db = await openDuring(
    () => now,
    (doc) => {
      now = start + 300_000;
      return doc.put({ TableName: 'Shop', Item: { id: 'a', price: 1, expires: start / 1000 + 400 } });
    },
  );
  now = start + 390_000;
  assert.equal(await priceIn(db, 'Shop'), 1);
  now = start + 500_000;
  assert.equal(await priceIn(db, 'Shop'), undefined);
  await db.close();
});

test('the AWS SDK backs up, lists and restores', async () => {
  const db = await Snowglobe.open({ storage: 'memory' });
  const sdk = new DynamoDB(db.clientConfig());
  await sdk.createTable(shop);
  const { BackupDetails } = await sdk.createBackup({ TableName: 'Shop', BackupName: 'first' });
  assert(BackupDetails.BackupCreationDateTime instanceof Date);
  const { BackupSummaries } = await sdk.listBackups({ TimeRangeLowerBound: BackupDetails.BackupCreationDateTime });
  assert.equal(BackupSummaries[0].BackupArn, BackupDetails.BackupArn);
  const { TableDescription } = await sdk.restoreTableFromBackup({
    TargetTableName: 'Again',
    BackupArn: BackupDetails.BackupArn,
  });
  assert.equal(TableDescription.RestoreSummary.RestoreInProgress, true);
  const { ContinuousBackupsDescription } = await sdk.describeContinuousBackups({ TableName: 'Again' });
  assert.equal(ContinuousBackupsDescription.ContinuousBackupsStatus, 'ENABLED');
  await db.close();
});
