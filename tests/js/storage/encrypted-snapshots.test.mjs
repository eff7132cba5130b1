// A snapshot is as encrypted as its database, wherever it is taken.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { connect } from 'snowglobe/connect';
import { Snowglobe as Core } from 'snowglobe/core';
import { ID_TABLE } from '../../support/storage.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';
import { assertSecret, assertSnapshot, bytesOf, keyOf, putSecret } from '../support/snapshots.mjs';

const [KEY, OTHER, NEXT] = [1, 2, 3].map(keyOf);

function closed(t, db) {
  t.after(() => db.close());
  return db;
}

const open = async (t, options, Class = Snowglobe) => closed(t, await Class.open({ storage: new MemoryStorage(), ...options }));

function portOf(t, db) {
  const { port1, port2 } = new MessageChannel();
  db.serve(port1);
  t.after(() => port1.close());
  return port2;
}

/** Each returns a handle on a new database with these options. */
const HANDLES = {
  ...Object.fromEntries(
    Object.entries(LAYOUTS).map(([name, adapterOf]) => [
      `a ${name} storage`,
      (t, options) => open(t, { ...options, storage: adapterOf(new Store()) }),
    ]),
  ),
  'the core entry': (t, options) => open(t, options, Core),
  'a lazy handle': (t, options) => closed(t, Snowglobe.lazy({ ...options, storage: new MemoryStorage() })),
  'a follower': async (t, options) => {
    const { open } = sharedDirectory(t);
    await open({ template: undefined, ...options });
    return open({ template: undefined, ...options });
  },
  'Snowglobe.connect()': async (t, options) => closed(t, await Snowglobe.connect(portOf(t, await open(t, options)))),
  'snowglobe/connect': async (t, options) => closed(t, connect(portOf(t, await open(t, options)))),
  'a region': async (t, { template, ...options }) => {
    const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { ...options, storage: new MemoryStorage() });
    const db = closed(t, regions).get('us-east-1');
    if (template) await db.createFrom(template);
    return db;
  },
};

for (const [name, handleOf] of Object.entries(HANDLES)) {
  for (const encryptionKey of [KEY, undefined]) {
    test(`${name}, ${encryptionKey ? 'encrypted' : 'plain'}: its snapshots, and those of its forks`, async (t) => {
      const db = await handleOf(t, { template: ID_TABLE, encryptionKey });
      await putSecret(db);
      for (const [options, key] of [
        [undefined, encryptionKey],
        [{ plaintext: true }, undefined],
        [{ encryptionKey: [OTHER, NEXT] }, OTHER],
      ]) {
        await assertSnapshot(await db.snapshot(options), key);
        if (db.snapshotStream) await assertSnapshot(await bytesOf(db.snapshotStream(options)), key);
      }
      const erased = Buffer.from(OTHER);
      const taking = db.snapshot({ encryptionKey: erased });
      erased.fill(0);
      await assertSnapshot(await taking, OTHER);
      if (db.fork === undefined) return;
      await using fork = await db.fork();
      await assertSecret(fork);
      if (encryptionKey && name === 'Snowglobe.connect()') {
        await assert.rejects(fork.snapshot(), { name: 'TypeError', message: /key is in another thread.*encryptionKey/ });
        await assertSnapshot(await fork.snapshot({ encryptionKey }), encryptionKey);
      } else await assertSnapshot(await fork.snapshot(), encryptionKey);
    });
  }

  test(`${name}: a database that has never had a table has forks, but no snapshot`, async (t) => {
    const db = await handleOf(t, { encryptionKey: KEY });
    const error = { message: /has never had a table.*name and storage/ };
    await assert.rejects(db.snapshot(), error);
    await assert.rejects(db.snapshot({ plaintext: true }), error);
    if (db.snapshotStream) await assert.rejects(bytesOf(db.snapshotStream()), error);
    await (await db.fork?.())?.close();
    await db.createTable(ID_TABLE);
    await db.deleteTable({ TableName: ID_TABLE.TableName });
    await using restored = await Snowglobe.restore(await db.snapshot(), { storage: 'memory', encryptionKey: KEY });
    assert.deepEqual((await restored.listTables({})).TableNames, []);
  });

  // The key cannot change while a directory has followers.
  if (name !== 'a follower')
    test(`${name}: a snapshot has the key after a rotation`, async (t) => {
      const db = await handleOf(t, { template: ID_TABLE, encryptionKey: KEY });
      await putSecret(db);
      await db.changeKey(NEXT);
      await assertSnapshot(await db.snapshot(), NEXT);
      if (name.includes('connect')) return;
      await using fork = await db.fork();
      await assertSnapshot(await fork.snapshot(), NEXT);
    });
}

