// CRC-32 by slicing, for the gigabytes of an archive. The package `crc-32` is as fast, but its licence would add 11 KB to a bundle.

import { viewOf } from './bytes.js';

function slicingTable(): Int32Array {
  const table = new Int32Array(8 * 256);
  for (let at = 0; at < table.length; at += 1) {
    let remainder = at < 256 ? at : table[at - 256]!;
    if (at >= 256) remainder = (remainder >>> 8) ^ table[remainder & 0xff]!;
    else for (let bit = 0; bit < 8; bit += 1) remainder = (remainder >>> 1) ^ (remainder & 1 ? 0xedb8_8320 : 0);
    table[at] = remainder;
  }
  return table;
}

const table = /* @__PURE__ */ slicingTable();

const slices = (word: number, first: number): number =>
  table[first + 768 + (word & 0xff)]! ^
  table[first + 512 + ((word >>> 8) & 0xff)]! ^
  table[first + 256 + ((word >>> 16) & 0xff)]! ^
  table[first + (word >>> 24)]!;

/** An unsigned number. It continues from the checksum of the preceding bytes, as zlib does. */
export function crc32(bytes: Uint8Array, preceding = 0): number {
  const view = viewOf(bytes);
  let remainder = ~preceding;
  let at = 0;
  for (; at + 8 <= bytes.length; at += 8) {
    remainder = slices(remainder ^ view.getInt32(at, true), 1024) ^ slices(view.getInt32(at + 4, true), 0);
  }
  for (; at < bytes.length; at += 1) remainder = (remainder >>> 8) ^ table[(remainder ^ bytes[at]!) & 0xff]!;
  return ~remainder >>> 0;
}
