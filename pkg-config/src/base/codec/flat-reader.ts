// Finds the parts of a flat tree by position, without decoding the rest.
import { Tag } from './layout.js';
import { shortText } from './short-text.js';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** A collection starts with its tag and the length of the rest. */
export const COLLECTION_HEADER_BYTES = 5;

const isText = (tag: number | undefined): boolean => tag === Tag.S || tag === Tag.N || tag === Tag.B || tag === Tag.Time;
export const isMap = (tag: number | undefined): boolean => tag === Tag.M || tag === Tag.Attributes;
export const isCollection = (tag: number | undefined): boolean =>
  isMap(tag) || tag === Tag.L || tag === Tag.Ss || tag === Tag.Ns || tag === Tag.Bs;

/** The position after the varint at `at`. */
export function varintEnd(bytes: Uint8Array, at: number): number {
  let end = at + 1;
  while (bytes[end - 1]! >= 0x80) end += 1;
  return end;
}

export function varint(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let next = varintEnd(bytes, at) - 1; next >= at; next -= 1) value = (value << 7) | (bytes[next]! & 0x7f);
  return value >>> 0;
}

export const textEnd = (bytes: Uint8Array, at: number): number => varintEnd(bytes, at) + varint(bytes, at);

export function textAt(bytes: Uint8Array, at: number): string {
  const start = varintEnd(bytes, at);
  const length = varint(bytes, at);
  return shortText(bytes, start, length) ?? decoder.decode(bytes.subarray(start, start + length));
}

/** Compares ASCII without decoding it. */
export function isTextAt(bytes: Uint8Array, at: number, text: string): boolean {
  const start = varintEnd(bytes, at);
  for (let n = 0; n < text.length; n += 1) {
    const code = text.charCodeAt(n);
    if (code >= 0x80) return textAt(bytes, at) === text;
    if (code !== bytes[start + n]) return false;
  }
  return varint(bytes, at) === text.length;
}

export function valueEnd(bytes: Uint8Array, at: number): number {
  const tag = bytes[at];
  if (tag === Tag.Attribute) return valueEnd(bytes, at + 1);
  if (!isCollection(tag)) return isText(tag) ? textEnd(bytes, at + 1) : at + 1;
  return (
    at +
    COLLECTION_HEADER_BYTES +
    ((bytes[at + 1]! | (bytes[at + 2]! << 8) | (bytes[at + 3]! << 16) | (bytes[at + 4]! << 24)) >>> 0)
  );
}
