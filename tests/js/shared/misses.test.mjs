// The backends above a session keep its guarantees for cache misses: requests stay independent, and results follow the call order.

import assert from 'node:assert/strict';
import { host } from '../model/host.mjs';
import { durationOf, isBlockRead, itemOf, never, openCold, openOn, simulate, TableName } from '../support/cold-database.mjs';
import { load } from '../support/compiled.mjs';

const { Snowglobe } = await import('snowglobe');
const { deferred } = await load('base/deferred.js');
const TRIP_MS = 100;
const CONSISTENT = { ConsistentRead: true };
const tripsOf = async (work) => Math.round((await durationOf(work)) / TRIP_MS);

/** Delays the next block read by `wait`, and every other call by a round trip. */
function delayOneBlock(hooks, wait) {
  let reads = 0;
  hooks.before = (method, key) => (isBlockRead(method, key) && reads++ === 0 ? wait() : host.sleep(TRIP_MS));
}

for (const deployment of ['shared', 'object']) {
  for (const method of ['get', 'delete']) {
    simulate(`${deployment}: a ${method} that waits for a block delays no unrelated read`, async () => {
      const { db, doc, hooks, get, status } = await openCold(deployment);
      await get(2);
      hooks.before = (name, key) => isBlockRead(name, key) && never();
      const stalled = assert.rejects(doc[method]({ Key: { id: 1 } }), { name: 'InternalServerError' });
      await host.sleep(2_000);
      for (const call of [() => get(2), () => get(2, CONSISTENT), () => db.listTables(), () => status('/')]) {
        assert.equal(await tripsOf(call), 0, String(call));
      }
      if (method === 'get') assert.equal(await tripsOf(() => doc.put({ Item: { id: 2 } }).then(() => db.flush())), 0);
      await stalled;
      await db.close();
    });
  }

  simulate(`${deployment}: flush() and snapshots include a write that is waiting for its block`, async () => {
    const { db, doc, hooks, store } = await openCold(deployment, { durability: 'relaxed' });
    hooks.before = (method, key) => isBlockRead(method, key) && host.sleep(TRIP_MS);
    const writes = [doc.put({ Item: { id: 1 } }).promise()];
    await db.flush();
    const crashed = await openOn(new store.constructor(new Map(store.values)), deployment);
    assert.deepEqual(await crashed.get(1), { id: 1 });
    writes.push(doc.put({ Item: { id: 2 } }).promise());
    const copy = await Snowglobe.restore(await db.snapshot(), { storage: 'memory' });
    assert.deepEqual((await copy.documentClient().get({ TableName, Key: { id: 2 } })).Item, { id: 2 });
    await Promise.all([...writes, db.close(), crashed.db.close(), copy.close()]);
  });
}

simulate('an eventually consistent miss does not confirm the log, and a batch takes the round trips of one read', async () => {
  const { db, hooks, get } = await openCold('shared', { staleMs: 60_000 });
  hooks.before = () => host.sleep(TRIP_MS);
  hooks.calls.length = 0;
  const trips = await tripsOf(() => get(399));
  const Keys = Array.from({ length: 100 }, (_, id) => ({ id }));
  assert.ok((await tripsOf(() => db.documentClient().batchGet({ RequestItems: { [TableName]: { Keys } } }))) <= trips);
  assert.ok(trips <= 2 && !hooks.calls.includes('list'));
  await db.close();
});

for (const readMs of [50, 150, 250, 5_000]) {
  simulate(`a read of ${readMs} ms does not see a later write, although another instance writes next`, async () => {
    const { db, doc, hooks, get, store } = await openCold('shared');
    const other = await openOn(store, 'shared');
    // It loads the item's block, and creates the reserve.
    await doc.put({ Item: { id: 2 } });
    delayOneBlock(hooks, () => host.sleep(readMs));
    const RequestItems = { [TableName]: { Keys: [{ id: 1 }, { id: 2 }], ...CONSISTENT } };
    const read = db.documentClient().batchGet({ RequestItems }).promise();
    assert.equal(await tripsOf(() => doc.delete({ Key: { id: 2 } })), 2);
    await other.doc.put({ Item: { id: 3 } });
    assert.deepEqual(await get(3, CONSISTENT), { id: 3 });
    assert.equal((await read).Responses[TableName].length, 2);
    await Promise.all([db.close(), other.db.close()]);
  });
}

