// What continues beside a storage read that never settles, and what waits for it.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { completes, itemOf, keyOf, NEW_INDEX, putAll, queryOf, range, TableName, testsOn } from './gated-database.mjs';

const ITEMS = 600;
/** Items of different collections. */
const [CACHED, COLD, UNRELATED] = [25, 225, 425];
const EXPIRES = host.now / 1000 + 3_600;
const test = await testsOn(
  range(ITEMS).map((n) => ({ ...itemOf(n), ...(n === COLD && { expires: EXPIRES }) })),
  { table: { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } }, cacheBytes: 200_000 },
);

const versionOf = async (doc, n) => (await doc.get({ TableName, Key: keyOf(n), ConsistentRead: true })).Item.version;
const put = (doc, n, version, options) => doc.put({ TableName, Item: itemOf(n, version) }, options);
const mustComplete = async (what, promise) => assert.ok(await completes(promise), `${what} does not complete`);
const KEYS = [COLD, ...range(10).map((n) => 60 + 55 * n + 1)].map(keyOf);
const SELECTS = KEYS.map(({ pk, sk }) => ({ Statement: `SELECT * FROM ${TableName} WHERE pk = '${pk}' AND sk = ${sk}` }));

async function shardsOf(db) {
  const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
  return (await db.describeStream({ StreamArn })).StreamDescription.Shards.map(({ ShardId }) => ({ StreamArn, ShardId }));
}

const READS = {
  GetItem: ({ doc }, options) => doc.get({ TableName, Key: keyOf(COLD) }, options),
  BatchGetItem: ({ doc }, options) => doc.batchGet({ RequestItems: { [TableName]: { Keys: KEYS } } }, options),
  Query: ({ doc }, options) => doc.query(queryOf(COLD), options),
  Scan: ({ doc }, options) => doc.scan({ TableName }, options),
  TransactGetItems: ({ doc }, options) =>
    doc.transactGet({ TransactItems: KEYS.map((Key) => ({ Get: { TableName, Key } })) }, options),
  ExecuteStatement: ({ doc }, options) =>
    doc.executeStatement({ Statement: `SELECT * FROM ${TableName} WHERE pk IN ['p4', 'p8']` }, options),
  ExecuteTransaction: ({ doc }, options) => doc.executeTransaction({ TransactStatements: SELECTS }, options),
  async GetRecords({ db }, options) {
    const [shard] = await shardsOf(db);
    const { ShardIterator } = await db.getShardIterator({ ...shard, ShardIteratorType: 'TRIM_HORIZON' }, options);
    return db.getRecords({ ShardIterator }, options);
  },
};

const WRITES = {
  PutItem: ({ doc }, options) => put(doc, COLD, 1, options),
  BatchWriteItem: ({ doc }, options) =>
    doc.batchWrite({ RequestItems: { [TableName]: [{ PutRequest: { Item: itemOf(COLD, 1) } }] } }, options),
  TransactWriteItems: ({ doc }, options) =>
    doc.transactWrite(
      { TransactItems: [TableName, 'Other'].map((name) => ({ Put: { TableName: name, Item: itemOf(COLD, 1) } })) },
      options,
    ),
  'a PartiQL UPDATE': ({ doc }, options) =>
    doc.executeStatement({ Statement: `UPDATE ${TableName} SET version = 1 WHERE pk = 'p4' AND sk = 25` }, options),
};

/** Caches one item, starts some work, and holds its first read. */
async function stall(context, start) {
  await versionOf(context.doc, CACHED);
  const held = context.storage.holdRead();
  const controller = new AbortController();
  const response = start(context, { abortSignal: controller.signal });
  assert.ok(await completes(held), 'no block is read');
  const abort = () => {
    controller.abort();
    return assert.rejects(response, { name: 'AbortError' });
  };
  return { response, abort, release: await held };
}

