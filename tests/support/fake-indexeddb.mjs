// The IndexedDB of the fake browser, with one object store in each database, which is all that the package uses.
//
// "The standard" is W3C, "Indexed Database API 3.0".

const connectionLost = () =>
  new DOMException('Connection to Indexed Database server lost. Refresh the page to try again', 'UnknownError');

const aborted = () => new DOMException('The transaction was aborted', 'AbortError');
const noRoom = () => new DOMException('No room', 'QuotaExceededError');

/** Keys of the database itself, as opposed to those of the fence. */
const isData = (key) => !key.startsWith('\0');

const hasClaim = (entries) => [...entries.keys()].some((key) => key.startsWith('\0owner/') && key.endsWith('-0'));

const keysIn = (entries, [from, to], count) =>
  [...entries.keys()]
    .filter((key) => key >= from && key <= to)
    .sort()
    .slice(0, count);

const bytesOf = (entries) => [...entries].reduce((sum, [key, value]) => sum + key.length + value.byteLength, 0);

const inRealm = (value, frame) => (frame === undefined ? value : frame.convert(value));
const reject = (request, error, frame) => Object.assign(request, { error: inRealm(error, frame) }).onerror?.();

/** Whether the request of a tab, or of its iframe, reaches the network process. If not, it fails, unless the iframe was removed. */
function isServed(tab, request, frame) {
  if (frame?.isGone) return false;
  if ((frame ?? tab).networkProcess === tab.browser.networkProcess) return true;
  reject(request, connectionLost(), frame);
  return false;
}

/** One database: its entries, by key. */
class Store extends Map {
  connections = new Set();
  objectStoreNames = ['entries'];
  /** The tab or iframe whose transaction is waiting for further requests. It blocks all others. */
  reader;
  /** The tab that has recovered the database last. */
  owner;
  /** Whether it had no room for its claim. Until the next claim, it only detects the changes of other tabs. */
  isProvisional = false;
  /** The entries after the last transaction with `durability: 'strict'`. */
  durable = new Map();

  replace(entries) {
    this.clear();
    for (const [key, value] of entries) this.set(key, value);
  }
}

/** The databases of one site, by name. */
export class Databases extends Map {
  /** By name, a deletion that waits for connections to close, and the requests behind it (the standard, "connection queue"). */
  #blocked = new Map();

  get usedBytes() {
    return [...this.values()].reduce((sum, store) => sum + bytesOf(store), 0);
  }

  open(tab, name, request, frame) {
    if (!isServed(tab, request, frame)) return;
    if (this.#blocked.has(name))
      return void this.#blocked.get(name).push(() => tab.browser.later({}, tab, () => this.open(tab, name, request, frame)));
    const fail = (error) => reject(request, error, frame);
    if (tab.hasNoStorage || tab.browser.isStorageDown()) return fail(new DOMException('The disk is gone', 'UnknownError'));
    const isNew = !this.has(name);
    if (isNew) this.set(name, Object.assign(new Store(), { objectStoreNames: [] }));
    request.result = new FakeDatabase(tab, this.get(name), () => this.#deleteIfUnused(name), frame);
    request.transaction = { abort: () => this.delete(name) };
    if (isNew) request.onupgradeneeded?.();
    if (this.has(name)) return request.onsuccess?.();
    request.result.close();
    fail(aborted());
  }

  /** The standard, "Deleting a database": each connection gets `versionchange`, so a frozen tab delays the deletion. */
  drop(tab, name, request, frame) {
    if (!isServed(tab, request, frame)) return;
    const { browser } = tab;
    this.#blocked.set(name, [...(this.#blocked.get(name) ?? []), () => browser.later({}, tab, () => request.onsuccess?.())]);
    for (const connection of this.get(name)?.connections ?? []) {
      // A page in the back/forward cache does not: tests/runtimes/upgrades.test.mjs shows that in WebKit.
      if (connection.tab.isCached) connection.forceClose();
      else browser.later(connection, connection.tab, () => connection.onversionchange?.({ newVersion: null }));
    }
    this.#deleteIfUnused(name);
  }

  #deleteIfUnused(name) {
    const waiting = this.#blocked.get(name);
    if (waiting === undefined || this.get(name)?.connections.size > 0) return;
    this.#blocked.delete(name);
    this.delete(name);
    for (const resume of waiting) resume();
  }

  /** All of a site's data goes at once (MDN, "Storage quotas and eviction criteria"), with `close` and without `versionchange`. */
  clearSiteData() {
    for (const store of [...this.values()]) for (const connection of [...store.connections]) connection.forceClose();
    this.clear();
  }

  /** Only strict transactions are on the disk (Chrome for Developers, "IndexedDB durability mode now defaults to relaxed"). */
  losePower() {
    for (const [name, { durable }] of this) this.set(name, Object.assign(new Store(durable), { durable }));
  }
}

export function fakeIndexedDb(currentTab, frame) {
  const requestOf = (method) => (name) => {
    const [tab, request] = [currentTab(), {}];
    tab.browser.later({}, tab, () => tab.browser.databases[method](tab, name, request, frame));
    return request;
  };
  return { open: requestOf('open'), deleteDatabase: requestOf('drop') };
}

class FakeDatabase {
  isLost = false;
  isForcedClosed = false;
  #onClosed;