simulate('a read does not see a later write that was executed after its abort', async () => {
  const { db, doc, hooks, get, store } = await openCold('shared');
  const other = await openOn(store, 'shared');
  await doc.put({ Item: { id: 2 } });
  let reads = 0;
  hooks.before = (method, key) => host.sleep(isBlockRead(method, key) && ++reads === 2 ? 5_000 : TRIP_MS);
  const RequestItems = { [TableName]: { Keys: [{ id: 1 }, { id: 2 }], ...CONSISTENT } };
  const controller = new AbortController();
  // The delete of item 2 waits behind a barrier, where it cannot be cancelled.
  const earlier = [doc.delete({ Key: { id: 399 } }).promise(), db.updateTable({ TableName, DeletionProtectionEnabled: true })];
  const read = db.documentClient().batchGet({ RequestItems }).promise();
  const aborted = assert.rejects(doc.delete({ Key: { id: 2 } }, { abortSignal: controller.signal }), { name: 'AbortError' });
  await host.sleep(TRIP_MS / 2);
  controller.abort();
  await Promise.all([aborted, ...earlier]);
  await other.doc.put({ Item: { id: 3 } });
  assert.deepEqual([await get(2, CONSISTENT), await get(3, CONSISTENT)], [undefined, { id: 3 }]);
  assert.equal((await read).Responses[TableName].length, 2);
  await Promise.all([db.close(), other.db.close()]);
});

for (const compactor of ['its own', 'another']) {
  simulate(`a read that a write has overtaken reports no damage if ${compactor} instance replaces its segment`, async () => {
    const { db, doc, hooks, get, store, states } = await openCold('shared', { readTimeoutMs: 600_000 });
    const other = await openOn(store, 'shared');
    await doc.put({ Item: { id: 2 } });
    const [block, segment] = [deferred(), deferred()];
    delayOneBlock(hooks, () => block.promise);
    const RequestItems = { [TableName]: { Keys: [{ id: 1 }, { id: 2 }] } };
    const read = db.documentClient().batchGet({ RequestItems }).promise();
    await doc.delete({ Key: { id: 2 } });
    await (compactor === 'its own' ? db : other.db).compact();
    // This checkpoint deletes the garbage, but stores no root yet.
    other.hooks.before = (method, key) => method === 'put' && key.includes('/segment') && segment.promise;
    const compacted = other.db.compact();
    await host.sleep(TRIP_MS);
    block.resolve();
    const error = await read.catch((error) => error);
    segment.resolve();
    assert.deepEqual([error.name, error.cause?.reason], ['InternalServerError', 'busy']);
    assert.deepEqual([await get(1), states], [itemOf(1), []]);
    await compacted;
    await Promise.all([db.close(), other.db.close()]);
  });
}

simulate('a read whose ownership check fails is not repeated after a later write', async () => {
  const { db, doc, hooks, get } = await openCold('fenced');
  await get(2);
  delayOneBlock(hooks, () => host.sleep(5_000));
  const read = assert.rejects(doc.scan(CONSISTENT), { name: 'ServiceUnavailable' });
  await doc.delete({ Key: { id: 2 } });
  let listings = 0;
  hooks.before = (method) => method === 'list' && listings++ === 0 && Promise.reject(new Error('EIO'));
  await read;
  await db.close();
});

simulate('the writes of another instance cannot restart a slow read forever', async () => {
  const { db, hooks, get, store } = await openCold('shared', { cacheBytes: 0 });
  const other = await openOn(store, 'shared');
  hooks.before = (method, key) => host.sleep(isBlockRead(method, key) ? 1_000 : 1);
  let item;
  const read = get(1, CONSISTENT).then((found) => (item = found));
  for (let n = 0; n < 10 && item === undefined; n += 1) {
    await other.doc.put({ Item: { id: 2, n } });
    await db.listTables();
  }
  assert.deepEqual(item, itemOf(1));
  await Promise.all([read, db.close(), other.db.close()]);
});

simulate('the owner of a port drops a write that its client has aborted', async () => {
  const { db, hooks } = await openCold('locked');
  const ports = [new EventTarget(), new EventTarget()];
  for (const [at, port] of ports.entries()) {
    port.postMessage = (data) => setTimeout(() => ports[1 - at].dispatchEvent(new MessageEvent('message', { data })));
  }
  db.serve(ports[0]);
  const client = await Snowglobe.connect(ports[1]);
  const doc = client.documentClient({ params: { TableName } });
  const controller = new AbortController();
  delayOneBlock(hooks, () => new Promise(() => controller.abort()));
  await assert.rejects(doc.delete({ Key: { id: 1 } }, { abortSignal: controller.signal }), { name: 'AbortError' });
  assert.equal(await tripsOf(() => client.flush().then(() => Promise.all([client.close(), db.close()]))), 0);
});

// A SnowglobeObject applies its template on a session of its own.
simulate('a session that hands its engine over leaves no round that would stall the next one', async () => {
  const { db, hooks, get } = await openCold('locked', { clock: 'virtual', cacheBytes: 0 });
  const { session } = db;
  const controller = new AbortController();
  hooks.before = () => {
    controller.abort();
    return host.sleep(TRIP_MS);
  };
  await assert.rejects(get(1, {}, { abortSignal: controller.signal }), { name: 'AbortError' });
  assert.equal(session.isMidWrite, true);
  await session.handOver();
  const next = new session.constructor(session.engine, session.module, session.clock, session.ids, session.persistence);
  next.tick();
  await host.sleep(10 * TRIP_MS);
  assert.equal(next.isMidWrite, false);
  await next.drain(true);
  await next.close();
});
