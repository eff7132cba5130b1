// The lease of `snowglobe serve --restore-if-empty`. tests/js/archive/lease.test.mjs has its rules.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { createInArchive } from '../../support/disposable.mjs';
import { startServer, startSuccessor } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

const OPTIONS = { timeout: 120_000, skip: process.platform === 'win32' && 'not applicable: Windows has no SIGSTOP' };

test('a server that has lost its lease archives its writes, and exits with 1', OPTIONS, async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const servers = [];
  t.after(() => Promise.all(servers.map((server) => server.stop('SIGKILL'))).then(() => rm(folder, { recursive: true })));
  const archive = join(folder, 'archive');
  const flags = (name) => ['--data', join(folder, name), '--archive', archive, '--restore-if-empty'];
  await createInArchive(Snowglobe, { archive: { storage: { directory: archive } }, template: ID_TABLE });

  const old = await startServer(...flags('old'), '--archive-interval-ms', '3600000');
  servers.push(old);
  const key = { TableName: ID_TABLE.TableName, Key: { id: { N: '1' } } };
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.UpdateItem' };
  assert.equal((await fetch(old.endpoint, { method: 'POST', headers, body: JSON.stringify(key) })).status, 200);
  old.process.kill('SIGSTOP');
  const next = await startSuccessor(...flags('next'));
  servers.push(next);
  old.process.kill('SIGCONT');
  assert.deepEqual(await once(old.process, 'close'), [1, null]);
  assert.match(old.complaints(), /another server has taken over the archive of the database "snowglobe"/);

  // The successor has written nothing, so the history with the write continues.
  await next.stop();
  const options = { storage: { directory: join(folder, 'last') } };
  await using db = await Snowglobe.open({ ...options, archive: { storage: { directory: archive }, restoreIfEmpty: true } });
  assert.deepEqual((await db.getItem(key)).Item, key.Key);
});
