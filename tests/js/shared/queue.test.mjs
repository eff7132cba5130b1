// Writers that compete on a chained store with a queue. Time is virtual, so the waits are exact.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { installPatches, switches } from '../model/patches.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { chainedAdapter } from './hosts/services.mjs';

const canary = (file, find, replace) => ({ file: `database/shared-log/${file}.js`, find, replace });
const skipped = (file, condition) => canary(file, condition, '(!CANARY && $&)');

/** The rules of long uploads, in the format of model/patches.mjs. */
const CANARIES = {
  'the upload ticket': skipped('long-uploads', 'ms <= WAIT_MAX_MS'),
  'the wait for a ticket': canary('turns', 'this.uploads.observe(tickets);', 'if (!CANARY) $&'),
  'the limit of that wait': canary('long-uploads', 'WAIT_MAX_MS - this.waitedMs', '(CANARY ? 3 : 1) * $&'),
  'the deletion of a ticket': canary('long-uploads', 'this.storage.delete(key)', '(CANARY ? Promise.resolve() : $&)'),
  'the early failure': skipped('backend', 'lostUploads.isStarved'),
  'the patience beside a rare writer': canary('long-uploads', 'return areOthersBusy', 'return (CANARY || areOthersBusy)'),
  'the expiry of a lost turn': skipped('queued-turns', 'elapsedMs() - this.#beganAt > TURN_MS'),
};
assert.deepEqual([...installPatches(CANARIES)], []);

host.installImmediates();
const entry = await load('entries/node.js');
const { chainedStores } = await load('database/storage/chained-store.js');
await preload(entry);

const TRIP_MS = 4;
const { TableName } = ID_TABLE;
const LOCK = '1 snowglobe/head/';
const sum = (values) => values.reduce((total, value) => total + value, 0);

async function timed(call) {
  const start = host.elapsed;
  await call();
  return host.elapsed - start;
}

/** It must also fail without each of the `rules`. */
function simulate(name, run, rules = []) {
  test(name, async () => {
    await play(run);
    for (const rule of rules) {
      assert.ok(rule in CANARIES, rule);
      switches.canary = rule;
      const failed = play(run).finally(() => (switches.canary = undefined));
      await assert.rejects(failed, { name: /^(AssertionError|ThrottlingException)$/ }, `it passes without ${rule}`);
    }
  });
}

function play(run) {
  const store = new ObjectStore(generator(Number(process.env.FIRST_SEED ?? 1)));
  store.travelMs = (call, connection, leg) => connection.delayOf?.(call, leg) ?? connection.tripMs / 2;
  store.faultOf = (call, connection) => connection.calls.push(call.method) && connection.fateOf?.(call);
  const all = [];
  async function open({ tripMs = TRIP_MS, hasQueue, bitsPerSecond, ...options } = {}) {
    const connection = Object.assign(store.connect(), { tripMs, calls: [] });
    const register = (adapter) => chainedStores.set(adapter, async () => adapter);
    const storage = chainedAdapter(connection, { hasQueue, bitsPerSecond }, register);
    const db = await entry.Snowglobe.open({ template: ID_TABLE, ...options, storage });
    const [doc, waitsMs] = [db.documentClient({ params: { TableName } }), []];
    const update = { Key: { id: 0 }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };
    const write = async () => waitsMs.push(await timed(() => doc.update(update)));
    connection.calls = [];
    all.push({ connection, db, doc, write, waitsMs });
    return all.at(-1);
  }
  async function instances(count, options) {
    const opened = [];
    while (opened.length < count) opened.push(await open(options));
    return opened;
  }
  async function checked() {
    await run({ store, open, instances });
    const { Item } = await all[0].doc.get({ Key: { id: 0 }, ConsistentRead: true });
    assert.equal(Item.n, sum(all.map(({ waitsMs }) => waitsMs.length)), 'each write is applied once');
  }
  return host.until(checked().finally(() => Promise.all(all.map(({ db }) => db.close()))));
}

async function writeFor(ms, writers, pauseMs = 0) {
  const end = host.elapsed + ms;
  const loop = async ({ write }) => {
    while (host.elapsed < end) await write().then(() => pauseMs && host.sleep(pauseMs));
  };
  await Promise.all(writers.map(loop));
}

const waitsOf = (writers) => writers.flatMap(({ waitsMs }) => waitsMs).sort((a, b) => a - b);
const callsOf = (writers, method) =>
  sum(writers.map(({ connection }) => connection.calls.filter((own) => own === method).length));
