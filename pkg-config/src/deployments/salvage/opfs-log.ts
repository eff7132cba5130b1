// Corrects one flipped bit in each record of an OPFS file's directory log, without which no value can be found. docs/internals/storage-format.md has
// the layout.
import { joined } from '../../base/bytes.js';
import { flippedBit, syndromeOf, uint32At } from './crc.js';

/** The part of a `FileSystemSyncAccessHandle` that is needed here. */
export interface ReadableFile {
  read(target: Uint8Array, options: { at: number }): number;
}

const BLOCK_BYTES = 4_096;
const VERSION = 1;
/** The offsets in the header. */
const Header = { Version: 8, Sealed: 12, ExtentCount: 16, Extents: 20, Checksum: 124, End: 128 } as const;
const FRAME_BYTES = 12;

/** While `open` runs, `file` reads as if the sealed part of its log were corrected. Later, the log's blocks may be reused. */
export function withCorrectedLog<Store>(file: ReadableFile, onCorrection: () => void, open: () => Store): Store {
  const read = file.read.bind(file);
  const bytesAt = (at: number, length: number): Uint8Array => {
    const bytes = new Uint8Array(length);
    read(bytes, { at });
    return bytes;
  };
  const header = [0, BLOCK_BYTES].map((at) => bytesAt(at, Header.End)).find(isValidHeader);
  if (header === undefined) return open();
  const blocks = logBlocks(header);
  const log = joined(blocks.map((block) => bytesAt(block * BLOCK_BYTES, BLOCK_BYTES)));
  const flips = correctRecords(log.subarray(0, uint32At(header, Header.Sealed))).map((bit) => ({
    offset: blocks[Math.floor(bit / 8 / BLOCK_BYTES)]! * BLOCK_BYTES + ((bit >> 3) % BLOCK_BYTES),
    byte: log[bit >> 3]!,
  }));
  file.read = (target, options) => {
    const length = read(target, options);
    for (const { offset, byte } of flips)
      if (offset >= options.at && offset < options.at + length) target[offset - options.at] = byte;
    return length;
  };
  if (flips.length > 0) onCorrection();
  try {
    return open();
  } finally {
    file.read = read;
  }
}

const isValidHeader = (header: Uint8Array): boolean =>
  uint32At(header, Header.Version) === VERSION &&
  syndromeOf(header.subarray(0, Header.Checksum), uint32At(header, Header.Checksum)) === 0;

function logBlocks(header: Uint8Array): number[] {
  const extents = Array.from({ length: uint32At(header, Header.ExtentCount) }, (_, extent) => Header.Extents + 8 * extent);
  return extents.flatMap((at) => Array.from({ length: uint32At(header, at + 4) }, (_, block) => uint32At(header, at) + block));
}

/** Corrects `log` in place, and returns the bits. */
function correctRecords(log: Uint8Array): number[] {
  const bits: number[] = [];
  const correct = (start: number, length: number, bit = -1): void => {
    if (bit < 0 || bit >= 8 * length) return;
    log[start + (bit >> 3)]! ^= 1 << (bit & 7);
    bits.push(8 * start + bit);
  };
  for (let at = 0; at + FRAME_BYTES <= log.length; at += FRAME_BYTES + uint32At(log, at)) {
    // The frame's checksum also covers its position, as 32 bits before it.
    const frame = Uint8Array.of(at, at >> 8, at >> 16, at >> 24, ...log.subarray(at, at + 8));
    correct(at, FRAME_BYTES, (flippedBit(frame, uint32At(log, at + 8)) ?? 0) - 32);
    const body = log.subarray(at + FRAME_BYTES, at + FRAME_BYTES + uint32At(log, at));
    correct(at + FRAME_BYTES, body.length, flippedBit(body, uint32At(log, at + 4)));
  }
  return bits;
}
