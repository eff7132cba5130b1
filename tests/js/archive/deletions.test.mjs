// The deletion of a directory that was restored from another one's archive.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { scaled } from '../../support/scale.mjs';
import { backUp, backupsOf, codes, incarnationOf, setUp, TableName } from './histories-support.mjs';

const DISPOSABLE = { restoreIfEmpty: true };
const STARTS = {
  restoreIfEmpty: (site, options) => site.open('rehearsal', { ...DISPOSABLE, ...options }),
  'Snowglobe.restore()': (site, options) => site.restore('rehearsal', {}, options),
};

const countOf = async (db) => (await db.scan({ TableName })).Count;
const noticeOf = (site) => site.logged.find((line) => line.includes('archive remove')) ?? '';

async function rehearse(site, start = STARTS.restoreIfEmpty, options = {}) {
  const db = await start(site, options);
  await site.write(db);
  await db.close();
  site.logged.length = 0;
  await site.delete('rehearsal');
}

const assertNoStart = (site, incarnation) =>
  assert.rejects(site.open('next', DISPOSABLE), {
    reason: 'taken',
    message: new RegExp(`${incarnation}.*archive choose.*archive remove`),
  });

for (const [name, start] of Object.entries(STARTS)) {
  describe(`a deleted rehearsal by ${name}`, () => {
    for (const hasBackup of scaled([name === 'restoreIfEmpty'], [true, false])) {
      test(`spares a stopped database ${hasBackup ? 'with' : 'without'} a backup, which starts once it is chosen`, async (t) => {
        const site = await setUp(t);
        const db = await site.open('production');
        await site.write(db, 2);
        if (hasBackup) await backUp(db);
        const incarnation = await incarnationOf(db);
        await db.close();
        await rehearse(site, start);
        assert.match(noticeOf(site), new RegExp(incarnation));
        for (const days of [0, 36, 36]) {
          await site.pruneAfter(days);
          assert.match(noticeOf(site), new RegExp(incarnation));
          await assertNoStart(site, incarnation);
        }
        assert.equal((await site.states()).length, 1);
        await site.cli('choose', '--incarnation', incarnation);
        const next = await site.open('next', DISPOSABLE);
        assert.deepEqual([await countOf(next), await backupsOf(next), await codes(next)], [2, hasBackup ? 1 : 0, []]);
        await site.cli('prune');
        assert.equal(noticeOf(site), '');
      });
    }

    test('does not matter once the idle database has checked its archive', async (t) => {
      const site = await setUp(t);
      const db = await site.open('production');
      await site.write(db, 2);
      await rehearse(site, start);
      await db.flushArchive();
      await db.close();
      await site.pruneAfter(36);
      assert.deepEqual([noticeOf(site), await countOf(await site.open('next', DISPOSABLE))], ['', 2]);
    });
  });
}

test('a deleted server can be created again once the named ancestors are removed', async (t) => {
  const site = await setUp(t);
  const ancestors = [await site.closed('first', 1), await site.closed('second', 1, DISPOSABLE)];
  await rehearse(site);
  assert.match(noticeOf(site), new RegExp(ancestors.join(', ')));
  for (const incarnation of ancestors.reverse()) {
    await assertNoStart(site, incarnation);
    await site.cli('remove', '--incarnation', incarnation);
  }
  await assert.rejects(site.open('next', DISPOSABLE), /it was deleted.*start once without/);
  assert.equal(await countOf(await site.open('next')), 0);
});

test('earlier copies expire beside the last one that was not deleted', async (t) => {
  const site = await setUp(t);
  for (const name of ['first', 'second']) await site.closed(name, 1, { restoreIfEmpty: name === 'second' });
  await rehearse(site);
  await site.pruneAfter(36);
  assert.deepEqual([await site.states(), await site.count()], [['continued ok'], 2]);
});

test('a deleted rehearsal with a longer period is no copy of its source', async (t) => {
  const site = await setUp(t);
  const incarnation = await site.closed('production', 2, { days: 1 });
  await rehearse(site);
  await site.pruneAfter(2);
  assert.equal(await site.count({ incarnation }), 2);
});

test('nor is a later restore to an earlier time', async (t) => {
  const site = await setUp(t);
  const db = await site.open('production');
  const [at] = [await site.write(db), await site.write(db)];
  const incarnation = await incarnationOf(db);
  await db.close();
  await rehearse(site);
  await (await site.restore('earlier', { incarnation, at })).close();
  await site.pruneAfter(36);
  assert.deepEqual([await site.states(), await site.count({ incarnation })], [['replaced ok', 'live ok'], 2]);
});

for (const order of ['before', 'after']) {
  test(`an empty start ${order} the deletion is not continued until it is chosen`, async (t) => {
    const site = await setUp(t);
    let empty = order === 'before' && (await site.closed('empty', 0));
    const production = await site.closed('production', 2);
    await rehearse(site, STARTS['Snowglobe.restore()']);
    empty ||= await site.closed('empty', 0);
    await assertNoStart(site, production);
    await site.cli('choose', '--incarnation', empty);
    for (const name of ['next', 'last']) {
      site.logged.length = 0;
      await site.closed(name, 0, DISPOSABLE);
      assert.match(noticeOf(site), new RegExp(production));
    }
  });
}

test('a default restore does not choose between a deleted rehearsal and its source', async (t) => {
  const site = await setUp(t);
  const production = await site.closed('production', 2);
  await rehearse(site);
  await assert.rejects(site.count(), new RegExp(`several histories.*${production}.*destroyed`));
  assert.equal(await site.count({ incarnation: production }), 2);
});

test('a deletion names no ancestor that is live', async (t) => {
  const site = await setUp(t);
  await site.closed('production', 2);
  await site.closed('rehearsal', 1, DISPOSABLE);
  await site.closed('production', 1);
  site.logged.length = 0;
  await site.delete('rehearsal');
  assert.deepEqual(site.logged, []);
});

test('a deletion names its parent if the bucket fails after the marker', async (t) => {
  const bucket = new MemoryBucket();
  const site = await setUp(t, bucket);
  const production = await site.closed('production', 2);
  const { list } = bucket;
  const isMarked = () => [...bucket.values.keys()].some((key) => key.endsWith('/destroyed'));
  bucket.list = (prefix) => (isMarked() ? Promise.reject(new Error('offline')) : list(prefix));
  await rehearse(site);
  assert.deepEqual([site.logged.length, noticeOf(site).includes(production)], [1, true]);
});
