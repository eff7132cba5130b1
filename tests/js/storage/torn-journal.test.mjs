// Any sector of an unacknowledged write may be zeros, also the first of a journal file. Damage to an acknowledged one is still reported.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { SECTOR_BYTES } from '../../support/fake-sectors.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { encryptionKey, fill, ids, LAYOUTS, put, range, temporaryDirectory, withDatabase } from '../support/layouts.mjs';

const { EncryptedStorage } = await load('database/storage/encryption/encrypted-storage.js');

const DAMAGED = { name: 'StorageError', reason: 'damaged' };
const FIXTURES = JSON.parse(readFileSync(new URL('../../released/failed-flush.json', import.meta.url), 'utf8'));

function filesOf({ storage }, kind) {
  const folder = join(storage.directory, 'entries/snowglobe', kind);
  return readdirSync(folder)
    .sort()
    .map((name) => join(folder, name));
}

const closeMarkers = (options) => filesOf(options, 'manifest').filter((file) => file.includes('/00000000-'));
const forgetClose = (options) =>
  [...closeMarkers(options), join(options.storage.directory, 'JOURNAL.new')].forEach(
    (file) => void rmSync(file, { force: true }),
  );
const edit = (file, change) => writeFileSync(file, change(readFileSync(file)));
const zeroStart = (file) => edit(file, (bytes) => bytes.fill(0, 0, Math.min(SECTOR_BYTES, bytes.length)));

async function salvaged(options) {
  const storage = new MemoryStorage();
  const report = await Snowglobe.salvage(options, { storage });
  return [report, await withDatabase({ ...options, storage }, ids)];
}

async function assertWhole(options, count) {
  const read = async (db) => [await ids(db), await db.verify()];
  assert.deepEqual(await withDatabase({ ...options, readOnly: true }, read), [range(count), []]);
  assert.deepEqual(await salvaged(options), [{ losses: [], skipped: [] }, range(count)]);
  assert.deepEqual(await withDatabase(options, read), [range(count), []]);
}

async function assertDamaged(options, count) {
  await assert.rejects(Snowglobe.open(options), DAMAGED);
  await assert.rejects(Snowglobe.open({ ...options, readOnly: true }), DAMAGED);
  const [{ damagedJournal }, found] = await salvaged(options);
  assert.deepEqual([typeof damagedJournal, found], ['string', range(count)]);
}

/** A database in a directory, and the warnings about it. */
async function setUp(t, keys) {
  const { mock } = t.mock.method(console, 'warn', () => {});
  return [{ storage: { directory: await temporaryDirectory(t) }, ...keys }, mock];
}

/** Writes a journal file with a batch for each item, and returns its path. */
async function session(options, ...items) {
  await withDatabase(options, async (db) => {
    for (const id of items) await put(db, id);
  });
  return filesOf(options, 'journal').at(-1);
}

for (const [kind, keys] of Object.entries({ plain: {}, encrypted: { encryptionKey } })) {
  /** 0.3.0 has stored 10 items, and then 101 more, of which the first lost its sectors in a failed flush and was retried. */
  async function released(t) {
    const [options, warnings] = await setUp(t, keys);
    for (const [path, text] of Object.entries(FIXTURES[kind])) {
      const file = join(options.storage.directory, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, Buffer.from(text, 'base64'));
    }
    return [options, warnings, filesOf(options, 'journal').find((file) => !readFileSync(file).some(Boolean))];
  }

  test(`${kind}: a released directory with a journal file of zeros opens whole, and is archived without a gap`, async (t) => {
    const [options, warnings, zeros] = await released(t);
    await assertWhole(options, 111);
    const archive = { storage: { directory: await temporaryDirectory(t) } };
    await withDatabase({ ...options, archive }, async (db) => {
      await db.flushArchive();
      assert.equal(existsSync(zeros), true, 'the journal was uploaded, and no checkpoint in its place');
      await db.compact();
    });
    const restored = await Snowglobe.restore({ archive }, { storage: 'memory', ...keys });
    t.after(() => restored.close());
    assert.deepEqual([await ids(restored), existsSync(zeros), warnings.callCount()], [range(111), false, 0]);
  });

  test(`${kind}: salvage continues past a failed attempt with any bytes, and reports only later damage`, async (t) => {
    const [options, , attempt] = await released(t);
    edit(attempt, (bytes) => bytes.fill('stale bytes'));
    await assert.rejects(Snowglobe.open(options), DAMAGED);
    assert.deepEqual(await salvaged(options), [{ losses: [], skipped: [] }, range(111)]);
    edit(filesOf(options, 'journal').at(-1), (bytes) => bytes.subarray(0, -1));
    await assertDamaged(options, 110);
  });

  test(`${kind}: any sectors of the first write of a file may be zeros`, async (t) => {
    const [options] = await setUp(t, keys);
    await fill(options, 0, 2);
    const file = await session(options, 2);
    forgetClose(options);
    const written = readFileSync(file);
    assert.equal(Math.ceil(written.length / SECTOR_BYTES), 3);
    for (let lost = 1; lost < 8; lost += 1) {
      writeFileSync(
        file,
        written.map((byte, at) => ((lost >> Math.floor(at / SECTOR_BYTES)) & 1 ? 0 : byte)),
      );
      await assertWhole(options, 2);
    }
    await session(options, 2, 3);
    await assertWhole(options, 4);
  });

  test(`${kind}: zeros are damage if a close marker, a later file or a later batch proves the write`, async (t) => {
    for (const proof of ['marker', 'file', 'batch']) {
      const [options] = await setUp(t, keys);
      await fill(options, 0, 2);
      const file = await session(options, ...(proof === 'batch' ? [2, 3] : [2]));
      if (proof === 'file') await session(options, 3);
      if (proof !== 'marker') forgetClose(options);
      zeroStart(file);
      await assertDamaged(options, 2);
    }
  });

  test(`${kind}: a root of zeros is damage, also beside a torn first commit`, async (t) => {
    const [options] = await setUp(t, keys);
    await fill(options, 0, 0);
    const [first] = filesOf(options, 'journal');
    await withDatabase(options, (db) => put(db, 0).then(() => db.compact()));
    forgetClose(options);
    mkdirSync(dirname(first), { recursive: true });
    writeFileSync(first, Buffer.alloc(100));
    await assertWhole(options, 1);
    const roots = filesOf(options, 'manifest');
    roots.forEach(zeroStart);
    await assert.rejects(Snowglobe.open(options), DAMAGED);
    for (const root of roots) rmSync(root);
    await assert.rejects(Snowglobe.open(options), DAMAGED);
  });
}

