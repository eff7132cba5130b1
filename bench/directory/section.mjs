// A directory with ten times as much data as cache, and a small one, against SQLite, LevelDB and LMDB.
// The databases take short turns, so that a drift in the machine's speed affects all alike. A figure is the sum over the turns: a median would omit merges.

import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { percentile } from '../clients.mjs';
import { inTemporaryFolder } from '../large.mjs';
import { ORDER_BYTES } from '../orders.mjs';
import { rotated } from '../rounds.mjs';
import { orderSizes } from '../sizes.mjs';
import { PEERS, supportsIndexes } from './stores.mjs';
import { Subject } from './subject.mjs';
import { printResults } from './tables.mjs';
import { TABLES } from './workloads.mjs';

const TURNS = 40;
const WARM_UP_TURNS = 3;
const ALL_WORKLOADS = TABLES.flatMap(({ workloads }) => Object.keys(workloads));

/** Returns the turns of each subject. */
async function takeTurns(subjects, workload, requests) {
  const turns = new Map(subjects.map((subject) => [subject, []]));
  for (let round = 0; round * workload.perTurn < requests; round += 1) {
    const length = Math.min(workload.perTurn, requests - round * workload.perTurn);
    for (const subject of rotated(subjects, round)) turns.get(subject).push(await subject.turn(workload, length));
  }
  return turns;
}

/** In microseconds. */
function figuresOf(turns, itemsPerRequest) {
  const latencies = turns.flatMap((turn) => turn.latencies);
  const mean = (field) => (1000 * turns.reduce((sum, turn) => sum + turn[field], 0)) / (latencies.length * itemsPerRequest);
  const [p99, longest] = [0.99, 1].map((share) => 1000 * percentile(latencies, share));
  return { elapsed: mean('ms'), cpu: mean('cpuMs'), p99, longest };
}

async function measureWorkload(subjects, [id, workload], { count, turns, profiles }) {
  const { items = 1, perTurn, writesEveryItem, warmUpTurns = WARM_UP_TURNS } = workload;
  if (!writesEveryItem) await takeTurns(subjects, workload, Math.min(warmUpTurns, turns) * perTurn);
  if (profiles) await subjects[0].call('startProfile');
  const taken = await takeTurns(subjects, workload, writesEveryItem ? count / items : turns * perTurn);
  if (profiles) await subjects[0].call('saveProfile', join(profiles, `${id}.cpuprofile`));
  return { ...workload, figures: new Map([...taken].map(([{ name }, own]) => [name, figuresOf(own, items)])) };
}

async function measureTable(table, folder, { scale, names, selected, baseline, ...plan }) {
  const { sizes, isIndexed, reportsResources, workloads } = table;
  const { count, cacheBytes } = sizes(scale);
  console.log(
    `\nA directory: ${count.toLocaleString('en')} items of ${ORDER_BYTES.toFixed(0)} bytes${isIndexed ? ' with two GSIs' : ''}, caches of ${cacheBytes / 2 ** 20} MB`,
  );
  const subjects = names
    .filter((name) => !isIndexed || supportsIndexes(name))
    .map((name) => ({ name, build: name === baseline?.name ? baseline.directory : name }))
    .map((own) => new Subject({ ...own, directory: mkdtempSync(join(folder, 'store-')), count, cacheBytes, isIndexed }));
  try {
    await Promise.all(subjects.map(({ opened }) => opened));
    const results = [];
    for (const entry of Object.entries(workloads).filter(([id, { request }]) => request === 'load' || selected.includes(id)))
      results.push(await measureWorkload(subjects, entry, { ...plan, count }));
    const resources = reportsResources && new Map(subjects.map((subject) => [subject.name, subject.resources()]));
    return { results: results.filter(({ title }) => title !== undefined), resources };
  } finally {
    await Promise.all(subjects.map((subject) => subject.kill()));
  }
}

/** Opening also loads a peer's native module, which may be missing on this platform. */
async function availablePeers(folder) {
  const names = [];
  for (const name of Object.keys(PEERS)) {
    const subject = new Subject({ name, directory: mkdtempSync(join(folder, 'probe-')), ...orderSizes(0, 0) });
    await subject.opened.then(
      () => names.push(name),
      ({ message }) => console.log(`skipped: ${message}`),
    );
    await subject.kill();
  }
  return names;
}

/**
 * @param {{scale: number, turns?: number, subjects?: string[], workloads?: string[], profiles?: string, baseline?: object}} plan
 * `profiles` is a directory for a CPU profile of each workload of the first subject
 */
export function measureDirectory(plan) {
  const { scale, turns = Math.ceil(TURNS * scale), subjects, workloads = ALL_WORKLOADS, profiles, baseline } = plan;
  const unknown = workloads.find((id) => !ALL_WORKLOADS.includes(id));
  if (unknown !== undefined) throw new RangeError(`There is no workload ${unknown}; choose from ${ALL_WORKLOADS}`);
  if (profiles) mkdirSync(profiles, { recursive: true });
  return inTemporaryFolder(async (folder) => {
    const names = [...(subjects ?? ['snowglobe', ...(await availablePeers(folder))]), ...(baseline ? [baseline.name] : [])];
    const tables = [];
    for (const table of TABLES.filter((one) => workloads.some((id) => id in one.workloads)))
      tables.push(await measureTable(table, folder, { scale, names, selected: workloads, turns, profiles, baseline }));
    printResults(names, tables);
  });
}
