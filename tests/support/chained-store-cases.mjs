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
