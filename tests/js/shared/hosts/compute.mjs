// Simulated hosts for the instances of a shared store: a process, a Lambda environment and a Worker isolate. Import it before the package.
//
// Timers and storage calls belong to the context that has started them. The clock is that of the model's host, and moves only between
// events, as it does in a Worker (Workers, "Performance and timers").

import { AsyncLocalStorage } from 'node:async_hooks';
import { host } from '../../model/host.mjs';
import { load } from '../../support/compiled.mjs';

/** Workers, "Limits": the subrequests of an invocation, and how many of them can wait for headers at once. */
const SUBREQUESTS = { paid: 10_000, free: 50, freeToCloudflare: 1_000 };
const CONNECTIONS = 6;
/** Each call is billed (S3, "Pricing"). The figure is this project's: what a Worker has on the free plan. */
const S3_CALL_BUDGET = 50;

const contexts = new AsyncLocalStorage();
const { clearTimeout: unschedule } = globalThis;

export const currentContext = () => contexts.getStore() ?? OUTSIDE;

globalThis.setTimeout = (call, ms) => currentContext().schedule(call, ms >= 1 ? ms : 1);
globalThis.clearTimeout = (timer) => currentContext().clear(timer);

/** A long-running process, and the base of the other contexts. */
export class Process {
  run(work) {
    // The first store enables Node's promise hooks, which would also slow the deployments that have no contexts.
    return contexts.run(this === OUTSIDE ? undefined : this, work);
  }

  /** Handles a request of a client. */
  async invoke(handler) {
    return this.run(handler);
  }

  /** Runs the callback of a timer or of I/O. */
  deliver(callback) {
    this.run(callback);
  }

  schedule(callback, ms) {
    return host.schedule(() => this.deliver(callback), ms);
  }

  clear(timer) {
    unschedule(timer);
  }

  /** Makes a call to a store. Once it is sent, it takes effect whatever becomes of the caller. */
  call(_service, send) {
    return new Promise((resolve) => {
      const response = send();
      const respond = () => this.deliver(() => resolve(response));
      response.then(respond, respond);
    });
  }

  /** Called when the instance has ended. */
  stop() {}
}

const OUTSIDE = new Process();

/** Lambda, "Execution environment": the process is frozen after each response, and may never be thawed. */
export class Lambda extends Process {
  #invocations = 0;
  #calls = 0;
  #held = [];
  #isRetired = false;

  /** A short-lived environment gets a single invocation. The budget is for single-item requests: scans, compactions and retries have no bound. */
  constructor({ isShortLived = false, hasCallBudget = false } = {}) {
    super();
    this.isShortLived = isShortLived;
    this.hasCallBudget = hasCallBudget;
  }

  /** Overlapping invocations stand for the concurrent calls of one. */
  async invoke(handler) {
    if (this.#isRetired) throw new Error('The execution environment is frozen for good');
    this.#thaw();
    try {
      return await this.run(handler);
    } finally {
      this.#invocations -= 1;
      this.#isRetired = this.isShortLived;
    }
  }

  #thaw() {
    this.#invocations += 1;
    this.#calls = 0;
    for (const callback of this.#held.splice(0)) this.schedule(callback, 0);
  }

  deliver(callback) {
    if (this.#invocations > 0) super.deliver(callback);
    else this.#held.push(callback);
  }

  schedule(callback, ms) {
    const timer = super.schedule(() => timer.isCleared || callback(), ms);
    return timer;
  }

  clear(timer) {
    if (timer !== undefined) timer.isCleared = true;
    super.clear(timer);
  }

  async call(service, send) {
    if (service === 's3' && ++this.#calls > S3_CALL_BUDGET && this.hasCallBudget) {
      throw new Error(`A request has made more than ${S3_CALL_BUDGET} calls to S3`);
    }
    return super.call(service, send);
  }

  /** Lets the database close, which frees its memory. */
  stop() {
    this.#thaw();
  }
}

/** Workers, "Limits": the I/O and timers of a request may be cancelled when it has responded, or when its client disconnects. */
class WorkerRequest extends Process {
  hasEnded = false;
  #events = 0;
  #subrequests = 0;
  #timers = new Set();
  #connections = 0;
  #queued = [];

  constructor({ isFreePlan, subrequestFactor }, endsAt, settle) {
    super();
    this.isFreePlan = isFreePlan;
    this.subrequestFactor = subrequestFactor;
    this.endsAt = endsAt;
    this.settle = settle;
  }

  end(outcome = { isCancelled: true }) {
    this.hasEnded = true;
    this.settle(outcome);
  }

  /** Counts an event, which may be the one that ends the request. */
  #survives() {
    if (this.#events++ === this.endsAt) this.end();
    return !this.hasEnded;
  }

  deliver(callback) {
    if (!this.#survives()) return;
    super.deliver(callback);
    this.detectHang();
  }

  /** Workers, "Errors and exceptions": a request without timers or I/O of its own fails, even if another one would resolve its promise. */
  detectHang() {
    const isIdle = () => !this.hasEnded && this.#timers.size + this.#connections === 0;
    if (isIdle())
      host.schedule(() => isIdle() && this.end({ error: new Error('The script will never generate a response') }), 0);
  }

  schedule(callback, ms) {
    const timer = super.schedule(() => {
      this.#timers.delete(timer);
      callback();
    }, ms);
    this.#timers.add(timer);
    return timer;
  }

  /** The timers of other requests are out of reach. */
  clear(timer) {
    if (this.#timers.delete(timer)) super.clear(timer);
  }

  async call(service, send) {
    if (!this.#survives()) return new Promise(() => {});
    const free = service === 'r2' ? SUBREQUESTS.freeToCloudflare : SUBREQUESTS.free;
    const limit = this.subrequestFactor * (this.isFreePlan ? free : SUBREQUESTS.paid);
    if (++this.#subrequests > limit) throw new Error('Too many subrequests.');
    if (++this.#connections > CONNECTIONS) await new Promise((resolve) => this.#queued.push(resolve));
    try {
      return await super.call(service, send);
    } finally {
      this.#connections -= 1;
      this.#queued.shift()?.();
      this.detectHang();
    }
  }
}

/** What {@link Isolate.invoke} resolves with if the request is cancelled. */
export const CANCELLED = Symbol('cancelled');

export class Isolate {
  #requests = new Set();

  constructor({ isFreePlan = false, subrequestFactor = 1 } = {}) {
    this.isFreePlan = isFreePlan;
    this.subrequestFactor = subrequestFactor;
  }

  /** Makes the package take this process for workerd, if it is imported afterwards. */
  static async install() {
    globalThis.WebSocketPair = class {};
    await load('base/workerd.js');
    // Otherwise encryption would use WebCrypto, whose threads simulated time does not wait for.
    delete globalThis.WebSocketPair;
  }

  /** The request is cancelled at its event number `endsAt`: a timer, or the start or the end of a storage call. */
  async invoke(handler, endsAt) {
    let request;
    const outcome = await new Promise((settle) => {
      request = new WorkerRequest(this, endsAt, settle);
      this.#requests.add(request);
      request
        .run(async () => handler())
        .then(
          (value) => request.end({ value }),
          (error) => request.end({ error }),
        );
      request.detectHang();
    });
    this.#requests.delete(request);
    if ('error' in outcome) throw outcome.error;
    return outcome.isCancelled ? CANCELLED : outcome.value;
  }

  stop() {
    for (const request of this.#requests) request.end();
  }
}
