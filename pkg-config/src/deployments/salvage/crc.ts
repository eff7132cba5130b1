// Locates a single flipped bit by a CRC. A CRC is linear, so its difference from the expected one depends only on that bit's distance from
// the end. Random damage to n bits of data is mistaken for one flipped bit with a probability of n / 2^32.

/** The polynomials, in reversed notation. */
export const CRC_32 = 0xedb8_8320;
export const CRC_32C = 0x82f6_3b78;

export const uint32At = (bytes: Uint8Array, at: number): number =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(at, true);

const shifted = (register: number, polynomial: number): number => (register >>> 1) ^ (-(register & 1) & polynomial);

/** Zero if `bytes` have this checksum. */
export function syndromeOf(bytes: Uint8Array, checksum: number, polynomial = CRC_32C): number {
  let register = -1;
  for (const byte of bytes) {
    register ^= byte;
    for (let bit = 0; bit < 8; bit += 1) register = shifted(register, polynomial);
  }
  return ~register ^ checksum;
}

/** The one bit that explains a wrong checksum, if there is one. The bits of the checksum count as if it followed `bytes`. */
export function flippedBit(bytes: Uint8Array, checksum: number, polynomial = CRC_32C): number | undefined {
  const syndrome = syndromeOf(bytes, checksum, polynomial);
  if (syndrome === 0) return undefined;
  for (let bit = 8 * bytes.length + 31, effect = 1 << 31; bit >= 0; bit -= 1, effect = shifted(effect, polynomial)) {
    if (effect === syndrome) return bit;
  }
  return undefined;
}
