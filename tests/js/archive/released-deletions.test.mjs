// The frozen buckets of tests/released/archive-deletions.mjs.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';
import { DAY_MS, Snowglobe } from './shipping-support.mjs';

const { listArchives } = await load('database/archive/histories.js');
const { openBucket } = await load('deployments/archive/bucket.js');
const { prune } = await load('database/archive/retention.js');
const { chooseHistory, historiesOf } = await load('database/archive/histories.js');

const FIXTURE = JSON.parse(readFileSync(new URL('../../released/archive-deletions.json', import.meta.url)));

// The simulated objects have run in 2030.
Date.now = () => Date.UTC(2031, 0) + Math.floor(performance.now());
console.warn = () => {};

/** Prunes long after the deletion. Returns the oldest incarnation, those that remain, and those that were named. */
async function pruned(values) {
  const storage = new MemoryBucket(
    Object.entries(values).map(([key, text]) => [key, new Uint8Array(Buffer.from(text, 'base64'))]),
  );
  const bucket = openBucket(storage);
  const incarnations = async () => (await listArchives(bucket, 'shop')).map(({ incarnation }) => incarnation);
  const [ancestor] = await incarnations();
  let named;
  const onLeftovers = (leftovers) => (named = leftovers.map(({ incarnation }) => incarnation));
  for (const days of [-1, 0]) await prune(bucket, 'shop', { now: Date.now() + days * DAY_MS, onLeftovers });
  return { storage, bucket, ancestor, named, remaining: await incarnations() };
}

for (const [version, { directories, objects }] of Object.entries(FIXTURE)) {
  for (const [name, values] of Object.entries(directories)) {
    test(`production outlasts a rehearsal that ${version} has deleted: ${name}`, async (t) => {
      const { storage, bucket, ancestor, named, remaining } = await pruned(values);
      assert.deepEqual([remaining, named], [[ancestor], [ancestor]]);
      const directory = await temporaryDirectory(t);
      const options = { name: 'shop', storage: { directory }, archive: { storage, restoreIfEmpty: true } };
      await assert.rejects(Snowglobe.open(options), { reason: 'taken', message: new RegExp(ancestor) });
      const all = await historiesOf(bucket, 'shop');
      await chooseHistory(all[0], all, Date.now());
      const db = await Snowglobe.open(options);
      const [{ Items }, { BackupSummaries }] = [await db.scan({ TableName: ID_TABLE.TableName }), await db.listBackups({})];
      await db.close();
      assert.deepEqual([Items, BackupSummaries.length], [[{ id: { N: '1' } }], /backup|pruned/.test(name) ? 1 : 0]);
    });
  }

  for (const [name, values] of Object.entries(objects)) {
    // Nothing in the bucket tells those from a directory.
    const stays = version === '0.3.0' && name !== 'named';
    test(`the ancestor of an object that ${version} has destroyed ${stays ? 'stays' : 'expires'}: ${name}`, async () => {
      const { ancestor, named, remaining } = await pruned(values);
      assert.deepEqual([remaining, named], stays ? [[ancestor], [ancestor]] : [[], []]);
    });
  }
}