  constructor(tab, entries, onClosed, frame) {
    this.frame = frame;
    this.tab = tab;
    this.entries = entries;
    this.#onClosed = onClosed;
    for (const holder of [tab, entries]) holder.connections.add(this);
  }

  get objectStoreNames() {
    return this.entries.objectStoreNames;
  }

  createObjectStore(name) {
    this.objectStoreNames.push(name);
  }

  transaction(name, mode, { durability } = {}) {
    if (this.isLost) throw inRealm(connectionLost(), this.frame);
    if (!this.tab.connections.has(this))
      throw inRealm(new DOMException('The database connection is closing', 'InvalidStateError'), this.frame);
    if (!this.objectStoreNames.includes(name))
      throw inRealm(new DOMException('One of the specified object stores was not found', 'NotFoundError'), this.frame);
    return new FakeTransaction(this, mode, durability);
  }

  close() {
    for (const holder of [this.tab, this.entries]) holder.connections.delete(this);
    this.#onClosed();
  }

  /** The standard, "Closing a database connection", with the forced flag: its transactions abort, and then it gets `close`. */
  forceClose() {
    this.isForcedClosed = true;
    this.close();
    this.tab.browser.later(this, this.tab, () => this.onclose?.());
  }
}

class FakeTransaction {
  #requests = [];
  #isAborted = false;
  #isCommitted = false;
  #isBlocking = false;
  error = null;

