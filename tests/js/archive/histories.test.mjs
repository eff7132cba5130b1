// What an operator can do to a directory and its archive: lose it, copy it, restore it, and delete from the bucket.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { backUp, backupsOf, codes, incarnationOf, setUp, TableName } from './histories-support.mjs';
import { DAY_MS } from './shipping-support.mjs';

const { readState, writeState } = await load('database/archive/shipping-state.js');
const { Folder } = await load('hosts/directory/folder.js');

const [OLD_KEY, NEW_KEY] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));

describe('a lost database, whose replacement was created with another bucket,', () => {
  async function afterLoss(t) {
    const site = await setUp(t);
    const lost = await site.closed('lost', 20);
    await site.create('empty');
    const db = await site.open('empty');
    assert.deepEqual([(await db.status()).state, await codes(db)], ['critical', ['archiveConflict']]);
    await site.write(db);
    return { site, lost, db };
  }

  test('is critical but ready, and a restore must name its history', async (t) => {
    const { site, lost, db } = await afterLoss(t);
    assert.equal((await db.fetch('http://localhost/ready')).status, 200);
    assert.deepEqual(await site.states(), ['live critical', 'live critical']);
    const message = new RegExp(`several histories.*${lost}.*${await incarnationOf(db)}.*incarnation$`);
    await db.close();
    for (const at of [undefined, Date.now()])
      await assert.rejects(site.count({ at }), { name: 'ValidationException', message });
    await assert.rejects(site.restore('default'), { message });
    const restored = await site.restore('default', { incarnation: lost });
    await restored.flushArchive();
    assert.deepEqual([await codes(restored), await site.count()], [[], 20]);
  });

  test('needs no incarnation for a time at which only it had items', async (t) => {
    const site = await setUp(t);
    await site.closed('lost', 20);
    const before = Date.now() - 1;
    await site.create('empty');
    const db = await site.open('empty');
    const empty = await site.write(db, 0);
    assert.equal(await site.count(), 20);
    await site.write(db);
    assert.deepEqual([await site.count({ at: before }), await site.count({ at: empty })], [20, 20]);
  });

  test('is not passed over for a replacement that was deleted', async (t) => {
    const { site } = await afterLoss(t);
    await site.delete('empty');
    await assert.rejects(site.count(), /several histories.*destroyed/);
  });

  test('outlasts the deletion of its replacement, and its restore is ok', async (t) => {
    const { site, lost } = await afterLoss(t);
    await site.delete('empty');
    await site.pruneAfter(36);
    assert.deepEqual(await codes(await site.restore('back', { incarnation: lost })), []);
    assert.equal(await site.count(), 20);
  });

  test('stays restorable after a restart of the archive has chosen its replacement', async (t) => {
    const { site, lost, db } = await afterLoss(t);
    await db.flushArchive({ restart: true });
    await site.pruneAfter(36);
    assert.deepEqual([await codes(db), await site.count(), await site.count({ incarnation: lost })], [[], 1, 20]);
  });

  test('can be chosen, and the other removed, with only the bucket', async (t) => {
    const { site, lost, db } = await afterLoss(t);
    const other = await incarnationOf(db);
    await site.cli('choose', '--incarnation', lost);
    await db.flushArchive();
    await db.close();
    assert.deepEqual([await site.states(), await site.count()], [['live ok', 'replaced ok'], 20]);
    await assert.rejects(site.cli('remove', '--incarnation', lost), /--force/);
    await site.cli('remove', '--incarnation', other);
    assert.deepEqual(await site.files(new RegExp(other)), []);
  });
});

