// One restore of restore-latency.mjs. It has a process of its own, so that the peak of memory is the restore's.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { deserialize } from 'node:v8';
import { TABLE } from './snowglobe-subject.mjs';

const [entry, file, latencyMs] = process.argv.slice(2);
const { Snowglobe } = await import(entry);
const values = deserialize(readFileSync(file));
let [calls, peakBytes] = [0, 0];

async function delayed(result) {
  calls += 1;
  peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
  return sleep(Number(latencyMs), result);
}

const rejectWrite = () => Promise.reject(new Error('The bucket is read-only'));
const archive = {
  supportsGetRange: true,
  get: (key) => delayed(values.get(key)?.slice()),
  getRange: (key, offset, length) => delayed(values.get(key)?.slice(offset, offset + length)),
  list: (prefix) => delayed([...values.keys()].filter((key) => key.startsWith(prefix))),
  put: rejectWrite,
  create: rejectWrite,
  delete: rejectWrite,
  batch: rejectWrite,
};

const start = performance.now();
const db = await Snowglobe.restore({ archive }, { storage: 'memory' });
const elapsedMs = performance.now() - start;
const { Count: items } = await db.scan({ TableName: TABLE, Select: 'COUNT' });
await db.close();
console.log(JSON.stringify({ elapsedMs, calls, peakBytes, items }));
