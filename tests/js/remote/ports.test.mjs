// A database that another thread has open: `db.serve(port)` and `Snowglobe.connect(port)`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { MessageChannel, Worker } from 'node:worker_threads';
import { DynamoDBClient, ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { until } from '../../support/storage.mjs';

const TABLE = {
  TableName: 'Notes',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

async function pair(t, options) {
  const { port1, port2 } = new MessageChannel();
  const db = await Snowglobe.open({ storage: 'memory', region: 'eu-west-1', ...options });
  await db.createTable(TABLE);
  const end = db.serve(port1);
  const far = await Snowglobe.connect(port2);
  t.after(async () => {
    await far.close();
    await db.close();
    port1.close();
  });
  return { db, far, end, port1, port2 };
}

describe('a database behind a port', () => {
  test('all clients work, and changes are seen on both sides', async (t) => {
    const { db, far } = await pair(t);
    await far.documentClient().put({ TableName: 'Notes', Item: { id: 'far', n: 2n ** 70n } });
    assert.deepEqual((await db.documentClient().get({ TableName: 'Notes', Key: { id: 'far' } })).Item, {
      id: 'far',
      n: 2n ** 70n,
    });
    const client = new DynamoDBClient(far.clientConfig());
    assert.deepEqual((await client.send(new ListTablesCommand())).TableNames, ['Notes']);
    const { Table } = await far.describeTable({ TableName: 'Notes' });
    assert.match(Table.TableArn, /^arn:aws:dynamodb:eu-west-1:/);
    await assert.rejects(far.describeTable({ TableName: 'None' }), { name: 'ResourceNotFoundException' });
  });

  test('a request of many megabytes, and an answer of one', async (t) => {
    const { far } = await pair(t);
    const doc = far.documentClient();
    const items = Array.from({ length: 25 }, (_, n) => ({ id: `${n}`, text: 'x'.repeat(390_000) }));
    await doc.batchWrite({ RequestItems: { Notes: items.map((Item) => ({ PutRequest: { Item } })) } });
    const page = await doc.scan({ TableName: 'Notes' });
    assert.equal(page.Count, 3);
    assert.equal(page.Items[0].text.length, 390_000);
    await assert.rejects(doc.put({ TableName: 'Notes', Item: { id: 'large', text: 'x'.repeat(500_000) } }), {
      message: 'Item size has exceeded the maximum allowed size',
    });
  });

  test('calls that are made together are carried out together: a live query tells their result once', async (t) => {
    const { far, db } = await pair(t);
    const counts = [[], []];
    for (const [at, side] of [db, far].entries()) {
      await new Promise((resolve) =>
        side.documentClient().live({ TableName: 'Notes' }, ({ Count }) => {
          counts[at].push(Count);
          resolve();
        }),
      );
    }
    const doc = far.documentClient();
    await Promise.all(Array.from({ length: 100 }, (_, n) => doc.put({ TableName: 'Notes', Item: { id: `${n}` } })));
    assert.deepEqual(counts, [
      [0, 100],
      [0, 100],
    ]);
  });

  test('streams, events and faults of the cluster', async (t) => {
    const { db, far } = await pair(t, { clock: 'virtual' });
    const seen = [];
    const subscription = far.streams.subscribe('Notes', ({ Records }) => {
      seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
    });
    await db.documentClient().put({ TableName: 'Notes', Item: { id: 'near' } });
    await far.documentClient().put({ TableName: 'Notes', Item: { id: 'far' } });
    await subscription.drained();
    assert.deepEqual(seen.sort(), ['far', 'near']);
    const [{ leader }] = db.cluster.describe().partitions;
    far.cluster.kill(leader);
    await far.documentClient().put({ TableName: 'Notes', Item: { id: 'later' } });
    assert.notEqual(db.cluster.describe().partitions[0].leader, leader);
    assert.deepEqual(await far.metrics.describe(), db.metrics.describe());
  });

  test('a snapshot and a fork of it', async (t) => {
    const { db, far } = await pair(t);
    await db.documentClient().put({ TableName: 'Notes', Item: { id: 'one' } });
    const fork = await far.fork();
    await fork.documentClient().put({ TableName: 'Notes', Item: { id: 'two' } });
    assert.equal((await fork.documentClient().scan({ TableName: 'Notes' })).Count, 2);
    assert.equal((await far.documentClient().scan({ TableName: 'Notes' })).Count, 1);
    const copy = await Snowglobe.restore(await far.snapshot(), { storage: 'memory' });
    assert.equal((await copy.documentClient().scan({ TableName: 'Notes' })).Count, 1);
    await Promise.all([fork.close(), copy.close()]);
  });

  test('calls fail with the reason once it is closed there', async (t) => {
    const { db, far } = await pair(t);
    await db.close();
    await assert.rejects(far.listTables(), {
      name: 'ServiceUnavailable',
      message: 'The database was closed by its owner',
    });
  });

  test('an answer that comes after the port was closed is dropped', async (t) => {
    // Unlike a MessagePort, a BroadcastChannel that is closed throws.
    const [near, opposite] = [new BroadcastChannel(t.name), new BroadcastChannel(t.name)];
    const storage = new MemoryStorage();
    const db = await Snowglobe.open({ storage });
    await db.createTable(TABLE);
    const end = db.serve(near);
    const far = await Snowglobe.connect(opposite);
    const { put } = storage;
    let store;
    const isStoring = new Promise((resolve) => {
      storage.put = async (...given) => {
        resolve();
        await new Promise((go) => {
          store = go;
        });
        return put.apply(storage, given);
      };
    });
    const lost = assert.rejects(far.documentClient().put({ TableName: 'Notes', Item: { id: 'late' } }));
    await isStoring;
    end();
    near.close();
    storage.put = put;
    store();
    await lost;
    await db.close();
    opposite.close();
  });

  test('the key of an encrypted database is changed from the other side', async (t) => {
    const storage = new MemoryStorage();
    const [old, next] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
    const { far, db } = await pair(t, { storage, encryptionKey: old });
    await far.changeKey(next);
    await db.close();
    await assert.rejects(Snowglobe.open({ storage, encryptionKey: old }), { reason: 'key' });
    await (await Snowglobe.open({ storage, encryptionKey: next })).close();
  });

  test('events of the storage have their error on the other side', async (t) => {
    const storage = new MemoryStorage();
    const { far } = await pair(t, { storage });
    const told = new Promise((resolve) => far.on('storage', resolve));
    const { put } = storage;
    storage.put = async () => {
      throw new Error('disk full');
    };
    await assert.rejects(far.documentClient().put({ TableName: 'Notes', Item: { id: 'late' } }));
    const { state, reason, error } = await told;
    assert.deepEqual([state, reason, error.name, error.message], ['failing', 'failed', 'StorageError', 'disk full']);
    storage.put = put;
  });

  test('a worker that fails before it serves a database', async () => {
    const source = "await Promise.reject(new Error('no such folder'))";
    const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`));
    await assert.rejects(Snowglobe.connect(worker), {
      message: 'The worker failed before it served a database: no such folder',
    });
  });

  test('a port that nobody serves is given up after a while, and one that is served late is not', async (t) => {
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    await assert.rejects(Snowglobe.connect(port2, { timeoutMs: -1 }), { name: 'TypeError' });
    await assert.rejects(Snowglobe.connect(port2, { timeoutMs: 50 }), {
      message: 'Timed out after 0.05 s waiting for db.serve(port) on the other side',
    });
    // Whoever tries again is served.
    const connecting = Snowglobe.connect(port2);
    const db = await Snowglobe.open();
    db.serve(port1);
    const far = await connecting;
    assert.deepEqual((await far.listTables()).TableNames, []);
    await far.close();
    await db.close();
  });

  test('and after a failure of the engine', async (t) => {
    const { db, far } = await pair(t);
    const ended = new Promise((resolve) => far.live({ TableName: 'Notes' }, () => {}, resolve));
    await far.flush();
    db.session.engine.call = () => {
      throw new WebAssembly.RuntimeError('unreachable');
    };
    const failed = { name: 'InternalServerError', message: /has failed/ };
    await assert.rejects(far.listTables(), failed);
    await assert.rejects(far.listTables(), failed);
    await assert.rejects(far.flush(), /has failed/);
    assert.match((await ended).message, /has failed/);
  });

  test('whoever closes it is not left waiting for an answer', async (t) => {
    const { far } = await pair(t);
    const asked = [far.flush(), far.snapshot()];
    await far.close();
    for (const one of await Promise.allSettled(asked)) assert.equal(one.reason?.name, 'DatabaseClosedError');
  });

  test('a worker has the database', async (t) => {
    const source = `
      import { parentPort } from 'node:worker_threads';
      const { Snowglobe } = await import(${JSON.stringify(import.meta.resolve('snowglobe'))});
      const db = await Snowglobe.open();
      await db.createTable(${JSON.stringify(TABLE)});
      db.serve(parentPort);`;
    const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`));
    t.after(() => worker.terminate());
    const db = await Snowglobe.connect(worker);
    assert.deepEqual((await db.listTables()).TableNames, ['Notes']);
    await worker.terminate();
    await assert.rejects(db.listTables(), { name: 'ServiceUnavailable' });
  });

  test('what is no port is refused', async () => {
    const db = await Snowglobe.open();
    assert.throws(() => db.serve({}), { name: 'TypeError', message: /expects a MessagePort/ });
    await assert.rejects(Snowglobe.connect(), { name: 'TypeError', message: /expects a MessagePort/ });
    await db.close();
  });
});

