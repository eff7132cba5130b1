// The database beside an application's own use of its Durable Object, in workerd. See seeds.mjs for more histories.

import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { bundleWithCopy, here, json, startWorkerd, worker } from '../connect/workers.mjs';
import { describe, range, requireStates, seededSuites, steps, test } from './seeds.mjs';

const seeded = seededSuites('application.test.mjs');
const MISSING = /has had tables, but the journal that created them is missing/;
const DAY_MS = 24 * 3_600_000;

let workerd;
before(async () => {
  const modules = await bundleWithCopy(here('../application/worker.mjs'));
  const options = worker(modules, ['Shop', 'Plain', 'Gate', 'Store'], {
    r2Buckets: ['ARCHIVE'],
    compatibilityFlags: ['nodejs_als'],
  });
  options.durableObjects.LEGACY = { className: 'Legacy' };
  workerd = startWorkerd(options);
});
after(() => workerd.dispose());

const post = (body) => json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify(body) }));

let tenants = 0;

function tenant(binding, settings = {}) {
  const name = `${++tenants}`;
  const send = (calls, aheadMs) => post({ binding, name, settings, calls, aheadMs });
  /** Sends concurrent requests, and returns the values of their operations. */
  const run = async (...requests) => {
    const all = await send(requests.map((request) => ['run', request]));
    for (const { error, isLate } of all.flat()) if (!isLate) assert.equal(error, undefined);
    return all.map((results) => results.map(({ value }) => value));
  };
  return {
    run,
    call: async (...call) => (await send([call]))[0],
    perform: async (...operations) => (await run({ operations }))[0],
    async reset() {
      await assert.rejects(run({ within: 'reset', operations: [], at: [1, 0] }), /reset by the test/);
      await send();
    },
    passDay: () => send([], DAY_MS),
  };
}

/** The operations that write so many items from an id on. */
const writes = (from, count, { version = 1, bytes = 1_000, size = 25 } = {}) =>
  range(0, count / size).map((batch) => ['write', range(from + batch * size, size).map((id) => [id, version, bytes])]);

async function assertItems(object, count, version = 1) {
  for (const step of [() => {}, object.reset]) {
    await step();
    const [items, problems] = await object.perform(['scan'], ['verify']);
    assert.deepEqual([items.sort(([a], [b]) => a - b), problems], [range(0, count).map((id) => [id, version]), []]);
  }
}

const KINDS = [
  ['the table layout', 'SHOP', { layout: 'table' }],
  ['the key-value layout', 'SHOP', { layout: 'key-value' }],
  ['the adapter alone', 'PLAIN', {}],
];

for (const [title, binding, settings] of KINDS) {
  describe(`with ${title}`, () => {
    test('a rollback of the first checkpoint keeps the earlier items', async () => {
      const object = tenant(binding, settings);
      await object.perform(['errors'], ...writes(0, 50));
      await object.run({ within: 'transaction', end: 'throw', operations: writes(50, 1_200) });
      await assertItems(object, 50);
      assert.deepEqual(await object.perform(['errors']), [[]]);
    });

    test('a rollback of a cleanup keeps the earlier items', async () => {
      const object = tenant(binding, settings);
      await object.perform(...writes(0, 300, { size: 1, bytes: 600 }), ...writes(0, 300, { size: 1, bytes: 600, version: 2 }));
      await object.passDay();
      await object.run({ within: 'transaction', end: 'throw', operations: writes(300, 8, { size: 1 }) });
      await assertItems(object, 300, 2);
    });

    test('a rollback after each write of a compaction keeps the earlier items', async () => {
      const object = tenant(binding, settings);
      await object.perform(['errors'], ...writes(0, 50), ['compact'], ...writes(0, 50, { version: 2, size: 10 }));
      for (let step = 1, isInterrupted = true; isInterrupted; step += 1) {
        for (const delay of scaled([7 * (step % 2)], [0, 7])) {
          const request = { within: 'transaction', end: 'rollback', at: [step, delay] };
          const results = await object.call('run', { ...request, operations: [...writes(0, 25, { version: 2 }), ['compact']] });
          isInterrupted = results.at(-1).isLate;
          assert.ok(isInterrupted || step > 5, 'the compaction has several writes');
          await object.perform(['flush']);
          assert.equal((await object.perform(['scan']))[0].filter(([, version]) => version === 2).length, 50);
        }
      }
      await assertItems(object, 50, 2);
      assert.deepEqual(await object.perform(['errors']), [[]]);
    });
  });
}

describe('a critical section does not hang', () => {
  async function large(binding, settings, items = 1_000) {
    const object = tenant(binding, { cacheBytes: 64 * 1024, ...settings });
    await object.perform(...writes(0, items, { bytes: 6_000 }), ['compact']);
    await object.reset();
    return object;
  }
  const inside = (within, ...operations) => ({ within, end: 'commit', operations });

  for (const binding of ['SHOP', 'PLAIN', 'LEGACY']) {
    test(`beside cache misses, a verification or a timer of the application: ${binding}`, async () => {
      // A verification pauses after 2 MB.
      const items = scaled(400, 1_000);
      const object = await large(binding, {}, items);
      const use = [['get', range(scaled(300, 500), 100)], ...writes(0, 25), ['scan']];
      for (const within of ['transaction', 'block']) {
        await object.run({ operations: [['get', range(0, 300)], ['scan']] }, inside(within, ['sleep', 1], ...use));
        await object.run({ operations: [['verify']] }, inside(within, ['sleep', 1], ...use, ['verify']));
        await object.run(
          {
            operations: [
              ['sleep', 1],
              ['sleep', 1],
              ['sleep', 1],
            ],
          },
          inside(within, ...use, ['verify']),
        );
      }
      await assertItems(object, items);
    });
  }

  test('beside scans that wait for memory', async () => {
    const object = await large('SHOP', { cacheBytes: 64 * 2 ** 20, memoryLimitBytes: 64 * 2 ** 20 });
    await object.perform(...writes(1_000, 3_000, { bytes: 10_000 }));
    const sleeps = { operations: range(0, 5).map(() => ['sleep', 1]) };
    const [[outside], , [within]] = await object.run({ operations: [['scans', 6]] }, sleeps, inside('block', ['scans', 6]));
    assert.deepEqual([outside.length, within.length], [4_000, 4_000]);
  });

  test('and other requests run during a verification', async () => {
    const object = await large('SHOP', {}, scaled(400, 1_000));
    await object.perform(...writes(1_000, scaled(800, 2_000), { bytes: 6_000 }));
    const [[, notes]] = await object.run({ operations: [['verify'], ['notes']] }, { operations: [['note', 7]] });
    assert.deepEqual(notes, [7]);
  });
});

