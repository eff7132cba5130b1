// DynamoDB JSON as text has binary values in base64, and the database's methods have them as bytes.

export function decodeBase64(text: string): Uint8Array {
  const characters = atob(text);
  const bytes = new Uint8Array(characters.length);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = characters.charCodeAt(at);
  return bytes;
}

/** A reviver for `JSON.parse`. */
export function fromBase64(name: string, value: unknown): unknown {
  const bytes = (text: unknown): unknown => (typeof text === 'string' ? decodeBase64(text) : text);
  if (name === 'BS' && Array.isArray(value)) return value.map(bytes);
  return name === 'B' ? bytes(value) : value;
}

/** A replacer for `JSON.stringify`. */
export function toBase64(_: string, value: unknown): unknown {
  return value instanceof Uint8Array ? btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join('')) : value;
}
