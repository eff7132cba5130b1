// Each release opens what the other has stored, so a deployment can be rolled back, unless it uses a feature that `old` lacks.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS } from '../js/support/layouts.mjs';
import { openClient, startSite } from '../js/sync/support.mjs';
import { change, ENCRYPTION_KEY, fill, OPTIONS, read, remember, rememberMore } from '../released/program.mjs';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { CrashingStorage } from '../support/storage.mjs';
import { importRelease, importSync, ORDERS, open } from './releases.mjs';

const root = await mkdtemp(join(tmpdir(), 'snowglobe-gradual-'));
after(() => rm(root, { recursive: true, force: true }));

const STORAGES = {
  'a directory': () => ({ directory: join(root, crypto.randomUUID()) }),
  'a fenced storage': () => new CrashingStorage(),
  'a shared store': () => new Store().adapter(),
};

/** 0.8.0 derives other event IDs for a stream of this release. */
const comparable = (state, writer, reader) =>
  writer === 'new' && reader === 'old' ? JSON.stringify(state, (key, value) => (key === 'eventID' ? undefined : value)) : state;

for (const [kind, newStorage] of Object.entries(STORAGES)) {
  describe(kind, () => {
    for (const [writer, reader] of ORDERS) {
      for (const [form, keys] of Object.entries({ plain: {}, encrypted: { encryptionKey: ENCRYPTION_KEY } })) {
        test(`${reader} reads and compacts the ${form} checkpoint and journal of ${writer}`, async (t) => {
          const options = { ...OPTIONS, ...keys, storage: newStorage(), buckets: { archive: new CrashingStorage() } };
          const first = await open(t, writer, options);
          await fill(first);
          await remember(first);
          await first.compact();
          await rememberMore(first);
          await change(first);
          const expected = await read(first);
          await first.close();
          for (const release of [reader, writer]) {
            const db = await open(t, release, options);
            assert.deepEqual(comparable(await read(db), writer, release), comparable(expected, writer, release), release);
            assert.deepEqual(await db.verify(), []);
            await db.compact();
            await db.close();
          }
        });
      }

      test(`${reader} recreates a database that ${writer} has deleted`, async (t) => {
        const options = { storage: newStorage(), template: NOTES };
        const first = await open(t, reader, options);
        await put(first, 'deleted');
        await first.close();
        await (await importRelease(writer)).Snowglobe.delete({ storage: options.storage });
        const second = await open(t, reader, options);
        await put(second, 'kept');
        await second.close();
        assert.deepEqual(await ids(await open(t, writer, options)), ['kept']);
      });
    }

    for (const [writer, reader] of ORDERS) {
      test(`${reader} pushes the outbox of a replica of ${writer}`, async (t) => {
        const [site, storage] = [await startSite(t), newStorage()];
        const join = async (release) => openClient(t, site, { storage, open: (await importSync(release)).openReplica });
        const replica = await join(writer);
        await replica.put('a');
        await replica.db.close();
        const { sync } = await join(reader);
        await sync.now();
        assert.deepEqual([await site.ids(), await sync.pending()], [['a'], []]);
      });
    }

    test('old rejects a replica, whose outbox it would bypass', async (t) => {
      const [site, storage] = [await startSite(t), newStorage()];
      const replica = await openClient(t, site, { storage });
      await replica.put('a');
      await replica.db.close();
      await assert.rejects(open(t, 'old', { storage }), /openReplica/);
      assert.equal((await (await openClient(t, site, { storage })).sync.pending()).length, 1);
    });

    test('old rejects a failed upgrade of new with atomicUpgrade: false, and opens the completed one', async (t) => {
      const options = { storage: newStorage(), template: NOTES };
      await (await open(t, 'old', { ...options, version: 1 })).close();
      const failing = async (db) => {
        await put(db, 'half');
        throw new Error('interrupted');
      };
      await assert.rejects(open(t, 'new', { ...options, version: 2, atomicUpgrade: false, upgrade: failing }), /interrupted/);
      await assert.rejects(open(t, 'old', { ...options, version: 1 }), { reason: 'newer' });

      await (
        await open(t, 'new', { ...options, version: 2, atomicUpgrade: false, upgrade: (db, from) => put(db, `from ${from}`) })
      ).close();
      const db = await open(t, 'old', { ...options, version: 2, upgrade: () => assert.fail('it is upgraded') });
      assert.deepEqual([await db.version(), await ids(db)], [2, ['from 1', 'half']]);
    });
  });
}

