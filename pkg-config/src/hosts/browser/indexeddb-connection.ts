// A connection to the IndexedDB database of one name. It reconnects when the browser closes or loses it.

import { deadlineTimer, delay, elapsedMs } from '../../base/host-timers.js';
import { isPage } from '../../base/page-lifecycle.js';
import { StorageError, storageError } from '../../base/storage-error.js';
import { isServerLost, isWebKit } from '../../base/webkit.js';
import { type Frame, withIndexedDb } from './indexeddb-frame.js';

const ENTRIES = 'entries';
const SCHEMA_VERSION = 1;
/** The first attempt may only find out that the connection was lost long ago. */
const IMMEDIATE_ATTEMPTS = 3;
/** The delays before further attempts. */
export const BACKOFF_MS = [50, 100, 200, 400, 600, 650];
/** After this time without a success, transactions fail without a backoff, so that they do not delay the responses from memory. */
const OUTAGE_MS = 2_000;
/** Sorts after every character of the keys that this project writes. */
const LAST_CHARACTER = '\uffff';

/** Issues the requests of one transaction, before its first `await`. */
export type Work<T> = (entries: IDBObjectStore, transaction: IDBTransaction) => Promise<T>;

interface Connection {
  readonly database: IDBDatabase;
  /** Set if it was opened through an iframe. */
  readonly frame: Frame | undefined;
  close(): void;
}

export interface ConnectionOptions {
  /** A missing database is not created. */
  readonly mustExist?: boolean;
  readonly timeoutMs?: number;
  /** The caller holds the database's lock, or has won the election where there are no Web Locks. */
  readonly isOwner?: boolean;
}

export class IndexedDbConnection {
  readonly name: string;
  /** The deadline of each transaction. Exceeding it closes the connection, so that the caller's remaining steps cannot run late. */
  timeoutMs: number;
  /** Counts lost connections. A transaction that was in progress then may have been committed. */
  losses = 0;
  /** Counts the transactions that were given up with their iframe. Their work never learns the outcome. */
  abandoned = 0;
  /** Set from a transaction whose retries found no way to WebKit's network process, until an opening succeeds. */
  isUnrecoverable = false;
  /** Called for each connection that may have ended with that process, and again when the next one is open. */
  onServerLost: () => void = () => {};
  /** Called when the connection has ended without {@link close}. The data may be gone, and the next transaction finds that out. */
  onInterrupted: () => void = () => {};
  /** Whether `indexedDB.deleteDatabase()` has closed this connection. */
  #isDeleted = false;
  #connection: Promise<Connection> | undefined;
  #hasReportedLoss = false;
  #wasOpen: boolean;
  readonly #isOwner: boolean;
  #failingSince: number | undefined;
  /** Set once it is closed. All later transactions fail with it. */
  #closedError: StorageError | undefined;

  constructor(
    name: string,
    { mustExist = false, timeoutMs = Number.POSITIVE_INFINITY, isOwner = false }: ConnectionOptions = {},
  ) {
    this.name = name;
    this.timeoutMs = timeoutMs;
    this.#wasOpen = mustExist;
    this.#isOwner = isOwner;
  }

  get isClosed(): boolean {
    return this.#closedError !== undefined;
  }

  /**
   * Runs `work` in a transaction, and again on a new connection if the old one is lost.
   *
   * @throws StorageError. After `busy`, the transaction stays in the browser's queue, ahead of all later ones.
   */
  transact<T>(
    mode: IDBTransactionMode,
    work: Work<T>,
    durability: IDBTransactionDurability = 'strict',
    onlyDeletes = false,
  ): Promise<T> {
    const result = this.#transactWithRetries(mode, work, durability, onlyDeletes);
    const { name, timeoutMs } = this;
    if (timeoutMs === Number.POSITIVE_INFINITY) return result;
    return new Promise((resolve, reject) => {
      const cancelTimer = deadlineTimer(() => {
        const error = stalledError(name, timeoutMs);
        void this.close(error);
        reject(error);
      }, timeoutMs);
      result.then(cancelTimer, cancelTimer);
      result.then(resolve, reject);
    });
  }

