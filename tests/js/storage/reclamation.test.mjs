// The reclamation of a nearly full storage: what waits for it, and what a crash during it leaves.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StorageError } from 'snowglobe';
import { isFullScale } from '../../support/scale.mjs';
import { isFull, MB, openOn, QuotaStorage, range, releasedStorage } from '../support/quota-storage.mjs';

/** Rewriting this much exceeds the limit of a delete's wait. */
const QUOTA = Number(process.env.QUOTA_MB ?? 30) * MB;
const KEYS_ONLY = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

/** It has few values, and counts the bytes that are stored. */
class MeteredStorage extends QuotaStorage {
  maxValueBytes = 4 * MB;
  written = 0;

  async getRange(key, offset, length) {
    return this.entries.get(key)?.subarray(offset, offset + length);
  }

  async batch(operations) {
    await super.batch(operations);
    for (const { value } of operations) this.written += value?.length ?? 0;
  }
}

class SharedStorage extends MeteredStorage {
  async create(key, value) {
    return !this.entries.has(key) && this.put(key, value).then(() => true);
  }
}

for (const [name, { itemBytes = 10_000, table, puts = [], isShared }] of Object.entries({
  'small items, with a stream': { table: KEYS_ONLY },
  'behind puts': { puts: [100], itemBytes: 50_000 },
  'in a shared store, with a stream': { isShared: true, table: KEYS_ONLY, itemBytes: 30_000 },
  'in a shared store, behind more puts than one slot takes': {
    isShared: true,
    puts: Array(12).fill(390_000),
    itemBytes: 200_000,
  },
  ...(isFullScale && {
    'with a stream': { table: KEYS_ONLY, itemBytes: 30_000 },
    'small items': {},
    'large items': { itemBytes: 200_000 },
    'in a shared store': { isShared: true, itemBytes: 20_000 },
    'in a shared store, behind puts': { isShared: true, puts: [100], itemBytes: 50_000 },
  }),
})) {
  test(`${name}: a delete waits for at most 24 MB of writing`, async (t) => {
    const storage = isShared ? new SharedStorage(QUOTA, false) : new MeteredStorage(QUOTA);
    const { db, create, put, fill, remove } = await openOn(t, storage, { compression: false });
    await create('Things', table);
    await create('Others');
    let count = 0;
    for (; count * itemBytes < 0.6 * QUOTA; count += 8)
      await Promise.all(range(8, count).map((id) => put('Things', id, itemBytes)));
    count = await fill('Things', count, itemBytes);
    const start = storage.written;
    let [deleted, longest] = [0, 0];
    for (; deleted < count / 10; deleted += 8) {
      const before = storage.written;
      const added = puts.map((bytes) => put('Others', deleted, bytes).catch((error) => assert.ok(isFull(error), error)));
      await Promise.all([...added, ...range(8, deleted).map((id) => remove('Things', id))]);
      longest = Math.max(longest, storage.written - before);
    }
    await put('Things', count, itemBytes);
    t.diagnostic(`${(longest / MB).toFixed(1)} of ${((storage.written - start) / MB).toFixed(1)} MB`);
    assert.ok(longest <= 24_000_000, `${longest} bytes`);
    await db.close();
    assert.deepEqual(await (await openOn(t, storage)).ids('Things'), range(count + 1 - deleted, deleted));
  });
}

test('in a shared store, a delete stops waiting for another instance once that has completed a step', async (t) => {
  const storage = new SharedStorage(14 * MB, false);
  const rival = await openOn(t, storage, { compression: false });
  await rival.create('Things');
  await rival.fill('Things', 0, 200_000);
  // The notice that an instance is reclaiming space.
  const [head] = (await storage.list('')).flatMap((key) => /^.*\/head\/\w+-/.exec(key) ?? []);
  const numbers = [3, Math.floor(Date.now() / 1000) + 60, 0, 0].map((number) => number.toString(16).padStart(12, '0'));
  storage.entries.set(head + numbers.join('-'), Uint8Array.of(0));
  const view = new SharedStorage(storage.quota, false, storage.entries);
  const own = await openOn(t, view, { compression: false });
  let polls = 0;
  view.list = async (prefix) => {
    // In a full store, a delete is committed by a root.
    if (prefix.includes('/head/') && ++polls === 3) await rival.remove('Things', 1);
    return storage.list(prefix);
  };
  await Promise.all([assert.rejects(own.put('Things', -1, 200_000), isFull), own.remove('Things', 0)]);
  assert.ok(polls < 15, `${polls} polls`);
  storage.entries.delete(head + numbers.join('-'));
});

