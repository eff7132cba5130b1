// A handler that the function of a transaction triggers is not part of it, so it can use the store.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { followLive } from 'snowglobe/live';
import { NOTES, put } from '../../support/life-cycle.mjs';
import { setUp } from '../sync/server-support.mjs';
import { openClient, startSite, task } from '../sync/support.mjs';
import { keysOf, memoryKv } from './support.mjs';

const { TableName } = NOTES;
const template = [kvTable, { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } }];

async function open(t, options) {
  const db = await Snowglobe.open({ storage: 'memory', template, ...options });
  t.after(() => db.close().catch(() => {}));
  return db;
}

/** Each registers `handler` on a database, and returns the function that triggers it. */
const HANDLERS = {
  async 'a live query'(handler, t) {
    const db = await open(t);
    db.documentClient().live({ TableName }, ({ Count }) => Count && handler());
    return () => put(db, 'a');
  },
  async "a live query's error handler"(handler, t) {
    const db = await open(t);
    db.live({ TableName }, () => {}, handler);
    return () => db.deleteTable({ TableName });
  },
  async 'a watcher'(handler, t) {
    const kv = openKv(await open(t));
    kv.watch('a', (value) => value && handler());
    return () => kv.set('a', 1);
  },
  async "a watcher's error handler"(handler) {
    const kv = openKv({ storage: 'memory' });
    await kv.close();
    return () => kv.watch('a', assert.fail, handler);
  },
  'followLive()'(handler, t) {
    const sockets = [];
    t.mock.property(
      globalThis,
      'WebSocket',
      class {
        constructor() {
          sockets.push(this);
        }
        close() {}
      },
    );
    followLive('ws://localhost/', assert.fail, handler);
    return () => sockets[0].onclose({ code: 4000 });
  },
  async 'a stream handler'(handler, t) {
    const db = await open(t);
    db.streams.subscribe(TableName, handler);
    return () => put(db, 'a');
  },
  async onFailure(handler, t) {
    const db = await open(t);
    db.streams.subscribe(TableName, assert.fail, { maximumRetryAttempts: 0, onFailure: handler });
    return () => put(db, 'a');
  },
  async onGap(handler, t) {
    t.mock.method(console, 'warn', () => {});
    const db = await open(t, { clock: 'virtual' });
    const subscribe = () => db.streams.subscribe(TableName, () => {}, { name: 'reader', onGap: handler });
    const first = subscribe();
    await first.drained();
    first.close();
    await put(db, 'a');
    db.cluster.advance(30 * 3_600_000);
    await put(db, 'b');
    return subscribe;
  },
  async onRequest(handler, t) {
    const db = await open(t, { onRequest: ({ operation }) => operation === 'PutItem' && handler() });
    return () => put(db, 'a');
  },
  async 'a storage event'(handler, t) {
    const storage = new MemoryStorage();
    const db = await open(t, { storage });
    db.on('storage', handler);
    return async () => {
      for (const method of ['put', 'append', 'batch'])
        if (storage[method]) t.mock.method(storage, method, () => Promise.reject(new Error('offline')), { times: 1 });
      await put(db, 'a').catch(() => {});
    };
  },
  async versionchange(handler, t) {
    const storage = new MemoryStorage();
    (await open(t, { storage })).on('versionchange', handler);
    return () => Snowglobe.delete({ storage });
  },
  async 'a cluster event'(handler, t) {
    const db = await open(t);
    db.cluster.on('tableDeleted', handler);
    return () => db.deleteTable({ TableName });
  },
  async 'cluster.watch()'(handler, t) {
    const db = await open(t);
    return () => t.after(db.cluster.watch(handler));
  },
  async "a replica's status"(handler, t) {
    const { db } = await openClient(t, await startSite(t));
    db.on('sync', ({ pending }) => pending && handler());
    return () => db.documentClient().put({ TableName: 'Tasks', Item: task('1') });
  },
  async "a sync server's onChange()"(handler, t) {
    const { server } = await setUp(t);
    server.onChange(handler);
    return () => server.transactWrite({ TransactItems: [{ Put: { TableName: 'Tasks', Item: { list: 'a', id: '1' } } }] });
  },
};

for (const [name, register] of Object.entries(HANDLERS)) {
  test(`${name} can use the store`, { timeout: 30_000 }, async (t) => {
    const { kv } = await memoryKv(t);
    const { promise, resolve } = Promise.withResolvers();
    let call;
    const handler = () => {
      call ??= kv.increment('handled');
      resolve(call);
    };
    const trigger = await register(handler, t);
    await nextTurn();
    assert.equal(call, undefined);
    const [, count] = await kv.transaction(() => Promise.all([trigger(), promise]));
    assert.equal(count, 1);
  });
}

test("a client's middleware can use the store during a function's reads", async (t) => {
  const { counted, kv } = await memoryKv(t);
  counted.middlewareStack.add((next, { commandName }) => async (args) => {
    if (/^(Get|Scan)/.test(commandName) && !args.input.Key?.sk.startsWith('log')) await kv.increment('log');
    return next(args);
  });
  await kv.transaction((tx) => Promise.all([tx.get('a'), keysOf(kv.scan())]));
  assert.equal(await kv.get('log'), 2);
});

test('a watcher writes beside transactions that list and write', async (t) => {
  const { db, doc } = await memoryKv(t);
  const kv = openKv(db);
  const writes = [];
  kv.watch('g/a', () => writes.push(kv.increment('seen')));
  for (let n = 1; n <= 20; n++) {
    await kv.transaction(async (tx) => {
      await doc.put({ TableName: kvTable.TableName, Item: { pk: 'g/', sk: 'g/a', val: n } });
      tx.set('count', (await keysOf(kv.list('g/'))).length);
      await nextTurn();
    });
  }
  await Promise.all(writes);
  assert.ok((await kv.get('seen')) >= 20);
  await kv.close();
});
