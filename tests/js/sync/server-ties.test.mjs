// What the log stores about transactions across partitions, and what a pull reveals of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { key, partition, range, setUp } from './server-support.mjs';

const named = (list) => Buffer.from(JSON.stringify(partition(list))).toString('base64');
const write = (...lists) => lists.map((list) => ({ Put: { TableName: 'Tasks', Item: key(0, list) } }));

/** The ties of a pull of `a` and `lists`, after a transaction of `written`. */
async function tiesAfter(t, written, { lists = [], ...fields }) {
  const world = await setUp(t, {
    authorize: ({ user, Key }) => (user.id === 'ann' || !Key.list.startsWith('secret')) && 'write',
  });
  const reader = world.reader();
  await reader.sync();
  await world.push([write(...written)]);
  const { pull } = await world.send({ user: 'bob', pull: [...reader.pull, ...lists.map(partition)], writers: [], ...fields });
  assert.ok(!JSON.stringify(pull).includes('secret'));
  return pull.ties;
}

test('a pull reports the ties to the partitions that it names, if it asks for them', async (t) => {
  const written = ['a', 'b', 'c', 'secret'];
  assert.deepEqual(await tiesAfter(t, written, { lists: ['x', 'b'], others: ['y', 'c'].map(named) }), { 0: [2, 4] });
  assert.deepEqual(await tiesAfter(t, written, { others: [] }), {});
  assert.deepEqual(await tiesAfter(t, written, { others: [named('b')], isPartial: true }), { 0: [1, -1] });
  assert.deepEqual(await tiesAfter(t, ['a', 'b'], { others: [named('b')], isPartial: true }), { 0: [1] });
  assert.equal(await tiesAfter(t, written, { lists: ['b'] }), undefined);
});

test('the ties are the same whichever denied partition a pull names', async (t) => {
  for (const list of ['secret', 'secret too']) {
    assert.deepEqual(await tiesAfter(t, ['a', 'secret'], { lists: [list], others: [] }), {});
    assert.deepEqual(await tiesAfter(t, ['a', 'secret'], { others: [named(list)] }), { 0: [1] });
  }
});

test("an entry has no other partition's key, and no ties without a transaction across partitions", async (t) => {
  const world = await setUp(t);
  await world.push([write('a', 'secret'), write('c')]);
  const entries = (await world.items('SnowglobeSync')).filter(({ keys }) => keys);
  const entryOf = (list) => entries.find(({ pk }) => pk.S.includes(`"${list}"`));
  assert.deepEqual(
    [entryOf('a').ties.L.length, JSON.stringify(entryOf('a')).includes('secret'), entryOf('c').ties],
    [1, false, undefined],
  );
});

test('invalid other partitions fail the request', async (t) => {
  const world = await setUp(t);
  const errorOf = async (others) => (await world.send({ pull: [partition()], writers: [], others })).error?.name;
  for (const others of [null, 'a', [null], ['*'], [btoa('{')], [btoa('{}')], [partition('b')], [named('b'), named('b')]])
    assert.equal(await errorOf(others), 'SerializationException');
  assert.deepEqual(
    [await errorOf(range(99, (n) => named(`${n}`))), await errorOf(range(100, (n) => named(`${n}`)))],
    [undefined, 'LimitExceededException'],
  );
});
