// A Worker request ends at one event after another, and the other requests of its isolate continue. tests/runtimes/r2.test.mjs does the
// same in workerd.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import '../../support/synchronous-gzip.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { CANCELLED, Isolate } from './hosts/compute.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { r2Binding } from './hosts/services.mjs';

await Isolate.install();
const { MemoryStorage, R2Storage, Snowglobe } = await load('entries/node.js');
const { TableName } = ID_TABLE;
const KEY = new Uint8Array(32);
const ITEM = { id: 1, text: incompressibleString(70_000) };
const INCREMENT = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
const HANG_MS = 20_000;

// Imports are real I/O, which simulated time does not wait for.
await load('deployments/transfers.js');
await preload(await load('entries/node.js'));
const { memory } = await (await load('database/engine/engine.js')).engineModule();

const simulate = (name, run) => test(name, () => host.until(run()));

async function openWorker(store, given) {
  const isolate = new Isolate();
  const options = { storage: new R2Storage(r2Binding(store.connect())), template: ID_TABLE, cacheBytes: 0, ...given };
  const send = (handler, endsAt) =>
    Promise.race([isolate.invoke(handler, endsAt), host.sleep(HANG_MS).then(() => assert.fail('a request hangs'))]);
  const db = await send(() => Snowglobe.open(options));
  const doc = db.documentClient({ params: { TableName } });
  const get = async (id) => (await doc.get({ Key: { id }, ConsistentRead: true })).Item;
  return { store, options, send, db, doc, get, increment: (id) => doc.update({ Key: { id }, ...INCREMENT }) };
}

/** A Worker that has to read {@link ITEM} from the store. */
async function coldWorker(options) {
  const store = new ObjectStore(generator(1));
  store.travelMs = () => 0;
  const other = await openWorker(store, options);
  await other.send(() => other.doc.put({ Item: ITEM }).then(() => other.db.compact()));
  return { ...(await openWorker(store, options)), other };
}

const replaceSegments = ({ other }) => other.send(() => other.doc.put({ Item: ITEM }).then(() => other.db.compact()));

function failOnce({ store }) {
  let calls = 0;
  store.faultOf = () => (calls++ === 0 ? 'applied' : undefined);
}

const CASES = {
  'a block read': { run: ({ get }) => get(1) },
  'a write that reads a block': { run: ({ doc }) => doc.put({ Item: ITEM }) },
  'a checkpoint': { run: ({ db }) => db.compact() },
  'a catch-up': { prepare: replaceSegments, run: ({ get }) => get(1) },
  'a lost commit': { prepare: ({ other }) => other.send(() => other.increment(3)), run: ({ increment }) => increment(3) },
  'a retry': { prepare: failOnce, run: ({ increment }) => increment(3) },
  'a snapshot': { run: ({ db }) => db.snapshot() },
  'an opening': { run: ({ options }) => Snowglobe.open(options) },
  'an encrypted read': { options: { encryptionKey: KEY }, run: ({ get }) => get(1) },
  'a key rotation': { options: { encryptionKey: KEY }, prepare: () => host.sleep(1_000), run: ({ db }) => db.changeKey(KEY) },
};

for (const [name, { options, prepare, run }] of Object.entries(CASES)) {
  simulate(`a request that ends during ${name} blocks no other`, async () => {
    const worker = await coldWorker(options);
    const { send, get, increment, db, other } = worker;
    for (let endsAt = 0, n = 0, outcome = CANCELLED; outcome === CANCELLED; endsAt += 1 + (endsAt >> scaled(2, 3))) {
      await prepare?.(worker);
      const cancelled = send(() => run(worker), endsAt);
      const write = send(() => increment(2)).catch((error) => assert.equal(error.name, 'InternalServerError'));
      assert.deepEqual(await send(() => get(1)), ITEM);
      outcome = await cancelled;
      assert.ok(endsAt > 0 || outcome === CANCELLED);

      const counts = (await write) === undefined ? [n + 1, n + 2] : [n + 2];
      await send(() => increment(2));
      ({ n } = await other.send(() => other.get(2)));
      assert.ok(counts.includes(n), `the counter is ${n} after event ${endsAt}`);
    }
    await Promise.all([send(() => db.close()), other.send(() => other.db.close())]);
  });
}

simulate('a takeover of the first write leaves no storage failure reported', async () => {
  for (let endsAt = 0, outcome = CANCELLED; outcome === CANCELLED; endsAt += 3) {
    const store = new ObjectStore(generator(1));
    store.travelMs = () => 0;
    const { send, db } = await openWorker(store, { template: undefined });
    const states = ['saved'];
    db.on('storage', ({ state }) => states.push(state));
    outcome = await send(() => db.createTable(ID_TABLE), endsAt);
    await send(() => db.createTable({ ...ID_TABLE, TableName: 'Other' }));
    assert.equal(states.at(-1), 'saved', `after event ${endsAt}`);
    await send(() => db.close());
  }
});

simulate('a status() that ends while it repeats a failed checkpoint leaves that to the next one', async () => {
  const { send, db, increment, store } = await coldWorker();
  db.on('storage', () => {});
  const codes = async (endsAt) => (await send(() => db.status(), endsAt)).problems?.map(({ code }) => code);
  for (let endsAt = 0, outcome; outcome === undefined; endsAt += 1 + (endsAt >> 2)) {
    await send(() => increment(2));
    store.faultOf = ({ key }) => (key?.includes('/segment/') ? 'lost' : undefined);
    await assert.rejects(send(() => db.compact()));
    assert.deepEqual(await codes(), ['checkpointFailing']);
    store.faultOf = () => 'lost';
    await assert.rejects(send(() => increment(2)));
    store.faultOf = () => undefined;
    await send(() => increment(2));
    outcome = await codes(endsAt);
    assert.deepEqual(await codes(), [], `after event ${endsAt}`);
  }
});

