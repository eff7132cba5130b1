// The recipes of docs/guide/schema.md, from its own text. tests/runtimes/cloudflare-schema-guide.test.mjs has those for Durable Objects.

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { transform } from 'esbuild';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { defineTable } from 'snowglobe/schema';
import { syncTable } from 'snowglobe/sync/server';
import { filesOf, page } from '../../support/manual.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { runFresh } from '../../support/warm-process.mjs';
import { openClient, startSite, TASKS } from '../sync/support.mjs';

const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2030, 0);
const PANTRY = { TableName: 'Pantry' };
const EGGS = { place: 'fridge', food: 'eggs', quantity: 6 };

const tutorial = filesOf(await page('guide/start'));
const reference = filesOf(await page('reference/formats'));
const files = {
  ...filesOf(await page('guide/schema')),
  'ttl.ts': reference['ttl.ts'],
  'pantry.ts': tutorial['pantry.ts'],
  'first.ts': tutorial['schema.ts'],
};

// Within the checkout, so that `snowglobe` resolves.
const root = await mkdtemp(fileURLToPath(new URL('../.examples-', import.meta.url)));
after(() => rm(root, { recursive: true, force: true }));

/** Compiles the blocks into a new folder. */
async function project(changes) {
  const folder = await mkdtemp(join(root, 'app-'));
  for (const [name, source] of Object.entries({ ...files, ...changes })) {
    if (name.startsWith('worker/')) continue;
    const { code } = await transform(source.replaceAll(".ts'", ".mjs'"), { loader: 'ts' });
    await writeFile(join(folder, name.replace(/ts$/, 'mjs')), code);
  }
  return folder;
}

const app = await project();
const load = (name) => import(pathToFileURL(join(app, `${name}.mjs`)));
const firstRelease = { template: (await load('first')).template };
const { duringRollback, afterRollback } = await load('releases');
const { add } = await load('pantry');
const { disableTtl } = await load('ttl');
const { deleteOldDefinitions } = await load('removal');

/** Returns a function that opens one database with a release, at an hour of its life, runs `work`, and closes it. */
function newDatabase() {
  const storage = new MemoryStorage();
  return async ({ hour = 0, ...release }, work) => {
    const db = await Snowglobe.open({ storage, clock: { virtual: START_MS + hour * HOUR_MS }, ...release });
    try {
      return await work?.(db.documentClient(), db);
    } finally {
      await db.close();
    }
  };
}

/** The release with an upgrade that throws after its last step. */
const failing = (release) => ({
  ...release,
  upgrade: (db, from) => release.upgrade(db, from).then(() => Promise.reject(new Error('a defect'))),
});

test('the rename keeps a newer value, and skips a migrated item', async (t) => {
  const recipe = /use the condition `(.+)`\s+and the update `(.+)`/;
  const [, ConditionExpression, UpdateExpression] = recipe.exec(await page('guide/schema'));
  const db = await Snowglobe.open({ storage: 'memory', template: ID_TABLE });
  t.after(() => db.close());
  const doc = db.documentClient();
  const { TableName } = ID_TABLE;
  async function rename(attributes) {
    await doc.put({ TableName, Item: { id: 1, ...attributes } });
    const request = { TableName, Key: { id: 1 }, ConditionExpression, UpdateExpression, ReturnValues: 'ALL_NEW' };
    return (await doc.update(request)).Attributes;
  }
  assert.deepEqual(await rename({ quantity: 6 }), { id: 1, amount: 6 });
  assert.deepEqual(await rename({ quantity: 6, amount: 5 }), { id: 1, amount: 5 });
  await assert.rejects(rename({ amount: 5 }), { name: 'ConditionalCheckFailedException' });
});

test('a rollback keeps and migrates the writes of every phase', async () => {
  const [migrated, failed, idle, created, skipping] = Array.from({ length: 5 }, newDatabase);
  for (const run of [migrated, failed, idle, skipping]) await run(firstRelease, (doc) => add(doc, 'fridge', 'eggs', 6));
  await migrated(duringRollback, (doc) => doc.put({ ...PANTRY, Item: { ...EGGS, category: 'dairy' } }));
  await assert.rejects(failed(failing(duringRollback)), /a defect/);
  for (const run of [migrated, failed, idle, created]) {
    await run(duringRollback, (doc) => Promise.all([add(doc, 'fridge', 'eggs'), add(doc, 'fridge', 'milk')]));
  }
  const list = async (doc) => (await doc.scan(PANTRY)).Items.map((item) => `${item.quantity} ${item.food}: ${item.category}`);
  assert.deepEqual(await migrated(afterRollback, list), ['7 eggs: dairy', '1 milk: other']);
  for (const run of [failed, idle]) assert.deepEqual(await run(afterRollback, list), ['7 eggs: other', '1 milk: other']);
  assert.deepEqual(await created(afterRollback, list), ['1 eggs: other', '1 milk: other']);
  assert.deepEqual(await skipping(afterRollback, list), ['6 eggs: other']);
});

