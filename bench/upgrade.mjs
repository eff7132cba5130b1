// The time of an upgrade that rewrites ten times the cache: `node bench/upgrade.mjs CHECKOUT...`. Each built checkout upgrades a copy of
// the directory that the first has filled, in a process of its own.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { incompressibleString } from '../tests/support/incompressible.mjs';

const [ITEMS, ITEM_BYTES, CACHE_BYTES, PAGE_ITEMS, ROUNDS] = [42_000, 1_000, 4 << 20, 100, 5];
const TableName = 'Prices';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
};

async function fill(open) {
  const db = await open({ version: 1 });
  const doc = db.documentClient();
  const put = (id) => doc.put({ TableName, Item: { id, price: 5, text: incompressibleString(ITEM_BYTES, id) } });
  for (let at = 0; at < ITEMS; at += PAGE_ITEMS) await Promise.all(Array.from({ length: PAGE_ITEMS }, (_, n) => put(at + n)));
  await db.compact();
  await db.close();
}

async function upgrade(db) {
  const doc = db.documentClient();
  let ExclusiveStartKey;
  do {
    const page = await doc.scan({ TableName, Limit: PAGE_ITEMS, ConsistentRead: true, ExclusiveStartKey });
    await Promise.all(page.Items.map((item) => doc.put({ TableName, Item: { ...item, price: 100 * item.price } })));
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
}

async function measure(open) {
  const start = performance.now();
  await (await open({ version: 2, upgrade })).close();
  console.log(JSON.stringify({ ms: performance.now() - start, megabytes: process.resourceUsage().maxRSS / 1e3 }));
}

function compare(checkouts) {
  const root = mkdtempSync(join(tmpdir(), 'snowglobe-upgrade-'));
  const [filled, copy] = [join(root, 'filled'), join(root, 'copy')];
  const run = (...args) => execFileSync(process.execPath, [import.meta.filename, ...args], { encoding: 'utf8' });
  const results = checkouts.map(() => []);
  try {
    run('--fill', checkouts[0], filled);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [at, checkout] of checkouts.entries()) {
        cpSync(filled, copy, { recursive: true });
        results[at].push(JSON.parse(run('--measure', checkout, copy)));
        rmSync(copy, { recursive: true });
      }
    }
  } finally {
    rmSync(root, { recursive: true });
  }
  const median = (at, name) => Math.round(results[at].map((own) => own[name]).sort((a, b) => a - b)[ROUNDS >> 1]);
  for (const [at, checkout] of checkouts.entries()) {
    console.log(`${checkout}: ${median(at, 'ms')} ms, ${median(at, 'megabytes')} MB of memory`);
  }
}

const [mode, checkout, directory] = process.argv.slice(2);
const task = { '--fill': fill, '--measure': measure }[mode];
if (task === undefined) compare(process.argv.slice(2));
else {
  const { Snowglobe } = await import(pathToFileURL(resolve(checkout, 'pkg/dist/entries/node.js')));
  await task((options) => Snowglobe.open({ storage: { directory }, template, cacheBytes: CACHE_BYTES, ...options }));
}