async function assertAvailable({ db, doc }) {
  await mustComplete('a cached get', versionOf(doc, CACHED));
  await mustComplete('a put of a cached item', put(doc, CACHED, 2));
  await mustComplete('a put to another table', doc.put({ TableName: 'Other', Item: keyOf(0) }));
  await mustComplete('ListTables', db.listTables({}));
  await mustComplete('flush()', db.flush());
}

for (const [name, read] of Object.entries(READS)) {
  test(`a stalled ${name} delays no other call, and once it is aborted not close()`, async (context) => {
    const { abort } = await stall(context, read);
    await assertAvailable(context);
    await abort();
    await mustComplete('close()', context.db.close());
  });
}

const enableTtl = ({ db }) =>
  db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });

async function stallSweep(context, number) {
  await enableTtl(context);
  await host.sleep(EXPIRES * 1000 - host.now - 2_000);
  await context.reopen();
  await versionOf(context.doc, CACHED);
  let reads = 0;
  assert.ok(await completes(context.storage.holdRead(() => ++reads === number)), 'no block is read');
}

/** Each starts its work, and holds one of its reads. */
const BACKGROUND = {
  'live query': (context) => stall(context, ({ doc }) => doc.live(queryOf(COLD), () => {})),
  backfill: (context) => stall(context, ({ db }) => db.updateTable(NEW_INDEX)),
  'backfill of the expiry index': (context) => stall(context, enableTtl),
  'search for expired items': (context) => stallSweep(context, 1),
  'deletion of an expired item': (context) => stallSweep(context, 2),
  async merge({ doc, storage }) {
    let isHeld = false;
    // New partition keys are in no filter, so only a merge reads ranges of this length.
    void storage.holdRead((length) => length > 32_000).then(() => (isHeld = true));
    for (let batch = 0; !isHeld; batch += 1) {
      assert.ok(batch < 200, 'no merge reads a block');
      const items = range(10).map((n) => ({ pk: `new ${batch} ${n}`, sk: 0, text: incompressibleString(10_000) }));
      await mustComplete('a put', putAll(doc, items));
    }
  },
};

for (const [name, start] of Object.entries(BACKGROUND)) {
  test(`a stalled ${name} delays no call`, async (context) => {
    await start(context);
    await assertAvailable(context);
    await mustComplete('close()', context.db.close());
  });
}

test('a stalled Scan returns the items as they were at its call', async (context) => {
  const { response, release } = await stall(context, READS.Scan);
  await mustComplete('a put', put(context.doc, CACHED, 1));
  release();
  assert.deepEqual(
    (await response).Items.map(({ version }) => version),
    Array(ITEMS).fill(0),
  );
});

for (const [name, write] of Object.entries(WRITES)) {
  test(`a stalled write by ${name} delays only later writes and overlapping reads`, async (context) => {
    const { db, doc } = context;
    const { response, release } = await stall(context, write);
    await mustComplete('a cached get', versionOf(doc, CACHED));
    await mustComplete('a get that misses', versionOf(doc, UNRELATED));
    await mustComplete('a query of another collection', doc.query(queryOf(UNRELATED)));
    await mustComplete('ListTables', db.listTables({}));
    const changed = ({ Items }) => Items.filter(({ version }) => version > 0).length;
    const delayed = [
      versionOf(doc, COLD),
      doc.query(queryOf(COLD)).then(changed),
      doc.scan({ TableName }).then(changed),
      put(doc, CACHED, 2).then(() => 'put'),
      versionOf(doc, CACHED),
      db.flush().then(() => 'flushed'),
    ];
    await mustComplete('a get behind delayed calls', versionOf(doc, UNRELATED));
    assert.equal(await completes(Promise.race([response, ...delayed])), false);
    release();
    assert.deepEqual(await Promise.all(delayed), [1, 1, 1, 'put', 2, 'flushed']);
  });

  test(`a stalled write by ${name} that is aborted has no effect, and delays nothing`, async (context) => {
    const { abort, release } = await stall(context, write);
    const later = put(context.doc, UNRELATED, 1);
    await abort();
    await mustComplete('a later put', later);
    await assertAvailable(context);
    release();
    assert.equal(await versionOf(context.doc, COLD), 0);
  });

  test(`a stalled write by ${name} fails without effect at the deadline, and later writes continue`, async (context) => {
    const { response } = await stall(context, write);
    await Promise.all([assert.rejects(response, { name: 'InternalServerError' }), put(context.doc, CACHED, 2)]);
    assert.deepEqual([await versionOf(context.doc, COLD), await versionOf(context.doc, CACHED)], [0, 2]);
    assert.equal((await context.doc.scan({ TableName: 'Other' })).Count, 0);
  });
}