const atMost = (value, limit) => assert.ok(value <= limit, `${value} exceeds ${limit}`);

for (const [count, callsMax] of [
  [4, 2.5],
  [16, 3.3],
]) {
  simulate(`${count} writers lose few commits, and none is starved`, async ({ instances }) => {
    const writers = await instances(count);
    await writeFor(1_500, writers);
    const waits = waitsOf(writers);
    atMost(callsOf(writers, 'create') / waits.length, 1.1);
    atMost(sum(writers.map(({ connection }) => connection.calls.length)) / waits.length, callsMax);
    atMost(waits[Math.ceil(waits.length * 0.99) - 1], (4 * sum(waits)) / waits.length);
    atMost(1_500 / waits.length, 1.2 * TRIP_MS);
  });
}

simulate('a lone writer, and instances that write in turn, stop taking turns', async ({ instances }) => {
  const writers = await instances(2);
  await writeFor(100, writers);
  const inTurn = async () => {
    for (let at = 0; at < 40; at += 1) await writers[at % 2].write().then(() => host.sleep(20));
  };
  await inTurn();
  const entries = callsOf(writers, 'enter');
  await inTurn();
  await writeFor(200, writers.slice(1));
  assert.deepEqual([entries > 0, callsOf(writers, 'enter'), writers[1].waitsMs.at(-1)], [true, entries, TRIP_MS]);
});

for (const reads of [false, true]) {
  const name = `a distant writer needs at most four round trips beside 45 writes a second${reads ? ', and reads' : ''}`;
  simulate(name, async ({ open, instances }) => {
    const [near, far] = [await instances(3), await open({ tripMs: 150 })];
    const readers = near.map(({ doc }) => ({ write: () => doc.get({ Key: { id: 1 }, ConsistentRead: true }) }));
    await Promise.all([writeFor(6_000, near, 45), writeFor(6_000, [far], 500), reads && writeFor(6_000, readers, 70)]);
    atMost(sum(far.waitsMs) / far.waitsMs.length, 4 * 150);
    atMost(waitsOf(near).at(-1), 750);
  });
}

/** Holds up the response that begins the instance's next turn. */
function freeze({ connection }, ms) {
  connection.delayOf = ({ method }, leg) => {
    if (method !== 'enter' || leg !== 'response') return undefined;
    connection.delayOf = undefined;
    return ms;
  };
}

simulate('a frozen holder delays the others by less than a second', async ({ instances }) => {
  const [frozen, ...others] = await instances(4);
  freeze(frozen, 20_000);
  await writeFor(1_000, [frozen, ...others]);
  assert.ok(waitsOf(others).at(-1) > 700);
  atMost(waitsOf(others).at(-1), 1_000);
});

simulate('a lock that is never released delays a write by about a second', async ({ store, instances }) => {
  const writers = await instances(3);
  await store.locks.acquire({}, LOCK, { idleMs: 60_000 });
  await writeFor(1_500, writers, 20);
  assert.ok(waitsOf(writers).at(-1) > 1_000);
  atMost(waitsOf(writers).at(-1), 1_100);
});

simulate('reads do not wait for the turn of an earlier write, unless they see it', async ({ instances }) => {
  const [own, frozen] = await instances(2);
  await writeFor(100, [own, frozen]);
  await Promise.all([own.write(), frozen.write()]);
  const get = (id, ConsistentRead) => own.doc.get({ Key: { id }, ConsistentRead });
  freeze(frozen, 700);
  const writes = [frozen.write(), host.sleep(20).then(own.write)];
  await host.sleep(50);
  const seen = get(0, true);
  for (const isConsistent of [false, true, true, false]) atMost(await timed(() => get(1, isConsistent)), 2 * TRIP_MS);
  assert.ok((await timed(() => seen)) > 600);
  await Promise.all(writes);
  assert.equal((await seen).Item.n, waitsOf([own, frozen]).length);
});

simulate('a consistent read does not wait for the turn of a later write', async ({ store, instances }) => {
  const [own, other] = await instances(2);
  await writeFor(100, [own, other]);
  await store.locks.acquire({}, LOCK, { idleMs: 700 });
  const get = () => timed(() => own.doc.get({ Key: { id: 1 }, ConsistentRead: true }));
  const [first, write] = [get(), own.write()];
  await host.sleep(1);
  for (const ms of await Promise.all([first, get()])) atMost(ms, 6 * TRIP_MS);
  await write;
  assert.ok(own.waitsMs.at(-1) > 600);
});

