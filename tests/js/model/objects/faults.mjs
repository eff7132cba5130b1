// The faults of a namespace: of its objects' storages, and of the calls between them and their clients.

import { LIMITS } from '../../cloudflare/simulated-limits.mjs';
import { host } from '../host.mjs';
import { noteLostPositions } from '../observers.mjs';
import { evictBusyEngines } from './engines.mjs';

const RESETS = ['crash', 'late crash'];
const TABLE_CHANGES = /^(Create|Update|Delete)(?!Item)/;

export class Faults {
  #world;
  #namespace;
  /** Each has `storage(operation, object)` or `call(callee, caller, operation)`, which return what the namespace's hooks do. */
  #active = new Set();
  /** When the last late request has arrived. */
  #quietMs = 0;
  /** When a storage call was last hit. */
  storageFaultMs = Number.NEGATIVE_INFINITY;

  constructor(world, namespace) {
    this.#world = world;
    this.#namespace = namespace;
    namespace.storageFault = (operation, object) => this.#first(`${operation} in ${object.id}`, 'storage', operation, object);
    namespace.fault = (operation, callee, caller) =>
      this.#first(`${operation} from ${caller?.id ?? 'a client'} to ${callee.id}`, 'call', callee, caller, operation);
    namespace.lateMs = () => {
      const ms = world.random.next() * world.random.pick([50, 3_000, 60_000]);
      this.#quietMs = Math.max(this.#quietMs, host.elapsed + ms);
      return ms;
    };
  }

  #first(where, kind, ...details) {
    for (const fault of this.#active) {
      const effect = fault[kind]?.(...details);
      if (effect === undefined) continue;
      this.#world.detail(`${effect} at ${where}`);
      if (kind === 'storage') this.storageFaultMs = host.elapsed;
      return effect;
    }
    return undefined;
  }

  /** Returns a function that ends the fault. */
  add(fault) {
    this.#world.disturb();
    this.#active.add(fault);
    return () => this.#active.delete(fault);
  }

  /** The longer times outlast the 20 s for which a change of a table waits. */
  addForAWhile(fault) {
    host.schedule(this.add(fault), this.#world.random.pick([300, 3_000, 22_000, 45_000]));
  }

  /** Resolves when no request is late any more. */
  async end() {
    this.#active.clear();
    // A call that has met a fault may still be travelling.
    await host.sleep(this.#world.config.networkMs);
    await host.sleep(Math.max(this.#quietMs - host.elapsed, 0));
  }

  #sometimes(shares, effects) {
    const world = this.#world;
    const share = world.random.pick(shares);
    return () => (world.chance(share) ? world.random.pick(effects) : undefined);
  }

  resets() {
    return { storage: this.#sometimes([0.003, 0.02], RESETS) };
  }

  /** One reset, at one of the next storage calls. */
  reset() {
    const { below, pick } = this.#world.random;
    let calls = below(pick([4, 40]));
    return { storage: () => (calls-- === 0 ? pick(RESETS) : undefined) };
  }

  eviction() {
    const { storage } = this.reset();
    return { storage: () => storage() && void evictBusyEngines(this.#world) };
  }

  lossyNetwork() {
    const draw = this.#sometimes([0.03, 0.2], ['lose request', 'lose response', 'late request']);
    // No client could tell when its failed change of a table, such as DeleteTable, will take effect.
    const call = (_callee, _caller, operation) => (TABLE_CHANGES.test(operation) ? draw()?.replace('late', 'lose') : draw());
    return { call };
  }

  /** See `Deployment.inject()`. */
  outage(kind) {
    const { limits, objects } = this.#namespace;
    if (kind === 'full') {
      limits.storageBytes = 0;
      return () => {
        limits.storageBytes = LIMITS.storageBytes;
        // An object reloads its engine after a commit that did not fit, which drops the positions in that commit.
        noteLostPositions(this.#world);
      };
    }
    const victim = this.#world.random.pick(objects);
    if (kind === 'slow') {
      victim.latency = () => this.#world.random.pick([0, 3, 50]);
      return () => (victim.latency = () => 0);
    }
    const error = this.#sometimes(kind === 'down' ? [1] : [0.02, 0.2], ['error']);
    // The host resets an object whose alarm it cannot store.
    return this.add({ storage: (operation, object) => (object === victim && operation !== 'setAlarm' ? error() : undefined) });
  }
}
