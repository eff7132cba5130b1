// Checkpoints that meet a second owner, a failing storage, damage or deleteAll(): no acknowledged write is lost, and no storage leaks.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mock, test } from 'node:test';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { AppendingStorage, CrashingStorage, ID_TABLE } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const encryptionKey = new Uint8Array(32).fill(7);
mock.method(console, 'error', () => {});
const warnings = mock.method(console, 'warn', () => {});

const put = (db, id, bytes = 1, table = TableName) =>
  db.documentClient().put({ TableName: table, Item: { id, text: incompressibleString(bytes) } });
const ids = async (db) =>
  (await db.documentClient().scan({ TableName, ConsistentRead: true })).Items.map(({ id }) => id).sort();

async function stored(storage, options) {
  const db = await Snowglobe.open({ storage, ...options });
  return ids(db).finally(() => db.close());
}

/** A database with item 1 in a segment. Restoring its backup is committed by a checkpoint instead of a journal write. */
async function withBackup(storage) {
  const db = await Snowglobe.open({ storage });
  await db.createTable(ID_TABLE);
  await put(db, 1);
  await db.compact();
  const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;
  return { db, restore: () => db.restoreTableFromBackup({ TargetTableName: 'Copy', BackupArn }) };
}

/** Replaces `put` for the keys of one kind. */
function intercept(storage, kind, replacement) {
  const { put: store } = Object.getPrototypeOf(storage);
  storage.put = (key, value) => {
    const write = () => store.call(storage, key, value);
    return key.includes(`/${kind}/`) ? replacement(write) : write();
  };
}
const failing = () => Promise.reject(new Error('I/O error'));

test("a fenced owner's root does not override the writes of the new owner", async () => {
  const storage = new CrashingStorage();
  const { db: former, restore } = await withBackup(storage);
  const owner = await Snowglobe.open({ storage });
  await put(owner, 2);
  await assert.rejects(restore(), (error) => error.cause.reason === 'taken');
  await put(owner, 3);
  await Promise.allSettled([owner.close(), former.close()]);
  const db = await Snowglobe.open({ storage });
  assert.deepEqual([await ids(db), (await db.listTables({})).TableNames], [[1, 2, 3], [TableName]]);
  await put(db, 4);
  await db.compact();
  await db.close();
  assert.deepEqual(await stored(storage), [1, 2, 3, 4]);
});

test('a root whose write was reported as failed stays, because another process may have opened it', async () => {
  const storage = new CrashingStorage();
  const { db: former, restore } = await withBackup(storage);
  intercept(storage, 'manifest', (write) => write().then(failing));
  await assert.rejects(restore());
  const owner = await Snowglobe.open({ storage });
  intercept(storage, 'segment', failing);
  await assert.rejects(former.close());
  delete storage.put;
  await put(owner, 2);
  await owner.close();
  assert.deepEqual(await stored(storage), [1, 2]);
});

test('retries of a commit whose root fails add no segments', async () => {
  const storage = new AppendingStorage();
  const { db, restore } = await withBackup(storage);
  await put(db, 2);
  intercept(storage, 'manifest', failing);
  await assert.rejects(restore());
  const segments = await storage.list('snowglobe/segment/');
  for (let retry = 0; retry < 3; retry += 1) await assert.rejects(db.flush());
  assert.deepEqual(await storage.list('snowglobe/segment/'), segments);
  delete storage.put;
  await db.flush();
  await put(db, 3);
  await db.close();
  assert.deepEqual(await stored(storage), [1, 2, 3]);
});

test('an opening that fails to encrypt the database leaves no writer behind', async () => {
  const storage = Object.assign(new AppendingStorage(), { close: mock.fn(async () => {}) });
  await (await withBackup(storage)).db.close();
  for (const kind of ['segment', 'manifest']) {
    intercept(storage, kind, failing);
    await assert.rejects(Snowglobe.open({ storage, encryptionKey }), /I\/O error/);
  }
  delete storage.put;
  const db = await Snowglobe.open({ storage, encryptionKey });
  await put(db, 2);
  await db.close();
  const { changes } = storage;
  // A failed write is retried after five seconds.
  await new Promise((resolve) => setTimeout(resolve, 5_300));
  assert.deepEqual([storage.changes, storage.close.mock.callCount()], [changes, 4]);
  assert.deepEqual(await stored(storage, { encryptionKey }), [1, 2]);
});

test('a damaged block does not lock a database that is being encrypted', async () => {
  const storage = new AppendingStorage();
  const first = await Snowglobe.open({ storage });
  // One checkpoint encrypts 32 segments.
  for (const name of [...Array.from({ length: 40 }, (_, n) => `Table${n}`), TableName]) {
    await first.createTable({ ...ID_TABLE, TableName: name });
    await put(first, 1, 100, name);
  }
  await first.compact();
  await first.close();
  for (const key of (await storage.list('snowglobe/segment/')).filter((_, at) => at === 2 || at === 37)) {
    const copy = storage.recover();
    await copy.put(key, (await copy.get(key)).with(-5, 0));
    for (let opening = 0; opening < 2; opening += 1) {
      const db = await Snowglobe.open({ storage: copy, encryptionKey });
      assert.match(warnings.mock.calls.at(-1).arguments[0], /only partly encrypted/);
      assert.equal((await db.verify()).length, 1);
      await db.close();
    }
  }
});

test('deleteAll() during a batch of segment parts leaves no database behind', async () => {
  for (let turns = 0; turns < 40; turns += 1) {
    const data = new Map();
    const host = {
      kv: { get: (key) => data.get(key) },
      get: async (key) => data.get(key),
      put: async (key, value) => void data.set(key, value),
      delete: async (key) => data.delete(key),
      async transaction(work) {
        const changes = [];
        await work({
          put: async (key, value) => changes.push(() => data.set(key, value)),
          delete: async (key) => changes.push(() => data.delete(key)),
        });
        for (const change of changes) change();
      },
      list: async ({ prefix }) =>
        new Map([...data].filter(([key]) => key.startsWith(prefix)).sort(([a], [b]) => (a < b ? -1 : 1))),
    };
    const db = await Snowglobe.open({ storage: new DurableObjectStorage(host) });
    await db.createTable(ID_TABLE);
    await put(db, 1, 70_000);
    const compacted = db.compact().catch(() => {});
    for (let turn = 0; turn < 3 * turns; turn += 1) await undefined;
    data.clear();
    await compacted;
    await db.close().catch(() => {});
    const again = await Snowglobe.open({ storage: new DurableObjectStorage(host) });
    assert.deepEqual((await again.listTables({})).TableNames, [], `after ${3 * turns} turns`);
    await again.close();
  }
});

test('long reads complete if fake timers were installed before the import', () => {
  const program = `
    globalThis.setTimeout = Object.assign(() => ({}), { clock: {} });
    const { randomBytes } = await import('node:crypto');
    const { MemoryStorage, Snowglobe } = await import('snowglobe');
    const db = await Snowglobe.open({ storage: new MemoryStorage(), cacheBytes: 0 });
    await db.createTable(${JSON.stringify(ID_TABLE)});
    for (let id = 0; id < 150; id += 1) await db.documentClient().put({ TableName: 'Things', Item: { id, data: randomBytes(99_000) } });
    console.log((await db.verify()).length);`;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: new URL('.', import.meta.url),
    encoding: 'utf8',
  });
  assert.equal(output, '0\n');
});
