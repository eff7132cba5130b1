// Large loads of a replica. This process is the server, so its CPU time and memory do not count.

import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { runInChromium } from '../chromium.mjs';
import { longestTasksOf, STORAGE_TITLES } from '../long-tasks.mjs';
import { duration, printTable, printTarget, ratio } from '../report.mjs';
import { FIRST_ID, TableName, template } from './table.mjs';

const SMALL = 20_000;
const LARGE = 200_000;
const IN_PAGE = 30_000;
const MEMORY_LIMIT_BYTES = 96_000_000;
const GROWTH_MAX = 1.5;
const REPEATED_BYTES_MAX = 2_000_000;
const TASK_MS_MAX = 100;
const ITEM_BYTES = 1000;
/** Bytes written for each byte of data. */
const AMPLIFICATION_MAX = { load: 9, reload: 12 };
/** With `loadOrder`: shares of an ordinary first load, and the bytes written. */
const ORDERED_MAX = { screenMs: 0.05, waitMs: 0.1, roundMs: 0.65, bytes: 125e6 };
const TIME_TITLES = { screenMs: 'Time until the first 50 items', waitMs: 'Longest wait of a write', roundMs: 'The whole load' };

const WORDS = Array.from({ length: 20_000 }, (_, at) => ((at * at) % 4_999).toString(36)).join(' ');
const items = (count) => `${count.toLocaleString('en')} items`;
const megabytes = (bytes) => `${(bytes / 1e6).toFixed(1)} MB`;

