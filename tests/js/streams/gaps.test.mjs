// Records that expire unread are a gap, also in a stream shard that the subscription has not begun to read.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { NOTES, put } from '../../support/life-cycle.mjs';

const HOUR_MS = 3_600_000;
const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

async function open(t) {
  t.mock.method(console, 'warn', () => {});
  const db = await Snowglobe.open({ template, clock: 'virtual' });
  t.after(() => db.close());
  const seen = [];
  const subscribe = (wait) => {
    const handler = ({ Records }) => seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S)) && wait?.();
    const options = { name: 'reader', startingPosition: 'TRIM_HORIZON', onGap: () => seen.push('gap') };
    return db.streams.subscribe(NOTES.TableName, handler, options);
  };
  const read = async () => {
    const subscription = subscribe();
    await subscription.drained().finally(() => subscription.close());
    return seen.splice(0);
  };
  /** After four hours, a write opens a new shard. */
  const putAfter = async (...pauses) => {
    for (const hours of pauses) {
      db.cluster.advance(hours * HOUR_MS);
      await put(db, `after ${hours}`);
    }
  };
  return { seen, subscribe, read, putAfter };
}

for (const [pauses, expected] of [
  [
    [5, 30],
    ['gap', 'after 30'],
  ],
  [
    [5, 6, 7, 30],
    ['gap', 'after 30'],
  ],
  [
    [50, 20],
    ['after 50', 'after 20'],
  ],
]) {
  test(`a subscription that was closed during writes after ${pauses} hours gets ${expected}`, async (t) => {
    const { read, putAfter } = await open(t);
    await putAfter(0);
    await read();
    await putAfter(...pauses);
    assert.deepEqual([await read(), await read()], [expected, []]);
  });
}

test('a new subscription has no gap', async (t) => {
  const { read, putAfter } = await open(t);
  await putAfter(0, 5, 30);
  assert.deepEqual([await read(), await read()], [['after 30'], []]);
});

test('a subscription whose shard expires while its handler runs has a gap', async (t) => {
  const { seen, subscribe, putAfter } = await open(t);
  await putAfter(0);
  await subscribe(() => (seen.length === 1 ? putAfter(5, 30) : undefined)).drained();
  assert.deepEqual(seen, ['after 0', 'gap', 'after 30']);
});
