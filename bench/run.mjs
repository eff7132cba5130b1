// `npm run bench`: one run, one machine, everything interleaved. Prints the tables and, for each target, whether it was reached.
// `--quick` runs fewer rounds; `--only in-process,http,chromium,console,stored,live,memory,cold,first,vectors,tables` chooses sections.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { runInChromium } from './chromium.mjs';
import { measureConsole } from './console.mjs';
import { item } from './documents.mjs';
import { measureFirst } from './first.mjs';
import { floorSubject } from './floor.mjs';
import { openHttpSubjects } from './http.mjs';
import { measureLive } from './live.mjs';
import { openPeers } from './peers.mjs';
import { measure, printTable, summary } from './rounds.mjs';
import { snowglobeSubject, TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';
import { measureStored } from './stored.mjs';
import { measureTransfers } from './transfers.mjs';
import { measureVectors } from './vectors.mjs';

const OPERATIONS = ['put', 'get', 'query 20', 'batch write 25', 'update'];
const BURST = { put: 400, get: 400, 'query 20': 40, 'batch write 25': 40, update: 400 };
const HTTP_BURST = { put: 20, get: 20, 'query 20': 10, 'batch write 25': 5, update: 20 };
const TARGETS = {
  put: { subject: 'snowglobe', limit: 1 },
  get: { subject: 'snowglobe', limit: 0.6 },
  'query 20': { subject: 'snowglobe', limit: 0.5 },
  'batch write 25': { subject: 'snowglobe', limit: 1 },
  update: { subject: 'snowglobe', limit: 1.5 },
};
const HTTP_TARGETS = Object.fromEntries(
  OPERATIONS.map((operation) => [operation, { subject: 'snowglobe serve', limit: 1.15 }]),
);
const TRANSACTION = 'transaction 10';
const TRANSACTION_PUTS_MAX = 15;
const MEMORY_ITEMS = 100_000;
const MEMORY_BYTES_MAX = 700;
const GROWTH_MAX = 1.5;
const COLD_MS_MAX = 30;
const CONSOLE_SCRIPT_MS_MAX = 4;
const CONSOLE_FRAME_MS_MAX = 32;
const VECTORS = 100_000;
const VECTORS_QUICK = 10_000;
const DIMENSIONS = 384;

const { values: options } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    only: { type: 'string', default: 'in-process,chromium,console,stored,live,memory,vectors,tables,cold,first,http' },
    items: { type: 'string', default: '1000' },
  },
});
const sections = new Set(options.only.split(','));
const rounds = options.quick ? 8 : 40;
const count = Number(options.items);
const { MemoryStorage, Snowglobe } = await import('snowglobe');
const cli = fileURLToPath(new URL('../pkg/dist/cli.js', import.meta.url));

console.log(`Node ${process.version}, ${count} items of about 400 bytes, ${rounds} rounds; microseconds a call: median (best)`);
if (sections.has('in-process')) await inProcess();
if (sections.has('chromium')) await inChromium();
if (sections.has('console')) await inConsole();
if (sections.has('stored')) await measureStored({ rounds, count, items: options.quick ? 10_000 : 100_000 });
if (sections.has('live')) await measureLive({ rounds });
if (sections.has('memory')) await memory();
if (sections.has('vectors')) await searches();
if (sections.has('tables')) await wholeTables();
if (sections.has('cold')) cold();
if (sections.has('first')) first();
if (sections.has('http')) await overHttp();

async function inProcess() {
  const subjects = [floorSubject(count), await snowglobeSubject(Snowglobe, count), ...(await openPeers(count))];
  const operations = [...OPERATIONS, TRANSACTION];
  const results = await measure(subjects, operations, { rounds, burst: { ...BURST, [TRANSACTION]: 40 } });
  printTable('In process, in Node', results, operations, subjects[0].name, TARGETS);
  const puts = results.snowglobe[TRANSACTION].median / results.snowglobe.put.median;
  const verdict = puts <= TRANSACTION_PUTS_MAX ? 'reached' : 'MISSED ';
  console.log(`  ${verdict}  ${TRANSACTION}: ${puts.toFixed(1)} puts, target ${TRANSACTION_PUTS_MAX}`);
  for (const subject of subjects) await subject.close();
}

