// Corrects one flipped bit in an encrypted value, for salvage. Only a value that passes authentication counts as corrected.

import { type Cipher, TAG_BYTES } from '../../../base/cipher.js';
import { correctByTrial, withFlippedBit } from '../../../base/flipped-bit.js';
import { FRAME_HEAD_BYTES, frameBytes, hasHead, nonceOf, openFrame } from './frames.js';
import { HEADER_BYTES, isEncrypted, Kind, kindOf, SALT_BYTES } from './header.js';

/** Bounds the time. Only commit batches are longer. */
const CORRECTED_BYTES_MAX = 1_048_576;
/** GCM's field is GF(2^128), with the coefficient of x^0 in the highest bit. */
const REDUCTION = 0xe1000000_00000000_00000000_00000000n;

/** The value with its header, its salt or its first frame corrected; undefined if they are intact, or have other damage. */
export async function correctValue(
  value: Uint8Array,
  cipherOf: (salt: Uint8Array) => Promise<Cipher>,
  context: Uint8Array,
): Promise<Uint8Array | undefined> {
  const frameAt = HEADER_BYTES + SALT_BYTES;
  const sealedAt = frameAt + FRAME_HEAD_BYTES;
  const cipher = (bytes: Uint8Array) => cipherOf(bytes.subarray(HEADER_BYTES, frameAt));
  const isFramed = (bytes: Uint8Array) =>
    isEncrypted(bytes) && kindOf(bytes) === Kind.Value && hasHead(bytes.subarray(frameAt));
  const isAuthentic = async (bytes: Uint8Array) =>
    isFramed(bytes) && openFrame(await cipher(bytes), bytes.subarray(frameAt), context);
  if (await isAuthentic(value)) return undefined;
  if (isFramed(value)) {
    const frame = value.subarray(frameAt);
    if (frameBytes(frame) > Math.min(frame.length, CORRECTED_BYTES_MAX)) return undefined;
    const bit = await flippedBit(
      await cipher(value),
      frame.subarray(FRAME_HEAD_BYTES, frameBytes(frame)),
      nonceOf(frame),
      context,
    );
    const corrected = bit === undefined ? undefined : withFlippedBit(value, 8 * sealedAt + bit);
    if (corrected !== undefined && (await isAuthentic(corrected))) return corrected;
  }
  return correctByTrial(value, sealedAt, isAuthentic);
}

const timesX = (element: bigint): bigint => (element & 1n ? (element >> 1n) ^ REDUCTION : element >> 1n);
const overX = (element: bigint): bigint => (element >> 127n ? ((element ^ REDUCTION) << 1n) | 1n : element << 1n);
const tagOf = (sealed: Uint8Array): bigint => sealed.subarray(-TAG_BYTES).reduce((tag, byte) => (tag << 8n) | BigInt(byte), 0n);

/**
 * The tag is linear in the ciphertext: bit j of the k-th block from the end adds x^j * H^(k + 1) to it, where H is the hash key. The
 * nonce is reused here, so no result of `seal` may leave this function.
 */
async function flippedBit(
  cipher: Cipher,
  sealed: Uint8Array,
  nonce: Uint8Array,
  context: Uint8Array,
): Promise<number | undefined> {
  const length = sealed.length - TAG_BYTES;
  // In counter mode, encrypting twice gives the same ciphertext, with the tag that fits it.
  const plaintext = await cipher.seal(sealed.subarray(0, length), nonce, context);
  const syndrome = tagOf(await cipher.seal(plaintext.subarray(0, length), nonce, context)) ^ tagOf(sealed);
  // One zero byte of associated data changes only the block of lengths, by x^60.
  const emptyTag = async (zeros: number) => tagOf(await cipher.seal(new Uint8Array(0), nonce, new Uint8Array(zeros)));
  let hashKey = (await emptyTag(0)) ^ (await emptyTag(1));
  for (let power = 0; power < 60; power += 1) hashKey = overX(hashKey);
  const coefficients = hashKey.toString(2).padStart(128, '0');
  const blocks = Math.ceil(length / TAG_BYTES);
  // H^0 stands for the tag itself, and H^1 for the block of lengths.
  for (let power = 0, effect = 1n << 127n; power <= blocks + 1; power += 1) {
    let next = 0n;
    for (let bit = 0; bit < 128; bit += 1, effect = timesX(effect)) {
      if (effect === syndrome) return (power === 0 ? 8 * length : 128 * (blocks + 1 - power)) + (bit ^ 7);
      if (coefficients[bit] === '1') next ^= effect;
    }
    effect = next;
  }
  return undefined;
}
