// CRC-32, for encrypted frames, and for the server's responses where Node has no `zlib.crc32`.

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit += 1) remainder = (remainder >>> 1) ^ (remainder & 1 ? 0xedb8_8320 : 0);
  return remainder;
});

/** The checksum of `bytes`, as an unsigned number. */
export function crc32(bytes: Uint8Array): number {
  let remainder = 0xffff_ffff;
  // Indexed, because an iterator is slower, and a shared store checks every commit.
  for (let at = 0; at < bytes.length; at += 1) remainder = (remainder >>> 8) ^ table[(remainder ^ bytes[at]!) & 0xff]!;
  return (remainder ^ 0xffff_ffff) >>> 0;
}
