// Encrypted snapshots and database names beside the previous release, which writes only plain snapshots.

import assert from 'node:assert/strict';

import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { sharedDirectory } from '../js/followers/support.mjs';
import { assertSecret, assertSnapshot, bytesOf, keyOf, putSecret } from '../js/support/snapshots.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { importRelease, ORDERS, open } from './releases.mjs';

const [KEY, OTHER] = [1, 2].map(keyOf);
const OPTIONS = { template: ID_TABLE, encryptionKey: KEY };
const [old, current] = [await importRelease('old'), await importRelease('new')];

test('old rejects an encrypted snapshot as newer, and restores one in plaintext', async (t) => {
  const db = await open(t, 'new', { ...OPTIONS, storage: new current.MemoryStorage() });
  await putSecret(db);
  const storage = new old.MemoryStorage();
  const restore = (bytes) => old.Snowglobe.restore(bytes, { storage, encryptionKey: KEY });
  await assert.rejects(restore(await db.snapshot()), { name: 'SnapshotError', isNewer: true });
  assert.deepEqual(await storage.list(''), []);
  await using restored = await restore(await db.snapshot({ plaintext: true }));
  await assertSecret(restored);

  await using returned = await current.Snowglobe.restore(await restored.snapshot(), { storage: 'memory', encryptionKey: KEY });
  await assertSnapshot(await returned.snapshot(), KEY);
});

for (const [owning, following] of ORDERS) {
  test(`a follower (${following}) has snapshots and forks of its owner (${owning})`, async (t) => {
    const { open: openShared } = sharedDirectory(t);
    await putSecret(await openShared(OPTIONS, (await importRelease(owning)).Snowglobe));
    const follower = await openShared(OPTIONS, (await importRelease(following)).Snowglobe);
    await using fork = await follower.fork();
    await assertSecret(fork);
    if (following === 'old') return assertSnapshot(await follower.snapshot(), undefined);
    await assertSnapshot(await follower.snapshot(), KEY);
    await assertSnapshot(await bytesOf(follower.snapshotStream()), KEY);
    await assertSnapshot(await follower.snapshot({ encryptionKey: OTHER }), OTHER);
    await assertSnapshot(await follower.snapshot({ plaintext: true }), undefined);
  });
}

test('a connection has no key, so it fails if its owner cannot encrypt', async (t) => {
  const { connect } = await import('snowglobe/connect');
  for (const encryptionKey of [KEY, undefined]) {
    const db = await open(t, 'old', { ...OPTIONS, encryptionKey, storage: new old.MemoryStorage() });
    await putSecret(db);
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    db.serve(port1);
    await using full = await current.Snowglobe.connect(port2);
    await using light = connect(port2);
    const error = /earlier release.*Upgrade it, or pass plaintext: true/;
    for (const client of [full, light]) {
      if (encryptionKey) await assert.rejects(client.snapshot(), error);
      else await assertSnapshot(await client.snapshot(), undefined);
      await assertSnapshot(await client.snapshot({ plaintext: true }), undefined);
    }
    await assertSnapshot(await full.snapshot({ encryptionKey: OTHER }), OTHER);
    await assert.rejects(light.snapshot({ encryptionKey: OTHER }), error);
  }
});

test('the databases that old adds to a directory open, also after a rollback', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const storage = { directory: sharedDirectory(t).directory };
  const use = async (release, name, work) => {
    await using db = await open(t, release, { ...OPTIONS, storage, name });
    await work(db);
  };
  await use('new', 'shop', putSecret);
  await assert.rejects(use('new', 'Other', putSecret), /but has "shop"/);
  await use('old', 'Other', putSecret);
  for (const release of ['new', 'old', 'new']) for (const name of ['shop', 'Other']) await use(release, name, assertSecret);
});