test('a fork behind a stalled write has that write, and no later one', async (context) => {
  const { release } = await stall(context, WRITES.PutItem);
  const [fork] = await Promise.all([context.db.fork(), put(context.doc, CACHED, 2), release()]);
  assert.deepEqual(await Promise.all([COLD, CACHED].map((n) => versionOf(fork.documentClient(), n))), [1, 0]);
  await fork.close();
});

test('a BatchWriteItem that fails for one item writes no other', async ({ doc, storage }) => {
  await versionOf(doc, CACHED);
  storage.gate = () => Promise.reject(new Error('unreadable'));
  const puts = [CACHED, COLD].map((n) => ({ PutRequest: { Item: itemOf(n, 1) } }));
  await assert.rejects(doc.batchWrite({ RequestItems: { [TableName]: puts } }), { name: 'InternalServerError' });
  assert.equal(await versionOf(doc, CACHED), 0);
});

for (const [name, request] of Object.entries({ ...READS, ...WRITES })) {
  test(`${name} fails after a bounded number of reads if all of them fail`, async (context) => {
    await versionOf(context.doc, CACHED);
    context.storage.gate = () => host.sleep(1_000).then(() => Promise.reject(new Error('unreadable')));
    await mustComplete(name, assert.rejects(request(context), { name: 'InternalServerError' }));
  });
}

test('a LATEST iterator behind a stalled write starts between that write and the next', async (context) => {
  const { db, doc } = context;
  const shards = await shardsOf(db);
  const { release } = await stall(context, WRITES.PutItem);
  const iterators = shards.map((shard) => db.getShardIterator({ ...shard, ShardIteratorType: 'LATEST' }));
  await Promise.all([put(doc, COLD, 2), release()]);
  const pages = await Promise.all(iterators.map(async (one) => db.getRecords({ ShardIterator: (await one).ShardIterator })));
  assert.deepEqual(
    pages.flatMap(({ Records }) => Records.map(({ dynamodb }) => dynamodb.NewImage.version.N)),
    ['2'],
  );
});

test('with simulated latency, a get that misses during a write outage completes', async (context) => {
  await context.reopen({ cluster: { network: { latencyMs: [1, 1] } } });
  const { doc, storage } = context;
  context.db.on('storage', () => {});
  storage.batch = () => Promise.reject(new Error('full'));
  await assert.rejects(put(doc, CACHED, 1), { name: 'InternalServerError' });
  assert.equal(await Promise.race([versionOf(doc, COLD), host.sleep(200)]), 0);
  delete storage.batch;
});

test('the gets of a hot key whose block has stalled delay no other miss, and share one read', async (context) => {
  const { doc, storage } = context;
  await versionOf(doc, CACHED);
  const [held, { reads }] = [storage.holdRead(), storage];
  const gets = Promise.all(range(2_000).map(() => versionOf(doc, COLD)));
  const release = await held;
  await mustComplete('an unrelated miss', versionOf(doc, UNRELATED));
  release();
  assert.equal(new Set(await gets).size, 1);
  assert.equal(storage.reads - reads, 2);
});
