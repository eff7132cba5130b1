// The table layout of a SQLite-backed object: segments and the reserve are rows of a rowid table. A search of the key-value table reads the
// whole of each row that it compares, so large values there slow down every call. See "The table layout" in docs/internals/storage-format.md.
//
// A value is in one of the two tables, never in both. The rows of a database count only while it has the layout marker.
import { StorageError, storageError } from '../../base/storage-error.js';
import type { StorageOperation } from '../../database/storage/adapter.js';
import { deletionKey, journalPrefix, layoutMarkerKey } from '../../database/storage/keys.js';
import { ownBytes } from '../../database/storage/own-bytes.js';
import { meansNoSqlite } from './no-sqlite.js';

/** The synchronous API of `ctx.storage`. */
export interface SqliteStorage {
  readonly kv: {
    get(key: string): unknown;
    put(key: string, value: unknown): void;
    delete(key: string): boolean;
    list(options: { prefix: string; startAfter?: string; limit: number }): Iterable<[string, unknown]>;
  };
  readonly sql: {
    exec<Row>(query: string, ...bindings: unknown[]): { toArray(): Row[]; readonly rowsWritten: number };
  };
  transactionSync(work: () => void): void;
}

/** The store as errors name it. */
export const STORE = "the Durable Object's storage";

const CREATE = 'CREATE TABLE IF NOT EXISTS snowglobe_values (id INTEGER PRIMARY KEY, key TEXT NOT NULL, value BLOB NOT NULL)';
const GET = 'SELECT value FROM snowglobe_values WHERE id = ? AND key = ?';
const GET_RANGE = 'SELECT substr(value, ?, ?) AS value FROM snowglobe_values WHERE id = ? AND key = ?';
const PUT =
  'INSERT INTO snowglobe_values VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET value = excluded.value WHERE key = excluded.key';
const DELETE = 'DELETE FROM snowglobe_values WHERE id = ? AND key = ?';
const KEYS = 'SELECT key FROM snowglobe_values WHERE id >= ? AND id < ?';

/** A root of format 12, which earlier releases reject as `newer`. With an `encryptionKey`, they need a cipher other than 0 for that. */
const MARKER = 'SNOWGLOB\x0c\0\0\x01';
const MARKER_SUFFIX = /* @__PURE__ */ layoutMarkerKey('');
const DELETION_SUFFIX = /* @__PURE__ */ deletionKey('');
const ROOTS_SUFFIX = '/manifest/';

/** The end of a key that belongs in the table, or of a prefix of the keys of one group. It captures a segment's checkpoint. */
const LARGE_VALUE = /\/(?:segment\/([0-9a-f]{8})-|reserve\/)[^/]*$/;
/** The end of any prefix that is longer than `{database}/`, and may match such keys. */
const LARGE_PREFIX = /\/(?:(?:segment|reserve)\/[^/]*|[rs][a-z]*)$/;

const GROUPS = 2 ** 21;
const GROUP_IDS = 2 ** 32;

const firstIdOf = ([, checkpoint = '0']: RegExpExecArray): number => (Number.parseInt(checkpoint, 16) % GROUPS) * GROUP_IDS;

/** The rowid is derived from the key, because each entry of an index would be another billed row. */
function idOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return firstIdOf(LARGE_VALUE.exec(key)!) + (hash >>> 0);
}

function databaseOf(key: string, ending = LARGE_VALUE): string | undefined {
  const found = ending.exec(key);
  return found === null ? undefined : key.slice(0, found.index);
}

const without = (key: string, suffix: string): string | undefined =>
  key.endsWith(suffix) ? key.slice(0, -suffix.length) : undefined;

const missingTable = (database: string): StorageError =>
  new StorageError('damaged', `the SQL table snowglobe_values, which holds data of the database "${database}", is missing`);

function probeSqlite({ kv, sql, transactionSync }: Partial<SqliteStorage>): boolean {
  if (!kv || !sql || !transactionSync) return false;
  kv.get('');
  return true;
}

const tables = new WeakMap<object, ValueTable>();

/** The table of a `ctx.storage`. All its adapters share it. */
export function valueTableOf(storage: object): ValueTable {
  if (!tables.has(storage)) tables.set(storage, new ValueTable(storage));
  return tables.get(storage)!;
}

/** All methods are synchronous, so no other write or removal comes between their steps. */
export class ValueTable {
  /** Whether a new database gets this layout. */
  isDefaultFor: (database: string) => boolean = () => false;
  /** Whether a database has the marker. It may be stale after `deleteAll()` or a rollback, so a write confirms it. */
  readonly #isMarked = new Map<string, boolean>();
  readonly #storage: Partial<SqliteStorage>;
  #hasSqlite: boolean | undefined;

