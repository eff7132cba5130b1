// CRC-32 by slicing, for the gigabytes of an archive. The one in `base` is smaller, and several times slower.

import { crc32 } from '../../base/checksum.js';

const table = new Int32Array(8 * 256);
for (let at = 0; at < table.length; at += 1) {
  const earlier = table[at - 256] ?? 0;
  table[at] = at < 256 ? crc32(Uint8Array.of(at)) ^ crc32(Uint8Array.of(0)) : (earlier >>> 8) ^ table[earlier & 0xff]!;
}

const slices = (word: number, first: number): number =>
  table[first + 768 + (word & 0xff)]! ^
  table[first + 512 + ((word >>> 8) & 0xff)]! ^
  table[first + 256 + ((word >>> 16) & 0xff)]! ^
  table[first + (word >>> 24)]!;

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Continues from the checksum of the preceding bytes, as zlib does. */
export function checksumOf(bytes: Uint8Array, preceding = 0): number {
  const view = viewOf(bytes);
  let remainder = ~preceding;
  let at = 0;
  for (; at + 8 <= bytes.length; at += 8) {
    remainder = slices(remainder ^ view.getInt32(at, true), 1024) ^ slices(view.getInt32(at + 4, true), 0);
  }
  for (; at < bytes.length; at += 1) remainder = (remainder >>> 8) ^ table[(remainder ^ bytes[at]!) & 0xff]!;
  return ~remainder >>> 0;
}
