// Reserves a connection of the application's pool, for a statement or a transaction.

import { type BatchDriver, sendBatch } from './postgres-batch.js';
import { columnOf, type Driver, send } from './postgres-driver.js';
import type { Statement } from './postgres-statement.js';

/** A `Pool` of `pg`, or the `sql` of postgres.js 4. */
export interface Pool extends BatchDriver {
  options?: { max?: unknown };
  connect?(): Promise<PooledClient>;
}

interface PooledClient extends BatchDriver {
  /** Of `pg`: false while a query is in flight. */
  readyForQuery?: boolean;
  /** postgres.js closes a connection in a transaction by itself. */
  release(destroys?: boolean): void;
  on?(event: 'error', listener: () => void): void;
  off?(event: 'error', listener: () => void): void;
}

/** Both calls return the only column of all rows. */
export interface Connection {
  query(statement: Statement): Promise<string[]>;
  /** Executes several statements in one round trip. */
  batch(statements: readonly Statement[]): Promise<string[]>;
  /** Only outside a transaction. */
  release(): void;
  /** Also releases it. */
  rollBack(): void;
}

const NO_CONNECTION =
  'the application has left a transaction open on every connection of the pool. Run COMMIT or ROLLBACK before release()';

/** By pool, the connections that all calls of {@link acquire} hold aside. Otherwise two could wait for each other's. */
const heldAside = new WeakMap<Pool, number>();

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

/** Without a listener, the loss of a `pg` connection ends the process. */
const ignore = (): void => {};

function release(client: PooledClient, destroys = false): void {
  client.off?.('error', ignore);
  client.release(destroys);
}

const isInTransaction = (client: Driver): boolean => (client.getTransactionStatus?.() ?? 'I') !== 'I';

/** Takes a connection without an open transaction, whose rollback would undo an acknowledged write. Only the application may end that. */
async function acquire(pool: Pool): Promise<PooledClient> {
  const aside: PooledClient[] = [];
  try {
    for (;;) {
      const client: PooledClient = await (pool.query ? pool.connect!() : pool.reserve!());
      client.on?.('error', ignore);
      try {
        // The status is that of the last response, and the application may not have awaited its BEGIN or ROLLBACK.
        if (client.readyForQuery === false || isInTransaction(client)) await client.query!('', []);
      } catch (error) {
        release(client, true);
        throw error;
      }
      if (!isInTransaction(client)) return client;
      aside.push(client);
      heldAside.set(pool, (heldAside.get(pool) ?? 0) + 1);
      if (heldAside.get(pool)! >= Number(pool.options?.max ?? 1)) throw new Error(NO_CONNECTION);
    }
  } finally {
    if (aside.length > 0) heldAside.set(pool, heldAside.get(pool)! - aside.length);
    for (const client of aside) release(client);
  }
}

/**
 * postgres.js 4 pipelines statements when its pool is busy, and some transaction poolers then lose responses. A reserved connection has only
 * this statement. Version 3 pipelines nothing behind one with parameters, and would return a lost reserved connection to its pool.
 */
export async function query(client: Driver, statement: Statement): Promise<unknown> {
  if (!isPool(client)) return send(client, statement);
  const reserved = await acquire(client);
  let hasFailed = true;
  try {
    const sent = send(client, statement, reserved);
    const result = await sent;
    // postgres.js shows a transaction only now. It closes that connection at the release, so a retry gets another.
    if (Object(sent).connection?.status === 'T') throw new Error(NO_CONNECTION);
    hasFailed = false;
    return result;
  } finally {
    // As in `pool.query()` of `pg`, an error closes the connection, which may lead to a former primary.
    release(reserved, hasFailed);
  }
}

export async function reserve(pool: Pool): Promise<Connection> {
  const client = await acquire(pool);
  // Some transaction poolers lose the responses to pipelined statements.
  let previous: Promise<unknown> = Promise.resolve();
  function inOrder<Result>(call: () => PromiseLike<Result>): Promise<Result> {
    const result = previous.then(call, call);
    previous = result;
    return result;
  }
  const query = async (statement: Statement) => columnOf(await inOrder(() => send(pool, statement, client)))!;
  return {
    query,
    batch: (statements) => inOrder(() => sendBatch(pool, client, statements)),
    release: () => release(client),
    rollBack: () =>
      void query(() => 'ROLLBACK').then(
        () => release(client),
        () => release(client, true),
      ),
  };
}
