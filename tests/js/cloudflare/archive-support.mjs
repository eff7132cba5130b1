// A bucket for simulated objects, and a database that is archived in it.

import { load } from '../support/compiled.mjs';
import { never } from './simulated-instance.mjs';
import { running, setTimer } from './simulated-isolate.mjs';
import { ROOT_NAME } from './simulated-namespace.mjs';
import { Shop } from './spread-support.mjs';

export const { Snowglobe } = await load('entries/node.js');
export const DAY_MS = 86_400_000;

/** The calls of an object pass its output gate, take time, and outlive it. Those of the test take effect at once. */
export class SimulatedBucket {
  supportsGetRange = true;
  /** By method, the calls of objects. */
  calls = {};
  /** It gets the method, the key and the object, and returns undefined, `'lose request'`, `'lose response'` or `'hang'`. */
  fault = () => undefined;
  latencyMs = () => 5;

  constructor(values) {
    this.values = new Map(values);
  }

  get = (key) => this.#call('get', key, () => this.values.get(key)?.slice());
  getRange = (key, offset, length) => this.#call('get', key, () => this.values.get(key)?.slice(offset, offset + length));
  list = (prefix) => this.#call('list', prefix, () => this.keys.filter((key) => key.startsWith(prefix)).sort());
  put = (key, value) => this.#call('put', key, () => void this.values.set(key, value));
  create = (key, value) => this.#call('put', key, () => !this.values.has(key) && Boolean(this.values.set(key, value)));
  delete = (key) => this.batch([{ key }]);
  batch = (deletions) =>
    this.#call('delete', deletions[0].key, () => {
      for (const { key } of deletions) this.values.delete(key);
    });

  get keys() {
    return [...this.values.keys()];
  }

  async #call(method, key, apply) {
    const caller = running.getStore();
    if (caller === undefined) return apply();
    await caller.outputGate();
    this.calls[method] = (this.calls[method] ?? 0) + 1;
    const fault = this.fault(method, key, caller.object);
    if (fault === 'hang') return never();
    await new Promise((resolve) => setTimer(resolve, this.latencyMs(method, key, caller.object)));
    const result = fault === 'lose request' ? undefined : apply();
    if (!caller.isAlive) return never();
    if (fault !== undefined) throw new Error('The bucket is down');
    return result;
  }
}

/** Restores the values of a bucket into memory, and returns what `read` finds there. */
export async function restore({ values, keys, at, occurrence, incarnation }, read) {
  const archive = { storage: new SimulatedBucket(values) };
  const db = await Snowglobe.restore(
    { archive, from: ROOT_NAME, at, occurrence, incarnation },
    { storage: 'memory', encryptionKey: keys },
  );
  return read(db.documentClient(), db).finally(() => db.close());
}

export class ArchivedShop extends Shop {
  constructor({ archive, options, ...members } = {}) {
    const bucket = new SimulatedBucket();
    super({ ...members, options: { archive: { storage: bucket, ...archive }, ...options } });
    this.bucket = bucket;
  }

  /** The numbers of the shards that have values in the bucket. */
  get archivedShards() {
    const numbers = this.bucket.keys.flatMap((key) => /^shop\/[\da-f-]+\/(\d+)\//.exec(key)?.[1] ?? []);
    return [...new Set(numbers.map(Number))].sort((a, b) => a - b);
  }
}