test('an encrypted database whose only commit is torn still needs its key', async (t) => {
  const [options] = await setUp(t, { encryptionKey });
  await fill(options, 0, 0);
  forgetClose(options);
  edit(filesOf(options, 'journal')[0], (bytes) => bytes.fill(0));
  await assert.rejects(Snowglobe.open({ storage: options.storage, template: ID_TABLE }), { reason: 'key' });
  await fill(options, 0, 1);
  await assertWhole(options, 1);
});

test('a file that has lost its salt is reported, and no later owner deletes it', async (t) => {
  const [options, warnings] = await setUp(t, { encryptionKey });
  await fill(options, 0, 2);
  const file = await session(options, 2);
  forgetClose(options);
  zeroStart(file);
  const { size } = statSync(file);
  for (const id of [2, 3]) await withDatabase(options, (db) => put(db, id).then(() => db.compact()));
  assert.deepEqual([filesOf(options, 'journal'), statSync(file).size], [[file], size]);
  await assertWhole(options, 4);
  assert.equal(warnings.callCount(), 1);
  assert.match(warnings.calls[0].arguments[0], /"snowglobe\/journal\/.*" starts with zeros/);
});

for (const items of [[2], [2, 3]]) {
  test(`a discarded last batch is logged with its file and length, as number ${items.length} of that file`, async (t) => {
    const [options, warnings] = await setUp(t, {});
    await fill(options, 0, 2);
    const file = await session(options, ...items);
    forgetClose(options);
    edit(file, (bytes) => Buffer.concat([bytes, Buffer.alloc(SECTOR_BYTES)]));
    assert.deepEqual([await withDatabase(options, ids), warnings.callCount()], [range(2 + items.length), 0]);
    forgetClose(options);
    const flipped = readFileSync(file).findLastIndex(Boolean);
    edit(file, (bytes) => bytes.fill(bytes[flipped] ^ 0x40, flipped, flipped + 1));
    await withDatabase(options, (db) => put(db, items.at(-1) + 1));
    assert.deepEqual(await withDatabase(options, ids), [...range(items.at(-1)), items.at(-1) + 1]);
    assert.equal(warnings.callCount(), 1);
    const [, bytes, name] = /discarded (\d+) bytes at the end of "snowglobe\/journal\/(.+?)"/.exec(
      warnings.calls[0].arguments[0],
    );
    assert.ok(bytes > 20 && bytes < flipped && basename(file).startsWith(name), `${bytes} bytes of ${name}`);
  });
}

test('encryption leaves no plaintext in a torn file', async (t) => {
  const [options] = await setUp(t, {});
  await fill(options, 0, 2);
  const file = await session(options, 2);
  forgetClose(options);
  zeroStart(file);
  assert.deepEqual([await withDatabase({ ...options, encryptionKey }, ids), existsSync(file)], [range(2), false]);
});

test('an encrypted append is torn wherever the boundary of a lost sector falls', async () => {
  const store = new Store();
  const master = await crypto.subtle.importKey('raw', encryptionKey, 'AES-GCM', false, ['encrypt', 'decrypt']);
  const survey = { deletedTerm: -1, sampleKeys: async () => [] };
  const storage = await EncryptedStorage.open(LAYOUTS.locked(store), 'db', master, survey, async () => {});
  // The second frame has 64 bytes, and begins between 1 and 63 bytes before the end of the first sector.
  for (let inFirst = 1; inFirst < 64; inFirst += 1) {
    const [key, start] = [`db/journal/00000001-000000000001-${1_000 + inFirst}`, SECTOR_BYTES - inFirst];
    const first = new Uint8Array(Buffer.from('SNOWGLOB'.padEnd(start - 60)));
    await storage.append(key, first);
    await storage.append(key, new Uint8Array(32));
    const written = store.values.get(key);
    assert.equal(written.length, start + 64);
    for (const lost of [[start, SECTOR_BYTES], [SECTOR_BYTES]]) {
      const torn = written.slice().fill(0, ...lost);
      if (Buffer.compare(torn, written) === 0) continue;
      store.values.set(key, torn);
      assert.deepEqual(
        new Uint8Array(await storage.get(key)),
        first,
        `${inFirst} bytes in the first sector, zeros from ${lost[0]}`,
      );
    }
  }
});
