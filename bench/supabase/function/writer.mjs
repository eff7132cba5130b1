// A Node process without limits. It loads a data set or overwrites a part of it, and prints its CPU time in milliseconds.

import postgres from 'postgres';
import { openApp } from './app.mjs';
import { countOf, loadBatches, overwriteBatches } from './data.mjs';

const PROGRESS_MB = 50;
const { url, isLoad, ...plan } = JSON.parse(process.env.SETTINGS);
const sql = postgres(url, { prepare: false, max: 1 });
const app = await openApp(plan.dataSet, sql);
let [written, reportedMb] = [0, 0];
for (const batch of isLoad ? loadBatches(plan) : overwriteBatches(plan)) {
  await Promise.all(batch.map(app.put));
  written += batch.length;
  if (written < countOf(plan.dataSet, reportedMb + PROGRESS_MB)) continue;
  reportedMb += PROGRESS_MB;
  console.error(`    ${reportedMb} MB written`);
}
if (isLoad) await app.db.compact();
await app.db.close();
await sql.end();
const { user, system } = process.cpuUsage();
console.log(`${(user + system) / 1000}`);
