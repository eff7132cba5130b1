// Snowglobe in a Durable Object, beside the object's own key-value and SQL storage. A Worker calls all of them over RPC.

import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from './clients.mjs';
import { obstacle, withWorkerd } from './edge-workerd.mjs';
import { duration, printComparison, printTable, printTarget, ratio } from './report.mjs';
import { summary } from './rounds.mjs';
import { scaled } from './sizes.mjs';

const MB = 2 ** 20;
const BATCH = 'batch write 25';
const TRANSACTION = 'transaction 10';
const BURST = { get: 250, put: 100, [BATCH]: 15, '10 gets': 30, '10 puts': 20, '25 puts': 15 };
/** Calls that write about 2 MB of items: several checkpoints, with the deletions that follow them. */
const LONG_RUN = { get: 100, put: 4_800, [BATCH]: 220, [TRANSACTION]: 520 };
const LARGE = 50_000;
/** Likewise for a large table, whose checkpoints are further apart. */
const LARGE_BATCHES = 1_000;
const MILLION = { items: 1_000_000, perRequest: 5_000, wakes: 15, gets: 2_000, wakeTimesMax: 2 };
const TENANTS = 200;
const TENANT_ITEMS = 500;
const MEMORY_BYTES_MAX = 64 * MB;
/** The host evicts an object after ten seconds without requests. */
const IDLE_MS = 11_000;

export const number = (value, digits = 0) => value.toLocaleString('en', { maximumFractionDigits: digits });

export async function measureBilledRows(plan) {
  if (obstacle() !== undefined) return console.log(`\nBilled rows: skipped, because ${obstacle()}`);
  await withWorkerd((start) => billedRows(start, plan));
}

export async function measureEdge({ rounds, count, isQuick }) {
  if (obstacle() !== undefined) return console.log(`\nDurable Objects: skipped, because ${obstacle()}`);
  for (const section of [indexedBatches, tenants]) {
    await withWorkerd((start) => section(start, { rounds, count, isQuick }));
  }
}

/**
 * CPU time per call, in microseconds. Each subject has a process of its own, and so pays for its own garbage. A figure is the mean over
 * the rounds, because a median would omit the checkpoints.
 */
export async function compare(start, subjects, operations, { rounds, count, roundMsMin = 0 }) {
  const running = [];
  for (const [name, options] of Object.entries(subjects)) {
    const [workerd, subject] = [await start(options), { name, count, ...options }];
    await workerd.send('run', subject, 'load');
    running.push({ workerd, subject, samples: Object.fromEntries(operations.map((operation) => [operation, []])) });
  }
  // V8 needs thousands of calls to optimise the code, so the first half of the rounds does not count.
  for (let round = -rounds; round < rounds; round += 1) {
    const paced = sleep(roundMsMin);
    for (const operation of operations) {
      for (const { workerd, subject, samples } of running) {
        const microseconds = await workerd.cpuOf('run', subject, operation, BURST[operation]);
        if (round >= 0) samples[operation].push(microseconds / BURST[operation]);
      }
    }
    running.push(running.shift());
    await paced;
  }
  const figure = (times) => ({ ...summary(times), median: times.reduce((sum, time) => sum + time) / times.length });
  return Object.fromEntries(
    Object.keys(subjects).map((name) => {
      const { samples } = running.find(({ subject }) => subject.name === name);
      return [name, Object.fromEntries(operations.map((operation) => [operation, figure(samples[operation])]))];
    }),
  );
}

export async function measureEdgeCalls(plan) {
  if (obstacle() !== undefined) return console.log(`\nDurable Objects: skipped, because ${obstacle()}`);
  await withWorkerd((start) => calls(start, plan));
}

const baselineSubject = (baseline, className) => baseline && { [baseline.name]: { className, build: baseline.directory } };

async function calls(start, plan) {
  const subjects = {
    'storage.kv': { className: 'KvOrders' },
    'storage.sql': { className: 'SqlOrders' },
    snowglobe: { className: 'Orders' },
    'snowglobe, connect() per call': { className: 'Orders', connectsPerCall: true },
    ...baselineSubject(plan.baseline, 'Orders'),
  };
  printComparison('CPU time over RPC', await compare(start, subjects, ['get', 'put'], plan), ['get', 'put'], 'storage.kv', {
    get: { subject: 'snowglobe', limit: 1.6 },
    put: { subject: 'snowglobe', limit: 2 },
  });
}

/** `storage.kv` takes an RPC for each of ten calls, and one for all 25 puts. */
export async function measureConcurrentCalls(plan) {
  if (obstacle() !== undefined) return console.log(`\nDurable Objects: skipped, because ${obstacle()}`);
  const subjects = {
    'storage.kv': { className: 'KvOrders' },
    snowglobe: { className: 'Orders' },
    ...baselineSubject(plan.baseline, 'Orders'),
  };
  const operations = ['10 gets', '10 puts', '25 puts'];
  const results = await withWorkerd((start) => compare(start, subjects, operations, plan));
  printComparison('CPU time of concurrent calls', results, operations, 'storage.kv', {
    '10 gets': { subject: 'snowglobe', limit: 0.8 },
    '10 puts': { subject: 'snowglobe', limit: 0.7 },
  });
}

async function indexedBatches(start, plan) {
  const subjects = { 'storage.sql': { className: 'IndexedSqlOrders' }, snowglobe: { className: 'IndexedOrders' } };
  printComparison('CPU time with one index', await compare(start, subjects, [BATCH], plan), [BATCH], 'storage.sql', {
    [BATCH]: { subject: 'snowglobe', limit: 1 },
  });
}