simulate('a request that ends during close() blocks neither a read in flight nor another close()', async () => {
  for (let endsAt = 0, outcome = CANCELLED; outcome === CANCELLED; endsAt += scaled(1 + (endsAt >> 2), 1)) {
    const { send, get, increment, db } = await coldWorker();
    const closing = send(() => Promise.all([increment(2), Promise.resolve().then(() => db.close())]), endsAt);
    assert.deepEqual(await send(() => get(1)), ITEM);
    outcome = await closing;
    await Promise.all([send(() => db.close()), send(() => db.close())]);
  }
});

simulate('a write fails only if it was in the cancelled commit, and then with an HTTP response', async () => {
  const { send, get, increment, store } = await coldWorker();
  await Promise.all([send(() => get(1), 1), send(() => increment(2))]);
  const warm = await openWorker(store, { cacheBytes: Number.POSITIVE_INFINITY });
  const body = JSON.stringify({ TableName, Item: { id: { N: '2' } } });
  const request = {
    method: 'POST',
    path: '/',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.PutItem' },
    body,
  };
  const put = () => warm.db.requestHandler().handle(request);
  const [, { response }] = await Promise.all([warm.send(put, 1), warm.send(put)]);
  assert.equal(response.statusCode, 500);
});

simulate('requests that each give up within a second still take over', async () => {
  const { send, get } = await coldWorker();
  await send(() => get(1), 1);
  const outcomes = [];
  while (outcomes.length < 4) outcomes.push(await send(() => get(1), 80));
  assert.deepEqual(outcomes.at(-1), ITEM);
});

simulate('the write of a cancelled request is not applied much later', async () => {
  const { send, get, doc } = await coldWorker();
  await Promise.all([send(() => get(1), 0), send(() => doc.put({ Item: { id: 2 } }), 0)]);
  await host.sleep(60_000);
  assert.equal(await send(() => get(2)), undefined);
});

simulate('expired items block nothing after a request that only opens or inspects the database', async () => {
  const worker = await coldWorker();
  const { store, send, db, doc } = worker;
  await send(async () => {
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
    await doc.put({ Item: { ...ITEM, id: 2, until: Math.floor(host.now / 1000) + 60 } });
    await db.compact();
  });
  const inspected = await openWorker(store);
  await host.sleep(120_000);
  await inspected.send(() => inspected.db.cluster.describe());
  const opened = await openWorker(store, { template: undefined });
  for (const { send, get } of [inspected, opened]) assert.deepEqual(await send(() => get(1)), ITEM);
});

simulate('an export does not end with the request that has started it', async () => {
  const { send, get, db } = await coldWorker({ history: 1, buckets: { exports: new MemoryStorage() } });
  const { TableArn } = (await send(() => db.describeTable({ TableName }))).Table;
  const { ExportArn } = (await send(() => db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports' }))).ExportDescription;
  assert.deepEqual(await send(() => get(1)), ITEM);
  assert.equal((await send(() => db.describeExport({ ExportArn }))).ExportDescription.ExportStatus, 'COMPLETED');
});

simulate('cancelled checkpoints leave no engine in memory', async () => {
  const { send, doc, db } = await coldWorker({ cacheBytes: 4e6 });
  for (let id = 2; id < 12; id += 1) await send(() => doc.put({ Item: { ...ITEM, id } }));
  const cancel = async (count) => {
    for (let n = 0; n < count; n += 1) {
      await send(() => doc.scan({}));
      assert.equal(await send(() => db.compact(), 8), CANCELLED);
    }
    return memory.buffer.byteLength;
  };
  const before = await cancel(5);
  assert.ok((await cancel(20)) - before < 4e6);
});

/** Makes the next block read take ten seconds. */
function delayNextBlock({ options: { storage } }) {
  storage.getRange = async (...given) => {
    delete storage.getRange;
    await new Promise((resolve) => setTimeout(resolve, 10_000));
    return storage.getRange(...given);
  };
}

simulate('a request that has started the slow read of another keeps serving later ones', async () => {
  const worker = await coldWorker();
  const { send, get, increment, db } = worker;
  await send(() => increment(2));
  delayNextBlock(worker);
  const slow = Promise.all([send(() => get(2)), send(() => get(1))]);
  await host.sleep(20);
  assert.equal(await Promise.race([slow, send(() => increment(2)).then(() => 'served')]), 'served');
  assert.deepEqual((await slow)[1], ITEM);
  await send(() => db.close());
});

simulate('close() does not wait for the read of an aborted request', async () => {
  const worker = await coldWorker();
  const [controller, start] = [new AbortController(), host.elapsed];
  delayNextBlock(worker);
  await worker.send(async () => {
    setTimeout(() => controller.abort(), 20);
    await assert.rejects(worker.doc.get({ Key: { id: 1 } }, { abortSignal: controller.signal }), { name: 'AbortError' });
    await worker.db.close();
  });
  assert.ok(host.elapsed - start < 100);
});

simulate('requests alone drive a TTL sweep that needs blocks', async () => {
  const template = { ...ID_TABLE, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } };
  const { send, db, doc, other } = await coldWorker({ template, staleMs: Number.POSITIVE_INFINITY });
  await send(() => doc.put({ Item: { id: 2, ttl: Math.floor(Date.now() / 1000) + 10 } }).then(() => db.compact()));
  for (let n = 0; n < 3; n += 1) {
    await host.sleep(20_000);
    await send(() => db.listTables());
  }
  assert.equal(await other.send(() => other.get(2)), undefined);
  await Promise.all([send(() => db.close()), other.send(() => other.db.close())]);
});
