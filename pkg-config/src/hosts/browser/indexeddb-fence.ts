// Fencing in IndexedDB: only the latest owner of a database can write, whatever has happened to its Web Lock.
//
// The usual fence, "read the owner, then write in the callback", would let a frozen tab block the store for all others, and a page that is being
// left gets no callback. So a write ends with a guard: `add()` of a key that a successor has filled with a mark, which aborts the transaction.
// docs/internals/ownership.md explains the protocol, and why few marks are enough.

import { deferred } from '../../base/deferred.js';
import { delay } from '../../base/host-timers.js';
import { ageMs, currentMoment, type Moment } from '../../base/moment.js';
import { isPage, onPageLeft, onPageRestored } from '../../base/page-lifecycle.js';
import { isFull, StorageError } from '../../base/storage-error.js';
import type { StorageOperation } from '../../database/storage/adapter.js';
import { ownBytes } from '../../database/storage/own-bytes.js';
import type { Ownership } from '../../database/storage/ownership.js';
import { hostLocks } from '../remote/web-lock.js';
import {
  aborted,
  BACKOFF_MS,
  ended,
  failureOf,
  type IndexedDbConnection,
  isEmptied,
  keysOf,
  settled,
  type Work,
} from './indexeddb-connection.js';
import { Reclaimer } from './indexeddb-reclaimer.js';
import type { SiteData } from './site-data.js';

// No database's own keys begin like these.
const RESERVED = '\0';
const OWNER = '\0owner/';
const LOST = '\0lost/';
const PROBE = '\0probe';
const MARK = new Uint8Array(1);

/** An id is `generation-random-slot`. Those of release 0.2.0 are digits. */
const ID = /\/(\d+)-\d+-[01]$/;
const generationOf = (key: string): number | undefined => (ID.test(key) ? Number(ID.exec(key)![1]) : undefined);

/** Both ids of the owner that has this key. */
const idsOf = (key: string): string[] => ['-0', '-1'].map((slot) => key.slice(OWNER.length).replace(/-[01]$/, slot));
/** Changes with every claim, and with the first write of an owner whose guard was deleted. */
const stateOf = (keys: readonly string[]): string => keys.filter((key) => key.includes('/')).join();

/** The marks of so many former owners are kept. Earlier ones are stopped by their expired lease. */
const GENERATIONS_KEPT = 8;
/** An owner writes only within this time after a transaction has confirmed its ownership. */
const WRITE_LEASE_MS = 5_000;
/** It responds from memory only within this time. The lock is stolen only from an owner that is silent for longer. */
const RESPONSE_LEASE_MS = 2_000;
/**
 * The same where a successor can come sooner: an election without Web Locks takes 0.3 seconds, and a worker loses its lock without notice
 * while its page is in the back/forward cache.
 */
const SHORT_RESPONSE_LEASE_MS = 250;
/** A lost connection can cost a write two attempts. */
const IMMEDIATE_ATTEMPTS = 4;

/** Which failed request aborts a transaction after an explicit `commit()`. The standard says any; in Firefox only the last one does. */
type AbortRule = 'any' | 'last' | 'none';

interface Write {
  readonly operations: readonly StorageOperation[];
  readonly way: 'put' | 'add';
  readonly durability: IDBTransactionDurability;
  /** Whether a failed operation must undo the others. */
  readonly needsRollback: boolean;
  /** Called after every attempt that the guard has not aborted. */
  onStored(): void;
}

