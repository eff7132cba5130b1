// Random numbers that follow from a seed, and how they choose among keys.
import { splitmix32 } from '../base/random.js';
import type { Spread } from './plan.js';

/** Draws numbers from 0 to below 1. */
export type Draw = () => number;

export function drawFrom(seed: number): Draw {
  const random = splitmix32(seed);
  return () => random() / 2 ** 32;
}

/** Chooses a key among the first `count`. */
export type Choice = (count: number) => number;

/** How a load chooses keys. At the start there are `keys` of them. */
export function choiceOf(spread: Spread, keys: number, draw: Draw): Choice {
  const any: Choice = (count) => Math.floor(draw() * count);
  if (spread === 'uniform') return any;
  if (typeof spread === 'number') return (count) => (draw() < spread ? 0 : any(count));
  const rank = zipf(keys, draw);
  return spread === 'zipf' ? rank : (count) => count - 1 - rank();
}

/** The second key is asked for half as often as the first, the third a third as often, and so on. */
function zipf(keys: number, draw: Draw): () => number {
  const sums = new Float64Array(keys);
  let sum = 0;
  for (let key = 0; key < keys; key += 1) {
    sum += 1 / (key + 1);
    sums[key] = sum;
  }
  return () => {
    const wanted = draw() * sum;
    let low = 0;
    let high = keys - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle]! > wanted) high = middle;
      else low = middle + 1;
    }
    return low;
  };
}
