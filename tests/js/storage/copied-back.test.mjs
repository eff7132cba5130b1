// A copy of a closed database that is written over its directory fails the opening, and each remedy works.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { decodeValues, readJson } from '../../released/values.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';

const MIXED = {
  name: 'StorageError',
  reason: 'damaged',
  message: /not those that it was closed with.*copy the backup into an empty one\. To keep .* delete .*JOURNAL\.new$/,
};
const [KEY, NEXT_KEY] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));

function site(t, common) {
  const parent = mkdtempSync(join(tmpdir(), 'snowglobe-'));
  t.after(() => rmSync(parent, { recursive: true, force: true }));
  const [directory, backup] = ['data', 'backup'].map((name) => join(parent, name));
  const options = { storage: { directory, followers: common?.followers }, encryptionKey: common?.encryptionKey };
  const open = (more) => Snowglobe.open({ ...options, ...more });
  const use = async (work, more) => {
    const db = await open(more);
    return work(db).finally(() => db.close());
  };
  return {
    parent,
    directory,
    backup,
    options,
    open,
    use,
    record: join(directory, 'JOURNAL.new'),
    write: (id, more) => use((db) => put(db, id), { template: NOTES, ...more }),
    read: (more) => use(ids, more),
    backUp: () => cpSync(directory, backup, { recursive: true }),
    copyBack: () => cpSync(backup, directory, { recursive: true }),
  };
}

async function copiedBack(t, common, later = (place) => place.write('bad')) {
  const place = site(t, common);
  await place.write('good');
  place.backUp();
  await later(place);
  place.copyBack();
  return place;
}

const VARIANTS = { alone: {}, 'with followers': { followers: true }, encrypted: { encryptionKey: KEY } };
const CHANGES = {
  'a write': (place) => place.write('bad'),
  'a write and a compaction': (place) => place.use((db) => put(db, 'bad').then(() => db.compact())),
};

for (const [variant, common] of Object.entries(VARIANTS)) {
  for (const [change, later] of Object.entries(CHANGES)) {
    test(`${variant}, after ${change}: every opening fails, until either remedy is followed`, async (t) => {
      const { directory, parent, open, read, write, copyBack } = await copiedBack(t, common, later);
      for (const readOnly of [false, true, false]) await assert.rejects(open({ readOnly }), MIXED);

      const aside = join(parent, 'aside');
      renameSync(directory, aside);
      copyBack();
      await write('next');
      assert.deepEqual(await read(), ['good', 'next']);

      const storage = { directory: aside };
      const { message } = await open({ storage }).catch((error) => error);
      rmSync(/delete (.*)$/.exec(message)[1]);
      await write('next', { storage });
      assert.deepEqual(await read({ storage, readOnly: true }), ['bad', 'good', 'next']);
    });
  }
}

test('an opening that stores a first key, or has a new one, keeps the record', async (t) => {
  for (const [common, encryptionKey] of [
    [{}, KEY],
    [{ encryptionKey: KEY }, [NEXT_KEY, KEY]],
  ]) {
    const { open, read, record } = await copiedBack(t, common);
    for (let attempt = 0; attempt < 2; attempt += 1) await assert.rejects(open({ encryptionKey }), MIXED);
    rmSync(record);
    assert.deepEqual(await read({ encryptionKey }), ['bad', 'good']);
  }
});

test('a build that is copied over another is rejected, also if it has as many batches or cannot be recovered', async (t) => {
  const build = async (...openings) => {
    const place = site(t);
    for (const written of openings) {
      const fill = async (db) => {
        for (const id of written) await put(db, id);
      };
      await place.use(fill, { template: NOTES });
    }
    return place;
  };
  const unreadable = { reason: 'damaged', message: /copy the backup into an empty one\. The files cannot be read as they are/ };
  for (const [openings, expected] of [
    [['a', 'b'], MIXED],
    [['abc'], unreadable],
  ]) {
    const [previous, next] = [await build(...openings), await build('xy')];
    cpSync(next.directory, previous.directory, { recursive: true });
    for (const readOnly of [true, false]) await assert.rejects(previous.open({ readOnly }), expected);
  }
});

test('a copy over older files, or over the same state, opens', async (t) => {
  const { backup, backUp, copyBack, read, use, write } = site(t);
  await write('a');
  backUp();
  await read();
  copyBack();
  await use((db) => put(db, 'b').then(() => db.compact()));
  await write('c');
  backUp();
  for (const readOnly of [true, false]) assert.deepEqual(await read({ storage: { directory: backup }, readOnly }), [...'abc']);
});

test('a record without its database is rejected, unless the archive is to restore that', async (t) => {
  const { directory, parent, open, read, write } = site(t);
  const archive = { storage: { directory: join(parent, 'archive') }, restoreIfEmpty: true };
  t.mock.method(console, 'warn', () => {});
  await write('a', { archive: { storage: archive.storage } });
  rmSync(join(directory, 'entries'), { recursive: true });
  await assert.rejects(open(), MIXED);
  assert.deepEqual(await read({ archive }), ['a']);
});

