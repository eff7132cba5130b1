// A Supabase isolate of this release leaves work unfinished when its allowance is spent. A live instance of the previous one completes it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { attribute, key } from '../support/definitions.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { NOTES, put } from '../support/life-cycle.mjs';
import { until } from '../support/storage.mjs';
import { importRelease, open, range } from './releases.mjs';

const { TableName } = NOTES;
const HOUR_MS = 3_600_000;
const ITEMS = 200;

const textOf = (id) => incompressibleString(100_000, id);
const remove = (db, id) => db.documentClient().delete({ TableName, Key: { id: `${id}` } });
const count = async (db, more) => {
  let [total, ExclusiveStartKey] = [0, undefined];
  do {
    const page = await db.scan({ TableName, Select: 'COUNT', ExclusiveStartKey, ...more });
    [total, ExclusiveStartKey] = [total + page.Count, page.LastEvaluatedKey];
  } while (ExclusiveStartKey);
  return total;
};

/** Its next step is more than a minute away. */
const isSpent = async (db, job) =>
  (await db.status()).shards[0].scheduledJobs.some(
    ({ name, dueAt }) => name === job && dueAt > Date.now() + 60_000 && dueAt < Date.now() + HOUR_MS,
  );

class MixedStore extends Store {
  instance(t, release, more) {
    const storage = Object.assign(this.adapter(), { maxValueBytes: 2 ** 20 });
    return open(t, release, { storage, template: NOTES, ...more });
  }

  async isolate(t) {
    await importRelease('new');
    globalThis.EdgeRuntime = { waitUntil: (promise) => promise };
    return this.instance(t, 'new').finally(() => delete globalThis.EdgeRuntime);
  }

  /** Stores the items, and deletes the first `deleted` of them, 21 hours ago. */
  async fill(t, items, deleted) {
    const db = await this.instance(t, 'old', { clock: () => Date.now() - 21 * HOUR_MS });
    await Promise.all(range(items).map((id) => put(db, `${id}`, { group: id % 9, text: textOf(id) })));
    await db.compact();
    await Promise.all(range(deleted).map((id) => remove(db, id)));
    await db.close();
  }

  has(text) {
    return [...this.values.values()].some((value) => Buffer.from(value.buffer, value.byteOffset, value.length).includes(text));
  }
}

test('old completes the cleanup of a spent isolate, while both write', async (t) => {
  const store = new MixedStore();
  await store.fill(t, ITEMS, 20);
  const hasDeleted = () => range(20).some((id) => store.has(textOf(id).slice(100, 130)));
  const isolate = await store.isolate(t);
  await until(() => isSpent(isolate, 'cleanup'));
  assert.ok(hasDeleted());

  const old = await store.instance(t, 'old');
  let written = 0;
  await until(async () => {
    await put([old, isolate][written % 2], `note ${written++}`);
    return !store.has('"stepsLeft"');
  });
  assert.equal(hasDeleted(), false);
  for (const db of [old, isolate]) {
    assert.equal(await count(db, { ConsistentRead: true }), ITEMS - 20 + written);
    assert.deepEqual([await db.verify(), (await db.status()).problems], [[], []]);
  }
});

test('old completes the paused backfill of a spent isolate, while both write', async (t) => {
  const store = new MixedStore();
  await store.fill(t, ITEMS, 0);
  const isolate = await store.isolate(t);
  const statusOf = async (db) => (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes.at(-1).IndexStatus;
  await isolate.updateTable({
    TableName,
    AttributeDefinitions: [attribute('group', 'N')],
    GlobalSecondaryIndexUpdates: [
      { Create: { IndexName: 'Added', KeySchema: [key('group')], Projection: { ProjectionType: 'KEYS_ONLY' } } },
    ],
  });
  await until(() => isSpent(isolate, 'maintenance'));
  await put(isolate, 'from new', { group: 1 });
  await remove(isolate, 0);
  assert.equal(await statusOf(isolate), 'CREATING');

  const old = await store.instance(t, 'old');
  await put(old, 'from old', { group: 2 });
  await until(async () => (await statusOf(old)) === 'ACTIVE');
  await old.compact();
  assert.equal(await statusOf(isolate), 'ACTIVE');
  for (const db of [old, isolate])
    assert.deepEqual([await count(db, { IndexName: 'Added' }), await db.verify()], [ITEMS + 1, []]);
});
