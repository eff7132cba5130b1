// Finds a single flipped bit by trial, for short values that a checksum or a cipher authenticates.

/** A copy with one bit inverted. Bits count from the lowest of the first byte. */
export function withFlippedBit(bytes: Uint8Array, bit: number): Uint8Array {
  const copy = new Uint8Array(bytes);
  copy[bit >> 3]! ^= 1 << (bit & 7);
  return copy;
}

/** The valid value that differs from `bytes` in one bit of its first `length` bytes, if there is one. */
export async function correctByTrial(
  bytes: Uint8Array,
  length: number,
  isValid: (candidate: Uint8Array) => Promise<unknown>,
): Promise<Uint8Array | undefined> {
  const candidate = new Uint8Array(bytes);
  for (let bit = 0; bit < 8 * length; bit += 1) {
    candidate[bit >> 3]! ^= 1 << (bit & 7);
    if (await isValid(candidate)) return candidate;
    candidate[bit >> 3] = bytes[bit >> 3]!;
  }
  return undefined;
}
