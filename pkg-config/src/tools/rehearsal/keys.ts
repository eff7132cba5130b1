// Random numbers that follow from a seed, and how they choose among keys.
import { splitmix32 } from '../../base/random.js';
import type { Spread } from './plan.js';

/** Draws numbers from 0 to below 1. */
export type Draw = () => number;

export function drawFrom(seed: number): Draw {
  const random = splitmix32(seed);
  return () => random() / 2 ** 32;
}

/** Draws a key from the first `count`. The skewed distributions cover `ranks` keys: the first or the latest. */
export function drawKey(spread: Spread, count: number, ranks: number, draw: Draw): number {
  if (typeof spread === 'number' && draw() < spread) return 0;
  if (typeof spread === 'number' || spread === 'uniform') return Math.floor(draw() * count);
  const wanted = draw() * harmonic(ranks);
  let low = 0;
  let high = ranks - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (harmonic(middle + 1) > wanted) high = middle;
    else low = middle + 1;
  }
  return spread === 'zipf' ? low : count - 1 - low;
}

/** The probability that a request among `count` keys draws one from `first` up to, but excluding, `end`. */
export function probabilityOf(spread: Spread, count: number, first: number, end: number): number {
  const [from, to] = [Math.min(first, count), Math.min(end, count)];
  if (from === to) return 0;
  if (spread === 'zipf') return (harmonic(to) - harmonic(from)) / harmonic(count);
  if (spread === 'latest') return probabilityOf('zipf', count, count - to, count - from);
  const hot = spread === 'uniform' ? 0 : spread;
  return (from === 0 ? hot : 0) + ((1 - hot) * (to - from)) / count;
}

const EULER = 0.577_215_664_901_532_9;

/** 1 + 1/2 + … + 1/n. */
function harmonic(n: number): number {
  if (n < 8) return n === 0 ? 0 : harmonic(n - 1) + 1 / n;
  return Math.log(n) + EULER + 1 / (2 * n) - 1 / (12 * n * n);
}
