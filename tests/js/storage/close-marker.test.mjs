// The marker of a clean close reveals a lost end of the journal, and never makes an intact database look damaged.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe, StorageError } from 'snowglobe';
import { ID_TABLE, isCloseMarker } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { fill, flipBit, ids, keysIn, LAYOUTS, put, range, withDatabase } from '../support/layouts.mjs';

const DAMAGED = { name: 'StorageError', reason: 'damaged' };
const markersIn = (store) => [...store.values.keys()].filter(isCloseMarker);
const tables = async (db) => (await db.listTables()).TableNames;

function empty(layout) {
  const store = new Store();
  return [store, { storage: LAYOUTS[layout](store) }];
}

test('the stored fixture opens, and not without the last byte of its journal', async () => {
  const [store, options] = empty('locked');
  const fixture = JSON.parse(await readFile(new URL('../../released/closed.json', import.meta.url), 'utf8'));
  for (const [key, value] of Object.entries(fixture)) store.values.set(key, Buffer.from(value, 'base64'));
  assert.deepEqual(await withDatabase(options, ids), [0]);
  const [key] = keysIn(store, 'journal');
  store.values.set(key, store.values.get(key).subarray(0, -1));
  await assert.rejects(Snowglobe.open(options), DAMAGED);
  await assert.rejects(Snowglobe.open({ ...options, readOnly: true }), DAMAGED);
  assert.deepEqual(await Snowglobe.salvage(options, { name: 'copy' }), { losses: [], skipped: [], damagedJournal: key });
});

for (const layout of ['locked', 'fenced']) {
  test(`${layout}: an owner that has written replaces the marker, and closes even if that fails`, async () => {
    const [store, options] = empty(layout);
    await fill(options, 0, 1);
    await fill({ ...options, durability: 'relaxed' }, 0, 2);
    const markers = markersIn(store);
    assert.match(markers.join(), /^[^,]*-00000002-[^,]*$/);
    options.storage.before = (method, key) => {
      if (method === 'put' && isCloseMarker(key)) throw new StorageError('full', 'no space');
    };
    await fill(options, 0, 3);
    options.storage.calls.length = 0;
    assert.deepEqual([await withDatabase(options, ids), markersIn(store)], [range(3), markers]);
    assert.deepEqual(new Set(options.storage.calls), new Set(['get', 'list']));
  });

  test(`${layout}: a storage that was emptied before close() stays empty`, async () => {
    const [store, options] = empty(layout);
    await withDatabase({ ...options, template: ID_TABLE }, (db) => db.flush().then(() => store.values.clear()));
    assert.equal(store.values.size, 0);
  });
}

test('a marker that arrives after a deletion is void', async () => {
  const [store, options] = empty('fenced');
  await fill(options, 0, 3);
  const [marker] = markersIn(store);
  await Snowglobe.delete(options);
  store.values.set(marker, new Uint8Array(1));
  assert.deepEqual(await withDatabase(options, tables), []);
  await fill(options, 0, 1);
  assert.deepEqual([await withDatabase(options, ids), store.values.has(marker)], [[0], false]);
});

test('a close does not fence a successor that has opened the database already', async () => {
  const [store, options] = empty('fenced');
  const first = await Snowglobe.open({ storage: LAYOUTS.fenced(store), template: ID_TABLE });
  await withDatabase(options, (second) => first.close().then(() => put(second, 0)));
  assert.deepEqual(await withDatabase(options, ids), [0]);
});

test('the rejected write of a fenced owner does not replace a damaged batch', async () => {
  const [store, options] = empty('fenced');
  const fenced = await Snowglobe.open({ storage: LAYOUTS.fenced(store), template: ID_TABLE });
  fenced.on('storage', () => {});
  await withDatabase(options, (db) => put(db, 0));
  const replacing = keysIn(store, 'journal').at(-1);
  await assert.rejects(put(fenced, -1));
  await assert.rejects(fenced.close(), { reason: 'taken' });
  await withDatabase(options, (db) => put(db, 1));
  assert.deepEqual(await withDatabase(options, ids), [0, 1]);
  flipBit(store, replacing);
  await assert.rejects(Snowglobe.open(options), DAMAGED);
  await Snowglobe.salvage(options, { name: 'copy' });
  assert.deepEqual(await withDatabase({ ...options, name: 'copy' }, ids), []);
});