describe('a restored database', () => {
  for (const kind of ['the latest state', 'a time', 'an incarnation']) {
    test(`of ${kind} does not replace a source that has grown since, until it is chosen`, async (t) => {
      const site = await setUp(t);
      const source = await site.open('source');
      const [time, incarnation] = [await site.write(source, 2), await incarnationOf(source)];
      const point = { 'a time': { at: time }, 'an incarnation': { incarnation } }[kind];
      await (await site.restore('next', point, { archive: undefined })).close();
      await site.write(source, 3);
      await source.close();
      const next = await site.open('next');
      await site.write(next);
      const [, ...advice] = /both stay live.*'snowglobe archive (choose) (\S+) (\S+) --archive URL'/.exec(
        site.logged.join('\n'),
      );
      assert.deepEqual([await codes(next), await site.states()], [['archiveConflict'], ['live critical', 'live critical']]);
      await assert.rejects(site.count(), /several histories/);
      await site.cli(...advice);
      await next.flushArchive();
      assert.deepEqual([await codes(next), await site.count()], [[], 3]);
      await site.delete('next');
      await site.pruneAfter(36);
      assert.equal(await site.count(), 5);
    });
  }

  test('does not replace another history that has grown since', async (t) => {
    const site = await setUp(t);
    const incarnation = await site.closed('first', 2);
    await site.create('second');
    await site.closed('second', 1);
    await (await site.restore('next', { incarnation }, { archive: undefined })).close();
    await site.closed('second', 1);
    await site.closed('next', 1);
    assert.deepEqual(await site.states(), ['replaced ok', 'live critical', 'live critical']);
  });

  test('replaces a source that has only been reopened since', async (t) => {
    const site = await setUp(t);
    await site.closed('source', 2);
    await (await site.restore('next', {}, { archive: undefined })).close();
    await site.closed('source', 0);
    const next = await site.open('next');
    await site.write(next);
    assert.deepEqual([await codes(next), await site.count(), site.logged], [[], 3, []]);
  });

  for (const isIdle of [true, false]) {
    test(`that is deleted ${isIdle ? 'spares an idle source' : 'spares a source that has uploaded since'}`, async (t) => {
      const site = await setUp(t);
      await site.closed('source', 2);
      await site.write(await site.restore('next'));
      if (!isIdle) await site.closed('source', 1);
      await site.delete('next');
      await site.pruneAfter(36);
      assert.deepEqual(await site.states(), isIdle ? ['replaced ok'] : ['live ok']);
    });
  }

  test('reports no gap if its empty directory was archived before, and the restore was not', async (t) => {
    const site = await setUp(t);
    await site.closed('lost', 20);
    await site.create('next');
    await site.closed('next', 0);
    const restored = await site.restore('next', {}, { archive: undefined });
    await restored.compact();
    await restored.close();
    const db = await site.open('next');
    await db.flushArchive();
    assert.deepEqual([await codes(db), await site.count({ at: (await db.status()).archive.from })], [[], 20]);
  });

  test("does not list the backups of its source once the bucket has lost that one's data key", async (t) => {
    const site = await setUp(t);
    const source = await site.open('source', { encryptionKey: OLD_KEY });
    await site.write(source);
    await backUp(source);
    await source.close();
    const [key] = await site.files(/key$/);
    const next = await site.restore('next', {}, { encryptionKey: OLD_KEY });
    await site.lose(key);
    await next.flushArchive();
    assert.deepEqual([await codes(next), await backupsOf(next)], [['archiveGap'], 0]);
  });

  test('that was deleted does not expire a source from which another is restored later', async (t) => {
    const site = await setUp(t);
    await site.closed('source', 2);
    await site.write(await site.restore('first', {}, { days: 1 }));
    await site.delete('first');
    await site.pruneAfter(2);
    await (await site.restore('second')).close();
    await site.pruneAfter(36);
    assert.deepEqual(await site.states(), ['replaced ok', 'live ok']);
  });

  test('by restoreIfEmpty does not expire a source that keeps running without writes', async (t) => {
    const site = await setUp(t);
    const source = await site.open('source');
    await site.write(source);
    await site.closed('next', 1, { restoreIfEmpty: true });
    site.pass(DAY_MS);
    assert.deepEqual(await codes(source), ['archiveConflict']);
    await site.pruneAfter(36);
    assert.deepEqual(await site.states(), ['replaced ok', 'live ok']);
  });

  test('needs the previous key for the backups of its source', async (t) => {
    const site = await setUp(t);
    const source = await site.open('source', { encryptionKey: OLD_KEY });
    await site.write(source);
    const { BackupArn } = await backUp(source);
    await source.close();
    const next = await site.restore('next', {}, { encryptionKey: OLD_KEY });
    await next.changeKey(NEW_KEY);
    await next.flushArchive();
    assert.deepEqual(await codes(next), ['previousKey']);
    await next.deleteBackup({ BackupArn });
    await next.close();
    assert.deepEqual(await codes(await site.open('next', { encryptionKey: NEW_KEY })), []);
  });
});

