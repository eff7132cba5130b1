// Dates and restores after the host's clock was stepped, in an open database and across a restart.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { CLOCK_READINGS, CLOCK_STEPS, CLOCK_WINDOW, minute } from '../../released/clock-steps.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { LAYOUTS, TableName, withDatabase } from '../support/layouts.mjs';
import { generator } from '../support/random.mjs';
import { down, Site, Snowglobe } from './shipping-support.mjs';

const { openBucket } = await load('deployments/archive/bucket.js');
const { prune } = await load('database/archive/retention.js');
const { readState } = await load('database/archive/shipping-state.js');

const DAY = 1440;
const Key = { id: 0 };
const AMBIGUOUS = /ambiguous, because the clock jumped back from 2029-01-01T00:40:00.* to 2029-01-01T00:21:00/;

let now;
Date.now = () => now;

const read = async (db, table = TableName) => (await db.documentClient().get({ TableName: table, Key })).Item?.value;
const valueIn = (opening) => opening.then((db) => read(db).finally(() => db.close()));

/** Its times are minutes. */
class Subject extends Site {
  static async start(t, mode, at = 0) {
    now = minute(at);
    return Object.assign(new Subject(t), { mode }).open();
  }

  open(options) {
    return super.open({ clock: 'real', history: 35, ...options });
  }

  async goTo(time) {
    if (this.mode.includes('checkpoints')) await this.db.compact();
    if (this.mode.includes('restarts')) await this.db.close();
    now = minute(time);
    if (this.mode.includes('restarts')) await this.open();
    await read(this.db);
  }

  /** Each write stores its time. */
  async write(...times) {
    for (const value of times) {
      await this.goTo(value);
      await this.db.documentClient().put({ TableName, Item: { ...Key, value } });
      if (this.mode.includes('checkpoints')) await this.db.flushArchive();
    }
  }

  async archived(time, options) {
    await this.db.flushArchive();
    return valueIn(Snowglobe.restore({ archive: this.bucket, at: minute(time), ...options }, { storage: 'memory' }));
  }

  async expect(time, value, options) {
    const found = { history: await valueIn(this.db.at(minute(time), options)), archive: await this.archived(time, options) };
    assert.deepEqual(found, { history: value, archive: value });
  }

  async expectAmbiguous(time, message) {
    await assert.rejects(this.db.at(minute(time)), { name: 'RangeError', message });
    await assert.rejects(this.archived(time), { name: 'InvalidRestoreTimeException', message });
  }

  async restoreTable(time) {
    await this.db.restoreTableToPointInTime({
      SourceTableName: TableName,
      TargetTableName: 'Copy',
      RestoreDateTime: new Date(minute(time)),
    });
    while ((await this.db.describeTable({ TableName: 'Copy' })).Table.TableStatus !== 'ACTIVE') await new Promise(setImmediate);
    return read(this.db, 'Copy');
  }

  async prune(time) {
    await this.db.flushArchive();
    await prune(openBucket(this.bucket), 'snowglobe', { now: minute(time) });
  }
}

