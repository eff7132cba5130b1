// The contract of `ChainedStore`. The models rely on a fake of it, so both that and PostgreSQL run these cases.

import assert from 'node:assert/strict';

const bytes = (...values) => Uint8Array.from(values);
const slot = (number) => `db/slot/${`${number}`.padStart(12, '0')}`;
const [HEAD, SEGMENT, OTHER_SEGMENT] = ['db/head/1', 'db/segment/1', 'db/segment/2'];
const LINK = { key: slot(2), start: bytes(2, 20) };

/** The parts of a condition that do not hold. */
const VIOLATIONS = {
  'a link to a missing key': { after: { ...LINK, key: slot(9) } },
  'a link to another value': { after: { ...LINK, start: bytes(2, 21) } },
  'a link to a shorter value': { after: { ...LINK, start: bytes(2, 20, 200, 0) } },
  'a missing key': { keys: [SEGMENT, 'db/segment/9', OTHER_SEGMENT] },
  'another server': { server: 'former' },
};

/** Returns a condition that holds. */
async function fill(store) {
  for (const key of [HEAD, SEGMENT, OTHER_SEGMENT]) await store.put(key, bytes(1));
  for (const number of [1, 2, 3, 4, 5]) await store.put(slot(number), bytes(number, 20, 200));
  await store.list(HEAD);
  return { after: LINK, keys: [SEGMENT, OTHER_SEGMENT], server: store.server };
}

/** By name. Each takes an empty store. */
export const CHAINED_STORE_CASES = {
  async 'createIf() needs every part of its condition, and an absent key'(store) {
    const condition = await fill(store);
    const create = (value, change) => store.createIf(slot(6), value, { ...condition, ...change }, 'db/head/');
    for (const [name, violation] of Object.entries(VIOLATIONS))
      assert.deepEqual([await create(bytes(0), violation), await store.get(slot(6))], [undefined, undefined], name);
    assert.deepEqual([await create(bytes(6)), await create(bytes(7)), await store.get(slot(6))], [[HEAD], undefined, bytes(6)]);
  },

  async 'batchIf() neither writes nor deletes unless every part of its condition holds'(store) {
    const condition = await fill(store);
    const operations = [{ key: slot(1) }, { key: HEAD, value: bytes(2) }, { key: 'db/head/2', value: bytes(3) }];
    async function valuesAfter(change) {
      await store.batchIf(operations, { ...condition, ...change });
      return Promise.all(operations.map(({ key }) => store.get(key)));
    }
    for (const [name, violation] of Object.entries(VIOLATIONS))
      assert.deepEqual(await valuesAfter(violation), [bytes(1, 20, 200), bytes(1), undefined], name);
    assert.deepEqual(await valuesAfter(), [undefined, bytes(2), bytes(3)]);
  },

  async 'readAfter() returns the slots of its range without their parts, and none unless its link is stored'(store) {
    await fill(store);
    await store.put(`${slot(3)}-1`, bytes(0));
    const read = (link) => store.readAfter(link, slot(4), 'db/head/');
    const values = new Map([3, 4].map((number) => [slot(number), bytes(number, 20, 200)]));
    assert.deepEqual(await read(LINK), { listed: [HEAD], values });
    assert.deepEqual(await read({ key: slot(4), start: bytes(4) }), { listed: [HEAD], values: new Map() });
    assert.deepEqual(await read({ ...LINK, start: bytes(2, 21) }), { listed: [HEAD], values: undefined });
    await store.delete(LINK.key);
    assert.deepEqual(await read(LINK), { listed: [HEAD], values: undefined });
  },
};

const LIMITS = { seats: 1, waitMs: 60_000, idleMs: 60_000 };
const enter = ({ queue }, limits, prefix = 'db/head/') => queue.enter(LINK, slot(9), prefix, { ...LIMITS, ...limits });
const append = (store, number, turn) =>
  store.createIf(slot(number), bytes(number), { after: LINK, keys: [], turn }, 'db/head/');

/** Each takes a function that connects another writer to an empty store. */
export const WRITER_QUEUE_CASES = {
  async 'a turn excludes only the slots that yield, and ends with its slot or with leave()'(connect) {
    const [holder, other] = [connect(), connect()];
    await fill(holder);
    assert.deepEqual(await enter(holder), { ...(await other.readAfter(LINK, slot(9), 'db/head/')), hasWaited: false });
    assert.deepEqual([await append(other, 6, 'yields'), await append(other, 6, 'ends')], [undefined, [HEAD]]);
    assert.deepEqual([holder.queue.hasTurn, await holder.get(slot(6))], [true, bytes(6)]);
    assert.deepEqual([await append(holder, 6, 'ends'), holder.queue.hasTurn], [undefined, false]);
    assert.deepEqual(await append(other, 7, 'yields'), [HEAD]);
    await enter(holder);
    await holder.put(SEGMENT, bytes(2));
    holder.queue.leave();
    await enter(other);
    assert.deepEqual([await append(other, 8, 'ends'), await holder.get(SEGMENT)], [[HEAD], bytes(2)]);
  },

  async 'a waiter needs a seat, and reads the slot of the previous holder'(connect) {
    const [holder, other, ...rivals] = Array.from({ length: 4 }, connect);
    await fill(holder);
    await enter(holder);
    const entries = rivals.map((rival) => enter(rival));
    assert.equal(await Promise.race(entries), undefined);
    assert.equal((await enter(other, {}, 'other/head/')).hasWaited, false);
    await append(holder, 6, 'ends');
    const { hasWaited, values } = (await Promise.all(entries)).find(Boolean);
    assert.deepEqual([hasWaited, values.get(slot(6))], [true, bytes(6)]);
    for (const { queue } of [other, ...rivals]) queue.leave();
  },

  async 'a wait times out, and so does a silent holder, whose slot then competes'(connect) {
    const [holder, other] = [connect(), connect()];
    await fill(holder);
    await enter(holder);
    await assert.rejects(enter(other, { waitMs: 20 }));
    await enter(holder, { idleMs: 50 });
    await enter(other);
    assert.deepEqual([await append(holder, 6, 'ends'), await append(other, 6, 'ends')], [[HEAD], undefined]);
  },
};
