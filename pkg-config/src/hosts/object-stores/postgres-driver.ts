// Sends a statement and its parameters through the application's PostgreSQL client.

import { base64 } from '../../base/bytes.js';
import { decodeBase64 } from '../../base/codec/base64-json.js';

export type Parameter = string | number | Uint8Array;

/** The members of all drivers. */
export interface Driver {
  query?(text: string, values: Parameter[]): PromiseLike<unknown>;
  unsafe?(text: string, values: Parameter[]): PromiseLike<unknown>;
  /** Of a `pg` client: `T` inside a transaction. */
  getTransactionStatus?(): string | null;
  /** Of postgres.js. */
  typed?(value: Parameter, oid: number): Parameter;
  /** Of a postgres.js transaction. */
  savepoint?: unknown;
  /** Of postgres.js, from version 4. */
  stats?: unknown;
  reserve?(): Promise<Driver & { release(): void }>;
}

const INT4_OID = 23;
const TEXT_OID = 25;

/** Its Base64 is native code. In Deno 2.1, only npm packages have it as a global. */
const hostBuffer = (): typeof Buffer | undefined =>
  globalThis.Buffer ?? globalThis.process?.getBuiltinModule?.('node:buffer')?.Buffer;

const encodeBytes = (bytes: Uint8Array): string =>
  hostBuffer()?.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64') ?? base64(bytes);

/** Decodes the result of `encode(…, 'base64')`. It is copied, because small `Buffer`s share their memory. */
export function decodeBytes(text: string): Uint8Array {
  const decoded = hostBuffer()?.from(text, 'base64');
  return decoded ? new Uint8Array(decoded) : decodeBase64(text);
}

const isPostgresJs = (client: Driver): boolean => !client.query && typeof client.typed === 'function';

/** The expression for a parameter with bytes. postgres.js would send them as hexadecimal digits, which Deno 2.1 concatenates one by one. */
export const bytea = (client: Driver, placeholder: string): string =>
  isPostgresJs(client) ? `decode(${placeholder}::text, 'base64')` : `${placeholder}::bytea`;

/** postgres.js 4 needs another round trip to learn the type of any parameter that has none. Version 3 always does. */
function typed(client: Driver, value: Parameter): Parameter {
  if (typeof value === 'number') return client.typed!(value, INT4_OID);
  return client.typed!(typeof value === 'string' ? value : encodeBytes(value), TEXT_OID);
}

/**
 * postgres.js 4 pipelines statements when its pool is busy, and some transaction poolers then lose responses. A reserved connection has only
 * this statement. Version 3 pipelines nothing behind one with parameters, and would return a lost reserved connection to its pool.
 */
export async function query(client: Driver, text: string, values: Parameter[]): Promise<unknown> {
  if (client.query) return client.query(text, values);
  const reserved = client.stats ? await client.reserve?.() : undefined;
  try {
    return await (reserved ?? client).unsafe!(
      text,
      isPostgresJs(client) ? values.map((value) => typed(client, value)) : values,
    );
  } finally {
    reserved?.release();
  }
}
