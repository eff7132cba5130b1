// Encryption at rest: what is stored tells nothing, and another key opens nothing.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe, StorageError } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';
import { EncryptedStorage } from '../../../target/js/database/storage/encryption/encrypted-storage.js';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import {
  AppendingStorage,
  CrashingStorage,
  isCloseMarker,
  isRoot,
  jittery,
  removeCloseMarkers,
} from '../../support/storage.mjs';

const TABLE = {
  TableName: 'Secrets',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const keyOf = (byte) => new Uint8Array(32).fill(byte);
const KEY = keyOf(1);

const put = (db, id, text = 'plaintext') => db.documentClient().put({ TableName: 'Secrets', Item: { id, text } });
const count = async (db) => (await db.documentClient().scan({ TableName: 'Secrets', Select: 'COUNT' })).Count;

/** All values of a storage, by their keys. */
async function valuesOf(storage) {
  const names = await storage.list('');
  return new Map(await Promise.all(names.map(async (name) => [name, Buffer.from(await storage.get(name))])));
}
const hasPlain = (values) => [...values.values()].some((value) => /Secrets|plaintext/.test(value.toString('latin1')));

async function stored(storage, encryptionKey = KEY, items = 3) {
  const db = await Snowglobe.open({ storage, encryptionKey });
  await db.createTable(TABLE);
  for (let id = 0; id < items; id += 1) await put(db, id);
  await db.close();
}

/** What opening comes to: the number of items, or the reason of the error. */
async function opened(storage, encryptionKey) {
  try {
    const db = await Snowglobe.open({ storage, ...(encryptionKey && { encryptionKey }) });
    const found = await count(db);
    await db.close();
    return found;
  } catch (error) {
    return error instanceof StorageError ? error.reason : error.message;
  }
}

describe('encryption', () => {
  test('nothing that is stored can be read without the key, and only the key opens it', async () => {
    const storage = new MemoryStorage();
    await stored(storage);
    const before = await valuesOf(storage);
    assert.equal(hasPlain(before), false);
    assert.deepEqual([await opened(storage), await opened(storage, keyOf(2))], ['key', 'key']);
    assert.deepEqual(await valuesOf(storage), before);
    assert.equal(await opened(storage, KEY), 3);
  });

  test('a CryptoKey works that cannot be exported', async () => {
    const storage = new MemoryStorage();
    const key = await crypto.subtle.importKey('raw', KEY, 'AES-GCM', false, ['encrypt', 'decrypt']);
    await stored(storage, key);
    assert.equal(await opened(storage, KEY), 3);
  });

  test('a folder: journal values grow, and checkpoints are made', async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'snowglobe-encryption-'));
    t.after(() => rm(directory, { recursive: true }));
    const db = await Snowglobe.open({ storage: { directory }, encryptionKey: KEY });
    await db.createTable(TABLE);
    for (let id = 0; id < 20; id += 1) await put(db, id, 'x'.repeat(390_000));
    await db.close();
    const again = await Snowglobe.open({ storage: { directory }, encryptionKey: KEY });
    assert.equal((await again.documentClient().get({ TableName: 'Secrets', Key: { id: 19 } })).Item.text.length, 390_000);
    await again.close();
  });

  test('a database without encryption is encrypted when it is opened with a key, whenever that is interrupted', async () => {
    for (let failing = 1; ; failing += 1) {
      const storage = new MemoryStorage();
      const db = await Snowglobe.open({ storage });
      await db.createTable(TABLE);
      for (let id = 0; id < 3; id += 1) await put(db, id);
      await db.close();
      assert.equal(hasPlain(await valuesOf(storage)), true);
      let writes = 0;
      let hasFailed = false;
      const cut = new Proxy(storage, {
        get(target, name) {
          const member = Reflect.get(target, name, target);
          if (typeof member !== 'function') return member;
          return async (...given) => {
            if (['put', 'batch', 'append', 'delete'].includes(name)) writes += 1;
            if (writes >= failing) {
              hasFailed = true;
              throw new Error('cut');
            }
            return member.apply(target, given);
          };
        },
      });
      await opened(cut, KEY);
      assert.equal(await opened(storage, KEY), 3, `interrupted at write ${failing}`);
      assert.equal(hasPlain(await valuesOf(storage)), false, `interrupted at write ${failing}`);
      if (!hasFailed) break;
    }
  });

  test('the key can be changed, and no value is written again', async () => {
    const storage = new MemoryStorage();
    await stored(storage);
    const db = await Snowglobe.open({ storage, encryptionKey: KEY });
    const before = await valuesOf(storage);
    await db.changeKey(keyOf(2));
    const after = await valuesOf(storage);
    assert.deepEqual(
      [...before.keys()].filter((name) => !before.get(name).equals(after.get(name))),
      ['snowglobe/key'],
    );
    await put(db, 9);
    await db.close();
    assert.deepEqual([await opened(storage, KEY), await opened(storage, keyOf(2))], ['key', 4]);
  });

  test('without the key of the database, nothing opens and nothing changes', async () => {
    const storage = new MemoryStorage();
    await stored(storage, KEY, 0);
    const values = await valuesOf(storage);
    await storage.delete('snowglobe/key');
    const left = await valuesOf(storage);
    assert.deepEqual([await opened(storage, KEY), await opened(storage)], ['key', 'key']);
    assert.deepEqual(await valuesOf(storage), left);
    await storage.put('snowglobe/key', values.get('snowglobe/key'));
    assert.equal(await opened(storage, KEY), 0);
  });

  for (const Storage of [CrashingStorage, AppendingStorage]) {
    test(`a changed bit in any byte of the journal is reported as damaged: ${Storage.name}`, async () => {
      const storage = new Storage();
      await stored(storage);
      for (const [name, value] of storage.entries) {
        if (name.includes('/term/') || isCloseMarker(name)) continue;
        for (let at = 0; at < value.length; at += scaled(7, 1)) {
          const changed = Buffer.from(value);
          changed[at] ^= 1 << (at % 8);
          const found = await opened(new Storage({ entries: storage.entries.set(name, changed) }), KEY);
          assert.equal(found, 'damaged', `${name}, byte ${at}`);
        }
      }
    });
  }

  test('a torn last write is dropped: cut short, filled with zeros, or with stale bytes', async () => {
    const storage = new AppendingStorage();
    const db = await Snowglobe.open({ storage, encryptionKey: KEY });
    await db.createTable(TABLE);
    await put(db, 0);
    const [name] = await storage.list('snowglobe/journal/');
    const { length } = await storage.get(name);
    await put(db, 1);
    await db.close();
    await removeCloseMarkers(storage);
    const value = Buffer.from(await storage.get(name));
    const openedWith = (torn) => opened(new AppendingStorage({ entries: storage.entries.set(name, torn) }), KEY);
    for (let at = length; at < value.length; at += 1) {
      assert.equal(await openedWith(value.subarray(0, at)), 1, `cut at ${at}`);
      if (at < value.length - 2) assert.equal(await openedWith(Buffer.from(value).fill(0, at)), 1, `zeros from ${at}`);
    }
    assert.equal(await openedWith(Buffer.from(value).fill('stale bytes', length)), 1);
    const preallocated = () => Buffer.concat([value, Buffer.alloc(64)]);
    assert.equal(await openedWith(preallocated()), 2);
    for (let at = length; at <= value.findLastIndex(Boolean); at += 1) {
      assert.equal(await openedWith(preallocated().fill(0, at)), 1, `preallocated from ${at}`);
      if (value[length] !== 0) assert.equal(await openedWith(preallocated().fill(0, length, at + 1)), 1, `unwritten to ${at}`);
    }
    assert.equal(await openedWith(preallocated().fill(0, length + 20, length + 40)), 1);
    assert.equal(await openedWith(preallocated().fill(0, length - 20, length)), 'damaged');
    // Damage before a torn write is still damage.
    for (let at = 0; at < length; at += scaled(11, 3)) {
      const changed = Buffer.from(value.subarray(0, -5));
      changed[at] ^= 0x81;
      assert.equal(await openedWith(changed), 'damaged', `byte ${at}`);
    }
  });

  test('damage to either of two checkpoints loses nothing', async (t) => {
    t.mock.method(console, 'warn', () => {});
    const storage = new CrashingStorage();
    const db = await Snowglobe.open({ storage, encryptionKey: KEY });
    await db.createTable(TABLE);
    for (let round = 0; round < 25; round += 1) await put(db, 0, `${round}`.padEnd(390_000));
    await put(db, 1);
    await db.close();
    const roots = (await storage.list('')).filter(isRoot);
    assert.equal(roots.length, 2);
    for (const name of roots) {
      const changed = await storage.get(name);
      changed[20] ^= 1;
      assert.equal(await opened(new CrashingStorage({ entries: storage.entries.set(name, changed) }), KEY), 2, name);
    }
  });

  test('plain values in an encrypted database are reported as damaged', async () => {
    const [plain, storage] = [new AppendingStorage(), new AppendingStorage()];
    const db = await Snowglobe.open({ storage: plain });
    await db.createTable(TABLE);
    const restored = new AppendingStorage();
    await (await Snowglobe.restore(await db.snapshot(), { storage: restored })).close();
    await db.close();
    await stored(storage);
    const key = ['snowglobe/key', await storage.get('snowglobe/key')];
    for (const entries of [
      [...storage.entries, ...plain.entries],
      [key, ...restored.entries],
    ]) {
      assert.equal(await opened(new AppendingStorage({ entries: new Map(entries) }), KEY), 'damaged');
    }
  });

  test('a value with the cipher of a later release is reported as newer', async () => {
    const storage = new AppendingStorage();
    await stored(storage);
    const [name] = await storage.list('snowglobe/journal/');
    await storage.put(name, Buffer.concat([Buffer.from('SNOWGLOB'), Buffer.of(99, 0, 0, 2), Buffer.alloc(200, 7)]));
    assert.equal(await opened(storage, KEY), 'newer');
  });

  test('processes that create a database at the same time agree on its key, however their calls interleave', async () => {
    for (let seed = 1; seed <= 72; seed += scaled(4, 1)) {
      const storage = new MemoryStorage();
      const followsDeletion = seed > 60;
      if (followsDeletion) await storage.put('snowglobe/term/00000002-deleted', new Uint8Array(1));
      const keys = [KEY, KEY, seed % 3 === 0 ? keyOf(2) : KEY];
      const openings = keys.map((encryptionKey, at) =>
        Snowglobe.open({ storage: jittery(storage, 3 * seed + at), encryptionKey }),
      );
      // The first to open writes while the others may still be opening.
      const first = await Promise.any(openings.map(async (opening, at) => ({ db: await opening, key: keys[at] })));
      await first.db.createTable(TABLE);
      await put(first.db, 1);
      for (const [at, { value, reason }] of (await Promise.allSettled(openings)).entries()) {
        assert.equal(reason?.reason, keys[at] === first.key ? undefined : 'key', `seed ${seed}`);
        await value?.close();
      }
      assert.equal(await opened(storage, first.key), 1, `seed ${seed}`);
      const ballots = await storage.list('snowglobe/ballot/');
      assert.deepEqual(followsDeletion ? ballots.filter((name) => name.endsWith('.proposal')) : ballots, []);
    }
  });

  test('a crash while the first key is agreed on blocks nobody, and leaves no earlier copy after changeKey()', async () => {
    for (let failAt = 1; failAt <= 5; failAt += 1) {
      const crashed = new CrashingStorage({ failAt, tear: failAt === 2 ? 'part' : 'all' });
      await assert.rejects(Snowglobe.open({ storage: crashed, encryptionKey: KEY }), { name: 'PowerLoss' });
      const storage = crashed.recover();
      await stored(storage);
      const db = await Snowglobe.open({ storage, encryptionKey: KEY });
      await db.changeKey(keyOf(2));
      await db.close();
      const copies = await Promise.all((await storage.list('snowglobe/ballot/')).map((name) => storage.get(name)));
      assert.deepEqual(copies, [await storage.get('snowglobe/key')]);
      assert.equal(await opened(storage, keyOf(2)), 3);
    }
  });

  test('wrong keys are refused without being shown', async () => {
    const generated = (algorithm, usages) => crypto.subtle.generateKey(algorithm, true, usages);
    for (const [encryptionKey, fault] of [
      ['secret', 'a string'],
      [new Uint8Array(31), '31 bytes'],
      [new ArrayBuffer(16), '16 bytes'],
      [{}, 'of type object'],
      [1, 'of type number'],
      [null, 'null'],
      [Promise.resolve(KEY), 'a promise'],
      [await generated({ name: 'AES-CBC', length: 256 }, ['encrypt', 'decrypt']), 'a CryptoKey for AES-CBC'],
      [await generated({ name: 'AES-GCM', length: 256 }, ['encrypt']), "a CryptoKey without the 'decrypt' usage"],
    ]) {
      await assert.rejects(Snowglobe.open({ storage: new MemoryStorage(), encryptionKey }), {
        name: 'TypeError',
        message: `encryptionKey is ${fault}; it must be 32 bytes, or a CryptoKey for AES-GCM`,
      });
    }
    await assert.rejects(Snowglobe.open({ storage: 'memory', encryptionKey: KEY }), {
      name: 'TypeError',
      message: /cannot be used with a database in memory/,
    });
    const db = await Snowglobe.open();
    await assert.rejects(db.changeKey(KEY), /This database is not encrypted/);
    await db.close();
  });

  test('a key may be an ArrayBuffer, as WebCrypto returns it', async () => {
    const storage = new MemoryStorage();
    const encryptionKey = await crypto.subtle.digest('SHA-256', new TextEncoder().encode('a long secret'));
    await stored(storage, encryptionKey);
    assert.equal(await opened(storage, new Uint8Array(encryptionKey)), 3);
  });

  describe('as every storage', () => {
    const inner = new MemoryStorage();
    const empty = { deletedTerm: -1, sampleKeys: async () => [] };
    for (const { name, run } of storageTests(() => EncryptedStorage.open(inner, 'tested', KEY, empty, async () => {})))
      test(name, run);
  });
});

