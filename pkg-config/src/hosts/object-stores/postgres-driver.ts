// Sends a statement and its parameters through the application's PostgreSQL client.

import { encodeBytes, type Parameter, type Statement } from './postgres-statement.js';

/** The members of all drivers. */
export interface Driver {
  query?(text: string, values: Parameter[]): PromiseLike<unknown>;
  unsafe?(text: string, values: Parameter[], options?: { simple: boolean }): PromiseLike<unknown>;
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

const isPostgresJs = (client: Driver): boolean => !client.query && typeof client.typed === 'function';

/** The expression for a parameter with bytes. postgres.js would send them as hexadecimal digits, which Deno 2.1 concatenates one by one. */
const bytea = (client: Driver, placeholder: string): string =>
  isPostgresJs(client) ? `decode(${placeholder}::text, 'base64')` : `${placeholder}::bytea`;

/** postgres.js 4 needs another round trip to learn the type of any parameter that has none. Version 3 always does. */
function typed(client: Driver, value: Parameter): Parameter {
  if (typeof value === 'number') return client.typed!(value, INT4_OID);
  return client.typed!(typeof value === 'string' ? value : encodeBytes(value), TEXT_OID);
}

export function bound(client: Driver, statement: Statement): { text: string; values: Parameter[] } {
  const values: Parameter[] = [];
  const text = statement((value) => {
    const placeholder = `$${values.push(isPostgresJs(client) ? typed(client, value) : value)}`;
    return typeof value === 'object' ? bytea(client, placeholder) : placeholder;
  });
  return { text, values };
}

/** `connection` is `client`, or one that it has reserved. */
export function send(client: Driver, statement: Statement, connection = client): PromiseLike<unknown> {
  const { text, values } = bound(client, statement);
  return client.query ? connection.query!(text, values) : connection.unsafe!(text, values);
}

/** The only column of a result, which the client may rename. Undefined if it is no result. */
export function columnOf(result: unknown): string[] | undefined {
  const rows = Object(result).rows ?? result;
  return Array.isArray(rows) ? Array.from(rows, (row) => Object.values<string>(row)[0]!) : undefined;
}

/** The SQLSTATE, or '' if no response has caused the error. Bun has it in `errno`. System codes such as EPIPE start with E. */
export function sqlState(error: unknown): string {
  const { code, errno } = Object(error);
  return [code, errno].find((state) => typeof state === 'string' && /^[^E]\w{4}$/.test(state)) ?? '';
}

export const isLockTimeout = (error: unknown): boolean => sqlState(error) === '55P03';
