// `snowglobe status`.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { serveDatabase, startServer } from '../../support/server.mjs';
import { until } from '../../support/storage.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { codesOf } from './support.mjs';

const KEY = ['--access-key', 'operator:secret'];

/** Resolves with the exit code, then the output. */
async function status({ endpoint }, ...args) {
  const { code, stdout, stderr } = await runWarmCommand(['status', '--endpoint', endpoint, ...args], { env: {} });
  return `${code} ${stdout}${stderr}`;
}

test('it needs the key, and fails once the server needs action', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const server = await startServer('--data', data, ...KEY);
  t.after(() => server.stop());
  assert.match(await status(server), /^1 .*requires a valid access key/);
  assert.match(
    await status(server, ...KEY),
    /^0 State +ok\n.*\nSpace +[\d.]+ (?:bytes|.B) of .*\nMemory +[\d.]+ MB of 4\.3 GB\n/s,
  );
  assert.deepEqual(codesOf(JSON.parse((await status(server, ...KEY, '--json')).replace(/^0 /, ''))), []);
  await rm(data, { recursive: true });
  await until(async () => /^1 State +critical\n.*critical \(storageFailing\)/s.test(await status(server, ...KEY)));
});

test('fetch() serves it below any path, to signed requests only', async (t) => {
  const db = Snowglobe.lazy({ storage: 'memory', credentials: { operator: 'secret' } });
  const server = await serveDatabase(db);
  t.after(() => server.stop().then(() => db.close()));
  const tenant = { endpoint: `${server.endpoint}/acme` };
  assert.match(await status(tenant, ...KEY), /^0 State +ok/);
  assert.match(await status(tenant, '--access-key', 'operator:wrong'), /^1 .*requires a valid access key/);
  for (const method of ['GET', 'POST'])
    assert.doesNotMatch(await (await db.fetch('http://db/_snowglobe/status', { method })).text(), /shards/);
});

test('an endpoint without the route is an error, and so is a bad URL', async (t) => {
  const server = await serveDatabase({ fetch: () => new Response('Not found', { status: 404 }) });
  t.after(() => server.stop());
  assert.match(await status(server), /^1 .*reports no status/);
  assert.match(await status({ endpoint: 'nowhere' }), /^2 .*--endpoint must be a URL/);
});
