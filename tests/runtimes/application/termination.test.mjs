// A request that workerd terminates, as at its CPU limit, harms no later one. See seeds.mjs for more histories.

import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { crossingOf } from './crossings.mjs';
import { randomOf } from './random.mjs';
import { describe, range, requireStates, requiresCoverage, seededSuites, steps, test } from './seeds.mjs';

// A closure that waits for V8's background compiler keeps its wasm instance alive, for seconds on a busy machine.
process.env.MINIFLARE_WORKERD_V8_FLAGS = '--expose-gc --no-concurrent-recompilation';
const { bundleWithCopy, here, json, startWorkerd, worker } = await import('../connect/workers.mjs');

const seeded = seededSuites('termination.test.mjs');
const TENANTS = 3;
const IN_WASM = ['import', 1];
const TERMINATED = { error: 'terminated' };

let workerd;
before(async () => {
  const modules = await bundleWithCopy(here('../application/termination-worker.mjs'));
  const options = worker(modules, ['Shop', 'Plain', 'Gate', 'Store'], {
    r2Buckets: ['ARCHIVE'],
    compatibilityFlags: ['nodejs_compat'],
  });
  options.durableObjects.LEGACY = { className: 'Legacy' };
  workerd = startWorkerd(options);
});
after(() => workerd.dispose());

const post = (path, body) => json(workerd.dispatchFetch(`http://shop/${path}`, { method: 'POST', body: JSON.stringify(body) }));

let names = 0;

/** A client or a database of the Worker. */
function database(storage, options) {
  const name = `database-${++names}`;
  return (action, call) =>
    post('act', { storage, name, action, ...options, ...call }).catch((error) =>
      /process\.exit/.test(error) ? TERMINATED : Promise.reject(error),
    );
}

function tenant(binding, settings = {}, name = `${++names}`) {
  return async (operation, crossing) =>
    (await post('', { binding, name, settings, calls: [['run', { operations: [operation], crossing }]] }))[0][0];
}

const write = (id) => ['write', [[id, 1, 100]]];
const terminateTenant = () => assert.rejects(tenant('SHOP')(write(0), IN_WASM), /terminated by the test/);

async function assertOneInstance() {
  await tenant('SHOP')(write(0));
  const { created, alive } = await post('instances');
  assert.deepEqual(alive, [created - 1]);
}

// The first of them terminates the isolate's first instantiation.
describe('a database opens after a terminated opening', () => {
  for (const [storage, isLazy] of [
    ['memory', false],
    ['memory', true],
    ['r2', true],
  ]) {
    test(`${storage}, by ${isLazy ? 'lazy()' : 'open()'}`, async () => {
      for (const crossing of [
        ['export', 1],
        ['import', 9],
      ]) {
        const db = database(storage, { isLazy });
        assert.equal(await db('scan', { crossing }), TERMINATED);
        assert.deepEqual(await db('add', { id: 1 }), {});
        assert.deepEqual(await db('scan'), { value: { 1: 1 } });
        await db('close');
      }
    });
  }
});

describe('a client works after a termination in its codec', () => {
  for (const storage of ['object', 'memory', 'r2']) {
    test(storage, async () => {
      const db = database(storage);
      await db('add', { id: 1 });
      const status = await db('http');
      assert.equal(status.error, undefined);
      assert.equal(await db('terminateEncoding'), TERMINATED);
      assert.deepEqual(await db('http'), status);
      for (const action of ['terminateEncoding', 'terminateDecoding']) {
        assert.equal(await db(action), TERMINATED);
        assert.deepEqual(await db('scan'), { value: { 1: 1 } });
      }
      await db('close');
    });
  }
});

test('a database in memory fails only if its own engine was interrupted', async () => {
  const [victim, bystander] = [database('memory'), database('memory')];
  for (const db of [victim, bystander]) await db('add', { id: 1 });
  await terminateTenant();
  assert.equal(await victim('describe', { crossing: IN_WASM }), TERMINATED);
  assert.match((await victim('scan')).error, /^EngineFailedError.*terminated a request.*only in memory is lost/);
  assert.deepEqual(await bystander('scan'), { value: { 1: 1 } });
  for (const db of [victim, bystander]) assert.deepEqual(await db('close'), {});
  await assertOneInstance();
});

