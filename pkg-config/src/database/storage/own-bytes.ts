/** The same bytes in a buffer of their own. Stores that copy values as `structuredClone` does take the whole buffer of a part along. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice();
}