const put = (db, id) => db.documentClient().put({ TableName: 'Notes', Item: { id } });
const get = async (db, id) => (await db.documentClient().get({ TableName: 'Notes', Key: { id } })).Item;

describe('several connections on one port', () => {
  test('each gets its own responses, and outlives the other', async (t) => {
    const { db, far, port2 } = await pair(t);
    await Promise.all([put(db, 'a'), put(db, 'b')]);
    const second = await Snowglobe.connect(port2);
    assert.deepEqual(await Promise.all([get(far, 'a'), get(second, 'b')]), [{ id: 'a' }, { id: 'b' }]);

    const [counts, records, views] = [[], [], []];
    far.live({ TableName: 'Notes' }, () => {});
    far.cluster.watch(() => {});
    second.live({ TableName: 'Notes' }, ({ Count }) => counts.push(Count));
    second.streams.subscribe('Notes', ({ Records }) => void records.push(...Records));
    second.cluster.watch((view) => views.push(view));
    await far.close();
    await second.flush();
    await put(db, 'c');
    await until(() => counts.at(-1) === 3 && records.length === 1 && views.some(({ traffic }) => traffic.length > 0));
    await second.close();
  });

  test('a client can reconnect after close()', async (t) => {
    const { db, far, port2 } = await pair(t);
    await far.close();
    await put(db, 'a');
    const second = await Snowglobe.connect(port2);
    assert.deepEqual(await get(second, 'a'), { id: 'a' });
    const records = [];
    second.streams.subscribe('Notes', ({ Records }) => void records.push(...Records));
    await put(db, 'b');
    await until(() => records.length === 1);
    await second.close();
  });

  test('a second serve() does not execute a write twice, and takes over when the first stops', async (t) => {
    const { db, far, end, port1 } = await pair(t);
    const increment = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
    // Owner ids increase with time.
    await new Promise((resolve) => setTimeout(resolve, 5));
    db.faults.next({ delayMs: 50 });
    const written = far.documentClient().update({ TableName: 'Notes', Key: { id: 'a' }, ...increment });
    db.serve(port1);
    await written;
    assert.equal((await get(far, 'a')).n, 1);
    end();
    await until(() => get(far, 'a').catch(() => false));
  });

  for (const [name, serve, exits] of [
    ['a worker exits after its last client closes', 'db.serve(parentPort); db.serve(parentPort);', true],
    ['a worker with its own listener stays', "db.serve(parentPort); parentPort.on('message', () => {});", false],
  ]) {
    test(name, async (t) => {
      const source = `
        import { parentPort } from 'node:worker_threads';
        const { Snowglobe } = await import(${JSON.stringify(import.meta.resolve('snowglobe'))});
        const db = await Snowglobe.open();
        ${serve}`;
      const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`));
      t.after(() => worker.terminate());
      const exited = once(worker, 'exit');
      const [first, second] = await Promise.all([Snowglobe.connect(worker), Snowglobe.connect(worker)]);
      await first.close();
      await second.listTables();
      await second.close();
      if (exits) return assert.deepEqual(await exited, [0]);
      await new Promise((resolve) => setTimeout(resolve, 200));
      const third = await Snowglobe.connect(worker, { timeoutMs: 60_000 });
      assert.deepEqual((await third.listTables()).TableNames, []);
      await third.close();
    });
  }
});
