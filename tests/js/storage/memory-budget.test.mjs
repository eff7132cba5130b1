// Many databases under the memory limit of one process. Time is virtual and finalizers never run, so each run builds the same heap.
// MEMORY_SEEDS is the number of ways to fragment it.

import assert from 'node:assert/strict';
import { test as nodeTest } from 'node:test';
import { incompressibleBytes, incompressibleString } from '../../support/incompressible.mjs';
import { isFullScale, scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import { TenantStorage } from '../support/tenant-storage.mjs';

host.installImmediates();
FinalizationRegistry.prototype.register = () => {};
// The package keeps the timers that it finds when it is imported.
const { Snowglobe } = await import('snowglobe');
const { ID_TABLE, until } = await import('../../support/storage.mjs');
const { clientOf, range, TableName, withDatabase } = await import('../support/layouts.mjs');

const MB = 2 ** 20;
const ITEM_BYTES = 10_000;
const LARGE_BYTES = 390_000;
const SEEDS = range(Number(process.env.MEMORY_SEEDS ?? 1));

const nextTurn = () => host.sleep(0.1);

const put = (db, id, bytes = ITEM_BYTES) => clientOf(db).put({ TableName, Item: { id, data: incompressibleBytes(bytes, id) } });
const putAll = (db, count) => Promise.all(range(count).map((id) => put(db, id)));
const lengthOf = async (db, id) => (await clientOf(db).get({ TableName, Key: { id } })).Item.data.length;
const missesOf = async (db) => (await db.storageStats()).cacheMisses;
const newStorage = (options) => new TenantStorage({ latency: nextTurn, ...options });

async function readAll(db, count) {
  for (const id of range(count)) assert.equal(await lengthOf(db, id), ITEM_BYTES);
}

/** Fills a database in memory, which compresses nothing. Returns the first id that was rejected. */
async function fill(db, first, bytes) {
  const data = new Uint8Array(bytes);
  let id = first;
  await assert.rejects(async () => {
    for (; ; id += 1) await clientOf(db).put({ TableName, Item: { id, data } });
  }, /Not enough memory/);
  return id;
}

async function stored(count, isCompacted) {
  const storage = newStorage();
  await host.until(
    withDatabase({ storage, template: ID_TABLE }, async (db) => {
      await putAll(db, count);
      if (isCompacted) await db.compact();
    }),
  );
  return storage;
}

// Imports take real time, during which the virtual clock would skip to the next timer. These load the chunks that the tests use.
for (const isExclusive of [true, false])
  await withDatabase({ storage: new TenantStorage({ isExclusive }), template: ID_TABLE }, () => {});

const [eightMb, journalOnly] = [await stored(800, true), await stored(40, false)];

/** Wasm memory never shrinks, so each test gets a new instance, as after a trap. `run` gets a function that opens a database, and a generator. */
function test(name, run, memoryLimitBytes = 64 * MB, seed = 0) {
  nodeTest(name, async (t) => {
    await withDatabase({ storage: 'memory' }, (db) => db.session.module.traps.noteTrap());
    // The instantiation takes real time too.
    const { memory } = await withDatabase({ storage: 'memory', memoryLimitBytes }, (db) => db.session.module);
    const startMs = Math.ceil(host.elapsed) + 60_000;
    host.reset(seed);
    await host.until(host.sleep(startMs));

    const all = [];
    t.after(() => host.until(Promise.all(all.map((db) => db.close()))));
    const open = async (storage, options) => {
      const db = await Snowglobe.open({ storage, template: ID_TABLE, memoryLimitBytes, ...options });
      all.push(db);
      return db;
    };
    await host.until(run(open, generator(seed)));
    assert.equal(all[0].session.module.memory, memory);
    const { byteLength } = memory.buffer;
    t.diagnostic(`${byteLength / MB} MB after ${Math.round(host.elapsed - startMs)} ms`);
    assert.ok(byteLength <= memoryLimitBytes, `${byteLength / MB} MB`);
  });
}

/** A test that calls `fragment()`, for each seed. */
function fragmentedTest(name, run) {
  for (const seed of SEEDS) test(`${name}, seed ${seed}`, run, 128 * MB, seed);
}

test('reads evict from the coldest caches, but not from a resident database, and writes still succeed', async (open) => {
  const resident = await open(eightMb.copy(), { cacheBytes: Number.POSITIVE_INFINITY });
  const [hot, ...others] = await Promise.all(range(scaled(5, 9)).map(() => open(eightMb.copy())));
  await readAll(hot, 100);
  const misses = [await missesOf(hot), await missesOf(resident)];
  for (const db of others) {
    await readAll(db, 800);
    await readAll(hot, 100);
  }
  await readAll(resident, 800);
  assert.deepEqual([await missesOf(hot), await missesOf(resident)], misses);
  const coldMisses = await missesOf(others[0]);
  await readAll(others[0], 100);
  assert.ok((await missesOf(others[0])) > coldMisses, 'the coldest cache was evicted');
  for (const db of others) await put(db, 800, 200);
});

test('a cache of three quarters of the limit leaves memory for writes', async (open) => {
  const db = await open(newStorage(), { cacheBytes: 48 * MB });
  for (const id of range(180)) await put(db, id, LARGE_BYTES);
  for (const id of range(180)) assert.equal(await lengthOf(db, id), LARGE_BYTES);
  await put(db, 180, 200);
});

for (const isExclusive of scaled([false], [true, false])) {
  test(`the overlays of idle databases are flushed, ${isExclusive ? 'with' : 'without'} a lock`, async (open) => {
    const all = [];
    while (all.length < 120) {
      all.push(await open(newStorage({ isExclusive })));
      await putAll(all.at(-1), 40);
    }
    await Promise.all(all.map((db) => db.compact()));
    await Promise.all(all.map((db) => put(db, 40, 100_000)));
    await readAll(all[0], 40);
  });
}

test('databases whose journals exceed the limit open at once', async (open) => {
  const all = await Promise.all(range(180).map(() => open(journalOnly.copy())));
  await Promise.all(all.map((db) => put(db, 40)));
  await readAll(all[0], 41);
});

test('concurrent scans and compactions take turns', async (open) => {
  const all = await Promise.all(range(60).map(() => open(eightMb.copy())));
  const count = async (db) => (await clientOf(db).scan({ TableName })).Count;
  assert.deepEqual(new Set(await Promise.all(all.map(count))), new Set([await count(all[0])]));
  await Promise.all(all.slice(0, 10).map((db) => put(db, 0, 200).then(() => db.compact())));
});

test('a storage that hangs does not hold up the checkpoints of others', async (open) => {
  let resume;
  const resumed = new Promise((resolve) => (resume = resolve));
  const storages = range(5).map(() => eightMb.copy());
  const all = await Promise.all(storages.map((storage) => open(storage)));
  for (const db of all) await put(db, 0, 200);
  for (const storage of storages.slice(1)) storage.latency = (method) => method === 'get' && resumed;
  const hung = all.slice(1).map((db) => db.compact());
  await nextTurn();
  await all[0].compact().finally(resume);
  await Promise.all(hung);
  assert.equal((await all[0].storageStats()).runs, 1);
});

test('pressure writes only to databases that the process owns, and writes resume once memory is free', async (open) => {
  const storages = [journalOnly.copy(), journalOnly.copy({ isExclusive: false }), journalOnly.copy()];
  const owner = await open(storages[0]);
  await open(storages[1]);
  await open(storages[2], { readOnly: true, template: undefined });
  const filler = await open('memory');
  await fill(filler, 0, ITEM_BYTES);
  await assert.rejects(put(owner, 40, LARGE_BYTES), /Not enough memory/);
  assert.deepEqual([(await owner.storageStats()).segments, storages[1].writes, storages[2].writes], [1, 0, 0]);
  await filler.close();
  await put(owner, 40, LARGE_BYTES);
});

test('a change of settings waits for the flushes of other databases', async (open) => {
  let resume;
  const resumed = new Promise((resolve) => (resume = resolve));
  const [db, storages] = [await open(newStorage()), range(5).map(() => journalOnly.copy())];
  for (const storage of storages) await open(storage);
  for (const storage of storages) storage.latency = (method) => method === 'batch' && resumed;
  await fill(await open('memory'), 0, ITEM_BYTES);
  const changed = db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  const [{ TimeToLiveSpecification }] = await Promise.all([changed, nextTurn().then(resume)]);
  assert.equal(TimeToLiveSpecification.Enabled, true);
});

test(
  'large items are rejected if only small blocks are free',
  async (open) => {
    const db = await open('memory');
    const remove = (id) => clientOf(db).delete({ TableName, Key: { id } });
    const count = await fill(db, 0, ITEM_BYTES);
    let next = count;
    for (const rest of range(7)) {
      for (let id = rest; id < count; id += 8) await remove(id);
      for (const _retry of range(scaled(10, 30))) next = await fill(db, next, LARGE_BYTES);
    }
    await put(db, 0);
    for (let id = 7; id < count; id += 8) await remove(id);
    assert.ok((await fill(db, next, LARGE_BYTES)) > next + 100);
  },
  128 * MB,
);

const TRANSPORTS = {
  'in the process': (db, operation, input) => db[operation[0].toLowerCase() + operation.slice(1)](input),
  async 'over HTTP'(db, operation, input) {
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}` };
    const response = await db
      .fetch('http://localhost/', { method: 'POST', headers, body: JSON.stringify(input) })
      .catch(() => assert.fail('no response'));
    const body = await response.json();
    if (!response.ok) throw new Error(body.message);
    return body;
  },
};
const keyOf = (id) => ({ id: { N: `${id}` } });
const largeText = { S: incompressibleString(LARGE_BYTES) };
const largeBatch = {
  RequestItems: { [TableName]: range(25).map((id) => ({ PutRequest: { Item: { ...keyOf(id), largeText } } })) },
};

const putBatch = (count) => ({ RequestItems: { [TableName]: largeBatch.RequestItems[TableName].slice(0, count) } });

/** Leaves most of the memory free, in holes that no large item fits. Returns the next id. */
async function fragment(filler, random) {
  const count = await fill(filler, 0, ITEM_BYTES - 1_000 + random.below(2_000));
  const kept = new Set(range(Math.ceil(count / 8)).map((group) => 8 * group + random.below(8)));
  for (const id of range(count)) if (!kept.has(id)) await clientOf(filler).delete({ TableName, Key: { id } });
  for (const id of range(25)) await put(filler, count + id, LARGE_BYTES);
  return count + 25;
}

function addIndex(db) {
  const { KeySchema, AttributeDefinitions } = ID_TABLE;
  const Create = { IndexName: 'all', KeySchema, Projection: { ProjectionType: 'ALL' } };
  return db.updateTable({ TableName, AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] });
}

const isIndexActive = async (db) =>
  (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus === 'ACTIVE';

async function indexedLengthOf(db, id) {
  const key = { KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': id } };
  return (await clientOf(db).query({ TableName, IndexName: 'all', ...key })).Items[0].data.length;
}

const NO_MEMORY = /Not enough memory/;
const gets = (count, more) => ({ TransactItems: range(count).map((id) => ({ Get: { TableName, Key: keyOf(id), ...more } })) });
const statements = (count, statement) => range(count).map((id) => ({ Statement: statement(id) }));
const select = (columns) => (id) => `SELECT ${columns} FROM "${TableName}" WHERE id = ${id}`;
const check = (id) => ({
  ConditionCheck: {
    TableName,
    Key: keyOf(id),
    ConditionExpression: 'attribute_not_exists(id)',
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  },
});
const ProjectionExpression = 'largeText';
/** Each operation with its input, and the errors that it may get. */
const LARGE_REQUESTS = [
  ['TransactGetItems', gets(10), NO_MEMORY],
  ['TransactGetItems', gets(40, { ProjectionExpression }), /Not enough memory|4 ?MB/],
  ['ExecuteTransaction', { TransactStatements: statements(10, select('*')) }, NO_MEMORY],
  ['BatchExecuteStatement', { Statements: statements(25, select('*')) }, NO_MEMORY],
  ['BatchExecuteStatement', { Statements: statements(25, select('largeText')) }, NO_MEMORY],
  ['BatchGetItem', { RequestItems: { [TableName]: { Keys: range(40).map(keyOf), ProjectionExpression } } }, NO_MEMORY],
  ['TransactWriteItems', { TransactItems: range(40).map(check) }, /Not enough memory|ConditionalCheckFailed|4 ?MB/],
  ['BatchWriteItem', putBatch(9), NO_MEMORY],
];

/** The ids of small items. A deletion passes in a full memory, and gives a checkpoint something to write. */
const SPARE_IDS = LARGE_REQUESTS.map((_, at) => 100 + at);

/** Calls `request` while a checkpoint holds its buffers, and waits for both. */
async function duringCheckpoint(db, storage, random, request) {
  const { writes, latency } = storage;
  const writeMs = 20 + random.below(80);
  storage.latency = (method) => (method === 'batch' ? host.sleep(writeMs) : latency());
  let isRunning = true;
  const checkpoint = db.compact().finally(() => (isRunning = false));
  await until(() => storage.writes > writes);
  await host.sleep(random.below(writeMs));
  assert.ok(isRunning);
  await Promise.all([request(), checkpoint]);
  storage.latency = latency;
}

/** The cases of a transport. At the reduced scale, the transports take turns. */
const casesOf = (transport, cases) =>
  cases.filter((_, at) => isFullScale || at % 2 === Object.keys(TRANSPORTS).indexOf(transport));

for (const [name, send] of Object.entries(TRANSPORTS)) {
  for (const kind of casesOf(name, ['checkpoint during', 'memory', ...scaled([], ['checkpoint before', 'checkpoint after'])])) {
    fragmentedTest(`large responses stay within a fragmented memory: ${kind}, ${name}`, async (open, random) => {
      const storage = kind === 'memory' ? kind : newStorage();
      const [db, filler] = [await open(storage), await open('memory')];
      for (const id of range(40)) await db.putItem({ TableName, Item: { ...keyOf(id), largeText } });
      for (const id of SPARE_IDS) await put(db, id, 200);
      const first = await fragment(filler, random);
      const end = await fill(filler, first, LARGE_BYTES);
      if (kind === 'checkpoint before') await db.compact();
      for (const [at, [operation, input, allowed]] of LARGE_REQUESTS.entries()) {
        const request = () => send(db, operation, input).catch((error) => assert.match(error.message, allowed, operation));
        if (kind === 'checkpoint during') {
          await db.deleteItem({ TableName, Key: keyOf(SPARE_IDS[at]) });
          await duringCheckpoint(db, storage, random, request);
        } else await request();
        assert.ok(db.session.module.memory.buffer.byteLength <= 128 * MB, operation);
      }
      // The first write makes the second one queue.
      await Promise.allSettled([send(db, 'DeleteItem', { TableName, Key: keyOf(39) }), send(db, ...LARGE_REQUESTS[6])]);
      assert.match((await db.status()).problems[0].code, /^memory(Low|Full)$/);
      if (kind === 'checkpoint after') await db.compact();
      assert.equal((await send(db, 'TransactGetItems', gets(2))).Responses.length, 2);
      assert.ok((await send(db, 'Scan', { TableName })).Count > 0);

      // Only the headroom becomes contiguous. It has room for a response and its JSON, but not for stored items too.
      for (let id = first - 25; id < end; id += 1) await clientOf(filler).delete({ TableName, Key: { id } });
      if (kind === 'memory') assert.equal((await send(db, ...LARGE_REQUESTS[3])).Responses.length, 25);

      await filler.close();
      assert.equal((await send(db, 'TransactGetItems', gets(10))).Responses.length, 10);
      assert.equal((await send(db, ...LARGE_REQUESTS[3])).Responses.length, 25);
    });
  }

  if (isFullScale || name === 'over HTTP')
    fragmentedTest(`items do not take the memory that pages have added: ${name}`, async (open, random) => {
      const filler = await open('memory');
      const db = await open('memory');
      await send(db, 'BatchWriteItem', putBatch(3));
      let id = await fragment(filler, random);
      for (const _round of range(150)) {
        assert.equal((await send(db, 'Scan', { TableName })).Count, 3);
        await send(db, 'DescribeTable', { TableName });
        await put(filler, id++, 200_000).catch((error) => assert.match(error.message, NO_MEMORY));
      }
    });

  if (!isFullScale && name === 'in the process') continue;
  fragmentedTest(`a write whose response does not fit is not reported as rejected: ${name}`, async (open, random) => {
    const [db, filler] = [await open('memory'), await open('memory')];
    await send(db, 'BatchWriteItem', putBatch(25));
    await fill(filler, await fragment(filler, random), LARGE_BYTES);
    const backup = await db.fork();
    const Statements = statements(25, (id) => `DELETE FROM "${TableName}" WHERE id = ${id} RETURNING ALL OLD *`);
    await assert.rejects(send(db, 'BatchExecuteStatement', { Statements }), /internal/i);
    assert.equal((await db.scan({ TableName })).Count, 0);
    await backup.close();
  });
}

fragmentedTest(
  'concurrent checkpoints, merges and a backfill of large items stay within a fragmented memory',
  async (open, random) => {
    const all = await Promise.all(range(scaled(2, 3)).map(() => open(newStorage())));
    for (const db of all) for (const id of range(24)) await put(db, id, LARGE_BYTES);
    const filler = await open('memory');
    const first = await fragment(filler, random);
    const end = await fill(filler, first, LARGE_BYTES);
    await Promise.all(all.map((db) => db.compact()));
    for (const db of all) assert.equal((await db.storageStats()).runs, 1);

    // It leaves no range of the size of a segment. A backfill waits while the memory is full, and must stay within the limit.
    for (let id = first - 25; id < end; id += 2) await clientOf(filler).delete({ TableName, Key: { id } });
    for (const db of all) {
      await addIndex(db);
      await db.compact();
    }
    await filler.close();
    for (const db of all) {
      await until(() => isIndexActive(db));
      await db.compact();
      assert.equal(await indexedLengthOf(db, 23), LARGE_BYTES);
      for (const id of range(24)) assert.equal(await lengthOf(db, id), LARGE_BYTES);
    }
  },
);

fragmentedTest('a backfill completes with small buffers in a fragmented memory', async (open, random) => {
  const db = await open(eightMb.copy());
  const { segments } = await db.storageStats();
  const filler = await open('memory');
  const { memory } = filler.session.module;
  // Growth could still provide a large range.
  for (let id = await fragment(filler, random); memory.buffer.byteLength < 117 * MB; id += 1)
    await put(filler, id, LARGE_BYTES);
  await addIndex(db);
  await until(() => isIndexActive(db));
  await db.compact();
  assert.equal(await indexedLengthOf(db, 799), ITEM_BYTES);
  const added = (await db.storageStats()).segments - segments;
  assert.ok(added > 16, `8 MB in ${added} segments`);
});

test('concurrent backfills wait for memory without failing', async (open) => {
  const all = await Promise.all(range(scaled(10, 20)).map(() => open(eightMb.copy())));
  await Promise.all(all.map(addIndex));
  await until(async () => {
    const jobs = (await Promise.all(all.map((db) => db.storageStats()))).flatMap(({ jobs = [] }) => jobs);
    assert.ok(
      jobs.every(({ failures }) => failures < 2),
      JSON.stringify(jobs),
    );
    return (await Promise.all(all.map(isIndexActive))).every(Boolean);
  });
  for (const db of all) assert.equal(await indexedLengthOf(db, 799), ITEM_BYTES);
});

test('JSON that is six times the size of its items stays within the limit', async (open) => {
  const db = await open('memory');
  for (const id of range(25)) await db.putItem({ TableName, Item: { ...keyOf(id), text: { S: '\x01'.repeat(LARGE_BYTES) } } });
  const send = TRANSPORTS['over HTTP'];
  await assert.rejects(send(db, ...LARGE_REQUESTS[3]), NO_MEMORY);
  assert.equal((await send(db, 'TransactGetItems', gets(4))).Responses[3].Item.text.S.length, LARGE_BYTES);
});

for (const [name, send] of Object.entries(TRANSPORTS)) {
  for (const kind of casesOf(name, ['memory', 'stored'])) {
    fragmentedTest(`large batches stay within a fragmented memory: ${kind}, ${name}`, async (open, random) => {
      const [db, filler] = [await open(kind === 'memory' ? kind : newStorage()), await open('memory')];
      for (const id of range(40)) await db.putItem({ TableName, Item: { ...keyOf(id), largeText } });
      await fragment(filler, random);

      for (const _retry of range(3)) await assert.rejects(send(db, 'BatchWriteItem', largeBatch), /Not enough memory/);
      assert.match((await db.status()).problems[0].code, /^memory(Low|Full)$/);
      const ids = [];
      for (let RequestItems = { [TableName]: { Keys: range(40).map(keyOf) } }; RequestItems[TableName] !== undefined;) {
        const { Responses, UnprocessedKeys } = await send(db, 'BatchGetItem', { RequestItems });
        ids.push(...Responses[TableName].map(({ id }) => Number(id.N)));
        RequestItems = UnprocessedKeys;
      }
      assert.deepEqual(
        ids.sort((a, b) => a - b),
        range(40),
      );

      await send(db, 'BatchWriteItem', putBatch(1));

      await filler.close();
      await send(db, 'BatchWriteItem', putBatch(5));
    });
  }
}

test('a database in memory does not keep the buffer of a large request', async (open) => {
  const db = await open('memory');
  await assert.rejects(clientOf(db).put({ TableName, Item: { id: 0, data: new Uint8Array(35 * MB) } }));
  await put(db, 0);
});