  async #transactWithRetries<T>(
    mode: IDBTransactionMode,
    work: Work<T>,
    durability: IDBTransactionDurability,
    onlyDeletes: boolean,
  ): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      const opening = this.#connect();
      let connection: Connection | undefined;
      try {
        connection = await opening;
        const { database, frame } = connection;
        const run = () => runTransaction(database, mode, work, durability, onlyDeletes);
        const result = await (frame?.run(run) ?? run());
        this.#failingSince = undefined;
        return result;
      } catch (error) {
        if (connection?.frame?.isRemoved) this.abandoned += 1;
        // A value that is not bytes is the caller's mistake: the store has nothing to do with it.
        if ((error as Error).name === 'DataCloneError') throw error;
        if (!isConnectionLost(error)) throw failureOf(this.name, error);
        this.#drop(opening);
        if (attempt < IMMEDIATE_ATTEMPTS) continue;
        this.#failingSince ??= elapsedMs();
        const ms = BACKOFF_MS[attempt - IMMEDIATE_ATTEMPTS];
        if (ms === undefined || elapsedMs() - this.#failingSince > OUTAGE_MS) {
          this.isUnrecoverable = connection === undefined && isServerLost(error);
          throw failureOf(this.name, error);
        }
        await delay(ms);
      }
    }
  }

  /** It does not wait for a pending opening, which a suspended tab can block. */
  async close(error = failureOf(this.name, new Error(`the storage of the database "${this.name}" is closed`))): Promise<void> {
    this.#closedError ??= error;
    this.#connection?.then((connection) => connection.close()).catch(() => {});
  }

  #drop(opening: Promise<Connection>): void {
    this.losses += 1;
    if (this.#connection === opening) this.#connection = undefined;
    opening.then((connection) => connection.close()).catch(() => {});
  }

  #connect(): Promise<Connection> {
    if (this.#closedError !== undefined) throw this.#closedError;
    if (this.#isDeleted) throw emptiedError(this.name);
    if (this.#connection !== undefined) return this.#connection;
    const opening = withIndexedDb((factory, frame) => this.#open(factory, frame));
    this.#connection = opening;
    opening.then(
      (opened) => {
        const { database: connection, frame } = opened;
        this.#wasOpen = true;
        // Without a connection, nothing has shown whether the process has ended again since that report.
        if (this.#hasReportedLoss) this.onServerLost();
        this.isUnrecoverable = this.#hasReportedLoss = false;
        const interrupt = (): void => {
          connection.close();
          this.#drop(opening);
          this.onInterrupted();
        };
        // The browser closes it when the site's data is cleared. iOS also does so to a page in the background, and keeps the data.
        connection.onclose = () => {
          // A busy worker could receive later messages of other tabs before its next opening fails.
          if (isWebKit()) this.#reportLoss();
          interrupt();
        };
        // Another tab that deletes or upgrades the database would wait for this one for ever.
        connection.onversionchange = ({ newVersion }) => {
          this.#isDeleted ||= newVersion === null;
          interrupt();
        };
        // A removed iframe would not report that the site's data is cleared.
        const ignoreRemoval = frame?.onRemoved(interrupt);
        opened.close = () => {
          ignoreRemoval?.();
          connection.close();
        };
      },
      () => {
        if (this.#connection === opening) this.#connection = undefined;
      },
    );
    return opening;
  }

  async #open(factory: IDBFactory, frame: Frame | undefined): Promise<Connection> {
    try {
      for (;;) {
        const database = await openDatabase(factory, this.name, this.#wasOpen);
        if (database.objectStoreNames.length > 0) return { database, frame, close: () => database.close() };
        // Other code has created it, or the browser has lost its store. It has no data, but only an upgrade could add a store.
        const mayReplace = this.#isOwner && !this.#wasOpen && !this.isClosed;
        // Requested while this connection is open, so that it precedes the opening of another tab that replaces the database too.
        const deletion = mayReplace && settled(factory.deleteDatabase(storeName(this.name)));
        database.close();
        if (!deletion) throw emptiedError(this.name);
        await deletion;
      }
    } catch (error) {
      if (isServerLost(error)) this.#reportLoss();
      throw error;
    }
  }

  #reportLoss(): void {
    if (this.#hasReportedLoss) return;
    this.#hasReportedLoss = true;
    this.onServerLost();
  }
}

async function runTransaction<T>(
  database: IDBDatabase,
  mode: IDBTransactionMode,
  work: Work<T>,
  durability: IDBTransactionDurability,
  onlyDeletes: boolean,
): Promise<T> {
  let transaction = database.transaction(ENTRIES, mode, { durability });
  // After a quota error, Firefox gives the next write transaction this mode. It ignores the quota and reclaims space, but cannot store.
  if ((transaction.mode as string) === 'cleanup' && !onlyDeletes) {
    transaction.objectStore(ENTRIES).get('');
    transaction.commit();
    transaction = database.transaction(ENTRIES, mode, { durability });
  }
  const end = !isPage() && isWebKit() && withAutoCommit(transaction);
  const result = await work(transaction.objectStore(ENTRIES), transaction);
  // Otherwise a caller that blocks after a read would keep the transaction open.
  if (end) await end;
  return result;
}

/** @throws StorageError when the page may not store, or when the data of a database that was open are not there any more */
async function openDatabase(factory: IDBFactory, name: string, wasOpen: boolean): Promise<IDBDatabase> {
  let isMissing = false;
  try {
    const request = factory.open(storeName(name), SCHEMA_VERSION);
    request.onupgradeneeded = () => {
      // Whoever has deleted the site's data wanted them gone: they are not written back.
      isMissing = wasOpen;
      if (isMissing) request.transaction?.abort();
      else request.result.createObjectStore(ENTRIES);
    };
    return await settled(request);
  } catch (cause) {
    if (!isMissing) throw refusalOf(name, cause);
    throw emptiedError(name, cause);
  }
}

export const emptiedError = (name: string, cause?: unknown): StorageError =>
  new StorageError('emptied', `the stored data of the database "${name}" was deleted while it was open`, { cause });

export const isEmptied = (error: unknown): error is StorageError => error instanceof StorageError && error.reason === 'emptied';

const stalledError = (name: string, ms: number): StorageError =>
  new StorageError(
    'busy',
    `IndexedDB did not respond within ${ms} ms (readTimeoutMs). A suspended tab may be blocking the database "${name}": switch to that tab, or close it`,
  );

export const noIndexedDb = (): StorageError => new StorageError('failed', 'IndexedDB is not available on this host');

/**
 * Deletes the IndexedDB database itself. Resolves with false if that fails, times out, or has to wait for a connection that stays open.
 * A pending request cannot erase later writes, because later openings wait behind it.
 */
export function dropDatabase(name: string, timeoutMs: number): Promise<boolean> {
  const drop = (factory: IDBFactory): Promise<boolean> =>
    new Promise((resolve, reject) => {
      const request = factory.deleteDatabase(storeName(name));
      const cancelTimer = deadlineTimer(() => resolve(false), timeoutMs);
      request.onblocked = () => resolve(false);
      settled(request)
        .finally(cancelTimer)
        .then(() => resolve(true), reject);
    });
  return withIndexedDb(drop).catch(() => false);
}

export const aborted = (): DOMException => new DOMException('The transaction was aborted', 'AbortError');

/** The result of a request. */
export function settled<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Resolves when a transaction ends: with true if it was committed. */
export function ended(transaction: IDBTransaction): Promise<boolean> {
  return new Promise((resolve) => {
    transaction.oncomplete = () => resolve(true);
    transaction.onabort = () => resolve(false);
    // Some browsers pass the error of a request on to `window.onerror`.
    transaction.onerror = (event) => event.stopPropagation();
  });
}

/** Requests the keys from `first` on that begin with `prefix`. */
export const keysOf = (entries: IDBObjectStore, prefix: string, first = prefix): IDBRequest<string[]> =>
  entries.getAllKeys(IDBKeyRange.bound(first, prefix + LAST_CHARACTER)) as IDBRequest<string[]>;

/**
 * Whether the connection was closed, before a transaction or during it. Safari reports the end of its storage process as an `UnknownError`,
 * such as "Connection to Indexed Database server lost", and every later transaction on that connection fails.
 */
function isConnectionLost(error: unknown): boolean {
  return error instanceof DOMException && ['InvalidStateError', 'AbortError', 'UnknownError'].includes(error.name);
}

/** The name of a database's lock and of its place in IndexedDB. */
export const storeName = (database: string): string => `snowglobe:${database}`;

/** The error for a failure of the browser's store. */
export const failureOf = (database: string, cause: unknown): StorageError =>
  storageError(`the IndexedDB storage of the database "${database}"`, cause);

/** What a failure to open a database means: the browser may let this page use neither locks nor channels. */
export function refusalOf(database: string, cause: unknown): unknown {
  const { name, message } = (cause ?? {}) as Partial<Error>;
  // Chromium's IndexedDB has an `UnknownError` for blocked data, which only its message identifies.
  const isDenied = name === 'SecurityError' || (name === 'UnknownError' && /denied permission/.test(message ?? ''));
  if (!isDenied) return cause;
  return new StorageError(
    'denied',
    `the browser denies storage to this page, so the database "${database}" cannot be persisted: the page is in a sandboxed frame, or site data is blocked. Use storage: 'memory' to run without persistence`,
    { cause },
  );
}

/** If WebKit terminates a worker after `commit()`, that transaction may never end, and blocks all later ones. Resolves at its end. */
function withAutoCommit(transaction: IDBTransaction): Promise<unknown> {
  transaction.commit = () => {};
  return new Promise((resolve) => {
    for (const type of ['complete', 'abort']) transaction.addEventListener(type, resolve);
  });
}
