// A Durable Object on simulated time: its disk, alarm, evictions and resets. It enforces the limits in simulated-limits.mjs.

import { host as clock } from '../model/host.mjs';
import { copyOf, Instance } from './simulated-instance.mjs';
import { clearTimer, currentBuild, running, setTimer, timers } from './simulated-isolate.mjs';
import { LIMITS } from './simulated-limits.mjs';

export const time = {
  get now() {
    return clock.now;
  },
  set now(ms) {
    clock.moveClock(ms - clock.now);
  },
};

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const NEVER = Number.POSITIVE_INFINITY;
/** An alarm begins a chain of calls, as a Worker does. */
export const FIRST_DEPTH = 1;

export class SimulatedObject {
  disk = { values: new Map(), alarm: undefined };
  instance;
  /** The host evicts it when it has been idle for so long: 10 to 140 seconds ("Lifecycle of a Durable Object"). */
  idleMs = 10_000;
  alarmRuns = 0;
  /** When the host last retried an alarm. */
  retriedAt = 0;
  /** The name of a limit for each time that the object has exceeded it. */
  exceeded = [];
  /** Called before each storage operation. It returns undefined, `'error'`, or an argument for {@link reset}. */
  fault = () => undefined;
  /** The microtasks that a storage operation takes. No other event is delivered meanwhile, but work in flight continues. */
  latency = () => 0;
  /** Called whenever the object has yielded to the event loop. */
  check = () => {};
  /** For its next alarm or its eviction. */
  #timer;

  /** `application` returns the members of the class for a new instance. A new `group` stops the timers of all earlier objects. */
  constructor(application, { hasSqlite = true, id, group = [], build = currentBuild, limits = { ...LIMITS } } = {}) {
    Object.assign(this, { application, hasSqlite, id, group, build, limits });
    if (group.push(this) === 1) for (const timer of timers) clearTimer(timer);
  }

  /** Without those by which long work yields to the event loop. */
  get timers() {
    return this.instance?.timers.filter(({ at }) => at > time.now).length ?? 0;
  }

  /** Whether its alarm is set for other work than erasing obsolete data, which is due 20 hours after a change. */
  get hasNearAlarm() {
    return this.disk.alarm?.time < time.now + 3 * 3_600_000;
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
    for (const timer of instance.timers) clearTimer(timer);
    for (const listener of instance.onReset) listener();
    instance.yieldSoon();
  }

  /** The committed state, for {@link restore}. */
  bookmark() {
    return copyOf(this.disk);
  }

  /** Point-in-time recovery applies to one object, and restarts it ("SQLite-backed Durable Object Storage"). */
  restore({ values, alarm }) {
    this.reset();
    this.disk = copyOf({ values, alarm: alarm && { time: alarm.time, retries: 0 } });
    this.#schedule();
  }

  /** Restarts it with a build from `loadBuild()`. Each object runs one version, and others may run another (Workers, "Gradual deployments"). */
  upgrade(build) {
    this.reset();
    this.build = build;
  }

