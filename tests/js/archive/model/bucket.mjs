// The bucket that all databases of a run share, with its faults.

import { systemError } from '../../../support/fake-volume.mjs';
import { host } from '../../model/host.mjs';

export const FAULTS = ['down', 'flaky', 'flaky', 'slow', 'full', undefined];

const CHANGES_MAX = 5_000;

export class Bucket {
  values = new Map();
  /** One of {@link FAULTS}. */
  fault;
  calls = 0;
  /** The keys that were written or deleted. */
  changes = [];
  /** It may crash the caller. That call still takes effect. */
  onCall;

  constructor(world) {
    this.world = world;
  }

  get keys() {
    return [...this.values.keys()];
  }

  /** Without a value, it deletes the key. */
  set(key, value) {
    this.world.detail(`${value ? 'put' : 'delete'} ${key}`);
    if (this.changes.push(key) > CHANGES_MAX) this.world.report('the uploads never end');
    return value ? Boolean(this.values.set(key, value.slice())) : this.values.delete(key);
  }

  /** A database passes `gate`, which precedes and follows each call, and does not resolve once the caller has crashed. */
  adapter(gate) {
    const { values } = this;
    const call = (apply, isWrite) => this.#call(gate, apply, isWrite);
    const set = (key, value) => this.set(key, value);
    return {
      get: (key) => call(() => values.get(key)?.slice()),
      list: (prefix) => call(() => this.keys.filter((key) => key.startsWith(prefix)).sort()),
      put: (key, value) => call(() => void set(key, value), true),
      create: (key, value) => call(() => !values.has(key) && set(key, value), true),
      delete: (key) => call(() => void set(key)),
      batch: (changes) => call(() => void changes.map(({ key, value }) => set(key, value))),
    };
  }

  async #call(gate, apply, isWrite) {
    const { fault, world } = this;
    const isDropped = () => fault === 'down' || (fault === 'flaky' && world.chance(0.03));
    if (gate) await gate();
    this.calls += 1;
    this.onCall?.();
    if (fault === 'slow') await host.sleep(world.random.below(2_000));
    else if (gate && world.has.latency) await host.sleep(world.random.below(10));
    const error = isDropped() ? 'ECONNREFUSED' : isWrite && fault === 'full' && 'ENOSPC';
    const result = error || apply();
    if (gate) await gate();
    if (error || isDropped()) throw systemError(error || 'ECONNRESET', 'the bucket');
    return result;
  }
}
