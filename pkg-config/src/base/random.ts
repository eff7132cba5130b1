// Seeded pseudorandom number generators. Users store seeds to reproduce request ids, faults and latencies, so the sequences must never
// change. New code should use `splitmix32`.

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

export function xorshift32(seed: number): Random {
  // The state must not be zero. Without the factor, all small seeds would start with small numbers.
  let state = Math.imul((seed % 0xffff_fffe) + 1, 0x9e37_79b1);
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
}

/** A linear congruential generator. Only its high bits are of good quality. */
export function lcg32(seed: number): Random {
  let state = seed + 1;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state;
  };
}
