// Writes to a partition while a page loads and reloads it, and counts the bytes that reach IndexedDB.

import { openReplica } from '/pkg/dist/sync-browser.js';
import { checkCount, FIRST_ID, subscribe, TableName, template } from './table.mjs';

const WRITE_INTERVAL_MS = 100;
/** For the checkpoint that follows a load. */
const SETTLE_MS = 1000;

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let bytes = 0;
for (const method of ['put', 'add']) {
  const original = IDBObjectStore.prototype[method];
  IDBObjectStore.prototype[method] = function (value, key) {
    bytes += value.length;
    return original.call(this, value, key);
  };
}

async function measureRound(db, Item) {
  let [waitMs, isDone] = [0, false];
  async function write() {
    for (; !isDone; await sleep(WRITE_INTERVAL_MS)) {
      const start = performance.now();
      await db.documentClient().put({ TableName, Item });
      waitMs = Math.max(waitMs, performance.now() - start);
    }
  }
  bytes = 0;
  await Promise.all([write(), db.sync.now().finally(() => (isDone = true))]);
  await sleep(SETTLE_MS);
  return { waitMs, bytes };
}

export async function run({ count, ...options }) {
  const db = await openReplica({ ...options, template, user: 'ada', auto: false });
  const Item = { list: `${count}`, id: `${FIRST_ID}` };
  await subscribe(db, count);
  const load = await measureRound(db, Item);
  await fetch(new URL('new-epoch', options.url));
  const reload = await measureRound(db, Item);
  await checkCount(db, count);
  await db.close();
  return [load, reload];
}
