// The differential test in tests/oracle, with Snowglobe itself as the endpoint.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { TABLES } from '../../oracle/requests/tables.mjs';
import { tuningFlags } from '../../support/package.mjs';
import { scaled } from '../../support/scale.mjs';

const REQUESTS = scaled(60, 200);
const runner = fileURLToPath(new URL('../../oracle/run.mjs', import.meta.url));
const oracle = (...args) => promisify(execFile)(process.execPath, [...tuningFlags, runner, ...args]).catch((error) => error);

/** Serves a new database on loopback. `alter` changes the response bodies. */
async function serve(t, alter = (body) => body) {
  const db = await Snowglobe.open();
  const server = createServer(async (request, response) => {
    const { method, headers } = request;
    const result = await db.fetch(new Request('http://localhost/', { method, headers, body: await text(request) }));
    response.writeHead(result.status).end(alter(await result.text()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => Promise.all([db.close(), once(server.close(), 'close')]));
  return { db, args: ['--endpoint', `http://127.0.0.1:${server.address().port}`, '--requests', `${REQUESTS}`] };
}

test('there is no default endpoint', async () => {
  const { code, stderr } = await oracle();
  assert.equal(code, 1);
  assert.match(stderr, /--endpoint URL is required/);
});

test('an identical implementation has no differences, and is left without tables', async (t) => {
  const { db, args } = await serve(t);
  const { code, stdout } = await oracle(...args);
  assert.equal(code, undefined, stdout);
  assert.match(stdout, new RegExp(`identical responses: ${REQUESTS}\n`));
  assert.deepEqual((await db.listTables({})).TableNames, []);
});

test('a wrong response fails the run', async (t) => {
  const { args } = await serve(t, (body) => body.replace('"ScannedCount":', '"ScannedCount":7e3,"Other":'));
  const { code, stdout } = await oracle(...args);
  assert.equal(code, 1);
  assert.match(stdout, /unexplained: [1-9]/);
});

test('an endpoint with tables is rejected, and keeps them', async (t) => {
  const { db, args } = await serve(t);
  await db.createTable(TABLES[0]);
  assert.match((await oracle(...args)).stderr, /The endpoint has tables: Simple/);
  assert.deepEqual((await db.listTables({})).TableNames, ['Simple']);
});
