// A browser with tabs, made of fakes: BroadcastChannel, Web Locks, IndexedDB, OPFS, page events, timers and clocks. Everything that happens waits in a
// lane, and a seed says which lane is next. So the same seed gives the same order of events, and other seeds give others.
//
// Import the package after `install()`: it keeps the timers that it finds.
import { AsyncLocalStorage } from 'node:async_hooks';
import { FakeDocument, FakeMutationObserver } from './fake-browser-document.mjs';
import { Databases, fakeIndexedDb } from './fake-indexeddb.mjs';
import { FileSystemSyncAccessHandle, Files, storageManager } from './fake-opfs.mjs';

const { setImmediate: idle, setTimeout: realTimeout, clearTimeout: clearReal } = globalThis;

/** The tab whose code runs. */
const current = new AsyncLocalStorage();
export const currentTab = () => current.getStore();

/** Mulberry32. */
function randomOf(seed) {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

class Tab {
  isFrozen = false;
  isGone = false;
  /** True if IndexedDB fails in this tab. */
  hasNoStorage = false;
  /** True while its page is in the back/forward cache. */
  isCached = false;
  /** A worker gets no page events. */
  isWorker = false;
  /** Tabs with different prefixes share no locks, like those from before and after Chromium has cleared the site's data. */
  lockPrefix = '';
  /** True from the end of the network process until this tab has noticed it. Messages from and to it are lost meanwhile. */
  isOffline = false;
  document = new FakeDocument(this);
  /** Its open connections to IndexedDB. */
  connections = new Set();
  listeners = { pagehide: new Set(), pageshow: new Set() };

  constructor(browser, name) {
    this.browser = browser;
    this.name = name;
    this.networkProcess = browser.networkProcess;
    this.storage = storageManager(this);
  }

  /** Runs code of this tab. */
  run(code) {
    return current.run(this, code);
  }

  freeze() {
    this.isFrozen = true;
  }

  /** Freezes when its next transaction runs, and resolves then. */
  freezeInTransaction() {
    const { browser } = this;
    const { onTransaction } = browser;
    return new Promise((resolve) => {
      browser.onTransaction = (tab) => {
        onTransaction(tab);
        if (tab !== this) return;
        browser.onTransaction = onTransaction;
        resolve(this.freeze());
      };
    });
  }

  thaw() {
    this.isFrozen = false;
  }

  /** Enters the back/forward cache as in WebKit: its locks and lock requests are dropped without notice, and so are messages for it. */
  async hide() {
    await this.#dispatch('pagehide');
    this.isFrozen = true;
    this.isCached = true;
    this.browser.dropLocks(this);
  }

  async show() {
    this.isFrozen = false;
    this.isCached = false;
    await this.#dispatch('pageshow');
  }

  async #dispatch(type) {
    for (const listener of [...this.listeners[type]]) {
      this.run(() => listener({ persisted: true }));
      await quiet();
    }
  }

  /** Loses its connections as in Safari. A transaction that is in progress reports an error, whether it is committed or not. */
  loseConnections() {
    for (const connection of this.connections) connection.isLost = true;
  }

  /** Closes its connections and keeps the data, as iOS does to a page in the background (MDN, "IDBDatabase: close event"). */
  closeConnections() {
    for (const connection of [...this.connections]) connection.forceClose();
  }

  /** Ends at once, as a tab does that is closed or crashes. */
  kill() {
    this.isGone = true;
    this.browser.forget(this);
    for (const connection of [...this.connections]) connection.close();
  }
}

