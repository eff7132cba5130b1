// Reserves a connection of the application's pool for a transaction.

import { columnOf, type Driver, send } from './postgres-driver.js';
import { type Statement, withLiterals } from './postgres-statement.js';

/** A `Pool` of `pg`, or the `sql` of postgres.js 4. */
export interface Pool extends Driver {
  options?: { max?: unknown };
  connect?(): Promise<PooledClient>;
}

interface PooledClient extends Driver {
  /** postgres.js closes a connection in a transaction by itself. */
  release(destroys?: boolean): void;
  on?(event: 'error', listener: () => void): void;
  off?(event: 'error', listener: () => void): void;
}

/** Both calls return the only column of all rows. */
export interface Connection {
  query(statement: Statement): Promise<string[]>;
  /** Executes several statements in one round trip. */
  script(statements: Statement): Promise<string[]>;
  /** Only outside a transaction. */
  release(): void;
  /** Also releases it. */
  rollBack(): void;
}

function ownerOf(object: object | null, member: string): object | null {
  return object === null || Object.hasOwn(object, member) ? object : ownerOf(Object.getPrototypeOf(object), member);
}

/**
 * On a single connection, a transaction would include the application's statements. A pool whose `query()` is overridden may select a role
 * or a server there.
 */
export function isPool(client: Driver): client is Pool {
  if (!client.query) return client.stats !== undefined && client.reserve !== undefined;
  const prototype = ownerOf(client, 'totalCount');
  return prototype !== client && 'connect' in client && client.query === (prototype as Driver | null)?.query;
}

export const hasOneConnection = (pool: Pool): boolean => Number(pool.options?.max) === 1;

export async function reserve(pool: Pool): Promise<Connection> {
  const client: PooledClient = await (pool.query ? pool.connect!() : pool.reserve!());
  if ((client.getTransactionStatus?.() ?? 'I') !== 'I') {
    client.release();
    throw new Error('the application has left a transaction open on this connection');
  }
  // Without a listener, the loss of a `pg` connection ends the process.
  const ignore = (): void => {};
  client.on?.('error', ignore);
  const release = (): void => {
    client.off?.('error', ignore);
    client.release();
  };
  // Some transaction poolers lose the responses to pipelined statements.
  let previous: Promise<unknown> = Promise.resolve();
  function inOrder<Result>(call: () => PromiseLike<Result>): Promise<Result> {
    const result = previous.then(call, call);
    previous = result;
    return result;
  }
  const script = (text: string) => inOrder(() => client.query?.(text, []) ?? client.unsafe!(text, []));
  return {
    query: async (statement) => columnOf(await inOrder(() => send(pool, statement, client)))!,
    // There is a result for each statement. If only one has rows, postgres.js returns those.
    script: async (statements) =>
      columnOf(((await script(withLiterals(statements))) as object[]).flatMap((result) => Object(result).rows ?? result))!,
    release,
    rollBack: () => void script('ROLLBACK').then(release, () => client.release(true)),
  };
}