/** What `work` adds to the meter of a process, for each of its `calls`. */
async function usageOf(workerd, calls, work) {
  const before = await workerd.send('usage');
  await work();
  const after = await workerd.send('usage');
  return Object.fromEntries(Object.keys(after).map((name) => [name, (after[name] - before[name]) / calls]));
}

async function billedRows(start, { count, isQuick }) {
  const workerd = await start({ isMetered: true });
  const run = (...args) => workerd.send('run', ...args);
  const longRun = async (className, operation, items = count, calls = LONG_RUN[operation]) => {
    const subject = { className, name: `${operation}, ${items}`, count: items };
    // The rows of SQL do not depend on earlier calls.
    const times = className.includes('Sql') ? 20 : calls / (isQuick ? 2 : 1);
    await run(subject, 'load');
    // The first checkpoints have nothing to delete.
    await run(subject, operation, times / 2);
    return usageOf(workerd, times, () => run(subject, operation, times));
  };
  const cells = ({ rowsWritten, rowsRead }) => [number(rowsWritten, 2), number(rowsRead, 2)];
  const rows = [];
  const written = {};
  for (const operation of Object.keys(LONG_RUN)) {
    const [own, sql] = [await longRun('IndexedOrders', operation), await longRun('IndexedSqlOrders', operation)];
    written[operation] = [own.rowsWritten, sql.rowsWritten];
    rows.push([operation, ...cells(own), ...cells(sql)]);
  }
  const large = await longRun('IndexedOrders', BATCH, LARGE, LARGE_BATCHES);
  rows.push([`${BATCH}, ${number(LARGE)} items`, ...cells(large), '', '']);
  printTable('Billed rows', [['With one index', 'Written', 'Read', 'SQL: written', 'SQL: read'], ...rows]);
  const [own, sql] = written[BATCH];
  printTarget(own < sql, `${BATCH}: ${number(own, 2)} rows written, target fewer than SQL's ${sql}`);

  // A write to a stream sets an alarm, in case the object crashes before the handler has returned.
  const single = { className: 'StreamedOrders', name: 'single', count };
  const untilAlarm = async (work) => {
    await work();
    const { alarms } = await workerd.send('usage');
    while ((await workerd.send('usage')).alarms === alarms) await sleep(200);
  };
  await untilAlarm(() => run(single, 'put'));
  const alone = await usageOf(workerd, 1, () => untilAlarm(() => run(single, 'put')));
  const steady = await longRun('StreamedOrders', 'put');
  printTable('Billed with a stream handler', [
    ['put with onStream()', 'Written', 'Read', 'Alarm invocations'],
    ['one after another', ...cells(steady), number(steady.alarms, 4)],
    ['a single one', ...cells(alone), number(alone.alarms)],
  ]);
}

/** One object with a million items, beside one with a thousand in the same isolate. */
export async function measureLargeObject({ scale }) {
  if (obstacle() !== undefined) return console.log(`\nA large Durable Object: skipped, because ${obstacle()}`);
  await withWorkerd(async (start) => {
    const [workerd, random] = [await start(), seededRandom()];
    const subjects = [1_000, scaled(MILLION.items, scale)].map((count) => ({
      className: 'ReloadingOrders',
      name: `${count}`,
      count,
    }));
    const getRandom = async (subject, length) => {
      const numbers = Array.from({ length }, () => Math.floor(random() * subject.count));
      return (await workerd.cpuOf('getAll', subject, numbers)) / length;
    };
    const rows = [];
    for (const subject of subjects) {
      for (let first = 0; first < subject.count; first += MILLION.perRequest) {
        await workerd.send('loadRange', subject, first, Math.min(first + MILLION.perRequest, subject.count));
      }
      await getRandom(subject, MILLION.gets);
      rows.push({ subject, get: await getRandom(subject, MILLION.gets), wakes: [] });
    }
    for (let wake = 0; wake < MILLION.wakes; wake += 1) {
      for (const { subject, wakes } of rows) {
        await workerd.send('evict', subject);
        wakes.push(await getRandom(subject, 1));
      }
    }
    const [small, large] = rows.map(({ wakes }) => summary(wakes).median);
    const bytes = await workerd.send('memoryBytes');
    printTable('A large object', [
      ['CPU time', ...subjects.map(({ count }) => `${number(count)} items`)],
      ['Wake and get', duration(small), `${duration(large)} (${ratio(large / small)})`],
      ['A get of a random item', ...rows.map(({ get }) => duration(get))],
      ['WebAssembly memory of the isolate', '', `${number(bytes / MB, 1)} MB`],
    ]);
    printTarget(large / small <= MILLION.wakeTimesMax, `wake: target ${MILLION.wakeTimesMax}×`);
    printTarget(bytes <= MEMORY_BYTES_MAX, `memory: target ${MEMORY_BYTES_MAX / MB} MB`);
  });
}

async function tenants(start, { isQuick }) {
  const workerd = await start();
  const sleeps = isQuick ? 1 : 3;
  await workerd.send('visitTenants', TENANTS, TENANT_ITEMS, 0);
  for (let round = 1; round <= sleeps; round += 1) {
    await sleep(IDLE_MS);
    await workerd.send('visitTenants', TENANTS, TENANT_ITEMS, round);
  }
  const [bytes, { wakes }] = [await workerd.send('memoryBytes'), await workerd.send('usage')];
  printTable('Tenants', [
    [`${TENANTS} tenants of ${TENANT_ITEMS} items`, ''],
    ['Wakes after an eviction by the host', number(wakes - TENANTS)],
    ['WebAssembly memory of the isolate', `${number(bytes / MB, 1)} MB`],
  ]);
  printTarget(bytes <= MEMORY_BYTES_MAX && wakes >= TENANTS * (sleeps + 1), `all wake, target ${MEMORY_BYTES_MAX / MB} MB`);
}
