// The options `template`, `version` and `upgrade`, in one thread. tests/js/tabs/upgrades.test.mjs has the tabs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { KEYS_ONLY } from '../../support/definitions.mjs';
import { changesOf, ids, indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';
import { AppendingStorage, CrashingStorage, jittery, until } from '../../support/storage.mjs';

const KEY = new Uint8Array(32).fill(7);
const never = () => assert.fail('upgrade must not run');

/** Opens a database, and returns the `fromVersion` of each upgrade that ran. */
async function upgradesOf(options, open = Snowglobe.open) {
  const runs = [];
  const db = await open({ storage: 'memory', template: NOTES, ...options, upgrade: (_, from) => void runs.push(from) });
  await db.close();
  return runs;
}

test('a template adds what is missing, in every format', async () => {
  const cloudFormation = { Resources: { Notes: { Type: 'AWS::DynamoDB::Table', Properties: indexedNotes() } } };
  for (const template of [indexedNotes(), [indexedNotes()], cloudFormation, JSON.stringify(cloudFormation)]) {
    const storage = new MemoryStorage();
    const first = await Snowglobe.open({ storage, template: NOTES });
    await put(first, 'a', { tag: 'x' });
    await first.close();
    await using(await Snowglobe.open({ storage, template }), async (db) => {
      assert.deepEqual([await ids(db, 'byTag'), await db.version()], [['a'], 0]);
    });
  }
});

const using = (db, work) => work(db).finally(() => db.close());

test('a template waits for transient states on a virtual clock', async () => {
  const template = { ...NOTES, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } };
  await using(
    await Snowglobe.open({ storage: 'memory', template, clock: 'virtual', cluster: { transientStates: true } }),
    async (db) => {
      assert.equal((await db.describeTable({ TableName: 'Notes' })).Table.TableStatus, 'ACTIVE');
    },
  );
});

test('an upgrade runs once for each higher version, and a lower version is rejected', async () => {
  const storage = new MemoryStorage();
  const runs = [];
  for (const version of [1, 1, 4, 4, 10]) runs.push(await upgradesOf({ storage, version }));
  assert.deepEqual(runs, [[0], [], [1], [], [4]]);
  const keys = await storage.list('');
  await assert.rejects(Snowglobe.open({ storage, version: 9, template: indexedNotes(), upgrade: never }), {
    name: 'StorageError',
    reason: 'newer',
    message: /has version 10, so it cannot be opened with version 9/,
  });
  assert.deepEqual(await storage.list(''), keys);
  await using(await Snowglobe.open({ storage }), async (db) => {
    await db.compact();
    assert.deepEqual([await db.version(), (await db.listTables()).TableNames], [10, ['Notes']]);
  });
  assert.deepEqual(await upgradesOf({ storage, version: 11 }), [10]);
});

test('an upgrade that throws changes nothing, and runs again', async () => {
  const storage = new AppendingStorage();
  const failure = new Error('no');
  const upgrade = (db) => put(db, 'partial').then(() => Promise.reject(failure));
  await assert.rejects(Snowglobe.open({ storage, template: NOTES, version: 1, upgrade }), (error) => error === failure);
  assert.deepEqual(await upgradesOf({ storage, version: 1 }), [0]);
  await using(await Snowglobe.open({ storage }), async (db) => assert.deepEqual(await ids(db), []));
});

test('after a crash at any write, the version is stored only with all writes of its upgrade', async () => {
  for (const [Storage, options] of [
    [CrashingStorage, { durability: 'relaxed' }],
    [AppendingStorage, { encryptionKey: KEY }],
  ]) {
    const upgrade = async (db) => {
      for (const id of ['a', 'b']) await put(db, id);
    };
    const outcomes = new Set();
    for (let failAt = 1, isDone = false; !isDone; failAt += 1) {
      for (const tear of ['nothing', 'all']) {
        const storage = new Storage({ failAt, tear });
        const opened = await Snowglobe.open({ ...options, storage, template: NOTES, version: 3, upgrade }).catch(() => {});
        isDone = !storage.dead;
        await using(await Snowglobe.open({ ...options, storage: storage.recover() }), async (db) => {
          const version = await db.version();
          outcomes.add(version);
          if (opened !== undefined || version > 0) assert.deepEqual([version, await ids(db)], [3, ['a', 'b']]);
        });
        await opened?.close().catch(() => {});
      }
    }
    assert.deepEqual([...outcomes], [0, 3]);
  }
});