test('a database on R2 reloads its interrupted engine', async () => {
  const db = database('r2');
  await db('add', { id: 1 });
  assert.equal(await db('add', { id: 2, crossing: IN_WASM }), TERMINATED);
  assert.deepEqual(await db('add', { id: 1 }), {});
  assert.deepEqual(await db('scan'), { value: { 1: 2 } });
  await assertOneInstance();
});

test('a neighbour stores its relaxed writes before it leaves the instance', async () => {
  const ids = range(0, 5);
  assert.deepEqual(
    await post('relaxed', ids),
    ids.map((id) => [id, 1]),
  );
  await assertOneInstance();
});

test("a neighbour's flushArchive() continues", async () => {
  const gate = (method) => post('', { binding: 'GATE', name: 'gate', calls: [[method]] });
  const [name, settings] = [`${++names}`, { hasArchive: true, isGated: true, intervalMs: 600_000 }];
  const object = tenant('SHOP', settings, name);
  await object(['flushArchive']);
  await gate('close');
  await object(['write', [[1, 1, 200_000]]]);
  const flushed = post('act', { storage: 'object', name, settings, action: 'flushArchive' });
  await gate('whenCalled');
  await terminateTenant();
  await object(['scan']);
  await gate('open');
  assert.deepEqual(await flushed, {});
});

test('idle neighbours keep no interrupted instance alive', async () => {
  const { created } = await post('instances');
  const [objects, shared] = [[], []];
  for (const round of range(0, 4)) {
    objects.push(tenant('SHOP', { hasArchive: round === 0, isKept: true }), tenant('PLAIN', { isKept: true }));
    shared.push(database('r2'));
    for (const object of objects.slice(-2)) await object(write(1));
    await shared.at(-1)('add', { id: 1 });
    await terminateTenant();
  }
  await assertOneInstance();
  assert.equal((await post('instances')).created, created + 4);
  for (const object of objects) assert.deepEqual((await object(['scan'])).value, [[1, 1]]);
  for (const db of shared) assert.deepEqual(await db('scan'), { value: { 1: 1 } });
});

seeded('a database on R2 applies each acknowledged write once', [0, 1], async (seed) => {
  const [random, db] = [randomOf(seed), database('r2')];
  const acknowledged = [];
  if (random.chance(0.7)) await db('scan');
  for (const step of range(0, 3)) {
    const ids = range(step * 10, 1 + random.below(4));
    const isOwn = random.chance(0.7);
    const writes = ids.map((id, at) => db('add', { id, crossing: isOwn && at === 0 && crossingOf(random) }));
    if (!isOwn) await terminateTenant();
    for (const [at, { error }] of (await Promise.all(writes)).entries()) {
      if (error === undefined) acknowledged.push(ids[at]);
      // If it is the opening that was interrupted, the error is that of its template.
      else assert.match(error, /^(terminated|InternalServerError|Error: The table .* the host has terminated a request)/);
    }
    assert.deepEqual(await db('add', { id: step * 10 + 9 }), {});
    acknowledged.push(step * 10 + 9);
  }
  for (const _ of ['as it is', 'reopened']) {
    const { value } = await db('scan');
    for (const id of [...acknowledged, ...Object.keys(value)]) assert.equal(value[id], 1, `item ${id}`);
    assert.deepEqual(await db('close'), {});
  }
});

seeded('seeded histories of several tenants lose nothing', scaled([9], [0, 9]), async (seed, t) => {
  const { created } = await post('instances');
  await Promise.all(range(seed * TENANTS, TENANTS).map((seed) => post('', { seed, steps, hasTerminations: true })));
  await assertOneInstance();
  const interrupted = (await post('instances')).created - created;
  t.diagnostic(`${interrupted} instances were interrupted`);
  if (requiresCoverage) assert.ok(interrupted > 0);
});

const reached = [];

// Concurrent histories replace each other's planned terminations, so only a single one reaches a state reliably.
seeded('a seeded history of one tenant loses nothing', [15], async (seed) => {
  reached.push(...(await post('', { seed, steps, hasTerminations: true })));
});

requireStates('that history reaches each state', ['a load', 'a continued engine', 'a terminated upgrade'], reached);
