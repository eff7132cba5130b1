// The workloads, their targets and their requests. Every database receives the same sequence of requests.

import { mix, seededRandom } from '../clients.mjs';
import { COLLECTION_SIZE, key } from '../documents.mjs';
import { order, PERIOD, SELLERS } from '../orders.mjs';

const THETA = 0.99;
const BATCH_ITEMS = 25;
const QUERY_ITEMS = 20;
const PAGE_ITEMS = 1_000;

const LOAD = { request: 'load', items: BATCH_ITEMS, inFlight: 8, p99: 1.5 };
const OVERWRITE = { request: 'overwrite', inFlight: 32, target: 1.3 };

/**
 * In the order in which they run. `perTurn` requests take 50 to 200 ms. `target`, `p99` and `longest` limit the ratio to the better peer.
 * With `items`, a figure is per item instead of per request.
 */
export const TABLES = [
  {
    count: 200_000,
    isIndexed: false,
    workloads: {
      load: { title: 'Load', ...LOAD, perTurn: 160, target: 1.3, longest: 3 },
      get: { title: 'Uniform get', request: 'get', inFlight: 1, perTurn: 1_000, target: 1.1 },
      query: { title: 'Query of 20', request: 'query', inFlight: 1, perTurn: 100, target: 0.7 },
      scan: { title: 'Scan', request: 'scan', items: PAGE_ITEMS, inFlight: 1, perTurn: 5, target: 0.85 },
      c32: { title: 'YCSB C, 32 in flight', request: 'c', inFlight: 32, perTurn: 2_000, target: 1, warmUpTurns: 25 },
      c1: { title: 'YCSB C, 1 in flight', request: 'c', inFlight: 1, perTurn: 1_500, target: 1 },
      b32: { title: 'YCSB B, 32 in flight', request: 'b', inFlight: 32, perTurn: 1_500, target: 1 },
      b1: { title: 'YCSB B, 1 in flight', request: 'b', inFlight: 1, perTurn: 1_500, target: 1 },
      a32: { title: 'YCSB A, 32 in flight', request: 'a', inFlight: 32, perTurn: 1_000, target: 1, p99: 1.5 },
      a1: { title: 'YCSB A, 1 in flight', request: 'a', inFlight: 1, perTurn: 400, target: 1.1 },
      f32: { title: 'YCSB F, 32 in flight', request: 'f', inFlight: 32, perTurn: 800, target: 1 },
      f1: { title: 'YCSB F, 1 in flight', request: 'f', inFlight: 1, perTurn: 400, target: 1.1 },
      overwrite: { title: 'Uniform overwrite', ...OVERWRITE, perTurn: 1_920, p99: 1.5 },
    },
  },
  {
    count: 60_000,
    isIndexed: true,
    workloads: {
      'gsi-load': { title: 'Load with two GSIs', ...LOAD, perTurn: 80, target: 0.75 },
      'gsi-query': { title: 'GSI query of 20', request: 'queryIndex', inFlight: 1, perTurn: 100, target: 1 },
      'gsi-overwrite': { title: 'Overwrite with two GSIs', ...OVERWRITE, perTurn: 480 },
    },
  },
];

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

function expectLength(items, length) {
  if (items.length !== length) throw new Error(`Expected ${length} items, got ${items.length}`);
}

/** Each request takes the store's function for a put. `written()` is the number of items written so far. */
export function requestsOn(store, count) {
  const random = seededRandom();
  const below = (limit) => Math.floor(random() * limit);
  const rankOf = zipfian(count);
  // Scrambled, so that the popular items are not those that were loaded together.
  const popular = () => mix(rankOf(random()) + 1) % count;
  let loaded = 0;
  let revision = 0;
  let scanned = 0;
  let lastScanned;
  const read = async (n) => {
    const wanted = key(n);
    const found = await store.get(wanted);
    if (found?.sk !== wanted.sk) throw new Error(`Item ${n} is missing`);
    return found;
  };
  // An update replaces the whole item, so that LevelDB need not read it first.
  const update = (put) => put(order(popular(), ++revision));
  const readModifyWrite = async (put) => put(Object.assign(await read(popular()), { revision: ++revision }));
  const mixed = (readShare, write) => (put) => (random() < readShare ? read(popular()) : write(put));
  const requests = {
    load: () => store.putBatch(Array.from({ length: BATCH_ITEMS }, () => order(loaded++))),
    get: () => read(below(count)),
    overwrite: (put) => put(order(below(count), ++revision)),
    a: mixed(0.5, update),
    b: mixed(0.95, update),
    c: () => read(popular()),
    f: mixed(0.5, readModifyWrite),
    async query() {
      const first = below(count / COLLECTION_SIZE) * COLLECTION_SIZE + below(COLLECTION_SIZE - QUERY_ITEMS);
      expectLength(await store.query(key(first), QUERY_ITEMS), QUERY_ITEMS);
    },
    async queryIndex() {
      // Leaves three pages' worth of a seller's orders after the start, on average.
      const since = PERIOD.start + below(PERIOD.length * (1 - (3 * QUERY_ITEMS * SELLERS) / count));
      expectLength(await store.queryIndex(`seller#${below(SELLERS)}`, since, QUERY_ITEMS), QUERY_ITEMS);
    },
    async scan() {
      const items = await store.scan(lastScanned, PAGE_ITEMS);
      expectLength(items, PAGE_ITEMS);
      scanned += 1;
      lastScanned = scanned % Math.floor(count / PAGE_ITEMS) === 0 ? undefined : items.at(-1);
    },
  };
  return { requests, written: () => loaded + revision };
}
