// A database with three TTLs: one that a template has enabled, one that a later template has paused, and one that was enabled by hand.
// `node tests/released/template-ttl.mjs` wrote template-ttl.json, which is never written again.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';

const FIXTURE = new URL('template-ttl.json', import.meta.url);
const START = Date.UTC(2031, 0, 1);
const NAMES = ['Declared', 'Paused', 'ByHand'];
const TimeToLiveSpecification = { AttributeName: 'expires', Enabled: true };

/** All three tables, with a TTL in those that are named. */
const templateWith = (...names) =>
  NAMES.map((TableName) => ({ ...ID_TABLE, TableName, ...(names.includes(TableName) && { TimeToLiveSpecification }) }));
const optionsOf = (store, template) => ({ storage: LAYOUTS.locked(store), clock: { virtual: START }, template });

export async function checkFixture() {
  const { values } = JSON.parse(await readFile(FIXTURE, 'utf8'));
  for (const [template, kept] of [
    [undefined, ['Paused']],
    [templateWith(), ['Declared', 'Paused']],
    [templateWith('Paused'), ['Declared']],
  ]) {
    const store = new Store();
    for (const [key, value] of Object.entries(values)) store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
    await withDatabase(optionsOf(store, template), async (db) => {
      await db.cluster.advance(3_600_000);
      const counts = await Promise.all(NAMES.map(async (TableName) => (await db.scan({ TableName })).Count));
      assert.deepEqual(
        NAMES.filter((_, at) => counts[at] > 0),
        kept,
      );
    });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  await withDatabase(optionsOf(store, templateWith('Declared', 'Paused')), async (db) => {
    await db.updateTimeToLive({ TableName: 'ByHand', TimeToLiveSpecification });
    for (const TableName of NAMES) await db.documentClient().put({ TableName, Item: { id: 1, expires: START / 1_000 + 60 } });
    await db.compact();
  });
  await withDatabase(optionsOf(store, templateWith('Declared')), async () => {});
  const values = Object.fromEntries(
    [...store.values].sort().map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );
  await writeFile(FIXTURE, `${JSON.stringify({ values }, undefined, 2)}\n`, { flag: 'wx' });
}
