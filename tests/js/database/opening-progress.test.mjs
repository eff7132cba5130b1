// `onProgress` while a template's new indexes are backfilled.

import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { defineTemplate } from 'snowglobe/schema';
import { indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';

const [index] = indexedNotes().GlobalSecondaryIndexes;
const template = defineTemplate([
  {
    ...indexedNotes(),
    GlobalSecondaryIndexes: [index, { ...index, IndexName: 'keys', Projection: { ProjectionType: 'KEYS_ONLY' } }],
  },
  { ...indexedNotes(), TableName: 'Added' },
]);

let snapshot;
before(async () => {
  const db = await Snowglobe.open({ storage: 'memory', template: NOTES });
  for (let n = 0; n < 30_000; n++) await put(db, `${n}`, { tag: `${n % 10}` });
  snapshot = await db.snapshot();
  await db.close();
});

async function stored() {
  const storage = new MemoryStorage();
  await (await Snowglobe.restore(snapshot, { storage })).close();
  return storage;
}

const OPENINGS = {
  'read on demand': async (options) => Snowglobe.open({ storage: await stored(), ...options }),
  'loaded whole': async (options) => Snowglobe.open({ storage: await stored(), cacheBytes: Infinity, ...options }),
  'restored in memory': (options) => Snowglobe.restore(snapshot, { storage: 'memory', ...options }),
};

for (const [name, open] of Object.entries(OPENINGS)) {
  test(`${name}: progress rises through two backfills, and is complete after the upgrade`, async () => {
    const reports = [];
    const upgrade = () => assert.ok(reports.every(({ done, total }) => done < total));
    await (await open({ template, version: 1, upgrade, onProgress: (progress) => reports.push(progress) })).close();
    const shares = reports.map(({ done, total }) => done / total);
    for (const series of [shares, reports.map(({ done }) => done)])
      assert.deepEqual(
        series,
        series.toSorted((a, b) => a - b),
      );
    assert.equal(shares.indexOf(1), shares.length - 1);
    assert.ok(
      shares.some((share) => share > 0 && share < 0.5) && shares.some((share) => share > 0.5 && share < 1),
      `${shares}`,
    );
  });
}

test('a template that adds nothing leaves the reports unchanged', async () => {
  const storage = await stored();
  const reportsOf = async (options) => {
    const reports = [];
    await (
      await Snowglobe.open({ storage, cacheBytes: Infinity, onProgress: (report) => reports.push(report), ...options })
    ).close();
    return reports;
  };
  assert.deepEqual(await reportsOf({ template: NOTES }), await reportsOf({}));
});

test('an opening that fails is not reported as complete', async () => {
  const upgrade = () => Promise.reject(new Error('failed'));
  const reports = [];
  await assert.rejects(
    OPENINGS['read on demand']({ template, version: 1, upgrade, onProgress: (report) => reports.push(report) }),
    /failed/,
  );
  assert.ok(reports.at(-1).done < reports.at(-1).total);
});
