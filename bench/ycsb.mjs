// The YCSB core workloads A to F: records of ten 100-byte fields, hashed keys, and a Zipfian request distribution.
// An update replaces the whole record, so that LevelDB need not read it first.

import { mix, runClients, seededRandom } from './clients.mjs';
import { inTemporaryFolder } from './large.mjs';
import { printComparison, printTarget, ratio } from './report.mjs';
import { measure } from './rounds.mjs';
import { CACHE_BYTES, scaled } from './sizes.mjs';
import { openStores } from './ycsb-stores.mjs';

const RECORDS = 1_000_000;
const FIELDS = Array.from({ length: 10 }, (_, at) => `field${at}`);
const FIELD_BYTES = 100;
const THETA = 0.99;
const SCAN_MAX = 100;
const LOAD_IN_FLIGHT = 500;
/** Requests per round at full size, by the number in flight. */
const REQUESTS = { 1: 4_000, 32: 32_000 };
/** The share of requests of the first kind, and both kinds. A scan reads 50 records on average, so E makes fewer requests. */
const WORKLOADS = {
  A: { share: 0.5, kinds: ['read', 'update'] },
  B: { share: 0.95, kinds: ['read', 'update'] },
  C: { share: 1, kinds: ['read'] },
  D: { share: 0.95, kinds: ['readLatest', 'insert'] },
  E: { share: 0.95, kinds: ['scan', 'insert'], length: 0.1 },
  F: { share: 0.5, kinds: ['read', 'readModifyWrite'] },
};
const TIMES_MAX = 1.5;
/** The workloads in which Snowglobe should be the fastest with concurrent requests. */
const AHEAD = ['A', 'B', 'F'];

const idOf = (n) => `user${String(mix(n)).padStart(10, '0')}`;

const randomText = (random) =>
  Buffer.from(Array.from({ length: FIELD_BYTES }, () => 97 + Math.floor(random() * 26))).toString();
const textRandom = seededRandom();
const TEXTS = Array.from({ length: 4096 }, () => randomText(textRandom));

/** Maps a uniform number to a rank below `count`, by the method of Gray et al. that YCSB uses. */
function zipfian(count) {
  let zeta = 0;
  for (let rank = 1; rank <= count; rank += 1) zeta += rank ** -THETA;
  const zetaOfTwo = 1 + 2 ** -THETA;
  const eta = (1 - (2 / count) ** (1 - THETA)) / (1 - zetaOfTwo / zeta);
  return (uniform) => {
    if (uniform * zeta < zetaOfTwo) return uniform * zeta < 1 ? 0 : 1;
    return Math.floor(count * (eta * uniform - eta + 1) ** (1 / (1 - THETA)));
  };
}

/** Loads a store. Returns `run(workload, requests, inFlight)`, which draws from the same random sequence for every store. */
async function prepare(store, count) {
  const random = seededRandom();
  const rankOf = zipfian(count);
  const text = () => TEXTS[Math.floor(random() * TEXTS.length)];
  const record = (id) => {
    const made = { id };
    for (const field of FIELDS) made[field] = text();
    return made;
  };
  // Scrambled, so that the popular records are not those that were loaded together.
  const popular = () => idOf(mix(rankOf(random()) + 1) % count);
  const read = async (id) => {
    const found = await store.get(id);
    if (found?.id !== id) throw new Error(`${store.name} did not return the record ${id}`);
    return found;
  };
  let inserted = count;
  let acknowledged = count;
  const requests = {
    read: () => read(popular()),
    // Every store acknowledges writes in order.
    readLatest: () => read(idOf(acknowledged - 1 - rankOf(random()))),
    scan: () => store.scan(popular(), 1 + Math.floor(random() * SCAN_MAX)),
    update: (put) => put(record(popular())),
    async insert(put) {
      await put(record(idOf(inserted++)));
      acknowledged += 1;
    },
    async readModifyWrite(put) {
      const [id, field0] = [popular(), text()];
      await put({ ...(await read(id)), field0 });
    },
  };
  await runClients(count, LOAD_IN_FLIGHT, (n) => store.putConcurrently(record(idOf(n))));
  return ({ share, kinds }, length, inFlight) => {
    const put = inFlight === 1 ? store.put : store.putConcurrently;
    return runClients(length, inFlight, () => requests[kinds[random() < share ? 0 : 1]](put));
  };
}

/** @param {{scale: number, rounds: number}} plan `scale` is the share of the full data size, 1 GB */
export function measureYcsb({ scale, rounds }) {
  const count = scaled(RECORDS, scale);
  console.log(
    `\nYCSB: ${count.toLocaleString('en')} records of 1 KB, caches of ${CACHE_BYTES / 2 ** 20} MB; elapsed time per request`,
  );
  return inTemporaryFolder(async (folder) => {
    const stores = await openStores(folder);
    const runs = {};
    for (const store of stores) runs[store.name] = await prepare(store, count);
    // Fills the caches.
    for (const run of Object.values(runs)) await run(WORKLOADS.C, count / 5, 1);
    for (const [inFlight, requests] of Object.entries(REQUESTS)) {
      const results = await compare(runs, scaled(requests, scale), Number(inFlight), Math.ceil(rounds / 8));
      printComparison(`YCSB, ${inFlight} in flight`, results, Object.keys(WORKLOADS), 'snowglobe');
      printTargets(results, inFlight === '1' ? [] : AHEAD);
    }
    for (const store of stores) await store.close();
  });
}

/** One workload at a time, in interleaved rounds. Returns the elapsed time per request. */
async function compare(runs, requests, inFlight, rounds) {
  const results = Object.fromEntries(Object.keys(runs).map((name) => [name, {}]));
  for (const [letter, workload] of Object.entries(WORKLOADS)) {
    const length = requests * (workload.length ?? 1);
    const subjects = Object.entries(runs).map(([name, run]) => ({
      name,
      operations: { run: () => run(workload, length, inFlight) },
    }));
    for (const [name, { run }] of Object.entries(await measure(subjects, ['run'], { rounds, burst: 1 }))) {
      results[name][letter] = { median: run.median / length, best: run.best / length };
    }
  }
  return results;
}

function printTargets({ snowglobe, ...peers }, ahead) {
  for (const [letter, { median }] of Object.entries(snowglobe)) {
    const [fastest] = Object.keys(peers).sort((a, b) => peers[a][letter].median - peers[b][letter].median);
    if (fastest === undefined) return;
    const [times, limit] = [median / peers[fastest][letter].median, ahead.includes(letter) ? 1 : TIMES_MAX];
    printTarget(times <= limit, `${letter}: ${ratio(times)} ${fastest}, target ${limit}×`);
  }
}
