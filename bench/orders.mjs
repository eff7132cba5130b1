// The items of the sections whose data is ten times the cache: nested orders of about 840 bytes of JSON, of which LZ4 saves about 40 %.

import { mix, seededRandom } from './clients.mjs';
import { key } from './documents.mjs';

export const SELLERS = 100;
/** The range of `placedAt`, in seconds. */
export const PERIOD = { start: 1_700_000_000, length: 30_000_000 };
const CITIES = ['Basel', 'Hamburg', 'Leipzig', 'Graz', 'Zug', 'Bremen', 'Ulm'];
const STATES = ['placed', 'packed', 'shipped', 'delivered'];

const random = seededRandom();
const below = (limit) => Math.floor(random() * limit);
const pick = (list) => list[below(list.length)];
const token = (length) => Array.from({ length }, () => below(36).toString(36)).join('');
const WORDS = Array.from({ length: 140 }, () => token(3 + below(6)));
const words = (count) => Array.from({ length: count }, () => pick(WORDS)).join(' ');

const randomBody = () => ({
  name: words(2),
  state: pick(STATES),
  tags: [words(1), words(1), words(1)],
  address: {
    street: words(3),
    city: pick(CITIES),
    zip: String(10_000 + below(80_000)),
    geo: { lat: below(90_000) / 1000, lng: below(180_000) / 1000 },
  },
  lines: Array.from({ length: 4 }, () => ({
    sku: token(10),
    title: words(3),
    quantity: 1 + below(9),
    price: below(10_000) / 100,
  })),
  note: words(30),
});

/** Prepared, so that building an order costs almost nothing. There are enough that a block or a commit seldom has the same one twice. */
const BODIES = Array.from({ length: 2048 }, randomBody);

/** The n-th order. Each revision changes all attributes but the key. */
export function order(n, revision = 0) {
  const code = mix(n + mix(revision));
  const { pk, sk } = key(n);
  const { name, state, tags, address, lines, note } = BODIES[code % BODIES.length];
  const seller = `seller#${code % SELLERS}`;
  const placedAt = PERIOD.start + (mix(code) % PERIOD.length);
  return { pk, sk, revision, seller, placedAt, invoice: `invoice#${code >>> 2}`, name, state, tags, address, lines, note };
}

/** The mean size of an order as JSON. */
export const ORDER_BYTES = BODIES.reduce((sum, _, n) => sum + JSON.stringify(order(n * 97)).length, 0) / BODIES.length;
