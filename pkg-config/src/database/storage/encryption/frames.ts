// The frames of an encrypted value. Each holds what one `put` or `append` has written.
//
// ```text
// frame := length:u32le number:u64le crc32:u32le sealed    (the checksum covers the 12 bytes before it; the number is the nonce)
// ```
//
// A crash can tear the last frame: it is cut short, or the file system has left zeros or stale bytes in any of its sectors. That frame
// was never acknowledged, and is dropped. A frame that was written completely and fails authentication is damage. In a preallocated file,
// zeros follow the last frame, torn or not.
import { joined } from '../../../base/bytes.js';
import { crc32 } from '../../../base/checksum.js';
import { type Cipher, TAG_BYTES } from '../../../base/cipher.js';
import { FRAMES_AT, isZeros } from './header.js';

export const NONCE_BYTES = 12;
const CHECKED_BYTES = 12;
export const FRAME_HEAD_BYTES = CHECKED_BYTES + 4;
/** The smallest unit that a disk writes. Larger ones are multiples of it. */
const SECTOR_BYTES = 512;

export async function sealFrame(cipher: Cipher, number: number, bytes: Uint8Array, context: Uint8Array): Promise<Uint8Array> {
  const head = new Uint8Array(FRAME_HEAD_BYTES);
  const view = viewOf(head);
  view.setUint32(0, bytes.length + TAG_BYTES, true);
  view.setBigUint64(4, BigInt(number), true);
  view.setUint32(CHECKED_BYTES, crc32(head.subarray(0, CHECKED_BYTES)), true);
  return joined([head, await cipher.seal(bytes, nonceOf(head), context)]);
}

/** The content of all frames, without a torn last one. Undefined if the frames are damaged. */
export async function openFrames(cipher: Cipher, frames: Uint8Array, context: Uint8Array): Promise<Uint8Array | undefined> {
  const parts: Uint8Array[] = [];
  for (let rest = frames; rest.length > 0; rest = rest.subarray(frameBytes(rest))) {
    const part = await openFrame(cipher, rest, context);
    const offset = FRAMES_AT + frames.length - rest.length;
    if (part === undefined) return (await isTorn(cipher, rest, offset, context)) ? joined(parts) : undefined;
    parts.push(part);
  }
  return joined(parts);
}

/** The content of the frame at the start of `bytes`; undefined unless it is complete and authentic. */
export function openFrame(cipher: Cipher, bytes: Uint8Array, context: Uint8Array): Promise<Uint8Array | undefined> | undefined {
  if (!hasHead(bytes) || frameBytes(bytes) > bytes.length) return undefined;
  return cipher.open(bytes.subarray(FRAME_HEAD_BYTES, frameBytes(bytes)), nonceOf(bytes), context);
}

/**
 * Whether a value has a complete frame. That needs no key, because a head has its own checksum. Without the salt, no frame can be
 * authenticated.
 */
export function hasFrame(value: Uint8Array): boolean {
  const view = viewOf(value);
  for (let at = FRAMES_AT; at + FRAME_HEAD_BYTES + TAG_BYTES <= value.length; at += 1) {
    const length = view.getUint32(at, true);
    if (length >= TAG_BYTES && at + FRAME_HEAD_BYTES + length <= value.length && hasHead(value.subarray(at))) return true;
  }
  return false;
}

/** Whether `tail`, which is at `start` in its value and does not begin with an authentic frame, is what an interrupted write leaves. */
async function isTorn(cipher: Cipher, tail: Uint8Array, start: number, context: Uint8Array): Promise<boolean> {
  if (tail.length < FRAME_HEAD_BYTES + TAG_BYTES) return true;
  let end = tail.length;
  while (end > 0 && tail[end - 1] === 0) end -= 1;
  if (hasHead(tail)) {
    const bytes = frameBytes(tail);
    if (bytes < end) return false;
    if (bytes > tail.length || (end < bytes && bytes < tail.length)) return true;
    // The last sector may have only a byte or two of the frame.
    if (end < bytes - ((start + bytes - 1) % SECTOR_BYTES)) return true;
    return hasUnwrittenPart(tail.subarray(FRAME_HEAD_BYTES, bytes));
  }
  const hasContent = tail.subarray(FRAME_HEAD_BYTES, FRAME_HEAD_BYTES + TAG_BYTES).some((byte) => byte !== 0);
  // The first sector may have so few bytes of the frame that its loss changes only one.
  const isStartUnwritten =
    isZeros(tail.subarray(0, SECTOR_BYTES - (start % SECTOR_BYTES))) || (tail[0] === 0 && tail.length - end >= TAG_BYTES);
  if (hasContent && !isStartUnwritten && (frameBytes(tail) === tail.length || isAlmostHead(tail))) return false;
  // A frame is appended only after the one before it is stored.
  for (let offset = 1; offset < end; offset += 1) {
    const rest = tail.subarray(offset);
    if (hasHead(rest) && (await openFrame(cipher, rest, context)) !== undefined) return false;
  }
  return true;
}

/** Ciphertext is random, so zeros at its end, or a long run of them, are sectors that never reached the disk. */
function hasUnwrittenPart(sealed: Uint8Array): boolean {
  let zeros = 0;
  for (const byte of sealed) {
    zeros = byte === 0 ? zeros + 1 : 0;
    if (zeros === TAG_BYTES) return true;
  }
  return zeros >= 3;
}

/** Whether `bytes` begins with a frame's head in which one byte has changed. */
function isAlmostHead(bytes: Uint8Array): boolean {
  for (let offset = 0; offset < FRAME_HEAD_BYTES; offset += 1) {
    const head = Uint8Array.from(bytes.subarray(0, FRAME_HEAD_BYTES));
    for (let byte = 0; byte < 256; byte += 1) {
      head[offset] = byte;
      if (hasHead(head)) return true;
    }
  }
  return false;
}

export function hasHead(bytes: Uint8Array): boolean {
  if (bytes.length < FRAME_HEAD_BYTES) return false;
  return crc32(bytes.subarray(0, CHECKED_BYTES)) === viewOf(bytes).getUint32(CHECKED_BYTES, true);
}

export const frameBytes = (frame: Uint8Array): number => FRAME_HEAD_BYTES + viewOf(frame).getUint32(0, true);

export function nonceOf(frame: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(frame.subarray(4, CHECKED_BYTES));
  return nonce;
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
