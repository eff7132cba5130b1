// The retention of stream records after the host's clock was set back.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { CLOCK_RECORDS, minute, STREAM_TABLE } from '../../released/clock-steps.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { LAYOUTS, TableName } from '../support/layouts.mjs';

const { Snowglobe } = await load('entries/node.js');

const DAY = 1440;

let now;
Date.now = () => minute(now);

async function recordedIds(db) {
  const records = [];
  for (const { StreamArn } of (await db.listStreams({})).Streams) {
    for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
      // An expired shard is listed until it is read.
      const iterator = await db
        .getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
        .catch(({ name }) => assert.equal(name, 'ResourceNotFoundException'));
      if (iterator === undefined) continue;
      const { Records } = await db.getRecords({ ShardIterator: iterator.ShardIterator });
      records.push(...Records.map(({ dynamodb }) => dynamodb));
    }
  }
  return records.sort((a, b) => a.SequenceNumber.localeCompare(b.SequenceNumber)).map(({ Keys }) => Number(Keys.id.N));
}

for (const mode of ['one opening', 'restarts', 'checkpoints', 'restarts and checkpoints']) {
  async function start(t) {
    now = 0;
    const store = new Store();
    const open = () => Snowglobe.open({ storage: LAYOUTS.fenced(store) });
    let db = await open();
    t.after(() => db.close());
    await db.createTable(STREAM_TABLE);
    const goTo = async (time) => {
      if (mode.includes('checkpoints')) await db.compact();
      if (mode.includes('restarts')) await db.close();
      now = time;
      if (mode.includes('restarts')) db = await open();
      await db.listTables();
      return db;
    };
    const write = async (...times) => {
      for (const id of times) await (await goTo(id)).documentClient().put({ TableName, Item: { id } });
    };
    return { goTo, write, idsAt: (time) => goTo(time).then(recordedIds) };
  }

  for (const [name, ...times] of [
    ['by a day', 1, 2 - DAY, 3],
    ['in two steps', 1, -30 * DAY, -60 * DAY, 3],
    ['twice', 1, -2 * DAY, 2, -60 * DAY, 3],
    ['from a date that was slightly ahead', 9, -60 * DAY, 3],
  ]) {
    test(`with ${mode}, records last a day if the clock goes back ${name} and returns`, async (t) => {
      const { write, idsAt } = await start(t);
      await write(...times);
      assert.deepEqual([await idsAt(5), await idsAt(DAY - 5), await idsAt(DAY + 10)], [times, times, []]);
    });
  }

  test(`with ${mode}, so do those of a disabled stream, if only a read has seen the step`, async (t) => {
    const { goTo, write, idsAt } = await start(t);
    await write(1);
    await (await goTo(2)).updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
    assert.deepEqual([await idsAt(-60 * DAY), await idsAt(5), await idsAt(DAY - 5)], [[1], [1], [1]]);
    assert.deepEqual((await (await goTo(DAY + 20)).listStreams({})).Streams, []);
  });

  test(`with ${mode}, a subscription receives them in order`, async (t) => {
    const { goTo, write } = await start(t);
    await write(1, -2 * DAY, 3);
    const ids = [];
    const handler = ({ Records }) => void ids.push(...Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)));
    await (await goTo(5)).streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' }).drained();
    assert.deepEqual(ids, [1, -2 * DAY, 3]);
  });

  test(`with ${mode}, the records of a clock that was ahead expire a day after its correction`, async (t) => {
    const { write, idsAt } = await start(t);
    await write(300 * DAY, 1);
    assert.deepEqual([await idsAt(DAY), await idsAt(DAY + 2)], [[300 * DAY, 1], []]);
  });
}

test('a released step keeps its records', async (t) => {
  const store = new Store();
  for (const { key, value } of JSON.parse(await readFile(CLOCK_RECORDS)))
    store.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  now = 5;
  const db = await Snowglobe.open({ storage: LAYOUTS.fenced(store) });
  t.after(() => db.close());
  assert.deepEqual(await recordedIds(db), [1, -2 * DAY, -4 * DAY]);
});
