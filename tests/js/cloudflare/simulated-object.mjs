// A Durable Object on simulated time: its storage, alarm, output gate, evictions and resets. Importing it replaces the process's clocks and
// timers, before the package captures them.

import { AsyncLocalStorage } from 'node:async_hooks';
import { load } from '../support/compiled.mjs';

export const time = { now: Date.UTC(2030, 0, 1) };
const timers = new Set();
/** The instance whose code is running. It is tracked only in a namespace: otherwise all timers belong to the one living instance. */
export const running = new AsyncLocalStorage();

Date.now = () => time.now;
performance.now = () => time.now;
globalThis.setTimeout = (call, ms = 0) => {
  const owner = running.getStore();
  const timer = { call: owner ? () => running.run(owner, call) : call, owner, at: time.now + ms, ref() {}, unref() {} };
  timers.add(timer);
  return timer;
};
globalThis.clearTimeout = (timer) => timers.delete(timer);

await load('entries/node.js');
const { ObjectHost, watchRemovals } = await load('cloudflare/cloudflare.js');
const { lazyModule } = await load('database/lazy-modules.js');
const { engineModule } = await load('engine/engine.js');
// After this, nothing waits for real I/O.
await Promise.all([engineModule(), lazyModule('storing'), lazyModule('template')]);
const { createHash } = await import('node:crypto');
crypto.subtle.digest = async (_, bytes) => createHash('sha256').update(bytes).digest();

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const drainMicrotasks = () => new Promise((resolve) => setImmediate(resolve));
export const never = () => new Promise(() => {});
async function afterTurns(result, turns) {
  for (let turn = 0; turn < turns; turn += 1) await undefined;
  return result;
}
const copyOf = ({ values, alarm }) => ({ values: new Map(values), alarm });

/** The host evicts an object that has been idle for so long. */
const IDLE_MS = 10_000;

const ROLLBACK = Symbol('rollback');

/** One instance of the object. Its writes are committed together when it yields to the event loop. */
class Instance {
  isAlive = true;
  /** Events and handlers in flight. */
  events = 0;
  usedAt = time.now;
  /** The alarm that is being handled. The storage hides it, and deletes it afterwards unless another was set. */
  firing;
  /** The same, but already while the constructor runs. */
  pendingAlarm;
  isInTransaction = false;
  gated = [];
  /** Called if it is reset. */
  onReset = new Set();

  constructor(object) {
    this.object = object;
    this.state = copyOf(object.disk);
    const call = (name, work) => {
      const fault = this.isAlive ? object.fault(name) : undefined;
      if (fault === 'error') return Promise.reject(new Error(`${name} has failed`));
      if (fault !== undefined) object.reset(fault);
      return this.isAlive ? afterTurns(work(this.state), object.latency()) : never();
    };
    const storage = {
      ...(object.hasSqlite && { kv: { get: (key) => this.state.values.get(key) } }),
      get: (key) => call('get', ({ values }) => structuredClone(values.get(key))),
      put: (key, value) => call('put', ({ values }) => void values.set(key, structuredClone(value))),
      delete: (key) => call('delete', ({ values }) => values.delete(key)),
      list: ({ prefix, startAfter = '', limit }) =>
        call('list', ({ values }) => {
          const keys = [...values.keys()].filter((key) => key.startsWith(prefix) && key > startAfter).sort();
          return new Map(keys.slice(0, limit).map((key) => [key, values.get(key)]));
        }),
      transaction: async (work, rolledBack) => {
        if (work === ROLLBACK) return this.#rollBack(rolledBack);
        const writes = new Map();
        await work({ put: async (key, value) => writes.set(key, value), delete: async (key) => writes.set(key, undefined) });
        await call('put', ({ values }) => {
          for (const [key, value] of writes) value === undefined ? values.delete(key) : values.set(key, value);
        });
      },
      deleteAll: () => call('deleteAll', ({ values }) => values.clear()),
      getAlarm: () => call('getAlarm', ({ alarm }) => (alarm === this.firing ? null : (alarm?.time ?? null))),
      setAlarm: (at) =>
        call('setAlarm', (state) => void Object.assign(state, { alarm: { time: Math.max(at, time.now), retries: 0 } })),
      deleteAlarm: () => call('setAlarm', (state) => void Object.assign(state, { alarm: undefined })),
      sync: () => (this.isInTransaction ? Promise.resolve() : this.outputGate()),
    };
    watchRemovals(storage);
    this.ctx = { id: object.id, storage, getWebSockets: () => [] };
  }

  /** Resolves when the writes so far are durable, and never if the instance is reset first. */
  outputGate() {
    return new Promise((resolve) => this.gated.push(resolve));
  }

  /** Keeps the instance from being evicted while `work` runs. */
  async busy(work) {
    this.events += 1;
    try {
      return await work();
    } finally {
      this.events -= 1;
      this.usedAt = time.now;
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
  }
}

export class SimulatedObject {
  disk = { values: new Map(), alarm: undefined };
  instance;
  alarmRuns = 0;
  /** When the host last retried an alarm. */
  retriedAt = 0;
  /** Called before each storage operation. It returns undefined, `'error'`, or an argument for {@link reset}. */
  fault = () => undefined;
  /** The microtasks that a storage operation takes. No other event is delivered meanwhile, but work in flight continues. */
  latency = () => 0;
  /** Called whenever the object has yielded to the event loop. */
  check = () => {};

