// A database that loses its directory or its lock, on the real file system and with real processes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { checkTakeover, editLock, startOwner } from '../../support/directory-owner.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';

const { TableName } = ID_TABLE;
const recursive = { recursive: true };
const isTaken = (error) => (error.reason ?? error.cause?.reason) === 'taken';
const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });
const read = (db) => db.documentClient().get({ TableName, Key: { id: 0 }, ConsistentRead: true });

function temporary(t) {
  const parent = fs.mkdtempSync(join(tmpdir(), 'snowglobe-lock-'));
  t.after(() => fs.rmSync(parent, recursive));
  return join(parent, 'data');
}

/** All files but the lock, whose heartbeat may be in flight. */
const contents = (directory) =>
  fs.existsSync(directory) &&
  fs.readdirSync(directory, recursive).map((name) => {
    const path = join(directory, name);
    return [name, name !== 'LOCK' && fs.statSync(path).isFile() && fs.readFileSync(path)];
  });

function replace(path, copy) {
  fs.rmSync(path, recursive);
  fs.cpSync(copy, path, recursive);
}

/** Each loss, and the number of items afterwards. The copy has one of the two. */
const LOSSES = {
  'its lock is deleted': [(directory) => fs.rmSync(join(directory, 'LOCK')), 2],
  'its directory is deleted': [(directory) => fs.rmSync(directory, recursive)],
  'its directory is moved': [(directory) => fs.renameSync(directory, `${directory}.moved`)],
  'its directory is replaced by a copy with its own lock': [replace, 1],
  'its entries are replaced': [(directory, copy) => replace(join(directory, 'entries'), join(copy, 'entries')), 1],
};
const REQUESTS = [(db) => put(db, 2), read, (db) => db.compact()];
const OPENINGS = {
  plain: (directory) => Snowglobe.open({ storage: { directory } }),
  encrypted: async (directory) =>
    Snowglobe.open({ storage: await DirectoryStorage.open(directory), encryptionKey: new Uint8Array(32) }),
};

async function checkFenced(directory, open, [lose, count], firstRequest) {
  const db = await open(directory);
  const events = [];
  db.on('storage', ({ state, reason }) => events.push([state, reason]));
  await db.createTable(ID_TABLE);
  await put(db, 0);
  fs.cpSync(directory, `${directory}.copy`, recursive);
  await put(db, 1);
  lose(directory, `${directory}.copy`);
  const expected = contents(directory);
  for (const request of [firstRequest, ...REQUESTS, () => db.scan({ TableName })]) await assert.rejects(request(db), isTaken);
  await db.close().catch((error) => assert.ok(isTaken(error), error));
  assert.deepEqual(events, [['failing', 'taken']]);
  assert.deepEqual(contents(directory), expected);
  const again = await open(directory);
  if (count === undefined) assert.deepEqual((await again.listTables()).TableNames, []);
  else assert.equal((await again.scan({ TableName })).Count, count);
  await again.close();
}

for (const [name, loss] of Object.entries(LOSSES)) {
  for (const [kind, open] of Object.entries(OPENINGS)) {
    test(`an owner is fenced when ${name}: ${kind}`, async (t) => {
      for (const request of REQUESTS) await checkFenced(temporary(t), open, loss, request);
    });
  }
}

test('a writer is fenced when only its journal is replaced or overwritten', async (t) => {
  for (const restore of [replace, (path, copy) => fs.writeFileSync(path, fs.readFileSync(copy))]) {
    const lose = (...directories) => {
      const folders = directories.map((directory) => join(directory, 'entries', 'snowglobe', 'journal'));
      restore(...folders.map((folder) => join(folder, fs.readdirSync(folder).at(-1))));
    };
    await checkFenced(temporary(t), OPENINGS.plain, [lose, 1], REQUESTS[0]);
  }
});

test('deleting temporary files, or changing the attributes of the lock, does not fence', async (t) => {
  const directory = temporary(t);
  const storage = await DirectoryStorage.open(directory);
  fs.rmSync(join(directory, 'entries.tmp'), recursive);
  fs.chmodSync(join(directory, 'LOCK'), 0o600);
  fs.linkSync(join(directory, 'LOCK'), `${directory}.link`);
  await Promise.all(['a', 'b'].map((key) => storage.put(key, Uint8Array.of(1))));
  assert.deepEqual(await storage.list(''), ['a', 'b']);
  await storage.close();
});

test('a storage that was closed with its last database locks the directory when it is used again', async (t) => {
  const directory = temporary(t);
  const storage = await DirectoryStorage.open(directory);
  await (await Snowglobe.open({ storage })).close();
  const db = await Snowglobe.open({ storage });
  await assert.rejects(DirectoryStorage.open(directory), { reason: 'busy' });
  await db.createTable(ID_TABLE);
  await db.close();
  await storage.put('key', Uint8Array.of(1));
  const other = await DirectoryStorage.open(directory);
  await assert.rejects(storage.delete('key'), { reason: 'busy' });
  assert.deepEqual(await other.get('key'), Uint8Array.of(1));
  await other.close();
});

