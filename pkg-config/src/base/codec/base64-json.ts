// DynamoDB JSON as text has binary values in base64, and the database's methods have them as bytes.

import { base64, decodeBase64 } from '../bytes.js';

/** A reviver for `JSON.parse`. */
export function fromBase64(name: string, value: unknown): unknown {
  const bytes = (text: unknown): unknown => (typeof text === 'string' ? decodeBase64(text) : text);
  if (name === 'BS' && Array.isArray(value)) return value.map(bytes);
  return name === 'B' ? bytes(value) : value;
}

/** A replacer for `JSON.stringify`. */
export function toBase64(_: string, value: unknown): unknown {
  return value instanceof Uint8Array ? base64(value) : value;
}
