// With `atomicUpgrade: false`, an upgrade that has changed data and has not completed locks lower versions out.
// tests/js/tabs/upgrades.test.mjs has the tabs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { ids, indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';
import { AppendingStorage, CrashingStorage } from '../../support/storage.mjs';
import { ADAPTERS } from './adapters.mjs';

const FAILURE = new Error('the upgrade fails');
const DEFAULTS = { template: NOTES, atomicUpgrade: false };
const NEWER = { name: 'StorageError', reason: 'newer', message: /has an incomplete upgrade to version/ };

/** Opens and closes a database. Returns the `fromVersion` of its upgrade, if that ran, and its ids. */
async function visit(options, open = Snowglobe.open) {
  const runs = [];
  const db = await open({ ...DEFAULTS, storage: 'memory', ...options, upgrade: (_, from) => void runs.push(from) });
  return [...runs, ...(await ids(db).finally(() => db.close()))];
}

function failUpgrade(options, work) {
  const upgrade = (db) => work(db).then(() => Promise.reject(FAILURE));
  return assert.rejects(Snowglobe.open({ ...DEFAULTS, ...options, upgrade }), FAILURE);
}

function sharedStore() {
  const values = new Map();
  const apply = ({ key, value }) => void (value === undefined ? values.delete(key) : values.set(key, value.slice()));
  return {
    get: async (key) => values.get(key),
    put: async (key, value) => apply({ key, value }),
    create: async (key, value) => !values.has(key) && Boolean(values.set(key, value.slice())),
    delete: async (key) => apply({ key }),
    list: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
    batch: async (operations) => operations.forEach(apply),
  };
}

for (const [kind, create] of Object.entries({ ...ADAPTERS, 'a shared store': sharedStore })) {
  test(`${kind}: a failed upgrade locks lower versions out once it has changed something`, async (t) => {
    const storage = await create(t);
    await visit({ storage, version: 1 });
    await failUpgrade({ storage, version: 9, template: indexedNotes() }, ids);
    assert.deepEqual(await visit({ storage, version: 1 }), []);

    await failUpgrade({ storage, version: 3 }, (db) => put(db, 'half').then(() => db.compact()));
    for (const version of [1, 2]) await assert.rejects(visit({ storage, version }), NEWER);
    await failUpgrade({ storage, version: 4 }, (db) => put(db, 'more'));
    await failUpgrade({ storage, version: 9 }, ids);
    await assert.rejects(visit({ storage, version: 3 }), NEWER);
    assert.deepEqual(await visit({ storage, version: 4 }), [1, 'half', 'more']);
    assert.deepEqual(await visit({ storage, version: 5 }), [4, 'half', 'more']);
  });

  test(`${kind}: a version without an upgrade does not hide an incomplete one, but an empty function does`, async (t) => {
    const storage = await create(t);
    await visit({ storage, version: 1 });
    await failUpgrade({ storage, version: 2 }, (db) => put(db, 'half'));
    const message =
      /^The database "snowglobe" has an incomplete upgrade to version 2\. Pass the upgrade .* or an empty function/;
    // The second attempt shows that the first has stored nothing.
    for (const version of [2, 2, 3]) await assert.rejects(Snowglobe.open({ storage, version }), { message });
    await assert.rejects(Snowglobe.open({ storage, version: 1 }), NEWER);
    assert.deepEqual(await visit({ storage, version: 2 }), [1, 'half']);
    for (const version of [2, 3]) {
      await using db = await Snowglobe.open({ storage, version });
      assert.equal(await db.version(), version);
    }
  });
}

test('a shared store with an upgrade requires atomicUpgrade: false, also if none is due', async () => {
  const storage = sharedStore();
  const options = { storage, template: NOTES, version: 1, upgrade: (db) => put(db, 'a') };
  const error = { name: 'TypeError', message: /^An upgrade cannot be atomic in a shared store\. Pass atomicUpgrade: false/ };
  await using source = await Snowglobe.open({ ...options, storage: 'memory' });
  await assert.rejects(Snowglobe.restore(await source.snapshot(), options), error);
  await assert.rejects(Snowglobe.open(options), error);
  assert.deepEqual(await visit({ storage, version: 1 }), [0]);
  for (const atomicUpgrade of [undefined, true]) await assert.rejects(Snowglobe.open({ ...options, atomicUpgrade }), error);
  await assert.rejects(Snowglobe.lazy(options).ready(), error);
  for (const allowed of [{ atomicUpgrade: false }, { readOnly: true }, { upgrade: undefined }]) {
    await using db = await Snowglobe.open({ ...options, ...allowed });
    assert.equal(await db.version(), 1);
  }
});

