// Continues the histories that 0.6.0 has begun in tests/released/gap-histories.json.

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { scaled } from '../../../../support/scale.mjs';
import { ProcessDeployment } from '../process-deployment.mjs';

export const FIXTURE = new URL('../../../../released/gap-histories.json', import.meta.url);

export default class Released extends ProcessDeployment {
  static seeds = scaled(16, 400);
  static regressionSeeds = [
    // The empty first shards of a new stream get another parent at a restart, and expire while they are blocked.
    225160,
    // A batch still fails when its stream is removed and another begins.
    211393,
  ];
  values = new Map();

  /** Fills the storage, and returns the state of its history. */
  load(seed) {
    const all = JSON.parse(readFileSync(FIXTURE, 'utf8'));
    const { values, state } = JSON.parse(gunzipSync(Buffer.from(all[seed % all.length], 'base64')));
    this.values = new Map(values.map(([key, value]) => [key, Buffer.from(value, 'base64')]));
    return state;
  }

  spawn() {
    let { values } = this;
    const set = ({ key, value }) => void (value === undefined ? values.delete(key) : values.set(key, Buffer.from(value)));
    const storage = {
      isExclusive: true,
      get: async (key) => values.get(key),
      list: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
      put: async (key, value) => set({ key, value }),
      delete: async (key) => set({ key }),
      batch: async (operations) => operations.forEach(set),
    };
    return { storage, kill: () => (values = new Map(values)) };
  }
}
