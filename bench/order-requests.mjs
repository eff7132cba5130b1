// The requests of the `directory` and `beyond-cache` sections. Every database receives the same sequence.

import { mix, seededRandom } from './clients.mjs';
import { COLLECTION_SIZE, key } from './documents.mjs';
import { order, PERIOD, SELLERS } from './orders.mjs';

const THETA = 0.99;
export const BATCH_ITEMS = 25;
const QUERY_ITEMS = 20;
export const PAGE_ITEMS = 1_000;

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

/** Returns a function that yields each number below `count` once, in random order, and then does so in a new order. */
function permutations(count, below) {
  const numbers = Uint32Array.from({ length: count }, (_, n) => n);
  let left = 0;
  return () => {
    left ||= count;
    const chosen = below(left--);
    [numbers[chosen], numbers[left]] = [numbers[left], numbers[chosen]];
    return numbers[left];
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
  const nextToOverwrite = permutations(count, below);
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
    put: (put) => put(order(below(count), ++revision)),
    overwrite: (put) => put(order(nextToOverwrite(), ++revision)),
    batchOverwrite: () => store.putBatch(Array.from({ length: BATCH_ITEMS }, () => order(nextToOverwrite(), ++revision))),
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
