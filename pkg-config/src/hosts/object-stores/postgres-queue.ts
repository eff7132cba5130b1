// The queue of a database's writers, which is an advisory lock. A turn is a transaction of two round trips: the first waits for the lock and
// reads the log, and the second creates a slot and commits. Safety does not depend on it, so any failure only ends the turn.

import { crc32 } from '../../base/checksum.js';
import type { QueueLimits } from '../../database/storage/chained-store.js';
import { isLockTimeout } from './postgres-driver.js';
import { type Connection, hasOneConnection, type Pool, reserve } from './postgres-pool.js';
import type { LocalSettings } from './postgres-settings.js';
import type { Statement } from './postgres-statement.js';

/** Every release must use the same locks, or its writers would compete with those of the others. */
const lockKey = (name: string): number => crc32(new TextEncoder().encode(name)) >>> 1;
/** All databases share the seats, as they share a pooler's connections. */
const SEAT_KEY = lockKey('snowglobe seats');

/** The arguments of the lock of the database that has this prefix. */
export const turnLock =
  (table: string, prefix: string): Statement =>
  (bind) =>
    `${lockKey(table)}, ${bind(lockKey(prefix))}::int`;

interface Turn {
  /** Set while it has the lock. */
  connection?: Connection;
}

export class PostgresQueue {
  #turn: Turn | undefined;
  /** The end of the latest wait. One that is abandoned continues in the server, and the next must not take another connection. */
  #waited: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly pool: Pool,
    private readonly table: string,
    private readonly settings: LocalSettings,
  ) {}

  get hasTurn(): boolean {
    return this.#turn?.connection !== undefined;
  }

  /** A condition that fails during the turn of another writer. */
  isFree(prefix: string): Statement {
    return (bind) => `pg_try_advisory_xact_lock(${turnLock(this.table, prefix)(bind)})`;
  }

  /** Waits for a turn, and executes `read` in it. Returns undefined if the queue is full, or after {@link leave}. */
  enter(prefix: string, limits: QueueLimits, read: Statement): Promise<{ hasWaited: boolean; rows: string[] } | undefined> {
    this.leave();
    const { seats, waitMs, idleMs } = limits;
    // A holder that does not receive a long response is not idle. An error would undo the timeouts, but for the savepoint.
    // Each statement takes its own snapshot when it is bound, so the read sees the commit of the previous holder.
    const statements: Statement[] = [
      () => 'BEGIN ISOLATION LEVEL READ COMMITTED',
      () => `SET LOCAL lock_timeout = ${waitMs}`,
      () => `SET LOCAL idle_in_transaction_session_timeout = ${idleMs}`,
      () => `SET LOCAL tcp_user_timeout = ${idleMs}`,
      () => 'SAVEPOINT queued',
      (bind) => `SELECT CASE WHEN ${this.isFree(prefix)(bind)} THEN 'free'
  WHEN EXISTS (SELECT FROM generate_series(1, ${seats}) seat WHERE pg_try_advisory_xact_lock(${SEAT_KEY}, seat))
  THEN 'waited' || pg_advisory_xact_lock(${turnLock(this.table, prefix)(bind)})::text ELSE 'full' END WHERE ${this.settings.limitTransaction}`,
      () => 'RELEASE queued',
      read,
    ];
    const entered = this.#waited.then(async () => {
      if (this.#turn !== turn) return undefined;
      const connection = await reserve(this.pool);
      try {
        if (this.#turn !== turn) return void connection.release();
        const [outcome, ...rows] = await connection.batch(statements);
        if (this.#turn !== turn || outcome === 'full') return void connection.rollBack();
        turn.connection = connection;
        return { hasWaited: outcome === 'waited', rows };
      } catch (error) {
        connection.rollBack();
        throw error;
      }
    });
    const turn: Turn = {};
    this.#waited = entered.catch(() => {});
    this.#turn = turn;
    return entered;
  }

  /** Executes a read in the turn, which may have the only connection. Returns undefined if it has to be sent to the pool. */
  async read(statement: Statement): Promise<string[] | undefined> {
    if (this.#turn !== undefined && hasOneConnection(this.pool)) await this.#waited;
    const turn = this.#turn;
    return turn?.connection?.query(statement).catch(() => void (turn === this.#turn && this.leave()));
  }

  /**
   * Ends the turn with a write. If it returns undefined, the write has to be sent to the pool, although it may be committed.
   *
   * @throws a lock timeout, which the pool would only repeat
   */
  async commit(statement: Statement): Promise<string[] | undefined> {
    const connection = this.#turn?.connection;
    this.#turn = undefined;
    try {
      // A client that is cut off between the two keeps its slot from all others, so nothing else may follow the write.
      const rows = await connection?.batch([statement, () => 'COMMIT']);
      connection?.release();
      return rows;
    } catch (error) {
      connection?.rollBack();
      if (isLockTimeout(error)) throw error;
      return undefined;
    }
  }

  /** To be called before any other write. That cannot be part of the turn, which may be rolled back. */
  makeRoom(): void {
    if (this.hasTurn && hasOneConnection(this.pool)) this.leave();
  }

  leave(): void {
    this.#turn?.connection?.rollBack();
    this.#turn = undefined;
  }
}
