// Many stored databases under one memory limit. It runs in a process of its own, because wasm memory never shrinks:
// `node --expose-gc bench/tenants.mjs [SCALE]`.

import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { generator } from '../tests/js/support/random.mjs';
import { incompressibleString } from '../tests/support/incompressible.mjs';
import { ID_TABLE } from '../tests/support/storage.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { summary } from './rounds.mjs';

const MB = 2 ** 20;
const TENANTS = Math.max(2, Math.round(500 * Number(process.argv[2] ?? 1)));
const LIMIT_BYTES = 128 * MB;
/** Together 4 MB. */
const ITEM_SIZES = Object.entries({ 200: 500, 2000: 300, 10000: 150, 100000: 13, 350000: 2 }).flatMap(([bytes, count]) =>
  Array(count).fill(Number(bytes)),
);
const ROUNDS = 40;
const REQUESTS_PER_ROUND = 2 * TENANTS;
const CONCURRENCY = 32;
const WRITE_SHARE = 0.2;
const SLOWDOWN_MAX = 1.5;
const { TableName } = ID_TABLE;

const root = mkdtempSync(join(tmpdir(), 'snowglobe-tenants-'));
const random = generator(1);
const failures = [];
const put = (doc, id) => doc.put({ TableName, Item: { id, text: incompressibleString(ITEM_SIZES[id]) } });

try {
  await measure();
} finally {
  rmSync(root, { recursive: true, force: true });
}

async function open(name) {
  const db = await Snowglobe.open({
    storage: { directory: join(root, name) },
    template: ID_TABLE,
    memoryLimitBytes: LIMIT_BYTES,
  });
  return { db, doc: db.documentClient() };
}

function openCopy(number) {
  cpSync(join(root, 'original'), join(root, `${number}`), { recursive: true });
  return open(`${number}`);
}

/** The median over all items in microseconds, and the cache misses, which a median hides. */
async function timeGets({ db, doc }) {
  const { cacheMisses } = await db.storageStats();
  const times = [];
  for (const id of ITEM_SIZES.keys()) {
    const start = performance.now();
    await doc.get({ TableName, Key: { id } });
    times.push(1000 * (performance.now() - start));
  }
  return { time: summary(times).median, misses: (await db.storageStats()).cacheMisses - cacheMisses };
}

/** A tenant's share of the requests is inversely proportional to its rank. Those for tenants that are not open are skipped. */
async function sendRequests(tenants) {
  let left = REQUESTS_PER_ROUND;
  const work = async () => {
    while (left-- > 0) {
      const doc = tenants[Math.floor((TENANTS + 1) ** random.next()) - 1]?.doc;
      if (doc === undefined) continue;
      const id = random.below(ITEM_SIZES.length);
      await (random.next() < WRITE_SHARE ? put(doc, id) : doc.get({ TableName, Key: { id } })).catch((error) =>
        failures.push(error),
      );
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

async function idleUsage({ db }) {
  globalThis.gc();
  await sleep(2_000);
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const files = existsSync('/dev/fd') ? readdirSync('/dev/fd').length : Number.NaN;
  return { js: heapUsed + arrayBuffers, wasm: db.session.module.Engine.liveBytes(), files };
}

/** Interleaves the rounds of several groups of tenants. Returns the figures of each group's first one. */
async function runRounds(groups) {
  const results = groups.map(() => []);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const tenants of groups) await sendRequests(tenants);
    for (const [at, [hot]] of groups.entries()) results[at].push(await timeGets(hot));
  }
  return results
    .map((rounds) => rounds.slice(ROUNDS / 2))
    .map((warm) => [summary(warm.map(({ time }) => time)).median, warm.reduce((sum, { misses }) => sum + misses, 0)]);
}

async function measure() {
  const original = await open('original');
  await Promise.all(ITEM_SIZES.map((_, id) => put(original.doc, id)));
  await original.db.compact();
  await original.db.close();

  const lone = await openCopy('lone');
  // Later databases get another wasm instance, so this one has its memory to itself.
  lone.db.session.module.traps.noteTrap();
  const hot = await openCopy(0);
  const before = await idleUsage(hot);
  const tenants = [hot];
  while (tenants.length < TENANTS) tenants.push(await openCopy(tenants.length));
  const opened = await idleUsage(hot);
  const [[alone, missesAlone], [crowded, misses]] = await runRounds([[lone], tenants]);
  const used = await idleUsage(hot);
  const { memory } = hot.db.session.module;
  await Promise.all([lone, ...tenants].map(({ db }) => db.close()));

  const each = (name, unit) =>
    [opened, used].map((usage) => ((usage[name] - before[name]) / (TENANTS - 1) / unit).toFixed(1)).join('; ');
  printTable('Many databases', [
    [`${TENANTS} directories of 4 MB, limit of ${LIMIT_BYTES / MB} MB`, ''],
    ['Failed requests', `${failures.length} of ${(ROUNDS * REQUESTS_PER_ROUND).toLocaleString('en')}`],
    ['WebAssembly memory', `${(memory.buffer.byteLength / MB).toFixed(0)} MB`],
    ['A get of the hottest tenant: alone; among all', `${duration(alone)}; ${duration(crowded)}`],
    [`Cache misses in ${((ROUNDS / 2) * ITEM_SIZES.length).toLocaleString('en')} such gets`, `${missesAlone}; ${misses}`],
    ['JavaScript memory per idle database: opened; used', `${each('js', 1024)} KB`],
    ['Its WebAssembly memory', `${each('wasm', 1024)} KB`],
    ['Its file descriptors', each('files', 1)],
  ]);
  printTarget(failures.length === 0, `no request fails${failures.length > 0 ? `: ${failures[0]}` : ''}`);
  printTarget(memory.buffer.byteLength <= LIMIT_BYTES, 'wasm memory stays within the limit');
  printTarget(crowded <= SLOWDOWN_MAX * alone, `a hot get: ${ratio(crowded / alone)}, target ${SLOWDOWN_MAX}×`);
}
