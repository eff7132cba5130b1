// A rollback leaves no close record behind that the next release would take for a copied backup.

import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { open } from './releases.mjs';

function newDirectory(t) {
  const parent = mkdtempSync(join(tmpdir(), 'snowglobe-gradual-'));
  t.after(() => rmSync(parent, { recursive: true, force: true }));
  return join(parent, 'data');
}

async function use(t, release, options, work) {
  const db = await open(t, release, options);
  return work(db).finally(() => db.close());
}

for (const encryptionKey of [undefined, new Uint8Array(32)]) {
  test(`a rollback and the return from it raise no alarm${encryptionKey ? ', with a key' : ''}`, async (t) => {
    const directory = newDirectory(t);
    const options = { storage: { directory }, template: NOTES, encryptionKey };
    const written = [];
    for (const release of ['old', 'new', 'old', 'new', 'new', 'old', 'new']) {
      await use(t, release, options, async (db) => {
        await put(db, `${written.push(`${written.length}`) - 1}`);
        if (written.length % 3 === 0) await db.compact();
      });
      for (const reader of ['old', 'new'])
        assert.deepEqual(await use(t, reader, { storage: { directory }, encryptionKey, readOnly: true }, ids), written);
    }
    assert.ok(existsSync(join(directory, 'JOURNAL.new')));
  });
}

test('followers of both releases take over from each other', async (t) => {
  const options = { storage: { directory: newDirectory(t), followers: true }, template: NOTES };
  let owner = await open(t, 'new', options);
  for (const [at, release] of ['old', 'new', 'old', 'new'].entries()) {
    const follower = await open(t, release, options);
    await owner.close();
    await put(follower, `${at}`);
    owner = follower;
  }
  await owner.close();
  assert.deepEqual(await use(t, 'new', options, ids), [...'0123']);
});

test('a backup is detected among the files of the previous release', async (t) => {
  const [directory, backup] = [newDirectory(t), newDirectory(t)];
  const options = { storage: { directory }, template: NOTES };
  await use(t, 'new', options, (db) => put(db, 'good'));
  cpSync(directory, backup, { recursive: true });
  await use(t, 'old', options, (db) => put(db, 'bad'));
  cpSync(backup, directory, { recursive: true });
  await assert.rejects(open(t, 'new', options), { reason: 'damaged', message: /JOURNAL\.new/ });
});