  constructor(storage: object) {
    this.#storage = storage;
    // Otherwise a single error could decide the layout of a new database.
    void this.sqlite;
  }

  /** @throws StorageError if a failure of the storage leaves that unknown */
  hasSqlite(): boolean {
    try {
      this.#hasSqlite ??= probeSqlite(this.#storage);
    } catch (error) {
      if (!meansNoSqlite(error)) throw storageError(STORE, error);
      this.#hasSqlite = false;
    }
    return this.#hasSqlite;
  }

  /** Undefined unless the object is known to have SQLite. So an object without it keeps working if the host rewords its error. */
  get sqlite(): SqliteStorage | undefined {
    try {
      return this.hasSqlite() ? (this.#storage as SqliteStorage) : undefined;
    } catch {
      return undefined;
    }
  }

  #readMarker(database: string): boolean {
    const { sqlite } = this;
    if (sqlite === undefined) return false;
    const isMarked = sqlite.kv.get(layoutMarkerKey(database)) !== undefined;
    this.#isMarked.set(database, isMarked);
    return isMarked;
  }

  #mayHold(database: string | undefined): database is string {
    return database !== undefined && (this.#isMarked.get(database) ?? this.#readMarker(database));
  }

  /** Whether a database has this layout. */
  holds(database: string): boolean {
    return this.#isMarked.get(database) !== false && this.#readMarker(database);
  }

  /** The same, for `status()`. Writes and cached reads do not touch the table. @throws StorageError `damaged` if it is missing */
  verify(database: string): boolean {
    const holds = this.holds(database);
    if (holds && this.#execute(KEYS, 0, 0) === undefined) throw missingTable(database);
    return holds;
  }

  /** Returns undefined if the table is missing. */
  #execute<Row>(query: string, ...bindings: unknown[]): { rows: Row[]; rowsWritten: number } | undefined {
    try {
      const cursor = this.sqlite?.sql.exec<Row>(query, ...bindings);
      return cursor && { rows: cursor.toArray(), rowsWritten: cursor.rowsWritten };
    } catch (error) {
      if (String(error).includes('no such table')) return undefined;
      throw error;
    }
  }

  /** Returns undefined if the key-value table has to be read. @throws StorageError `damaged` if the table is missing */
  get(key: string): Uint8Array | undefined {
    const database = databaseOf(key);
    if (!this.#mayHold(database)) return undefined;
    const result = this.#execute<{ value: ArrayBuffer }>(GET, idOf(key), key);
    if (result === undefined && this.#readMarker(database)) throw missingTable(database);
    const row = result?.rows[0];
    return row && new Uint8Array(row.value);
  }

  /** Reads part of a value from either table. Of a row, only that part is copied to JavaScript. */
  getRange(key: string, offset: number, length: number): Uint8Array | undefined {
    if (this.#mayHold(databaseOf(key))) {
      const row = this.#execute<{ value: ArrayBuffer }>(GET_RANGE, offset + 1, length, idOf(key), key)?.rows[0];
      if (row !== undefined) return new Uint8Array(row.value);
    }
    const value = this.sqlite?.kv.get(key);
    return value instanceof Uint8Array ? value.subarray(offset, offset + length) : undefined;
  }

  /** For a value that was not found. It may have been migrated through a wrapper of this `ctx.storage`, which has a cache of its own. */
  getMigrated(key: string): Uint8Array | undefined {
    const database = databaseOf(key);
    const isStale = database !== undefined && !this.#mayHold(database) && this.#readMarker(database);
    return isStale ? this.get(key) : undefined;
  }

  /** Returns false if another key has the same rowid. */
  #put(key: string, value: Uint8Array): boolean {
    const result = this.#execute(PUT, idOf(key), key, value);
    if (result === undefined) throw missingTable(databaseOf(key)!);
    return result.rowsWritten > 0;
  }

  #delete(key: string): boolean {
    return (this.#execute(DELETE, idOf(key), key)?.rowsWritten ?? 0) > 0;
  }

  #keys(database: string, prefix = ''): string[] {
    const group = LARGE_VALUE.exec(prefix);
    const range = group === null ? [0, GROUPS * GROUP_IDS] : [firstIdOf(group), firstIdOf(group) + GROUP_IDS];
    const keys = this.#execute<{ key: string }>(KEYS, ...range)?.rows.map(({ key }) => key) ?? [];
    return keys.filter((key) => key.startsWith(prefix) && databaseOf(key) === database);
  }

  /** Whether {@link write} has to execute the writes of this key. */
  handles(key: string): boolean {
    return this.#mayHold(databaseOf(key) ?? without(key, DELETION_SUFFIX));
  }

