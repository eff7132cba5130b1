// The seeded pseudorandom number generator for request ids, faults and latencies.

/** Returns the next unsigned 32-bit integer of a sequence. */
export type Random = () => number;

/** A counter whose value is mixed until each of its bits affects half of the others. The seed may be any safe integer. */
export function splitmix32(seed: number): Random {
  let state = seed ^ Math.floor(seed / 2 ** 32);
  return () => {
    state = (state + 0x9e37_79b9) | 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0_aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a_2d97);
    return (mixed ^ (mixed >>> 15)) >>> 0;
  };
}
