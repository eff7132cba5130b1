// Sends several statements with their parameters in one round trip: Parse, Bind and Execute for each, and one Sync. A script would have the
// values in its text, which servers log. A driver's pipelining has a Sync for each statement, and some poolers then lose responses.

import { bound, columnOf, type Driver } from './postgres-driver.js';
import type { Parameter, Statement } from './postgres-statement.js';

/** The connection of a `pg` client. */
interface PgConnection {
  readonly stream: { cork?(): void; uncork?(): void };
  sync(): void;
}

interface PgQuery {
  requiresPreparation?(): boolean;
  submit(connection: PgConnection): void;
}

type PgQueryClass = new (config: {
  text: string;
  values?: Parameter[];
  queryMode?: 'extended';
  callback?(error: unknown, results: unknown): void;
}) => PgQuery;

export interface BatchDriver extends Driver {
  /** Of a `pg` pool. */
  Client?: { Query?: PgQueryClass };
  /** Of postgres.js, from version 4.1. */
  batch?(queries: PromiseLike<unknown>[]): PromiseLike<unknown>;
}

/** `pg` before 8.12 ignores `queryMode`, and its native client has no access to the protocol. */
export function hasBatches(pool: BatchDriver): boolean {
  if (!pool.query) return pool.batch !== undefined;
  const Query = pool.Client?.Query;
  return Query !== undefined && new Query({ text: '', queryMode: 'extended' }).requiresPreparation?.() === true;
}

/** One query receives all results, as it would for a script. */
function sendWithPg(Query: PgQueryClass, client: Driver, parts: ReturnType<typeof bound>[]): Promise<unknown> {
  return new Promise((resolve, reject) => {
    // Only tracers read this text.
    const text = parts.map((part) => part.text).join(';\n');
    const batch = new Query({ text, callback: (error, results) => (error ? reject(error) : resolve(results)) });
    batch.submit = (connection) => {
      const withoutSync: PgConnection = Object.create(connection, { sync: { value() {} } });
      connection.stream.cork?.();
      try {
        for (const part of parts) new Query({ ...part, queryMode: 'extended' }).submit(withoutSync);
        connection.sync();
      } finally {
        connection.stream.uncork?.();
      }
    };
    (client as unknown as { query(query: PgQuery): void }).query(batch);
  });
}

/** Returns the only column of all rows. `client` is a reserved connection of a pool that {@link hasBatches}. */
export async function sendBatch(pool: BatchDriver, client: BatchDriver, statements: readonly Statement[]): Promise<string[]> {
  const parts = statements.map((statement) => bound(pool, statement));
  const results = await (pool.query
    ? sendWithPg(pool.Client!.Query!, client, parts)
    : client.batch!(parts.map(({ text, values }) => client.unsafe!(text, values, { simple: false }))));
  return (results as unknown[]).flatMap((result) => columnOf(result)!);
}
