// A simulated store with conditional writes, and the network to it. services.mjs gives it the interfaces of R2, S3 and Deno KV.

import { addToDigest } from '../../model/digest.mjs';
import { host } from '../../model/host.mjs';
import { currentContext } from './compute.mjs';
import { Locks } from './writer-queue.mjs';

/** A failed call is lost, has taken effect, or takes effect later. */
export const FATES = ['lost', 'applied', 'late'];
const LATE_MS = [30, 300, 3_000];

export class ObjectStore {
  values = new Map();
  /** Identifies the primary server of a chained store. A failover increments it. */
  server = 1;
  /** Those of a chained store's queue. */
  locks = new Locks();
  /** When each key was last written. */
  writtenAt = new Map();
  /** Returns the fate of a call that is to fail. */
  faultOf = (_call, _connection) => undefined;
  /** Returns the time that a request or a response takes. */
  travelMs = () => 1;
  /** Resolves when a late call is to take effect. */
  lateArrival = () => host.sleep(this.random.next() * this.random.pick(LATE_MS));
  #inFlight = new Set();
  /** Set by {@link keepUndo}: the previous values of each write. */
  #undo;
  #onWrite;

  /** `pageSize` is the most that a listing returns at once. */
  constructor(random, { pageSize = 1_000 } = {}) {
    this.random = random;
    this.pageSize = pageSize;
  }

  keys(prefix = '') {
    return [...this.values.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  /** R2, "Workers API reference", and S3, "ListObjectsV2": a page may have fewer keys than the limit, and only its flag tells if more follow. */
  page(prefix, after) {
    const all = this.keys(prefix).filter((key) => key > after);
    const keys = all.slice(0, this.random.next() < 0.1 ? this.random.below(3) : this.pageSize);
    return { keys, cursor: keys.length < all.length ? (keys.at(-1) ?? (after || '!')) : undefined };
  }

  /** Without a value, it deletes the key. */
  set(key, value) {
    addToDigest([host.elapsed, key, value === undefined], value);
    if (value === undefined) this.values.delete(key);
    else {
      this.values.set(key, value);
      this.writtenAt.set(key, host.elapsed);
    }
    return true;
  }

  /** Applies `[key, value]` pairs as one write, which a rollback undoes whole. */
  commit(changes) {
    this.#undo?.push({ at: host.elapsed, previous: changes.map(([key]) => [key, this.values.get(key)]) });
    for (const change of changes) this.set(...change);
    this.#onWrite?.(changes.map(([key]) => key));
    return true;
  }

  /** Makes the later calls of {@link commit} undoable, and passes their keys to `onWrite`. */
  keepUndo(onWrite) {
    this.#undo = onWrite && [];
    this.#onWrite = onWrite;
  }

  /** Undoes the latest writes, and returns the time of the first. */
  rollBack(count) {
    const lost = this.#undo.splice(Math.max(this.#undo.length - count, 0));
    for (const { previous } of lost.toReversed()) for (const change of previous) this.set(...change);
    return lost[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /** The connection of one instance. Once it `isDead`, all its calls fail. */
  connect() {
    const connection = {
      store: this,
      isDead: false,
      /** `call` has `service`, `method`, `key` and `isWrite`. `fail(fate)` produces the service's response to a fault. */
      call: (call, apply, fail) =>
        currentContext().call(call.service, () => this.#track(this.#send(connection, call, apply, fail))),
    };
    return connection;
  }

  async #send(connection, call, apply, fail) {
    addToDigest([host.elapsed, connection.name, call.method, call.key]);
    const fate = connection.isDead ? 'lost' : this.faultOf(call, connection);
    await host.sleep(this.travelMs(call, connection, 'request'));
    if (fate === 'late') this.#track(this.lateArrival().then(apply));
    const result = fate === undefined || fate === 'applied' ? apply() : undefined;
    // It waits for a lock.
    if (result instanceof Promise) await result;
    await host.sleep(this.travelMs(call, connection, 'response'));
    return fate === undefined && !connection.isDead ? result : fail(fate);
  }

  #track(promise) {
    const forget = () => this.#inFlight.delete(ended);
    const ended = promise.then(forget, forget);
    this.#inFlight.add(ended);
    return promise;
  }

  /** Resolves when the calls that were sent so far can have no more effect. */
  async settle() {
    await Promise.all(this.#inFlight);
    await Promise.all(this.#inFlight);
  }
}
