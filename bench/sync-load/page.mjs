// Loads a replica on the main thread of a page.

import { openReplica } from '/pkg/dist/sync-browser.js';
import { checkCount, load, template } from './table.mjs';

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export async function run({ count, loadOrder, ...options }) {
  const db = await openReplica({ ...options, template, user: 'ada', auto: false });
  await sleep(0);
  performance.mark('workload:Load');
  await load(db, count, loadOrder);
  await sleep(150);
  performance.mark('workload:Check');
  await checkCount(db, count);
  await db.close();
}
