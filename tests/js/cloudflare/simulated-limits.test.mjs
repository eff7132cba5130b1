// The simulated Durable Object enforces the rules of the real host.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { currentBuild } from './simulated-isolate.mjs';
import { sleep, time } from './simulated-object.mjs';
import { itemOf, Shop, TableName } from './spread-support.mjs';

const MB = 2 ** 20;
const FRAME = new Uint8Array(2);

/** A build without a database. */
const buildWith = (start) => ({ ...currentBuild, ObjectHost: { start } });

async function write({ storage }, megabytes) {
  for (let count = 0; count < megabytes * 8; count += 1) await storage.put('key', new Uint8Array(MB / 8));
}

test('an object that exceeds its CPU time is reset, and each request renews that time', async () => {
  const { root } = new Shop();
  root.limits.cpuMs = 100;
  for (let count = 0; count < 3; count += 1) await root.request((_, { ctx }) => write(ctx, 2));
  await assert.rejects(
    root.request((_, { ctx }) => write(ctx, 3)),
    /CPU time limit/,
  );
  assert.deepEqual(root.exceeded, ['cpuMs']);
});

test('waiting and CPU time both count in blockConcurrencyWhile()', async () => {
  const shop = new Shop();
  const start = (waitMs, megabytes) => {
    shop.root.upgrade(buildWith((ctx) => sleep(waitMs).then(() => write(ctx, megabytes))));
    return shop.inside(shop.root, () => sleep(60_000));
  };
  await start(29_950, 1);
  await assert.rejects(start(29_950, 2), /waited for too long/);
  await assert.rejects(start(30_001, 0), /waited for too long/);
});

test('a write to a full object resets it', async () => {
  const shop = new Shop({ splitBytes: undefined });
  shop.limits.storageBytes = 50_000;
  await shop.put([1]);
  const { instance } = shop.root;
  await assert.rejects(
    shop.inside(shop.root, (_, { ctx }) => write(ctx, 1)),
    /SQLITE_FULL/,
  );
  assert.equal(instance.isAlive, false);
  assert.deepEqual(await shop.items(), [itemOf(1)]);
});

test('objects that call each other in turn exceed the depth without recursion, until an alarm begins a new chain', async () => {
  const shop = new Shop();
  const outcomes = [];
  shop.build = buildWith(async ({ id }) => {
    const callPeer = () =>
      shop
        .get(`${id}` === 'a' ? 'b' : 'a')
        .snowglobe(FRAME)
        .then(
          () => outcomes.push('sent'),
          ({ message }) => outcomes.push(message.split('.')[0]),
        );
    return { execute: async () => void sleep(10).then(callPeer), alarm: { run: callPeer } };
  });
  const chain = (length) => [...Array(length).fill('sent'), 'Subrequest depth limit exceeded'];
  await shop.inside(shop.object('a'), (_, { ctx }) => ctx.storage.setAlarm(time.now + 2_000));
  await shop.wait(shop.get('a').snowglobe(FRAME));
  await shop.root.advance(1_000);
  assert.deepEqual(outcomes.splice(0), chain(14));
  await shop.root.advance(2_000);
  assert.deepEqual(outcomes, chain(15));
});

test('a call is charged to the newest request, not to the one that makes it', async () => {
  const shop = new Shop();
  const first = shop.root.call(() => sleep(10).then(() => shop.get('other').snowglobe(FRAME)));
  void shop.root.call(() => {}, shop.limits.depth);
  await assert.rejects(shop.wait(first), /depth limit/);
});

test('a database in one object continues from a bookmark', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await shop.put([1]);
  const bookmark = shop.root.bookmark();
  await shop.put([2]);
  shop.root.restore(bookmark);
  await shop.put([3]);
  assert.deepEqual(await shop.items(), [itemOf(1), itemOf(3)]);
});

test('an isolate that exceeds its memory is replaced, with all its objects', async () => {
  const shop = new Shop({ splitBytes: undefined });
  await shop.put([1]);
  await shop.inside(shop.object('neighbour'), () => {});
  const { memory } = await currentBuild.engineModule();
  shop.limits.memoryBytes = memory.buffer.byteLength + 100_000;
  const acknowledged = [itemOf(1)];
  // The first ones may fit in free memory.
  await assert.rejects(async () => {
    for (let id = 2; id < 10; id += 1) {
      const Item = itemOf(id, { text: incompressibleString(300_000) });
      await shop.wait(shop.doc.put({ TableName, Item }));
      acknowledged.push(Item);
    }
  }, /memory limit/);
  assert.deepEqual(shop.exceeded, ['memoryBytes', 'memoryBytes']);
  assert.notEqual((await currentBuild.engineModule()).memory, memory);
  shop.limits.memoryBytes = Number.POSITIVE_INFINITY;
  assert.deepEqual(await shop.items(), acknowledged);
});
