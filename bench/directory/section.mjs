// A directory with ten times as much data as cache, against better-sqlite3 and classic-level.
// The databases take short turns, so that a drift in the machine's speed affects all alike. A figure is the sum over the turns: a median would omit merges.

import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { percentile } from '../clients.mjs';
import { inTemporaryFolder } from '../large.mjs';
import { ORDER_BYTES } from '../orders.mjs';
import { duration, printTable, printTarget, ratio } from '../report.mjs';
import { rotated } from '../rounds.mjs';
import { orderSizes } from '../sizes.mjs';
import { PEERS, supportsIndexes } from './stores.mjs';
import { Subject } from './subject.mjs';
import { TABLES } from './workloads.mjs';

const TURNS = 40;
const WARM_UP_TURNS = 3;
const ALL_WORKLOADS = TABLES.flatMap(({ workloads }) => Object.keys(workloads));
const RESOURCES = {
  amplification: { title: 'Bytes written per JSON byte', target: 0.7, format: (value) => value.toFixed(1) },
  space: { title: 'Peak space per JSON byte', target: 1.5, format: (value) => value.toFixed(2) },
  residentBytes: { title: 'Peak resident memory', target: 1.7, format: (value) => `${(value / 1e6).toFixed(0)} MB` },
};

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
function figuresOf(turns, itemsPerRequest = 1) {
  const latencies = turns.flatMap((turn) => turn.latencies);
  const mean = (field) => (1000 * turns.reduce((sum, turn) => sum + turn[field], 0)) / (latencies.length * itemsPerRequest);
  const [p99, longest] = [0.99, 1].map((share) => 1000 * percentile(latencies, share));
  return { elapsed: mean('ms'), cpu: mean('cpuMs'), p99, longest };
}

async function measureWorkload(subjects, [id, workload], { count, turns, profiles }) {
  const { request, items, perTurn, warmUpTurns = WARM_UP_TURNS } = workload;
  if (request !== 'load') await takeTurns(subjects, workload, Math.min(warmUpTurns, turns) * perTurn);
  if (profiles) await subjects[0].call('startProfile');
  const taken = await takeTurns(subjects, workload, request === 'load' ? count / items : turns * perTurn);
  if (profiles) await subjects[0].call('saveProfile', join(profiles, `${id}.cpuprofile`));
  return { ...workload, figures: new Map([...taken].map(([{ name }, own]) => [name, figuresOf(own, items)])) };
}

async function measureTable({ count: fullCount, isIndexed, workloads }, folder, { scale, names, selected, baseline, ...plan }) {
  const { count, cacheBytes } = orderSizes(fullCount, scale);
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
    return { isIndexed, results, resources: new Map(subjects.map((subject) => [subject.name, subject.resources()])) };
  } finally {
    await Promise.all(subjects.map((subject) => subject.kill()));
  }
}

/** Compares the first subject, and the baseline if there is one, with the best of the others. */
function printRatios(heading, names, baseline, rows) {
  const hasTargets = rows.some(({ target }) => target !== undefined);
  const rated = [names[0], ...(baseline ? [baseline.name] : [])];
  const compared = rows.map(({ title, figures, field, target, format = duration }) => {
    const figure = (name) => figures.get(name)?.[field];
    const others = names.flatMap((name) => (rated.includes(name) ? [] : (figure(name) ?? [])));
    const ratios = rated.map((name) => (others.length > 0 && figure(name) ? figure(name) / Math.min(...others) : undefined));
    const cell = (write) => (value) => (value === undefined ? '' : write(value));
    return { title, target, times: ratios[0], cells: [...names.map(figure).map(cell(format)), ...ratios.map(cell(ratio))] };
  });
  printTable(heading, [
    ['', ...names, 'Ratio', ...(baseline ? [`Ratio of ${baseline.name}`] : []), ...(hasTargets ? ['Target'] : [])],
    ...compared.map(({ title, cells, target }) => [title, ...cells, ...(hasTargets ? [ratio(target)] : [])]),
  ]);
  for (const { title, times, target } of compared)
    if (hasTargets && times !== undefined) printTarget(times <= target, `${title}: ${ratio(times)}, target ${target}×`);
}

function printResults(names, baseline, tables) {
  const results = tables.flatMap((table) => table.results);
  const latencies = (field, label) =>
    results
      .filter((result) => field in result)
      .map(({ title, figures, [field]: target }) => ({ title: `${title}: ${label}`, figures, field, target }));
  const times = results.map(({ title, items, ...result }) => ({ ...result, title: items ? `${title}, per item` : title }));
  const resources = tables
    .filter(({ isIndexed }) => !isIndexed)
    .flatMap((table) => Object.entries(RESOURCES).map(([field, row]) => ({ ...row, field, figures: table.resources })));
  const rowsByHeading = {
    'A directory: elapsed time': times.map((row) => ({ ...row, field: 'elapsed' })),
    'A directory: latency and resources': [
      ...latencies('p99', 'p99'),
      ...latencies('longest', 'longest request'),
      ...resources,
    ],
    'A directory: CPU time': times.map(({ title, figures }) => ({ title, figures, field: 'cpu' })),
  };
  for (const [heading, rows] of Object.entries(rowsByHeading)) printRatios(heading, names, baseline, rows);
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
    printResults(names, baseline, tables);
  });
}
