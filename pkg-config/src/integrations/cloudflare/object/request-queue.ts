// Makes a burst of large RPC requests wait before they are copied into wasm memory, where each takes several times its size. This also bounds
// the commit batches of a shard, whose engine cannot delay a write.
//
// Nothing that a running request may depend on waits here: neither messages between shards, nor the object's own requests.
import type { Failure } from '../../../base/serialized-error.js';
import {
  hasRoomFor,
  Meter,
  OVERLOADED,
  requestMeter,
  Share,
  SMALL_REQUEST_BYTES,
} from '../../../hosts/durable-object/in-flight.js';
import { ObjectPauses } from '../../../hosts/durable-object/pauses.js';
import { failureFrame } from '../protocol.js';

const MB = 2 ** 20;
const RUNNING_BYTES_MAX = { object: 2 * MB, isolate: 4 * MB };
/** Beyond it, the isolate rejects large messages between shards. */
const MESSAGE_BYTES_MAX = 16 * MB;
/** Running requests may be waiting for a shard that is down, or belong to a dead object. They hold up the queue only for so long. */
const STALLED_MS = 1_000;
/** Objects cannot wait for each other's promises, so they poll. */
const POLL_MS = 10;

const runningMeter = new Meter();
const messageMeter = new Meter();

/** Executes a request, and returns the frame of its response. */
type Execution = () => Promise<Uint8Array>;

interface Waiter {
  readonly bytes: number;
  readonly execute: Execution;
  respond(response: Uint8Array | Promise<Uint8Array>): void;
}

export class RequestQueue {
  readonly #waiters: Waiter[] = [];
  readonly #waiting = new Share();
  readonly #messages = new Share();
  #running = new Share();
  /** Since a request last left the queue. Unlike the clock, it does not advance while the isolate is busy. */
  #polls = 0;
  #cancelPoll: (() => void) | undefined;

  constructor(private readonly pauses = new ObjectPauses()) {}

  /** Executes a client's request, now or in its turn. Small ones overtake the queue, unless they follow a large one of their sender. */
  request(bytes: number, execute: Execution, followsLarge = false): Promise<Uint8Array> {
    if (bytes <= SMALL_REQUEST_BYTES && !(followsLarge && this.#waiters.length > 0)) return execute();
    if (this.#waiters.length === 0 && this.#mayRun(bytes)) return this.#run(bytes, execute);
    if (!hasRoomFor(this.#waiting, bytes)) return Promise.resolve(failureFrame(OVERLOADED));
    requestMeter.add(this.#waiting, bytes);
    return new Promise((respond) => {
      this.#waiters.push({ bytes, execute, respond });
      this.#advance();
    });
  }

  /** Executes a message of another shard. The sender takes a rejection for a lost message. */
  message(bytes: number, execute: Execution): Promise<Uint8Array> {
    if (bytes <= SMALL_REQUEST_BYTES) return execute();
    if (messageMeter.total(this.#messages) >= MESSAGE_BYTES_MAX) return Promise.resolve(failureFrame(OVERLOADED));
    messageMeter.add(this.#messages, bytes);
    return execute().finally(() => messageMeter.add(this.#messages, -bytes));
  }

  rejectAll(failure: Failure): void {
    while (this.#waiters.length > 0) this.#take().respond(failureFrame(failure));
    this.#advance();
  }

  #mayRun(bytes: number): boolean {
    const fits = (running: number, max: number): boolean => running === 0 || running + bytes <= max;
    const own = this.#running;
    return fits(own.bytes, RUNNING_BYTES_MAX.object) && fits(runningMeter.total(own), RUNNING_BYTES_MAX.isolate);
  }

  async #run(bytes: number, execute: Execution): Promise<Uint8Array> {
    const share = this.#running;
    runningMeter.add(share, bytes);
    try {
      return await execute();
    } finally {
      if (share === this.#running) runningMeter.add(share, -bytes);
      this.#advance();
    }
  }

  #take(): Waiter {
    const waiter = this.#waiters.shift()!;
    requestMeter.add(this.#waiting, -waiter.bytes);
    this.#polls = 0;
    return waiter;
  }

  #runNext(): void {
    const { bytes, execute, respond } = this.#take();
    respond(this.#run(bytes, execute));
  }

  #advance(): void {
    while (this.#waiters[0] !== undefined && this.#mayRun(this.#waiters[0].bytes)) this.#runNext();
    if (this.#waiters.length > 0) this.#cancelPoll ??= this.pauses.timeout(() => this.#poll(), POLL_MS);
    else {
      this.#cancelPoll?.();
      this.#cancelPoll = undefined;
    }
  }

  #poll(): void {
    this.#cancelPoll = undefined;
    // Keeps the share from becoming stale.
    requestMeter.add(this.#waiting, 0);
    if (++this.#polls * POLL_MS >= STALLED_MS) {
      runningMeter.add(this.#running, -this.#running.bytes);
      this.#running = new Share();
      this.#runNext();
    }
    this.#advance();
  }
}
