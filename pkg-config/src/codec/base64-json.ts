// DynamoDB JSON as text has binary values in base64, and the database's methods have them as bytes.

/** A reviver for `JSON.parse`. */
export function fromBase64(name: string, value: unknown): unknown {
  const bytes = (text: unknown): unknown =>
    typeof text === 'string' ? Uint8Array.from(atob(text), (character) => character.charCodeAt(0)) : text;
  if (name === 'BS' && Array.isArray(value)) return value.map(bytes);
  return name === 'B' ? bytes(value) : value;
}

/** A replacer for `JSON.stringify`. */
export function toBase64(_: string, value: unknown): unknown {
  return value instanceof Uint8Array ? btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join('')) : value;
}
