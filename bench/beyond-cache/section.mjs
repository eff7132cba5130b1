// A Durable Object with eight times as much data as cache, against `storage.sql` with a JSON column.

import { obstacle, withWorkerd } from '../edge-workerd.mjs';
import { BATCH_ITEMS } from '../order-requests.mjs';
import { duration, printTable, printTarget, ratio } from '../report.mjs';
import { rotated } from '../rounds.mjs';
import { scaled } from '../sizes.mjs';

const ITEMS = 40_000;
const CACHE_BYTES = 4 * 2 ** 20;
const TURNS = 20;
const PEER = 'storage.sql';
const WORKER = { entry: 'beyond-cache/worker.mjs', classes: ['Orders', 'SqlOrders'] };

/** In the order in which they run. One without `requests` writes every item once. `target` limits the ratio to a baseline without direct reads. */
const WORKLOADS = {
  load: { title: 'Load, batch of 25' },
  get: { title: 'Get', requests: 3_000, target: 0.8 },
  query: { title: 'Query of 20', requests: 1_000 },
  put: { title: 'Put', requests: 2_000, target: 0.8 },
  batchOverwrite: { title: 'Overwrite, batch of 25', target: 0.8 },
};

async function takeTurns(subjects, request, total) {
  const perTurn = Math.ceil(total / TURNS);
  for (let turn = 0; turn * perTurn < total; turn += 1) {
    for (const { send } of rotated(subjects, turn)) await send('run', request, Math.min(perTurn, total - turn * perTurn));
  }
}

/** The means per request, by subject. They cover the time between a subject's turns too, because merges continue after a response. */
async function measureWorkload(subjects, request, total) {
  const counters = () =>
    Promise.all(subjects.map(async ({ send, cpuSinceStart }) => ({ ...(await send('usage')), cpu: cpuSinceStart() })));
  const before = await counters();
  await takeTurns(subjects, request, total);
  const means = (await counters()).map((after, n) =>
    Object.fromEntries(Object.keys(after).map((field) => [field, (after[field] - before[n][field]) / total])),
  );
  return Object.fromEntries(subjects.map(({ name }, n) => [name, means[n]]));
}

function printResults(names, results, baseline) {
  const table = (corner, cell) => [
    [corner, ...names],
    ...results.map(({ title, figures }) => [title, ...names.map((name) => cell(figures[name], figures[PEER]))]),
  ];
  const time = (own, peer) => duration(own.cpu) + (own === peer ? '' : ` (${ratio(own.cpu / peer.cpu)})`);
  const rows = ({ rowsRead, rowsWritten }) => `${rowsRead.toFixed(2)}; ${rowsWritten.toFixed(2)}`;
  printTable('An object beyond its cache', table('CPU time', time));
  for (const { title, figures, target = 1 } of baseline ? results : []) {
    const times = figures.snowglobe.cpu / figures[baseline.name].cpu;
    printTarget(times <= target, `${title}: ${ratio(times)} ${baseline.name}, target ${target}×`);
  }
  printTable('Billed rows beyond the cache', table('Rows read; written', rows));
}

/** @param {{scale: number, workloads?: string[], baseline?: {name: string, directory: string}}} plan */
export async function measureBeyondCache({ scale, baseline, workloads = Object.keys(WORKLOADS) }) {
  const unknown = workloads.find((id) => !Object.hasOwn(WORKLOADS, id));
  if (unknown !== undefined) throw new RangeError(`There is no workload ${unknown}; choose from ${Object.keys(WORKLOADS)}`);
  if (obstacle() !== undefined) return console.log(`\nAn object beyond its cache: skipped, because ${obstacle()}`);
  const count = scaled(ITEMS, scale);
  const builds = [{ name: PEER }, { name: 'snowglobe' }, ...(baseline ? [baseline] : [])];
  const names = builds.map(({ name }) => name);
  console.log(`\nA Durable Object: ${count.toLocaleString('en')} items, a cache of ${CACHE_BYTES / 2 ** 20} MB`);
  await withWorkerd(async (start) => {
    const subjects = [];
    for (const { name, directory } of builds) {
      const PLAN = { count, cacheBytes: CACHE_BYTES, isSql: name === PEER };
      subjects.push({ name, ...(await start({ build: directory, bindings: { PLAN } })) });
    }
    const results = [];
    for (const [request, { requests, ...row }] of Object.entries(WORKLOADS)) {
      if (request !== 'load' && !workloads.includes(request)) continue;
      const total = requests ? scaled(requests, scale) : count / BATCH_ITEMS;
      if (requests) await takeTurns(subjects, request, total / 2);
      results.push({ ...row, figures: await measureWorkload(subjects, request, total) });
    }
    printResults(names, results, baseline);
  }, WORKER);
}