/** One run of the browser. */
class Browser {
  /** Milliseconds since 1970. */
  now = 1_893_456_000_000;
  /** While this is true, IndexedDB does nothing. */
  isStorageBusy = false;
  /** Counts the messages between tabs. */
  messages = 0;
  /** Which failed request aborts a transaction after `commit()`: `'any'`, `'last'` as in Firefox, or `'none'`. */
  abortRule = 'any';
  /** As in WebKit: even after `commit()`, a transaction ends only when its tab has received the results. */
  commitNeedsTab = false;
  hasLocks = true;
  /** Counts WebKit's network processes. A document or a worker reaches IndexedDB only through the one that it began with. */
  networkProcess = 0;
  /** Says for which keys there is no room. */
  isRejected = () => false;
  /** Says whether a transaction that stores a value exceeds the quota. */
  isFull = () => false;
  /** The limit of `databases.usedBytes`. As in Chromium, a transaction that only deletes is exempt. */
  quotaBytes = Number.POSITIVE_INFINITY;
  /** Says whether an opening or a transaction fails. */
  isStorageDown = () => false;
  /** Called before a transaction runs. */
  onTransaction = () => {};
  /** The changes that a tab has made to a database after another one had read it as its owner. */
  staleWrites = [];
  #random;
  /** What is to happen, in lanes: the events of one come in their order. */
  #lanes = new Map();
  #timers = new Set();
  channels = new Set();
  locks = new Map();
  databases = new Databases();
  files = new Files();
  #count = 0;

  constructor(seed) {
    this.#random = randomOf(seed);
  }