test('an upgrade redefines an index by deleting it', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const storage = new MemoryStorage();
  await upgradesOf({ storage, version: 1, template: indexedNotes(KEYS_ONLY) });
  await upgradesOf({ storage, version: 1, template: indexedNotes() });
  assert.match(warn.mock.calls[0].arguments[0], /differs from the template: Notes, index byTag/);
  const upgrade = (db) =>
    db.updateTable({ TableName: 'Notes', GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byTag' } }] });
  await using(await Snowglobe.open({ storage, version: 2, template: indexedNotes(), upgrade }), async (db) => {
    const { Table } = await db.describeTable({ TableName: 'Notes' });
    assert.deepEqual([Table.GlobalSecondaryIndexes[0].Projection, warn.mock.callCount()], [{ ProjectionType: 'ALL' }, 1]);
  });
});

test('an index that is rejected fails the opening, and the version stays', async () => {
  const storage = new MemoryStorage();
  await upgradesOf({ storage, version: 1 });
  const template = { ...indexedNotes(), AttributeDefinitions: NOTES.AttributeDefinitions };
  await assert.rejects(
    Snowglobe.open({ storage, version: 2, template }),
    /The template cannot be applied: UpdateTable on Notes/,
  );
  assert.deepEqual(await upgradesOf({ storage, version: 2 }), [1]);
});

test('an upgrade closes older databases on the same storage, and their connections', async (t) => {
  const storage = new MemoryStorage();
  const old = await Snowglobe.open({ storage, template: NOTES, version: 1, durability: 'relaxed' });
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  old.serve(port1);
  const connected = await Snowglobe.connect(port2);
  const [events, remoteEvents] = [changesOf(old), changesOf(connected)];
  await put(old, 'last');
  const seen = [];
  const open = () => Snowglobe.open({ storage, version: 2, upgrade: async (db) => seen.push(await ids(db)) });
  for (const db of await Promise.all([open(), open(), open()])) await db.close();
  await until(() => remoteEvents.length > 0);
  assert.deepEqual([seen, events, remoteEvents], [[['last']], [{ oldVersion: 1, newVersion: 2 }], events]);
  for (const db of [old, connected]) await assert.rejects(put(db, 'late'), { name: 'DatabaseClosedError' });
  const late = changesOf(old);
  await until(() => late.length > 0);
});

test('if two processes upgrade at once without a lock, the version is stored when either succeeds', async (t) => {
  t.mock.method(console, 'error', () => {});
  for (let seed = 1; seed <= 5; seed += 1) {
    const storage = new MemoryStorage();
    await upgradesOf({ storage, version: 1 });
    const open = (id) =>
      Snowglobe.open({ storage: jittery(storage, seed * 10 + id), version: 2, upgrade: (db) => put(db, `by ${id}`) });
    const opened = (await Promise.allSettled([open(1), open(2)])).flatMap(({ value }) => value ?? []);
    for (const db of opened) await db.close().catch(() => {});
    assert.deepEqual(await upgradesOf({ storage, version: 2 }), opened.length > 0 ? [] : [1]);
  }
});

test('a wrong key runs no upgrade', async () => {
  const storage = new MemoryStorage();
  await upgradesOf({ storage, version: 1, encryptionKey: KEY });
  await assert.rejects(Snowglobe.open({ storage, version: 2, upgrade: never }), { reason: 'key' });
  assert.deepEqual(await upgradesOf({ storage, version: 2, encryptionKey: KEY }), [1]);
});

test('forks and snapshots keep the version, and a restore upgrades from it', async () => {
  const db = await Snowglobe.open({ storage: 'memory', template: NOTES, version: 258 });
  const bytes = await db.snapshot();
  await using(await db.fork(), async (fork) => assert.equal(await fork.version(), 258));
  await db.close();
  const restore = (options) => Snowglobe.restore(bytes, { storage: 'memory', ...options });
  assert.deepEqual(await upgradesOf({ version: 300 }, restore), [258]);

  const storage = new MemoryStorage();
  await assert.rejects(restore({ storage, version: 257 }), { reason: 'newer' });
  assert.deepEqual(await storage.list(''), []);
  await (await restore({ storage })).close();
  assert.deepEqual(await upgradesOf({ storage, version: 259 }), [258]);

  assert.equal(Buffer.from(bytes.subarray(0, 24)).toString('hex'), '534e4f57474c4f420a0004000201000000000000238cbb1b');
  for (let at = 0; at < 24; at += 1) {
    await assert.rejects(Snowglobe.restore(bytes.with(at, bytes[at] ^ 1), { storage: 'memory' }), { name: 'SnapshotError' });
    await assert.rejects(Snowglobe.restore(bytes.subarray(0, at), { storage: 'memory' }), { name: 'SnapshotError' });
  }
});

test('a stored version opens in every later release', async () => {
  const storage = new MemoryStorage();
  const journal =
    '534e4f57474c4f420a00020044000000010000000000000028ecda63000e1d8d17080000000000000000031d0197a589d3ff' +
    'e5ace028c9d2c2b4e083e7c6d70100000080a094a58d1db7020e082376657273696f6e023132000001080080c6a47e8d0300';
  await storage.put('snowglobe/journal/00000001-000000000001-0000', Buffer.from(journal, 'hex'));
  assert.deepEqual(await upgradesOf({ storage, version: 13 }), [12]);
});

test('invalid options are rejected before the storage is touched', async () => {
  const storage = new CrashingStorage();
  const invalid = [
    ...[0, -1, 1.5, '1', Number.NaN, null].map((version) => [{ version }, /^version is .*positive integer/]),
    [{ upgrade() {} }, /^version is undefined/],
    [{ version: 1, upgrade: 'x' }, /^upgrade is 'x'/],
    ...[null, 5, () => {}, Promise.resolve(NOTES)].map((template) => [{ template }, /^template is/]),
    [{ atomicUpgrade: 0 }, /^atomicUpgrade is 0/],
    [{ template: { Table: 1 } }, /A template must have/],
    [{ persistentStorage: 'yes' }, /^persistentStorage is 'yes'/],
  ];
  for (const [options, message] of invalid) await assert.rejects(Snowglobe.open({ storage, ...options }), { message });
  await assert.rejects(Snowglobe.openRegions(['eu-west-1'], { storage, version: 1 }), /does not support template, version/);
  assert.equal(storage.changes, 0);
});