async function inChromium() {
  const results = await runInChromium('page.mjs', { rounds, count, operations: OPERATIONS, burst: BURST });
  if (results !== undefined) printTable('In process, in Chromium', results, OPERATIONS, Object.keys(results)[0], TARGETS);
}

async function inConsole() {
  const results = await measureConsole({ seconds: options.quick ? 5 : 20 });
  if (results === undefined) return;
  const { region, grid } = results;
  const verdict = (value, limit) => `${value <= limit ? 'reached' : 'MISSED '}  target ${limit} ms`;
  console.log('\nThe console in Chromium, milliseconds that its main thread works');
  console.log(`  a frame of the region, 12 partitions: script  ${region.scriptMs.toFixed(1)}`);
  console.log(`  ${verdict(region.scriptMs, CONSOLE_SCRIPT_MS_MAX)}, at ${region.framesPerSecond.toFixed(0)} frames a second`);
  console.log(`  a step through 10,000 items: median (longest)  ${grid.stepMs.toFixed(1)} (${grid.longestStepMs.toFixed(1)})`);
  console.log(
    `  ${verdict(grid.longestStepMs, CONSOLE_FRAME_MS_MAX)}; the longest frame came after ${grid.longestFrameMs.toFixed(0)}`,
  );
}

/**
 * Memory and gets of a large table, beside gets of a small one. On the modules that the package is bundled from, for they show the
 * wasm memory, which all databases of one instance share.
 */
async function memory() {
  const { Snowglobe } = await import('../target/js/entries/node.js');
  const { engineModule } = await import('../target/js/engine/engine.js');
  const memoryBytes = async () => (await engineModule()).memory.buffer.byteLength;
  const small = await snowglobeSubject(Snowglobe, 1_000, { name: '1,000 items' });
  const before = await memoryBytes();
  const large = await snowglobeSubject(Snowglobe, MEMORY_ITEMS, { name: '100,000 items' });
  const bytes = ((await memoryBytes()) - before) / MEMORY_ITEMS;
  const results = await measure([small, large], ['get', 'put', 'query 20'], { rounds, burst: BURST });
  printTable('The same calls with more items', results, ['get', 'put', 'query 20'], small.name, {
    get: { subject: large.name, limit: GROWTH_MAX },
  });
  const verdict = bytes <= MEMORY_BYTES_MAX ? 'reached' : 'MISSED ';
  console.log(
    `  ${verdict}  memory: ${bytes.toFixed(0)} bytes of wasm memory an item, three replicas, target ${MEMORY_BYTES_MAX}`,
  );
  await small.close();
  await large.close();
}

/** Exact searches of a large vector index. */
async function searches() {
  const many = options.quick ? VECTORS_QUICK : VECTORS;
  const { search, floor, putMicroseconds } = await measureVectors(Snowglobe, {
    count: many,
    dimensions: DIMENSIONS,
    rounds: Math.min(rounds, 20),
  });
  console.log(`\nSearchVectors, cosine, ${many} vectors of ${DIMENSIONS} dimensions, milliseconds: median (best)`);
  console.log(`  snowglobe, exact          ${search.median.toFixed(1)} (${search.best.toFixed(1)})`);
  console.log(`  scores in JavaScript only ${floor.median.toFixed(1)} (${floor.best.toFixed(1)})`);
  console.log(`  a put of such an item     ${(putMicroseconds / 1000).toFixed(3)}`);
}

