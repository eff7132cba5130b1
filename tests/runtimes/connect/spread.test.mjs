// Spread databases through connect() in workerd. `SEEDS=20` runs more random requests and transfers. With `FIRST_SEED`, the seeds
// start there, and are the only tests.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test as seededTest } from 'node:test';
import { promisify } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { cli, tuningFlags } from '../../support/package.mjs';
import { scaled } from '../../support/scale.mjs';
import { serveDatabase } from '../../support/server.mjs';
import { requiresCoverage, test } from '../application/seeds.mjs';
import { keyed, posts } from './tables.mjs';
import { bundle, here, json, nodeTest, report, startWorkerd, worker } from './workers.mjs';

const SEEDS = Number(process.env.SEEDS ?? 1);
const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const COUNTS = {
  // In a short sequence of another seed, too few requests could succeed.
  REQUESTS: requiresCoverage ? scaled(300, 900) : 900,
  TRANSFERS: scaled(30, 120),
  BANK_SHARDS: scaled(6, 16),
};

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('spread-worker.mjs')], plugins: [nodeTest] });
  const options = { compatibilityFlags: ['nodejs_compat'], bindings: COUNTS, r2Buckets: ['ARCHIVE', 'EXPORTS'] };
  workerd = startWorkerd(worker(modules, ['Single', 'Spread', 'Guarded', 'Archived'], options));
});
after(() => workerd.dispose());

const get = (path) => workerd.dispatchFetch(`http://worker/${path}`);

test('routing', (t) => report(t, get('tests/routing')));
test('a spread database pages as a single one', (t) => report(t, get('tests/pages')));
test('backups and exports on the archive', (t) => report(t, get('tests/backups')));

for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
  seededTest(`a spread database responds as a single one, seed ${seed}`, (t) => report(t, get(`tests/requests/${seed}`)));
  seededTest(`transfers during splits and resets, seed ${seed}`, (t) => report(t, get(`tests/transfers/${seed}`)));
}

test('copy moves all data into and out of a spread database, and export writes it', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-spread-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const env = { HOME: folder, TMPDIR: folder, AWS_ACCESS_KEY_ID: 'admin', AWS_SECRET_ACCESS_KEY: 'secret' };
  const run = (...args) => promisify(execFile)(process.execPath, [...tuningFlags, cli, ...args], { cwd: folder, env });

  const original = await Snowglobe.open({ storage: 'memory' });
  const Tags = [{ Key: 'team', Value: 'shop' }];
  const TimeToLiveSpecification = { Enabled: true, AttributeName: 'expires' };
  const ProvisionedThroughput = { ReadCapacityUnits: 9_000, WriteCapacityUnits: 4_000 };
  for (const table of [
    { ...posts, Tags },
    { ...keyed('Empty'), BillingMode: 'PROVISIONED', ProvisionedThroughput },
  ])
    await original.createTable(table);
  await original.updateTimeToLive({ TableName: 'Posts', TimeToLiveSpecification });
  for (let id = 0; id < scaled(240, 400); id += 1) {
    const Item = { topic: `topic ${id % 90}`, id, author: `author ${id % 30}`, votes: id % 7, text: 'x'.repeat(300) };
    await original.documentClient().put({ TableName: 'Posts', Item });
  }
  const server = await serveDatabase(original);
  t.after(() => server.stop());

  await json(get('split/shop'));
  const endpoint = new URL('database/shop', await workerd.ready).href;
  await run('copy', '*', '--from', server.endpoint, '--to', endpoint, '--access-key', 'admin:secret');
  // The shards are still splitting.
  await run('copy', '*', '--from', endpoint, '--file', 'shop.snapshot');
  const single = new URL('../single/shop', endpoint).href;
  await run('copy', '*', '--from', endpoint, '--to', single);
  await run('export', '--table', 'Posts', '--endpoint', single, '--out', 'single.json');
  await run('export', '--table', 'Posts', '--endpoint', endpoint, '--out', 'posts.json');
  assert.ok((await json(get('idle/shop'))).length > 12);

  const copy = await Snowglobe.restore(readFileSync(join(folder, 'shop.snapshot')), { storage: 'memory' });
  t.after(() => copy.close());
  const contents = async (db) => {
    const scan = async (IndexName) => (await db.documentClient().scan({ TableName: 'Posts', IndexName })).Items;
    const { TableArn } = (await db.describeTable({ TableName: 'Posts' })).Table;
    return {
      tables: (await db.listTables({})).TableNames,
      items: [await scan(), await scan('byAuthor'), await scan('byVotes')],
      tags: (await db.listTagsOfResource({ ResourceArn: TableArn })).Tags,
      ttl: (await db.describeTimeToLive({ TableName: 'Posts' })).TimeToLiveDescription,
    };
  };
  const expected = await contents(original);
  assert.deepEqual(await contents(copy), expected);
  for (const file of ['posts.json', 'single.json'])
    assert.deepEqual(JSON.parse(readFileSync(join(folder, file), 'utf8')), expected.items[0]);

  env.AWS_SECRET_ACCESS_KEY = 'wrong';
  await assert.rejects(run('export', '--table', 'Posts', '--endpoint', endpoint), /signature/);
});