  /** `application` returns the members of the class for a new instance. The objects of a `group` share their time. */
  constructor(application, { hasSqlite = true, id, group } = {}) {
    this.application = application;
    this.hasSqlite = hasSqlite;
    this.id = id;
    this.group = group ?? [];
    if (this.group.push(this) === 1) timers.clear();
  }

  get #timers() {
    return [...timers].filter(({ owner }) => this.id === undefined || owner?.object === this);
  }

  /** Without those by which long work yields to the event loop. */
  get timers() {
    return this.#timers.filter(({ at }) => at > time.now).length;
  }

  get isIdle() {
    return (this.instance?.events ?? 0) === 0;
  }

  /** Ends the instance. With `'crash'` it loses its uncommitted writes. With `'late crash'` they reach the disk, but its responses do not leave. */
  reset(kind = 'crash') {
    const { instance } = this;
    if (instance?.isAlive !== true) return;
    instance.isAlive = false;
    if (kind === 'late crash' && !instance.isInTransaction) this.disk = copyOf(instance.state);
    if (instance.pendingAlarm !== undefined) this.#retry(instance.pendingAlarm);
    for (const listener of instance.onReset) listener();
  }

  /** After six retries, the host drops the alarm, and still reports its time. */
  #retry(alarm) {
    alarm.retryAt = alarm.retries < 6 ? time.now + 2_000 * 2 ** alarm.retries : Number.POSITIVE_INFINITY;
    alarm.retries += 1;
  }

  /** Sends an event to the object. It settles with `work` once that is durable, and never if the object is reset first. */
  call(work) {
    if (this.id === undefined) return this.#call(this.instance ?? new Instance(this), work);
    const instance = this.instance?.isAlive ? this.instance : new Instance(this);
    return running.run(instance, () => this.#call(instance, work));
  }

  #call(instance, work) {
    if (instance !== this.instance) {
      this.instance = instance;
      instance.members = { options: {}, stream: {}, ...this.application(instance) };
      let open;
      const initialised = new Promise((resolve) => (open = resolve));
      instance.started = ObjectHost.start(instance.ctx, { ...instance.members, initialised }).then((host) => {
        instance.host = host;
        open();
      });
    }
    return instance.busy(async () => {
      await instance.started;
      return (async () => work(instance.host, instance))().finally(() => instance.outputGate());
    });
  }

  /** Runs the object until it waits for time to pass. */
  async settle() {
    for (let isActive = true; isActive; ) {
      await drainMicrotasks();
      for (const timer of timers) if (timer.owner?.isAlive === false) timers.delete(timer);
      isActive = this.group.filter((object) => object.#commit()).length > 0;
    }
    this.check();
  }

  /** Returns whether anything was waiting at the output gate. */
  #commit() {
    const { instance } = this;
    if (instance?.isAlive === false) {
      this.instance = undefined;
      for (const timer of this.#timers) timers.delete(timer);
    }
    if (instance?.isAlive !== true || instance.isInTransaction) return false;
    this.disk = copyOf(instance.state);
    const gated = instance.gated.splice(0);
    for (const open of gated) open();
    return gated.length > 0;
  }

  /** Its next alarm and its eviction, with their times. */
  #events() {
    const { instance } = this;
    const { alarm } = this.disk;
    const events = [];
    if (alarm !== undefined && instance?.pendingAlarm === undefined) {
      events.push([alarm.retryAt ?? alarm.time, () => this.#fire(alarm)]);
    }
    if (instance?.events === 0 && this.#timers.length === 0) events.push([instance.usedAt + IDLE_MS, () => this.reset()]);
    return events;
  }

  /** Lets time pass, with its timers, alarms and evictions. */
  async advance(ms) {
    const end = time.now + ms;
    for (;;) {
      await this.settle();
      const events = [...timers].map((timer) => [timer.at, () => timers.delete(timer) && timer.call()]);
      events.push(...this.group.flatMap((object) => object.#events()));
      const [at, run] = events.reduce((first, event) => (event[0] < first[0] ? event : first), [end + 1]);
      time.now = Math.max(time.now, Math.min(at, end));
      if (run === undefined) return;
      run();
    }
  }

  #fire(alarm) {
    if (++this.alarmRuns > 10_000) throw new Error('an endless chain of alarms');
    if (alarm.retries > 0) this.retriedAt = time.now;
    const handle = async (host, instance) => {
      // The constructor may have moved it.
      if (instance.state.alarm !== alarm) return;
      instance.firing = alarm;
      try {
        await host.alarm.run(alarm.retries > 0, () => instance.members.onAlarm?.());
        if (instance.state.alarm === alarm) instance.state.alarm = undefined;
      } catch {
        this.#retry(alarm);
      }
      await instance.outputGate();
      instance.firing = undefined;
    };
    const handled = this.call(handle);
    const { instance } = this;
    instance.pendingAlarm = alarm;
    void handled.then(() => (instance.pendingAlarm = undefined));
  }

  /** Calls the object, and lets time pass until it has responded. */
  async request(work) {
    let isSettled = false;
    const response = this.call(work).finally(() => (isSettled = true));
    response.catch(() => {});
    await this.settle();
    for (let waits = 0; !isSettled; waits += 1) {
      if (waits > 1_000) throw new Error('no response');
      await this.advance(10);
    }
    return response;
  }
}
