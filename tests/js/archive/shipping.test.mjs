// Shipping from one directory. The deployment `archived` of the model test adds random faults.

import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { MemoryStorage } from 'snowglobe';
import { ENCRYPTION_KEY, OPTIONS } from '../../released/program.mjs';
import { fallBehind, loadSite, SHIPPING } from '../../released/shipping.mjs';
import { until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { encryptionKey, put, temporaryDirectory } from '../support/layouts.mjs';
import { DAY_MS, down, never, Site, Snowglobe } from './shipping-support.mjs';

const { Backlog } = await load('database/archive/backlog.js');
const { HELD_BYTES_MAX } = await load('database/archive/shipper.js');

const IN_GAP = { name: 'InvalidRestoreTimeException' };
const open = (t, options) => new Site(t).open(options);

/** Heals the bucket, and restores the latest state and these earlier ones. */
async function assertRestorable(site, points = [], options = {}) {
  site.bucket.before = undefined;
  await site.db.flushArchive();
  assert.equal(await site.restored({}, options), site.count);
  for (const point of points) assert.equal(await site.restored(point, options), point.count);
}

async function withFirstUpload(t, options) {
  const site = await open(t, options);
  const first = await site.write(5);
  await site.db.flushArchive();
  return { site, first };
}

async function assertGap(site, first, lost) {
  await assertRestorable(site, [first]);
  await assert.rejects(site.restored(lost), IN_GAP);
  const { from, to } = site.shipper.status().gap;
  assert.ok(first.at < from && from <= lost.at && lost.at < to);
  assert.equal(site.logged.filter((line) => line.includes('has a gap')).length, 1);
}

describe('the option', () => {
  const archive = { storage: new Store().adapter() };
  const storage = { directory: 'unused' };

  test('is validated, and rejected where it is not supported', async () => {
    for (const [options, message] of [
      [{ archive }, /requires a directory or a Durable Object/],
      [{ archive, storage: new MemoryStorage() }, /requires a directory/],
      [{ archive, storage: new Store().adapter() }, /requires a directory/],
      [{ archive, storage, readOnly: true }, /readOnly/],
      [{ storage, archive: archive.storage }, /^archive is /],
      [{ storage, archive: { storage: { secretAccessKey: 'secret' } } }, /^archive.storage is '\(hidden\)'/],
      [{ storage, archive: { storage: new MemoryStorage() } }, /create\(\)/],
      [{ storage, archive: { ...archive, days: 0 } }, /^archive.days/],
      [{ storage, archive: { ...archive, intervalMs: Number.NaN } }, /^archive.intervalMs/],
      [{ storage, archive: { ...archive, interval: 1 } }, /^Unknown archive option/],
    ]) {
      await assert.rejects(Snowglobe.open(options), { name: 'TypeError', message });
    }
    await assert.rejects(Snowglobe.openRegions(['eu-west-1'], { archive, storage }), /does not support the option archive/);
  });

  test('is not inherited by a fork', async (t) => {
    const fork = await (await open(t)).db.fork();
    await assert.rejects(fork.flushArchive(), /requires the option archive/);
    await fork.close();
  });
});

describe('uploads', () => {
  test('follow the interval, and nothing is due afterwards', async (t) => {
    const site = await open(t, { intervalMs: 5 });
    await site.write();
    await until(() => site.db.session.persistence.jobs.own.every((job) => job.status()?.name !== 'upload'));
    assert.deepEqual(site.shipper.status(), { intervalMs: 5, unshippedBytes: 0 });
    assert.equal(await site.restored(), 1);
  });

  test('include relaxed writes at close()', async (t) => {
    const site = await open(t, { durability: 'relaxed' });
    site.bucket.calls.length = 0;
    await site.write(3);
    assert.deepEqual(site.bucket.calls, []);
    await site.db.close();
    assert.equal(await site.restored(), 3);
  });

  test('start at 4 MB; a base follows 16 MB, and logs overtake it', async (t) => {
    const { site } = await withFirstUpload(t, { compression: false });
    const large = { text: 'x'.repeat(300_000) };
    await site.write(45, large);
    await until(() => site.store.keys('log').length > 2);
    await site.db.compact();
    let isHeld = false;
    const gate = {};
    const released = new Promise((resolve) => (gate.release = resolve));
    site.bucket.before = (method, key) => {
      if (method !== 'create' || !key.includes('/segment/')) return;
      isHeld = true;
      return released;
    };
    for (let n = 0; !isHeld; n += 1) {
      assert.ok(n < 200);
      await put(site.db, 5, { ...large, n });
      // The simulated directory never reaches the event loop.
      await new Promise((resolve) => setTimeout(resolve));
    }
    await site.write();
    const flushed = site.db.flushArchive();
    await site.db.compact();
    gate.release();
    await flushed;
    assert.equal(site.store.keys('base').length, 1);
    await until(() => site.store.keys('base').length === 2);
    await assertRestorable(site);
  });

  test('prune a quiet database once a newer base has left the window', async (t) => {
    const { site, first } = await withFirstUpload(t, { days: 1 });
    const [oldest] = site.store.keys('base');
    await site.db.compact();
    for (const isDone of [() => site.store.keys('base').length > 1, () => !site.store.values.has(oldest)]) {
      site.now += 31 * DAY_MS;
      await site.write();
      await site.db.flushArchive();
      await until(isDone);
    }
    await assertRestorable(site);
    await assert.rejects(site.restored(first), IN_GAP);
  });

  for (const [index, release] of ['f818af5', '22eaf85', 'b84d15f', 'format-10'].entries()) {
    test(`start from a database of ${release}`, async (t) => {
      const [directory, archive] = [await temporaryDirectory(t), { storage: new Store().adapter() }];
      await cp(new URL(`../../released/fixtures/${release}/folder`, import.meta.url), directory, { recursive: true });
      const options = { ...OPTIONS, ...(index >= 2 && { encryptionKey: ENCRYPTION_KEY }) };
      const db = await Snowglobe.open({ ...options, storage: { directory }, archive });
      await db.flushArchive();
      const copy = await Snowglobe.restore({ archive }, { storage: 'memory', ...options });
      const rows = async (from) => new Set((await from.scan({ TableName: 'Readings' })).Items);
      assert.deepEqual(await rows(copy), await rows(db));
      await Promise.all([db.close(), copy.close()]);
    });
  }

  test('start from a restored snapshot', async (t) => {
    const site = await open(t, { archive: undefined });
    await site.write(3);
    const options = { storage: { directory: await temporaryDirectory(t) }, archive: { storage: site.bucket } };
    await (await Snowglobe.restore(await site.db.snapshot(), options)).close();
    assert.equal(await site.restored(), 3);
  });

  test('never include a damaged segment', async (t) => {
    const site = await open(t, { archive: undefined });
    await site.write(20);
    await site.db.compact();
    const [key] = await site.folder.list('snowglobe/segment/');
    const value = await site.folder.get(key);
    await site.folder.put(key, value.with(-1, value.at(-1) ^ 1));
    await site.reopen();
    await assert.rejects(site.db.flushArchive(), { reason: 'damaged' });
    assert.deepEqual(site.store.keys('segment'), []);
    assert.ok((await site.db.status()).problems.some(({ code }) => code === 'dataDamaged'));
    await site.folder.put(key, value);
    await assertRestorable(site);
  });
});

describe('a failing bucket', () => {
  test('loses nothing across compactions and crashes, and the held data is deleted after its upload', async (t) => {
    const site = await open(t, { archive: undefined });
    const points = [await site.write(50)];
    await site.db.compact();
    site.bucket.before = down;
    await site.reopen();
    for (let round = 0; round < 3; round += 1) {
      points.push(await site.write(20));
      await site.db.compact();
      await assert.rejects(site.db.flushArchive(), /the bucket is down/);
      await site.crash();
      await site.open();
    }
    const { unshippedBytes, error } = site.shipper.status();
    assert.ok(unshippedBytes > 60_000 && unshippedBytes < 70_000 && /down/.test(error), `${unshippedBytes} ${error}`);
    assert.ok((await site.storedBytes('segment')) > 160_000);
    await assertRestorable(site, points);
    await until(async () => (await site.storedBytes('journal')) + (await site.storedBytes('segment')) < 125_000);
  });

  test('leaves the first writes of a new database restorable', async (t) => {
    const site = await open(t);
    site.bucket.before = down;
    const points = [await site.write(), await site.write()];
    await site.db.compact();
    await site.reopen();
    await assertRestorable(site, points);
  });

  test('leaves no gap at a checkpoint that commits', async (t) => {
    const site = await open(t);
    await fallBehind(site);
    await assertRestorable(site, [{ at: site.now - 1_000, count: 2 }]);
    assert.equal(site.shipper.status().gap, undefined);
  });

  test('is caught up from the stored progress of an earlier release', async (t) => {
    const site = await loadSite(SHIPPING, new Site(t));
    const points = [1, 2].map((count) => ({ at: site.now + 2_000 * count, count }));
    await Object.assign(site, { now: site.now + 60_000, count: 3 }).open();
    await assertRestorable(site, points);
    assert.equal(site.store.keys('index').length, 1);
  });

  test('that hangs blocks neither open(), a write nor close()', async (t) => {
    const { site } = await withFirstUpload(t);
    await site.db.close();
    site.bucket.before = never;
    await site.open();
    await site.write();
    const flushed = assert.rejects(site.db.flushArchive(), { name: 'DatabaseClosedError' });
    await site.db.close();
    await flushed;
    site.bucket.before = undefined;
    await assertRestorable(await site.open());
  });

  test('that was emptied gets a full copy, with the key', async (t) => {
    const { site } = await withFirstUpload(t, { encryptionKey });
    site.store.values.clear();
    await assertRestorable(site, [], { encryptionKey });
    await site.db.close();
    site.store.values.clear();
    await site.open({ encryptionKey });
    await until(() => site.store.keys('index').length > 0);
    assert.equal(await site.restored({}, { encryptionKey }), 5);
  });
});

describe('a gap follows', () => {
  async function writeAndCompact(site) {
    const lost = await site.write(60);
    await site.write(60);
    await site.db.compact();
    return lost;
  }

  test('the limit of the unshipped journal', async (t) => {
    const { directory } = HELD_BYTES_MAX;
    t.after(() => Object.assign(HELD_BYTES_MAX, { directory }));
    HELD_BYTES_MAX.directory = 100_000;
    const { site, first } = await withFirstUpload(t);
    site.bucket.before = down;
    const lost = await writeAndCompact(site);
    assert.ok((await site.storedBytes('journal')) < 1_000);
    assert.deepEqual(site.shipper.status().gap, { from: lost.at });
    await assertGap(site, first, lost);
  });

  test('a lack of space, which rejects no write', async (t) => {
    const { site, first } = await withFirstUpload(t, { compression: false });
    site.bucket.before = down;
    site.volume.quotaBytes = 3_000_000;
    const lost = await site.write();
    site.now += 2_000;
    for (let n = 0; n < 150; n += 1) await put(site.db, 0, { n, text: 'x'.repeat(50_000) });
    await assertGap(site, first, lost);
  });

  for (const isArchived of [true, false]) {
    test(`a single commit that only a later checkpoint has, ${isArchived ? 'in an outage' : 'without the option'}`, async (t) => {
      const { directory } = HELD_BYTES_MAX;
      t.after(() => Object.assign(HELD_BYTES_MAX, { directory }));
      HELD_BYTES_MAX.directory = 100_000;
      const { site, first } = await withFirstUpload(t, { compression: false });
      if (isArchived) site.bucket.before = down;
      else await site.reopen({ archive: undefined });
      const lost = await site.write(1, { text: 'x'.repeat(150_000) });
      site.now += 60_000;
      await site.db.listTables({});
      await site.db.compact();
      await assertGap(isArchived ? site : await site.reopen(), first, lost);
    });
  }

  test('an opening without the option, if that has deleted the journal', async (t) => {
    const { site } = await withFirstUpload(t);
    await site.reopen({ archive: undefined });
    const first = await site.write();
    await site.reopen();
    await site.reopen({ archive: undefined });
    const lost = await writeAndCompact(site);
    await assertGap(await site.reopen(), first, lost);
  });
});

test('a progress that cannot be stored loses nothing', async (t) => {
  const { site } = await withFirstUpload(t);
  const store = site.folder.put.bind(site.folder);
  const { mock } = t.mock.method(site.folder, 'put', (key, value) => (key.endsWith('/archive') ? down() : store(key, value)));
  const points = [await site.write()];
  await site.db.flushArchive();
  await site.db.compact();
  points.push(await site.write(), await site.write());
  await site.db.compact();
  assert.ok(mock.calls.some((call) => call.arguments[0].endsWith('/archive')));
  await site.crash();
  await assertRestorable(await site.open(), points);
});

test('a damaged progress starts another incarnation', async (t) => {
  const { site } = await withFirstUpload(t);
  await site.folder.put('snowglobe/archive', new Uint8Array(20));
  await site.crash();
  site.now += 1;
  await (await site.open()).write();
  await site.db.flushArchive();
  assert.equal(site.store.keys('index').length, 2);
  // Nothing shows that both are the same database.
  await assert.rejects(site.restored(), /several histories/);
  await site.db.flushArchive({ restart: true });
  await assertRestorable(site);
});

test('after encryption is enabled, no upload has plaintext, and a new key reaches the bucket', async (t) => {
  const { site } = await withFirstUpload(t, { compression: false });
  site.bucket.before = down;
  await site.write(1, { text: 'confidential' });
  await site.reopen({ encryptionKey });
  await site.write(1, { text: 'confidential' });
  const hasSecret = (values) => [...values.values()].some((value) => value && Buffer.from(value).includes('confidential'));
  assert.ok(!hasSecret(site.volume.copy('/data')));
  await assertRestorable(site, [], { encryptionKey });
  assert.ok(!hasSecret(site.store.values));
  const [second, third] = [4, 5].map((byte) => new Uint8Array(32).fill(byte));
  await site.db.changeKey(second);
  await until(() => !site.shipper.status().isKeyPending);
  await assert.rejects(site.restored({}, { encryptionKey }), { reason: 'key' });
  await (await site.reopen({ encryptionKey: [third, second] })).db.close();
  assert.equal(await site.restored({}, { encryptionKey: third }), site.count);
});

test('a gap includes the commits of the previous owner, although the opening writes', async (t) => {
  const { site } = await withFirstUpload(t);
  await site.reopen();
  site.bucket.before = never;
  const missing = await site.write();
  await site.crash();
  site.now += 60_000;
  // As if the opening had a batch to commit before the encryption drops the journal.
  const { heldFrom } = Backlog.prototype;
  t.mock.method(Backlog.prototype, 'heldFrom', function (retained) {
    this.beforeWrite();
    return heldFrom.call(this, retained);
  });
  await site.open({ encryptionKey });
  await assertRestorable(site, [], { encryptionKey });
  await assert.rejects(site.restored(missing, { encryptionKey }), IN_GAP);
});

for (const kind of ['log', 'base'])
  test(`a rollback past a ${kind} stops the uploads and the hold until a restart`, async (t) => {
    const { site } = await withFirstUpload(t);
    await site.db.close();
    const copy = site.volume.copy('/data');
    await site.open();
    if (kind === 'base') await site.db.session.persistence.storeAll();
    const undone = await site.write(10);
    await site.db.close();
    site.volume.remove('/data');
    site.volume.restore(copy);
    site.count -= 10;
    await site.open();
    await site.write(2);
    await assert.rejects(site.db.flushArchive(), { reason: 'taken', message: /restart: true/ });
    await site.db.compact();
    assert.ok((await site.storedBytes('journal')) < 1_000);
    assert.equal((await site.reopen()).shipper.status().isStopped, true);
    await site.db.flushArchive({ restart: true });
    await assertRestorable(site, [undone]);
  });

test("a database with unshipped commits does not continue a copy's new chain", async (t) => {
  const { site } = await withFirstUpload(t);
  await site.db.close();
  const original = site.volume.copy('/data');
  await (await site.open({ archive: undefined })).write(10);
  await site.db.compact();
  await (await site.reopen()).db.close();
  site.volume.remove('/data');
  site.volume.restore(original);
  site.bucket.before = down;
  await site.open();
  for (let n = 0; n < 20; n += 1) await site.write();
  await site.crash();
  site.bucket.before = undefined;
  await assert.rejects((await site.open()).db.flushArchive(), { reason: 'taken' });
  assert.equal(await site.restored(), 15);
});

for (const writes of [0, 5]) {
  test(`a copy with another data key and ${writes} more commits does not replace the archive's key`, async (t) => {
    const { site } = await withFirstUpload(t);
    await site.db.close();
    const copy = site.volume.copy('/data');
    const { count } = await (await site.open({ encryptionKey })).write(10);
    await site.db.close();
    site.volume.remove('/data');
    site.volume.restore(copy);
    await site.open({ archive: undefined });
    for (let left = writes; left > 0; left -= 1) await site.write();
    await assert.rejects((await site.reopen({ encryptionKey })).db.flushArchive(), { reason: 'taken' });
    assert.equal(await site.restored({}, { encryptionKey }), count);
  });
}

test('a lost key is uploaded again; a lost base is reported until a restart', async (t) => {
  const { site } = await withFirstUpload(t, { encryptionKey, days: 1 });
  const { values } = site.store;
  assert.ok(values.delete([...values.keys()].find((key) => key.endsWith('/key'))));
  await assertRestorable(site, [], { encryptionKey });
  values.delete(site.store.keys('base')[0]);
  site.now += 2 * DAY_MS;
  await site.write();
  await site.db.flushArchive();
  assert.equal((await site.db.status()).problems[0].code, 'archiveGap');
  await site.db.flushArchive({ restart: true });
  assert.deepEqual((await site.db.status()).problems, []);
  await assertRestorable(site, [], { encryptionKey });
});

test('Snowglobe.delete() lets the archive expire, and the next database has its own', async (t) => {
  const { site, first } = await withFirstUpload(t);
  await site.db.close();
  await Snowglobe.delete({ storage: await site.mount(), archive: { storage: site.bucket } });
  assert.deepEqual(await site.folder.list(''), []);
  await site.folder.close();
  assert.equal([...site.store.values.keys()].filter((key) => key.endsWith('/destroyed')).length, 1);
  await Object.assign(site, { count: 0, now: site.now + 2_000 }).open();
  await site.write();
  await assertRestorable(site, [first]);
});

test('close() warns if it cannot upload the last writes, and leaves no exit listener', async (t) => {
  const listeners = process.listenerCount('beforeExit');
  const site = await new Site(t).open();
  await site.write();
  site.bucket.before = down;
  await site.db.close();
  assert.match(site.logged.at(-1), /before the last writes .* are archived .*the bucket is down/);
  assert.ok(process.listenerCount('beforeExit') <= listeners);
});
