// Seeded test data that LZ4 cannot shrink, for tests that depend on stored sizes or search stored bytes. It has no imports, so it runs on every host.
//
// Copies of one value compress against each other, so give each item its own. Equal seeds give equal data. Without a seed, each call gives new
// data, in the same sequence on every run.

const ALPHABET = new TextEncoder().encode('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_');
let unseededCalls = 0;

/** The 32-bit finalizer of MurmurHash3. */
function mix(number) {
  const first = Math.imul(number ^ (number >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

/**
 * @param {number} length
 * @param {number | string} [seed]
 */
export function incompressibleBytes(length, seed = `unseeded ${unseededCalls++}`) {
  let key = 1;
  for (const character of String(seed)) key = mix(key + character.charCodeAt(0));
  const words = new Int32Array(Math.ceil(length / 4));
  for (let at = 0; at < words.length; at += 1) words[at] = mix(key ^ mix(at));
  return new Uint8Array(words.buffer.slice(0, length));
}

/**
 * Base64url characters, which take one byte each and need no escaping. LZ4 has no entropy coding, so the small alphabet saves nothing.
 * @param {number} length
 * @param {number | string} [seed]
 */
export function incompressibleString(length, seed) {
  const bytes = incompressibleBytes(length, seed);
  for (let at = 0; at < length; at += 1) bytes[at] = ALPHABET[bytes[at] & 63];
  return new TextDecoder().decode(bytes);
}
