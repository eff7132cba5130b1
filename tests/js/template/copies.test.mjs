// TTL in copies. A follower and the core entry make forks and views from a snapshot, which does not say whose TTL is paused.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { Snowglobe as Core } from 'snowglobe/core';
import { NOTES } from '../../support/life-cycle.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { expiring } from './rules.mjs';

const HOUR_MS = 3_600_000;
const NAMES = ['Paused', 'Declared', 'ByHand'];
const [PAUSED, DECLARED, BY_HAND] = NAMES.map((TableName) => ({ ...NOTES, TableName }));

/** Each table has a TTL, and an item that expires in ten minutes. Returns the options that pause the first. */
async function fill(t, storage) {
  t.mock.method(console, 'warn', () => {});
  const time = { now: Date.UTC(2031, 0, 1) };
  const options = { storage, clock: () => time.now };
  await using db = await Snowglobe.open({ ...options, template: [expiring(PAUSED), expiring(DECLARED), BY_HAND] });
  await db.updateTimeToLive({ TableName: 'ByHand', TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } });
  for (const TableName of NAMES)
    await db.documentClient().put({ TableName, Item: { id: 'a', expires: time.now / 1_000 + 600 } });
  return { time, options: { ...options, template: [PAUSED, expiring(DECLARED), BY_HAND] } };
}

/** The tables that still have their item two hours later. */
async function kept(db, time) {
  for (let hour = 0; hour < 2; hour += 1) {
    time.now += HOUR_MS;
    await db.listTables();
  }
  const counts = await Promise.all(NAMES.map(async (TableName) => (await db.scan({ TableName })).Count));
  return NAMES.filter((_, at) => counts[at] > 0);
}

test("a follower's fork keeps a pause, and TTL deletes nothing in its view", async (t) => {
  const { time, options } = await fill(t, { directory: sharedDirectory(t).directory, followers: true });
  await using _owner = await Snowglobe.open({ ...options, history: 1 });
  await using follower = await Snowglobe.open({ ...options, history: 1 });
  time.now += 10_000;
  await using fork = await follower.fork();
  await using view = await follower.at(time.now - 5_000);
  assert.deepEqual([await kept(fork, time), await kept(view, time)], [['Paused'], NAMES]);
});

test('the fork of a script follows its template, or else the stored pause, as owner and as follower', async (t) => {
  const { time, options } = await fill(t, { directory: sharedDirectory(t).directory, followers: true });
  await (await Snowglobe.open({ ...options, version: 1 })).close();
  for (const [template, expected] of [
    [undefined, ['Paused']],
    [expiring(PAUSED), []],
  ]) {
    await using owner = await Snowglobe.open({ ...options, template });
    await using follower = await Snowglobe.open({ ...options, template });
    for (const db of [owner, follower]) {
      await using fork = await db.fork();
      assert.deepEqual(await kept(fork, time), expected);
    }
  }
});

test('a fork of the core entry keeps a pause', async (t) => {
  const { time, options } = await fill(t, new MemoryStorage());
  await using db = await Core.open(options);
  await using fork = await db.fork();
  await using second = await fork.fork();
  assert.deepEqual([await kept(fork, time), await kept(second, time)], [['Paused'], ['Paused']]);
});
