// One instance of a simulated Durable Object: its `ctx`, its gates, and what it has used of its limits.

import { clearTimer, pausesOf, setTimer, timers } from './simulated-isolate.mjs';
import { cpuMsOf, LIMIT_ERRORS } from './simulated-limits.mjs';
import { execute, isSql } from './simulated-sql.mjs';

export const never = () => new Promise(() => {});
export const copyOf = ({ values, alarm }) => ({ values: new Map(values), alarm });

/** Values other than bytes are small. */
function bytesOf(values) {
  let bytes = 0;
  for (const value of values) if (value instanceof Uint8Array) bytes += value.length;
  return bytes;
}

async function afterTurns(result, turns) {
  for (let turn = 0; turn < turns; turn += 1) await undefined;
  return result;
}

function listed(values, { prefix, startAfter = '', limit }) {
  const keys = [...values.keys()].filter((key) => key.startsWith(prefix) && key > startAfter && !isSql(key)).sort();
  return new Map(keys.slice(0, limit).map((key) => [key, values.get(key)]));
}

const deleted = (values, keys) => (Array.isArray(keys) ? keys.filter((key) => values.delete(key)).length : values.delete(keys));

const ROLLBACK = Symbol('rollback');

/** Its writes are committed together when it yields to the event loop. */
export class Instance {
  isAlive = true;
  /** The message of the error that its callers get after a reset. */
  resetReason = 'The Durable Object was reset';
  /** Events and handlers in flight. */
  events = 0;
  usedAt = Date.now();
  /** The position of its newest incoming request in a chain of calls. */
  depth = 0;
  /** The size of the requests in flight, which stands for its JavaScript heap. */
  requestBytes = 0;
  /** The alarm that is being handled. The storage hides it, and deletes it afterwards unless another was set. */
  firing;
  /** The same, but already while the constructor runs. */
  pendingAlarm;
  isInTransaction = false;
  /** Whether its values may differ from those on the disk. */
  isDirty = false;
  gated = [];
  /** Called if it is reset. */
  onReset = new Set();
  /** Since the newest incoming request. */
  #cpuMs = 0;
  /** While the constructor runs, the time at which it is cancelled. CPU time does not move the clock, so it moves this. */
  #blockedUntil = Number.POSITIVE_INFINITY;
  #onYield;
  #isYielding = false;
  #isInSyncTransaction = false;

  constructor(object, onYield) {
    this.object = object;
    this.state = copyOf(object.disk);
    this.#onYield = onYield;
    this.ctx = { id: object.id, storage: this.#storage(), getWebSockets: () => [] };
  }

  /** Does what the constructor of `SnowglobeObject` does. */
  async start() {
    const { object, ctx } = this;
    const { AlarmApi, ObjectHost, watchRemovals, engineModule } = object.build;
    watchRemovals(ctx.storage);
    if (object.checkpointLimits) Object.assign(pausesOf(ctx.storage).limits, object.checkpointLimits);
    this.members = { options: {}, stream: {}, ...object.application(this) };
    let open;
    const initialised = new Promise((resolve) => (open = resolve));
    this.#blockedUntil = Date.now() + object.limits.blockedMs;
    const timer = setTimer(() => this.exceed('blockedMs'), object.limits.blockedMs, this);
    try {
      this.module = await engineModule();
      // A class with `alarm` uses Cloudflare's own API.
      this.alarms = this.members.alarm && new AlarmApi(ctx.storage);
      if (this.alarms) await this.alarms.start(true, this.members.spread !== undefined);
      this.host = await ObjectHost.start(ctx, { ...this.members, alarm: this.alarms?.shared, initialised });
    } finally {
      clearTimer(timer);
      this.#blockedUntil = Number.POSITIVE_INFINITY;
    }
    open();
  }

  receive(depth) {
    this.depth = depth;
    this.#cpuMs = 0;
  }

  /** Resets the object for exceeding one of its limits. */
  exceed(limit) {
    if (!this.isAlive) return;
    this.resetReason = LIMIT_ERRORS[limit];
    this.object.exceeded.push(limit);
    this.object.reset();
  }

  get timers() {
    return [...timers].filter(({ owner }) => owner === this);
  }

  /** Notifies the object once no microtask is left, which is when a tick that a microtask has queued runs. */
  yieldSoon() {
    if (this.#isYielding) return;
    this.#isYielding = true;
    const yielded = () => {
      this.#isYielding = false;
      this.#onYield();
    };
    queueMicrotask(() => process.nextTick(yielded));
  }

  /** Resolves when the writes so far are durable, and never if the instance is reset first. */
  outputGate() {
    this.yieldSoon();
    return new Promise((resolve) => this.gated.push(resolve));
  }

  /** Keeps the instance from being evicted while `work` runs. */
  async busy(work) {
    this.events += 1;
    this.yieldSoon();
    try {
      return await work();
    } finally {
      this.events -= 1;
      this.usedAt = Date.now();
      this.yieldSoon();
    }
  }

  /** Runs `work` in a transaction that is rolled back. */
  rollBack(work) {
    return this.ctx.storage.transaction(ROLLBACK, work);
  }

  async #rollBack(work) {
    const before = copyOf(this.state);
    this.isInTransaction = true;
    await work().catch(() => {});
    this.isInTransaction = false;
    this.state = before;
    this.yieldSoon();
  }

  #storage() {
    const setAlarm = (alarm) => this.#call('setAlarm', (state) => void Object.assign(state, { alarm }));
    return {
      ...(this.object.hasSqlite && {
        kv: this.#kv(),
        sql: this.#sql(),
        transactionSync: (work) => this.#transactionSync(work),
      }),
      get: (key) => this.#call('get', ({ values }) => structuredClone(values.get(key))),
      put: (key, value) => this.#write(new Map([[key, structuredClone(value)]])),
      delete: (keys) => this.#call('delete', ({ values }) => deleted(values, keys)),
      list: (options) => this.#call('list', ({ values }) => listed(values, options)),
      transaction: async (work, rolledBack) => {
        if (work === ROLLBACK) return this.#rollBack(rolledBack);
        const writes = new Map();
        await work({ put: async (key, value) => writes.set(key, value), delete: async (key) => writes.set(key, undefined) });
        await this.#write(writes);
      },
      deleteAll: () => this.#call('deleteAll', ({ values }) => values.clear()),
      getAlarm: () => this.#call('getAlarm', ({ alarm }) => (alarm === this.firing ? null : (alarm?.time ?? null))),
      setAlarm: (at) => setAlarm({ time: Math.max(at, Date.now()), retries: 0 }),
      deleteAlarm: () => setAlarm(undefined),
      sync: () => (this.isInTransaction ? Promise.resolve() : this.outputGate()),
    };
  }

