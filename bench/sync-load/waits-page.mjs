// Watches and writes a partition while a page loads and reloads it, and counts the bytes that reach IndexedDB.

import { openReplica } from '/pkg/dist/sync-browser.js';
import { checkCount, FIRST_ID, subscribe, TableName, template } from './table.mjs';

const SCREEN_ITEMS = 50;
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

/** Resolves once a live query has a screen of the last items. */
function firstScreen(db, { list }) {
  const start = performance.now();
  const query = {
    TableName,
    KeyConditionExpression: '#list = :list',
    ExpressionAttributeNames: { '#list': 'list' },
    ExpressionAttributeValues: { ':list': list },
    ScanIndexForward: false,
    Limit: SCREEN_ITEMS,
  };
  return new Promise((resolve) => {
    db.documentClient().live(query, ({ Items }) => Items.length === SCREEN_ITEMS && resolve(performance.now() - start));
  });
}

async function measureRound(db, Item) {
  const begin = performance.now();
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
  const roundMs = performance.now() - begin;
  await sleep(SETTLE_MS);
  return { waitMs, roundMs, bytes };
}

export async function run({ count, loadOrder, ...options }) {
  const db = await openReplica({ ...options, template, user: 'ada', auto: false });
  const Item = { list: `${count}`, id: `${FIRST_ID}` };
  await subscribe(db, count, loadOrder);
  const [screenMs, load] = await Promise.all([firstScreen(db, Item), measureRound(db, Item)]);
  const rounds = [{ ...load, screenMs }];
  if (!loadOrder) {
    await fetch(new URL('new-epoch', options.url));
    rounds.push(await measureRound(db, Item));
  }
  await checkCount(db, count);
  await db.close();
  return rounds;
}