test('a record without its database does not prevent the restore that the opening recommends', async (t) => {
  const { directory, options, parent, open, read, write } = site(t);
  const archive = { storage: { directory: join(parent, 'archive') } };
  await write('a', { archive });
  rmSync(join(directory, 'entries'), { recursive: true });
  await assert.rejects(open({ archive }), { reason: 'taken', message: /snowglobe restore/ });
  await assert.rejects(Snowglobe.restore({ archive, at: new Date(1e12) }, options), { name: 'InvalidRestoreTimeException' });
  await assert.rejects(open(), MIXED);
  await (await Snowglobe.restore({ archive }, { ...options, archive })).close();
  assert.deepEqual(await read({ archive }), ['a']);
});

test('an unreadable record counts as absent, and is replaced', async (t) => {
  for (const text of ['', '{"put":[],"delete":[],"clo', '{"closed":{"snowglobe":[1]}}', '{"closed":null}']) {
    const { read, record } = await copiedBack(t);
    writeFileSync(record, text);
    for (const readOnly of [true, false]) assert.deepEqual(await read({ readOnly }), ['bad', 'good']);
    assert.equal(JSON.parse(readFileSync(record, 'utf8')).closed.snowglobe.length, 3);
  }
});

test('the other databases of a directory work, and their writes keep the failure', async (t) => {
  const { directory, record, backUp, copyBack, open, read, write } = site(t);
  const storage = await DirectoryStorage.open(directory);
  const [shop, other] = ['shop', 'shop/journal'].map((name) => ({ name, storage }));
  for (const options of [shop, other]) await write('good', options);
  backUp();
  await write('bad', shop);
  copyBack();

  const db = await open(other);
  await put(db, 'next');
  await storage.batch([{ key: 'own', value: new Uint8Array(1) }]);
  // A crash would leave this.
  assert.deepEqual(Object.keys(JSON.parse(readFileSync(record, 'utf8')).closed), ['shop']);
  for (const readOnly of [false, true]) await assert.rejects(open({ ...shop, readOnly }), MIXED);
  await db.close();
  await assert.rejects(open(shop), MIXED);
  assert.deepEqual(await read(other), ['good', 'next']);

  // The closed storage must not remember a state that another owner has changed.
  await write('last', { name: other.name });
  assert.deepEqual(await read({ ...other, readOnly: true }), ['good', 'last', 'next']);
});

test('a deletion ends the failure, and a restored database is recorded', async (t) => {
  const { options, record, backUp, backup, copyBack, open, read, use, write } = await copiedBack(t);
  const snapshot = await use((db) => db.snapshot(), { storage: { directory: backup } });
  await Snowglobe.delete(options);
  assert.equal(existsSync(record), false);
  assert.deepEqual((await use((db) => db.listTables())).TableNames, []);
  await (await Snowglobe.restore(snapshot, options)).close();
  assert.deepEqual(await read({ readOnly: true }), ['good']);
  rmSync(backup, { recursive: true });
  backUp();
  await write('bad');
  copyBack();
  await assert.rejects(open(), MIXED);
});

test('salvage ignores the record', async (t) => {
  const { parent, options, read } = await copiedBack(t);
  const copy = { storage: { directory: join(parent, 'copy') } };
  for (const target of [copy, { inPlace: true }])
    assert.deepEqual(await Snowglobe.salvage(options, target), { losses: [], skipped: [] });
  for (const more of [copy, {}]) assert.deepEqual(await read(more), ['bad', 'good']);
});

test('followers take over from owners that close, and the last one leaves a record', async (t) => {
  const { backUp, copyBack, open, write } = site(t, { followers: true });
  const handles = [await open({ template: NOTES }), await open(), await open()];
  for (const [at, db] of handles.entries()) {
    await put(db, `${at}`);
    assert.equal((await ids(db)).length, at + 1);
    await db.close();
  }
  backUp();
  await write('bad');
  copyBack();
  await Promise.all([open(), open()].map((opening) => assert.rejects(opening, MIXED)));
});

test('the stored fixture opens, and not below later files', async (t) => {
  const { backup, copyBack, open, read, record, write } = site(t);
  const files = decodeValues(readJson('close-record'));
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(backup, path)), { recursive: true });
    writeFileSync(join(backup, path), bytes);
  }
  copyBack();
  assert.deepEqual(await read(), ['a', 'b']);
  rmSync(record);
  await read();
  assert.deepEqual(new Uint8Array(readFileSync(record)), files.get('JOURNAL.new'));
  await write('bad');
  copyBack();
  await assert.rejects(open(), MIXED);
});