const COMPRESSIBLE = { text: 'x'.repeat(5_000) };
const COMPRESSED_STATES = {
  'a journal': (db) => put(db, 'new', COMPRESSIBLE),
  'a journal after a checkpoint': (db) => db.compact().then(() => put(db, 'new', COMPRESSIBLE)),
  'a checkpoint': (db) => put(db, 'new', COMPRESSIBLE).then(() => db.compact()),
};

for (const [layout, adapterOf] of Object.entries(LAYOUTS)) {
  for (const [state, write] of Object.entries(COMPRESSED_STATES)) {
    test(`${layout}: old reads compressed data in ${state}, and changes nothing`, async (t) => {
      const store = new Store();
      const db = await open(t, 'new', { storage: adapterOf(store), template: NOTES, compression: true });
      await write(db);
      const crashed = new Store(new Map(store.values));
      await db.close();
      for (const left of [crashed, store]) {
        const before = new Map(left.values);
        const opening = open(t, 'old', { storage: adapterOf(left), template: NOTES });
        assert.deepEqual(await ids(await opening), ['new']);
        assert.deepEqual(left.values, before);
      }
    });
  }

  test(`${layout}: old opens an encrypted database of new, whatever its option`, async (t) => {
    const options = { storage: adapterOf(new Store()), template: NOTES, encryptionKey: ENCRYPTION_KEY };
    const db = await open(t, 'new', { ...options, compression: true });
    await COMPRESSED_STATES['a checkpoint'](db);
    await put(db, 'newer', COMPRESSIBLE);
    await db.close();
    assert.deepEqual(await ids(await open(t, 'old', options)), ['new', 'newer']);
  });
}

for (const [state, write] of Object.entries(COMPRESSED_STATES)) {
  test(`a running instance of old keeps writing to a shared store with compressed data in ${state}`, async (t) => {
    const store = new Store();
    const old = await open(t, 'old', { storage: store.adapter(), template: NOTES });
    await put(old, 'before');
    await write(await open(t, 'new', { storage: store.adapter(), compression: true }));
    await put(old, 'after');
    assert.deepEqual(await ids(await open(t, 'new', { storage: store.adapter() })), ['after', 'before', 'new']);
  });
}

for (const [writer, reader] of ORDERS) {
  test(`${reader} restores a snapshot of ${writer}`, async (t) => {
    const options = { ...OPTIONS, storage: 'memory' };
    const origin = await open(t, writer, { ...options, version: 3 });
    await fill(origin);
    await change(origin);
    const db = await (await importRelease(reader)).Snowglobe.restore(await origin.snapshot(), options);
    t.after(() => db.close());
    assert.equal(await db.version(), 3);
    assert.deepEqual(comparable(await read(db), writer, reader), comparable(await read(origin), writer, reader));
  });
}

for (const [first, second] of ORDERS) {
  test(`${second} continues the archive of ${first}, and both restore it`, async (t) => {
    const [storage, archive] = [STORAGES['a directory'](), { storage: STORAGES['a directory']() }];
    for (const [id, release] of [first, second, first].entries()) {
      const db = await open(t, release, { storage, archive, template: NOTES });
      await put(db, `${id}`);
      await db.flushArchive();
      await db.close();
    }
    for (const release of [first, second]) {
      const db = await (await importRelease(release)).Snowglobe.restore({ archive }, { storage: 'memory' });
      t.after(() => db.close());
      assert.deepEqual(await ids(db), [...'012'], release);
    }
  });
}
