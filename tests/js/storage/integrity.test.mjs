// Damage that must not pass for a new database or a newer release, or go unreported.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { removeCloseMarkers, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  fill,
  flipBit,
  ids,
  keysIn,
  LAYOUTS,
  put,
  range,
  TableName,
  VARIANTS,
  withDatabase,
} from '../support/layouts.mjs';

const DAMAGED = { name: 'StorageError', reason: 'damaged' };
const tables = async (db) => (await db.listTables()).TableNames;

for (const [title, adapterOf, keys] of VARIANTS.filter(([title]) => !title.startsWith('shared'))) {
  test(`${title}: a lost root is damage, and an interrupted restore is not`, async () => {
    const store = new Store();
    const options = { storage: adapterOf(store), ...keys };
    await fill(options, 3, 0);
    const snapshot = await withDatabase(options, (db) => db.snapshot());
    store.values.delete(keysIn(store, 'manifest')[0]);
    await removeCloseMarkers(options.storage);
    const before = new Map(store.values);
    await assert.rejects(Snowglobe.open(options), DAMAGED);
    await assert.rejects(Snowglobe.open({ ...options, readOnly: true }), DAMAGED);
    await assert.rejects(Snowglobe.restore(snapshot, options), DAMAGED);
    await assert.rejects(Snowglobe.salvage(options, { name: 'copy' }), DAMAGED);
    assert.deepEqual(store.values, before);

    await Snowglobe.delete(options);
    await (await Snowglobe.restore(snapshot, options)).close();
    store.values.delete(keysIn(store, 'manifest')[0]);
    await assert.rejects(Snowglobe.open(options), DAMAGED);
    await removeCloseMarkers(options.storage);
    assert.deepEqual(await withDatabase(options, tables), []);
  });
}

test('a flipped bit in a format version is damage, and recovery falls back', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const store = new Store();
  const options = { storage: LAYOUTS.locked(store) };
  await fill(options, 3, 0);
  await withDatabase(options, (db) =>
    Promise.all([0, 1].map((id) => put(db, id, { text: incompressibleString(300_000, id) }))),
  );
  await withDatabase(options, (db) => put(db, 3));
  const outcomes = { manifest: range(4), journal: 'damaged' };
  for (const [kind, expected] of Object.entries(outcomes)) {
    for (const bit of range(16)) {
      const copy = new Store(new Map(store.values));
      flipBit(copy, keysIn(copy, kind).at(-1), 8 + (bit >> 3), bit % 8);
      assert.deepEqual(
        await withDatabase({ storage: LAYOUTS.locked(copy) }, ids).catch(({ reason }) => reason),
        expected,
        `${kind} ${bit}`,
      );
    }
  }
  store.values.set(keysIn(store, 'manifest').at(-1), Buffer.from('SNOWGLOB\x0e\0\0\0of another format'));
  await assert.rejects(Snowglobe.open(options), { reason: 'newer' });
});

const JOBS = {
  backfill: (db) => db.updateTable(ADD_INDEX),
  merge: (db) => put(db, -1).then(() => db.compact()),
  ttl: (db, clock) => {
    clock.now += 3_600_000;
    return db.listTables();
  },
};

for (const [layout, kind] of [...Object.keys(JOBS).map((kind) => ['locked', kind]), ['shared', 'backfill']]) {
  test(`${layout}: a ${kind} job that needs a damaged block emits one event`, async () => {
    const [store, clock] = [new Store(), { now: Date.UTC(2030, 0) }];
    const options = { storage: LAYOUTS[layout](store), clock: () => clock.now };
    await fill(options, 0, 0);
    await withDatabase(options, async (db) => {
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } });
      await Promise.all(range(40).map((id) => put(db, id, { expiry: clock.now / 1000 + 600 })));
      await db.compact();
    });
    const segment = keysIn(store, 'segment').find((key) => store.values.get(key).length > 40_000);
    flipBit(store, segment);
    await withDatabase(options, async (db) => {
      const events = [];
      db.on('storage', (event) => event.state === 'stalled' && events.push(event));
      await JOBS[kind](db, clock);
      await until(() => events.length > 0);
      await assert.rejects(ids(db), { name: 'InternalServerError' });
      assert.deepEqual(
        events.map(({ reason }) => reason),
        ['damaged'],
      );
      assert.match(events[0].error.message, new RegExp(`^the ${kind} job of Things.*${segment}`));
    });
  });
}
