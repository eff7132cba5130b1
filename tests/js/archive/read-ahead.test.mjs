// The round trips, connections and memory that reading a log takes.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { range, TableName, temporaryDirectory } from '../support/layouts.mjs';

const { Snowglobe } = await load('entries/node.js');
const { openBucket, openObjectBucket } = await load('deployments/archive/bucket.js');
const { logKey } = await load('database/archive/layout.js');
const { readLogs } = await load('database/archive/log-reader.js');
const { encodeValue } = await load('database/archive/value.js');

const MB = 2 ** 20;
const id = { source: 'shop', incarnation: '000000000001-00000001', shard: 0 };
const repeat = (count, length) => Array(count).fill(length);

/** Responds to all waiting reads together, once the reader is blocked. That counts as one round trip. */
function meteredAdapter(store, supportsGetRange = true) {
  const meter = { roundTrips: 0, calls: 0, peakCalls: 0, peakBytes: 0 };
  const waiting = [];
  const respond = () => {
    const bytes = waiting.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    meter.roundTrips += 1;
    meter.calls += waiting.length;
    meter.peakCalls = Math.max(meter.peakCalls, waiting.length);
    meter.peakBytes = Math.max(meter.peakBytes, bytes);
    for (const { resolve, value } of waiting.splice(0)) resolve(value);
  };
  const read = (value) => new Promise((resolve) => waiting.push({ resolve, value }) === 1 && setImmediate(respond));
  return {
    ...store.adapter(),
    meter,
    supportsGetRange,
    get: (key) => read(store.values.get(key)),
    getRange: (key, offset, length) => read(store.values.get(key)?.subarray(offset, offset + length)),
  };
}

async function storeWith(lengths) {
  const store = new Store();
  for (const [log, length] of lengths.entries()) {
    store.values.set(
      logKey(id, log),
      await encodeValue(logKey(id, log), { first: log, times: [0] }, Buffer.alloc(length, log)),
    );
  }
  return store;
}

/** Reads logs of these lengths, checks them, and returns the meter. */
async function readAll(lengths, open = openBucket) {
  const adapter = meteredAdapter(await storeWith(lengths));
  let log = 0;
  for await (const { first, body } of readLogs({ bucket: open(adapter), id }, undefined, range(lengths.length))) {
    assert.ok(first === log && Buffer.alloc(lengths[log], log).equals(body), `log ${log}`);
    log += 1;
  }
  assert.equal(log, lengths.length);
  return adapter.meter;
}

test('2,000 short logs take one call each, and 67 round trips', async () => {
  const { calls, roundTrips, peakCalls } = await readAll(repeat(2_000, 100));
  assert.deepEqual({ calls, roundTrips, peakCalls }, { calls: 2_000, roundTrips: 67, peakCalls: 32 });
});

test("an object leaves two of a Worker's six connections free", async () => {
  const { calls, peakCalls } = await readAll(repeat(100, 100), openObjectBucket);
  assert.deepEqual([calls, peakCalls], [100, 4]);
});

test('longer logs narrow the window', async () => {
  const [medium, long] = [await readAll(repeat(30, 200_000)), await readAll(repeat(4, MB))];
  assert.deepEqual([medium.calls, medium.peakCalls, long.calls, long.peakCalls], [30, 5, 4, 1]);
});

test('long logs that follow short ones have at most 8 MB in flight', async () => {
  const { calls, peakBytes } = await readAll([...repeat(78, 100), ...repeat(34, MB / 2)]);
  assert.deepEqual([calls, peakBytes], [78 + 34 + 32, 8 * MB]);
});

test('the first missing log is reported, after all logs before it', async () => {
  const store = await storeWith(repeat(60, 100));
  for (const log of [40, 41]) store.values.delete(logKey(id, log));
  const logs = readLogs({ bucket: openBucket(meteredAdapter(store)), id }, undefined, range(60));
  for (const log of range(40)) assert.equal((await logs.next()).value.first, log);
  await assert.rejects(logs.next(), { reason: 'damaged', key: logKey(id, 40) });
});

test('a restore keeps its window across pieces, with and without range reads', async (t) => {
  const [store, storage] = [new Store(), { directory: await temporaryDirectory(t) }];
  const source = await Snowglobe.open({ storage, template: ID_TABLE, archive: { storage: store.adapter() } });
  for (const n of range(300)) {
    await source.documentClient().put({ TableName, Item: { id: n % 100, n } });
    await source.flushArchive();
  }
  const { Items } = await source.scan({ TableName });
  await source.close();
  for (const archive of [meteredAdapter(store), meteredAdapter(store, false)]) {
    const db = await Snowglobe.restore({ archive }, { storage: 'memory' });
    t.after(() => db.close());
    assert.deepEqual((await db.scan({ TableName })).Items, Items);
    assert.ok(archive.meter.roundTrips <= 60 && archive.meter.calls <= 350, JSON.stringify(archive.meter));
  }
});