describe('a copy', () => {
  for (const writes of [0, 1]) {
    test(`that is deleted after ${writes} writes does not expire the original, which stays closed`, async (t) => {
      const site = await setUp(t);
      await site.closed('data', 3);
      await site.copy('data', 'copy');
      if (writes > 0) await site.closed('copy', writes);
      await site.delete('copy');
      assert.match(site.logged.at(-1), /copied or moved/);
      await site.pruneAfter(36);
      assert.equal(await site.count(), 3 + writes);
    });

    test(`of a deleted original cancels the expiry, with ${writes} further writes`, async (t) => {
      const site = await setUp(t);
      await site.closed('data', 3);
      await site.copy('data', 'copy');
      await site.delete('data');
      await site.closed('copy', writes);
      await site.pruneAfter(36);
      assert.equal(await site.count(), 3 + writes);
    });
  }

  test('that has restarted the archive expires only its own incarnation when it is deleted', async (t) => {
    const site = await setUp(t);
    await site.closed('data', 3);
    await site.copy('data', 'copy');
    await (await site.open('copy')).flushArchive({ restart: true });
    await site.delete('copy');
    await site.pruneAfter(36);
    assert.deepEqual([await site.states(), await site.count()], [['replaced ok'], 3]);
  });

  test("that uploads first fails the original's flush and backup, until that forks", async (t) => {
    const site = await setUp(t);
    await site.closed('data', 3);
    await site.copy('data', 'copy');
    const db = await site.open('data');
    await db.flushArchive();
    await site.closed('copy', 5);
    await assert.rejects(db.flushArchive(), { reason: 'taken' });
    await assert.rejects(backUp(db), /rolled back/);
    assert.deepEqual([await codes(db), await site.states()], [['archiveStopped'], ['live critical']]);
    await db.flushArchive({ restart: true });
    assert.deepEqual([await codes(db), await site.count()], [[], 3]);
  });

  for (const order of ['before', 'after']) {
    test(`that uploads first, and is deleted ${order} the original notices, does not expire its backups`, async (t) => {
      const site = await setUp(t);
      const db = await site.open('data');
      await site.write(db);
      await backUp(db);
      await db.close();
      await site.copy('data', 'copy');
      await site.closed('copy', 5);
      if (order === 'before') await site.delete('copy');
      const stopped = await site.open('data');
      assert.deepEqual(await codes(stopped), ['archiveStopped']);
      if (order === 'after') await site.delete('copy');
      await site.pruneAfter(36);
      assert.equal(await backupsOf(stopped), 1);
    });
  }

  test("that reuses the number of the original's lost log stops the original", async (t) => {
    const site = await setUp(t);
    await site.closed('data', 3);
    await site.copy('data', 'copy');
    const shared = await site.files(/./);
    await site.closed('data', 1);
    for (const path of await site.files(/(log|head)\/./)) if (!shared.includes(path)) await site.lose(path);
    await site.closed('copy', 1);
    assert.deepEqual(await codes(await site.open('data')), ['archiveStopped']);
  });

  test('that began empty and was deleted does not hide the idle original from a restore', async (t) => {
    const site = await setUp(t);
    await site.closed('data', 3);
    await site.create('staging');
    await site.closed('staging', 1);
    await site.delete('staging');
    assert.deepEqual([await codes(await site.open('data')), await site.count()], [[], 3]);
  });

  test('that prunes by a shorter period before the original notices it does not shorten the window', async (t) => {
    const site = await setUp(t);
    await site.closed('data', 1);
    const at = Date.now();
    site.pass(DAY_MS);
    await site.closed('data', 1);
    await site.copy('data', 'copy');
    site.pass(3 * DAY_MS);
    await site.closed('copy', 1, { days: 1 });
    await site.cli('prune');
    assert.deepEqual(await codes(await site.open('data')), ['archiveStopped']);
    await site.pruneAfter(1);
    assert.equal(await site.count({ at }), 1);
  });

  test('with a shorter period does not shorten the window', async (t) => {
    const site = await setUp(t);
    await site.create('staging');
    const [db, staging] = [await site.open('data'), await site.open('staging', { days: 1 })];
    const at = await site.write(db);
    for (let day = 0; day < 4; day += 1) {
      site.pass(DAY_MS);
      for (const one of [staging, db]) await site.write(one);
    }
    assert.deepEqual([await codes(db), await codes(staging)], [['archiveConflict'], ['archiveConflict']]);
    await staging.close();
    await site.pruneAfter(1);
    assert.equal(await site.count({ at, incarnation: await incarnationOf(db) }), 1);
  });
});

