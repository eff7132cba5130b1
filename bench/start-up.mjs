// The time from the import to the first write, beside other databases: in a new Node process, and in a new browser.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';
import { transformSync } from 'esbuild';
import { runInChromium } from './chromium.mjs';
import { item } from './documents.mjs';
import { duration, printTable, printTarget, ratio, timeCells } from './report.mjs';
import { summary } from './rounds.mjs';
import { TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';
import { SUBJECTS } from './start-up-page.mjs';

const RATIO_MAX = 1.3;
const BASELINE = 'better-sqlite3';

const snowglobe = (entry) => `
  const { Snowglobe } = await import('${entry}');
  const db = await Snowglobe.open({ storage: 'memory' });
  await db.createTable(${JSON.stringify(TABLE_DEFINITION)});
  await db.documentClient().put({ TableName: '${TABLE}', Item });`;

const PROGRAMS = {
  [BASELINE]: `
    const { default: Database } = await import('better-sqlite3');
    const db = new Database(':memory:');
    db.exec('CREATE TABLE orders (pk text, sk text, item text, PRIMARY KEY (pk, sk))');
    db.prepare('INSERT INTO orders VALUES (?, ?, ?)').run(Item.pk, Item.sk, JSON.stringify(Item));`,
  'snowglobe/core': snowglobe('snowglobe/core'),
  snowglobe: snowglobe('snowglobe'),
  'snowglobe, with a template': `
    const { Snowglobe } = await import('snowglobe');
    const db = await Snowglobe.open({ storage: 'memory', template: ${JSON.stringify(TABLE_DEFINITION)} });
    await db.documentClient().put({ TableName: '${TABLE}', Item });`,
};

/** Interleaved rounds. Returns the results of `measure` for each name. */
async function inRounds(names, rounds, measure) {
  const results = Object.fromEntries(names.map((name) => [name, []]));
  for (let round = 0; round < rounds; round += 1) for (const name of names) results[name].push(await measure(name));
  return results;
}

function inNewProcess(name) {
  const program = `
    const Item = ${JSON.stringify(item(1))};
    const [began, before] = [performance.now(), process.cpuUsage()];
    ${PROGRAMS[name]}
    const [ms, { user, system }] = [performance.now() - began, process.cpuUsage(before)];
    console.log(JSON.stringify({ ms, cpu: user + system }));
    process.exit(0);`;
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: import.meta.dirname }));
}

async function inNode(rounds) {
  const results = await inRounds(Object.keys(PROGRAMS), rounds, inNewProcess);
  const figure = (name, field) => summary(results[name].map((result) => result[field]));
  const times = (name) => figure(name, 'ms').median / figure(BASELINE, 'ms').median;
  printTable('Import to first put, in Node', [
    ['', 'Median', 'Best', 'Ratio', 'CPU time, median'],
    ...Object.keys(results).map((name) => [
      name,
      ...timeCells(figure(name, 'ms'), 1000),
      ratio(times(name)),
      duration(figure(name, 'cpu').median),
    ]),
  ]);
  printTarget(times('snowglobe/core') <= RATIO_MAX, `snowglobe/core: target ${RATIO_MAX}× ${BASELINE}`);
}

/** The size of a file with Brotli, minified if it is a script. At the highest level, PGlite's files would take minutes. */
function downloadBytes(path) {
  const bytes = readFileSync(new URL(`..${path}`, import.meta.url));
  const params = { [constants.BROTLI_PARAM_QUALITY]: bytes.length > 4e6 ? 9 : 11 };
  return brotliCompressSync(/\.m?js$/.test(path) ? transformSync(bytes, { minify: true }).code : bytes, { params }).length;
}

async function inBrowser(rounds) {
  const results = await inRounds(Object.keys(SUBJECTS), rounds, (subject) => runInChromium('start-up-page.mjs', { subject }));
  if (Object.values(results).flat().includes(undefined)) return;
  printTable('Import to first put, in Chromium', [
    ['', 'Median', 'Best', 'Download'],
    ...Object.entries(results).map(([name, runs]) => {
      const bytes = runs[0].paths.reduce((sum, path) => sum + downloadBytes(path), 0);
      return [
        name,
        ...timeCells(summary(runs.map(({ ms }) => ms)), 1000),
        `${Math.round(bytes / 1000).toLocaleString('en')} KB`,
      ];
    }),
  ]);
}

export async function measureStartUp({ isQuick }) {
  await inNode(isQuick ? 5 : 25);
  await inBrowser(isQuick ? 1 : 5);
}
