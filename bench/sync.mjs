// Offline sync beside RxDB: the CPU time of a client and its server together, and the JSON that they exchange.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { rotated, summary } from './rounds.mjs';
import { rxdb, snowglobe } from './sync-subjects.mjs';

const LOAD = 'Load 10,000 items';
const CATCH_UP = 'Catch up 10 changes';
/** RxDB's costs differ widely between the two kinds of writes. `first` is the number of the first item. */
const OFFLINE = [
  { method: 'overwrite', first: 0, write: 'Overwrite 1,000 items offline', drain: 'Drain the overwrites' },
  { method: 'insert', first: 10_000, write: 'Insert 1,000 items offline', drain: 'Drain the inserts' },
];
/** The largest share of RxDB's figure. */
const TARGETS = [
  [LOAD, 'cpu', 0.5],
  [OFFLINE[0].write, 'cpu', 0.5],
  [OFFLINE[0].drain, 'cpu', 1],
  [OFFLINE[0].drain, 'bytes', 1],
];
/** The shares of RxDB's figures that the release 16f3d10e has. */
const RELEASED = {
  [LOAD]: { cpu: 0.42, bytes: 1.08 },
  [CATCH_UP]: { cpu: 0.09, bytes: 1.19 },
  [OFFLINE[0].write]: { cpu: 0.43 },
  [OFFLINE[0].drain]: { cpu: 0.77, bytes: 0.78 },
  [OFFLINE[1].write]: { cpu: 1.81 },
  [OFFLINE[1].drain]: { cpu: 1.54, bytes: 1.19 },
};
const REGRESSION_MAX = 1.1;
const CATCH_UP_BYTES_MAX = 3500;
const WARM_UP_ROUNDS = 2;

/** 200 bytes as JSON. */
const item = (n, done = false) => ({
  list: 'home',
  id: `${10_000 + n}`,
  done,
  n: 10_000 + n,
  title: `${n}`.padEnd(138, ' task'),
});
const times = (length, make) => Array.from({ length }, (_, n) => make(n));

/** Runs the workloads in turn on one new client and server. */
async function runRound(open) {
  const loaded = times(10_000, item);
  const changed = times(10, (n) => item(1000 + 900 * n, true));
  let messages = [];
  const subject = await open(loaded, async (request, handle) => {
    const response = await handle(request);
    messages.push(request, response);
    return response;
  });
  const results = {};
  async function measure(workload, expected, get, run) {
    // Deferred writes and garbage from the preparation must not count.
    await subject.getOnServer(loaded[0]);
    globalThis.gc?.();
    await sleep(100);
    messages = [];
    const start = process.cpuUsage();
    await run();
    // RxDB's memory storage defers a write until the next read.
    await get(expected[0]);
    const { user, system } = process.cpuUsage(start);
    results[workload] = { cpu: user + system, bytes: Buffer.byteLength(messages.join('')), trips: messages.length / 2 };
    for (const one of expected) assert.equal((await get(one))?.done, one.done, `${open.name}: ${workload}`);
  }
  await measure(LOAD, loaded, subject.get, subject.connect);
  for (const one of changed) await subject.putOnServer(one);
  await measure(CATCH_UP, changed, subject.get, subject.pull);
  for (const { method, first, write, drain } of OFFLINE) {
    const written = times(1000, (n) => item(first + n, true));
    await subject.disconnect();
    await measure(write, written, subject.get, async () => {
      for (const one of written) await subject[method](one);
    });
    assert.notEqual((await subject.getOnServer(written[0]))?.done, true);
    // Both engines pull their own writes again: Snowglobe in the same round, and RxDB in its next pull.
    await measure(drain, written, subject.getOnServer, () => subject.connect().then(subject.pull));
  }
  await subject.close();
  return results;
}

/** With `baseline`, the directory of another build, regressions are measured against that build instead of {@link RELEASED}. */
export async function measureSync({ rounds, baseline: directory }) {
  try {
    await import('rxdb/plugins/core');
  } catch (error) {
    return console.log(`skipped: sync: ${error.message.split('\n')[0]}`);
  }
  const baseline = (items, exchange) => snowglobe(items, exchange, directory);
  const samples = { snowglobe: [], rxdb: [], baseline: [] };
  for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1) {
    for (const open of rotated([snowglobe, rxdb, ...(directory ? [baseline] : [])], round)) {
      const results = await runRound(open);
      if (round >= 0) samples[open.name].push(results);
    }
  }
  const median = (name, workload, figure) => summary(samples[name].map((results) => results[workload][figure])).median;
  const share = (workload, figure, name = 'snowglobe') => median(name, workload, figure) / median('rxdb', workload, figure);
  const kilobytes = (bytes) => `${(bytes / 1000).toLocaleString('en', { maximumSignificantDigits: 3 })} KB`;
  function cells(workload, figure, format) {
    const [peer, own] = ['rxdb', 'snowglobe'].map((name) => median(name, workload, figure));
    return peer === 0 ? ['', ''] : [format(peer), `${format(own)} (${ratio(own / peer)})`];
  }
  printTable('Offline sync', [
    ['', 'CPU time: RxDB', 'snowglobe', 'Transferred: RxDB', 'snowglobe'],
    ...Object.keys(samples.rxdb[0]).map((name) => [name, ...cells(name, 'cpu', duration), ...cells(name, 'bytes', kilobytes)]),
  ]);
  for (const [workload, figure, limit] of TARGETS) {
    printTarget(
      share(workload, figure) <= limit,
      `${workload}, ${figure}: ${ratio(share(workload, figure))} RxDB, target ${limit}×`,
    );
  }
  for (const [workload, figures] of Object.entries(RELEASED)) {
    for (const [figure, released] of Object.entries(figures)) {
      const change = share(workload, figure) / (directory ? share(workload, figure, 'baseline') : released);
      printTarget(change <= REGRESSION_MAX, `${workload}, ${figure}: ${ratio(change)} the baseline, target ${REGRESSION_MAX}×`);
    }
  }
  const [trips, bytes] = ['trips', 'bytes'].map((figure) => median('snowglobe', CATCH_UP, figure));
  printTarget(
    trips === 1 && bytes <= CATCH_UP_BYTES_MAX,
    `${CATCH_UP}: ${bytes} bytes in ${trips} round trips, target ${CATCH_UP_BYTES_MAX} in 1`,
  );
}
