// Live queries: how soon a change is told beside other databases in a page, and what many of them cost in Node.

import { runInChromium } from './chromium.mjs';
import { COLLECTION_SIZE, item, key } from './documents.mjs';
import { duration, printComparison, printTable, printTarget, ratio } from './report.mjs';
import { summary } from './rounds.mjs';
import { snowglobeSubject, TABLE } from './snowglobe-subject.mjs';

const OPERATIONS = ['write to handler', '10 writes'];
const QUERIES = 100;
const WRITES = 1_000;
/** The numbers of unrelated queries that are compared, and the target for the ratio of an operation's times beside them. */
const [FEW, MANY] = [40, 4_000];
const RATIO_MAX = 2;
/** So many queries open and close together, so that the number stays close to {@link FEW}. */
const OPENED_TOGETHER = 10;

/** @param {{rounds: number}} plan */
export async function measureLive({ rounds }) {
  const plan = { rounds, operations: OPERATIONS, burst: 1 };
  const results = await runInChromium('live-page.mjs', plan);
  if (results !== undefined) printComparison('Live queries over IndexedDB', results, OPERATIONS, 'snowglobe');
  await many(rounds);
  await unrelated(rounds);
}

/** Opens a database with `count` live queries. Half watch one item, and half an item collection. No measured operation concerns them. */
async function besideQueries(Snowglobe, count) {
  const { db, close } = await snowglobeSubject(Snowglobe, MANY + COLLECTION_SIZE);
  const doc = db.documentClient();
  const collection = (pk) => ({ KeyConditionExpression: 'pk = :pk', ExpressionAttributeValues: { ':pk': pk } });
  const watch = (n) => doc.live({ TableName: TABLE, ...(n % 2 === 0 ? { Key: key(n) } : collection(`other#${n}`)) }, () => {});
  for (let n = 0; n < count; n += 1) watch(n);
  let revision = 0;
  /** Returns the microseconds of each operation. */
  const round = async () => {
    const totals = { Write: 0, 'Open a query': 0, 'Close a query': 0 };
    const timed = async (name, work) => {
      const began = performance.now();
      // Updates are delivered in a microtask, which runs before this continues.
      await work();
      totals[name] += (1_000 * (performance.now() - began)) / WRITES;
    };
    for (let done = 0; done < WRITES; done += OPENED_TOGETHER) {
      const places = Array.from({ length: OPENED_TOGETHER }, (_, at) => MANY + ((done + at) % COLLECTION_SIZE));
      await timed('Write', async () => {
        for (const n of places) await doc.put({ TableName: TABLE, Item: { ...item(n), revision: ++revision } });
      });
      const stops = [];
      await timed('Open a query', () => stops.push(...places.map(watch)));
      await timed('Close a query', () => stops.map((stop) => stop()));
    }
    return totals;
  };
  return { round, close, rounds: [] };
}

/** What a write, an opening and a closing cost beside many unrelated live queries in memory, against few. */
async function unrelated(rounds) {
  const { Snowglobe } = await import('../target/js/entries/node.js');
  const subjects = [await besideQueries(Snowglobe, FEW), await besideQueries(Snowglobe, MANY)];
  for (const { round } of subjects) await round();
  for (let at = 0; at < rounds; at += 1) for (const subject of subjects) subject.rounds.push(await subject.round());
  const rows = Object.keys(subjects[0].rounds[0]).map((name) => {
    const [few, many] = subjects.map((subject) => summary(subject.rounds.map((times) => times[name])).median);
    return { name, few, many };
  });
  printTable('Unrelated live queries', [
    ['', `Beside ${FEW}`, `Beside ${MANY.toLocaleString('en')}`],
    ...rows.map(({ name, few, many }) => [name, duration(few), `${duration(many)} (${ratio(many / few)})`]),
  ]);
  for (const { name, few, many } of rows) printTarget(many <= RATIO_MAX * few, `${name.toLowerCase()}: target ${RATIO_MAX}×`);
  for (const { close } of subjects) await close();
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
