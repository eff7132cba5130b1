// How stored values begin that are encrypted. Earlier releases take them for those of a later one, and leave them alone.

/** `SNOWGLOB`, format version 5, the kind, and cipher 1. */
const BEGINNING = [0x53, 0x4e, 0x4f, 0x57, 0x47, 0x4c, 0x4f, 0x42, 5, 0];
const VERSION = 8;
const KIND = 10;
const CIPHER = 11;
export const HEADER_BYTES = 12;

/** A value of the database, or the key of all values. */
export const Kind = { Value: 0, Key: 1 } as const;

export const headerOf = (kind: number): Uint8Array => Uint8Array.from([...BEGINNING, kind, 1]);

/** Whether a value is encrypted. */
export function isEncrypted(value: Uint8Array): boolean {
  return value.length >= HEADER_BYTES && BEGINNING.every((byte, at) => byte === value[at]) && value[CIPHER] === 1;
}

/** Whether a value claims to be encrypted in a format version that is later than this one. */
export function isOfLaterCipher(value: Uint8Array): boolean {
  const version = value[VERSION]! + 256 * value[VERSION + 1]!;
  return beginsValue(value) && version > BEGINNING[VERSION]! && value[CIPHER] !== 0;
}

export const kindOf = (value: Uint8Array): number | undefined => value[KIND];

/** Whether bytes begin a value, and do not go on with one. */
export const beginsValue = (bytes: Uint8Array): boolean => BEGINNING.slice(0, 8).every((byte, at) => byte === bytes[at]);
