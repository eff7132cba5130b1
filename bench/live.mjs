// Live queries: how soon a change is told beside other databases in a page, and what many of them cost in Node.

import { runInChromium } from './chromium.mjs';
import { COLLECTION_SIZE, item } from './documents.mjs';
import { printComparison, printTable, ratio } from './report.mjs';
import { summary } from './rounds.mjs';
import { snowglobeSubject, TABLE } from './snowglobe-subject.mjs';

const OPERATIONS = ['write to handler', '10 writes'];
const QUERIES = 100;
const WRITES = 1_000;

/** @param {{rounds: number}} plan */
export async function measureLive({ rounds }) {
  const plan = { rounds, operations: OPERATIONS, burst: 1 };
  const results = await runInChromium('live-page.mjs', plan);
  if (results !== undefined) printComparison('Live queries over IndexedDB', results, OPERATIONS, 'snowglobe');
  await many(rounds);
}

/** A hundred live queries of a hundred items each, in memory, while a thousand writes pass; and the same writes without them. */
async function many(rounds) {
  const { Snowglobe } = await import('../target/js/entries/node.js');
  const { engineModule } = await import('../target/js/database/engine/engine.js');
  const { memory } = await engineModule();
  const { db, close } = await snowglobeSubject(Snowglobe, QUERIES * COLLECTION_SIZE);
  const doc = db.documentClient();
  let revision = 0;
  const writes = async () => {
    const began = performance.now();
    for (let n = 0; n < WRITES; n += 1) {
      revision += 1;
      const place = ((n % QUERIES) * COLLECTION_SIZE + n / QUERIES) | 0;
      await doc.put({ TableName: TABLE, Item: { ...item(place), revision } });
    }
    return performance.now() - began;
  };
  const heapBytes = () => {
    globalThis.gc?.();
    return process.memoryUsage().heapUsed;
  };

  let told = 0;
  const open = () =>
    Array.from({ length: QUERIES }, (_, query) =>
      doc.live(
        {
          TableName: TABLE,
          KeyConditionExpression: 'pk = :pk',
          ExpressionAttributeValues: { ':pk': item(query * COLLECTION_SIZE).pk },
        },
        () => {
          told += 1;
        },
      ),
    );
  const times = { with: [], without: [] };
  const bytes = { heap: [], module: [] };
  await writes();
  for (let round = 0; round < rounds; round += 1) {
    times.without.push(await writes());
    const before = [heapBytes(), memory.buffer.byteLength];
    const stops = open();
    await new Promise((resolve) => setTimeout(resolve));
    told = 0;
    times.with.push(await writes());
    await new Promise((resolve) => setTimeout(resolve));
    if (told !== WRITES) throw new Error(`${WRITES} writes were told ${told} times`);
    bytes.heap.push(heapBytes() - before[0]);
    bytes.module.push(memory.buffer.byteLength - before[1]);
    for (const stop of stops.splice(0)) stop();
    // The next round counts what this one has left, until the last news are handed on.
    await new Promise((resolve) => setTimeout(resolve));
  }
  const [alone, live] = [times.without, times.with].map(summary);
  const megabytes = (value) => `${(value / 1e6).toFixed(1)} MB`;
  printTable('Live queries in memory', [
    [`With ${QUERIES} live queries of 100 items`, ''],
    ['Time of a write, relative to no live queries', ratio(live.median / alone.median)],
    ['JavaScript heap', megabytes(summary(bytes.heap).median)],
    ['Growth of WebAssembly memory', megabytes(Math.max(...bytes.module))],
  ]);
  await close();
}
