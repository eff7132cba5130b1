// Seeded histories of archived databases. `SEEDS=100` runs more, and `SEED=7` starts at that one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { History } from './archive-simulation.mjs';
import { running } from './simulated-isolate.mjs';

const { Timeline } = await load('database/archive/timeline.js');

const { SEED, SEEDS = SEED === undefined ? scaled(1, 5) : 1 } = process.env;
/** Seed 6 alone covers every kind of event. */
const firstSeed = Number(SEED ?? (SEEDS === 1 ? 6 : 1));
const seeds = Array.from({ length: Number(SEEDS) }, (_, n) => firstSeed + n);
const seen = new Set();

console.warn = console.error = () => {};

for (const seed of seeds) {
  test(`every restore keeps the guarantees: seed ${seed}`, async (t) => {
    const history = new History(seed);
    await history.run();
    t.diagnostic([...history.seen].join(', '));
    for (const event of history.seen) seen.add(event);
  });
}

if (SEED === undefined) {
  test('the histories cover every kind of event', () => {
    const events = ['added later', 'backup', 'deleted table', 'key rotation', 'new table', 'retention', 'splits'];
    assert.deepEqual([...seen].sort(), events);
  });

  test('a cut by clocks alone restores a part of a transaction', async (t) => {
    const { end } = Timeline.prototype;
    // Any revision satisfies these dependencies, so they only name the shards.
    t.mock.method(Timeline.prototype, 'end', async function (log) {
      const point = await end.call(this, log);
      // A shard would take the changed header for that of a copy.
      if (running.getStore() !== undefined) return point;
      return { ...point, header: { ...point.header, needs: point.header.needs.map(([group, shard]) => [group, shard, 0]) } };
    });
    let failure = '';
    for (let seed = firstSeed; seed < firstSeed + 20 && !/differs? from the ledger/.test(failure); seed += 1) {
      failure = await new History(seed).run().then(() => '', String);
    }
    assert.match(failure, /differs? from the ledger/);
  });
}
