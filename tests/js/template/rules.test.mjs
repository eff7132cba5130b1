// rules.mjs in a process, and its cases that need no other host.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { checkFixture } from '../../released/template-ttl.mjs';
import { createInArchive } from '../../support/disposable.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';
import { ProcessHost } from './process-host.mjs';
import { expiring, testHandles, testRules } from './rules.mjs';

const hostOn = (t, storage, options) =>
  new ProcessHost(t, (given) => Snowglobe.open({ storage: storage(), ...given }), options);
const inDirectory = (followers) => (t) => {
  const { directory } = sharedDirectory(t);
  return hostOn(t, () => ({ directory, followers }));
};

testRules('a directory', inDirectory(false));
testRules('followers', inDirectory(true));
testHandles('followers', inDirectory(true));
testRules('an adapter', (t, storage = new MemoryStorage()) => hostOn(t, () => storage));
testRules('a shared store', (t, store = new Store()) => hostOn(t, () => store.adapter(), { atomicUpgrade: false }), {
  isAtomic: false,
});

const PAST = { expires: Date.UTC(2027, 0, 1) / 1_000 + 60 };
const at = (hours) => ({ virtual: Date.UTC(2027, 0, 1, hours) });

async function left(opening) {
  const db = await opening;
  await db.cluster.advance(600_000);
  return ids(db).finally(() => db.close());
}

async function fill(options) {
  const db = await Snowglobe.open({ clock: at(0), template: expiring(), ...options });
  await put(db, 'a', PAST);
  return db;
}

const quiet = (t) => t.mock.method(console, 'warn', () => {}).mock;

test('a TTL and the fact that a template has enabled it are stored together', async (t) => {
  quiet(t);
  const store = new Store();
  const states = [];
  const storage = LAYOUTS.locked(store);
  storage.before = () => void states.push(new Map(store.values));
  await (await fill({ storage })).close();
  let checked = 0;
  for (const values of states) {
    store.values = values;
    const db = await Snowglobe.open({ storage: LAYOUTS.locked(store), clock: at(0), template: NOTES });
    checked += (await db.describeTimeToLive(NOTES)).TimeToLiveDescription.TimeToLiveStatus === 'ENABLED';
    await put(db, 'a', PAST);
    assert.deepEqual(await left(db), ['a']);
  }
  assert.ok(checked > 0);
});

test('a pause survives a clock that was set back, a fork and a snapshot', async (t) => {
  quiet(t);
  const storage = new MemoryStorage();
  await (await fill({ storage })).close();
  const db = await Snowglobe.open({ storage, clock: at(-24), template: NOTES });
  await db.cluster.advance(48 * 3_600_000);
  const [snapshot, fork] = [await db.snapshot(), await db.fork()];
  assert.deepEqual([await left(fork), await left(db)], [['a'], ['a']]);
  const restore = (template) => left(Snowglobe.restore(snapshot, { storage: 'memory', clock: at(48), template }));
  assert.deepEqual([await restore(NOTES), await restore(expiring())], [['a'], []]);
});

