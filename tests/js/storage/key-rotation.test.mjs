// A key rotation bypasses the journal, but still needs space, ownership and a current `version`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Store } from '../shared/store.mjs';
import { LAYOUTS, temporaryDirectory, withDatabase } from '../support/layouts.mjs';
import { openOn, QuotaStorage, range } from '../support/quota-storage.mjs';

const [FIRST, SECOND, THIRD] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));

async function opened(t, isExclusive) {
  const storage = new QuotaStorage(Number.POSITIVE_INFINITY, isExclusive);
  const { db, create, put } = await openOn(t, storage, { encryptionKey: FIRST });
  await create('Things');
  for (const id of range(40)) await put('Things', id);
  await db.compact();
  return { db, storage };
}

async function assertOpens(t, storage, encryptionKey) {
  assert.deepEqual(await (await openOn(t, storage.copy(), { encryptionKey })).ids('Things'), range(40));
}

/** Delays the next put of a key that contains `part`. Resolves when it has begun, with the function that lets it continue. */
const holdPut = (storage, part) =>
  new Promise((began) => {
    storage.put = async (key, value) => {
      if (key.includes(part)) {
        delete storage.put;
        await new Promise(began);
      }
      return QuotaStorage.prototype.put.call(storage, key, value);
    };
  });

for (const isExclusive of [true, false]) {
  const title = isExclusive ? 'with a lock' : 'without a lock';

  test(`${title}: a rotation takes its space from the reserve`, async (t) => {
    const { db, storage } = await opened(t, isExclusive);
    storage.quota = storage.bytes();
    await db.changeKey(SECOND);

    // This process has not written yet.
    const copy = storage.copy();
    const restarted = await openOn(t, copy, { encryptionKey: SECOND });
    copy.quota = copy.bytes();
    await restarted.db.changeKey(THIRD);
    await assertOpens(t, copy, THIRD);
  });

  test(`${title}: concurrent rotations apply in order`, async (t) => {
    const { db, storage } = await opened(t, isExclusive);
    storage.quota = storage.bytes();
    await Promise.all([db.changeKey(SECOND), db.changeKey(THIRD)]);
    await assertOpens(t, storage, THIRD);
  });
}

test("a rotation that waits for space does not undo a successor's", async (t) => {
  const { db, storage } = await opened(t, false);
  storage.quota = storage.bytes();
  const [held, rotated] = [holdPut(storage, '/reserve/'), db.changeKey(SECOND)];
  const resume = await held;
  storage.quota = Number.POSITIVE_INFINITY;
  const successor = await openOn(t, storage, { encryptionKey: FIRST });
  await successor.put('Things', 0);
  await successor.db.changeKey(THIRD);
  resume();
  await assert.rejects(rotated, { reason: 'taken' });
  await assertOpens(t, storage, THIRD);
});

test('close() waits for the write of a rotation', async (t) => {
  const { db, storage } = await opened(t, true);
  const [held, rotated] = [holdPut(storage, '/key'), db.changeKey(SECOND)];
  const resume = await held;
  let isClosed = false;
  const closed = db.close().then(() => (isClosed = true));
  for (const _ of range(200)) await nextTurn();
  assert.equal(isClosed, false);
  resume();
  await Promise.all([rotated, closed]);
  await assertOpens(t, storage, SECOND);
});

const STORAGES = {
  ...Object.fromEntries(Object.entries(LAYOUTS).map(([name, adapterOf]) => [name, () => adapterOf(new Store())])),
  followers: async (t) => ({ directory: await temporaryDirectory(t), followers: true }),
};

for (const [name, storageOf] of Object.entries(STORAGES)) {
  for (const encryptionKey of name === 'shared' ? [FIRST] : [FIRST, undefined]) {
    test(`${name}: an opening with an older version does not ${encryptionKey ? 'rotate the key' : 'encrypt'}`, async (t) => {
      const storage = await storageOf(t);
      const versionWith = (options) => withDatabase({ storage, version: 2, encryptionKey, ...options }, (db) => db.version());
      await versionWith();
      await assert.rejects(versionWith({ version: 1, encryptionKey: [SECOND, FIRST] }), { reason: 'newer' });
      assert.equal(await versionWith(), 2);
    });
  }
}
