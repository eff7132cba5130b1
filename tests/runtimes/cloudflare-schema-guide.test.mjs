// The manual's recipes for a rollback and for a full object with a pending upgrade, from its code blocks, in workerd.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { filesOf, page } from '../support/manual.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const timeout = 300_000;

let project;
let modules;
let workerd;

before(async () => {
  // Within the checkout, so that `snowglobe` resolves.
  project = await mkdtemp(here('../../../target/schema-guide-'));
  await mkdir(join(project, 'worker'));
  const tutorial = filesOf(await page('guide/start'));
  const reference = filesOf(await page('reference/durable-objects'));
  const files = {
    ...filesOf(await page('guide/schema')),
    'worker/paged.ts': reference['worker/paged.ts'],
    'worker/full.ts': reference['worker/full.ts'],
    'first.ts': tutorial['schema.ts'],
    'pantry.ts': tutorial['pantry.ts'],
    'driver.mjs': await readFile(here('../workerd/schema-driver.mjs')),
  };
  for (const [name, code] of Object.entries(files)) await writeFile(join(project, name), code);
  modules = await bundle({ entryPoints: [join(project, 'driver.mjs')] });
});
after(async () => {
  await workerd?.dispose();
  await rm(project, { recursive: true, force: true });
});

async function deploy(release) {
  await workerd?.dispose();
  const entry = { type: 'ESModule', path: 'entry.js', contents: `export { default, ${release} as Pantry } from './driver.js'` };
  const options = { compatibilityFlags: ['experimental'], resourcePersistencePath: join(project, 'objects') };
  workerd = startWorkerd(worker([entry, ...modules], ['Pantry'], options));
}

const send = (...command) => json(workerd.dispatchFetch('http://pantry/', { method: 'POST', body: JSON.stringify(command) }));
const list = async (tenant) =>
  (await send(tenant, 'scan')).Items.map((item) => `${item.quantity} ${item.food}: ${item.category}`);
const codesOf = async (tenant) => (await send(tenant, 'status')).problems.map(({ code }) => code);

/** The backoff of a failed upgrade outlasts a deployment with the same version. */
async function untilUpgraded(tenant) {
  const isWaiting = ({ message }) => {
    assert.match(message, /log has the cause/);
    return true;
  };
  while (await list(tenant).then(() => false, isWaiting)) await sleep(100);
}

test('a rollback keeps and migrates the writes of every phase', { timeout }, async () => {
  await deploy('First');
  for (const tenant of ['migrated', 'failed', 'idle', 'skipping']) await send(tenant, 'add', 'eggs');

  await deploy('Faulty');
  assert.deepEqual(await list('migrated'), ['1 eggs: other']);
  await assert.rejects(list('failed'), /a defect/);

  await deploy('DuringRollback');
  await untilUpgraded('failed');
  for (const tenant of ['migrated', 'failed', 'idle', 'created']) {
    for (const food of ['eggs', 'milk']) await send(tenant, 'add', food);
    assert.deepEqual(await codesOf(tenant), []);
  }

  await deploy('AfterRollback');
  for (const tenant of ['migrated', 'failed', 'idle']) assert.deepEqual(await list(tenant), ['2 eggs: other', '1 milk: other']);
  assert.deepEqual(await list('created'), ['1 eggs: other', '1 milk: other']);
  assert.deepEqual(await list('skipping'), ['1 eggs: other']);
});

test('a full tenant is emptied without a version, while the others keep theirs', { timeout }, async () => {
  const ballast = (n) => ({ place: 'cellar', food: `food ${n}` });
  let count = 0;
  await deploy('First');
  const expiresAt = Math.floor(Date.now() / 1000) - 60;
  await send('jones', 'put', { Item: { place: 'fridge', food: 'eggs', quantity: 6, expiresAt } });
  await send('smith', 'add', 'milk');
  await assert.rejects(async () => {
    for (; ; count += 1)
      await send('smith', 'put', { Item: { ...ballast(count), data: randomBytes(24_000).toString('base64') } });
  }, /full/);

  await deploy('Expiring');
  await assert.rejects(send('smith', 'delete', { Key: ballast(0) }), /upgrade.*full/);

  await deploy('ExpiringWithException');
  for (let n = 0; n < count; n += 1) await send('smith', 'delete', { Key: ballast(n) });
  assert.deepEqual(await list('smith'), ['1 milk: undefined']);
  while ((await codesOf('smith')).includes('storageFull')) await sleep(100);
  assert.deepEqual(await list('jones'), ['6 eggs: other']);

  await deploy('Expiring');
  await untilUpgraded('smith');
  assert.deepEqual([await list('smith'), await codesOf('smith')], [['1 milk: other'], []]);
  assert.deepEqual(await list('jones'), ['6 eggs: other']);
});
