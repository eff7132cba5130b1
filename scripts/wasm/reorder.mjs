// Orders a module's functions and locals so that it compresses better. It changes no instruction apart from their indices.

import { parsed, SECTION, written } from './binary.mjs';
import { withFixedFramePointer } from './frame-pointer.mjs';
import { pruned } from './prune.mjs';

/** Bodies are compared by their byte sequences of this length. */
const GRAM_BYTES = 5;
/** A sequence that more bodies contain says little about any of them. */
const HOLDERS_MAX = 400;
/** The weight of each placed body in the choice of the next, relative to the one after it. */
const DECAY = 0.8;

export function reordered(bytes) {
  const module = parsed(bytes);
  const types = module.get(SECTION.function).map((type) => module.get(SECTION.type)[type]);
  const bodies = module.get(SECTION.code).map((body, n) => withFixedFramePointer(body, types[n].parameters.length));
  return written(pruned(module.set(SECTION.code, bodies), bySimilarity(bodies)));
}

/** Each next body is the one that resembles the last ones most, by the cosine similarity of their sequences. */
function bySimilarity(bodies) {
  const grams = bodies.map(gramsOf);
  const holders = new Map();
  for (const [body, own] of grams.entries()) {
    for (const gram of own) (holders.get(gram) ?? holders.set(gram, []).get(gram)).push(body);
  }
  const norms = grams.map(({ size }) => Math.sqrt(size + 1));
  const scores = new Float64Array(bodies.length);
  return bodies.map(() => {
    const next = scores.reduce((best, score, body) => (score > scores[best] ? body : best), 0);
    for (let body = 0; body < scores.length; body += 1) scores[body] *= DECAY;
    scores[next] = Number.NEGATIVE_INFINITY;
    for (const gram of grams[next]) {
      const others = holders.get(gram);
      if (others.length <= HOLDERS_MAX) for (const body of others) scores[body] += 1 / (norms[next] * norms[body]);
    }
    return next;
  });
}

function gramsOf(body) {
  const text = Buffer.from(body).toString('latin1');
  return new Set(Array.from({ length: text.length - GRAM_BYTES + 1 }, (_, at) => text.slice(at, at + GRAM_BYTES)));
}