test('the flush fits in the reserve if the storage rounds each value up to a block', async (t) => {
  const blocks = ({ length }) => Math.ceil(length / 4096) * 4096;
  for (const count of range(12, 44)) {
    const storage = new MeteredStorage();
    storage.bytes = () => [...storage.entries.values()].reduce((sum, value) => sum + blocks(value), 0);
    const { db, create, put } = await openOn(t, storage);
    await create('Things');
    for (const id of range(count)) await put('Things', id, 8_192);
    await db.flush();
    // A directory also needs blocks for its folders.
    storage.quota = storage.bytes() - 8_192;
    const results = await Promise.allSettled(range(8, count).map((id) => put('Things', id, 8_192)));
    for (const { reason } of results) assert.ok(reason === undefined || isFull(reason), reason);
    assert.ok(
      (await storage.list('')).some((key) => key.includes('/manifest/')),
      `${count} items`,
    );
  }
});

for (const isExclusive of [true, false]) {
  test(`${isExclusive ? 'with' : 'without'} a lock, a root that does not fit frees the segments of its checkpoint`, async (t) => {
    const { storage, owner } = await unflushed(t, 22);
    await owner.db.close();
    Object.assign(storage, { isExclusive, quota: 2 * storage.bytes() });
    for (const key of await storage.list('')) if (key.includes('/reserve/')) await storage.delete(key);
    const { db, ids, put, remove } = await openOn(t, storage);
    const batch = storage.batch.bind(storage);
    storage.batch = (operations) => {
      if (operations[0].value !== undefined && /\/manifest\/\w+$/.test(operations[0].key)) {
        storage.quota = storage.bytes();
        storage.batch = batch;
      }
      return batch(operations);
    };
    await db.compact().catch((error) => assert.equal(error.reason, 'full'));
    for (const id of range(20)) await remove('Things', id);
    await put('Things', 22, 100);
    assert.deepEqual([await ids('Things'), await db.verify()], [[20, 21, 22], []]);
    await db.close();
    assert.deepEqual(await (await openOn(t, storage)).ids('Things'), [20, 21, 22]);
  });
}

test('a root that is stored although the storage reports that it is full keeps its segments', async (t) => {
  const { storage, owner } = await unflushed(t, 22);
  storage.quota *= 2;
  const [batch, crashes] = [storage.batch.bind(storage), []];
  storage.batch = async (operations) => {
    await batch(operations);
    const isFirstRoot = crashes.length === 0 && operations[0].value !== undefined && operations[0].key.includes('/manifest/');
    if (isFirstRoot || crashes.length > 0) crashes.push(storage.copy());
    if (isFirstRoot) throw new StorageError('full', 'the quota is exceeded');
  };
  const warn = t.mock.method(console, 'warn', () => {});
  await owner.db.compact().catch(() => {});
  await owner.db.close();
  for (const crash of crashes) assert.deepEqual(await (await openOn(t, crash)).ids('Things'), range(22));
  assert.equal(warn.mock.callCount(), 0);
});

test('a database stays ready if another process takes the space of its reserve', async (t) => {
  const storage = new QuotaStorage();
  const { db, create, put, remove, ids } = await openOn(t, storage);
  const ready = async () => (await db.fetch(new Request('http://localhost/ready'))).status;
  await create('Things');
  for (const id of range(10)) await put('Things', id);
  storage.quota = 0;
  await assert.rejects(remove('Things', 0));
  assert.deepEqual([await ready(), await ids('Things')], [200, range(10)]);
  storage.onChange = () => {
    throw new StorageError('failed', 'offline');
  };
  await assert.rejects(db.flush());
  assert.equal(await ready(), 503);
});

/** A storage without a lock and without free space, whose journal has the last 20 of `count` items. */
async function unflushed(t, count) {
  const storage = new QuotaStorage(Number.POSITIVE_INFINITY, false);
  const owner = await openOn(t, storage);
  await owner.create('Things');
  for (const id of range(count)) {
    if (id > 0 && id === count - 20) await owner.db.compact();
    await owner.put('Things', id, 10_000);
  }
  await owner.db.flush();
  storage.quota = storage.bytes();
  return { storage, owner };
}

