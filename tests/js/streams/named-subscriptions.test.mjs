// Subscriptions with a name continue from a stored position.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { incompressibleBytes } from '../../support/incompressible.mjs';

const TableName = 'Things';
const STREAM = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: STREAM,
};
const DAY_MS = 86_400_000;
const name = 'worker';

const range = (from, to) => Array.from({ length: to - from }, (_, at) => from + at);
const numbers = ({ Records }) => Records.map(({ dynamodb }) => Number(dynamodb.NewImage.n.N));
const open = (storage, options) => Snowglobe.open({ storage, clock: 'virtual', ...options });

async function create(options) {
  const storage = new MemoryStorage();
  const db = await open(storage, options);
  await db.createTable(TABLE);
  return { storage, db };
}

/** Puts the numbers from `from` to before `to`, into so many items. */
async function put(db, from, to, items = 1) {
  for (const n of range(from, to)) await db.documentClient().put({ TableName, Item: { id: `item ${n % items}`, n } });
}

/** What a subscription of that name gets now. */
async function pending(db, options) {
  const got = [];
  const subscription = db.streams.subscribe(TableName, (event) => void got.push(...numbers(event)), { name, ...options });
  await subscription.drained();
  subscription.close();
  return got;
}

/** Opens what a storage has at this moment. */
async function crashed(storage, options) {
  const copy = new MemoryStorage();
  for (const key of await storage.list('')) await copy.put(key, await storage.get(key));
  return open(copy, options);
}

async function restarted(db, storage, options) {
  await db.close();
  return open(storage, options);
}

/** Writes enough into another table for a checkpoint. */
async function checkpoint(db) {
  await db.createTable({ ...TABLE, TableName: 'Ballast', StreamSpecification: undefined }).catch(() => {});
  for (const n of range(0, 12)) {
    await db.documentClient().put({ TableName: 'Ballast', Item: { id: 'a', n, bytes: incompressibleBytes(390_000) } });
  }
}

function assertInOrderPerItem(got, expected, items) {
  for (const item of range(0, items)) {
    const own = (list) => list.filter((n) => n % items === item);
    assert.deepEqual(own(got), own(expected));
  }
}

