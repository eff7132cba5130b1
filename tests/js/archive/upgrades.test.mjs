// The archive gets an atomic upgrade as one new base, and nothing of a failed one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, FAILURE, multiply, RELEASES, TableName, visit, wholeVersion } from '../../support/prices.mjs';
import { directoryOf } from '../database/adapters.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey } from '../support/layouts.mjs';
import { down, Site, Snowglobe } from './shipping-support.mjs';

async function siteOf(t, keys) {
  const [store, logged, clock] = [new Store(), [], { now: Date.UTC(2031, 0, 1) }];
  for (const level of ['warn', 'error']) t.mock.method(console, level, (line) => logged.push(line));
  const bucket = store.adapter();
  const storage = { directory: await directoryOf(t) };
  const options = { storage, archive: { storage: bucket }, clock: () => clock.now, ...keys };
  return {
    store,
    bucket,
    logged,
    options,
    /** Returns a time between two periods of writes. */
    pass() {
      clock.now += 10_000;
      return clock.now - 5_000;
    },
    open: (release, more, use) => visit(Snowglobe, { ...RELEASES[release], ...options, ...more }, use),
    async restored(at) {
      await using db = await Snowglobe.restore({ archive: { storage: store.adapter() }, at }, { storage: 'memory', ...keys });
      return await wholeVersion(db);
    },
  };
}

async function checkHealthy(db) {
  await db.flushArchive();
  assert.deepEqual((await db.status()).problems, []);
}

for (const [form, keys] of Object.entries({ plain: {}, encrypted: { encryptionKey } })) {
  test(`${form}: a time inside an attempt restores the old version, and there is no gap`, async (t) => {
    const { store, logged, options, pass, open, restored } = await siteOf(t, keys);
    await create(Snowglobe, options);
    const inside = [];
    const upgrade = async (db) => {
      pass();
      await multiply(db);
      inside.push(pass());
      if (inside.length === 1) throw FAILURE;
    };
    await assert.rejects(open('new', { upgrade }), FAILURE);
    await open('old', {}, checkHealthy);
    assert.equal(await restored(), 1);
    const bases = store.keys('base').length;
    await open('new', { upgrade }, checkHealthy);
    assert.deepEqual([await restored(inside[0]), await restored(inside[1]), await restored()], [1, 1, 2]);
    assert.deepEqual([store.keys('base').length - bases, logged], [1, []]);
  });
}

test('an upgrade needs no bucket, and the archive gets the writes before it afterwards', async (t) => {
  const { bucket, options, pass, open, restored } = await siteOf(t);
  await open('old', {}, checkHealthy);
  bucket.before = down;
  pass();
  await create(Snowglobe, options);
  const before = pass();
  await assert.rejects(open('failing'), FAILURE);
  await open('new');
  bucket.before = undefined;
  await open('new', {}, checkHealthy);
  assert.deepEqual([await restored(before), await restored()], [1, 2]);
});

test('a new database, and one that gets its archive with the upgrade, are archived', async (t) => {
  for (const isNew of [true, false]) {
    const { options, logged, open, restored } = await siteOf(t);
    if (!isNew) await create(Snowglobe, { ...options, archive: undefined });
    await assert.rejects(open('failing'), FAILURE);
    await open('new', {}, checkHealthy);
    assert.deepEqual([await restored(), logged], [2, []]);
  }
});

test('a step cannot delete an archived backup, because a failure could not undo that', async (t) => {
  const { options, open } = await siteOf(t);
  await create(Snowglobe, options);
  const { BackupArn } = (await open('old', {}, (db) => db.createBackup({ TableName, BackupName: 'backup' }))).BackupDetails;
  const upgrade = (db) => db.deleteBackup({ BackupArn });
  const backups = async (db) => (await db.listBackups()).BackupSummaries.length;
  await assert.rejects(open('new', { upgrade }), /deletion of a backup in the archive cannot run inside upgrade/);
  assert.equal(await open('old', {}, backups), 1);
  assert.equal(await open('new', { upgrade, atomicUpgrade: false }, backups), 0);
});

for (const isStored of [true, false]) {
  test(`a crash ${isStored ? 'after' : 'before'} the root that commits leaves no gap`, async (t) => {
    const site = await new Site(t).open();
    await site.write();
    await site.db.flushArchive();
    const { at } = await site.write();
    await site.commitInDoubt({ isStored });
    await (await site.open()).write();
    await checkHealthy(site.db);
    assert.deepEqual([await site.restored({ at: at + 1_000 }), await site.restored(), site.logged], [2, 3, []]);
  });
}

test('a root that was never stored does not hide the gap of another with its number', async (t) => {
  const site = await new Site(t).open();
  await site.write();
  await site.db.flushArchive();
  await site.commitInDoubt({ isStored: false });
  await site.open({ archive: undefined });
  const { at } = await site.write();
  site.now += 10_000;
  await site.db.compact();
  await site.reopen();
  await site.db.flushArchive();
  await assert.rejects(site.restored({ at: at + 1_000 }), { name: 'InvalidRestoreTimeException' });
});

for (const count of [8, 9]) {
  test(`${count} upgrades during an outage leave ${count > 8 ? 'a reported' : 'no'} gap`, async (t) => {
    const site = await new Site(t).open({ version: 1 });
    await site.write();
    await site.db.flushArchive();
    site.bucket.before = down;
    const points = [];
    for (let version = 2; version <= count + 1; version += 1) {
      await site.reopen({ version, upgrade: (db) => db.documentClient().put({ TableName: 'Things', Item: { id: -version } }) });
      const { at } = await site.write();
      points.push({ at });
      site.now += 10_000;
    }
    site.bucket.before = undefined;
    await site.db.flushArchive();
    const codes = (await site.db.status()).problems.map(({ code }) => code);
    assert.deepEqual(
      [codes, await site.restored(points[6]), await site.restored()],
      [count > 8 ? ['archiveGap'] : [], 15, 1 + 2 * count],
    );
  });
}