/** Runs the transactions of one owner. */
export class Fence implements Ownership, SiteData {
  onLost: () => void = () => {};
  onUnconfirmed?: () => Promise<void>;
  readonly #emptied = deferred();
  readonly emptied = this.#emptied.promise;
  writes = 0;
  readonly #connection: IndexedDbConnection;
  readonly reclaimer: Reclaimer;
  readonly #id: string;
  readonly #generation: number;
  #rule: AbortRule = 'none';
  /** Set while there is no room for this owner's keys. It is the owner for as long as the fence's keys are these. */
  #provisional: string | undefined;
  #completing: Promise<void> | undefined;
  readonly #responseLeaseMs = isPage() && hostLocks() !== undefined ? RESPONSE_LEASE_MS : SHORT_RESPONSE_LEASE_MS;
  /** The guard is the last request, so its key stays. Writes alternate between two keys, and each deletes the other. */
  #slot = 0;
  /** The last transaction that has taken a slot. */
  #latest: IDBTransaction | undefined;
  /** Counts the writes that have exceeded the quota. The guard of the next one in flight finds this owner's own key. */
  #overflows = 0;
  #confirmed: Moment | undefined;
  #confirming: Promise<void> | undefined;
  /** The connection on which the owner's key was last seen. A later one may lead to a new database of the same name. */
  #database: IDBDatabase | undefined;
  /** Why this is not the owner any more: `taken` or `emptied`. */
  #lost: StorageError | undefined;
  /** The latest write that has stored a value, or may have. */
  #lastStored = 0;
  readonly #inProgress = new Set<number>();
  #isPageHidden = false;
  /** Writes that wait for a confirmation, which a page that is left would never get. */
  readonly #delayed = new Set<() => void>();
  readonly #listeners = [onPageLeft(() => this.#hide()), onPageRestored(() => this.#show())];

  private constructor(connection: IndexedDbConnection, keys: readonly string[]) {
    this.#generation = 1 + keys.reduce((latest, key) => Math.max(latest, generationOf(key) ?? 0), 0);
    this.#connection = connection;
    this.reclaimer = new Reclaimer(connection);
    this.#id = `${this.#generation}-${Math.floor(Math.random() * Number.MAX_SAFE_INTEGER)}`;
  }

  /** Becomes the owner, and fences all earlier ones. A provisional claim needs no space, and is completed before a value is stored. */
  static async claim(connection: IndexedDbConnection, isProvisional = false): Promise<Fence> {
    const [keys, rule] = await Promise.all([
      reservedKeys(connection),
      isProvisional ? ('none' as const) : abortRule(connection),
    ]);
    const fence = new Fence(connection, keys);
    fence.#rule = rule;
    try {
      await (isProvisional ? fence.#revokeOwners() : fence.#displace(await fence.#register()));
      connection.onInterrupted = () => fence.#recheck();
      return fence;
    } catch (error) {
      fence.close();
      throw error;
    }
  }

  #key(prefix: string, slot: number): string {
    return `${prefix}${this.#id}-${slot}`;
  }

  /** Returns the reserved keys as of the registration. Of two concurrent claims, the later one sees the earlier one. */
  #register(): Promise<string[]> {
    return this.#connection.transact(
      'readwrite',
      async (entries, transaction) => {
        const keys = keysOf(entries, RESERVED);
        const requests = [keys, entries.put(MARK, this.#key(OWNER, 0)), entries.put(MARK, this.#key(OWNER, 1))];
        transaction.commit();
        refuseIfFailed(transaction, await ended(transaction), requests);
        this.#database = transaction.db;
        return keys.result;
      },
      'relaxed',
    );
  }

