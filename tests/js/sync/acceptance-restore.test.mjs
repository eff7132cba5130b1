// Replicas of a server that is restored from its archive.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { syncTable } from 'snowglobe/sync/server';
import { newDirectory } from '../archive/restore-support.mjs';
import { loseResponse, openClient, startSite, TASKS, task } from './support.mjs';

/** `backUp()` resolves to a function that starts a site on a restore of that moment. */
async function startArchived(t, options) {
  const archive = { storage: newDirectory() };
  const db = await Snowglobe.open({ name: 'tasks', storage: newDirectory(), archive, template: [TASKS, syncTable] });
  const site = await startSite(t, { db, ...options });
  async function backUp() {
    await site.drained();
    await db.flushArchive();
    const storage = newDirectory();
    cpSync(archive.storage.directory, storage.directory, { recursive: true });
    return async (options) =>
      startSite(t, {
        db: await Snowglobe.restore({ archive: { storage }, from: 'tasks' }, { storage: newDirectory() }),
        ...options,
      });
  }
  return { site, backUp };
}

for (const epoch of [undefined, 'restored']) {
  test(`${epoch ? 'with' : 'without'} a new epoch, replicas reload and their pending writes apply once`, async (t) => {
    const { site, backUp } = await startArchived(t);
    const [ada, bob] = await Promise.all(['ada', 'bob'].map((user) => openClient(t, site, { user, isLoaded: true })));
    await ada.add('counter', 1);
    await ada.sync.now();
    // The backup has the first of Bob's unconfirmed writes, but not the second.
    bob.network.intercept = loseResponse;
    await bob.add('counter', 10);
    await assert.rejects(bob.sync.now(), /offline/);
    const restore = await backUp();
    await bob.add('counter', 100);
    await assert.rejects(bob.sync.now(), /offline/);
    await ada.put('lost');
    await ada.sync.now();
    await ada.add('counter', 1000);

    const restored = await restore({ epoch });
    assert.deepEqual(await restored.items(), [task('counter', { n: 11 })]);
    // The new history overtakes Ada's cursor.
    for (let n = 1; n <= 10; n += 1) {
      await restored.add('direct');
      await restored.drained();
    }
    for (const client of [ada, bob, ada]) {
      Object.assign(client.network, { site: restored, intercept: undefined });
      await client.sync.now();
      assert.deepEqual([await client.sync.pending(), await client.sync.rejected()], [[], []]);
    }
    for (const side of [restored, ada, bob]) {
      assert.deepEqual(await side.items(), [task('counter', { n: 1111 }), task('direct', { n: 10 })]);
    }
  });
}

for (const [server, options] of [
  ['a Snowglobe database', {}],
  ['a client of AWS with a new epoch', { hasStream: false, epoch: 'restored' }],
]) {
  test(`${server} delivers a direct write that the backup has, but its log lacks`, async (t) => {
    const { site, backUp } = await startArchived(t);
    const client = await openClient(t, site);
    await client.sync.now();
    site.db.streams.close();
    await site.put('unlogged');
    const restore = await backUp();

    client.network.site = await restore(options);
    await client.sync.now();
    assert.deepEqual(await client.ids(), ['unlogged']);
  });
}
