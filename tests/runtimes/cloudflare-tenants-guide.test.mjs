// Tenants are listed, migrated, restored and inspected in workerd, with the packed package and the code blocks of the manual.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { cloudflareProject } from '../support/cloudflare-project.mjs';
import { startProxy } from '../support/console-proxy.mjs';
import { filesOf, page } from '../support/manual.mjs';
import { scaled } from '../support/scale.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { here, json, startWorkerd, worker } from './connect/workers.mjs';

const TENANTS = Array.from({ length: scaled(4, 200) }, (_, n) => `tenant ${n}`);
const [RESET, RESTORED, INSPECTED, ...OTHERS] = TENANTS;
const SECRETS = { DATA_KEY: randomBytes(32).toString('base64'), CONSOLE_ID: 'console', CONSOLE_SECRET: 'secret' };
const BY_FOOD = { TableName: 'Pantry', IndexName: 'ByFood' };

/** The migration has 100 items in a page, and is reset before a second one. */
const itemsOf = (place) => Array.from({ length: place === RESET ? 200 : 5 }, (_, n) => ({ place, food: `food ${n}` }));
const block = async (name, file) => filesOf(await page(name))[file];

function edit(code, from, to) {
  assert.ok(code.includes(from), `the block no longer has ${from}`);
  return code.replace(from, to);
}

/** The production class with the console's key. It gets the template of the tutorial, which the guide migrates. */
async function firstRelease() {
  const shop = await block('reference/durable-objects', 'src/console.ts');
  const imported = edit(shop, "{ orders } from './tables'", "{ template } from '../schema.ts'");
  return {
    'schema.ts': await block('guide/start', 'schema.ts'),
    'src/index.ts': edit(imported, '{ Tables: [orders] }', 'template'),
    'src/tenants.ts': await block('reference/durable-objects', 'src/tenants.ts'),
    'src/recover.ts': await block('reference/archive', 'src/recover.ts'),
  };
}

/** As the guide says, the class keeps its options, and adds those of the migration. */
async function secondRelease(first) {
  const guide = filesOf(await page('guide/schema'));
  const [, imports, options] = /(import \{ upgrade \}.*?\n).*?return \{(.*?)\}/s.exec(guide['worker/index.ts']);
  return {
    'schema.ts': guide['schema.ts'],
    'migration.ts': guide['migration.ts'],
    'src/index.ts': imports + edit(first['src/index.ts'], 'return {', `return {${options},`),
  };
}

let app;
let workerd;
let beforeMigration;

async function deploy(files) {
  await workerd?.dispose();
  await app.write(files);
  const modules = await bundleWorker(join(app.project, 'driver.mjs'), app.project);
  const resourcePersistencePath = join(app.project, 'state');
  workerd = startWorkerd(worker(modules, ['Shop'], { r2Buckets: ['ARCHIVE'], bindings: SECRETS, resourcePersistencePath }));
}

const send = (...command) => json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify(command) }));

async function assertMigrated(name, source = name) {
  const { Items } = await send('doc', name, 'scan', BY_FOOD);
  assert.deepEqual(new Set(Items), new Set(itemsOf(source).map((item) => ({ ...item, category: 'other' }))));
  assert.deepEqual((await send('db', name, 'status')).problems, []);
}

before(async () => {
  app = await cloudflareProject();
  const first = await firstRelease();
  await deploy({ ...first, 'driver.mjs': await readFile(here('../workerd/tenants-driver.mjs')) });
  for (const name of TENANTS) {
    const puts = itemsOf(name).map((Item) => ({ PutRequest: { Item } }));
    while (puts.length > 0) await send('doc', name, 'batchWrite', { RequestItems: { Pantry: puts.splice(0, 25) } });
    await send('db', name, 'flushArchive');
  }
  beforeMigration = Date.now();
  await deploy(await secondRelease(first));
});
after(async () => {
  await workerd?.dispose();
  await app.remove();
});

test(`${TENANTS.length} tenants are listed`, async () => {
  assert.deepEqual((await send('tenants')).map(({ name }) => name).sort(), TENANTS.toSorted());
});

// workerd has no jurisdictions.
test('a listed tenant is reached', async () => {
  const tenant = (await send('tenants')).find(({ name }) => name === RESTORED);
  assert.equal((await send('scanListed', tenant, { TableName: 'Pantry' })).Count, itemsOf(RESTORED).length);
});

describe('a tenant gets its index and its migration', { concurrency: true }, () => {
  test('at its next request', async () => {
    for (const name of OTHERS) await assertMigrated(name);
  });

  test('although it is reset halfway', async () => {
    // connect() may retry the interrupted read itself.
    await send('doc', RESET, 'scan', BY_FOOD).catch(({ message }) => assert.match(message, /reset by the test/));
    assert.equal(await send('migratedAtReset'), 100);
    await assertMigrated(RESET);
  });

  test('again after a restore from before the migration', async () => {
    await assertMigrated(RESTORED);
    // This distinguishes the latest state from the restored one.
    await send('doc', RESTORED, 'delete', { TableName: 'Pantry', Key: itemsOf(RESTORED)[0] });
    await send('db', RESTORED, 'flushArchive');
    await send('recover', RESTORED, 'copy', beforeMigration);
    await assertMigrated('copy', RESTORED);
  });

  test("at the console's first request", async (t) => {
    const endpoint = `${(await workerd.ready).origin}/${encodeURIComponent(INSPECTED)}`;
    const proxy = await startProxy(t, endpoint, ['--access-key', `${SECRETS.CONSOLE_ID}:${SECRETS.CONSOLE_SECRET}`]);
    const headers = {
      'x-snowglobe-token': proxy.token,
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': 'DynamoDB_20120810.Scan',
    };
    const { Items } = await json(fetch(proxy.origin, { method: 'POST', headers, body: JSON.stringify(BY_FOOD) }));
    assert.deepEqual(
      Items.map(({ category }) => category),
      itemsOf(INSPECTED).map(() => ({ S: 'other' })),
    );
  });
});