  #displace(keys: readonly string[]): Promise<void> {
    return this.#apply({
      operations: this.#marking(keys),
      way: 'put',
      durability: 'relaxed',
      needsRollback: false,
      onStored: () => {},
    });
  }

  /** The operations that replace the keys of all other owners with marks. */
  #marking(keys: readonly string[]): StorageOperation[] {
    const generation = this.#generation;
    const isOwn = (key: string): boolean => key.startsWith(`${OWNER}${this.#id}-`);
    const former = keys.filter((key) => key.startsWith(OWNER) && !isOwn(key));
    // An owner of release 0.2.0 has no lease, so its mark stays for good.
    const isOld = (key: string): boolean => (generationOf(key) ?? generation) < generation - GENERATIONS_KEPT;
    // A provisional claim leaves only the key of slot 1.
    const ids = new Set(former.flatMap(idsOf));
    return [
      ...keys.filter((key) => key.startsWith(LOST) && isOld(key)).map((key) => ({ key })),
      ...[...ids].map((id) => ({ key: LOST + id, value: MARK })),
      ...former.map((key) => ({ key })),
    ];
  }

  /** Deletes the key that an owner checks, so that it acknowledges nothing, and its guard, so that a late write of it shows as a new key. */
  #revokeOwners(): Promise<void> {
    return this.#update(true, (keys) => {
      const owners = keys.filter((key) => key.startsWith(OWNER) && key.endsWith('-0'));
      const revoked = [...owners, ...owners.flatMap(idsOf).map((id) => LOST + id)];
      this.#provisional = stateOf(keys.filter((key) => !revoked.includes(key)));
      return revoked.map((key) => ({ key }));
    });
  }

  async #completeClaim(): Promise<void> {
    const own = [0, 1].map((slot) => ({ key: this.#key(OWNER, slot), value: MARK }));
    await this.#updateIfOwner(false, (keys) => [...own, ...this.#marking(keys)]);
    this.#rule = await abortRule(this.#connection);
    this.#provisional = undefined;
  }

  #isOwner(keys: readonly string[]): boolean {
    return keys.includes(this.#key(OWNER, 0)) || stateOf(keys) === this.#provisional;
  }

  #updateIfOwner(onlyDeletes: boolean, plan: (keys: string[]) => readonly StorageOperation[]): Promise<void> {
    const started = currentMoment();
    return this.#update(onlyDeletes, (keys, transaction) => {
      this.#noteOwnership(this.#lost === undefined && this.#isOwner(keys), transaction, started);
      return plan(keys);
    });
  }

  /** Reads the reserved keys, and then writes without a guard. It is only for a full storage, because a tab that is frozen in between blocks all others. */
  #update(
    onlyDeletes: boolean,
    plan: (keys: string[], transaction: IDBTransaction) => readonly StorageOperation[],
  ): Promise<void> {
    const work: Work<void> = async (entries, transaction) => {
      const end = ended(transaction);
      const operations = plan(await settled(keysOf(entries, RESERVED)), transaction);
      const requests = operations.map(({ key, value }) =>
        value === undefined ? entries.delete(key) : entries.put(value, key),
      );
      refuseIfFailed(transaction, await end, requests);
    };
    const update = () => this.#transact('readwrite', work, 'strict', onlyDeletes);
    return onlyDeletes ? this.reclaimer.run(update) : update();
  }

  /** Whether a write of several values is committed explicitly, and so can complete after the page has unloaded. Assumed until it can be tested. */
  get commitsBatches(): boolean {
    return this.#rule === 'any' || this.#provisional !== undefined;
  }

  storedNothingAfter(count: number): boolean {
    return this.#lastStored <= count && [...this.#inProgress].every((write) => write <= count);
  }

  whenConfirmed(): Promise<void> | undefined {
    // Another provisional owner may complete its claim at any time.
    if (this.#provisional !== undefined) return this.confirm();
    return this.#hasLease(this.#responseLeaseMs) ? undefined : this.#confirm();
  }

  confirm(): Promise<void> {
    this.#confirmed = undefined;
    return this.#confirm();
  }

  whenIntact(): Promise<void> | undefined {
    return this.#database === undefined ? this.#confirm() : undefined;
  }

  /** A confirmation that is in progress may have read the former connection, so this starts another. */
  #recheck(): void {
    this.#database = this.#confirming = undefined;
    this.confirm().catch(() => {});
  }

  get isLost(): boolean {
    return this.#lost?.reason === 'taken';
  }

  #hasLease(ms: number): boolean {
    return this.#lost === undefined && ageMs(this.#confirmed) < ms;
  }

  #confirm(): Promise<void> {
    this.#confirming ??= (async () => {
      try {
        // The result is out of date if this tab was frozen before it arrived.
        for (let attempt = 0; attempt < 2 && !this.#hasLease(this.#responseLeaseMs); attempt += 1) {
          await this.read((entries) => entries.get(PROBE));
        }
      } catch (error) {
        // A failing storage is reported by the next write.
        if (error === this.#lost) throw error;
        if (this.onUnconfirmed) await this.onUnconfirmed();
      }
    })().finally(() => {
      this.#confirming = undefined;
    });
    return this.#confirming;
  }

  /** Notes whether the owner's key was there in a transaction that was started at `started`. @throws StorageError if not */
  #noteOwnership(isOwner: boolean, { db }: IDBTransaction, started: Moment): void {
    if (isOwner) {
      this.#database = db;
      if (!this.#isPageHidden) this.#confirmed = started;
      return;
    }
    if (this.#lost === undefined) {
      this.#lost = new StorageError('taken', `another tab or worker has taken over the database "${this.#connection.name}"`);
      this.onLost();
    }
    throw this.#lost;
  }

  async #transact<T>(
    mode: IDBTransactionMode,
    work: Work<T>,
    durability?: IDBTransactionDurability,
    onlyDeletes?: boolean,
  ): Promise<T> {
    try {
      return await this.#connection.transact(mode, work, durability, onlyDeletes);
    } catch (error) {
      if (!isEmptied(error)) throw error;
      if (this.#lost === undefined) {
        this.#lost = error;
        this.#emptied.resolve();
      }
      throw this.#lost;
    }
  }

  /** Reads are fenced too: a former owner would take its successor's keys for garbage. */
  read<T>(ask: (entries: IDBObjectStore) => IDBRequest<T>): Promise<T> {
    const start = () =>
      this.#transact('readonly', (entries, transaction) => this.#readOwned(ask(entries), entries, transaction));
    // A page that unloads never gets the result, and the browser may abort its last write if that is queued behind a read.
    return this.#isPageHidden ? delay(0).then(start) : start();
  }

  async #readOwned<T>(request: IDBRequest<T>, entries: IDBObjectStore, transaction: IDBTransaction): Promise<T> {
    const started = currentMoment();
    const check = this.#provisional === undefined ? entries.get(this.#key(OWNER, 0)) : keysOf(entries, RESERVED);
    const results = Promise.all([settled(check), settled(request)]);
    // Otherwise the transaction ends only when this tab has seen the result. If it is frozen, all others would wait for that.
    transaction.commit();
    const [owner, result] = await results;
    this.#noteOwnership(Array.isArray(owner) ? this.#isOwner(owner) : owner !== undefined, transaction, started);
    return result;
  }

  /** Whether a write that needs a rollback blocks all other tabs until this one has seen its results. */
  get blocksOnRollback(): boolean {
    return this.#rule === 'last' && !this.#isPageHidden;
  }

  /**
   * Applies all operations or none. `add` fails if there is a value already. A segment has no effect until a root refers to it, so it needs
   * no rollback, and leaves no request in doubt. @throws StorageError
   */
  async write(operations: readonly StorageOperation[], way: 'put' | 'add', isSegment = false): Promise<void> {
    const write = ++this.writes;
    this.reclaimer.noteWrite(operations);
    const hasValue = operations.some(({ value }) => value !== undefined);
    const hasEffect = hasValue && !isSegment;
    const onStored = (): void => {
      if (hasEffect) this.#lastStored = Math.max(this.#lastStored, write);
    };
    if (hasEffect) this.#inProgress.add(write);
    const { abandoned } = this.#connection;
    try {
      const apply = async (): Promise<void> => {
        if (this.#provisional !== undefined) {
          this.#completing ??= this.#completeClaim().finally(() => (this.#completing = undefined));
          await this.#completing;
        }
        if (this.#needsConfirmation()) await this.#confirmUnlessLeft();
        return this.#apply({
          operations,
          way,
          durability: 'strict',
          needsRollback: hasEffect && operations.length > 1,
          onStored,
        });
      };
      if (hasValue) return await this.reclaimer.run(apply);
      // The guard needs space.
      await apply().catch((error) => (isFull(error) ? this.#updateIfOwner(true, () => operations) : Promise.reject(error)));
      this.reclaimer.hasGarbage = true;
    } finally {
      if (this.#connection.abandoned !== abandoned) onStored();
      this.#inProgress.delete(write);
    }
  }

  #needsConfirmation(): boolean {
    return !this.#isPageHidden && !this.#hasLease(WRITE_LEASE_MS);
  }

  #confirmUnlessLeft(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#delayed.add(resolve);
      this.#confirm()
        .then(resolve, reject)
        .finally(() => this.#delayed.delete(resolve));
    });
  }

  async #apply(write: Write): Promise<void> {
    // After a write with an unknown outcome, the guard may find this owner's own key. The next attempt takes the other slot.
    for (let attempt = 0; attempt < IMMEDIATE_ATTEMPTS + BACKOFF_MS.length; attempt += 1) {
      // Only writes may be failing, and then each new connection's read succeeds.
      if (attempt >= IMMEDIATE_ATTEMPTS) await delay(BACKOFF_MS[attempt - IMMEDIATE_ATTEMPTS]!);
      if (this.#lost !== undefined) throw this.#lost;
      const work: Work<boolean> = (entries, transaction) => this.#attempt(write, entries, transaction);
      const overflows = this.#overflows;
      if (await this.#transact('readwrite', work, write.durability)) return;
      if (overflows !== this.#overflows) attempt -= 1;
      // The tab may have been frozen during that attempt.
      if (this.#needsConfirmation()) await this.#confirmUnlessLeft();
    }
    throw failureOf(this.#connection.name, aborted());
  }

  /** One write transaction; false if it has to be repeated although this is still the owner. */
  async #attempt(write: Write, entries: IDBObjectStore, transaction: IDBTransaction): Promise<boolean> {
    if (transaction.db !== this.#database) {
      // If the site's data was cleared, the new database has no mark that would stop this write.
      await this.#readOwned(entries.get(PROBE), entries, transaction);
      return false;
    }
    const end = ended(transaction);
    const started = currentMoment();
    if (this.#needsConfirmation() && write.durability === 'strict') {
      // The confirmation has failed or is too old, and this owner's mark may be gone. Only a read in the same transaction is safe.
      this.#noteOwnership((await settled(entries.get(this.#key(OWNER, 0)))) !== undefined, transaction, started);
    }
    const slot = this.#slot;
    const requests: IDBRequest[] = [];
    try {
      requests.push(entries.get(this.#key(OWNER, 0)));
      for (const { key, value } of write.operations) {
        requests.push(value === undefined ? entries.delete(key) : entries[write.way](ownBytes(value), key));
      }
      requests.push(entries.delete(this.#key(LOST, 1 - slot)), entries.add(MARK, this.#key(LOST, slot)));
      // Without `commit()` any failure aborts. But then a frozen tab blocks the others, and a page that is left drops its changes.
      const isLastEnough = !write.needsRollback || this.#isPageHidden;
      if (this.#rule === 'any' || (this.#rule === 'last' && isLastEnough)) transaction.commit();
    } catch (error) {
      // The requests before the mistake would be committed otherwise.
      transaction.abort();
      throw error;
    }
    this.#slot = 1 - slot;
    this.#latest = transaction;
    const isCommitted = await end;
    const [owner, guard] = [requests[0]!, requests.at(-1)!];
    const isStopped = !isCommitted && errorOf(guard)?.name === 'ConstraintError';
    if (!isStopped) write.onStored();
    if (!isCommitted && !isStopped && this.#latest === transaction) this.#slot = slot;
    if (!isStopped && isFull(transaction.error)) this.#overflows += 1;
    if (owner.readyState === 'done' && !owner.error) this.#noteOwnership(owner.result !== undefined, transaction, started);
    if (!isStopped) refuseIfFailed(transaction, isCommitted, requests);
    return !isStopped;
  }

  #hide(): void {
    this.#isPageHidden = true;
    this.#confirmed = undefined;
    for (const resume of this.#delayed) resume();
  }

  #show(): void {
    this.#isPageHidden = false;
  }

  close(): void {
    this.reclaimer.cancel();
    this.#connection.onInterrupted = () => {};
    for (const remove of this.#listeners) remove();
  }
}

const errorOf = (request: IDBRequest): DOMException | null => (request.readyState === 'done' ? request.error : null);

/** Checks the requests too: Firefox may complete a transaction in which one has failed, and WebKit may abort one without an error. */
function refuseIfFailed(transaction: IDBTransaction, isCommitted: boolean, requests: readonly IDBRequest[]): void {
  const cause = requests.map(errorOf).find((error) => error && error.name !== 'AbortError');
  if (cause || !isCommitted) throw cause ?? transaction.error ?? aborted();
}

export function reservedKeys(connection: IndexedDbConnection): Promise<string[]> {
  return connection.transact('readonly', (entries, transaction) => {
    const keys = settled(keysOf(entries, RESERVED));
    transaction.commit();
    return keys;
  });
}

/** Tries out the rule of this browser. */
async function abortRule(connection: IndexedDbConnection): Promise<AbortRule> {
  const aborts = (failure: 'any' | 'last'): Promise<boolean> =>
    connection.transact(
      'readwrite',
      async (entries, transaction) => {
        entries.put(MARK, PROBE);
        const failing = entries.add(MARK, PROBE);
        if (failure === 'any') entries.delete(PROBE);
        transaction.commit();
        const isCommitted = await ended(transaction);
        if (isFull(transaction.error)) throw transaction.error;
        return !isCommitted && errorOf(failing)?.name === 'ConstraintError';
      },
      'relaxed',
    );
  if (await aborts('any')) return 'any';
  return (await aborts('last')) ? 'last' : 'none';
}