for (const mode of ['one opening', ...scaled([], ['restarts', 'checkpoints']), 'restarts and checkpoints']) {
  describe(`with ${mode}`, () => {
    for (const request of ['goTo', 'write']) {
      test(`writes have their true times after a ${request === 'write' ? 'write' : 'read'} on a clock that was ahead`, async (t) => {
        const site = await Subject.start(t, mode);
        await site.write(0);
        await site[request](60);
        await site.write(0.001, 2);
        await site.expect(1, 0.001);
        assert.equal((await site.db.status()).archive.to, now);
        await site.write(3 * DAY, 3 * DAY + 2);
        await site.expect(3 * DAY + 1, 3 * DAY);
        assert.equal(await site.restoreTable(1), 0.001);
      });
    }

    test('a write on a clock that is far behind hides no earlier day, also after pruning', async (t) => {
      const site = await Subject.start(t, mode);
      const days = [1, 2, 3, 4].map((day) => day * DAY);
      await site.write(...days, -56 * DAY);
      await site.prune(5 * DAY);
      for (const day of days) assert.equal(await site.archived(day + 1), day);
      await site.write(5 * DAY, 6 * DAY);
      await site.prune(6 * DAY);
      for (const day of [...days, 5 * DAY]) await site.expect(day + 1, day);
    });

    test('a read on a clock that is behind changes no history', async (t) => {
      const site = await Subject.start(t, mode);
      await site.write(10, 20, 30);
      await site.goTo(15);
      // A compaction would be a commit.
      site.mode = mode.replace('checkpoints', '');
      await site.write(40);
      for (const time of [10, 20, 30]) await site.expect(time + 7, time);
    });

    test('a write on a clock that was ahead is restored from the correction on, before and after the next write', async (t) => {
      const site = await Subject.start(t, mode);
      await site.write(1, 62);
      await site.goTo(3);
      await site.goTo(6);
      assert.deepEqual([await site.archived(2), await site.archived(4)], [1, 62]);
      await site.write(10);
      await site.goTo(DAY);
      await site.expect(2, 1);
      await site.expect(4, 62);
      await site.expect(11, 10);
    });

    test('db.at() does not omit that write if the clock passes its date before the next one', async (t) => {
      const site = await Subject.start(t, mode);
      await site.write(1, 62);
      await site.goTo(3);
      for (const request of ['goTo', 'write']) {
        await site[request](DAY);
        await assert.rejects(site.db.at(minute(4)), /jumped back from 2029-01-01T01:02.* to 2029-01-01T00:03/);
        await site.expect(4, 1, { occurrence: 1 });
        await site.expect(4, 62, { occurrence: 2 });
      }
    });

    test('with long pauses around a step, each write is restored by its own time', async (t) => {
      const site = await Subject.start(t, mode);
      await site.write(600, 720, 660, 2 * DAY);
      await site.expect(601, 600);
      await site.expect(661, 660);
    });

    for (const [name, ...times] of [
      ['returns by the same amount', 600, 720, 660, 725],
      ['may have returned in a long pause', 600, 720, 660, 2 * DAY],
      ['cannot have skipped the time before', 650, 700, 720, 660, 2 * DAY],
    ]) {
      test(`a write on a clock that is behind makes a time ambiguous if the clock ${name}`, async (t) => {
        const site = await Subject.start(t, mode);
        await site.write(...times);
        const message = /jumped back from 2029-01-01T12:00.* to 2029-01-01T11:00/;
        await site.expectAmbiguous(690, message);
        await site.expect(690, times[0], { occurrence: 1 });
        await site.expect(690, 660, { occurrence: 2 });
      });
    }

    test('an ambiguous time names the jump, and each occurrence can be restored', async (t) => {
      const site = await Subject.start(t, mode);
      await site.write(10, 30, 40, 21, 31, 50, 60);
      await assert.rejects(site.db.at(minute(35)), { name: 'RangeError', message: AMBIGUOUS });
      await assert.rejects(site.archived(35), { name: 'InvalidRestoreTimeException', message: AMBIGUOUS });
      await assert.rejects(site.restoreTable(35), { name: 'InvalidRestoreTimeException', message: AMBIGUOUS });
      const { TableArn } = (await site.db.describeTable({ TableName })).Table;
      const exporting = site.db.exportTableToPointInTime({ TableArn, S3Bucket: 'bucket', ExportTime: new Date(minute(35)) });
      await assert.rejects(exporting, { name: 'InvalidExportTimeException', message: AMBIGUOUS });
      await site.expect(35, 30, { occurrence: 1 });
      await site.expect(35, 31, { occurrence: 2 });
      await site.expect(15, 10);
      await site.expect(55, 50);
      await assert.rejects(site.db.at(now, { occurrence: 0 }), TypeError);
    });

    test('retention moves on from a window that starts in the future', async (t) => {
      const site = await Subject.start(t, mode, 300 * DAY);
      await site.write(301 * DAY);
      await site.prune(340 * DAY);
      await site.write(0, DAY);
      await site.expect(1, 0);
      await site.write(37 * DAY);
      await site.prune(37 * DAY);
      await site.expect(3 * DAY, DAY);
      await assert.rejects(site.archived(1), /earliest restorable time .* 2029-01-02/);
    });

    test('a TTL is a date', async (t) => {
      const site = await Subject.start(t, mode);
      await site.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
      await site.goTo(60);
      await site.db.documentClient().put({ TableName, Item: { ...Key, value: 1, ttl: minute(90) / 1000 } });
      await site.goTo(1);
      site.mode = 'one opening';
      await site.goTo(89);
      await site.db.flush();
      assert.equal(await read(site.db), 1);
      await site.goTo(91);
      while ((await read(site.db)) !== undefined) await new Promise(setImmediate);
    });
  });
}

test('a correction before the first request is noticed', async (t) => {
  const site = await Subject.start(t, 'one opening', 60);
  await site.db.close();
  await Site.prototype.open.call(site, { clock: 'real', template: undefined });
  await site.write(1, 3);
  await site.expect(2, 1);
});

test('a correction that no write has confirmed in time is ambiguous', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.write(1, 62);
  await site.goTo(3);
  await site.write(DAY);
  await assert.rejects(site.archived(4), /jumped back from 2029-01-01T01:02.* to 2029-01-01T00:03/);
  assert.deepEqual([await site.archived(4, { occurrence: 1 }), await site.archived(4, { occurrence: 2 })], [1, 62]);
});

