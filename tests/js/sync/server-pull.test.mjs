// The sync server's reads: catching up, reloading, and busy partitions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { add, key, partition, pushOf, put, range, setUp, streamEvent, text, verdicts } from './server-support.mjs';

async function subscribed(t, options, partitions) {
  const world = await setUp(t, options);
  const reader = world.reader(partitions);
  await reader.sync();
  return { world, reader };
}
const remove = (id) => ({ Delete: { TableName: 'Tasks', Key: key(id) } });

test('ten changes take one round trip and 3.5 KB, and an idle pull takes one read', async (t) => {
  const { world, reader } = await subscribed(t);
  for (const id of range(10)) await world.push([put(id, text(200))]);
  assert.equal(await reader.sync(), 1);
  assert.ok(world.bytes < 3000);
  assert.deepEqual(reader.items, await world.items());
  world.calls.length = 0;
  assert.deepEqual((await world.send({ pull: reader.pull })).pull, { pages: [null], state: 'complete', receipts: [] });
  assert.deepEqual([world.calls.length, world.count('transactGetItems')], [1, 1]);
});

test('a gap, another ring or another epoch reloads, and wrapping around does not', async (t) => {
  const { world, reader } = await subscribed(t, { logLength: 4 });
  for (const [commits, resets, options] of [
    [3, 1],
    [4, 1],
    [5, 2],
    [2, 3, { logLength: 7 }],
    [0, 4, { epoch: 'b' }],
  ]) {
    for (const id of range(commits)) await world.push([add(id)]);
    world.server = world.instance(options);
    await reader.sync();
    assert.deepEqual([reader.resets, reader.items], [resets, await world.items()]);
  }
  assert.equal((await world.items('SnowglobeSync')).filter(({ keys }) => keys).length, 4);
});

test('an entry that Query misses is read in a transaction', async (t) => {
  const { world, reader } = await subscribed(t);
  await world.push([add(1), add(1), add(2)]);
  world.intercept = async (operation, _, run) => (operation === 'query' ? { Items: (await run()).Items.slice(0, -1) } : run());
  await reader.sync();
  assert.deepEqual([reader.resets, reader.items], [1, await world.items()]);
});

test('a commit of more than 4 MB arrives in pages, each item once', async (t) => {
  const { world, reader } = await subscribed(t);
  for (const id of range(12)) await world.push([put(id, text(390_000, id === 5 ? '\0' : 'x'))]);
  await world.push([range(12, (id) => add(id))]);
  for (const one of [reader, world.reader()]) {
    assert.ok((await one.sync()) >= 6);
    assert.deepEqual([one.resets, one.received], [1, 12]);
  }
});

test('a log of several megabytes with the longest keys', async (t) => {
  const list = '\0'.repeat(2048);
  const { world, reader } = await subscribed(t, {}, [partition(list)]);
  const keys = range(1200, (id) => key(String(id).padEnd(1024), list));
  for (const Item of [keys[0], keys[999]]) await world.db.putItem({ TableName: 'Tasks', Item });
  await world.server.onStream(streamEvent(keys));
  await reader.sync();
  assert.deepEqual([reader.resets, reader.items], [1, await world.items()]);
});

test('the stream logs only partitions with a head, also 100 of them without a sort key', async (t) => {
  const keys = range(120, (id) => ({ list: { S: `p${id}` } }));
  const { world, reader } = await subscribed(
    t,
    {},
    keys.slice(0, 100).map((Key) => ({ TableName: 'Profiles', Key })),
  );
  for (const Item of keys) await world.db.putItem({ TableName: 'Profiles', Item });
  await world.server.onStream(streamEvent([...keys, ...keys], 'Profiles'));
  await world.server.onStream(streamEvent([key(1)], 'Secrets'));
  assert.equal(await reader.sync(), 1);
  assert.deepEqual(reader.items, keys.slice(0, 100));
  assert.equal((await world.items('SnowglobeSync')).length, 200);
  await assert.rejects(world.server.onStream({ Records: [{}] }), /eventSourceARN/);
});

test('all spellings of a number are one key', async (t) => {
  const { world, reader } = await subscribed(t, {}, [{ TableName: 'Numbers', Key: { list: { N: '10.0' } } }]);
  await world.push(
    ['10', '1E1', '+010.', '.1e+2'].map((N) => add(0, { TableName: 'Numbers', Key: { list: { N }, id: { N } } })),
  );
  await reader.sync();
  assert.deepEqual(reader.items, [{ list: { N: '10' }, id: { N: '10' }, n: { N: '4' } }]);
});

