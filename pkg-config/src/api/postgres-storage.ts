// The public class of the PostgreSQL adapter. Its statements load on first use, so that other programs do not parse them at start-up.

import { expect, isRecord, rejectUnknown } from '../base/checks.js';
import { isPageBuild } from '../base/edition.js';
import { missingFeature } from '../base/missing-feature.js';
import type { StorageAdapter, StorageOperation } from '../database/storage/adapter.js';
import { chainedStores } from '../database/storage/chained-store.js';
import { loadFeature } from '../deployments/platform.js';
import { setStoreIdentity } from '../hosts/object-stores/object-store.js';
import type { PostgresTable } from '../hosts/object-stores/postgres.js';
import type { Driver } from '../hosts/object-stores/postgres-driver.js';

/** A `Pool` or a connected `Client` of `pg`, the `sql` function of postgres.js, or an object with the same method. */
export type PostgresClient =
  | { query(text: string, values: (string | number | Uint8Array)[]): PromiseLike<unknown> }
  | { unsafe(text: string, values: (string | number | Uint8Array)[]): PromiseLike<unknown> };

/** The options of {@link PostgresStorage}. */
export interface PostgresStorageOptions {
  /** The schema of the table `storage`, without quotes. Defaults to `snowglobe`. */
  schema?: string | undefined;
}

/** Drivers hold a value several times, and as hexadecimal text. */
const VALUE_BYTES_MAX = 4_194_304;
/** PostgreSQL silently truncates longer identifiers. */
const IDENTIFIER_BYTES_MAX = 63;
const CALLS = ['get', 'getRange', 'put', 'create', 'delete', 'list', 'batch'] as const;

/**
 * Storage adapter for PostgreSQL: `new PostgresStorage(pool)`. Any number of instances can share it. It creates its table on first
 * use, and never closes the client. A `StorageError` of its database has these reasons:
 *
 * - `full`: the disk is full.
 * - `denied`: a privilege is missing, row-level security applies to the role, or the server is read-only.
 * - `failed`: the connection is lost, and retries have failed. The write may have been committed.
 * - `emptied`: the table was dropped or replaced under an open database. After `open()`, it lasts until you close all databases of the adapter.
 * - `taken`: the table was truncated, or rolled back by a failover or a restore.
 *
 * `openKv()` and `Snowglobe.lazy()` continue after a rollback or a restore. A wrapper, or a subclass that overrides a storage call, is not
 * protected against rollbacks. See docs/preview/shared-stores.md#rollbacks.
 */
export class PostgresStorage implements StorageAdapter {
  readonly maxValueBytes: number = VALUE_BYTES_MAX;
  readonly supportsGetRange = true;
  readonly #client: PostgresClient;
  readonly #schema: string;
  #table: PostgresTable | undefined;

  /** @throws TypeError if `client` is not a PostgreSQL client, or for invalid options */
  constructor(client: PostgresClient, options: PostgresStorageOptions = {}) {
    if (isPageBuild) throw missingFeature('PostgresStorage in its build for browsers');
    const { query, unsafe, savepoint }: Driver = Object(client);
    // The value is not shown, because it may contain credentials.
    if (typeof (query ?? unsafe) !== 'function' || typeof savepoint === 'function') {
      throw new TypeError(
        'PostgresStorage expects a client such as `postgres(url)` or `new pg.Pool()`, not a URL, a promise, a transaction or a supabase-js client',
      );
    }
    expect(isRecord(options), 'the options of PostgresStorage', options, 'an object');
    rejectUnknown('PostgresStorage option', options, ['schema']);
    const { schema = 'snowglobe' } = options;
    // A table in `pg_temp` would end with its connection.
    const isName = typeof schema === 'string' && /^(?!pg_)[^\0\p{Cs}]+$/u.test(schema);
    const fits = isName && new TextEncoder().encode(schema).length <= IDENTIFIER_BYTES_MAX;
    expect(fits, 'schema', schema, `a name of 1 to ${IDENTIFIER_BYTES_MAX} bytes that does not start with pg_`);
    this.#client = client;
    this.#schema = schema;
    if (new.target === PostgresStorage) setStoreIdentity(this, [client, schema]);
    chainedStores.set(this, async () => {
      const isOverridden = CALLS.some((call) => this[call] !== PostgresStorage.prototype[call]);
      return isOverridden ? undefined : (await this.#load()).connect(this.maxValueBytes);
    });
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    return (await this.#load()).get(key);
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return (await this.#load()).getRange(key, offset, length);
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    return (await this.#load()).put(key, value);
  }

  async create(key: string, value: Uint8Array): Promise<boolean> {
    return (await this.#load()).create(key, value);
  }

  async delete(key: string): Promise<void> {
    return (await this.#load()).delete(key);
  }

  async list(prefix: string): Promise<string[]> {
    return (await this.#load()).list(prefix);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    return (await this.#load()).batch(operations);
  }

  /** Lets the next opening accept a table that was dropped or restored meanwhile. The client stays open. */
  async close(): Promise<void> {
    this.#table = undefined;
  }

  async #load(): Promise<PostgresTable> {
    if (this.#table) return this.#table;
    const { PostgresTable } = await loadFeature('postgres');
    this.#table ??= new PostgresTable(this.#client, this.#schema);
    return this.#table;
  }
}
