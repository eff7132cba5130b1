// The hash that places a partition key, as src/value/key computes it.
import { md5 } from '@noble/hashes/legacy.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { joined } from '../base/bytes.js';
import { isRecord } from '../base/checks.js';

const utf8 = new TextEncoder();
const PREFIX = utf8.encode('Outliers');

const EXPONENT_BIAS = 192;
const ZERO = 128;
const NEGATIVE_END = 102;
const PAIRS_MAX = 20;
/** Only padding makes a valid number longer. The bound limits the backtracking below. */
const NUMBER_LENGTH_MAX = 512;

/** The ordered bytes of a number: its power of 100, its digits in pairs, and a terminator if it is negative and not of full length. */
function numberBytes(text: string): Uint8Array | undefined {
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

function partBytes(value: unknown): Uint8Array | undefined {
  if (!isRecord(value)) return undefined;
  const { S, N, B } = value;
  if (typeof S === 'string') return utf8.encode(S);
  if (typeof N === 'string') return numberBytes(N);
  if (typeof B === 'string') return Uint8Array.from(atob(B), (character) => character.charCodeAt(0));
  return B instanceof Uint8Array ? B : undefined;
}

/**
 * Returns 16 hexadecimal digits, or undefined if a value cannot be part of a key.
 *
 * @param values the attributes of the partition key in DynamoDB JSON, with binary as bytes or base64
 * @throws if the base64 is invalid
 */
export function partitionHash(values: readonly unknown[]): string | undefined {
  const parts = values.map(partBytes);
  if (!parts.every((part) => part !== undefined)) return undefined;
  return bytesToHex(md5(joined([PREFIX, ...parts])).subarray(0, 8));
}
