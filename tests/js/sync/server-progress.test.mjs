// The sync server keeps its progress beside failures, and its receipts and cursors stay small and safe.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { add, key, partition, pushOf, put, range, setUp, template, text, verdicts } from './server-support.mjs';
import { unfollowed } from './support.mjs';

const writers = [{ writer: 'w', from: 1 }];

test('a pull has receipts, and isolates a partition whose rule throws', async (t) => {
  t.mock.method(console, 'error', () => {});
  const world = await setUp(t, { authorize: ({ Key }) => ({ a: () => 'write', b: () => 'read', c: () => false })[Key.list]() });
  await world.push([put(1), []], 'w');
  const { pull } = await world.send({ pull: [...'abcd'].map((list) => partition(list)), writers });
  assert.deepEqual([pull.state, pull.readOnly, pull.pages[2]], ['complete', [1], { cursor: null }]);
  assert.deepEqual([pull.pages[3].error.name, verdicts({ push: pull.receipts[0] })], ['ServiceUnavailable', ['2 Validation']]);
});

test('a push responds with the writes before one whose rule throws', async (t) => {
  t.mock.method(console, 'error', () => {});
  const world = await setUp(t, { validate: ({ changes }) => [true, 'No'][changes[0].newItem.id] ?? assert.fail() });
  const response = await world.send(pushOf(range(3, (id) => put(id))));
  assert.deepEqual([response.push.through, verdicts(response)], [2, ['2 Validation']]);
  assert.ok((await world.send(pushOf([put(2)], 'w', 3))).error);
});

test('a throttled catch-up delivers a part in each request', async (t) => {
  const world = await setUp(t);
  const reader = world.reader();
  const db = await Snowglobe.open({
    storage: 'memory',
    template: [template[0], syncTable],
    clock: 'virtual',
    cluster: { throttling: true },
  });
  t.after(() => db.close());
  world.server = world.instance({ db });
  await reader.sync();
  for (const part of range(20)) {
    db.cluster.advance(1000);
    await world.push(range(90, (id) => put(`${part} ${id}`, text(200))));
  }
  db.cluster.advance(1000);
  assert.ok((await reader.sync(() => db.cluster.advance(1000))) > 1);
  assert.equal(reader.received, 1800);
});

test('equal rejections share their space, in a format that the first release cannot misread', async (t) => {
  const world = await setUp(t, { validate: ({ changes }) => changes[0].newItem.id === '0' || 'No' });
  const writes = range(21, (id) => put(id));
  const response = await world.push(writes, 'w');
  const fixture = JSON.parse(readFileSync(new URL('fixtures/receipt-groups.json', import.meta.url), 'utf8'));
  assert.deepEqual(
    (await world.items('SnowglobeSync')).find(({ seq }) => seq),
    fixture,
  );
  assert.throws(() => JSON.parse(fixture.rejected.S));
  assert.deepEqual(await world.push(writes, 'w'), response);
});

test('a cursor with an empty token reveals no deleted key', async (t) => {
  const world = await setUp(t);
  await world.push([add(1), { Delete: { TableName: 'Tasks', Key: key(1) } }]);
  const { pull } = await world.send({ pull: [{ ...partition(), cursor: '{"epoch":"","number":0,"token":""}' }] });
  assert.deepEqual([pull.pages[0].isReset, pull.pages[0].deleted], [true, []]);
});

test('a gap gives every head a new token, also on later pages of the scan, and no token repeats', async (t) => {
  const world = await setUp(t);
  const scan = (input) => world.db.scan({ ...input, Limit: 1 });
  const methods = ['query', 'transactGetItems', 'transactWriteItems'].map((name) => [name, (input) => world.db[name](input)]);
  const server = world.instance({ db: { ...Object.fromEntries(methods), scan } });
  const lists = ['a', 'b'];
  const tokens = [];
  for (const step of [
    () => world.reader(lists.map((list) => partition(list))).sync(),
    () => world.push(lists.map((list) => put(1, key(1, list)))),
    () => server.onGap({ TableName: 'Tasks' }),
  ]) {
    await step();
    for (const { sk, token } of await world.items(syncTable.TableName)) if (sk.N === '-1' && token) tokens.push(token.S);
  }
  assert.deepEqual([tokens.length, new Set(tokens).size], [6, 6]);
});

test('a gap in the stream reloads replicas, once', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const world = await setUp(t);
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
  const db = await Snowglobe.open({
    storage: 'memory',
    template: [{ ...template[0], StreamSpecification }, syncTable],
    clock: 'virtual',
  });
  t.after(() => db.close());
  world.server = createSyncServer({ db: unfollowed(db), template, authorize: () => 'write' });
  const reader = world.reader();
  async function serve() {
    const stream = db.streams.subscribe('Tasks', world.server.onStream, { name: 'sync', onGap: world.server.onGap });
    await stream.drained();
    stream.close();
    await reader.sync();
  }
  await serve();
  await db.putItem(put(1).Put);
  db.cluster.advance(48 * 3_600_000);
  await serve();
  await serve();
  assert.deepEqual([reader.resets, reader.items], [2, [key(1)]]);
  await db.putItem(put(2).Put);
  await serve();
  assert.deepEqual([reader.resets, reader.items.length], [2, 2]);
});

test("a complete pull's receipt matches its items, wherever another instance commits a push", async (t) => {
  const states = new Set();
  for (const isLoaded of [false, true]) {
    for (let position = 0, hasRaced = true; hasRaced; position++) {
      const world = await setUp(t);
      await world.push([add(1)], 'w');
      const reader = world.reader();
      if (isLoaded) await reader.sync();
      const other = world.instanceOn(world.db);
      let calls = 0;
      hasRaced = false;
      world.intercept = async (_operation, _input, run) => {
        if (calls++ === position) hasRaced = Boolean((await world.send(pushOf([add(1)], 'w', 2), other)).push);
        return run();
      };
      const { pull } = await world.send({ pull: reader.pull, writers });
      const [{ n }] = pull.pages[0]?.items ?? reader.items;
      if (pull.state === 'complete') assert.equal(pull.receipts[0].through, Number(n.N));
      states.add(pull.state);
    }
  }
  assert.deepEqual([...states].sort(), ['busy', 'complete']);
});

test('a reload continues after an empty page with LastEvaluatedKey', async (t) => {
  const world = await setUp(t);
  await world.push([put(1), put(3), put(5)]);
  const pages = [{ LastEvaluatedKey: key(0) }, { Items: [key(1)], LastEvaluatedKey: key(1) }, { LastEvaluatedKey: key(2) }];
  world.intercept = (operation, { TableName }, run) =>
    operation === 'query' && TableName === 'Tasks' && pages.length > 0 ? { Items: [], ...pages.shift() } : run();
  const reader = world.reader();
  await reader.sync();
  assert.deepEqual([reader.items, reader.received, pages], [[key(1), key(3), key(5)], 3, []]);
});
