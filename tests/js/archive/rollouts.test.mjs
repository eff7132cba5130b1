// Disposable servers that start beside each other, or many times. They have no lease, like those of 0.8.0 and those that are cut off.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, mock, test } from 'node:test';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';
import { backUp, codes, incarnationOf, setUp, TableName } from './histories-support.mjs';
import { DAY_MS } from './shipping-support.mjs';

const { LeaseKeeper } = await load('deployments/archive/disposable/lease-keeper.js');
for (const method of ['acquire', 'resume', 'attach']) mock.method(LeaseKeeper.prototype, method, async () => {});

const DISPOSABLE = { restoreIfEmpty: true };
const AMBIGUOUS = { reason: 'taken', message: /ambiguous/ };

const countOf = async (db) => (await db.scan({ TableName })).Count;
const put = (db, id, more) => db.documentClient().put({ TableName, Item: { id, ...more } });

/** As if the old server ran release 0.3.0. */
function forgetOverlap({ values }) {
  for (const key of values.keys()) if (key.includes('/overlap/')) values.delete(key);
}

/** `old` is a running server with one item. */
async function deployment(t, bucket) {
  const site = await setUp(t, bucket);
  let starts = 0;
  const start = (options) => site.open(`server-${starts++}`, { ...DISPOSABLE, ...options });
  const restart = async (times = 1, options = {}) => {
    for (let n = 0; n < times; n += 1) await (await start(options)).close();
  };
  const assertStarts = async (count) => {
    const db = await start();
    assert.deepEqual([await countOf(db), await codes(db)], [count, []]);
    return db;
  };
  const old = await start({ restoreIfEmpty: false });
  await site.write(old);
  return { site, old, start, restart, assertStarts };
}

describe('a successor without changes', () => {
  test('is no rival, and stays after its ancestors have expired, until it uploads a change', async (t) => {
    const { site, old, start, assertStarts } = await deployment(t);
    const cancelled = await start();
    await site.write(old);
    assert.deepEqual([await codes(old), await codes(cancelled)], [[], ['archiveConflict']]);
    await assert.rejects(site.cli('remove', '--incarnation', await incarnationOf(old)), /--force/);
    for (const db of [old, cancelled]) await db.close();
    assert.deepEqual([await site.states(), await site.count()], [['live ok', 'live ok'], 2]);
    for (const count of [2, 3]) {
      const db = await assertStarts(count);
      await site.write(db);
      await db.close();
      await site.pruneAfter(36);
    }
    assert.deepEqual(await site.states(), ['live ok', 'live ok']);
    await site.closed('server-1', 1);
    await assert.rejects(start(), AMBIGUOUS);
  });

  const CANCELLED = {
    'in a crash loop': ({ restart }) => restart(6),
    'with followers': ({ site, restart }) => restart(1, { storage: { directory: site.pathOf('shared'), followers: true } }),
    'from Snowglobe.restore()': async ({ site }) => (await site.restore('rehearsal')).close(),
    'that was read, compacted and reopened': async ({ site, start }) => {
      const db = await start();
      await countOf(db);
      await db.compact();
      await db.close();
      await site.closed('server-1', 0, DISPOSABLE);
    },
  };
  for (const [name, cancel] of Object.entries(CANCELLED)) {
    test(`${name} does not hide the last write of its source`, async (t) => {
      const servers = await deployment(t, new MemoryBucket());
      await cancel(servers);
      await put(servers.old, -1);
      await servers.old.close();
      await servers.assertStarts(2);
    });
  }

  test('in a crash loop does not hide an upload of a source that adds no note', async (t) => {
    const bucket = new MemoryBucket();
    const { old, restart, assertStarts } = await deployment(t, bucket);
    await restart(4);
    await put(old, -1);
    await old.close();
    forgetOverlap(bucket);
    await assertStarts(2);
  });

  test('is no rival of a simultaneous start', async (t) => {
    for (const writer of [0, 1, undefined]) {
      await t.test(`writer ${writer}`, async (t) => {
        const { site, old, start, assertStarts } = await deployment(t, new MemoryBucket());
        await old.close();
        const servers = await Promise.all([start(), start()]);
        if (writer !== undefined) await site.write(servers[writer]);
        for (const db of servers) await db.close();
        await assertStarts(writer === undefined ? 1 : 2);
      });
    }
  });

  test('takes over from a source that stops without a further write', async (t) => {
    const { site, old, start, assertStarts } = await deployment(t, new MemoryBucket());
    const next = await start();
    await old.flushArchive();
    await old.close();
    await site.write(next);
    await assertStarts(2);
  });

  test('does not stand in for a later state that is damaged', async (t) => {
    const { site, old, start, restart } = await deployment(t);
    await restart();
    await site.write(old);
    await old.close();
    await site.lose((await site.files(/base\/./))[0]);
    await assert.rejects(start(), AMBIGUOUS);
  });

  test('nor for one whose rehearsal was deleted', async (t) => {
    const { site, old, start, restart } = await deployment(t);
    await restart();
    await site.write(old);
    const incarnation = await incarnationOf(old);
    await old.close();
    await restart();
    await site.delete('server-2');
    await site.pruneAfter(36);
    await assert.rejects(start(), AMBIGUOUS);
    assert.equal(await site.count({ incarnation }), 2);
  });

  test('nor for one that was deleted, even after a backup', async (t) => {
    const { site, old, start } = await deployment(t, new MemoryBucket());
    const cancelled = await start();
    await site.write(old);
    await old.close();
    await site.delete('server-0');
    await backUp(cancelled);
    await assert.rejects(start(), AMBIGUOUS);
  });
});