test('on a slow file system, checks stop blocking the event loop', async (t) => {
  const [{ FolderLock }, { realHost }] = [
    await load('hosts/directory/folder-lock.js'),
    await load('hosts/directory/folder-host.js'),
  ];
  const directory = temporary(t);
  fs.mkdirSync(join(directory, 'entries'), recursive);
  const readSync = t.mock.fn((...args) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
    return fs.readSync(...args);
  });
  const lock = await FolderLock.take({ ...(await realHost()), syncFiles: { ...fs, readSync } }, directory);
  await Promise.all(Array.from({ length: 50 }, () => lock.confirmRead()));
  assert.ok(readSync.mock.callCount() <= 3);
  fs.rmSync(join(directory, 'LOCK'));
  await assert.rejects(lock.confirmRead(), isTaken);
});

describe('with heartbeats in real time', { concurrency: true }, () => {
  const skip = process.platform !== 'linux' && 'not applicable: needs Linux';
  const node = { command: [process.execPath], entry: import.meta.resolve('snowglobe') };

  test('an idle owner emits the event, and does not truncate its preallocated journal', async (t) => {
    const directory = temporary(t);
    const db = await OPENINGS.plain(directory);
    const reasons = [];
    db.on('storage', ({ reason }) => reasons.push(reason));
    await db.createTable(ID_TABLE);
    for (let id = 0; id < 40; id += 1) await put(db, id);
    fs.rmSync(join(directory, 'LOCK'));
    const expected = contents(directory);
    await until(() => reasons.length > 0);
    await db.close();
    assert.deepEqual([reasons, contents(directory)], [['taken'], expected]);
  });

  test('a stopped owner is fenced by one in another container', { skip }, (t) => checkTakeover(t, node, temporary(t)));

  test('a stopped owner keeps its lock on its own system; once killed, it loses it although its id is in use', {
    skip,
  }, async (t) => {
    const directory = temporary(t);
    const owner = await startOwner(t, node, directory);
    owner.signal('SIGSTOP');
    await assert.rejects(DirectoryStorage.open(directory), { reason: 'busy' });
    owner.signal('SIGCONT');
    assert.equal(await owner.send('put'), 'ok');
    await owner.kill();
    editLock(directory, { pid: process.ppid });
    await (await DirectoryStorage.open(directory)).close();
  });

  test('a loop of reads that never yields keeps the heartbeat', async (t) => {
    const owner = await startOwner(t, node, temporary(t));
    assert.equal(await owner.send('readUntilHeartbeat'), 'ok');
    await owner.kill();
  });

  test('a worker thread holds the lock while it runs, and not after it is terminated', async (t) => {
    const directory = temporary(t);
    const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    import(workerData.entry).then(async ({ DirectoryStorage }) => {
      const storage = await DirectoryStorage.open(workerData.directory);
      await storage.put('key', Uint8Array.of(7));
      parentPort.on('message', () => {}).postMessage('open');
    });`;
    const worker = new Worker(program, { eval: true, workerData: { entry: import.meta.resolve('snowglobe'), directory } });
    t.after(() => worker.terminate());
    await once(worker, 'message');
    await assert.rejects(DirectoryStorage.open(directory), { reason: 'busy' });
    await worker.terminate();
    const storage = await DirectoryStorage.open(directory);
    assert.deepEqual([...(await storage.get('key'))], [7]);
    await storage.close();
  });
});

test('a database that opens while the last other one of its storage closes holds the lock', async (t) => {
  const directory = temporary(t);
  const storage = await DirectoryStorage.open(directory);
  for (let microtasks = 0; microtasks < 40; microtasks += 1) {
    const first = await Snowglobe.open({ storage, name: 'first' });
    const opening = Snowglobe.open({ storage, name: 'second' });
    for (let count = 0; count < microtasks; count += 1) await undefined;
    await first.close();
    const second = await opening;
    assert.ok(fs.existsSync(join(directory, 'LOCK')), `after ${microtasks} microtasks`);
    await second.close();
  }
});

test('a storage whose directory was deleted while no database used it opens again', async (t) => {
  const directory = temporary(t);
  const storage = await DirectoryStorage.open(directory);
  fs.rmSync(directory, recursive);
  const db = await Snowglobe.open({ storage, template: ID_TABLE });
  await put(db, 0);
  assert.deepEqual((await read(db)).Item, { id: 0 });
  await db.close();
});

test('close() reports lost relaxed writes, unless the data was deleted', async (t) => {
  const closeWithout = async (name) => {
    const directory = temporary(t);
    const db = await Snowglobe.open({ storage: { directory }, durability: 'relaxed', template: ID_TABLE });
    db.on('storage', () => {});
    await db.flush();
    await put(db, 0);
    fs.rmSync(join(directory, name), recursive);
    await db.close();
  };
  await assert.rejects(closeWithout('LOCK'), isTaken);
  await closeWithout('.');
});