  constructor(db, mode, durability) {
    Object.assign(this, { db, mode, durability });
    const { tab, entries } = db;
    // Transactions run in the order of their creation (the standard, "Transaction scheduling").
    tab.browser.later(entries, undefined, () => {
      tab.browser.onTransaction(tab);
      this.#run();
      if (this.#isOrphan) return;
      // Others wait until the tab has heard of it, and asks for nothing more.
      this.#isBlocking = !this.#isCommitted || tab.browser.commitNeedsTab;
      if (this.#isBlocking) entries.reader = db.frame ?? tab;
      tab.browser.later(db, tab, () =>
        this.#isCommitted || !this.#requests[0]?.request.onsuccess ? this.#end() : this.#continue(),
      );
    });
  }

  get #isOrphan() {
    return (this.db.frame ?? this.db.tab).isGone;
  }

  /** The callback of a read may add requests. */
  #continue() {
    const { db } = this;
    if (this.#isOrphan) return;
    this.#report();
    db.tab.browser.later(db, db.tab, () => {
      this.#run();
      this.#end();
    });
  }

  #end() {
    if (this.#isOrphan) return;
    if (this.#isBlocking) this.db.entries.reader = undefined;
    this.#report();
    if (this.#isAborted || this.error !== null) this.onabort?.();
    else this.oncomplete?.();
  }

  #run() {
    const { tab, entries, isForcedClosed } = this.db;
    // Only a transaction that was committed explicitly can outlive its tab.
    if (isForcedClosed || (this.#isOrphan && !this.#isCommitted)) this.error = aborted();
    else if (tab.browser.isStorageDown()) this.error = connectionLost();
    if (this.error !== null) return;
    const changed = this.mode === 'readonly' ? entries : new Map(entries);
    for (const operation of this.#isAborted ? [] : this.#requests) {
      try {
        operation.result = operation.work(changed);
      } catch (error) {
        operation.error = error;
      }
    }
    const rule = this.#isCommitted ? tab.browser.abortRule : 'any';
    const decisive = { any: this.#requests, last: this.#requests.slice(-1), none: [] }[rule];
    this.#isAborted ||= decisive.some(({ error }) => error !== undefined);
    if (this.#isAborted) return;
    // A failed commit is reported only by `abort`, after its requests have succeeded (the standard, "Committing a transaction").
    if (this.#exceedsQuota(changed) && [...changed].some(([key, value]) => entries.get(key) !== value)) {
      for (const operation of this.#requests) operation.error ??= null;
      this.error = noRoom();
      return;
    }
    this.#checkOwner(changed);
    if (changed === entries) return;
    entries.replace(changed);
    if (this.durability === 'strict') entries.durable = changed;
  }

  #exceedsQuota(changed) {
    const { tab, entries } = this.db;
    const { databases, quotaBytes } = tab.browser;
    return (
      tab.browser.isFull(changed) ||
      (Number.isFinite(quotaBytes) && databases.usedBytes - bytesOf(entries) + bytesOf(changed) > quotaBytes)
    );
  }

  /** A tab that lists the data, and finds whatever else it asks for, recovers the database. From then on, no other tab may change it. */
  #checkOwner(changed) {
    const { tab, entries } = this.db;
    const isListed = this.#requests.some(({ from }) => from !== undefined && isData(from));
    if (isListed && this.#requests.some(({ from }) => from === '\0')) entries.isProvisional ||= !hasClaim(entries);
    else if (entries.isProvisional && hasClaim(changed)) Object.assign(entries, { owner: tab, isProvisional: false });
    else if (isListed && this.#requests.every(({ result }) => result !== undefined)) entries.owner = tab;
    if (entries.owner === tab || entries.isProvisional) return;
    for (const key of new Set([...entries.keys(), ...changed.keys()])) {
      if (isData(key) && entries.get(key) !== changed.get(key)) tab.browser.staleWrites.push(`${tab.name}: ${key}`);
    }
  }

  #report() {
    const { isLost, frame } = this.db;
    if (isLost) this.error = inRealm(connectionLost(), frame);
    for (const { request, result, error = this.error } of this.#requests.splice(0)) {
      Object.assign(request, { readyState: 'done', result: inRealm(result, frame), error: inRealm(error, frame) });
      if (error === null) request.onsuccess?.();
      else request.onerror?.();
    }
  }

  #ask(work, from) {
    const request = { readyState: 'pending' };
    this.#requests.push({ request, work, from });
    return request;
  }

  objectStore() {
    const write = (value, key, isNew) => {
      const copy = structuredClone(value);
      return this.#ask((entries) => {
        if (isNew && entries.has(key)) throw new DOMException('The key is there', 'ConstraintError');
        if (this.db.tab.browser.isRejected(key)) throw noRoom();
        entries.set(key, copy);
      });
    };
    return {
      put: (value, key) => write(value, key, false),
      add: (value, key) => write(value, key, true),
      delete: (keys) =>
        this.#ask((entries) => {
          for (const key of typeof keys === 'string' ? [keys] : keysIn(entries, keys)) entries.delete(key);
        }),
      get: (key) => this.#ask((entries) => structuredClone(entries.get(key))),
      getAll: (range, count) =>
        this.#ask((entries) => keysIn(entries, range, count).map((key) => structuredClone(entries.get(key)))),
      getAllKeys: (range, count) => this.#ask((entries) => keysIn(entries, range, count), range[0]),
    };
  }

  commit() {
    this.#isCommitted = true;
  }

  abort() {
    this.#isAborted = true;
  }
}