test('the application may erase its key after the opening', async (t) => {
  const encryptionKey = Buffer.from(KEY);
  const db = await open(t, { template: ID_TABLE, encryptionKey });
  encryptionKey.fill(0);
  await putSecret(db);
  await assertSnapshot(await db.snapshot(), KEY);
});

test('an empty database has a snapshot if it is in memory, or has a version', async (t) => {
  for (const options of [{ storage: 'memory' }, { version: 2 }]) {
    await using restored = await Snowglobe.restore(await (await open(t, options)).snapshot(), { storage: 'memory' });
    assert.equal(await restored.version(), options.version ?? 0);
  }
});

test('a view of the past has encrypted snapshots, also in a follower', async (t) => {
  const directory = sharedDirectory(t);
  const options = { template: ID_TABLE, encryptionKey: KEY, history: 1, clock: 'virtual' };
  const [owner, follower] = [await directory.open(options), await directory.open(options)];
  await putSecret(owner);
  await owner.cluster.advance(5_000);
  for (const db of [owner, follower]) {
    await using past = await db.at(owner.cluster.describe().now - 1_000);
    await assertSnapshot(await past.snapshot(), KEY);
  }
});

test('a restore takes any listed key, and encrypts with the first', async (t) => {
  const db = await open(t, { template: ID_TABLE, encryptionKey: KEY });
  await putSecret(db);
  const snapshots = [await db.snapshot(), await db.snapshot({ plaintext: true })];
  const { parent } = sharedDirectory(t);
  for (const [at, snapshot] of snapshots.entries()) {
    const directory = join(parent, `${at}`);
    const adapters = Object.values(LAYOUTS).map((adapterOf) => adapterOf(new Store()));
    for (const storage of ['memory', { directory }, { directory: `${directory}-followed`, followers: true }, ...adapters]) {
      const restored = await Snowglobe.restore(snapshot, { storage, encryptionKey: [NEXT, OTHER, KEY] });
      await assertSnapshot(await restored.snapshot().finally(() => restored.close()), NEXT);
      if (storage === 'memory') continue;
      await using reader = await Snowglobe.open({
        storage: storage.followers ? { directory: storage.directory } : storage,
        encryptionKey: NEXT,
        readOnly: true,
      });
      await assertSnapshot(await reader.snapshot(), NEXT);
    }
  }
});

test('a key that is not extractable encrypts a snapshot only if it is passed', async (t) => {
  const importKey = (bytes, extractable) =>
    crypto.subtle.importKey('raw', bytes, 'AES-GCM', extractable, ['encrypt', 'decrypt']);
  const encryptionKey = await importKey(KEY, false);
  for (const name of ['a locked storage', 'a shared storage', 'a follower', 'snowglobe/connect']) {
    const db = await HANDLES[name](t, { template: ID_TABLE, encryptionKey });
    await putSecret(db);
    await assert.rejects(db.snapshot(), { name: 'TypeError', message: /not extractable.*encryptionKey.*plaintext: true/ });
    await assertSnapshot(await db.snapshot({ plaintext: true }), undefined);
    await assertSnapshot(await db.snapshot({ encryptionKey }), KEY);
  }
  const db = await open(t, { template: ID_TABLE, encryptionKey: await importKey(KEY, true) });
  await putSecret(db);
  await assertSnapshot(await db.snapshot(), encryptionKey);
});

test('invalid options are rejected, and no message shows a key', async (t) => {
  const db = await open(t, { template: ID_TABLE, encryptionKey: KEY });
  for (const options of [
    'a secret',
    KEY,
    null,
    { key: KEY },
    { plaintext: 'no' },
    { plaintext: true, encryptionKey: KEY },
    { encryptionKey: 'a secret' },
    { encryptionKey: null },
  ]) {
    const isSafe = (error) => error instanceof TypeError && !/secret|1, ?1/.test(error.message);
    await assert.rejects(db.snapshot(options), isSafe);
    await assert.rejects(bytesOf(db.snapshotStream(options)), isSafe);
  }
});

for (const encryptionKey of [KEY, undefined]) {
  test(`${encryptionKey ? 'encrypted' : 'plain'}: a connection that is served again knows whether its forks need a key`, async (t) => {
    const db = await HANDLES['Snowglobe.connect()'](t, { template: ID_TABLE, encryptionKey });
    await putSecret(db);
    for (const served of [db, closed(t, await db.fork())]) {
      await using relayed = await Snowglobe.connect(portOf(t, served));
      await using fork = await relayed.fork();
      if (encryptionKey) await assert.rejects(fork.snapshot(), { name: 'TypeError', message: /key is in another thread/ });
      else await assertSnapshot(await fork.snapshot(), undefined);
      if (served === db) await assertSnapshot(await relayed.snapshot(), encryptionKey);
    }
  });
}