/** Backups, restores, exports and imports. */
async function wholeTables() {
  const items = options.quick ? 10_000 : 100_000;
  const plan = { rounds: options.quick ? 2 : 5, items, cli };
  const results = await measureTransfers({ Snowglobe, MemoryStorage }, plan);
  const own = results.snowglobe;
  console.log(`\nA table of ${items} items, milliseconds: median (best)`);
  for (const what of ['backup', 'restore', 'export', 'import']) {
    const [median, best] = [own[what].median, own[what].best].map((each) => ((each * items) / 1000).toFixed(1));
    console.log(`  ${what.padEnd(8)} ${median} (${best})`);
  }
  console.log('Items a second: median (best), and the time for an item beside that of ImportTable');
  const rows = [['snowglobe, export', own.export], ...Object.entries(results).map(([name, told]) => [name, told.import])];
  for (const [name, { median, best }] of rows) {
    const [usual, most] = [median, best].map((each) => Math.round(1e6 / each).toLocaleString('en'));
    console.log(`  ${name.padEnd(18)} ${usual} (${most})  ${(median / own.import.median).toFixed(2)}x`);
  }
}

/** A new process each time: import, open, create a table, first acknowledged put. */
function cold() {
  const program = `
    const marks = [];
    const mark = () => marks.push([performance.now(), process.cpuUsage()]);
    mark();
    const { Snowglobe } = await import('snowglobe');
    mark();
    const db = await Snowglobe.open({ storage: 'memory' });
    await db.createTable(${JSON.stringify(TABLE_DEFINITION)});
    await db.documentClient().put({ TableName: '${TABLE}', Item: ${JSON.stringify(item(1))} });
    mark();
    const spans = marks.slice(1).map(([time, { user, system }], n) => {
      const [began, before] = marks[n];
      return [time - began, (user + system - before.user - before.system) / 1000];
    });
    console.log(JSON.stringify(spans));
    process.exit(0);`;
  const runs = Array.from({ length: options.quick ? 5 : 25 }, () => {
    const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
      cwd: fileURLToPath(new URL('.', import.meta.url)),
      encoding: 'utf8',
    });
    return JSON.parse(stdout);
  });
  const figures = (part, what) => summary(runs.map((run) => run[part][what]));
  console.log('\nCold start in a new Node process, milliseconds; of processor time: median (best)');
  for (const [part, title] of ['import', 'open to first put'].entries()) {
    const cells = [figures(part, 0), figures(part, 1)].map(({ median, best }) => `${median.toFixed(1)} (${best.toFixed(1)})`);
    console.log(`  ${title.padEnd(18)}${cells.map((cell) => cell.padEnd(16)).join('')}`);
  }
  console.log(`  ${figures(1, 0).median < COLD_MS_MAX ? 'reached' : 'MISSED '}  target below ${COLD_MS_MAX} ms`);
}

/** The first calls of a process, and files of tests. */
function first() {
  const { calls, ...tests } = measureFirst({ rounds: options.quick ? 3 : 9 });
  const titles = { fork: 'snowglobe, a copy for each test', sdk: 'snowglobe, AWS SDK', dynalite: 'dynalite, AWS SDK' };
  const { median, best } = calls.busy;
  console.log('\nThe first 1,000 calls of a process, microseconds of processor time for each: median (best)');
  console.log(`  snowglobe         ${(median * 1000).toFixed(0)} (${(best * 1000).toFixed(0)})`);
  console.log(
    'A file of 60 tests with 24 calls each: seconds from the start of its process to the end; processor time: median (best)',
  );
  for (const [way, { seconds, busy }] of Object.entries(tests)) {
    const cells = [seconds, busy].map(({ median, best }) => `${median.toFixed(2)} (${best.toFixed(2)})`.padEnd(16));
    console.log(`  ${titles[way].padEnd(32)} ${cells.join('')} ${(busy.median / tests.fork.busy.median).toFixed(1)}x`);
  }
}

async function overHttp() {
  const subjects = await openHttpSubjects({ cli }, count);
  // A server's first thousand requests are slower, and each takes a moment: more rounds than elsewhere, and the first of them do not count.
  const results = await measure(subjects, OPERATIONS, { rounds: 3 * rounds, warmUp: rounds, burst: HTTP_BURST });
  printTable('Over HTTP, with the AWS SDK', results, OPERATIONS, 'stub (canned bodies)', HTTP_TARGETS);
  for (const subject of subjects) await subject.close();
  // Sockets that the SDK keeps alive are no reason to stay.
  process.exit(0);
}