for (const [name, count] of [
  ['the first checkpoint', 20],
  ['a later checkpoint', 22],
]) {
  test(`without a lock, deletes work after a crash at any step of ${name}`, async (t) => {
    const { storage, owner } = await unflushed(t, count);
    const crashes = [];
    storage.onChange = () => crashes.push(storage.copy());
    await owner.remove('Things', 0);
    await owner.db.close();
    assert.ok(crashes.length > 10);
    for (const crash of crashes) {
      const { db, ids, put, remove } = await openOn(t, crash);
      for (const id of range(15)) await remove('Things', id);
      await put('Things', count);
      assert.deepEqual(await ids('Things'), range(count - 14, 15));
      await db.close();
    }
  });

  test(`the late root of ${name} is ignored once a successor has deleted its segments`, async (t) => {
    const { storage, owner } = await unflushed(t, count);
    const quota = storage.quota;
    storage.quota *= 2;
    // The former owner's catalog and root are still in flight when its successor opens.
    let [crash, late, previous] = [];
    storage.onChange = (operations) => {
      if (late === undefined && operations[0].key.includes('/manifest/')) late = [...previous, ...operations];
      else if (late === undefined) [crash, previous] = [storage.copy(), operations];
    };
    await owner.db.compact();
    for (const key of await crash.list('')) if (key.includes('/reserve/')) await crash.delete(key);
    crash.quota = quota;
    const states = [];
    const successor = await openOn(t, crash);
    crash.onChange = () => states.push(crash.copy());
    await successor.db.compact();
    await successor.db.close();
    assert.ok(states.some(hasFence) && !hasFence(crash));
    for (const state of states) {
      for (const { key, value } of late) state.entries.set(key, value);
      const { db, ids } = await openOn(t, state);
      assert.deepEqual([await ids('Things'), await db.verify()], [range(count), []]);
    }
  });
}

test('without a lock, the error and status() name the exit of a full database whose newest root is damaged', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const { storage, owner } = await unflushed(t, 22);
  let [crash, root] = [];
  storage.quota *= 2;
  storage.onChange = ([{ key, value }]) => {
    if (root !== undefined) crash ??= storage.copy();
    else if (value !== undefined && key.includes('/manifest/')) root = key;
  };
  await owner.db.compact();
  crash.entries.set(
    root,
    crash.entries.get(root).map((byte, at, all) => (at === all.length - 1 ? ~byte : byte)),
  );
  for (const key of await crash.list('')) if (key.includes('/reserve/')) await crash.delete(key);
  crash.quota = crash.bytes() + 5_000;
  const stuck = await openOn(t, crash);
  await assert.rejects(stuck.remove('Things', 0), /isExclusive/);
  assert.match((await stuck.db.status()).problems.find(({ code }) => code === 'storageFull').action, /isExclusive/);
  await assert.rejects(stuck.db.close());
  const exclusive = await openOn(t, Object.assign(crash, { isExclusive: true }));
  await exclusive.db.compact();
  await exclusive.db.close();
  const { remove, ids } = await openOn(t, Object.assign(crash, { isExclusive: false }));
  await remove('Things', 0);
  assert.deepEqual(await ids('Things'), range(21, 1));
});

const hasFence = ({ entries }) => [...entries.keys()].some((key) => /\/manifest\/0{8}-\w+-\w+$/.test(key));

test('a released root fence overrides a root whose segments are missing', async (t) => {
  assert.deepEqual(await (await openOn(t, releasedStorage('root-fence'))).ids('Things'), [0, 1]);
});

test('a late root fence is ignored if its generation is gone', async (t) => {
  const { storage, owner } = await unflushed(t, 22);
  storage.quota *= 2;
  const [root] = (await storage.list('')).filter((key) => /\/manifest\/\w+$/.test(key));
  await owner.db.compact();
  await storage.put(root.replace('/manifest/', '/manifest/00000000-00000002-'), Uint8Array.of(0));
  assert.deepEqual(await (await openOn(t, storage)).ids('Things'), range(22));
});
