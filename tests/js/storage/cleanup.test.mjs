// Obsolete data leaves the storage by a deadline, without further writes.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { until } from '../../support/storage.mjs';
import { openOn, QuotaStorage, range } from '../support/quota-storage.mjs';

const DAY = 86_400_000;
const SECRET = { note: incompressibleString(16, 'secret') };

/** A database with a secret in item 0. */
async function withSecret(t, { isExclusive = true, table, count = 5 } = {}) {
  const storage = new QuotaStorage(undefined, isExclusive);
  const time = { now: Date.UTC(2030, 0) };
  const reopen = (other = storage) => openOn(t, other, { clock: () => time.now });
  const opened = await reopen();
  await opened.create('Things', table);
  await Promise.all(range(count).map((id) => opened.put('Things', id, 50_000, id === 0 ? SECRET : {})));
  const hasSecret = () => storage.contains(SECRET.note);
  assert.ok(hasSecret());
  /** Opens and closes it after so many days. Returns the number of changes to the storage. */
  const visit = async (days, other = storage) => {
    let changes = 0;
    other.onChange = () => changes++;
    time.now += days * DAY;
    await (await reopen(other)).db.close();
    return changes;
  };
  return { ...opened, storage, time, visit, reopen, hasSecret };
}

test('inserts make no debt', async (t) => {
  const { db, visit } = await withSecret(t, { count: 30 });
  await db.close();
  assert.equal(await visit(100), 0);
});

test('a dropped table is gone after close, and after a crash within a day', async (t) => {
  const { db, storage, visit, hasSecret } = await withSecret(t, { count: 30 });
  await db.deleteTable({ TableName: 'Things' });
  const crashed = storage.copy();
  await db.close();
  assert.equal(hasSecret(), false);
  await visit(1, crashed);
  assert.ok(crashed.bytes() < 2_000, `${[...crashed.entries.keys()]}`);
});

test('a locked database catches up when it opens, once', async (t) => {
  const { db, remove, visit, hasSecret } = await withSecret(t);
  await remove('Things', 0);
  await db.close();
  assert.equal(await visit(0.5), 0);
  await visit(0.5);
  assert.equal(hasSecret(), false);
  assert.equal(await visit(100), 0);
});

test('a fenced database catches up at its first write', async (t) => {
  const { db, remove, visit, reopen, hasSecret } = await withSecret(t, { isExclusive: false });
  await remove('Things', 0);
  await db.close();
  assert.equal(await visit(2), 0);
  const writer = await reopen();
  await writer.put('Things', 9);
  await writer.db.close();
  assert.equal(hasSecret(), false);
});

test('a read starts the cleanup of an open database', async (t) => {
  const { db, put, time, hasSecret } = await withSecret(t);
  await put('Things', 0);
  time.now += DAY;
  await db.listTables();
  await until(() => !hasSecret());
});

test('one deletion rewrites a large table within 30 days, but not daily', async (t) => {
  const { db, storage, remove, visit, hasSecret } = await withSecret(t, { count: 200 });
  await db.compact();
  assert.ok(hasSecret());
  await remove('Things', 0);
  await db.close();
  await visit(1);
  assert.ok(storage.bytes('/journal/') < 1_000);
  assert.equal(await visit(20), 0);
  await visit(9);
  assert.equal(hasSecret(), false);
  assert.equal(await visit(100), 0);
});

test('stream records are deleted within a day of their expiry, and not before it', async (t) => {
  const table = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
  const { db, remove, visit, hasSecret } = await withSecret(t, { table });
  await remove('Things', 0);
  await db.close();
  await visit(0.99);
  assert.equal(hasSecret(), true);
  await visit(1);
  assert.equal(hasSecret(), false);
  assert.equal(await visit(100), 0);
});

test('a cleanup that a crash interrupts at any step is repeated', async (t) => {
  const { db, storage, remove, time, visit, hasSecret } = await withSecret(t);
  await db.compact();
  assert.ok(hasSecret());
  await remove('Things', 0);
  const crashes = [];
  storage.onChange = () => crashes.push(storage.copy());
  time.now += DAY;
  await db.listTables();
  await db.close();
  assert.ok(crashes.length > 3);
  for (const crash of crashes) {
    await visit(0, crash);
    assert.equal(crash.contains(SECRET.note), false);
  }
});

test('a cleanup that fails is reported, and retried after an hour', async (t) => {
  const { db, storage, remove, time, events, hasSecret } = await withSecret(t);
  await remove('Things', 0);
  storage.onChange = () => assert.fail('the disk fails');
  time.now += DAY;
  await until(() => db.listTables().then(() => events.length > 0));
  for (const _ of range(10)) await db.listTables();
  assert.deepEqual(events, ['growing failed']);
  storage.onChange = () => {};
  time.now += DAY / 24;
  await until(() => db.listTables().then(() => !hasSecret()));
});

test('the stored fixture has its deadline and its reserve', async (t) => {
  const fixture = JSON.parse(await readFile(new URL('../../released/debt.json', import.meta.url), 'utf8'));
  // A number is the length of a piece of the reserve.
  const decode = (value) => (typeof value === 'number' ? Buffer.alloc(value) : Buffer.from(value, 'base64'));
  const storage = new QuotaStorage(
    undefined,
    true,
    new Map(Object.entries(fixture).map(([key, value]) => [key, decode(value)])),
  );
  storage.quota = storage.bytes();
  for (const days of [0, 1]) {
    const { db, ids } = await openOn(t, storage, { clock: () => Date.UTC(2030, 0, 1 + days) });
    assert.deepEqual(await ids('Things'), [1]);
    await db.close();
    assert.equal(storage.contains('personal'), days === 0);
  }
});
