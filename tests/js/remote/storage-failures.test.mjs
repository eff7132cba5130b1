// When the owner's storage fails, a connected database behaves like the owner itself.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe, StorageError } from 'snowglobe';
import { ID_TABLE, until } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const TABLE = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });

/** A database with the item 1. */
async function open(t, options) {
  const storage = new MemoryStorage();
  const db = await Snowglobe.open({ storage, ...options });
  t.after(() => db.close().catch(() => {}));
  db.on('storage', () => {});
  await db.createTable(TABLE);
  await put(db, 1);
  /** Fails the storage's writes. Returns a function that ends the outage. */
  const fail = (error = new Error('disk full')) => {
    const mocks = ['put', 'batch'].map((method) => t.mock.method(storage, method, () => Promise.reject(error)));
    return () => {
      for (const { mock } of mocks) mock.restore();
      return db.flush();
    };
  };
  return { db, storage, fail };
}

async function takeOver(t, db, storage) {
  const successor = await Snowglobe.open({ storage });
  t.after(() => successor.close());
  await put(successor, 2);
  await assert.rejects(put(db, 3));
}

const isTaken = ({ cause }) => cause.reason === 'taken';

async function connect(t, db) {
  const { port1, port2 } = new MessageChannel();
  db.serve(port1);
  const client = await Snowglobe.connect(port2);
  client.on('storage', () => {});
  t.after(() => client.close().then(() => port1.close()));
  return client;
}

function subscribe(db, name, afterBatch = () => {}) {
  const ids = [];
  const handler = ({ Records }) => {
    ids.push(...Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)));
    return afterBatch();
  };
  return { ids, subscription: db.streams.subscribe(TableName, handler, { name, startingPosition: 'TRIM_HORIZON' }) };
}

for (const [kind, clientOf] of Object.entries({ local: (_, db) => db, connected: connect })) {
  describe(`a ${kind} database`, () => {
    test('requests, methods and events keep a chain of causes, even a cyclic or unprintable one', async (t) => {
      for (const isCyclic of [false, true]) {
        const { db, fail } = await open(t);
        const client = await clientOf(t, db);
        const event = new Promise((resolve) => client.on('storage', resolve));
        const cause = Object.assign(new RangeError('bad sector'), { code: 'EIO' });
        cause.cause = isCyclic ? cause : Object.create(null);
        fail(new StorageError('failed', 'the disk has failed', { cause }));
        const errors = [await put(client, 2).catch(({ cause }) => cause), await client.flush().catch((error) => error)];
        for (const { reason, cause } of [...errors, (await event).error])
          assert.deepEqual(
            [reason, cause instanceof RangeError, cause?.message, cause?.code],
            ['failed', true, 'bad sector', 'EIO'],
          );
      }
    });

    test("an error has the storage's error as its cause", async (t) => {
      const { db, fail } = await open(t);
      const client = await clientOf(t, db);
      fail();
      for (const name of ['InternalServerError', 'ServiceUnavailable']) {
        const error = await put(client, 2).catch((error) => error);
        assert.deepEqual([error.name, error.cause?.message], [name, 'disk full']);
      }
    });

    test('a subscription that begins after another process has taken the database ends', async (t) => {
      const { db, storage } = await open(t);
      await takeOver(t, db, storage);
      const { subscription } = subscribe(await clientOf(t, db));
      await assert.rejects(subscription.drained(), isTaken);
    });

    for (const name of [undefined, 'audit']) {
      const subject = name === undefined ? 'a subscription' : 'a named subscription';

      for (const isLate of [false, true]) {
        test(`${subject} outlives an outage that begins ${isLate ? 'before it' : 'during a batch'}`, async (t) => {
          const { db, fail } = await open(t);
          let recover;
          const beginOutage = async () => {
            if (recover !== undefined) return;
            recover = fail();
            await assert.rejects(put(db, 2));
          };
          if (isLate) await beginOutage();
          const { ids, subscription } = subscribe(await clientOf(t, db), name, beginOutage);
          await subscription.drained();
          assert.deepEqual(ids, [1]);
          await recover();
          await until(() => ids.length > 1);
          await subscription.drained();
          assert.deepEqual(ids, [1, 2]);
          if (name === undefined) return;
          subscription.close();
          await put(db, 3);
          const resumed = subscribe(db, name);
          await resumed.subscription.drained();
          assert.deepEqual(resumed.ids, [3]);
        });
      }

      test(`${subject} outlives an ownership check that fails`, async (t) => {
        // With latency, every response is checked.
        const { db, storage } = await open(t, { cluster: { network: { latencyMs: [1, 1] } } });
        const client = await clientOf(t, db);
        const { list } = storage;
        let failures = 3;
        storage.list = (prefix) => (failures-- > 0 ? Promise.reject(new Error('no network')) : list.call(storage, prefix));
        const { ids, subscription } = subscribe(client, name);
        await subscription.drained();
        assert.deepEqual(ids, [1]);
        assert.ok(failures < 3);
      });

      test(`${subject} ends when another process takes the database`, async (t) => {
        t.mock.method(console, 'error', () => {});
        const { db, storage } = await open(t);
        const { subscription } = subscribe(await clientOf(t, db), name);
        await subscription.drained();
        await db.flush();
        await takeOver(t, db, storage);
        await until(() => subscription.isClosed);
        await assert.rejects(subscription.drained(), isTaken);
      });
    }
  });
}
