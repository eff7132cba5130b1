// The hash that places a partition key, as src/value/key computes it.
import { md5 } from '@noble/hashes/legacy.js';
import { bytesToHex } from '@noble/hashes/utils.js';

/** An attribute value. */
export interface KeyValue {
  /** The bytes that are hashed; undefined if no key can have this value. */
  keyBytes(): Uint8Array | undefined;
}

const EXPONENT_BIAS = 192;
const ZERO = 128;
const NEGATIVE_END = 102;
const PAIRS_MAX = 20;
/** Only padding makes a valid number longer. The bound limits the backtracking below. */
const NUMBER_LENGTH_MAX = 512;

/** The ordered bytes of a number: its power of 100, its digits in pairs, and a terminator if it is negative and not of full length. */
export function numberBytes(text: string): Uint8Array | undefined {
  const parts = text.length > NUMBER_LENGTH_MAX ? null : /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(text);
  if (parts === null) return undefined;
  const [, sign, whole, fraction = '', exponent = '0'] = parts;
  const unpadded = (whole + fraction).replace(/^0+/, '');
  if (unpadded === '') return Uint8Array.of(ZERO);
  const point = unpadded.length - fraction.length + Number(exponent);
  const digits = (point % 2 === 0 ? '' : '0') + unpadded.replace(/0+$/, '');
  const pairs = digits.match(/\d\d?/g)!.map((pair) => Number(pair.padEnd(2, '0')));
  const power = Math.ceil(point / 2) + EXPONENT_BIAS;
  if (sign !== '-') return Uint8Array.of(power, ...pairs.map((pair) => pair + 1));
  return Uint8Array.of(~power, ...pairs.map((pair) => 101 - pair), ...(pairs.length < PAIRS_MAX ? [NEGATIVE_END] : []));
}

// The hasher and its output are reused: allocating them costs more than the hash.
const prefixed = /* @__PURE__ */ (() => md5.create().update(new TextEncoder().encode('Outliers')))();
const hasher = /* @__PURE__ */ md5.create();
const digest = /* @__PURE__ */ new Uint8Array(16);
const hashBytes = /* @__PURE__ */ digest.subarray(0, 8);

/** Returns 16 hexadecimal digits, or undefined if an attribute of the partition key is missing or cannot be part of a key. */
export function partitionHash(values: readonly (KeyValue | undefined)[]): string | undefined {
  prefixed._cloneInto(hasher);
  for (const value of values) {
    const bytes = value?.keyBytes();
    if (bytes === undefined) return undefined;
    hasher.update(bytes);
  }
  hasher.digestInto(digest);
  return bytesToHex(hashBytes);
}
