// Outside a browser, memory is never a silent default.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { Snowglobe as Core } from 'snowglobe/core';
import { NOTES } from '../../support/life-cycle.mjs';

const REQUIRED = { name: 'TypeError', message: /storage is required: use storage: \{ directory \}, or storage: 'memory'/ };

test('every call rejects options without a storage', async () => {
  const db = await Snowglobe.open();
  const snapshot = await db.snapshot();
  await db.close();
  for (const options of [undefined, {}, { name: 'shop' }, { storage: undefined }, { storage: 'auto' }]) {
    for (const Class of [Snowglobe, Core]) {
      await assert.rejects(Class.open(options), REQUIRED);
      await assert.rejects(Class.lazy(options).listTables(), REQUIRED);
      await assert.rejects(Class.restore(snapshot, options), REQUIRED);
      await assert.rejects(Class.delete(options), REQUIRED);
    }
    await assert.rejects(Snowglobe.openRegions(['eu-west-1'], options), REQUIRED);
  }
});

test('a misspelled storage is named as such', async () => {
  await assert.rejects(Snowglobe.open({ storge: 'memory' }), /Unknown option 'storge'/);
});

test('a call without an argument opens a new database in memory', async () => {
  await using first = await Snowglobe.open();
  await first.createTable(NOTES);
  await using second = await Snowglobe.open();
  assert.deepEqual((await second.listTables()).TableNames, []);
});

test('each remedy opens the database, and only the directory keeps it', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(directory, { recursive: true }));
  for (const [storage, kept] of [
    ['memory', []],
    [{ directory }, [NOTES.TableName]],
  ]) {
    await (await Snowglobe.open({ storage, template: NOTES })).close();
    await using db = await Snowglobe.open({ storage });
    assert.deepEqual((await db.listTables()).TableNames, kept);
  }
});