test('encrypting a database deletes a journal value whose only batch is torn', async () => {
  const plain = new AppendingStorage();
  await (await Snowglobe.open({ storage: plain, template: TABLE })).close();
  const torn = plain.recover({ failAt: 1, tear: 'part' });
  const crashed = await Snowglobe.open({ storage: torn });
  crashed.on('storage', () => {});
  await assert.rejects(put(crashed, 1, `plaintext${incompressibleString(900)}`));
  await assert.rejects(crashed.close());
  const storage = torn.recover();
  assert.ok([...(await valuesOf(storage)).values()].some((value) => value.includes('plaintext')));
  for (let opening = 0; opening < 2; opening += 1) {
    const db = await Snowglobe.open({ storage, encryptionKey: KEY });
    assert.equal(await count(db), 0);
    await db.close();
    assert.equal(hasPlain(await valuesOf(storage)), false);
  }
});

test('a plaintext journal value that has outlasted the encryption is never replayed', async () => {
  const plain = new AppendingStorage();
  const first = await Snowglobe.open({ storage: plain, template: TABLE });
  await put(first, 0);
  await first.close();
  const torn = plain.recover();
  const second = await Snowglobe.open({ storage: torn });
  await put(second, 1);
  await second.close();
  await removeCloseMarkers(torn);
  const name = (await torn.list('snowglobe/journal/')).at(-1);
  const whole = await torn.get(name);
  await torn.put(name, whole.subarray(0, -1));
  assert.equal(await opened(torn, KEY), 1);

  for (const leftover of [whole.subarray(0, -1), whole]) {
    const storage = torn.recover();
    await storage.put(name, leftover);
    assert.equal(hasPlain(await valuesOf(storage)), true);
    const db = await Snowglobe.open({ storage, encryptionKey: KEY });
    await put(db, 2);
    assert.equal(await opened(storage.recover(), KEY), 2);
    await db.compact();
    await db.close();
    assert.equal(hasPlain(await valuesOf(storage)), false);
  }
  // The epoch of the root may have acknowledged a value after it.
  await torn.put(name.replace('/00000002-', '/00000003-'), whole);
  assert.equal(await opened(torn, KEY), 'damaged');
});
