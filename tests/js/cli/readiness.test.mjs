// GET /ready of `snowglobe serve`.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startServer } from '../../support/server.mjs';
import { until } from '../../support/storage.mjs';

test('a server is not ready once any of its databases has lost its directory', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const server = await startServer('--data', data, '--separate-databases', '--read-timeout-ms', '600000');
  t.after(() => server.stop().then(() => rm(data, { recursive: true })));
  const status = async (path, init = { method: 'HEAD' }) => (await fetch(new URL(path, server.endpoint), init)).status;
  assert.equal(await status('/metrics', { headers: { authorization: `Basic ${btoa('tenant:any')}` } }), 200);
  assert.equal(await status('/ready'), 200);
  await rm(join(data, 'databases'), { recursive: true });
  await until(async () => (await status('/ready')) === 503);
  assert.equal(await status('/'), 200);
});

test('a HEAD request gets the length of the GET response, or none', async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const lengthOf = async (path, method) =>
    (await fetch(new URL(path, server.endpoint), { method })).headers.get('content-length');
  assert.equal(await lengthOf('/ready', 'HEAD'), await lengthOf('/ready', 'GET'));
  assert.equal(await lengthOf('/', 'HEAD'), null);
});