const CHANGES = {
  'an item': async (start) => put(await start(), -1),
  'a compressed item': async (start) => put(await start(), -1, { text: 'x'.repeat(100_000), bytes: randomBytes(200) }),
  'a deletion': async (start) => (await start()).documentClient().delete({ TableName, Key: { id: 0 } }),
  'a new table': (start) => start({ template: { ...ID_TABLE, TableName: 'Added' } }),
  'a deleted table': async (start) => (await start()).deleteTable({ TableName }),
  'a new version': (start) => start({ version: 2 }),
  'a backup': async (start) => backUp(await start()),
};
for (const [name, change] of Object.entries(CHANGES)) {
  test(`a successor with ${name} is a rival`, async (t) => {
    const { site, old, start } = await deployment(t, new MemoryBucket());
    let successor;
    await change(async (options) => (successor = await start(options)));
    await successor.close();
    await site.write(old);
    assert.deepEqual(await codes(old), ['archiveConflict']);
    await assert.rejects(start(), AMBIGUOUS);
    await assert.rejects(site.count(), /several histories/);
  });
}

for (const fault of ['fails', 'hangs']) {
  test(`a server uploads although the listing of its successors ${fault}`, async (t) => {
    const bucket = new MemoryBucket();
    const { old, assertStarts } = await deployment(t, bucket);
    await codes(old);
    const { create, list } = bucket;
    const uploaded = new Promise((resolve) => {
      bucket.create = (key, value) => create(key, value).finally(() => key.includes('/log/') && resolve());
    });
    bucket.list = (prefix) => (fault === 'fails' ? Promise.reject(new Error('down')) : uploaded.then(() => list(prefix)));
    await put(old, -1);
    const closed = old.close();
    await Promise.race([uploaded, closed]);
    bucket.list = list;
    await closed;
    await assertStarts(2);
  });
}

describe('after many starts', () => {
  const STARTS = Number(process.env.STARTS ?? 12);

  for (const writes of [false, true]) {
    test(`${writes ? 'with' : 'without'} writes, the calls before serving stay constant`, async (t) => {
      const bucket = new MemoryBucket();
      let calls = 0;
      for (const name of ['get', 'list', 'put', 'create', 'delete', 'batch']) {
        const call = bucket[name];
        bucket[name] = (...args) => ++calls && call(...args);
      }
      const { site, old, start } = await deployment(t, bucket);
      await old.close();
      const counts = {};
      for (let number = 2; number <= STARTS; number += 1) {
        site.pass(DAY_MS / 8);
        calls = 0;
        const db = await start();
        counts[number] = calls;
        if (writes) await put(db, number);
        await db.close();
      }
      t.diagnostic(`calls of start 5: ${counts[5]}; of start ${STARTS}: ${counts[STARTS]}`);
      assert.ok(counts[STARTS] <= counts[5] * 1.1, JSON.stringify(counts));
    });
  }

  for (const finder of ['itself', 'a later server']) {
    test(`a write to the first server stops further starts, once ${finder} has checked`, async (t) => {
      const bucket = new MemoryBucket();
      const { site, old, start, restart } = await deployment(t, bucket);
      await site.closed('second', 1, DISPOSABLE);
      await restart(5);
      await put(old, -1);
      await old.close();
      if (finder !== 'itself') {
        forgetOverlap(bucket);
        assert.deepEqual(await codes(await start()), ['archiveConflict']);
      }
      await assert.rejects(start(), AMBIGUOUS);
    });
  }

  test('a write to the first server stops further starts, even if it is killed at its upload', async (t) => {
    const bucket = new MemoryBucket();
    const { site, old, start, restart } = await deployment(t, bucket);
    await site.closed('second', 1, DISPOSABLE);
    await restart(5);
    const { create } = bucket;
    let atUpload;
    bucket.create = async (key, value) => {
      const isStored = await create(key, value);
      if (key.includes('/log/')) atUpload ??= [...bucket.values];
      return isStored;
    };
    await put(old, -1);
    await old.close();
    bucket.values.clear();
    for (const entry of atUpload) bucket.values.set(...entry);
    await assert.rejects(start(), AMBIGUOUS);
  });

  test('so does a write to a directory without restoreIfEmpty', async (t) => {
    const site = await setUp(t, new MemoryBucket());
    const old = await site.open('data');
    await site.write(old);
    for (let n = 0; n < 5; n += 1) await site.closed(`server-${n}`, 1, DISPOSABLE);
    await put(old, -1);
    await old.close();
    await assert.rejects(site.open('next', DISPOSABLE), AMBIGUOUS);
  });

  test('a server whose clock is behind is continued', async (t) => {
    const { site, old, restart, assertStarts } = await deployment(t, new MemoryBucket());
    await old.close();
    await restart(5);
    site.pass(-DAY_MS);
    await site.write(await assertStarts(1));
    await assertStarts(2);
  });

  test('servers that never live long still expire the earlier copies', async (t) => {
    const bucket = new MemoryBucket();
    const { site, old, restart } = await deployment(t, bucket);
    await old.close();
    await restart(5);
    site.pass(37 * DAY_MS);
    await restart();
    assert.equal((await bucket.list('_databases/')).length, 2);
  });
});

test('the frozen buckets of tests/released/archive-rollouts.mjs keep their meaning', async (t) => {
  const fixture = JSON.parse(readFileSync(new URL('../../released/archive-rollouts.json', import.meta.url)));
  for (const [name, values] of Object.entries(fixture)) {
    await t.test(name, async (t) => {
      const entries = Object.entries(values).map(([key, value]) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
      const db = await (await setUp(t, new MemoryBucket(entries))).open('next', DISPOSABLE);
      assert.deepEqual([await countOf(db), await codes(db)], [2, []]);
    });
  }
});