describe('the archive, inside a critical section,', () => {
  const gate = async (method) => (await post({ binding: 'GATE', name: 'gate', calls: [[method]] }))[0];
  const errorsOf = async (object, request) => (await object.call('run', request)).flatMap(({ error }) => error ?? []).join();

  test('blocks no timer during an upload, and rejects the calls that would wait for it', async () => {
    const object = tenant('SHOP', { hasArchive: true, isGated: true });
    await object.perform(['flushArchive']);
    await gate('close');
    await object.perform(...writes(0, 200));
    await gate('whenCalled');
    // The sleep outlasts the renewal of the upload's slot.
    const operations = [['sleep', 1_100], ['flushArchive'], ['createBackup']];
    const errors = await errorsOf(object, { within: 'block', operations });
    assert.equal(errors.match(/began outside this critical section/g).length, 2);
    await gate('open');
    await object.perform(['flushArchive']);
  });

  test('uploads no write of an open transaction', async () => {
    const object = tenant('SHOP', { hasArchive: true, intervalMs: 600_000 });
    await object.perform(...writes(0, 25), ['flushArchive']);
    const operations = [...writes(25, 25), ['flushArchive'], ['createBackup']];
    const errors = await errorsOf(object, { within: 'transaction', end: 'throw', operations });
    assert.equal(errors.match(/writes of an open transaction/g).length, 2);
    const [, , status] = await object.perform(...writes(25, 25, { version: 2 }), ['flushArchive'], ['status']);
    assert.deepEqual(status.problems, []);
  });

  test('works otherwise', async () => {
    const object = tenant('SHOP', { hasArchive: true, intervalMs: 600_000 });
    await object.perform(...writes(0, 25), ['flushArchive']);
    // The upkeep that follows a first upload must not be in flight.
    await object.reset();
    await object.run({ within: 'block', operations: [...writes(25, 25), ['flushArchive'], ['createBackup']] });
  });
});

describe('an object that has lost its journal', () => {
  async function withoutJournal() {
    const object = tenant('SHOP');
    await object.perform(...writes(0, 50));
    const keys = await object.call('keys');
    await object.call(
      'deleteKeys',
      keys.filter((key) => key.includes('/journal/')),
    );
    return object;
  }

  test('is damaged instead of empty, until it is destroyed', async () => {
    const object = await withoutJournal();
    for (const step of [() => {}, object.reset]) {
      await step();
      const [scan, { value: status }] = await object.call('run', { operations: [['scan'], ['status']] });
      assert.match(scan.error, MISSING);
      assert.notEqual(status.state, 'ok');
    }
    await object.call('destroy');
    await object.perform(...writes(0, 25));
    await assertItems(object, 25);
  });

  test('is damaged also if a new journal has begun since', async () => {
    const object = await withoutJournal();
    await object.call('beginJournal');
    await object.reset();
    assert.match((await object.call('run', { operations: [['scan']] }))[0].error, MISSING);
  });

  test('is told from one whose tables were deleted', async () => {
    const object = tenant('SHOP');
    await object.perform(['deleteTable'], ['compact']);
    await object.reset();
    assert.match((await object.call('run', { operations: [['scan']] }))[0].error, /^ResourceNotFoundException/);
  });

  test('is new after all its keys are deleted', async () => {
    const object = await withoutJournal();
    await object.call('deleteKeys', await object.call('keys'));
    await assertItems(object, 0);
  });
});

const WAKES = ['a load', 'a continued engine'].flatMap((kind) => [`${kind} with an archive`, `${kind} with encryption`]);
const STATES = [...WAKES, 'a restore in another isolate', 'a failed upgrade', 'a reset upgrade'];
const reached = [];

// The reduced seeds have each class of object, both layouts, encryption and an archive.
seeded(
  'a seeded history loses nothing, and no request hangs',
  scaled([3, 6, 12, 16, 28], [0, 1, 2, 3, 6, 12, 16, 28]),
  async (seed, t) => {
    const states = await post({ seed, steps });
    t.diagnostic([...new Set(states)].join(', '));
    reached.push(...states);
  },
);

requireStates('the histories reach each state', STATES, reached);

const STORE_STATES = [
  'a call beside a held one',
  'a listing beside a held call',
  'a close beside a held call',
  'an overtaking call',
  'a reset of the caller',
  'a failed call',
  'a reset after a commit',
  'a transaction in doubt',
  'a transaction beside a held call',
];

seeded("another object's store keeps its order, and no call hangs", range(0, scaled(8, 40)), async (seed) => {
  reached.push(...(await post({ seed, isStoreOnly: true })));
});

requireStates("the store's histories reach each state", STORE_STATES, reached);
