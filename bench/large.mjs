// Databases larger than their cache, in a directory: opening one, its stored size under overwrites, and one that exceeds the memory limit.

import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { runInChromium } from './chromium.mjs';
import { runClients, seededRandom } from './clients.mjs';
import { countingStorage } from './counting-storage.mjs';
import { item } from './documents.mjs';
import { duration, printComparison, printTable, printTarget, ratio } from './report.mjs';
import { summary } from './rounds.mjs';
import { SNOWGLOBE_OPTIONS, scaled } from './sizes.mjs';
import { load, TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

const OPEN = { small: 3_000, large: 300_000, timesMax: 1.5, bytesMax: 2e6 };
const OVERWRITES = { items: 300_000, passes: 2, inFlight: 500, spaceMax: 1.5, slackBytes: 16e6, amplificationMax: 16 };
const CAPACITIES = {
  'Beyond the memory limit': { items: 1_800_000, indexes: ['byAge'], memoryLimitBytes: 96 * 1024 * 1024 },
  'Ten gigabytes': { items: 2_500_000, indexes: ['byAgeKeys'], paddingBytes: 3_660 },
};
const BROWSER = { items: 100_000, burst: { get: 100, 'query 20': 20, 'batch write 25': 2 } };

const megabytes = (bytes) => `${(bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0)} MB`;
const counted = (items) => `${items.toLocaleString('en')} items`;

/** Runs `work` in a temporary directory. */
export async function inTemporaryFolder(work) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-bench-'));
  try {
    return await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Runs a step of large-process.mjs and returns its figures. */
export function step(name, plan) {
  const program = fileURLToPath(new URL('large-process.mjs', import.meta.url));
  const { stdout, status, signal } = spawnSync(process.execPath, [program, name, JSON.stringify(plan)], {
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
  });
  const hasEnded = stdout !== '' && (plan.isKilled || status === 0);
  const { error = hasEnded ? undefined : `ended with ${signal ?? status}`, ...figures } = JSON.parse(stdout || '{}');
  if (error !== undefined) throw new Error(`${name}: ${error}`);
  return figures;
}

/** @param {{scale: number, rounds: number}} plan `scale` is the share of the full data size */
export async function measureLarge({ scale, rounds }) {
  await inTemporaryFolder((folder) => opening(folder, Math.max(scaled(OPEN.large, scale), OPEN.small), Math.ceil(rounds / 8)));
  await inTemporaryFolder((folder) => overwrites(folder, scaled(OVERWRITES.items, scale)));
}

function opening(folder, largeItems, runs) {
  const plans = [OPEN.small, largeItems].map((items, at) => ({
    directory: join(folder, `${at}`),
    items,
    indexes: ['byAge', 'byName'],
  }));
  const measureAfter = (name, isKilled) => {
    for (const plan of plans) step(name, { ...plan, isKilled });
    // Each reader ends as the writer did, so that the next one finds the same state.
    const samples = Array.from({ length: runs }, () => plans.map((plan) => step('read', { ...plan, isKilled })));
    const median = (at, figure) => summary(samples.map((sample) => sample[at][figure])).median;
    return plans.map((_, at) => ({ ms: median(at, 'ms'), bytes: median(at, 'bytesRead') }));
  };
  const results = Object.entries({ 'after a kill': measureAfter('load', true), 'after close()': measureAfter('write', false) });
  printTable('Open, get and GSI query', [
    ['', counted(OPEN.small), 'Read', counted(largeItems), 'Read'],
    ...results.map(([name, [small, large]]) => [
      name,
      duration(small.ms * 1000),
      megabytes(small.bytes),
      `${duration(large.ms * 1000)} (${ratio(large.ms / small.ms)})`,
      megabytes(large.bytes),
    ]),
  ]);
  for (const [name, [small, large]] of results) {
    printTarget(large.ms / small.ms <= OPEN.timesMax, `${name}: ${ratio(large.ms / small.ms)}, target ${OPEN.timesMax}×`);
    printTarget(large.bytes < OPEN.bytesMax, `${name}: ${megabytes(large.bytes)} read, target ${megabytes(OPEN.bytesMax)}`);
  }
}

/** The writes never pause, so garbage collection has to keep up with them. */
async function overwrites(directory, items) {
  const storage = await countingStorage(directory);
  const db = await Snowglobe.open({ ...SNOWGLOBE_OPTIONS, storage });
  await db.createTable(TABLE_DEFINITION);
  const doc = db.documentClient();
  await load(doc, items);
  const loaded = storage.counted.written;
  const random = seededRandom();
  const { passes, inFlight, spaceMax, slackBytes, amplificationMax } = OVERWRITES;
  await runClients(passes * items, inFlight, (n) =>
    doc.put({ TableName: TABLE, Item: { ...item(Math.floor(random() * items)), revision: n + 1 } }),
  );
  const live = (await db.describeTable({ TableName: TABLE })).Table.TableSizeBytes;
  await db.close();
  const { peak, stored, written } = storage.counted;
  const amplification = (written - loaded) / (passes * live);
  printTable('Sustained overwrites', [
    [`${counted(items)}, ${megabytes(live)}`, ''],
    ['Stored bytes, peak', `${megabytes(peak)} (${ratio(peak / live)})`],
    ['Stored bytes after close()', `${megabytes(stored)} (${ratio(stored / live)})`],
    ['Write amplification', ratio(amplification)],
  ]);
  const peakMax = spaceMax * live + slackBytes;
  printTarget(peak <= peakMax, `peak: target ${spaceMax}× plus ${megabytes(slackBytes)}, which is ${megabytes(peakMax)}`);
  printTarget(amplification <= amplificationMax, `write amplification: target ${amplificationMax}×`);
}

export async function measureLargePage({ scale, rounds }) {
  const count = scaled(BROWSER.items, scale);
  const operations = Object.keys(BROWSER.burst);
  const targets = Object.fromEntries(operations.map((operation) => [operation, { subject: 'snowglobe', limit: 1 }]));
  console.log(`\nIn Chromium: ${counted(count)}`);
  for (const [storage, name] of Object.entries({ indexeddb: 'IndexedDB', opfs: 'OPFS' })) {
    const plan = { storage, count, rounds, operations, burst: BROWSER.burst };
    const results = await runInChromium('large-page.mjs', plan);
    const peer = Object.keys(results).find((subject) => subject !== 'snowglobe');
    printComparison(`A large table in ${name}`, results, operations, peer, targets);
  }
}

/** Loads a table with a GSI, kills the process, and compares every item in a new one. */
export function measureCapacity(title, { scale }) {
  const items = scaled(CAPACITIES[title].items, scale);
  const target = `${counted(items)} and a GSI are intact after a kill`;
  return inTemporaryFolder((directory) => {
    const plan = { ...CAPACITIES[title], directory, items, isKilled: true };
    let results;
    try {
      results = ['load', 'read', 'getRandomly', 'scan', 'verify'].map((name) => step(name, plan));
    } catch ({ message }) {
      return printTarget(false, `${target}: ${message}`);
    }
    const [loaded, opened, sampled, scanned, verified] = results;
    const row = (name, { cpuMs, wasmBytes, peakBytes }) => [
      name,
      duration(cpuMs * 1000),
      megabytes(wasmBytes),
      megabytes(peakBytes),
    ];
    printTable(title, [
      [`${counted(items)}, ${megabytes(loaded.bytes)}`, 'CPU time', 'WebAssembly memory', 'Peak RSS'],
      row('Load', loaded),
      row(`Open, get and GSI query: ${megabytes(opened.bytesRead)} read`, opened),
      row('A get of a random item', sampled),
      row('Scan the table and the GSI', scanned),
    ]);
    const { inTable, inIndex } = verified;
    printTarget(inTable === items && inIndex === items, `${target}: found ${inTable} and ${inIndex}`);
  });
}
