// Rejects the writes that a SQLite-backed Durable Object has no space for. A `put()` that fails with SQLITE_FULL rolls back the host's
// transaction and resets the object, so the database would never see the error.
import { StorageError } from '../../base/storage-error.js';
import { meansNoSqlite } from './no-sqlite.js';

interface Sql {
  /** Excludes free pages. */
  readonly databaseSize: number;
  exec(query: string, bytes: number): unknown;
}

const KB = 1024;
/** Half of the smallest limit of any plan. Probes are billed as writes, so a smaller object makes none. */
const ASSURED_BYTES = 500e6;
/** The documented limit, for a host that cannot be probed. */
export const LIMIT_BYTES = 10e9;
/** A probe looks this far ahead, so that the following writes need none. */
const LOOKAHEAD_BYTES = { first: 64 * KB, max: 1024 * KB };
/** Left free for page splits, which deletions can cause too. Small values, such as markers, may use half of it. */
const HEADROOM_BYTES = 32 * KB;
const SMALL_BYTES = 64;

/**
 * Allocates pages, and then fails by an integer overflow, so it stores nothing. It has a statement journal: on SQLITE_FULL, SQLite rolls back
 * only this statement. A row is limited to 2 MB.
 */
const PROBE = `CREATE TABLE snowglobe_space_probe AS
WITH RECURSIVE rest(n) AS (SELECT ? UNION ALL SELECT n - 1000000 FROM rest WHERE n > 0)
SELECT CASE WHEN n > 0 THEN zeroblob(min(n, 1000000)) ELSE abs(-9223372036854775808) END AS filler FROM rest`;

const isFull = (error: unknown): boolean => !(error instanceof StorageError) && String(error).includes('SQLITE_FULL');

const fullError = (cause: unknown): StorageError =>
  new StorageError('full', "the Durable Object's storage is full: SQLITE_FULL", { cause });

function rethrow(error: unknown): never {
  throw isFull(error) ? fullError(error) : error;
}

/** Set once a write has reset an object below {@link ASSURED_BYTES}. The isolate outlives the reset. */
let isLimitLow = false;

class Space {
  readonly #sql: Sql;
  /** The size to which the object is known to be able to grow. */
  #provenBytes: number;
  #lookaheadBytes = LOOKAHEAD_BYTES.first;
  /** The write budget until the size is read again. It is a small share of the free space, because the application writes too. */
  #creditBytes = 0;
  /** Admitted, and perhaps not written yet. */
  #pendingBytes = 0;
  #sizeBytes: number;

  /** @throws Error in an object without SQLite */
  constructor(sql: Sql) {
    this.#sql = sql;
    this.#sizeBytes = sql.databaseSize;
    // A runtime with this method can have any limit.
    this.#provenBytes = isLimitLow || 'setMaxPageCountForTest' in sql ? 0 : ASSURED_BYTES;
  }

  async write(valueBytes: number, write: () => Promise<void>): Promise<void> {
    // Keys and partly filled pages. An overwrite frees the old value only afterwards.
    const bytes = Math.ceil(valueBytes * 1.07);
    this.#pendingBytes += bytes;
    try {
      this.#creditBytes -= bytes + KB;
      if (this.#creditBytes < 0) this.#check(valueBytes > SMALL_BYTES ? HEADROOM_BYTES : HEADROOM_BYTES / 2);
      await write();
    } catch (error) {
      isLimitLow ||= isFull(error) && this.#sizeBytes < ASSURED_BYTES;
      rethrow(error);
    } finally {
      this.#pendingBytes -= bytes;
    }
  }

  #check(headroomBytes: number): void {
    this.#sizeBytes = this.#sql.databaseSize;
    // A deeper tree splits more pages.
    const needed = this.#pendingBytes + Math.ceil(headroomBytes * (1 + this.#sizeBytes / ASSURED_BYTES));
    while (this.#sizeBytes + needed > this.#provenBytes) {
      const lookahead = this.#lookaheadBytes;
      const error = this.#probe(needed + lookahead);
      if (String(error).includes('integer overflow')) {
        this.#provenBytes = this.#sizeBytes + needed + lookahead;
        this.#lookaheadBytes = Math.min(2 * lookahead + LOOKAHEAD_BYTES.first, LOOKAHEAD_BYTES.max);
      } else if (!isFull(error) && this.#sizeBytes + needed + lookahead <= LIMIT_BYTES) {
        // Another error proves nothing. The write goes ahead, and the next one probes again.
        return;
      } else if (lookahead > 0) this.#lookaheadBytes = 0;
      else throw fullError(error);
    }
    this.#creditBytes = (this.#provenBytes - this.#sizeBytes - needed) / 1024;
  }

  /** Returns the error of {@link PROBE}. */
  #probe(bytes: number): unknown {
    try {
      this.#sql.exec(PROBE, bytes);
      return undefined;
    } catch (error) {
      return error;
    }
  }
}

/** By `ctx.storage`. An object without SQLite has no limit of its own. */
const spaces = new WeakMap<object, Space | undefined>();

function spaceOf(storage: { readonly sql?: Sql }): Space | undefined {
  try {
    if (!spaces.has(storage)) spaces.set(storage, storage.sql && new Space(storage.sql));
  } catch (error) {
    if (meansNoSqlite(error)) spaces.set(storage, undefined);
  }
  return spaces.get(storage);
}

/** Calls `write` synchronously if `ctx.storage` has space for values of so many bytes. Otherwise it rejects with StorageError `full`. */
export function withSpace(storage: object, bytes: number, write: () => Promise<void>): Promise<void> {
  return spaceOf(storage)?.write(bytes, write) ?? Promise.resolve(write()).catch(rethrow);
}