simulate('writes that are rejected leave the queue', async ({ instances }) => {
  const writers = await instances(4);
  await writeFor(100, writers);
  const put = { Item: { id: 0 }, ConditionExpression: 'attribute_not_exists(id)' };
  const pollers = writers.map(({ doc }) => ({ write: () => assert.rejects(doc.put(put)) }));
  const entries = callsOf(writers, 'enter');
  await writeFor(200, pollers);
  atMost(callsOf(writers, 'enter') - entries, writers.length);
});

simulate('an upgrade completes beside steady writers', async ({ open, instances }) => {
  const writers = await instances(4);
  const [ms] = await Promise.all([
    timed(() => open({ version: 2, atomicUpgrade: false, upgrade() {} })),
    writeFor(1_500, writers),
  ]);
  atMost(ms, 750);
});

simulate('a write that waits for its turn through a failover executes again', async ({ store, instances }) => {
  const [own, frozen] = await instances(2);
  await writeFor(100, [own, frozen]);
  const holder = {};
  await store.locks.acquire(holder, LOCK, { idleMs: 60_000 });
  const write = own.write();
  // The read makes the write execute before its turn.
  await own.doc.get({ Key: { id: 1 }, ConsistentRead: true });
  await host.sleep(50);
  const { session } = own.db;
  store.server += 1;
  store.locks.end(holder);
  await write;
  assert.notEqual(own.db.session, session);
});

simulate('a write that is rejected ends its turn', async ({ instances }) => {
  const [first, second] = await instances(2);
  await writeFor(100, [first, second]);
  const put = first.doc.put({ Item: { id: 0 }, ConditionExpression: 'attribute_not_exists(id)' });
  await Promise.all([assert.rejects(put, { name: 'ConditionalCheckFailedException' }), second.write()]);
  atMost(await timed(second.write), 3 * TRIP_MS);
  atMost(second.waitsMs.at(-2), 4 * TRIP_MS);
});

simulate('writers without a queue are not starved by those in it, or starve them', async ({ instances }) => {
  const writers = [...(await instances(3)), ...(await instances(2, { hasQueue: false }))];
  await writeFor(2_000, writers);
  atMost(waitsOf(writers).at(-1), 1_500);
});

simulate('a distant writer without a queue is not starved after its ticket was taken for a crashed one', async ({ open }) => {
  const [near, distant] = [await open({ hasQueue: false }), await open({ hasQueue: false, tripMs: 20 * TRIP_MS })];
  await writeFor(8_000, [near, distant]);
  atMost(waitsOf([distant]).at(-1), 2_500);
});

simulate('where the queue fails, writers compete, and try it less and less often', async ({ instances }) => {
  const writers = await instances(3);
  for (const { connection } of writers) connection.fateOf = ({ method }) => (method === 'enter' ? 'lost' : undefined);
  await writeFor(8_000, writers, 60);
  assert.ok(callsOf(writers, 'enter') > 0);
  atMost(callsOf(writers, 'enter'), 4 * writers.length);
});

simulate(
  'a write is applied once if its first transmission arrives late, during the turn of another',
  async ({ store, open }) => {
    // It arrives at each point between the failure and the end of the write.
    for (let ms = 1; ms <= 100; ms += 3) {
      // A new instance has seen no contention, so its slot yields.
      const writer = await open();
      const { connection } = writer;
      const holder = {};
      await store.locks.acquire(holder, LOCK, { idleMs: 60_000 });
      store.lateArrival = () => host.sleep(ms).then(() => store.locks.end(holder));
      const fates = ['late'];
      connection.fateOf = ({ method }) => (method === 'create' ? fates.pop() : method === 'enter' ? 'lost' : undefined);
      await writer.write();
      await store.settle();
    }
  },
);

/** postgres.js sends Base64, which leaves three quarters of a link. */
const megabits = (count) => count * 750_000;
const UPLOADS = {
  '2.5 MB at 20 Mbit/s': { count: 25, bytes: 100_000, bitsPerSecond: megabits(20) },
  '500 KB at 20 Mbit/s': { count: 2, bytes: 250_000, bitsPerSecond: megabits(20) },
  '390 KB at 4 Mbit/s': { count: 1, bytes: 390_000, bitsPerSecond: megabits(4) },
};
const upload = ({ doc }, { count, bytes }, first = 1) =>
  Promise.all(Array.from({ length: count }, (_, at) => doc.put({ Item: { id: first + at, data: randomBytes(bytes) } })));
const uploadTickets = (store) => store.keys('snowglobe/head/').filter((key) => /\/\w+-\w+-\w+-0+1$/.test(key));