  /** After six retries, the host drops the alarm, and still reports its time. */
  #retry(alarm) {
    alarm.retryAt = alarm.retries < 6 ? time.now + 2_000 * 2 ** alarm.retries : NEVER;
    alarm.retries += 1;
  }

  /** Sends an event to the object. It settles with `work` once that is durable, and never if the object is reset first. */
  call(work, depth = FIRST_DEPTH + 1) {
    if (this.instance?.isAlive !== true) this.instance = new Instance(this, () => this.#commit());
    const { instance } = this;
    const handle = async () => {
      if (instance.started === undefined) {
        instance.receive(depth);
        instance.started = instance.start();
      }
      await instance.started;
      while (instance.isInTransaction) await instance.outputGate();
      instance.receive(depth);
      return (async () => work(instance.host, instance))().finally(() => instance.outputGate());
    };
    return running.run(instance, () => instance.busy(handle));
  }

  #commit() {
    this.#limitMemory();
    if (this.instance?.isAlive === false) this.instance = undefined;
    const { instance } = this;
    const isCommitting = instance?.isInTransaction === false;
    if (isCommitting && (instance.isDirty || instance.state.alarm !== this.disk.alarm)) {
      this.disk = copyOf(instance.state);
      instance.isDirty = false;
    }
    this.#schedule();
    if (!isCommitting || instance.gated.length === 0) return this.check();
    for (const open of instance.gated.splice(0)) open();
    instance.yieldSoon();
  }

  #limitMemory() {
    const module = this.instance?.module;
    if (module === undefined) return;
    const tenants = this.group.map(({ instance }) => instance).filter((instance) => instance?.module === module);
    const bytes = tenants.reduce((sum, { requestBytes }) => sum + requestBytes, module.memory.buffer.byteLength);
    if (bytes <= this.limits.memoryBytes) return;
    // Wasm memory never shrinks. This makes the package instantiate its module again, as a new isolate would.
    module.traps.noteTrap();
    for (const instance of tenants) instance.exceed('memoryBytes');
  }

  /** After the date has jumped: its alarm and its eviction are due by the new one. */
  followClock() {
    clearTimer(this.#timer);
    this.#schedule();
  }

  #nextEvent() {
    const { instance } = this;
    const { alarm } = this.disk;
    const alarmAt = alarm === undefined || instance?.pendingAlarm !== undefined ? NEVER : (alarm.retryAt ?? alarm.time);
    const evictionAt = instance?.events === 0 && instance.timers.length === 0 ? instance.usedAt + this.idleMs : NEVER;
    return alarmAt <= evictionAt ? [alarmAt, () => this.#fire(alarm)] : [evictionAt, () => this.reset()];
  }

  #schedule() {
    const [at] = this.#nextEvent();
    if (at === NEVER || (timers.has(this.#timer) && this.#timer.at <= at)) return;
    const wake = () => {
      const [due, run] = this.#nextEvent();
      if (due <= time.now) run();
      else this.#schedule();
    };
    clearTimer(this.#timer);
    this.#timer = setTimer(wake, at - time.now);
  }

  #fire(alarm) {
    if (++this.alarmRuns > 10_000) throw new Error('an endless chain of alarms');
    if (alarm.retries > 0) this.retriedAt = time.now;
    const handle = async (host, instance) => {
      // The constructor may have moved it.
      if (instance.state.alarm !== alarm) return;
      instance.firing = alarm;
      try {
        const info = { isRetry: alarm.retries > 0, retryCount: alarm.retries, scheduledTime: alarm.time };
        if (instance.alarms) await instance.alarms.run(info, () => instance.members.alarm(instance), false);
        else await host.alarm.run(info.isRetry, () => instance.members.onAlarm?.());
        if (instance.state.alarm === alarm) instance.state.alarm = undefined;
      } catch {
        this.#retry(alarm);
      }
      await instance.outputGate();
      instance.firing = undefined;
    };
    const handled = this.call(handle, FIRST_DEPTH);
    const { instance } = this;
    instance.pendingAlarm = alarm;
    void handled.then(() => (instance.pendingAlarm = undefined));
  }

  /** Runs the objects until they wait for time to pass. */
  settle() {
    return clock.run(() => true);
  }

  /** Lets time pass, with its timers, alarms and evictions. */
  async advance(ms) {
    // A test may have changed a disk.
    for (const object of this.group) object.#schedule();
    const end = setTimer(() => {}, ms);
    await clock.run(() => !timers.has(end) && [...timers].every(({ at }) => at > time.now));
  }

  /** Like {@link call}, but it rejects if the object is reset. */
  callUntilReset(work, depth) {
    return new Promise((resolve, reject) => {
      const called = this.call(work, depth);
      const { instance } = this;
      const fail = () => reject(new Error(instance.resetReason));
      instance.onReset.add(fail);
      called.then(resolve, reject).finally(() => instance.onReset.delete(fail));
    });
  }

  /** Lets time pass until a promise settles. */
  async wait(promise, timeoutMs) {
    const timeout = setTimer(() => {}, timeoutMs);
    let isSettled = false;
    const settle = () => (isSettled = true);
    promise.then(settle, settle);
    await clock.run(() => isSettled || !timers.has(timeout));
    clearTimer(timeout);
    if (!isSettled) throw new Error('no response');
    return promise;
  }

  /** Calls the object, and lets time pass until it has responded. */
  request(work) {
    return this.wait(this.callUntilReset(work), 10_000);
  }
}