/** `site.bytes` counts the responses, and `site.onResponse` is called after each. */
async function startSite(counts) {
  const db = await Snowglobe.open({ storage: 'memory', template: [...template, syncTable] });
  const doc = db.documentClient();
  for (const count of counts)
    for (let n = 0; n < count; n++) {
      const Item = { list: `${count}`, id: `${FIRST_ID + n}`, body: WORDS.substr((n * 997) % 60_000, 977) };
      await doc.put({ TableName, Item });
    }
  const withNewEpoch = () => createSyncServer({ db, template, authorize: () => 'write', epoch: randomUUID() });
  let sync = withNewEpoch();
  const http = createServer(async (request, response) => {
    if (request.url === '/new-epoch') sync = withNewEpoch();
    const body = request.method === 'POST' ? await sync.handle(await text(request), { id: 'ada' }) : '';
    site.bytes += Buffer.byteLength(body);
    response.writeHead(200, { 'access-control-allow-origin': '*', 'access-control-allow-headers': '*' });
    response.end(body, site.onResponse);
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const site = {
    url: `http://127.0.0.1:${http.address().port}/`,
    bytes: 0,
    close() {
      http.close().closeAllConnections();
      return db.close();
    },
  };
  return site;
}

/** With `killAfterBytes`, a first process is killed while it receives a response, and a second one continues. */
async function loadDirectory(site, count, killAfterBytes) {
  const directory = mkdtempSync(join(tmpdir(), 'snowglobe-bench-'));
  const plan = { count, url: site.url, storage: { directory }, memoryLimitBytes: MEMORY_LIMIT_BYTES };
  const start = () => fork(new URL('client.mjs', import.meta.url), [JSON.stringify(plan)]);
  site.bytes = 0;
  try {
    if (killAfterBytes) {
      const killed = start();
      site.onResponse = () => site.bytes >= killAfterBytes && killed.kill('SIGKILL');
      await once(killed, 'close');
      site.onResponse = undefined;
    }
    let cpu;
    const [code] = await once(
      start().on('message', (message) => (cpu = message)),
      'close',
    );
    if (code !== 0) throw new Error(`Loading ${items(count)} has failed`);
    return { count, cpu, bytes: site.bytes };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function inDirectory(site, largeCount) {
  const [small, large] = [await loadDirectory(site, SMALL), await loadDirectory(site, largeCount)];
  const interrupted = await loadDirectory(site, SMALL, small.bytes / 2);
  const growth = large.cpu / large.count / (small.cpu / small.count);
  printTable('Loading a replica', [
    ['Items of 1 KB', 'CPU time', 'Per item', 'Transferred'],
    ...[small, large].map(({ count, cpu, bytes }) => [items(count), duration(cpu), duration(cpu / count), megabytes(bytes)]),
    [`${items(SMALL)}, killed halfway`, '', '', megabytes(interrupted.bytes)],
  ]);
  printTarget(growth <= GROWTH_MAX, `CPU time per item: ${ratio(growth)} that of ${items(SMALL)}, target ${GROWTH_MAX}×`);
  const repeated = interrupted.bytes - small.bytes;
  printTarget(
    repeated <= REPEATED_BYTES_MAX,
    `an interruption repeats ${megabytes(repeated)}, target ${megabytes(REPEATED_BYTES_MAX)}`,
  );
}

async function inChromium({ url }) {
  const longest = new Map([
    [undefined, []],
    ['descending', []],
  ]);
  for (const [loadOrder, row] of longest) {
    for (const storage of Object.keys(STORAGE_TITLES)) {
      const tasks = await longestTasksOf('sync-load/page.mjs', { count: IN_PAGE, url, storage, loadOrder });
      if (tasks === undefined) return;
      row.push(tasks.get('Load'));
    }
  }
  printTable('Loading a replica in a page', [
    [`${items(IN_PAGE)} of 1 KB`, ...Object.values(STORAGE_TITLES)],
    ...[...longest].map(([order, row]) => [
      `Longest task${order ? ' with loadOrder' : ''}`,
      ...row.map((ms) => `${ms.toFixed(0)} ms`),
    ]),
  ]);
  printTarget(Math.max(...[...longest.values()].flat()) <= TASK_MS_MAX, `longest task: target ${TASK_MS_MAX} ms`);
}

async function withWrites({ url }) {
  const run = (loadOrder) =>
    runInChromium('sync-load/waits-page.mjs', { count: IN_PAGE, url, storage: 'indexeddb', loadOrder });
  const rounds = await run();
  if (rounds === undefined) return;
  const [ordered] = await run('descending');
  rounds.push(ordered);
  printTable('Writing while a page loads', [
    [`${items(IN_PAGE)} of 1 KB`, 'First load', 'Reload', 'With loadOrder'],
    ...Object.entries(TIME_TITLES).map(([name, title]) => [
      title,
      ...rounds.map((round) => (name in round ? duration(1000 * round[name]) : '')),
    ]),
    ['Written to IndexedDB', ...rounds.map(({ bytes }) => megabytes(bytes))],
  ]);
  for (const [at, [name, max]] of Object.entries(AMPLIFICATION_MAX).entries()) {
    const factor = rounds[at].bytes / (IN_PAGE * ITEM_BYTES);
    printTarget(factor <= max, `a ${name} writes ${ratio(factor)} its data, target ${max}×`);
  }
  for (const [name, title] of Object.entries(TIME_TITLES)) {
    const [share, max] = [ordered[name] / rounds[0][name], ORDERED_MAX[name]];
    printTarget(share <= max, `${title}, with loadOrder: ${ratio(share)}, target ${max}×`);
  }
  printTarget(ordered.bytes <= ORDERED_MAX.bytes, `written with loadOrder: target ${megabytes(ORDERED_MAX.bytes)}`);
}

export async function measureSyncLoad({ isQuick, subjects = ['directory', 'chromium', 'writes'] }) {
  const large = isQuick ? 2 * SMALL : LARGE;
  for (const [subject, counts, measure] of [
    ['directory', [SMALL, large], inDirectory],
    ['chromium', [IN_PAGE], inChromium],
    ['writes', [IN_PAGE], withWrites],
  ]) {
    if (!subjects.includes(subject)) continue;
    const site = await startSite(counts);
    await measure(site, large).finally(site.close);
  }
}
