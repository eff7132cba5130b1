// The counts that do not depend on the machine, and their targets. tests/js/storage/count-budgets.test.mjs asserts them on less data.

import { Snowglobe } from 'snowglobe';
import { latenciesOf, percentile, runClients } from '../clients.mjs';
import { ORDER_BYTES } from '../orders.mjs';
import { TABLE_DEFINITION } from '../snowglobe-subject.mjs';
import { MeteredStorage } from './adapter.mjs';
import { BATCH_ITEMS, requestsOn } from './requests.mjs';

const IN_FLIGHT = 32;
const BATCHES_IN_FLIGHT = 8;
const SAMPLES = 1_000;

export const COUNTS = {
  hotReads: { title: 'Reads per get, with a hot set of a third of the cache', target: 0.1 },
  absentPartitionReads: { title: 'Reads per get of an absent partition key', target: 0.15 },
  absentSortReads: { title: 'Reads per get of an absent sort key', target: 0.15 },
  rangeMissKb: { title: 'KB per miss, with `getRange`', target: 4.5 },
  valueMissKb: { title: 'KB per miss, without `getRange`', target: 20 },
  loadAmplification: { title: 'Bytes written per JSON byte: load', target: 3.5 },
  overwriteAmplification: { title: 'Bytes written per JSON byte: overwrites', target: 5 },
  loadSpace: { title: 'Bytes stored per JSON byte: after the load', target: 1 },
  overwriteSpace: { title: 'Bytes stored per JSON byte: after the overwrites', target: 1 },
};

/** A figure is the mean over `length` requests, or the percentile `share`. */
export const ROUND_TRIPS = [
  { title: 'Get', request: 'get', length: 100, inFlight: 1, target: 1.05 },
  { title: 'Get, 32 in flight', request: 'get', length: 2_000, inFlight: 32, target: 1.1 },
  { title: 'Get, 256 in flight', request: 'get', length: 10_000, inFlight: 256, target: 1.5 },
  { title: 'BatchGetItem of 100', request: 'batchGet', length: 20, inFlight: 1, target: 2 },
  { title: 'Query of 20', request: 'query', length: 100, inFlight: 1, target: 1.2 },
  { title: 'Query of 20, 32 in flight', request: 'query', length: 1_000, inFlight: 32, target: 1.5 },
  { title: 'Scan page of 1 MB', request: 'scan', length: 20, inFlight: 1, target: 3 },
  { title: 'Insert', request: 'insert', length: 100, inFlight: 1, target: 1.2 },
  { title: 'Overwrite', request: 'overwrite', length: 100, inFlight: 1, target: 2.1 },
  { title: 'Transaction of 10 overwrites', request: 'transaction', length: 50, inFlight: 1, target: 3 },
  { title: 'Overwrite, 32 in flight, p99', request: 'overwrite', length: 10_000, inFlight: 32, share: 0.99, target: 4 },
  { title: 'Batch of 25 inserts, 8 in flight', request: 'load', length: 800, inFlight: BATCHES_IN_FLIGHT, target: 3 },
];

/** Opens a database on a `MeteredStorage`, and loads `count` orders. */
export async function loadOrders({ count, cacheBytes, supportsGetRange = true }) {
  const storage = Object.assign(new MeteredStorage(), { supportsGetRange });
  // In virtual time, a deadline would expire while the package loads its files.
  const db = await Snowglobe.open({ storage, cacheBytes, durability: 'strict', readTimeoutMs: Number.POSITIVE_INFINITY });
  await db.createTable(TABLE_DEFINITION);
  const requests = requestsOn(db, count);
  await runClients(count / BATCH_ITEMS, BATCHES_IN_FLIGHT, requests.load);
  await settle(storage);
  return { db, storage, requests, count, cacheBytes };
}

/** Waits for the flush and the merges that follow writes, so that they count for those writes. An idle database flushes within a second. */
async function settle(storage) {
  const pause = () => new Promise((resolve) => setTimeout(resolve, 1_500));
  while ((await storage.during(pause)).calls > 0);
}

/** A miss is a get that reads from the storage. */
async function kilobytesPerMiss({ storage, requests }) {
  await runClients(SAMPLES, IN_FLIGHT, requests.get);
  let misses = 0;
  const get = async () => {
    if ((await storage.during(requests.get)).reads > 0) misses += 1;
  };
  const { bytesRead } = await storage.during(() => runClients(SAMPLES, 1, get));
  return bytesRead / misses / 1000;
}

async function readsPerHotGet({ storage, requests, cacheBytes }) {
  const hot = requests.distinct(Math.round(cacheBytes / 3 / ORDER_BYTES));
  const getAll = (passes) => runClients(passes * hot.length, IN_FLIGHT, (n) => requests.getItem(hot[n % hot.length]));
  await getAll(3);
  return (await storage.during(() => getAll(1))).reads / hot.length;
}

async function readsPerAbsentKey({ storage, requests }, attribute) {
  return (await storage.during(() => runClients(SAMPLES, IN_FLIGHT, () => requests.getAbsent(attribute)))).reads / SAMPLES;
}

/** Returns the figures of `COUNTS` for a database that was just loaded. The reads follow the overwrites, so they meet several runs. */
export async function measureCounts(loaded) {
  const { storage, requests, count, cacheBytes } = loaded;
  const jsonBytes = count * ORDER_BYTES;
  const load = { loadAmplification: storage.counts.bytesWritten / jsonBytes, loadSpace: storage.storedBytes / jsonBytes };
  const overwrites = await storage.during(() =>
    runClients(count / 2, IN_FLIGHT, requests.overwrite).then(() => settle(storage)),
  );
  const withoutRanges = await loadOrders({ count: count / 4, cacheBytes: cacheBytes / 4, supportsGetRange: false });
  const valueMissKb = await kilobytesPerMiss(withoutRanges);
  await withoutRanges.db.close();
  return {
    ...load,
    overwriteAmplification: overwrites.bytesWritten / (jsonBytes / 2),
    overwriteSpace: storage.storedBytes / jsonBytes,
    valueMissKb,
    rangeMissKb: await kilobytesPerMiss(loaded),
    absentPartitionReads: await readsPerAbsentKey(loaded, 'pk'),
    absentSortReads: await readsPerAbsentKey(loaded, 'sk'),
    hotReads: await readsPerHotGet(loaded),
  };
}

/** Measures a row of `ROUND_TRIPS` on a storage with a delay. */
export async function measureRoundTrips({ storage, requests }, { request, length, inFlight, share }) {
  const trips = [];
  const latencies = await latenciesOf(length, inFlight, async () => {
    const before = storage.counts.trips;
    await requests[request]();
    trips.push(storage.counts.trips - before);
  });
  const figure = (values) => (share ? percentile(values, share) : values.reduce((sum, value) => sum + value) / length);
  return { trips: figure(trips), ms: figure(latencies) };
}