test('so is a time between two writes that were dated ahead', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.write(1, 62, 70);
  await site.goTo(11);
  await site.write(DAY);
  await site.expectAmbiguous(65, /jumped back from 2029-01-01T01:10.* to 2029-01-01T00:11/);
  await site.expect(65, 70, { occurrence: 2 });
});

test('a write to another table confirms a correction', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.db.createTable({ ...ID_TABLE, TableName: 'Other' });
  await site.write(1, 62);
  await site.goTo(3);
  await site.db.documentClient().put({ TableName: 'Other', Item: Key });
  await site.goTo(DAY);
  await site.expect(4, 62);
});

test('a reader without a lock stores no correction', async () => {
  const store = new Store();
  const visit = (time, use) => {
    now = minute(time);
    return withDatabase({ storage: LAYOUTS.fenced(store), template: ID_TABLE, history: 35 }, use);
  };
  for (const value of [1, 62]) await visit(value, (db) => db.documentClient().put({ TableName, Item: { ...Key, value } }));
  const stored = new Map(store.values);
  await visit(3, read);
  assert.deepEqual(store.values, stored);
});

test('a restore that selects the likeliest state logs the jump', async (t) => {
  const site = await Subject.start(t, 'one opening');
  const warnings = () => site.logged.splice(0).filter((line) => /jumped back from \S+T12:00\S+ to \S+T11:00/.test(line)).length;
  await site.write(600, 720, 660, 700, 900, DAY);
  await site.expect(690, 660);
  assert.equal(warnings(), 2);
  assert.deepEqual([await site.restoreTable(690), warnings()], [660, 1]);
  await site.expect(800, 700);
  assert.equal(warnings(), 2);
  await site.expect(690, 660, { occurrence: 2 });
  await site.expect(650, 600);
  await site.expect(901, 900);
  assert.equal(warnings(), 0);
});

test('a read on a clock that is behind and returns by the same amount changes no restore', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.write(600, 720);
  await site.goTo(660);
  await site.write(725);
  await site.expect(690, 600);
});

for (const isUploaded of [false, true]) {
  for (const end of [10, 100]) {
    test(`a gap up to minute ${end} starts at the correction of ${isUploaded ? 'an uploaded' : 'a lost'} write's clock`, async (t) => {
      const site = await Subject.start(t, 'one opening');
      await site.write(1);
      await site.db.flushArchive();
      await site.write(62);
      if (isUploaded) await site.db.flushArchive();
      site.bucket.create = down;
      await site.write(3, 5, end);
      await site.db.close();
      site.bucket = site.store.adapter();
      // Enabling encryption drops the backlog.
      const encryptionKey = new Uint8Array(32).fill(1);
      await Site.prototype.open.call(site, { clock: 'real', encryptionKey });
      await assert.rejects(site.archived(4), /has a gap/);
    });
  }
}

test('daily pruning does not wait for the date of a clock that was ahead', async (t) => {
  const site = await Subject.start(t, 'checkpoints', 300 * DAY);
  await site.write(0, DAY, 37 * DAY);
  await until(() => [...site.store.values.keys()].some((key) => key.includes('/window/')));
  await assert.rejects(site.archived(1), /earliest restorable time/);
});

test('more steps than a header lists stay apart', async (t) => {
  const site = await Subject.start(t, 'checkpoints');
  for (let time = 2; time < 80; time += 2) await site.write(DAY + time, time);
  for (const time of [2, 10, 44, 76]) await site.expect(time + 1, time);
});

