// `encryptionKey: [current, ...previous]`. Tabs and spread databases have their own tests.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe, StorageError } from 'snowglobe';
import { ID_TABLE } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const [OLD, NEW, OTHER] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));

/** Fails all writes after `writesLeft`. */
function storageOf(kind) {
  const values = new Map();
  const apply = ({ key, value }) => (value === undefined ? values.delete(key) : values.set(key, Uint8Array.from(value)));
  const storage = {
    values,
    writesLeft: Number.POSITIVE_INFINITY,
    isExclusive: kind === 'exclusive',
    get: async (key) => values.get(key),
    list: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
    put: (key, value) => storage.batch([{ key, value }]),
    delete: (key) => storage.batch([{ key }]),
    async batch(operations) {
      if (storage.writesLeft-- <= 0) throw new StorageError('full', 'the storage is full');
      operations.forEach(apply);
    },
  };
  if (kind === 'shared') storage.create = async (key, value) => !values.has(key) && storage.put(key, value).then(() => true);
  return storage;
}

async function stored(kind, encryptionKey = OLD) {
  const storage = storageOf(kind);
  const db = await Snowglobe.open({ storage, encryptionKey, template: ID_TABLE });
  await db.documentClient().put({ TableName, Item: { id: 1 } });
  await db.close();
  return storage;
}

async function count(storage, encryptionKey, options) {
  const db = await Snowglobe.open({ storage, encryptionKey, ...options });
  const { Count } = await db.scan({ TableName });
  storage.writesLeft = Number.POSITIVE_INFINITY;
  await db.close();
  return Count;
}

for (const kind of ['exclusive', 'unlocked', 'shared']) {
  describe(`a key list, ${kind} storage`, () => {
    test('rotates to its first key, once', async () => {
      const storage = await stored(kind, [OLD, NEW]);
      await assert.rejects(count(storage, [NEW, OTHER]), { reason: 'key' });
      assert.equal(await count(storage, [NEW, OTHER, OLD]), 1);
      const wrapped = storage.values.get('snowglobe/key');
      assert.equal(await count(storage, [NEW, OLD]), 1);
      assert.deepEqual(storage.values.get('snowglobe/key'), wrapped);
      assert.equal(await count(storage, NEW), 1);
      await assert.rejects(count(storage, OLD), { reason: 'key' });
    });

    test('readOnly and salvage leave the original alone', async () => {
      const storage = await stored(kind);
      const before = new Map(storage.values);
      assert.equal(await count(storage, [NEW, OLD], { readOnly: true }), 1);
      const copy = new MemoryStorage();
      await Snowglobe.salvage({ storage, encryptionKey: [NEW, OLD] }, { storage: copy });
      assert.deepEqual(storage.values, before);
      assert.equal(await count(copy, NEW), 1);
    });

    test('opens whichever write of the rotation fails, and completes it later', async (t) => {
      const { mock } = t.mock.method(console, 'warn', () => {});
      for (let writes = 0; mock.callCount() === writes; writes += 1) {
        const storage = await stored(kind);
        storage.writesLeft = writes;
        for (const keys of [[NEW, OLD], [NEW, OLD], NEW]) assert.equal(await count(storage, keys), 1);
        await assert.rejects(count(storage, OLD), { reason: 'key' });
      }
      assert.match(mock.calls[0].arguments[0], /still needs a previous encryptionKey.*full/);
    });
  });
}

test('instances of a shared store rotate at once, while one with the old key keeps writing', async () => {
  const storage = await stored('shared');
  const old = await Snowglobe.open({ storage: { ...storage }, encryptionKey: OLD });
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => count({ ...storage }, [NEW, OLD]))), [1, 1, 1]);
  await old.documentClient().put({ TableName, Item: { id: 2 } });
  await old.close();
  assert.equal(await count(storage, NEW), 2);
});

test('a key list opens regions whose keys differ, and rotates them all', async () => {
  const storage = storageOf('exclusive');
  const open = async (names, encryptionKey) => (await Snowglobe.openRegions(names, { storage, encryptionKey })).close();
  const names = ['eu-west-1', 'us-east-1'];
  await open(names, OLD);
  await open([names[0]], [OTHER, OLD]);
  await open(names, [NEW, OTHER, OLD]);
  await open(names, NEW);
  await assert.rejects(open([names[1]], OLD), { reason: 'key' });
});

test('an invalid list is rejected with the position of the invalid key', async () => {
  const open = (encryptionKey) => Snowglobe.open({ storage: new MemoryStorage(), encryptionKey });
  await assert.rejects(open([]), /^TypeError: encryptionKey is an empty list/);
  await assert.rejects(open([NEW, undefined]), /^TypeError: encryptionKey\[1\] is undefined;/);
  await assert.rejects(open(['secret']), /^TypeError: encryptionKey\[0\] is a string;/);
});
