// The socket gives nothing to a local user who cannot write the directory.
import assert from 'node:assert/strict';
import { chmodSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { publicTmpdir } from '../../support/other-user.mjs';
import { add } from './counters.mjs';
import { sharedDirectory } from './support.mjs';

const skip =
  (process.platform !== 'linux' || process.getuid() !== 0) && 'not applicable: changing the user needs root on Linux';

function outsiderOf({ parent, directory, start }) {
  for (const path of [parent, directory, join(directory, 'LOCK')]) chmodSync(path, 0o755);
  return start([process.execPath, join(import.meta.dirname, 'outsider.mjs'), directory]);
}

describe('another user', { skip, concurrency: true }, () => {
  test('cannot follow, close the database, or hold more than 128 connections', async (t) => {
    const shared = sharedDirectory(t, publicTmpdir());
    const owner = await shared.open();
    const outsider = outsiderOf(shared);
    assert.equal(await outsider.send('open'), 'denied');
    assert.ok((await outsider.send('crowd')) <= 128);
    assert.deepEqual(await outsider.send('received'), ['challenge']);
    assert.deepEqual([await add(owner), await add(await shared.open())], [1, 2]);
  });

  test('cannot pose as a dead owner, or prevent its replacement', async (t) => {
    const shared = sharedDirectory(t, publicTmpdir());
    const owner = shared.peer();
    await owner.send('add');
    await owner.kill();
    const outsider = outsiderOf(shared);
    await outsider.send('listen');
    assert.equal(await add(await shared.open()), 2);
    assert.deepEqual(await outsider.send('received'), ['created']);
    assert.deepEqual(readdirSync(shared.directory), ['LOCK', 'entries', 'entries.tmp']);
  });
});