test('creation times, stream records, metrics and the cluster show the corrected date', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.write(60, 1);
  const { db } = site;
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
  const { TableDescription } = await db.createTable({ ...ID_TABLE, TableName: 'New', StreamSpecification });
  await db.documentClient().put({ TableName: 'New', Item: Key });
  const StreamArn = TableDescription.LatestStreamArn;
  const [{ ShardId }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
  const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
  const dates = [
    TableDescription.CreationDateTime,
    (await db.getRecords({ ShardIterator })).Records[0].dynamodb.ApproximateCreationDateTime,
    (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails.BackupCreationDateTime,
    (await db.metrics.get({ metric: 'ConsumedWriteCapacityUnits', table: 'New', statistic: 'Sum' }))[0].at,
    db.cluster.describe().now,
  ];
  assert.deepEqual(
    dates.map(Number),
    dates.map(() => now),
  );
});

test('released steps keep their meaning', async () => {
  const store = new Store();
  for (const { key, value } of JSON.parse(await readFile(CLOCK_STEPS)))
    store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  now = minute(60);
  await withDatabase({ storage: LAYOUTS.fenced(store) }, async (db) => {
    const restore = (at, options) =>
      Snowglobe.restore({ archive: store.adapter(), from: 'archived', at, ...options }, { storage: 'memory' });
    for (const open of [db.at.bind(db), restore]) {
      for (const time of [1, 10, 50]) assert.equal(await valueIn(open(minute(time + 1))), time);
      await assert.rejects(open(minute(35)), AMBIGUOUS);
      assert.equal(await valueIn(open(minute(35), { occurrence: 2 })), 30);
      assert.equal(await valueIn(open(minute(35), { occurrence: 3 })), 31);
    }
  });
});

test('released readings keep their meaning', async () => {
  const store = new Store();
  for (const { key, value } of JSON.parse(await readFile(CLOCK_READINGS)))
    store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  now = minute(20);
  const restore = (time) => valueIn(Snowglobe.restore({ archive: store.adapter(), at: minute(time) }, { storage: 'memory' }));
  assert.deepEqual(await Promise.all([2, 4, 11, 14].map(restore)), [1, 62, 10, 72]);
  const { from, to } = (await readState(store.adapter(), 'primary')).readings.at(-1);
  assert.deepEqual([from, to], [minute(72), minute(13)]);
});

test('a released window keeps its start after a correction', async () => {
  const store = new Store();
  for (const { key, value } of JSON.parse(await readFile(CLOCK_WINDOW)))
    store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  now = minute(38 * DAY);
  const restore = (time) => Snowglobe.restore({ archive: store.adapter(), at: minute(time) }, { storage: 'memory' });
  assert.equal(await valueIn(restore(3 * DAY)), 1);
  await assert.rejects(restore(1), /earliest restorable time .* 2029-01-02/);
});

test('an abandoned incarnation with a date in the future does not hide its successor', async (t) => {
  const first = await Subject.start(t, 'one opening');
  await first.write(1, 600);
  const replaces = await first.shipper.incarnation();
  await first.db.close();
  now = minute(10);
  const second = await Object.assign(new Subject(t), { mode: 'one opening', bucket: first.bucket }).open({ replaces });
  await second.write(11);
  await second.db.flushArchive();
  assert.equal(await valueIn(Snowglobe.restore({ archive: first.bucket }, { storage: 'memory' })), 11);
  await assert.rejects(Snowglobe.restore({ archive: first.bucket, occurrence: 1 }, { storage: 'memory' }), TypeError);
});

test('the archive records a step from a time that only a read has seen', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.write(600);
  await site.goTo(720);
  await site.write(540, 730);
  await assert.rejects(site.archived(690), /jumped back from 2029-01-01T12:00/);
  await site.expect(690, 600, { occurrence: 1 });
});

test('an instance of a shared store whose clock is an hour behind keeps the dates of earlier writes', async () => {
  const options = { storage: new Store().adapter(), template: ID_TABLE, history: 35 };
  for (const value of [100, 102, 40, 105]) {
    now = minute(value);
    await withDatabase(options, (db) => db.documentClient().put({ TableName, Item: { ...Key, value } }));
  }
  await withDatabase(options, async (db) => assert.equal(await valueIn(db.at(minute(101))), 100));
});

test('the upload lag grows after the clock was set back', async (t) => {
  const site = await Subject.start(t, 'one opening');
  await site.db.flushArchive();
  site.bucket.create = () => Promise.reject(new Error('down'));
  await site.write(600);
  await site.goTo(10);
  await assert.rejects(site.db.flushArchive(), /down/);
  await site.goTo(20);
  assert.equal((await site.db.status()).shards[0].oldestMs.unshippedCommit, 600_000);
});

for (const seed of scaled([1], [1, 2, 3])) {
  test(`instances of a shared store lose nothing while their clocks disagree by hours, seed ${seed}`, async () => {
    const [store, random] = [new Store(), generator(seed)];
    const open = () => Snowglobe.open({ storage: store.adapter(), template: ID_TABLE, history: 35 });
    now = minute(0);
    const instances = [await open(), await open(), await open()];
    const correct = [];
    for (let value = 1; value <= 30; value += 1) {
      const at = random.below(3);
      now = minute(value + [0, -600, 600][at]);
      if (random.below(4) === 0) instances[at] = await instances[at].close().then(open);
      const input = { TableName, Item: { ...Key, value }, ReturnValues: 'ALL_OLD' };
      assert.equal((await instances[at].documentClient().put(input)).Attributes?.value ?? 0, value - 1);
      if (random.below(6) === 0) await instances[at].compact();
      if (at === 0) correct.push(value);
    }
    now = minute(40);
    for (const db of instances) await db.close();
    const db = await open();
    assert.deepEqual([await read(db), await db.verify()], [30, []]);
    for (const value of correct) {
      const found = await valueIn(db.at(minute(value + 0.5))).catch(
        (error) => assert.match(error.message, /ambiguous/) ?? value,
      );
      assert.equal(found, value);
    }
    await db.close();
  });
}
