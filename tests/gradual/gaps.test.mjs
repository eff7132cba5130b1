// Each release continues at the other's positions: it skips and repeats no record, and the update neither adds nor hides a gap.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { NOTES, put } from '../support/life-cycle.mjs';
import { CrashingStorage } from '../support/storage.mjs';
import { importRelease, ORDERS, open } from './releases.mjs';

const { TableName } = NOTES;
const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

/** Returns a function that closes the database, lets hours pass, and opens it with a release. */
function history(t) {
  t.mock.method(console, 'warn', () => {});
  const storage = new CrashingStorage();
  // A client has the host's clock, so the histories end about now.
  let now = Date.now() - 45 * 3_600_000;
  let db;
  return async (release, hours) => {
    await db?.close();
    now += hours * 3_600_000;
    db = await open(t, release, { storage, template, clock: () => now });
    return db;
  };
}

async function read(db, options) {
  const seen = [];
  const handler = ({ Records }) => void seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
  const subscription = db.streams.subscribe(TableName, handler, {
    name: 'reader',
    startingPosition: 'TRIM_HORIZON',
    ...options?.(seen),
  });
  await subscription.drained().finally(() => subscription.close());
  return seen;
}

const readGaps = (db) => read(db, (seen) => ({ onGap: () => seen.push('gap') }));

for (const [first, second] of ORDERS) {
  test(`${second} gets the records that are unread in the shards of ${first}`, async (t) => {
    const reopen = history(t);
    let db = await reopen(first, 0);
    await put(db, 'a');
    await read(db);
    for (const id of 'bc') {
      db = await reopen(first, 5);
      await put(db, id);
    }
    db.cluster.split(db.cluster.describe().partitions[0].id);
    await put(db, 'd');
    assert.deepEqual(await read(await reopen(second, 1)), [...'bcd']);
    assert.deepEqual(await read(await reopen(first, 30)), []);
    assert.deepEqual(await readGaps(await reopen('new', 1)), []);
  });
}

for (const [first, second] of ORDERS) {
  for (const hours of [1, -3]) {
    test(`records keep their IDs and their order between ${first} and ${second}, at clock steps of ${hours} h`, async (t) => {
      const reopen = history(t);
      let known = [];
      for (const [at, release] of [first, second, first, second].entries()) {
        const db = await reopen(release, hours);
        await put(db, `${at}`);
        const records = [];
        const handler = ({ Records }) =>
          records.push(...Records.map(({ eventID, dynamodb }) => [dynamodb.SequenceNumber, eventID]));
        const subscription = db.streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' });
        await subscription.drained().finally(() => subscription.close());
        // 0.8.0 derives other IDs for a stream of this release.
        const compared = (list) => (first === 'old' ? list : list.map(([number]) => number));
        assert.deepEqual(compared(records.slice(0, -1)), compared(known));
        assert.ok(known.every(([number, id]) => number < records.at(-1)[0] && id !== records.at(-1)[1]));
        assert.deepEqual(await read(db), [`${at}`]);
        known = records;
      }
      assert.deepEqual(await readGaps(await reopen('new', 40)), []);
    });
  }
}

for (const [title, handled, expected] of [
  ['handled shards', 'abc', []],
  ['the unread records of a shard', 'ab', ['gap']],
  ['several unread shards', 'a', ['gap']],
  ['shards without any position', '', ['gap']],
]) {
  const expire = async (t, release) => {
    const reopen = history(t);
    await read(await reopen('old', 0));
    for (const id of 'abc') {
      const db = await reopen('old', 5);
      await put(db, id);
      if (handled.includes(id)) await read(db);
    }
    return reopen(release, 30);
  };

  test(`after the update, ${title} that have expired give [${expected}]`, async (t) => {
    const db = await expire(t, 'new');
    assert.deepEqual([await readGaps(db), await readGaps(db)], [expected, []]);
  });

  test(`through an old owner, ${title} that have expired give [${expected}]`, async (t) => {
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    (await expire(t, 'old')).serve(port1);
    const db = await (await importRelease('new')).Snowglobe.connect(port2);
    t.after(() => db.close().catch(() => {}));
    assert.deepEqual([await readGaps(db), await readGaps(db)], [expected, []]);
  });
}
