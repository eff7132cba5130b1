// The commands on a database with a version, and `serve --template` where the template has changed.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { startServer } from '../../support/server.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { expiring } from '../template/rules.mjs';

const HOUR_MS = 3_600_000;

async function visit(directory, options, work = ids) {
  const db = await Snowglobe.open({ storage: { directory }, ...options });
  return work(db).finally(() => db.close());
}

/** The clock of the opening is behind, so the item has expired for the commands. */
const addExpired = (directory, options) =>
  visit(directory, { clock: { virtual: Date.now() - HOUR_MS }, ...options }, (db) =>
    put(db, 'expired', { expires: Math.floor(Date.now() / 1_000) - 60 }),
  );

/** Returns its log, and the items that a scan finds. An opening deletes expired items before its first request. */
async function serve(directory, ...flags) {
  const server = await startServer('--data', directory, ...flags);
  const headers = {
    'x-amz-target': 'DynamoDB_20120810.Scan',
    authorization: 'AWS4-HMAC-SHA256 Credential=a/20270101/local-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
    'x-amz-date': '20270101T000000Z',
    'content-type': 'application/x-amz-json-1.0',
  };
  const scan = async () => (await fetch(server.endpoint, { method: 'POST', headers, body: '{"TableName":"Notes"}' })).json();
  const { Count } = await scan()
    .then(scan)
    .finally(() => server.stop());
  return { Count, log: server.complaints() };
}

test('an import leaves the expired items to the upgrade that prolongs them', async (t) => {
  const { directory, parent } = sharedDirectory(t);
  await addExpired(directory, { template: expiring(), version: 1 });
  writeFileSync(join(parent, 'notes.csv'), 'id\nimported\n');
  for (const args of [['import', join(parent, 'notes.csv'), '--table', 'Notes'], ['status']]) {
    const { code, stderr, stdout } = await runWarmCommand([...args, '--data', directory], { env: process.env });
    assert.equal(code, 0, stdout + stderr);
  }
  let found;
  await visit(directory, { template: expiring(), version: 2, upgrade: async (db) => (found = await ids(db)) });
  assert.deepEqual(found, ['expired', 'imported']);
});

test('serve runs the TTL of a database with a version only with --run-ttl', async (t) => {
  const { directory } = sharedDirectory(t);
  await addExpired(directory, { template: expiring(), version: 3 });
  const paused = await serve(directory);
  assert.equal(paused.Count, 1);
  assert.match(paused.log, /has version 3, so TTL deletes nothing without --run-ttl/);
  assert.deepEqual(await serve(directory, '--run-ttl'), { Count: 0, log: '' });
  assert.equal(await visit(directory, {}, (db) => db.version()), 3);
});

test("serve --run-ttl with an earlier release's template does not end the application's pause", async (t) => {
  t.mock.method(console, 'warn', () => {});
  const { directory, parent } = sharedDirectory(t);
  await visit(directory, { template: expiring(), version: 1 });
  await addExpired(directory, { template: NOTES, version: 2 });
  writeFileSync(join(parent, 'template.json'), JSON.stringify(expiring()));
  assert.equal((await serve(directory, '--run-ttl', '--template', join(parent, 'template.json'))).Count, 1);
  assert.deepEqual(await visit(directory, { version: 2 }), ['expired']);
});

test('serve pauses the TTL that has left its --template, and resumes it', async (t) => {
  const { directory, parent } = sharedDirectory(t);
  const serveWith = (template) => {
    writeFileSync(join(parent, 'template.json'), JSON.stringify(template));
    return serve(directory, '--template', join(parent, 'template.json'));
  };
  await serveWith(expiring());
  await addExpired(directory, {});
  assert.equal((await serveWith(NOTES)).Count, 1);
  assert.equal((await serve(directory)).Count, 1);
  assert.deepEqual(await serveWith(expiring()), { Count: 0, log: '' });
  await assert.rejects(serveWith({ ...NOTES, DeletionProtection: true }), /unknown or malformed field DeletionProtection/);
});
