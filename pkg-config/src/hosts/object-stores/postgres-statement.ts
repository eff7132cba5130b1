// The values of a statement. They are always parameters, because servers and tracers log its text.

import { base64, decodeBase64 } from '../../base/bytes.js';

export type Parameter = string | number | Uint8Array;

/** Returns its text. `bind` returns the expression for a value, which is a `bytea` for bytes. */
export type Statement = (bind: (value: Parameter) => string) => string;

/** Its Base64 is native code. In Deno 2.1, only npm packages have it as a global. */
const hostBuffer = (): typeof Buffer | undefined =>
  globalThis.Buffer ?? globalThis.process?.getBuiltinModule?.('node:buffer')?.Buffer;

export const encodeBytes = (bytes: Uint8Array): string =>
  hostBuffer()?.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64') ?? base64(bytes);

/** Decodes the result of `encode(…, 'base64')`. It is copied, because small `Buffer`s share their memory. */
export function decodeBytes(text: string): Uint8Array {
  const decoded = hostBuffer()?.from(text, 'base64');
  return decoded ? new Uint8Array(decoded) : decodeBase64(text);
}

/** An escape string means the same with either setting of `standard_conforming_strings`. */
export const stringLiteral = (text: string): string => `E'${text.replace(/['\\]/g, '$&$&')}'`;