describe('a named subscription', () => {
  test('gets the other seven of ten changes after a crash', async () => {
    const { storage, db } = await create();
    const got = [];
    await put(db, 0, 10);
    await new Promise((reached) => {
      const handler = async (event) => {
        if (got.length === 3) await new Promise(reached);
        got.push(...numbers(event));
      };
      db.streams.subscribe(TableName, handler, { name, batchSize: 1, startingPosition: 'TRIM_HORIZON' });
    });
    assert.deepEqual(await pending(await crashed(storage)), range(3, 10));
    // The batch whose handler never returned comes again after close(), too.
    assert.deepEqual(await pending(await restarted(db, storage), { startingPosition: 'TRIM_HORIZON' }), range(3, 10));
  });

  test('stores the position of a handler that returns as the database closes', async () => {
    const { storage, db } = await create();
    const handled = new Promise((resolve) => db.streams.subscribe(TableName, async () => resolve(), { name }));
    void put(db, 0, 1);
    await handled;
    assert.deepEqual(await pending(await restarted(db, storage)), []);
  });

  test('stores the position of a handler that closes it', async () => {
    const { storage, db } = await create();
    await put(db, 0, 5);
    const options = { name, batchSize: 2, startingPosition: 'TRIM_HORIZON' };
    const subscription = db.streams.subscribe(TableName, () => subscription.close(), options);
    await subscription.drained();
    assert.deepEqual(await pending(await restarted(db, storage)), [2, 3, 4]);
  });

  test('starts at LATEST when it is first made, even if no batch is ever handled', async () => {
    const { storage, db } = await create();
    await put(db, 0, 2);
    db.streams.subscribe(TableName, () => new Promise(() => {}), { name });
    await put(db, 2, 4);
    assert.deepEqual(await pending(await crashed(storage)), [2, 3]);
  });

  test('has a position per table and name, also in a checkpoint', async () => {
    let { storage, db } = await create();
    await pending(db);
    await put(db, 0, 2);
    await pending(db, { name: 'other' });
    await put(db, 2, 4);
    await checkpoint(db);
    await checkpoint(db);
    db = await restarted(db, storage);
    assert.ok(!(await storage.list('')).some((key) => key.includes('journal/00000001-000000000001')));
    assert.deepEqual(await db.streams.listSubscriptions(TableName), ['other', name]);
    assert.deepEqual(await db.streams.listSubscriptions('Ballast'), []);
    assert.deepEqual(await pending(db), range(0, 4));
    assert.deepEqual(await pending(db, { name: 'other' }), [2, 3]);
  });

  test('keeps its position when a plain database is encrypted', async () => {
    const { storage, db } = await create();
    await pending(db);
    await put(db, 0, 2);
    const options = { encryptionKey: new Uint8Array(32) };
    assert.deepEqual(await pending(await restarted(await restarted(db, storage, options), storage, options)), [0, 1]);
  });

  test('keeps the changes of an item in order across splits, new shards and new streams', async () => {
    for (const seed of range(0, 4)) {
      const options = { seed, cluster: { network: { latencyMs: [0, seed * 5] } } };
      const { storage, db } = await create(options);
      await pending(db);
      await put(db, 0, 20, 8);
      db.cluster.split(db.cluster.describe().partitions[0].id);
      await put(db, 20, 40, 8);
      db.cluster.advance(5 * 3_600_000);
      await put(db, 40, 60, 8);
      await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
      await put(db, 60, 70, 8);
      await db.updateTable({ TableName, StreamSpecification: STREAM });
      await put(db, 70, 90, 8);
      const next = await restarted(db, storage, options);
      assertInOrderPerItem(await pending(next, { batchSize: 3 }), [...range(0, 60), ...range(70, 90)], 8);
      assert.deepEqual(await pending(await restarted(next, storage, options)), []);
    }
  });

  test('follows the table to a new stream while it is open, and reads what is left of a disabled one', async () => {
    const { db } = await create();
    const got = [];
    const subscription = db.streams.subscribe(TableName, (event) => void got.push(...numbers(event)), { name });
    await put(db, 0, 2);
    await db.deleteTable({ TableName });
    db.cluster.advance(1_000);
    await db.createTable(TABLE);
    await put(db, 2, 4);
    await subscription.drained();
    subscription.close();
    assert.deepEqual(got, range(0, 4));
    await put(db, 4, 6);
    await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
    assert.deepEqual(await pending(db), [4, 5]);
  });

  test('does not read streams that were disabled before it was first made', async () => {
    const { storage, db } = await create();
    await put(db, 0, 2);
    await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
    await db.updateTable({ TableName, StreamSpecification: STREAM });
    await put(db, 2, 4);
    assert.deepEqual(await pending(db, { startingPosition: 'TRIM_HORIZON' }), [2, 3]);
    assert.deepEqual(await pending(await restarted(db, storage)), []);
  });

  test('continues at the oldest record when its position was trimmed, and says so', async (t) => {
    const warn = t.mock.method(console, 'warn', () => {});
    const { storage, db } = await create();
    await pending(db);
    await put(db, 0, 2);
    db.cluster.advance(DAY_MS - 1_000);
    await put(db, 2, 4);
    db.cluster.advance(2_000);
    await put(db, 4, 6);
    assert.deepEqual(await pending(await restarted(db, storage)), range(2, 6));
    assert.equal(warn.mock.callCount(), 1);
    assert.match(warn.mock.calls[0].arguments[0], /missed records/);
  });

  test('does not pass a record that has failed, unless it was given up', async (t) => {
    t.mock.method(console, 'error', () => {});
    const { db } = await create();
    await pending(db);
    await put(db, 0, 8);
    const failOn = (bad, options) =>
      new Promise((resolve) => {
        const handler = (event) => {
          const at = numbers(event).indexOf(bad);
          if (at < 0) return undefined;
          if (event.Records.length === 1 || options.reportBatchItemFailures) resolve(subscription.close());
          if (!options.reportBatchItemFailures) throw new Error('bad');
          return { batchItemFailures: [{ itemIdentifier: event.Records[at].dynamodb.SequenceNumber }] };
        };
        const subscription = db.streams.subscribe(TableName, handler, { name, ...options });
        // Keeps the process alive between retries.
        void subscription.drained();
      }).then(() => new Promise((resolve) => setTimeout(resolve, 100)));
    const next = () =>
      new Promise((resolve) => {
        const handler = (event) => new Promise(() => resolve(numbers(event)[0], subscription.close()));
        const subscription = db.streams.subscribe(TableName, handler, { name });
      });
    await failOn(2, { bisectBatchOnFunctionError: true });
    assert.equal(await next(), 2);
    await failOn(5, { reportBatchItemFailures: true });
    assert.equal(await next(), 5);
    await failOn(5, { batchSize: 1, maximumRetryAttempts: 0 });
    assert.equal(await next(), 6);
  });

  test('does not give up a batch whose handler fails because the database closes', async () => {
    const { storage, db } = await create();
    const handler = () => {
      void db.close();
      return db.listTables();
    };
    const subscription = db.streams.subscribe(TableName, handler, { name, maximumRetryAttempts: 0 });
    await put(db, 0, 1);
    await subscription.drained();
    assert.deepEqual(await pending(await restarted(db, storage)), [0]);
  });

  test('passes records that its filters drop', async () => {
    const { db } = await create();
    await pending(db);
    await put(db, 0, 4);
    assert.deepEqual(await pending(db, { filters: [{ eventName: ['INSERT'] }] }), [0]);
    assert.deepEqual(await pending(db), []);
  });

  test('takes no more storage as shards come and go', async () => {
    const { storage, db } = await create();
    const subscription = db.streams.subscribe(TableName, () => {}, { name });
    const catalogueBytes = async (from, to) => {
      for (const n of range(from, to)) {
        db.cluster.advance(5 * 3_600_000);
        await put(db, n, n + 1);
        await subscription.drained();
      }
      await db.compact();
      await db.compact();
      return (await storage.get((await storage.list('snowglobe/segment/')).at(-1))).length;
    };
    const before = await catalogueBytes(0, 10);
    const after = await catalogueBytes(10, 110);
    assert.ok(before < 10_000 && after < before + 200, `${before} bytes became ${after}`);
  });

  test('is ended and forgotten when it is removed', async () => {
    const { storage, db } = await create();
    let finish;
    const handler = () =>
      new Promise((resolve) => {
        finish = resolve;
      });
    const subscription = db.streams.subscribe(TableName, handler, { name });
    await put(db, 0, 3);
    while (finish === undefined) await new Promise(setImmediate);
    assert.equal(await db.streams.removeSubscription(TableName, name), true);
    assert.equal(subscription.isClosed, true);
    assert.deepEqual(await (await crashed(storage)).streams.listSubscriptions(TableName), []);
    finish();
    assert.equal(await db.streams.removeSubscription(TableName, name), false);
    assert.deepEqual(await pending(db, { startingPosition: 'TRIM_HORIZON' }), [0, 1, 2]);
  });

  test('works for a Kinesis data stream', async () => {
    const { storage, db } = await create();
    const StreamArn = 'arn:aws:kinesis:us-east-1:000000000000:stream/changes';
    const read = async (from) => {
      const got = [];
      const handler = (changes) => void got.push(...numbers({ Records: changes }));
      await from.streams.kinesis(StreamArn, handler, { name }).drained();
      from.streams.close();
      return got;
    };
    await db.enableKinesisStreamingDestination({ TableName, StreamArn });
    await put(db, 0, 2);
    assert.deepEqual(await read(db), [0, 1]);
    await put(db, 2, 4);
    const next = await restarted(db, storage);
    assert.deepEqual(await read(next), [2, 3]);
    assert.deepEqual(await next.streams.listSubscriptions(StreamArn), [name]);
  });

  test('shares its position with a worker, and not with a fork', async (t) => {
    const { storage, db } = await create();
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    db.serve(port1);
    const far = await Snowglobe.connect(port2);
    await pending(far);
    await put(far, 0, 2);
    assert.deepEqual(await pending(far), [0, 1]);
    await put(db, 2, 4);
    assert.deepEqual(await pending(await crashed(storage)), [2, 3]);
    assert.deepEqual(await (await db.fork()).streams.listSubscriptions(TableName), []);
    assert.equal(await far.streams.removeSubscription(TableName, name), true);
    assert.deepEqual(await db.streams.listSubscriptions(TableName), []);
    await far.close();
  });

  test('rejects bad names, and a name that is open already', async () => {
    const { db } = await create();
    for (const bad of ['', 5, null, 'x'.repeat(256), '\ud800']) {
      assert.throws(() => db.streams.subscribe(TableName, () => {}, { name: bad }), /^TypeError: name must be a string/);
    }
    db.streams.subscribe(TableName, () => {}, { name });
    assert.throws(() => db.streams.subscribe(TableName, () => {}, { name }), /is already open/);
    assert.throws(() => db.streams.subscribe('Nothing', () => {}, { name }), /Table Nothing does not exist/);
    await assert.rejects(db.streams.removeSubscription(TableName), TypeError);
    await assert.rejects(db.streams.listSubscriptions(), TypeError);
    await db.close();
    await assert.rejects(db.streams.listSubscriptions(TableName), { name: 'DatabaseClosedError' });
  });
});