test('the removal completes after a failure, and never deletes the redefined table', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const template = [...firstRelease.template, defineTable('Recipes', { key: ['id'] })];
  const release = { template, version: 2, upgrade: deleteOldDefinitions };
  const [current, failed, skipping, created] = Array.from({ length: 4 }, newDatabase);
  for (const run of [current, failed]) await run(duringRollback);
  await skipping(firstRelease);
  await assert.rejects(failed(failing(release)), /a defect/);
  for (const run of [current, failed, skipping, created]) {
    await run(release, (doc) => doc.put({ TableName: 'Recipes', Item: { id: 'soup' } }));
    await run({ ...release, version: 3 }, async (doc, db) => {
      assert.deepEqual((await doc.scan({ TableName: 'Recipes' })).Items, [{ id: 'soup' }]);
      assert.equal((await db.describeTable(PANTRY)).Table.GlobalSecondaryIndexes, undefined);
    });
  }
});

const withTtl = (ttl) => defineTable('Pantry', { key: ['place', 'food'], ttl });
const ttlOf = async (_, db) => (await db.describeTimeToLive(PANTRY)).TimeToLiveDescription.AttributeName;

for (const ttl of [undefined, 'expiresAt']) {
  test(`TTL is ${ttl ? 'changed' : 'removed'} in every database, without a loss`, async (t) => {
    t.mock.method(console, 'warn', () => {});
    const release = { template: withTtl(ttl), version: 2, upgrade: (db) => disableTtl(db, 'Pantry', 'expires'), hour: 2 };
    const Item = { ...EGGS, expires: (START_MS + HOUR_MS) / 1000 };
    const put = (doc) => doc.put({ ...PANTRY, Item });
    const [current, failed, recent, skipping, created] = Array.from({ length: 5 }, newDatabase);
    for (const run of [current, failed, recent]) await run({ template: withTtl('expires'), version: 1 }, put);
    await skipping(firstRelease, put);
    await created(release, put);
    await assert.rejects(failed(failing(release)), /a defect/);
    await assert.rejects(recent({ ...release, hour: 0 }), /modified multiple times/);

    for (const run of [current, failed, recent]) {
      assert.equal(await run(release, ttlOf), undefined);
      assert.equal(await run({ ...release, hour: 3 }, ttlOf), ttl);
    }
    for (const run of [skipping, created]) assert.equal(await run(release, ttlOf), ttl);
    for (const run of [current, failed, recent, skipping, created]) {
      await run({ ...release, version: 3, hour: 4 }, async (doc, db) => {
        db.cluster.advance(60_000);
        assert.deepEqual([await ttlOf(doc, db), (await doc.scan(PANTRY)).Items], [ttl, [Item]]);
      });
    }
  });
}

/** Runs the guide's test with a further step, and returns its results. Its snapshots have a table that the template has lost. */
async function runMigrationTest(step = '', test = files['migration.test.ts']) {
  const cwd = await project({
    'migration.ts': files['migration.ts'].replace(/\}\n$/, `${step}\n}`),
    'migration.test.ts': test,
  });
  await mkdir(join(cwd, 'snapshots'));
  const save = async (_, db) => writeFile(join(cwd, 'snapshots', `${await db.version()}`), await db.snapshot());
  const run = newDatabase();
  await run({ template: [withTtl(), defineTable('Notes', { key: ['id'] })] }, (doc) => doc.put({ ...PANTRY, Item: EGGS }));
  for (const release of [firstRelease, duringRollback]) await run(release, save);
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { stdout } = await runFresh('--test-reporter=tap', ['migration.test.mjs'], { cwd, env });
  return stdout.match(/^(not )?ok .*/gm);
}

test('the test of migrations passes', async () => {
  assert.deepEqual(await runMigrationTest(), [
    'ok 1 - a new database opens',
    'ok 2 - version 0 is upgraded',
    'ok 3 - version 1 is upgraded',
  ]);
});

test('the test of migrations finds a step that needs a removed table', async () => {
  assert.deepEqual(await runMigrationTest("await db.scan({ TableName: 'Notes' })"), [
    'not ok 1 - a new database opens',
    'ok 2 - version 0 is upgraded',
    'ok 3 - version 1 is upgraded',
  ]);
});

test('with a second call of upgrade, it finds a step that is not idempotent', async () => {
  const [, call] = /call `(await release\.upgrade.*?)` again/.exec(await page('guide/schema'));
  const repeating = files['migration.test.ts'].replace('const { Items }', `${call}\n$&`);
  const step = "if (await db.version()) await (await import('./pantry.ts')).add(db.documentClient(), 'fridge', 'eggs')";
  assert.deepEqual((await runMigrationTest(step, repeating)).slice(1), [
    'not ok 2 - version 0 is upgraded',
    'not ok 3 - version 1 is upgraded',
  ]);
});

test('a new epoch removes the items of a recreated table from replicas', async (t) => {
  const options = { storage: new MemoryStorage(), template: [TASKS, syncTable] };
  const site = await startSite(t, { db: await Snowglobe.open(options) });
  const client = await openClient(t, site);
  await client.put('deleted');
  await client.sync.now();
  await client.put('pending');
  await site.close();

  const db = await Snowglobe.open({ ...options, version: 1, upgrade: (db) => db.deleteTable({ TableName: TASKS.TableName }) });
  client.network.site = await startSite(t, { db, epoch: 'recreated' });
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['pending']);
});
