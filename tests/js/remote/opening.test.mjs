// `Snowglobe.serve()`: what clients get while a database is being opened, and if that fails.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MessageChannel, Worker } from 'node:worker_threads';
import * as snowglobe from 'snowglobe';
import { connect } from 'snowglobe/connect';
import { NOTES } from '../../support/life-cycle.mjs';

const { DatabaseClosedError, MemoryStorage, ModuleLoadError, Snowglobe, StorageError } = snowglobe;

function portsOf(t) {
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  return [port1, port2];
}

const putNote = (db) => db.putItem({ TableName: 'Notes', Item: { id: { S: 'a' } } });
const tablesOf = async (connecting) => (await (await connecting).listTables()).TableNames;

test('it serves a promise, a database and a function, also to a client whose hello was lost', async (t) => {
  const opening = Snowglobe.open({ storage: 'memory', template: NOTES });
  t.after(async () => (await opening).close());
  for (const given of [() => opening, opening, await opening]) {
    const [own, other] = portsOf(t);
    const early = Snowglobe.connect(other);
    await once(own, 'message');
    const stop = Snowglobe.serve(given, own);
    assert.deepEqual([await tablesOf(early), await tablesOf(Snowglobe.connect(other))], [['Notes'], ['Notes']]);
    stop();
    await assert.rejects(tablesOf(early), { name: 'ServiceUnavailable' });
  }
});

const upgrading = (upgrade) => () => Snowglobe.open({ storage: 'memory', version: 1, upgrade });
const FAILURES = {
  'a newer version': async () => {
    const storage = new MemoryStorage();
    await (await Snowglobe.open({ storage, version: 2 })).close();
    return Snowglobe.open({ storage, version: 1 });
  },
  'an invalid option': () => Snowglobe.open({ storage: 7 }),
  'an invalid snapshot': () => Snowglobe.restore(new Uint8Array(9), { storage: 'memory' }),
  'a missing module': () => Promise.reject(new ModuleLoadError('not found', new TypeError('fetch failed'))),
  'a failed request': upgrading((db) => db.describeTable({ TableName: 'None' })),
  "an application's error": upgrading(() => {
    const error = Object.assign(new Error('offline'), { name: 'SyncError', reason: 'network', status: 503, retry() {} });
    throw Object.assign(error, { cause: error });
  }),
};

for (const [title, open] of Object.entries(FAILURES)) {
  test(`early and late clients get the error of ${title}`, async (t) => {
    const [own, other] = portsOf(t);
    const describe = (error) => [
      ...['constructor', 'name', 'message', 'reason', 'code', 'status', 'isNewer'].map((field) => error[field]),
      error.cause?.message,
    ];
    const early = Snowglobe.connect(other).then(assert.fail, describe);
    await once(own, 'message');
    const opening = open();
    Snowglobe.serve(opening, own);
    assert.deepEqual(await early, await opening.catch(describe));
    assert.deepEqual(await Snowglobe.connect(other).catch(describe), await early);
  });
}

test('a failure does not reach the clients of the next server on the port', async (t) => {
  const [own, other] = portsOf(t);
  Snowglobe.serve(Promise.reject(new StorageError('key', 'wrong')), own);
  const db = await Snowglobe.open({ storage: 'memory', template: NOTES });
  t.after(() => db.close());
  db.serve(own);
  assert.deepEqual(await tablesOf(Snowglobe.connect(other)), ['Notes']);
});

test('a client gets the progress, and an error if serving stops first', async (t) => {
  const [own, other] = portsOf(t);
  const stop = Snowglobe.serve((onProgress) => new Promise(() => onProgress({ done: 1, total: 3 })), own);
  let count = 0;
  const onProgress = (progress) => {
    assert.deepEqual(progress, { done: 1, total: 3 });
    // The second one responds to the hello.
    if (++count === 2) stop();
  };
  await assert.rejects(Snowglobe.connect(other, { onProgress }), DatabaseClosedError);
});

test('a client that connects after a deletion does not wait forever', async (t) => {
  const [[own, other], storage] = [portsOf(t), new MemoryStorage()];
  Snowglobe.serve(Snowglobe.open({ storage }), own);
  const db = await Snowglobe.connect(other);
  await Promise.all([new Promise((resolve) => db.on('versionchange', resolve)), Snowglobe.delete({ storage })]);
  await assert.rejects(Snowglobe.connect(other), DatabaseClosedError);
});

test('invalid arguments are rejected', async (t) => {
  const [own, other] = portsOf(t);
  assert.throws(() => Snowglobe.serve({ name: 'shop' }, own), /expects a database/);
  assert.throws(() => Snowglobe.serve(Promise.resolve()), /expects a MessagePort/);
  await assert.rejects(Snowglobe.connect(other, { onProgress: 1 }), /onProgress must be a function/);
  Snowglobe.serve(async () => {}, own);
  await assert.rejects(Snowglobe.connect(other), { name: 'TypeError', message: /expects a database/ });
});

test('a handle that connects during an outage gets its storage events', async (t) => {
  const storage = new MemoryStorage();
  const db = await Snowglobe.open({ storage, template: NOTES });
  t.after(() => db.close());
  db.on('storage', () => {});
  const outage = t.mock.method(storage, 'put', () => Promise.reject(new Error('offline')));
  await assert.rejects(putNote(db));
  const [own, other] = portsOf(t);
  db.serve(own);
  const [handle, events] = [connect(other), []];
  handle.on('storage', ({ state, reason }) => events.push([state, reason]));
  handle.on('versionchange', (event) => events.push(event));
  handle.on('storage', (event) => events.push(event))();
  await handle.listTables();
  outage.mock.restore();
  await handle.flush();
  assert.deepEqual(events, [
    ['failing', 'failed'],
    ['saved', undefined],
  ]);
});

const ENDINGS = {
  close: 'db.close()',
  upgrade: 'Snowglobe.open({ ...options, version: 2 })',
  'upgrade with a handler that exits':
    "db.on('versionchange', () => process.exit()), Snowglobe.open({ ...options, version: 2 })",
};

for (const [name, ending] of Object.entries(ENDINGS)) {
  test(`a worker persists relaxed writes before it announces its ${name}`, async (t) => {
    const storage = { directory: await mkdtemp(join(tmpdir(), 'snowglobe-')) };
    t.after(() => rm(storage.directory, { recursive: true }));
    const source = `
      import { parentPort, workerData as options } from 'node:worker_threads';
      import { Snowglobe } from '${import.meta.resolve('snowglobe')}';
      const db = await Snowglobe.open(options);
      db.serve(parentPort);
      parentPort.on('message', (message) => message === 'end' && (${putNote})(db).then(() => (${ending})));`;
    const workerData = { storage, template: NOTES, version: 1, durability: 'relaxed' };
    const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), { workerData });
    worker.on('message', ({ snowglobe }) => snowglobe.kind === 'leave' && worker.terminate());
    worker.postMessage('end');
    await once(worker, 'exit');
    const db = await Snowglobe.open({ storage });
    const { Count } = await db.scan({ TableName: 'Notes' });
    await db.close();
    assert.equal(Count, 1);
  });
}
