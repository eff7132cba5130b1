// The lease of `snowglobe serve --restore-if-empty`. tests/js/archive/lease.test.mjs has its rules.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { createInArchive } from '../../support/disposable.mjs';
import { cli } from '../../support/package.mjs';
import { startServer, startSuccessor } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

const OPTIONS = { timeout: 120_000, skip: process.platform === 'win32' && 'not applicable: Windows has no SIGSTOP' };

const { TableName } = ID_TABLE;
const NO_UPLOADS = ['--archive-interval-ms', '3600000'];

async function write({ endpoint }, N) {
  const key = { TableName, Key: { id: { N } } };
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.UpdateItem' };
  assert.equal((await fetch(endpoint, { method: 'POST', headers, body: JSON.stringify(key) })).status, 200);
  return key;
}

async function siteOf(t) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const servers = [];
  t.after(() => Promise.all(servers.map((server) => server.stop('SIGKILL'))).then(() => rm(folder, { recursive: true })));
  const archive = join(folder, 'archive');
  const flags = (name) => ['--data', join(folder, name), '--archive', archive, '--restore-if-empty'];
  await createInArchive(Snowglobe, { archive: { storage: { directory: archive } }, template: ID_TABLE });
  return { folder, servers, archive, flags };
}

test('a server that has lost its lease archives its writes, and exits with 1', OPTIONS, async (t) => {
  const { folder, servers, archive, flags } = await siteOf(t);
  const old = await startServer(...flags('old'), ...NO_UPLOADS);
  servers.push(old);
  const key = await write(old, '1');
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

test('export reads the writes that an outdated directory has never uploaded', OPTIONS, async (t) => {
  const { folder, servers, flags } = await siteOf(t);
  const old = await startServer(...flags('old'), ...NO_UPLOADS);
  servers.push(old);
  await write(old, '1');
  await old.stop('SIGKILL');
  const next = await startSuccessor(...flags('next'));
  servers.push(next);
  await write(next, '2');
  await next.stop();
  await assert.rejects(
    startServer(...flags('old')).then((server) => servers.push(server)),
    /is outdated.*Move it aside/,
  );
  const items = execFileSync(process.execPath, [cli, 'export', '--table', TableName, '--data', join(folder, 'old')], {
    encoding: 'utf8',
  });
  assert.deepEqual(JSON.parse(items), { id: 1 });
});