  #kv() {
    return {
      get: (key) => this.state.values.get(key),
      put: (key, value) => void this.#callSync('put', ({ values }) => values.set(key, structuredClone(value)), value),
      delete: (key) => this.#callSync('delete', ({ values }) => values.delete(key)),
      list: (options) => listed(this.state.values, options),
    };
  }

  /** A fault strikes before it, because a crash within it would store none of it. */
  #transactionSync(work) {
    this.#callSync('put', () => {});
    const before = new Map(this.state.values);
    this.#isInSyncTransaction = true;
    try {
      return work();
    } catch (error) {
      this.state.values = before;
      throw error;
    } finally {
      this.#isInSyncTransaction = false;
    }
  }

  /** The package's probe allocates so many bytes, and fails without a reset. */
  #sql() {
    const size = () => bytesOf(this.state.values.values());
    return {
      get databaseSize() {
        return size();
      },
      exec: (query, ...bindings) => {
        if (!query.includes('space_probe')) return execute(query, bindings, (...call) => this.#callSync(...call));
        throw new Error(this.#hasSpace(bindings[0]) ? 'integer overflow: SQLITE_ERROR' : LIMIT_ERRORS.storageBytes);
      },
      setMaxPageCountForTest: (pages) => (this.object.limits.storageBytes = pages * 4096),
    };
  }

  /** An object without SQLite has no limit. */
  #hasSpace(bytes) {
    return !this.object.hasSqlite || bytesOf(this.state.values.values()) + bytes <= this.object.limits.storageBytes;
  }

  /** An undefined value deletes its key. */
  #write(writes) {
    const { values } = this.state;
    const written = bytesOf(writes.values());
    // SQLite allocates a new value before it frees the old one.
    if (this.isAlive && [...writes.values()].some((value) => value !== undefined) && !this.#hasSpace(written)) {
      this.exceed('storageBytes');
      return Promise.reject(new Error(LIMIT_ERRORS.storageBytes));
    }
    const apply = () => {
      for (const [key, value] of writes) value === undefined ? values.delete(key) : values.set(key, value);
    };
    return this.#call('put', apply, written);
  }

  /** Code cannot be stopped within a synchronous call. After a reset, it continues on a state that is never committed. */
  #callSync(name, work, value) {
    const { object } = this;
    const written = bytesOf([value]);
    if (this.isAlive && written > 0 && !this.#hasSpace(written)) {
      this.exceed('storageBytes');
      throw new Error(LIMIT_ERRORS.storageBytes);
    }
    const fault = this.isAlive && !this.#isInSyncTransaction ? object.fault(name) : undefined;
    if (fault === 'error') throw new Error(`${name} has failed`);
    if (fault !== undefined) object.reset(fault);
    const result = work(this.state);
    this.isDirty ||= ['put', 'delete'].includes(name);
    // A transaction counts as one call.
    const includedMs = this.#isInSyncTransaction ? cpuMsOf({}) : 0;
    this.#charge(cpuMsOf({ read: result?.[0]?.value?.byteLength, written }) - includedMs);
    this.yieldSoon();
    return result;
  }

  #call(name, work, written = 0) {
    const { object } = this;
    const fault = this.isAlive ? object.fault(name) : undefined;
    if (fault === 'error') return Promise.reject(new Error(`${name} has failed`));
    if (fault !== undefined) object.reset(fault);
    if (!this.isAlive) return never();
    const result = work(this.state);
    this.isDirty ||= ['put', 'delete', 'deleteAll'].includes(name);
    this.#charge(cpuMsOf({ read: bytesOf(result instanceof Map ? result.values() : [result]), written }));
    this.yieldSoon();
    return this.isAlive ? afterTurns(result, object.latency()) : never();
  }

  #charge(cpuMs) {
    this.#cpuMs += cpuMs;
    this.#blockedUntil -= cpuMs;
    if (Date.now() > this.#blockedUntil) this.exceed('blockedMs');
    if (this.#cpuMs > this.object.limits.cpuMs) this.exceed('cpuMs');
  }
}
