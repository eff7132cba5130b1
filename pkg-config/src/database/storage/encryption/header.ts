// The header of an encrypted value. Releases without encryption read it as a newer format, and do not touch the value.

/** `SNOWGLOB` and format version 5. The kind and the cipher (1) follow. */
const PREFIX = [0x53, 0x4e, 0x4f, 0x57, 0x47, 0x4c, 0x4f, 0x42, 5, 0];
const VERSION = 8;
const KIND = 10;
const CIPHER = 11;
export const HEADER_BYTES = 12;
/** In an ordinary value, the salt follows the header. */
export const SALT_BYTES = 16;
export const FRAMES_AT = HEADER_BYTES + SALT_BYTES;

/** An ordinary value, or the wrapped data key. */
export const Kind = { Value: 0, Key: 1 } as const;

export const headerOf = (kind: number): Uint8Array => Uint8Array.from([...PREFIX, kind, 1]);

export function isEncrypted(value: Uint8Array): boolean {
  return value.length >= HEADER_BYTES && PREFIX.every((byte, offset) => byte === value[offset]) && value[CIPHER] === 1;
}

/** Whether a value claims to be encrypted in a format version that is later than this one. */
export function isOfLaterCipher(value: Uint8Array): boolean {
  const version = value[VERSION]! + 256 * value[VERSION + 1]!;
  return startsValue(value) && version > PREFIX[VERSION]! && value[CIPHER] !== 0;
}

export const isZeros = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);

export const kindOf = (value: Uint8Array): number | undefined => value[KIND];

/** Whether appended bytes start a value, rather than continue one. */
export const startsValue = (bytes: Uint8Array): boolean => PREFIX.slice(0, 8).every((byte, offset) => byte === bytes[offset]);