test('a key that the database rejects does not fail later pulls', async (t) => {
  for (const validate of [undefined, () => true]) {
    const list = { N: '1' };
    const { world, reader } = await subscribed(t, { validate }, [{ TableName: 'Numbers', Key: { list } }]);
    const writes = ['0e999', '-1.5e-130', '9.9e125'].map((N) => add(0, { TableName: 'Numbers', Key: { list, id: { N } } }));
    assert.deepEqual(verdicts(await world.push(writes)), ['1 Validation']);
    await reader.sync();
    assert.deepEqual([reader.resets, reader.items], [1, await world.items('Numbers')]);
  }
});

test('a reload that outlasts the ring does not start again', async (t) => {
  const { world, reader } = await subscribed(t, { logLength: 4 }, [partition('a'), partition('b')]);
  for (const id of range(40)) await world.push([put(id, text(35_000, '€'))]);
  const change = (page) => world.push([remove(page * 9), ...range(4, () => [add(page), add(0, { Key: key(0, 'b') })])]);
  assert.ok((await reader.sync(change)) >= 4);
  assert.equal(reader.resets, 3);
  const expected = world.reader([partition('a'), partition('b')]);
  await expected.sync();
  assert.deepEqual(reader.items, expected.items);

  const slow = world.reader();
  await slow.step();
  await world.push(range(5, () => add(1)));
  assert.equal(await slow.step(), 'busy');
});

for (const isRestored of [false, true]) {
  test(`another instance's commit makes a pull busy${isRestored ? ', and a restore discards its pages' : ''}`, async (t) => {
    const { world, reader } = await subscribed(t);
    await world.push([add(1)]);
    const backup = await world.db.fork();
    t.after(() => backup.close());
    world.intercept = async (operation, _, run) => {
      if (operation === 'query') await world.send(pushOf([[add(1), add(2)]]), world.instance());
      return run();
    };
    assert.equal(await reader.step(), 'busy');
    const db = isRestored ? backup : world.db;
    world.server = world.instanceOn(db);
    await reader.sync();
    assert.deepEqual([reader.resets, reader.items], [isRestored ? 2 : 1, (await db.scan({ TableName: 'Tasks' })).Items]);
  });
}

test('20 clients that commit without pause complete every pull, with the echo, slow rules and slow calls', async (t) => {
  const slow = (result) => async () => {
    for (const _ of range(5)) await setImmediate();
    return result;
  };
  const world = await setUp(t, { authorize: slow('write'), validate: slow(true) });
  world.intercept = (_operation, _input, run) => setImmediate().then(run);
  const client = async (id) => {
    const reader = world.reader([partition(), partition(`own ${id}`)]);
    for (const round of range(6)) {
      assert.deepEqual(verdicts(await world.push([id % 2 ? add('shared') : put(id)])), []);
      const [trips] = await Promise.all([reader.sync(), world.server.onStream(streamEvent([key(id)]))]);
      assert.equal(trips, 1);
      if (id % 2) assert.ok(Number(reader.items.at(-1).n.N) > round);
    }
  };
  await Promise.all(range(20, client));
  assert.equal((await world.items()).at(-1).n.N, '60');
});

test('a hanging rule or call does not block others, and a late commit is still correct', async (t) => {
  const { world, reader } = await subscribed(t, { validate: ({ user }) => user.id === 'ann' || new Promise(() => {}) });
  world.send({ ...pushOf([put(1)]), user: 'bob' });
  const late = world.push([add(1)]);
  const resume = await new Promise((onPause) => {
    world.intercept = (operation, _, run) => (operation === 'transactWriteItems' ? new Promise(onPause).then(run) : run());
  });
  world.intercept = undefined;
  const flood = await Promise.all(range(1030, () => world.send({ pull: reader.pull })));
  assert.deepEqual(
    flood.flatMap(({ error }) => error?.name ?? []),
    Array(7).fill('PartitionBusyException'),
  );
  await world.push([add(1), add(2)]);
  resume();
  assert.deepEqual(verdicts(await late), []);
  await reader.sync();
  assert.deepEqual([reader.resets, ...reader.items.map(({ n }) => n.N)], [1, '2', '1']);
});
