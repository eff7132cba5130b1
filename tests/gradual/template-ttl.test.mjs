// The previous release preserves and ignores which TTLs a template has enabled, and its followers count as having the version.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedDirectory } from '../js/followers/support.mjs';
import { ProcessHost } from '../js/template/process-host.mjs';
import { expiring } from '../js/template/rules.mjs';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { open } from './releases.mjs';

function hostOf(t, followers) {
  t.mock.method(console, 'warn', () => {});
  const storage = { directory: sharedDirectory(t).directory, followers };
  const host = new ProcessHost(t, ({ release = 'new', ...options }) => open(t, release, { storage, ...options }));
  /** Whether TTL deletes an item that the handle writes. */
  const sweeps = async (handle) => {
    await handle.run((db) => put(db, 'a', { expires: host.now / 1_000 + 60 }));
    await host.pass(3_600_000, handle);
    return !(await handle.run(ids)).includes('a');
  };
  const visit = async (options) => {
    const handle = await host.open(options);
    const hasSwept = await sweeps(handle);
    await handle.run((db) => db.compact());
    await handle.close();
    return hasSwept;
  };
  return { host, sweeps, visit };
}

test('a rollback runs a paused TTL, and the return from it pauses that again', async (t) => {
  const { visit } = hostOf(t, false);
  for (const [release, template, expected] of [
    ['new', expiring(), true],
    ['old', NOTES, true],
    ['new', NOTES, false],
    ['old', undefined, true],
    ['new', undefined, false],
    ['old', expiring(), true],
    ['new', expiring(), true],
    ['new', undefined, true],
  ])
    assert.equal(await visit({ release, template }), expected, `${release} ${JSON.stringify(template)}`);
});

test('a TTL that the previous release has enabled keeps running', async (t) => {
  const { visit } = hostOf(t, false);
  await visit({ release: 'old', template: expiring() });
  assert.equal(await visit({ release: 'new', template: NOTES }), true);
});

test('a follower of the previous release counts as having the version, also for the next owner', async (t) => {
  const { host, sweeps } = hostOf(t, true);
  const release = { template: expiring(), version: 1 };
  const first = await host.open({ release: 'new', ...release });
  const [script, follower] = [await host.open({ release: 'new' }), await host.open({ release: 'old', ...release })];
  await first.close();
  assert.equal(await sweeps(follower), true);
  await follower.close();
  assert.equal(await sweeps(script), false);
  assert.equal(await sweeps(await host.open({ release: 'old', ...release })), true);
});

test("a follower's template enables a TTL through an owner of the previous release", async (t) => {
  const { host, sweeps } = hostOf(t, true);
  await host.open({ release: 'old', template: NOTES });
  assert.equal(await sweeps(await host.open({ release: 'new', template: expiring() })), true);
});
