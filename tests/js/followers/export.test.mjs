// `snowglobe export --data` reads one state, whatever a writer does meanwhile.
import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { cli, tuningFlags } from '../../support/package.mjs';
import { TableName } from './counters.mjs';
import { sharedDirectory } from './support.mjs';

/** Far more pages than a pipe and the command's buffers hold, so it waits for the test in the middle of its scan. */
const [ITEMS, ITEM_BYTES] = [60, 100_000];
const KEY = '07'.repeat(32);
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const text = incompressibleString(ITEM_BYTES);

async function rewrite(db, round) {
  await Promise.all(
    Array.from({ length: ITEMS }, (_, id) => db.documentClient().put({ TableName, Item: { id, round, text } })),
  );
  await db.compact();
}

/** Replaces all items and their files after the export has printed its first item. */
async function exportDuringRewrite(t, { followers = true, key, prefix = [] }) {
  const { directory, open, start } = sharedDirectory(t);
  const db = await open({ template, storage: { directory, followers }, encryptionKey: key && Buffer.from(key, 'hex') });
  await rewrite(db, 0);
  const segments = () => readdirSync(join(directory, 'entries', 'shop', 'segment'));
  const before = segments();
  const command = [...prefix, process.execPath, ...tuningFlags, cli, 'export', '--data', directory, '--table', TableName];
  const { child, exited } = start(command, { stdio: 'pipe', env: { ...process.env, SNOWGLOBE_ENCRYPTION_KEY: key } });
  const stderr = child.stderr.toArray();
  const chunks = [];
  await new Promise((resolve) => {
    child.stdout.on('data', (chunk) => chunks.push(chunk) === 1 && resolve(child.stdout.pause())).on('end', resolve);
  });
  await rewrite(db, 1);
  assert.deepEqual(
    before.filter((name) => segments().includes(name)),
    [],
  );
  await new Promise((resolve) => (child.stdout.readableEnded ? resolve() : child.stdout.on('end', resolve).resume()));
  const lines = Buffer.concat(chunks).toString().split('\n').slice(0, -1);
  return { code: await exited, stderr: (await stderr).join(''), rounds: lines.map((line) => JSON.parse(line).round) };
}

describe('an export beside a writer that replaces all files', () => {
  for (const [name, options] of Object.entries({
    'with followers': {},
    'without followers, and encrypted': { followers: false, key: KEY },
  })) {
    test(`reads one state ${name}`, async (t) => {
      assert.deepEqual(await exportDuringRewrite(t, options), { code: 0, stderr: '', rounds: new Array(ITEMS).fill(0) });
    });
  }

  const skip = process.platform === 'win32' && 'not applicable: Windows has no limit of open files';
  test('fails instead of mixing states if it cannot keep the files open', { skip }, async (t) => {
    const { code, stderr, rounds } = await exportDuringRewrite(t, { prefix: ['sh', '-c', 'ulimit -n 100 && exec "$@"', 'sh'] });
    assert.deepEqual([code, [...new Set(rounds)]], [1, [0]]);
    assert.match(stderr, /a writer has replaced the state .* \(ulimit -n\)/);
  });
});