test('a write that executes after the upgrade has thrown, or a deleted table, is a change', async () => {
  for (const work of [async (db) => void put(db, 'late'), (db) => db.deleteTable({ TableName: 'Notes' })]) {
    const options = { storage: new MemoryStorage(), clock: 'virtual', cluster: { network: { latencyMs: [5, 5] } } };
    await visit({ ...options, version: 1 });
    await failUpgrade({ ...options, version: 2 }, work);
    await assert.rejects(visit({ ...options, version: 1 }), NEWER);
  }
});

test('in a shared store, a first write that loses its commit to another instance still locks lower versions out', async () => {
  const storage = sharedStore();
  const other = await Snowglobe.open({ storage: { ...storage }, template: NOTES });
  await failUpgrade({ storage, version: 2 }, (db) => put(other, 'other').then(() => put(db, 'half')));
  await other.close();
  await assert.rejects(visit({ storage, version: 1 }), NEWER);
});

test('after a crash at any write of an upgrade, the old version opens exactly if nothing has changed', async (t) => {
  t.mock.method(console, 'error', () => {});
  const upgrade = (db) => put(db, 'a').then(() => put(db, 'b'));
  for (const [Storage, options] of [
    [CrashingStorage, { durability: 'relaxed' }],
    [AppendingStorage, { encryptionKey: new Uint8Array(32) }],
  ]) {
    const old = new Storage();
    await visit({ ...options, storage: old, version: 1 });
    for (let failAt = 1, isDone = false; !isDone; failAt += 1) {
      const crashing = old.recover({ failAt, tear: 'nothing' });
      const opened = await Snowglobe.open({ ...DEFAULTS, ...options, storage: crashing, version: 2, upgrade }).catch(() => {});
      isDone = !crashing.dead;
      const reopen = (version) => visit({ ...options, storage: crashing.recover(), version });
      const found = await reopen(2);
      assert.ok(isDone || found[0] === 1 || found.includes('b'));
      if (found.includes('a')) await assert.rejects(reopen(1), { reason: 'newer' });
      else assert.deepEqual(await reopen(1), []);
      await opened?.close().catch(() => {});
    }
  }
});

test('snapshots and forks keep an incomplete upgrade, and one from before its first change has none', async () => {
  const storage = new MemoryStorage();
  await visit({ storage, version: 1 });
  let backup;
  await failUpgrade({ storage, version: 3 }, async (db) => {
    backup = await db.snapshot();
    await put(db, 'half');
  });
  const restore = (bytes, version) => visit({ version }, (options) => Snowglobe.restore(bytes, options));
  assert.deepEqual(await restore(backup, 1), []);

  const db = await Snowglobe.open({ storage });
  const fork = await db.fork();
  const bytes = await fork.snapshot();
  assert.equal(await db.version(), 1);
  for (const one of [db, fork]) await one.close();
  await assert.rejects(restore(bytes, 2), NEWER);
  assert.deepEqual(await restore(ReadableStream.from([...bytes].map((byte) => Uint8Array.of(byte))), 3), [1, 'half']);

  const preambles =
    '534e4f57474c4f420a0004000000000000000080ca035112' +
    '534e4f57474c4f420a000400010000000000000074804333' +
    '534e4f57474c4f420a000400030000000000000009876671';
  assert.equal(Buffer.from(bytes.subarray(0, 72)).toString('hex'), preambles);
  for (let at = 0; at < 72; at += 1) {
    for (const damaged of [bytes.with(at, bytes[at] ^ 1), bytes.subarray(0, at)]) {
      await assert.rejects(Snowglobe.restore(damaged, { storage: 'memory' }), { name: 'SnapshotError' });
    }
  }
});

test('a stored incomplete upgrade opens in every later release', async () => {
  const storage = new MemoryStorage();
  const journal =
    '534e4f57474c4f420a000200b0000000010000000000000009748e206b982e0a170800000000000000000321c7b28c8b0af2e9aa87a5a387' +
    'b9ef01e6bb8d88f586b2c937010000fffed0ccab34054d00054e6f746573d84d500dddef4359a1e274516838f3ec00fffed0ccab34030102' +
    '6964000001026964000000000101fffed0ccab34000000000000e05da01f0000000000000000000000000000b70210082375706772616465' +
    '04302d31320000b70214082376657273696f6e08496e66696e69747900000108180818eba4630600';
  await storage.put('snowglobe/journal/00000001-000000000001-0000', Buffer.from(journal, 'hex'));
  await assert.rejects(visit({ storage, version: 11 }), NEWER);
  assert.deepEqual(await visit({ storage, version: 12 }), [0]);
});