test("a template's TTL that the application enables after a restore is paused when it leaves the template", async (t) => {
  quiet(t);
  const [bucket, storage] = [new MemoryBucket(), { directory: sharedDirectory(t).directory }];
  const original = { storage: { directory: sharedDirectory(t).directory }, archive: { storage: bucket } };
  const first = await Snowglobe.open({ ...original, template: expiring(), version: 1 });
  await put(first, 'a');
  await first.close();
  const restored = await Snowglobe.restore(
    { archive: bucket, from: 'snowglobe' },
    { storage, template: expiring(), version: 1 },
  );
  await restored.updateTimeToLive({ TableName: 'Notes', TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  await put(restored, 'b', { expires: Math.floor(Date.now() / 1_000) + 600 });
  await restored.close();
  let now = Date.now();
  for (const [template, expected] of [
    [NOTES, ['a', 'b']],
    [expiring(), ['a']],
  ]) {
    const db = await Snowglobe.open({ storage, template, version: 1, clock: () => now });
    for (const ms of [0, 3_600_000, 10_000]) {
      now += ms;
      await put(db, 'a');
    }
    assert.deepEqual(await ids(db).finally(() => db.close()), expected);
  }
});

test('restoreIfEmpty brings a pause with the TTL', async (t) => {
  quiet(t);
  const archive = { storage: new MemoryBucket(), restoreIfEmpty: true, intervalMs: 0 };
  let now = Date.now();
  const open = (template) =>
    Snowglobe.open({ storage: { directory: sharedDirectory(t).directory }, archive, template, clock: () => now });
  await createInArchive(Snowglobe, { archive, clock: () => now });
  const first = await open(expiring());
  await put(first, 'a', { expires: Math.floor(now / 1_000) + 600 });
  await first.close();
  for (const [template, expected] of [
    [NOTES, ['a', 'tick']],
    [undefined, ['a', 'tick']],
    [expiring(), ['tick']],
  ]) {
    const db = await open(template);
    for (const ms of [0, 3_600_000, 10_000]) {
      now += ms;
      await put(db, 'tick');
    }
    assert.deepEqual(await ids(db).finally(() => db.close()), expected);
  }
});

test('a full storage opens with a paused TTL, and stores the pause once it has room', async (t) => {
  quiet(t);
  t.mock.method(console, 'error', () => {});
  const store = new Store();
  await (await fill({ storage: LAYOUTS.locked(store) })).close();
  const storage = LAYOUTS.locked(store);
  storage.before = (method) => {
    if (method === 'put') throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
  };
  const db = await Snowglobe.open({ storage, clock: at(1), template: NOTES });
  await db.cluster.advance(600_000);
  assert.deepEqual(await ids(db), ['a']);
  await assert.rejects(db.close(), /no space/);
  for (const template of [NOTES, undefined])
    assert.deepEqual(await left(Snowglobe.open({ storage: LAYOUTS.locked(store), clock: at(1), template })), ['a']);
});

test('close() reports an unstored pause only while the storage still fails', async (t) => {
  quiet(t);
  t.mock.method(console, 'error', () => {});
  const store = new Store();
  await (await fill({ storage: LAYOUTS.locked(store) })).close();
  const storage = LAYOUTS.locked(store);
  storage.before = (method) => {
    if (method === 'put') throw new Error('the storage is down');
  };
  const db = await Snowglobe.open({ storage, clock: at(1), template: NOTES });
  assert.equal((await db.status()).problems[0].code, 'storageFailing');
  storage.before = () => {};
  await db.close();
  assert.deepEqual(await left(Snowglobe.open({ storage: LAYOUTS.locked(store), clock: at(1) })), ['a']);
});

test('a script without version leaves the steps to the application, and status() advises no version without upgrade', async () => {
  const storage = new MemoryStorage();
  await (await fill({ storage, version: 1 })).close();
  const script = await Snowglobe.open({ storage, clock: at(1), template: expiring() });
  await script.cluster.advance(600_000);
  const [{ code, action }] = (await script.status()).problems;
  assert.equal(code, 'ttlOff');
  assert.match(action, /^Open it with the application's version and upgrade/);
  await script.close();
  const release = { template: expiring(), version: 2, upgrade: (db) => put(db, 'b', PAST).then(() => put(db, 'a')) };
  assert.deepEqual(await left(Snowglobe.open({ storage, clock: at(2), ...release })), ['a']);
});

test('a read-only opening only warns of another key, and reports no pause for its missing version', async (t) => {
  const warn = quiet(t);
  const storage = new MemoryStorage();
  await (await fill({ storage, version: 1 })).close();
  const template = { ...expiring(), AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }] };
  const db = await Snowglobe.open({ storage, readOnly: true, clock: at(1), template });
  assert.deepEqual([(await db.status()).problems, await left(db)], [[], ['a']]);
  assert.match(warn.calls[0].arguments[0], /Notes, key: id \(S\); in the template: id \(N\)/);
});

test('only a plain definition rejects an unknown field', async (t) => {
  const warn = quiet(t);
  const open = async (template) => (await Snowglobe.open({ storage: 'memory', template })).close();
  const typo = { ...NOTES, DeletionProtection: true };
  for (const template of [typo, [typo], JSON.stringify(typo), { ...NOTES, TimeToLiveSpecification: 'expires' }])
    await assert.rejects(open(template), { name: 'TypeError', message: /unknown or malformed field/ });
  assert.equal(warn.callCount(), 0);
  await open({ Table: typo });
  await open({ Resources: { Notes: { Type: 'AWS::DynamoDB::Table', Properties: typo } } });
  await open({ tables: [{ ...NOTES, data: [] }] });
  await open({ ...NOTES, GlobalTableSettingsReplicationMode: 'DISABLED' });
  assert.equal(warn.callCount(), 3);
});

test('the stored facts of 0.9.0 decide which TTLs run', async (t) => {
  quiet(t);
  await checkFixture();
});
