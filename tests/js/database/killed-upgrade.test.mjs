// A process is killed while it upgrades a directory. tests/runtimes/killed-upgrades.test.mjs has browsers and workerd.

import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { census, doublePrices, fill, template } from '../../support/doubled-prices.mjs';
import { CACHE_BYTES, DATA, killUpgrades } from '../../support/killed-upgrades.mjs';
import { tuningFlags } from '../../support/package.mjs';
import { scaled } from '../../support/scale.mjs';

test('an upgrade that is killed again and again converts each price once', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const options = { storage: { directory }, template, cacheBytes: CACHE_BYTES };
  let child;
  let closed;
  t.after(async () => {
    child?.kill('SIGKILL');
    await closed;
    await rm(directory, { recursive: true });
  });
  await killUpgrades(t, {
    async fill() {
      await using db = await Snowglobe.open({ ...options, version: 1 });
      // A directory buffers 4 MB.
      await fill(db, { ...DATA, bytes: scaled(16_000, DATA.bytes) });
    },
    async start(version, page) {
      const args = [JSON.stringify({ options: { ...options, version }, page })];
      child = fork(new URL('upgrading-process.mjs', import.meta.url), args, { execArgv: tuningFlags });
      closed = once(child, 'close');
      const [hasSegments] = await Promise.race([once(child, 'message'), closed.then(() => assert.fail('it has exited'))]);
      return hasSegments;
    },
    async kill() {
      child.kill('SIGKILL');
      assert.deepEqual(await closed, [null, 'SIGKILL']);
    },
    async census(version) {
      await using db = await Snowglobe.open({ ...options, ...(version && { version, upgrade: (db) => doublePrices(db) }) });
      return await census(db);
    },
  });
});
