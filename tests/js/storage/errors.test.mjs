// What keeps a storage from being used is a StorageError whose reason says what; and what follows on a failure of the engine.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock, test } from 'node:test';
import { promisify } from 'node:util';
import { DirectoryStorage, MemoryStorage, Snowglobe, StorageError } from 'snowglobe';
import { movieTable } from '../../support/movies.mjs';
import { publicTmpdir } from '../../support/other-user.mjs';

const Item = { year: 1999, title: 'The Matrix' };
const { TableName } = movieTable;

async function folder(t, parent = tmpdir()) {
  const directory = await mkdtemp(join(parent, 'snowglobe-errors-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Checks an error by its reason and its message. */
const refusal = (reason, message) => (error) => {
  assert.ok(error instanceof StorageError, String(error));
  assert.equal(error.reason, reason);
  assert.match(error.message, message);
  return true;
};

test('denied: a folder that is there and may not be written to', {
  skip: process.platform === 'win32' && 'not applicable: needs POSIX permissions',
}, async (t) => {
  const directory = await folder(t, publicTmpdir());
  await mkdir(join(directory, 'entries'));
  await chmod(directory, 0o555);
  // Root may write everywhere, so the program changes its user. That one may be unable to read the package, so a first opening loads it.
  const program = `
    import { DirectoryStorage } from ${JSON.stringify(import.meta.resolve('snowglobe'))};
    await (await DirectoryStorage.open(${JSON.stringify(await folder(t))})).close();
    if (process.getuid() === 0) process.seteuid(65534);
    const { name, reason, message } = await DirectoryStorage.open(${JSON.stringify(directory)}).catch((error) => error);
    console.log(JSON.stringify({ name, reason, message }));`;
  // Only root could remove it as it is.
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]).finally(() =>
    chmod(directory, 0o700),
  );
  const { name, reason, message } = JSON.parse(stdout);
  assert.deepEqual([name, reason], ['StorageError', 'denied']);
  assert.match(message, /^the database directory .* is not accessible to this program: EACCES/);
});

test('full: a disk without room; the next write has everything', {
  skip: !existsSync('/dev/full') && 'not applicable: needs /dev/full',
}, async (t) => {
  const directory = await folder(t);
  const db = await Snowglobe.open({ name: 'shop', storage: { directory } });
  const told = [];
  db.on('storage', ({ state, reason }) => told.push([state, reason]));
  // The file that is written first is a device that is always full.
  const journal = join(directory, 'entries', 'shop', 'journal');
  await mkdir(journal, { recursive: true });
  const first = join(journal, '00000001-000000000001-0000');
  await symlink('/dev/full', first);
  await assert.rejects(db.createTable(movieTable), ({ name, cause }) => {
    assert.equal(name, 'InternalServerError');
    return refusal('full', /is full: ENOSPC/)(cause);
  });
  await rm(first);
  await db.flush();
  await db.documentClient().put({ TableName, Item });
  assert.deepEqual(told, [
    ['failing', 'full'],
    ['saved', undefined],
  ]);
  await db.close();
  const again = await Snowglobe.open({ name: 'shop', storage: { directory } });
  assert.equal((await again.documentClient().scan({ TableName })).Count, 1);
  await again.close();
});

test('failed: anything else', async (t) => {
  const directory = await folder(t);
  const storage = await DirectoryStorage.open(directory);
  await mkdir(join(directory, 'entries', 'a'));
  await assert.rejects(storage.get('a'), refusal('failed', /cannot be used: EISDIR/));
  await storage.close();
});

/** What a database with an item has stored: its journal has a value for the table, and one for the item. */
async function stored() {
  const storage = new MemoryStorage();
  const db = await Snowglobe.open({ storage });
  await db.createTable(movieTable);
  await db.documentClient().put({ TableName, Item });
  await db.close();
  const journal = await storage.list('snowglobe/journal/');
  assert.equal(journal.length, 2);
  return { storage, journal };
}

const contents = async (storage) => Promise.all((await storage.list('')).map(async (key) => [key, await storage.get(key)]));

test('newer: what a later release has stored is left alone', async () => {
  const { storage, journal } = await stored();
  const value = await storage.get(journal[1]);
  // The two bytes after the first eight are the version of the format, which is far from there yet.
  value[8] = 250;
  await storage.put(journal[1], value);
  const before = await contents(storage);
  const message =
    /^the database "snowglobe" was written by a newer release of Snowglobe: .* version 250; .* Nothing was changed/;
  await assert.rejects(Snowglobe.open({ storage }), refusal('newer', message));
  assert.deepEqual(await contents(storage), before);
});

test('damaged: what was answered is not there any more', async () => {
  const { storage, journal } = await stored();
  await storage.put(journal[0], (await storage.get(journal[0])).slice(0, -1));
  const message = /^the stored data of the database "snowglobe" cannot be read: commit batch 1 of the journal is missing/;
  await assert.rejects(Snowglobe.open({ storage }), refusal('damaged', message));
});

test('a storage that fails to read does not make a database new', async () => {
  const { storage } = await stored();
  const { get } = storage;
  const failure = new Error('the line is down');
  storage.get = async () => {
    storage.get = get;
    throw failure;
  };
  await assert.rejects(Snowglobe.open({ storage }), failure);
  const db = await Snowglobe.open({ storage });
  assert.equal((await db.documentClient().scan({ TableName })).Count, 1);
  await db.close();
});

test('taken: another process has written since', async (t) => {
  const log = mock.method(console, 'error', () => {});
  t.after(() => log.mock.restore());
  const { storage } = await stored();
  const [first, second] = [await Snowglobe.open({ storage }), await Snowglobe.open({ storage })];
  await first.documentClient().delete({ TableName, Key: Item });
  const taken = refusal('taken', /^another process has written to the database "snowglobe" since this one opened it/);
  await assert.rejects(second.documentClient().put({ TableName, Item }), ({ cause }) => taken(cause));
  await first.documentClient().put({ TableName, Item: { ...Item, year: 2003 } });
  await first.close();
  await assert.rejects(second.close(), taken);
});

test('taken: an owner that was silent while another opened the database, and wrote', async (t) => {
  const log = mock.method(console, 'error', () => {});
  t.after(() => log.mock.restore());
  const { storage } = await stored();
  const first = await Snowglobe.open({ storage });
  await first.documentClient().put({ TableName, Item: { ...Item, year: 2003 } });
  const second = await Snowglobe.open({ storage });
  await second.documentClient().put({ TableName, Item: { ...Item, year: 2021 } });
  await assert.rejects(first.documentClient().put({ TableName, Item: { ...Item, year: 2030 } }), {
    name: 'InternalServerError',
  });
  await assert.rejects(first.close(), refusal('taken', /another process/));
  await second.close();
  const third = await Snowglobe.open({ storage });
  const years = (await third.documentClient().scan({ TableName })).Items.map(({ year }) => year);
  assert.deepEqual(years.sort(), [1999, 2003, 2021]);
  await third.close();
});

test('taken: one of several owners that write for the first time at the same moment goes on', async (t) => {
  const log = mock.method(console, 'error', () => {});
  t.after(() => log.mock.restore());
  const { storage } = await stored();
  const owners = await Promise.all([2001, 2002, 2003].map(async (year) => ({ year, db: await Snowglobe.open({ storage }) })));
  const writes = owners.map(({ year, db }) => db.documentClient().put({ TableName, Item: { ...Item, year } }));
  const answered = (await Promise.allSettled(writes)).flatMap(({ status }, at) =>
    status === 'fulfilled' ? [owners[at].year] : [],
  );
  assert.equal(answered.length, 1);
  await Promise.allSettled(owners.map(({ db }) => db.close()));
  const last = await Snowglobe.open({ storage });
  const years = (await last.documentClient().scan({ TableName })).Items.map(({ year }) => year);
  assert.deepEqual(years.sort(), [Item.year, ...answered]);
  await last.close();
});

test('without a handler, the log of the host is told once', async (t) => {
  const told = mock.method(console, 'error', () => {});
  t.after(() => told.mock.restore());
  const storage = new MemoryStorage();
  const db = await Snowglobe.open({ storage });
  const { put } = storage;
  storage.put = async () => {
    throw new Error('no');
  };
  await assert.rejects(db.createTable(movieTable), { name: 'InternalServerError' });
  await assert.rejects(db.createTable({ ...movieTable, TableName: 'Other' }), { name: 'ServiceUnavailable' });
  assert.equal(told.mock.callCount(), 1);
  storage.put = put;
  await db.close();
});

/** Makes the engine of an open database fail as a trap does; `calls` has what is asked of it afterwards. */
async function fail(db) {
  const { engine } = db.session;
  const calls = [];
  engine.call = () => {
    for (const name of ['revision', 'isSaved', 'begin', 'poll', 'complete', 'reportFailure', 'free'])
      engine[name] = () => calls.push(name);
    throw new WebAssembly.RuntimeError('unreachable');
  };
  await assert.rejects(db.listTables(), { name: 'EngineFailedError' });
  return calls;
}

test('what the writes of a custom adapter resolve to is ignored', async () => {
  for (const result of ['OK', 1, [true], true]) {
    const storage = new MemoryStorage();
    for (const name of ['put', 'batch', 'delete']) {
      const write = storage[name].bind(storage);
      storage[name] = (...args) => write(...args).then(() => result);
    }
    const db = await Snowglobe.open({ storage });
    await db.createTable(movieTable);
    await db.documentClient().put({ TableName, Item });
    await db.compact();
    assert.deepEqual((await db.documentClient().scan({ TableName })).Items, [Item]);
    await db.close();
  }
});

for (const isShared of [false, true]) {
  test(`a broken storage invariant stops only its ${isShared ? 'shared ' : ''}database, which keeps its data`, async () => {
    const storage = new MemoryStorage();
    if (isShared)
      storage.create = async (key, value) => (await storage.get(key)) === undefined && storage.put(key, value).then(() => true);
    const [db, other] = await Promise.all([Snowglobe.open({ storage }), Snowglobe.open({ storage: new MemoryStorage() })]);
    await Promise.all([db.createTable(movieTable), other.createTable(movieTable)]);
    await db.documentClient().put({ TableName, Item });
    assert.throws(() => db.session.engine.complete(1, 'done'), { name: 'InvariantError' });
    await assert.rejects(db.documentClient().put({ TableName, Item: { ...Item, title: 'Lost' } }), /an action completes once/);
    await assert.rejects(db.listTables(), { name: 'EngineFailedError' });
    await other.documentClient().put({ TableName, Item });
    await Promise.all([db.close(), other.close()]);
    const reopened = await Snowglobe.open({ storage });
    assert.deepEqual((await reopened.documentClient().scan({ TableName })).Items, [Item]);
    await reopened.close();
  });
}

for (const isClosed of [true, false]) {
  test(`after a failure of the engine, the database opens again ${isClosed ? 'once it is closed' : 'at once'}`, async (t) => {
    const directory = await folder(t);
    const options = { storage: { directory } };
    const first = await Snowglobe.open(options);
    await first.createTable(movieTable);
    await first.documentClient().put({ TableName, Item });
    const calls = await fail(first);
    if (isClosed) await first.close();
    const second = await Snowglobe.open(options);
    assert.equal((await second.documentClient().scan({ TableName })).Count, 1, 'what was stored');
    await second.close();
    await first.close();
    assert.deepEqual(calls, []);
  });
}

test('a group that is under way when the engine fails is stored, and the engine is not asked again', async () => {
  const storage = new MemoryStorage();
  const db = await Snowglobe.open({ storage });
  const { put } = storage;
  let calls;
  storage.put = async (key, value) => {
    if (key.includes('/journal/')) calls = await fail(db);
    return put.call(storage, key, value);
  };
  await db.createTable(movieTable);
  await db.close();
  assert.deepEqual(calls, []);
  const again = await Snowglobe.open({ storage });
  assert.deepEqual((await again.listTables()).TableNames, [TableName]);
  await again.close();
});

test("an adapter's own out-of-space errors count as full, and reach the caller unchanged", async (t) => {
  const coded = (code, errcode) => Object.assign(new Error('no'), { code, errcode });
  const full = [
    coded('ENOSPC'),
    coded('EDQUOT'),
    coded('SQLITE_FULL'),
    coded('ERR_SQLITE_ERROR', 13),
    new DOMException('', 'QuotaExceededError'),
  ];
  for (const error of [...full, coded('EACCES'), coded('ERR_SQLITE_ERROR', 5)]) {
    const storage = new MemoryStorage();
    const db = await Snowglobe.open({ storage });
    const event = new Promise((resolve) => db.on('storage', resolve));
    const put = t.mock.method(storage, 'put', () => Promise.reject(error));
    await assert.rejects(db.createTable(movieTable), ({ cause }) => cause === error);
    assert.deepEqual(await event, { state: 'failing', reason: full.includes(error) ? 'full' : 'failed', error });
    put.mock.restore();
    await db.close();
  }
});