/** Runs `work` while the writers increment. */
async function beside(writers, pauseMs, work) {
  let isRunning = true;
  const loops = writers.map(async ({ write }, at) => {
    await host.sleep((at * pauseMs) / writers.length);
    while (isRunning) await write().then(() => host.sleep(pauseMs));
  });
  await host.sleep(300);
  try {
    return await work();
  } finally {
    isRunning = false;
    await Promise.all(loops);
  }
}

for (const [name, { bitsPerSecond, ...size }] of Object.entries(UPLOADS)) {
  for (const hasQueue of [true, false]) {
    const loads = scaled(
      size.count > 1 ? [[1, 500]] : [[3, 200]],
      [1, 3].flatMap((count) => [20, 200, 500, 900].map((ms) => [count, ms])),
    );
    for (const [count, pauseMs] of loads) {
      const title = `${name} commit beside ${count} writing every ${pauseMs} ms, ${hasQueue ? 'in' : 'without'} the queue`;
      const run = async ({ store, open, instances }) => {
        const [busy, slow] = [await instances(count, { hasQueue }), await open({ bitsPerSecond, hasQueue })];
        // The second upload follows contention, so it begins in a turn.
        await beside(busy, pauseMs, () => upload(slow, size).then(() => upload(slow, size, 100)));
        atMost(waitsOf(busy).at(-1), 2_350);
        const { Item } = await busy[0].doc.get({ Key: { id: 99 + size.count }, ConsistentRead: true });
        assert.deepEqual([Item.data.length, uploadTickets(store)], [size.bytes, []]);
      };
      const hasCanaries = size.count === 1 && !hasQueue && pauseMs === 200;
      simulate(title, run, hasCanaries ? ['the upload ticket', 'the wait for a ticket'] : []);
    }
  }
}

for (const hasQueue of [true, false]) {
  const run = async ({ open }) => {
    const [busy, slow] = [await open({ hasQueue }), await open({ hasQueue, bitsPerSecond: 1e6 })];
    // It leaves a checkpoint to upload beside the halves.
    await upload(slow, { count: 1, bytes: 380_000 }, 50);
    await beside([busy], 200, async () => {
      const error = { name: 'ThrottlingException', message: /while this one uploads its commit\. Write less at once$/ };
      let uploads = 0;
      slow.connection.fateOf = ({ bytes }) => void (bytes > 380_000 && uploads++);
      await assert.rejects(upload(slow, { count: 2, bytes: 190_000 }), error);
      assert.equal(uploads, 3);
      assert.equal((await slow.doc.get({ Key: { id: 1 }, ConsistentRead: true })).Item, undefined);
      for (const id of [1, 2]) await upload(slow, { count: 1, bytes: 190_000 }, id);
    });
    atMost(waitsOf([busy]).at(-1), 2_350);
  };
  const title = `a slower upload fails soon, and commits in halves, ${hasQueue ? 'in' : 'without'} the queue`;
  simulate(title, run, hasQueue ? [] : ['the early failure']);
}

simulate(
  'a slower upload keeps trying beside a rare writer, and leaves the queue after two turns',
  async ({ store, open }) => {
    const [rare, slow] = [await open({ hasQueue: false }), await open({ bitsPerSecond: 250_000 })];
    const hasTurn = [];
    slow.connection.fateOf = ({ bytes }) =>
      void (bytes > 100_000 && hasTurn.push(!store.locks.isFree(LOCK)) <= 5 && rare.write());
    await upload(slow, { count: 1, bytes: 100_000 });
    assert.deepEqual([hasTurn.length, hasTurn.slice(0, 4)], [6, [false, true, true, false]]);
  },
  ['the patience beside a rare writer', 'the expiry of a lost turn'],
);

simulate(
  'the upload ticket of a crashed instance delays one write, by about two seconds',
  async ({ store, open }) => {
    const [busy, slow] = [await open(), await open({ bitsPerSecond: megabits(4) })];
    slow.db.on('storage', () => {});
    slow.connection.fateOf = () => (uploadTickets(store).length > 0 ? 'lost' : undefined);
    await beside([busy], 200, async () => {
      await assert.rejects(upload(slow, { count: 1, bytes: 390_000 }));
      await host.sleep(4_000);
    });
    slow.connection.fateOf = undefined;
    const [second, longest] = waitsOf([busy]).slice(-2);
    assert.ok(longest > 2_000);
    atMost(longest, 2_350);
    atMost(second, 1_100);
    assert.deepEqual(uploadTickets(store), []);
  },
  ['the limit of that wait', 'the deletion of a ticket'],
);
