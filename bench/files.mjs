// `snowglobe import` and `snowglobe export` on a directory, beside a script with `node:sqlite`. Each figure is the CPU time of a whole process.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { summary } from './rounds.mjs';

const ROWS = 200_000;
const TABLE = {
  TableName: 'Orders',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const TARGET = 4;
const REPORT_CPU = `import { writeSync } from 'node:fs'; process.on('exit', () => writeSync(3, JSON.stringify(process.cpuUsage())));`;

function order(n) {
  const customer = (n * 7_919) % 50_000;
  const day = new Date(Date.UTC(2024, 0, 1 + (n % 700))).toISOString().slice(0, 10);
  const note = n % 4 === 0 ? `Fragile, leave at door ${n % 90}` : `Deliver to gate ${n % 90}`;
  const id = `order-${String(n).padStart(7, '0')}`;
  const price = ((n * 37) % 100_000) / 100;
  return { id, customer: `Customer ${customer}`, email: `c${customer}@example.com`, day, quantity: 1 + (n % 20), price, note };
}

/** Its keys are random, like UUIDs. Ascending ones are the best case for SQLite's B-tree. */
function nestedOrder(n) {
  const { id: number, customer, email, quantity, price, ...rest } = order(n);
  const lines = Array.from({ length: 1 + (n % 3) }, (_, line) => ({ sku: `sku-${(n + line) % 999}`, quantity, price }));
  return { id: hash('md5', number), customer: { name: customer, email, isNew: n % 7 === 0 }, lines, ...rest };
}

const csvLine = (cells) => cells.map((cell) => (String(cell).includes(',') ? `"${cell}"` : cell)).join(',');
const linesOf = (make) => Array.from({ length: ROWS }, (_, n) => `${make(n)}\n`).join('');
const FILES = {
  'flat.jsonl': () => linesOf((n) => JSON.stringify(order(n))),
  'nested.jsonl': () => linesOf((n) => JSON.stringify(nestedOrder(n))),
  'flat.csv': () => `${csvLine(Object.keys(order(0)))}\n${linesOf((n) => csvLine(Object.values(order(n))))}`,
};

/** Runs a script, and returns its CPU time in microseconds; undefined if a package that it needs is not installed. */
function cpuTime(args, expected = /^/) {
  const { status, output } = spawnSync(process.execPath, ['--import', `data:text/javascript,${REPORT_CPU}`, ...args], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  const [, stdout, stderr, usage] = output;
  if (/ERR_MODULE_NOT_FOUND/.test(stderr)) return undefined;
  assert.equal(status, 0, stderr);
  assert.match(stdout, expected);
  const { user, system } = JSON.parse(usage);
  return user + system;
}

async function round(folder, file, cli) {
  const directory = mkdtempSync(join(folder, 'round-'));
  const db = await Snowglobe.open({ storage: { directory } });
  await db.createTable(TABLE);
  await db.close();
  const all = new RegExp(`ported ${ROWS.toLocaleString('en')} items`);
  const command = (...args) => cpuTime([cli, ...args, '--table', TABLE.TableName, '--data', directory], all);
  return {
    'node:sqlite': cpuTime([fileURLToPath(new URL('files-sqlite.mjs', import.meta.url)), file, `${directory}.db`]),
    import: command('import', file),
    export: command('export', '--out', join(folder, `out${extname(file)}`)),
  };
}

export async function measureFiles({ rounds, cli }) {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-bench-'));
  const medians = new Map();
  try {
    for (const [name, content] of Object.entries(FILES)) {
      writeFileSync(join(folder, name), content());
      const results = [];
      for (let done = 0; done < rounds; done += 1) results.push(await round(folder, join(folder, name), cli));
      const median = (subject) => results[0][subject] && summary(results.map((result) => result[subject])).median;
      medians.set(name, ['node:sqlite', 'import', 'export'].map(median));
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
  printTable('Files', [
    [`${ROWS.toLocaleString('en')} rows, median CPU time`, 'Import: node:sqlite', 'Import', 'Export'],
    ...[...medians].map(([name, times]) => [name, ...times.map((time) => (time === undefined ? '' : duration(time)))]),
  ]);
  for (const [name, [baseline, imported, exported]] of medians) {
    if (baseline === undefined) console.log(`  skipped for ${name}: csv-parse is not installed`);
    else {
      const factor = imported / baseline;
      printTarget(factor <= TARGET, `the import of ${name} takes ${ratio(factor)} the time of node:sqlite, target ${TARGET}×`);
    }
    printTarget(exported <= imported, `its export takes ${ratio(exported / imported)} the time of the import, target 1×`);
  }
}
