// The previous release opens whatever an atomic upgrade leaves, and this one completes what that release has left half upgraded.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { directoryOf } from '../js/database/adapters.mjs';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS } from '../js/support/layouts.mjs';
import { create, FAILURE, interruptEverywhere, multiply, RELEASES, visit, wholeVersion } from '../support/prices.mjs';
import { CrashingStorage } from '../support/storage.mjs';
import { importRelease } from './releases.mjs';

const [{ Snowglobe: Old, StorageError }, { Snowglobe }] = await Promise.all(['old', 'new'].map(importRelease));
const warn = mock.method(console, 'warn', () => {});
mock.method(console, 'error', () => {});

for (const [layout, isExclusive] of Object.entries({ locked: true, fenced: false })) {
  for (const [fault, tear] of [['crash', 'nothing'], ['failure', 'all'], ...(isExclusive ? [] : [['failure', 'late']])]) {
    test(`${layout}: old finds one whole version after a ${fault} at any change (${tear})`, async () => {
      const storage = Object.assign(new CrashingStorage(), { isExclusive });
      await create(Old, { storage });
      const plan = { Snowglobe, Reader: Old, entries: storage.entries, isExclusive, fault, tear };
      assert.deepEqual(await interruptEverywhere(plan), [1, 2]);
    });
  }

  test(`${layout}: old writes in a storage that the leftovers of new have filled`, async () => {
    const store = new Store();
    await create(Old, { storage: LAYOUTS[layout](store) });
    let left;
    const upgrade = async (db) => {
      for (let round = 0; round < 2; round += 1) await multiply(db);
      left = new Store(new Map(store.values));
      throw FAILURE;
    };
    await assert.rejects(Snowglobe.open({ ...RELEASES.new, storage: LAYOUTS[layout](store), upgrade }), FAILURE);
    left.quota = left.bytes;
    const storage = LAYOUTS[layout](left);
    // Each release knows only its own class.
    for (const method of ['put', 'batch']) {
      const write = storage[method];
      storage[method] = (...args) => write(...args).catch(({ message }) => Promise.reject(new StorageError('full', message)));
    }
    await visit(Old, { ...RELEASES.old, storage }, async (db) => {
      await db.createTable({ ...RELEASES.old.template, TableName: 'Other' });
      await db.documentClient().put({ TableName: 'Other', Item: { id: 1 } });
      assert.equal(await wholeVersion(db), 1);
    });
    assert.ok(left.bytes < left.quota);
  });
}

for (const followers of [false, true]) {
  test(`a directory is rolled back after a failed upgrade, and after a successful one (followers: ${followers})`, async (t) => {
    const storage = { directory: await directoryOf(t), followers };
    const timer = setInterval(() => {}, 1_000);
    t.after(() => clearInterval(timer));
    await create(Old, { storage });
    await assert.rejects(Snowglobe.open({ ...RELEASES.failing, storage }), FAILURE);
    const old = await Old.open({ ...RELEASES.old, storage });
    assert.equal(await wholeVersion(old), 1);
    // With followers, the upgrade closes it.
    if (!followers) await old.close();
    await visit(Snowglobe, { ...RELEASES.new, storage });
    await old.close();
    for (const Class of [Old, Snowglobe]) assert.equal(await visit(Class, { ...RELEASES.new, storage }, wholeVersion), 2);
  });
}

test('new completes the upgrade that old has left incomplete, and does not skip it', async (t) => {
  const storage = { directory: await directoryOf(t) };
  await create(Old, { storage });
  await assert.rejects(Old.open({ ...RELEASES.failing, storage }), FAILURE);
  const options = { ...RELEASES.old, storage, version: 2 };
  await assert.rejects(Snowglobe.open(options), /has an incomplete upgrade to version 2/);
  await assert.rejects(Snowglobe.open({ ...RELEASES.failing, storage }), FAILURE);
  await assert.rejects(Old.open({ ...options, version: 1 }), { reason: 'newer' });
  warn.mock.resetCalls();
  assert.equal(await visit(Snowglobe, { ...options, upgrade() {} }, wholeVersion), 2);
  assert.equal(warn.mock.callCount(), 1);
});
