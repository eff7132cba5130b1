// The simulated storage: values that outlive a crash, and adapters whose calls are delayed, fail before or after they take effect, or tear.
// It also checks that the package keeps its side of the adapter contract.

import { host } from './host.mjs';

export class DiskError extends Error {
  name = 'DiskError';
}

export class Disk {
  /** Each value as a list of chunks, so that an append copies nothing. */
  #values = new Map();
  #world;
  bytes = 0;
  /** A new value has to fit beside the one that it replaces. */
  quotaBytes = Number.POSITIVE_INFINITY;
  /** The highest `bytes` since this was last reset. */
  peakBytes = 0;
  /** Current faults: `{ prefix, kind }`, where `kind` is `'full'`, `'down'`, `'flaky'` or `'slow'`. */
  outages = new Set();
  #holds = new Set();

  constructor(world) {
    this.#world = world;
  }

  get chunks() {
    return [...this.#values.values()].flat();
  }

  /** The stored bytes, by kind of value. */
  summary() {
    const kinds = {};
    for (const [key, chunks] of this.#values) {
      const kind = key.split('/').slice(0, 2).join('/');
      kinds[kind] = (kinds[kind] ?? 0) + lengthOf(chunks);
    }
    return JSON.stringify(kinds);
  }

  /**
   * Holds up one call of a process, after `skipped` others that match `pattern`. Returns the promise `reached`, and `release(fails)`, which
   * lets the call continue.
   */
  hold(owner, pattern, skipped) {
    const hold = { owner, pattern, skipped };
    this.#holds.add(hold);
    hold.release = (fails) => {
      this.#holds.delete(hold);
      hold.resume?.(fails);
    };
    return { reached: new Promise((resolve) => (hold.reach = resolve)), release: hold.release };
  }

  /** Resolves with whether the call is to fail. Undefined if it is not held up. */
  #held(owner, what) {
    const hold = [...this.#holds].find((one) => one.owner === owner && one.pattern.test(what) && one.skipped-- === 0);
    if (hold === undefined) return undefined;
    this.#world.detail(`${owner} storage ${what} is held up`);
    hold.reach();
    return new Promise((resolve) => (hold.resume = resolve));
  }

  /** An adapter for one process. `kill()` ends it as a crash does: each call in flight takes effect, tears or is lost. */
  connect(owner) {
    const { config, random } = this.#world;
    const connection = { owner, inFlight: new Set(), isDead: false };
    const change = (name, operations, apply, tear) => {
      for (const { key, value } of operations) {
        this.#world.check(!(value?.length > config.maxValueBytes), `${name} of ${key} exceeds maxValueBytes`);
        const overlaps = [...connection.inFlight].some(({ keys }) => keys?.includes(key));
        this.#world.check(!overlaps, `${name} of ${key} overlaps another change of that key`);
      }
      const keys = operations.map(({ key }) => key);
      const bytes = lengthOf(operations.flatMap(({ value }) => value ?? []));
      return this.#call(connection, { name, key: keys[0] ?? '', keys, bytes, apply, tear });
    };
    const batch = (name, operations) =>
      change(name, operations, () => {
        for (const { key, value } of operations) this.#set(key, value && [Buffer.from(value)]);
      });
    const adapter = {
      get: (key) => this.#call(connection, { name: 'get', key, apply: () => this.#get(key) }),
      list: (key) => this.#call(connection, { name: 'list', key, apply: () => this.#list(key) }),
      put: (key, value) => batch('put', [{ key, value }]),
      delete: (key) => batch('delete', [{ key }]),
      batch: (operations) => batch('batch', operations),
      isExclusive: config.hasLock,
      ...(config.maxValueBytes && { maxValueBytes: config.maxValueBytes }),
    };
    if (config.hasAppend) {
      adapter.append = (key, value) => {
        this.#world.check(config.hasLock, 'append was called on a storage without a lock');
        const tear = () => this.#append(key, value.subarray(0, random.below(value.length)));
        return change('append', [{ key, value }], () => this.#append(key, value), tear);
      };
    }
    const kill = () => {
      connection.isDead = true;
      for (const call of connection.inFlight) if (!call.isApplied) this.#interrupt(call);
      for (const hold of this.#holds) if (hold.owner === owner) hold.release(false);
    };
    return { adapter, kill };
  }

  async #call(connection, call) {
    const { config, random } = this.#world;
    const pause = (ms) => (ms > 0 ? host.sleep(random.next() * ms) : undefined);
    const refuseIfDead = () => {
      if (connection.isDead) throw new DiskError('the process is gone');
    };
    refuseIfDead();
    connection.inFlight.add(call);
    try {
      const what = `${call.name} ${call.key}`;
      this.#world.noteStorageCall(what);
      const fails = this.#holds.size > 0 && (await this.#held(connection.owner, what));
      const kinds = [...this.outages].filter(({ prefix }) => call.key.startsWith(prefix)).map(({ kind }) => kind);
      await pause(kinds.includes('slow') ? 400 : config.storageMs);
      refuseIfDead();
      const isFull = this.#exceedsQuota(call);
      const isRejected = isFull || kinds.includes('down') || (kinds.includes('full') && call.keys !== undefined);
      const isInterrupted = !isRejected && (fails || (kinds.includes('flaky') && random.below(4) === 0));
      let result;
      if (isInterrupted) this.#interrupt(call);
      else if (!isRejected) result = call.apply();
      call.isApplied = true;
      this.#world.detail(
        `${connection.owner} storage ${what}${isRejected || isInterrupted ? ' fails' : ''}${call.bytes ? ` (${call.bytes} bytes, ${this.bytes} in use)` : ''}`,
      );
      await pause(config.storageMs);
      refuseIfDead();
      if (isFull) throw this.#world.deployment.quotaError();
      if (isRejected || isInterrupted) throw new DiskError(`${call.name} failed`);
      return result;
    } finally {
      connection.inFlight.delete(call);
    }
  }

  #exceedsQuota({ bytes }) {
    return bytes > 0 && this.bytes + bytes > this.quotaBytes;
  }

  /** Only an append can tear: the contract makes `put` and `batch` atomic. */
  #interrupt(call) {
    const [name, effect] = this.#world.random.pick([['is lost'], ['takes effect', call.apply], ['tears', call.tear]]);
    if (call.keys === undefined || this.#exceedsQuota(call)) return;
    this.#world.detail(`storage ${call.name} ${call.key} ${effect ? name : 'is lost'}`);
    effect?.();
  }

  #get(key) {
    const chunks = this.#values.get(key);
    return chunks && new Uint8Array(chunks.length === 1 ? chunks[0] : Buffer.concat(chunks));
  }

  #list(prefix) {
    return [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  #append(key, bytes) {
    if (!this.#values.has(key)) this.#values.set(key, []);
    this.#values.get(key).push(Buffer.from(bytes));
    this.#grow(bytes.length);
  }

  #set(key, chunks) {
    this.#grow(lengthOf(chunks) - lengthOf(this.#values.get(key)));
    if (chunks === undefined) this.#values.delete(key);
    else this.#values.set(key, chunks);
  }

  #grow(bytes) {
    this.bytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.bytes);
  }
}

const lengthOf = (chunks = []) => chunks.reduce((sum, chunk) => sum + chunk.length, 0);