  /** Executes operations on any keys atomically. */
  write(operations: readonly StorageOperation[]): void {
    const sqlite = this.sqlite!;
    const { kv } = sqlite;
    const confirmed = new Set<string>();
    const isRow = (key: string): boolean => {
      const database = databaseOf(key);
      if (database === undefined || !(confirmed.has(database) || this.holds(database))) return false;
      confirmed.add(database);
      return kv.get(key) === undefined;
    };
    const execute = (): void => {
      for (const { key, value } of operations) {
        if (value !== undefined) {
          if (!(isRow(key) && this.#put(key, value))) kv.put(key, ownBytes(value));
        } else if (!(this.#mayHold(databaseOf(key)) && this.#delete(key))) {
          // The deletion of a database removes its marker last.
          const deleted = without(key, DELETION_SUFFIX);
          if (deleted !== undefined) this.remove(deleted);
          kv.delete(key);
        }
      }
    };
    if (operations.length === 1) execute();
    else sqlite.transactionSync(execute);
  }

  /**
   * Adds the rows to a listing of the key-value table, and removes the markers, which are not values of a database.
   *
   * @throws StorageError `damaged` if it lists the roots of a database whose table is missing, as every opening does
   */
  completeListing(prefix: string, listed: string[]): string[] {
    const marked = listed.flatMap((key) => without(key, MARKER_SUFFIX) ?? []);
    // A database with the marker must not be read while it is unknown whether its table can be.
    const readable = marked.length > 0 && this.hasSqlite() ? marked : [];
    const keys = listed.filter((key) => !key.endsWith(MARKER_SUFFIX));
    const opened = without(prefix, ROOTS_SUFFIX);
    if (opened !== undefined) this.#open(opened, marked.includes(opened), keys.includes(deletionKey(opened)));
    const owners = readable.filter((database) => `${database}/`.startsWith(prefix) && this.#readMarker(database));
    const owner = databaseOf(prefix, LARGE_PREFIX);
    if (owner !== undefined && this.holds(owner)) owners.push(owner);
    if (owners.length === 0) return keys;
    // A migration may have moved a value after it was listed.
    return [...new Set([...keys, ...owners.flatMap((database) => this.#keys(database, prefix))])].sort();
  }

  #open(database: string, isListed: boolean, isBeingDeleted: boolean): void {
    if (!this.#isMarked.has(database)) this.#isMarked.set(database, isListed && this.sqlite !== undefined);
    else if (this.#isMarked.get(database) !== isListed) this.#readMarker(database);
    if (!isListed || isBeingDeleted || this.#execute(KEYS, 0, 0) !== undefined) return;
    // Otherwise deleteAll() has followed the listing.
    if (this.sqlite === undefined || this.#readMarker(database)) throw missingTable(database);
  }

  #isNew(database: string): boolean {
    const isEmpty = (prefix: string): boolean => [...this.sqlite!.kv.list({ prefix, limit: 1 })].length === 0;
    return isEmpty(database + ROOTS_SUFFIX) && isEmpty(journalPrefix(database));
  }

  /** To be called before a first write. Returns whether it has to {@link mark} the database. */
  prepare(database: string): boolean {
    if (this.sqlite === undefined || this.holds(database) || !this.#isNew(database)) return false;
    // An earlier release, or an application that deletes all keys, leaves the rows of a deleted database.
    this.remove(database);
    return this.isDefaultFor(database);
  }

  /** Gives a database this layout. Its stored values stay readable where they are. */
  mark(database: string): void {
    const sqlite = this.sqlite!;
    const isNew = this.#isNew(database);
    sqlite.transactionSync(() => {
      this.#execute(CREATE);
      // Rows without a marker may be those of a deleted database. But if only the marker was lost, they are the data.
      for (const key of this.#keys(database)) if (isNew || sqlite.kv.get(key) !== undefined) this.#delete(key);
      sqlite.kv.put(layoutMarkerKey(database), new TextEncoder().encode(MARKER));
    });
    this.#isMarked.set(database, true);
  }

  /** Deletes the rows and the marker of a database. */
  remove(database: string): void {
    for (const key of this.#keys(database)) this.#delete(key);
    if (this.holds(database)) this.sqlite!.kv.delete(layoutMarkerKey(database));
  }

  /** Moves a value from the key-value table. Returns false if it has to stay there. */
  move(key: string, value: unknown): boolean {
    const sqlite = this.sqlite!;
    const database = databaseOf(key);
    if (!(value instanceof Uint8Array) || database === undefined || !this.holds(database)) return false;
    let isMoved = false;
    sqlite.transactionSync(() => {
      // The row reuses its pages, so a full object can migrate.
      sqlite.kv.delete(key);
      isMoved = this.#put(key, value);
      if (!isMoved) sqlite.kv.put(key, value);
    });
    return isMoved;
  }
}