describe('a retention period of a year', () => {
  const warnings = (site) => site.logged.flatMap((line) => /retention period .*" (.*? days)/.exec(line)?.[1] ?? []);

  /** Returns a time that is 100 days old after the next write, and that only the long period retains. */
  async function writeAndWait(site, db) {
    const at = await site.write(db);
    await site.write(db);
    site.pass(100 * DAY_MS);
    return at;
  }

  const OPENINGS = {
    'the directory': (site) => site.open('data'),
    'a directory of release 0.4.0': async (site) => {
      const storage = await Folder.open(site.pathOf('data'), false);
      const { days, ...state } = await readState(storage, 'snowglobe');
      // The stored field is permanent.
      assert.equal(days, 365);
      await writeState(storage, 'snowglobe', state);
      await storage.close();
      return site.open('data');
    },
    'a restored directory': (site) => site.restore('restored'),
    'a disposable server': (site) => site.open('next', { restoreIfEmpty: true }),
    'a restarted archive': async (site) => {
      const db = await site.open('data');
      await db.flushArchive({ restart: true });
      return db;
    },
  };
  for (const [name, open] of Object.entries(OPENINGS)) {
    test(`stays in ${name} without the option days`, async (t) => {
      const site = await setUp(t);
      await site.closed('data', 1, { days: 365 });
      const db = await open(site);
      const at = await writeAndWait(site, db);
      await site.write(db);
      const { from, incarnation } = (await db.status()).archive;
      await db.close();
      assert.deepEqual([warnings(site), from <= at], [['stays 365 days'], true]);
      await site.pruneAfter(1);
      assert.equal(await site.count({ at, incarnation }), 2);
    });
  }

  test('is shortened by an explicit value, which then is not inherited', async (t) => {
    const site = await setUp(t);
    const db = await site.open('data', { days: 365 });
    const at = await writeAndWait(site, db);
    await db.close();
    await site.closed('data', 1, { days: 35 });
    await site.closed('data', 1);
    assert.deepEqual(warnings(site), ['is shortened from 365 to 35 days']);
    await site.pruneAfter(1);
    await assert.rejects(site.count({ at }), { name: 'InvalidRestoreTimeException' });
  });
});

describe('a bucket', () => {
  for (const [name, pattern] of Object.entries({ 'the base': /base\/./, 'a log': /log\/0+2$/, everything: /^snowglobe$/ })) {
    test(`that loses ${name} of an idle database has a gap, and its backup is not listed`, async (t) => {
      const site = await setUp(t);
      const db = await site.open('data');
      const times = [await site.write(db), await site.write(db), await site.write(db)];
      await backUp(db);
      await site.lose((await site.files(pattern))[0]);
      site.pass(2 * DAY_MS);
      assert.deepEqual(await codes(db), ['archiveGap']);
      times.push(await site.write(db));
      const { gaps, checkedAt } = (await db.status()).archive;
      const isInGap = (at) => gaps.some(({ from, to }) => from <= at && at < to);
      assert.ok(isInGap(times[1]) && !isInGap(times[3]) && checkedAt > times[2] + DAY_MS);
      for (const [n, at] of times.entries()) if (!isInGap(at)) assert.equal(await site.count({ at }), n + 1);
      assert.deepEqual([await codes(db), await backupsOf(db)], [['archiveGap'], 0]);
      site.pass(2 * DAY_MS);
      assert.deepEqual([await codes(db), (await db.status()).archive.gaps], [[], gaps]);
    });
  }

  test('that forbids deletions and overwrites takes flushes, backups and a restart', async (t) => {
    const store = new Store();
    const adapter = store.adapter();
    adapter.before = (method, key) => {
      if (['batch', 'delete'].includes(method) || (method === 'put' && store.values.has(key))) throw new Error('locked');
    };
    const site = await setUp(t, adapter);
    const db = await site.open('data', { days: 1, encryptionKey: OLD_KEY });
    for (let day = 0; day < 4; day += 1) {
      await site.write(db);
      await backUp(db);
      site.pass(DAY_MS);
    }
    await db.flushArchive({ restart: true });
    assert.deepEqual([await codes(db), await backupsOf(db)], [[], 4]);
  });

  test('keeps what has left the window for a restore that has begun', async (t) => {
    const site = await setUp(t);
    const db = await site.open('data', { days: 1 });
    const at = await site.write(db);
    await site.write(db);
    await db.session.persistence.shipper.flush({ base: true });
    await db.close();
    const onProgress = () => assert.fail('interrupted');
    await assert.rejects(site.restore('copy', { at, onProgress }, { archive: undefined }), /interrupted/);
    site.pass(2 * DAY_MS);
    for (const _ of [1, 2]) await site.cli('prune');
    await assert.rejects(site.count({ at }), { name: 'InvalidRestoreTimeException' });
    assert.equal((await site.files(/base\/./)).length, 2);
    assert.equal((await (await site.restore('copy', { at }, { archive: undefined })).scan({ TableName })).Count, 1);
    await site.pruneAfter(1);
    assert.equal((await site.files(/base\/./)).length, 1);
  });
});

test('a restart that damage would keep from finishing is rejected, and the archive continues', async (t) => {
  const site = await setUp(t);
  const db = await site.open('data');
  await db.documentClient().put({ TableName, Item: { id: -1, bytes: randomBytes(100_000) } });
  await db.compact();
  await site.write(db);
  const incarnation = await incarnationOf(db);
  for (const name of await readdir(site.pathOf('data'), { recursive: true })) {
    const path = site.pathOf(join('data', name));
    const bytes = /segment/.test(name) && (await readFile(path).catch(() => {}));
    if (bytes?.length > 100_000) await writeFile(path, bytes.fill(0, 50_000, 50_100));
  }
  await assert.rejects(db.flushArchive({ restart: true }), { reason: 'damaged', message: /not restarted/ });
  await site.write(db);
  assert.deepEqual([await incarnationOf(db), await site.count()], [incarnation, 3]);
});

test('a dropped option is a warning that is logged once, unless it is false', async (t) => {
  const site = await setUp(t);
  const name = 'dropped';
  await site.withoutArchive('plain', 0);
  await site.withoutArchive('plain', 0);
  await site.closed('data', 1, { name });
  for (const [archive, lines] of [
    [false, 0],
    [undefined, 1],
    [undefined, 1],
  ]) {
    const db = await site.open('data', { name, archive });
    assert.equal(site.logged.filter((line) => line.includes('had an archive')).length, lines);
    assert.deepEqual(await codes(db).finally(() => db.close()), archive === false ? [] : ['archiveOff']);
  }
});
