// Runs the scripts of store-rounds.mjs on a key-value store in another object, and records each call for store-oracle.mjs.

import { connect, KvObject } from 'snowglobe/cloudflare';
import { openKv } from 'snowglobe/kv';
import { updated } from './store-oracle.mjs';
import { withoutTimers } from './store-timers.mjs';

/** By the name of a store's object, its current round. Unlike a caller's own state, that survives a reset. */
export const rounds = new Map();

/** The logical clock of all callers, which share an isolate. It also numbers stores and stubs. */
let ticks = 0;
const tick = () => ++ticks;

export class Store extends KvObject {
  snowglobe(frame, hint, { name, stub, position }) {
    const round = rounds.get(name);
    if (position < round.arrivals.get(stub)) round.isReordered = true;
    round.arrivals.set(stub, position);
    const { when, operation = '' } = round.reset ?? {};
    if (when === undefined || !new TextDecoder().decode(frame).includes(operation) || --round.reset.rpcs > 0)
      return super.snowglobe(frame, hint);
    Object.assign(round, { reset: undefined, hasFailed: true, isCommitInterrupted: operation !== '' && when !== 'before' });
    const abort = () => this.ctx.abort('reset by the test');
    if (when === 'before') abort();
    const response = super.snowglobe(frame, hint);
    return response.then(() => when === 'stored' && this.ctx.storage.sync()).then(abort);
  }

  /** For `restart()`. */
  run() {}
}

/** Numbers the RPCs of each stub, because workerd 1.20260426 can reorder them. */
const numbered = (namespace, name) => ({
  idFromName: () => namespace.idFromName(name),
  get(id) {
    const [object, stub] = [namespace.get(id), tick()];
    return { snowglobe: (frame, hint) => object.snowglobe(frame, hint, { name, stub, position: tick() }) };
  },
});

/** `call.seen` is the argument of the function's last run. */
function update(kv, call) {
  const change = (value) => {
    call.seen = { value };
    if (call.mode === 'throw') throw new Error('thrown by the test');
    return updated(value, call.id);
  };
  const functions = { async: async (value) => change(value), nested: (value) => kv.get(call.key).then(() => change(value)) };
  return kv.update(call.key, functions[call.mode] ?? change);
}

/** `call.seen` has the values that the function's last run has read. In the mode `blind`, it reads none. */
const transaction = (kv, call) =>
  kv.transaction(async (tx) => {
    const { keys, mode, id } = call;
    const values = mode === 'blind' ? [] : await Promise.all(keys.map(tx.get));
    call.seen = { values };
    if (mode !== 'read') for (const [at, key] of keys.entries()) tx.set(key, updated(values[at], id));
    if (mode === 'throw') throw new Error('thrown by the test');
  });

const valuesOf = async (entries) => Object.fromEntries((await Array.fromAsync(entries)).map(({ key, value }) => [key, value]));

const METHODS = {
  get: (kv, { key }) => kv.get(key),
  set: (kv, { key, id }) => kv.set(key, id).then(Boolean),
  create: (kv, { key, id }) => kv.set(key, id, { ifVersion: null }).then(Boolean),
  delete: (kv, { key }) => kv.delete(key),
  take: (kv, { key }) => kv.take(key),
  // With an expiry, it can take three requests.
  increment: (kv, { key, id, mode }) => kv.increment(key, { by: id, ttlMs: mode === 'ttl' ? 1e11 : undefined }),
  update,
  transaction,
  list: (kv, { key }) => valuesOf(kv.list(key)),
  scan: (kv, { key }) => valuesOf(kv.scan(key)),
  close: (kv) => kv.close(),
};

export class StoreCaller {
  #store;
  #pending = new Set();
  /** The ticks at which the open critical sections began. */
  #sections = new Set();

  /** A Worker has no `ctx`. */
  constructor(env, name, ctx) {
    Object.assign(this, { env, name, ctx });
  }

  #remoteEvent = () => this.env.GATE.getByName('events').pass();

  /** Runs `work` in a critical section. Its end is noted late rather than early, so no call inside counts as one outside. */
  within(kind, work) {
    let openedAt;
    const open = (handle) => {
      openedAt = tick();
      this.#sections.add(openedAt);
      return work(handle);
    };
    const section = kind === 'block' ? this.ctx.blockConcurrencyWhile(open) : this.ctx.storage.transaction(open);
    return section.finally(() => this.#sections.delete(openedAt));
  }

  #call(planned) {
    this.#store ??= { kv: openKv(connect(numbered(this.env.STORE, this.name), this.name)), number: tick() };
    const { kv, number } = this.#store;
    if (planned.method === 'close') this.#store = undefined;
    const call = { ...planned, store: number, sectionAt: Math.max(0, ...this.#sections), start: tick() };
    const round = rounds.get(this.name);
    round.calls.push(call);
    return withoutTimers(round.hasTimers ? undefined : this.#remoteEvent, () => METHODS[call.method](kv, call)).then(
      (result) => Object.assign(call, { result, end: tick() }),
      (error) => Object.assign(call, { error: `${error.name}: ${error.message}`, end: tick() }),
    );
  }

  async #pause(kind) {
    if (kind === 'remote') return this.#remoteEvent();
    if (kind === 'storage') return this.ctx.storage.put('paused', tick());
    if (kind === 'local') return new Response('event').text();
    for (let left = kind; left > 0; left -= 1) await undefined;
  }

  #start(step) {
    if (step.method) return this.#call(step);
    if (step.section) return this.within(step.section, () => this.perform(step.script));
    return step.isReset ? this.ctx.abort('reset by the test') : this.#pause(step.pause);
  }

  /** Resolves after the last step that the script awaits. */
  async perform(script) {
    for (const step of script) {
      const done = this.#start(step);
      if (step.isAwaited) await done;
      else {
        this.#pending.add(done);
        done.then(() => this.#pending.delete(done));
      }
    }
  }

  /** Waits for the other steps. Call it outside critical sections. */
  async settle() {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }
}
