// Large values of `snowglobe/kv` beside the previous release, which accepts none but must never misread one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { largeSamples, readAll, setAll } from '../js/kv/large-samples.mjs';
import { assertSame, temporaryDirectory } from '../js/kv/support.mjs';
import { Store } from '../js/shared/store.mjs';
import { entryOf, importRelease, open } from './releases.mjs';

const importKv = (release) => import(pathToFileURL(entryOf(release, 'kv')).href);
const [old, current] = [await importKv('old'), await importKv('new')];
const template = { ...current.kvTable, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
const samples = largeSamples();
/** The forms with the attribute `snowglobeBytes`. */
const UNKNOWN = ['large/controls', 'large/nested'];

async function assertNeverMisread(kv) {
  for (const [key, value] of Object.entries(samples)) {
    if (!UNKNOWN.includes(key)) assertSame(await kv.get(key), value, key);
    else await assert.rejects(kv.get(key), { name: 'TypeError', message: new RegExp(`^Cannot read the key '${key}'`) });
    // Neither may replace a value that it cannot read or write.
    await assert.rejects(kv.update(key, (same) => same));
    await assert.rejects(kv.increment(key));
  }
}

test('after a rollback, old reads each value or names its key, and keeps all through a compaction and a snapshot', async (t) => {
  const options = { storage: { directory: temporaryDirectory() }, template };
  const first = await open(t, 'new', options);
  await setAll(current.openKv(first), samples);
  await current.openKv(first).set('large/bytes', samples['large/bytes']);
  await first.close();

  const rolledBack = await open(t, 'old', options);
  await assertNeverMisread(old.openKv(rolledBack));
  await old.openKv(rolledBack).set('small', 1);
  await rolledBack.compact();
  const snapshot = await rolledBack.snapshot();
  await rolledBack.close();

  await using restored = await (await importRelease('new')).Snowglobe.restore(snapshot, { storage: 'memory' });
  for (const db of [await open(t, 'new', options), restored]) assertSame(await readAll(current.openKv(db)), samples);
});

test('an old instance of a shared store follows a new one', async (t) => {
  const store = new Store();
  const [follower, writer] = [
    await open(t, 'old', { storage: store.adapter(), template }),
    await open(t, 'new', { storage: store.adapter(), template }),
  ];
  await setAll(current.openKv(writer), samples);
  await assertNeverMisread(old.openKv(follower));
  await follower.compact();
  assertSame(await readAll(current.openKv(writer)), samples);
});

test('a follower reads through a new owner, and an old owner rejects the write of a new follower', async (t) => {
  const storage = { directory: temporaryDirectory(), followers: true };
  const owner = await open(t, 'new', { storage, template });
  await setAll(current.openKv(owner), samples);
  const successor = old.openKv(await open(t, 'old', { storage, template }));
  await assertNeverMisread(successor);
  await owner.close();
  await successor.set('small', 1);

  const kv = current.openKv(await open(t, 'new', { storage, template }));
  await assert.rejects(kv.set('large/bytes', samples['large/json']), /above 400,000 bytes needs Snowglobe 0\.9/);
  assertSame(await readAll(kv), samples);
});
