// Orders a module's functions and locals so that it compresses better. It changes no instruction apart from their indices.

import { parsed, SECTION, written } from './binary.mjs';
import { withFixedFramePointer } from './frame-pointer.mjs';
import { pruned } from './prune.mjs';

/** Bodies are compared by their byte sequences of this length. */
const GRAM_BYTES = 5;
/** A sequence that more bodies contain says little about any of them. */
const HOLDERS_MAX = 400;
/** A little less than the distance at which gzip can refer to earlier bytes. */
const WINDOW_BYTES = 24_000;

export function reordered(bytes) {
  const module = parsed(bytes);
  const types = module.get(SECTION.function).map((type) => module.get(SECTION.type)[type]);
  const bodies = module.get(SECTION.code).map((body, n) => withFixedFramePointer(body, types[n].parameters.length));
  return written(pruned(module.set(SECTION.code, bodies), bySimilarity(bodies)));
}

/** Each next body is the one with the largest share of its sequences in the window of the last ones. Rare sequences count more. */
function bySimilarity(bodies) {
  const grams = bodies.map(gramsOf);
  const holders = new Map();
  for (const [body, own] of grams.entries()) {
    for (const gram of own) (holders.get(gram) ?? holders.set(gram, []).get(gram)).push(body);
  }
  const shares = grams.map(({ size }) => 1 / (size + 1));
  const scores = new Float64Array(bodies.length);
  const window = { bodies: [], bytes: 0, counts: new Map() };
  /** `sign` is 1 for a body that enters the window, and -1 for one that leaves it. */
  const move = (body, sign) => {
    window.bytes += sign * bodies[body].length;
    for (const gram of grams[body]) {
      const others = holders.get(gram);
      if (others.length === 1 || others.length > HOLDERS_MAX) continue;
      const before = window.counts.get(gram) ?? 0;
      window.counts.set(gram, before + sign);
      if (before > 0 && before + sign > 0) continue;
      const weight = sign / Math.sqrt(others.length);
      for (const other of others) scores[other] += weight * shares[other];
    }
  };
  return bodies.map(() => {
    const next = scores.reduce((best, score, body) => (score > scores[best] ? body : best), 0);
    scores[next] = Number.NEGATIVE_INFINITY;
    window.bodies.push(next);
    move(next, 1);
    while (window.bytes > WINDOW_BYTES && window.bodies.length > 1) move(window.bodies.shift(), -1);
    return next;
  });
}

function gramsOf(body) {
  const text = Buffer.from(body).toString('latin1');
  return new Set(Array.from({ length: text.length - GRAM_BYTES + 1 }, (_, at) => text.slice(at, at + GRAM_BYTES)));
}