  /** A number from 0 up to `end`, without it. */
  draw(end) {
    return Math.floor(this.#random() * end);
  }

  /** What `Math.random()` returns in a tab. */
  random() {
    return this.#random();
  }

  tab(name) {
    return new Tab(this, name);
  }

  /** As observed in WebKitGTK. The process carries IndexedDB and the messages between tabs, but not Web Locks. */
  killNetworkProcess() {
    this.networkProcess += 1;
    const connections = [...this.databases.values()].flatMap((store) => [...store.connections]);
    for (const channel of this.channels) this.#lanes.delete(channel);
    for (const tab of new Set([...this.channels, ...connections].map(({ tab }) => tab))) {
      const lost = [...tab.connections];
      tab.isOffline = true;
      tab.loseConnections();
      for (const connection of lost) connection.close();
      this.later(tab, tab, () => {
        tab.isOffline = false;
        for (const connection of lost) if (!connection.frame?.isGone) connection.onclose?.();
      });
    }
  }

  /** Puts an event behind the others of its lane. Without a tab, it is the browser's own. */
  later(lane, tab, happen) {
    if (tab?.isGone) return;
    const events = this.#lanes.get(lane) ?? [];
    this.#lanes.set(lane, events);
    events.push({ tab, happen });
  }

  timer(tab, happen, ms) {
    const timer = { tab, happen, at: this.now + Math.max(0, Number(ms) || 0), number: ++this.#count, unref() {}, ref() {} };
    if (!tab?.isGone) this.#timers.add(timer);
    return timer;
  }

  /** A timer that belongs to no tab. */
  sleep(ms) {
    return new Promise((resolve) => this.timer(undefined, resolve, Math.ceil(ms)));
  }

  clear(timer) {
    this.#timers.delete(timer);
  }

  forget(tab) {
    for (const channel of this.channels) if (channel.tab === tab) this.channels.delete(channel);
    for (const [lane, events] of this.#lanes) {
      this.#lanes.set(
        lane,
        events.filter((event) => event.tab !== tab),
      );
    }
    for (const timer of this.#timers) if (timer.tab === tab) this.#timers.delete(timer);
    this.dropLocks(tab);
  }

  dropLocks(tab) {
    for (const name of this.locks.keys()) {
      const lock = this.locks.get(name);
      lock.held = lock.held.filter((request) => request.tab !== tab);
      lock.queue = lock.queue.filter((request) => request.tab !== tab);
      this.grant(name);
    }
  }

  /** Lets one thing happen; false if nothing is left but timers of later than `until`. */
  async step(until = Number.POSITIVE_INFINITY) {
    await quiet();
    const isHeld = (lane) => lane instanceof Map && (this.isStorageBusy || lane.reader?.isGone === false);
    const isReady = ([lane, events]) => events.length > 0 && events[0].tab?.isFrozen !== true && !isHeld(lane);
    const ready = [...this.#lanes].filter(isReady);
    const timers = [...this.#timers].filter((timer) => !timer.tab?.isFrozen);
    timers.sort((a, b) => a.at - b.at || a.number - b.number);
    const [timer] = timers;
    // A timer may be early among the other events, if it is due.
    const isTimers = timer !== undefined && (ready.length === 0 || (timer.at <= this.now && this.draw(4) === 0));
    if (isTimers) {
      if (timer.at > until) return false;
      this.now = Math.max(this.now, timer.at);
      this.#timers.delete(timer);
      current.run(timer.tab, timer.happen);
      return true;
    }
    if (ready.length === 0) return false;
    // Everything takes a moment.
    this.now += this.draw(3);
    const [lane, events] = ready[this.draw(ready.length)];
    const { tab, happen } = events.shift();
    if (events.length === 0) this.#lanes.delete(lane);
    current.run(tab, happen);
    return true;
  }

  /** Lets things happen until a promise is settled. */
  async until(promise, what = 'a promise') {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    const limit = this.now + 120_000;
    let waits = 0;
    while (!isSettled) {
      if (await this.step(limit)) waits = 0;
      else if (waits === 30_000) throw new Error(`${what} is never settled`);
      else {
        // The package may be loading one of its files.
        waits += 1;
        await new Promise((resolve) => realTimeout(resolve, 1));
      }
    }
    return promise;
  }

  /** Lets everything happen that happens within some milliseconds. */
  async pass(ms) {
    const until = this.now + ms;
    while (await this.step(until));
    this.now = Math.max(until, this.now);
  }

  grant(name) {
    const lock = this.locks.get(name);
    for (;;) {
      const [next] = lock.queue;
      if (next === undefined) return;
      const isFree = lock.held.length === 0;
      if (!isFree) return;
      lock.queue.shift();
      this.hold(name, next);
    }
  }

  hold(name, request) {
    this.locks.get(name).held.push(request);
    request.isGranted = true;
    this.later(request, request.tab, () => {
      Promise.resolve(request.callback({ name })).then((value) => {
        const lock = this.locks.get(name);
        if (!lock.held.includes(request)) return;
        lock.held = lock.held.filter((other) => other !== request);
        request.resolve(value);
        this.grant(name);
      }, request.reject);
    });
  }
}

/** Resolves when all promises have been followed as far as they go. */
async function quiet() {
  for (let turn = 0; turn < 2; turn += 1) await new Promise((resolve) => idle(resolve));
}

const browserNow = () => current.getStore().browser;

class FakeChannel {
  #listeners = new Set();

  constructor(name) {
    this.name = name;
    this.tab = current.getStore();
    if (!this.tab.isGone) this.tab.browser.channels.add(this);
  }

  postMessage(data) {
    const { browser } = this.tab;
    if (this.isClosed) throw new DOMException('Channel is closed', 'InvalidStateError');
    if (this.tab.isGone || this.tab.isOffline) return;
    browser.messages += 1;
    for (const channel of browser.channels) {
      if (channel === this || channel.name !== this.name || channel.tab.isCached || channel.tab.isOffline) continue;
      const copy = structuredClone(data);
      browser.later(channel, channel.tab, () => {
        if (channel.isClosed) return;
        for (const listener of [...channel.#listeners]) listener({ data: copy });
        channel.onmessage?.({ data: copy });
      });
    }
  }

  addEventListener(type, listener) {
    if (type === 'message') this.#listeners.add(listener);
  }

  removeEventListener(type, listener) {
    if (type === 'message') this.#listeners.delete(listener);
  }

  close() {
    this.isClosed = true;
    this.tab.browser.channels.delete(this);
  }
}

/** W3C, "Web Locks API": granted in order, released with their tab, and a holder learns of a `steal` only by an `AbortError`. */
const fakeLocks = {
  request(given, options, callback) {
    const tab = current.getStore();
    const name = tab.lockPrefix + given;
    const { browser } = tab;
    // All tabs share one module here, so a promise of another tab may resume the code of one that is gone.
    if (tab.isGone) return new Promise(() => {});
    if (!browser.locks.has(name)) browser.locks.set(name, { held: [], queue: [] });
    const lock = browser.locks.get(name);
    return new Promise((resolve, reject) => {
      const request = { tab, callback, resolve, reject, isGranted: false };
      const refuse = (one) =>
        browser.later(one, one.tab, () => one.reject(new DOMException('The request was aborted', 'AbortError')));
      options.signal?.throwIfAborted();
      options.signal?.addEventListener('abort', () => {
        if (request.isGranted) return;
        lock.queue = lock.queue.filter((other) => other !== request);
        refuse(request);
      });
      if (options.steal) {
        for (const former of lock.held.splice(0)) refuse(former);
        browser.hold(name, request);
      } else {
        lock.queue.push(request);
        browser.grant(name);
      }
    });
  },
  query() {
    const tab = current.getStore();
    return new Promise((resolve) => {
      const held = [...tab.browser.locks].flatMap(([name, lock]) =>
        lock.held
          .filter((request) => request.tab.lockPrefix === tab.lockPrefix)
          .map((request) => ({ name: name.slice(tab.lockPrefix.length), clientId: request.tab.name })),
      );
      tab.browser.later({}, tab, () => resolve({ held }));
    });
  },
};

/** Replaces what this process has of a browser, for good. */
export function install() {
  const isTab = () => current.getStore() !== undefined;
  const realNow = Date.now;
  Date.now = () => (isTab() ? browserNow().now : realNow());
  globalThis.setTimeout = (happen, ms, ...given) =>
    isTab() ? browserNow().timer(current.getStore(), () => happen(...given), ms) : realTimeout(happen, ms, ...given);
  globalThis.clearTimeout = (timer) => (isTab() && timer?.tab ? browserNow().clear(timer) : clearReal(timer));
  const realRandom = Math.random;
  Math.random = () => (isTab() ? browserNow().random() : realRandom());
  globalThis.BroadcastChannel = FakeChannel;
  const realElapsed = performance.now.bind(performance);
  performance.now = () => (isTab() ? browserNow().now : realElapsed());
  Object.defineProperty(globalThis, 'document', {
    get: () => (current.getStore()?.isWorker === false ? current.getStore().document : undefined),
  });
  globalThis.MutationObserver = FakeMutationObserver;
  globalThis.addEventListener = (type, listener) => current.getStore().listeners[type]?.add(listener);
  globalThis.removeEventListener = (type, listener) => current.getStore().listeners[type]?.delete(listener);
  globalThis.indexedDB = fakeIndexedDb(() => current.getStore());
  Object.assign(globalThis, { FileSystemSyncAccessHandle, DedicatedWorkerGlobalScope: class {} });
  globalThis.IDBKeyRange = { bound: (from, to) => [from, to], lowerBound: (from) => [from, '\uffff'] };
  Object.defineProperty(globalThis, 'navigator', {
    get: () => (current.getStore()?.browser.hasLocks ? { locks: fakeLocks, storage: current.getStore().storage } : {}),
    configurable: true,
  });
}

/** Installs the fakes and imports the package. What it loads on demand is loaded now, because simulated time does not wait for real I/O. */
export async function loadPackage() {
  install();
  const exports = await import('snowglobe');
  const { MemoryStorage, Snowglobe } = exports;
  const options = { storage: new MemoryStorage(), encryptionKey: new Uint8Array(32) };
  await (await Snowglobe.openRegions(['eu-west-1', 'eu-west-2'], options)).close();
  return exports;
}

export const browserOf = (seed) => new Browser(seed);
