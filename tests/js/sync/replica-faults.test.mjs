// Faults that last: a write or a partition that always fails stops only what depends on it. Also signing out.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { QuotaStorage, range } from '../support/quota-storage.mjs';
import { loseResponse, offline, openClient, partition, startSite, TASKS, TableName, task, verdicts } from './support.mjs';

const BOTH = ['home', 'work'].map(partition);
/** As a proxy does, it responds with a page of its own. */
const refusing = (isRefused) => (text, deliver) => (isRefused(text) ? '<h1>Forbidden</h1>' : deliver(text));
const states = async ({ sync }) =>
  (await sync.status()).subscriptions.map(({ state, isStale, error }) =>
    [state, isStale && 'stale', error?.name].filter(Boolean).join(' '),
  );

/** The responses of a server that has no room for receipts. */
const withoutReceipts = (text, deliver) => deliver(JSON.stringify({ ...JSON.parse(text), writers: [] }));
/** Those of a server that reports no ties. replica-ties.test.mjs has the others. */
const withoutTies = (text, deliver) => deliver(JSON.stringify({ ...JSON.parse(text), others: undefined }));

test('pushes and pulls that exceed a body limit are halved', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { partitions: range(100).map((n) => partition(`${n}`)) });
  client.network.intercept = refusing((text) => text.length > 8192);
  for (const round of range(2)) {
    for (const n of range(150)) await client.put(`${round} ${n}`, { list: `${n % 100}`, text: 'x'.repeat(600) });
    await site.put(`remote ${round}`, { list: '99' }).then(site.drained);
    await client.sync.now();
    assert.deepEqual([await client.items(), await client.sync.pending()], [await site.items(), []]);
  }
  assert.deepEqual([(await site.ids()).length, new Set(await states(client))], [302, new Set(['loaded'])]);
});

test('a write is stuck only if its retry fails too', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { isLoaded: true });
  let [failures, wasStuck] = [0, false];
  client.db.on('sync', ({ stuckWrite }) => (wasStuck ||= stuckWrite !== undefined));
  client.network.intercept = refusing((text) => JSON.parse(text).push && failures-- > 0);
  for (const count of [1, 2]) {
    for (const _ of range(count)) await client.add('n');
    failures = count;
    await client.sync.now();
  }
  assert.deepEqual([wasStuck, await site.items()], [false, [task('n', { n: 3 })]]);
  await client.add('n');
  failures = 3;
  for (const left of [1, 0]) {
    await assert.rejects(client.sync.now());
    assert.deepEqual([failures, (await client.sync.status()).stuckWrite.error.name], [left, 'ServiceUnavailable']);
  }
});

for (const [cause, options, intercept] of [
  ['a firewall', {}, refusing((text) => text.includes('<script>'))],
  ['a transport that throws', {}, (text, deliver) => (text.includes('<script>') ? offline() : deliver(text))],
  ['a rule that throws', { validate: ({ changes: [{ newItem }] }) => newItem.title !== '<script>' || JSON.parse('') }],
]) {
  test(`pulls and revocations continue beside a write that ${cause} stops, until it is withdrawn`, async (t) => {
    t.mock.method(console, 'error', () => {});
    let isMember = true;
    const site = await startSite(t, { ...options, authorize: ({ Key }) => (isMember || Key.list === 'home') && 'write' });
    await site.put('secret', { list: 'work' });
    const storage = new QuotaStorage();
    const first = await openClient(t, site, { storage, partitions: BOTH });
    await first.sync.now();
    for (const [id, title] of [['a'], ['b'], ['bad', '<script>'], ['bad', 'corrected'], ['c']])
      await first.put(id, title && { title });
    await site.put('remote').then(site.drained);
    isMember = false;
    first.network.intercept = intercept;
    await assert.rejects(first.sync.now());
    const [{ stuckWrite, error, pending }, [{ id }]] = [await first.sync.status(), await first.sync.pending()];
    assert.deepEqual([stuckWrite, pending, await states(first)], [{ id, error }, 3, ['loaded', 'denied']]);
    assert.deepEqual(
      [await first.ids(), await site.ids()],
      [
        ['a', 'b', 'bad', 'c', 'remote'],
        ['a', 'b', 'remote', 'secret'],
      ],
    );

    await first.sync.withdraw(id);
    const client = await openClient(t, site, { storage: storage.copy(), partitions: [] });
    client.network.intercept = intercept;
    assert.equal((await client.sync.pending())[0].isWithdrawn, true);
    await client.sync.now();
    assert.deepEqual(
      [await client.ids(), await verdicts(client)],
      [
        ['a', 'b', 'c', 'remote'],
        ['WithdrawnException', 'DependencyRejectedException'],
      ],
    );
    assert.deepEqual(
      [await site.ids(), (await client.sync.status()).stuckWrite],
      [['a', 'b', 'c', 'remote', 'secret'], undefined],
    );
  });
}

for (const [method, isRefused, release] of [
  ['withdraw', ({ push }) => push, ({ sync }, id) => sync.withdraw(id)],
  ['unsubscribe', ({ pull }) => pull?.some(({ Key }) => Key.list.S === 'work'), ({ sync }) => sync.unsubscribe(BOTH[1])],
]) {
  test(`now() leaves no write pending if ${method}() removes its failure at the end of the round`, async (t) => {
    const [site, storage] = [await startSite(t), new QuotaStorage()];
    const client = await openClient(t, site, { storage, partitions: BOTH });
    await client.sync.now();
    await client.put('a', { list: 'work' });
    await site.put('remote').then(site.drained);
    const [{ id }] = await client.sync.pending();
    let released;
    storage.onChange = (changes) => {
      if (changes.some(({ value }) => Buffer.from(value ?? []).includes('remote'))) released ??= release(client, id);
    };
    client.network.intercept = refusing((text) => !released && isRefused(JSON.parse(text)));
    await client.sync.now();
    await released;
    assert.deepEqual([await client.sync.pending(), await client.ids()], [[], ['remote']]);
  });
}

test('a withdrawn write is applied or rejected, never both', async (t) => {
  for (const arrivesFirst of [true, false]) {
    const site = await startSite(t);
    const client = await openClient(t, site, { isLoaded: true });
    await client.add('n');
    let delayed;
    client.network.intercept = (text, deliver) => {
      delayed ??= () => deliver(text);
      return offline();
    };
    await assert.rejects(client.sync.now(), /offline/);
    client.network.intercept = undefined;
    for (const id of [(await client.sync.pending())[0].id, 'unknown']) await client.sync.withdraw(id);
    if (arrivesFirst) await delayed();
    await client.sync.now();
    await delayed();
    const expected = arrivesFirst ? [[task('n', { n: 1 })], []] : [[], ['WithdrawnException']];
    assert.deepEqual([await client.items(), await site.items(), await verdicts(client)], [expected[0], ...expected]);
  }
});

test('if every response to a push is lost, receipts settle its writes, and none is shown twice', async (t) => {
  const site = await startSite(t, { validate: ({ changes: [{ newItem }] }) => newItem.id !== 'bad' });
  const client = await openClient(t, site, { isLoaded: true });
  for (const id of ['n', 'bad', 'bad', 'n']) await client.add(id);
  client.network.intercept = (text, deliver) => (JSON.parse(text).push ? loseResponse(text, deliver) : deliver(text));
  await assert.rejects(client.sync.now(), /offline/);
  assert.deepEqual([await client.items(), await client.sync.pending()], [[task('n', { n: 2 })], []]);
  assert.deepEqual(await verdicts(client), ['ValidationException', 'DependencyRejectedException']);
});

test('a receipt reports the rejection of a write that only a copy of the replica has sent', async (t) => {
  const site = await startSite(t, { validate: ({ changes: [{ newItem }] }) => newItem.id !== 'bad' });
  const storage = new QuotaStorage();
  const client = await openClient(t, site, { storage });
  await client.put('good');
  client.network.intercept = async (text, deliver) => {
    client.network.intercept = undefined;
    const response = await deliver(text);
    await client.put('bad');
    await (await openClient(t, site, { storage: storage.copy() })).sync.now();
    return response;
  };
  await client.sync.now();
  assert.deepEqual([await client.ids(), await verdicts(client)], [['good'], ['ValidationException']]);
});

test('a repeated response to an earlier request is rejected', async (t) => {
  const client = await openClient(t, await startSite(t));
  await client.sync.now();
  client.network.intercept = async () => client.network.log[0].response;
  await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
});

test('without receipts, only the partitions of a write in doubt wait for it', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { partitions: BOTH });
  await client.sync.now();
  await Promise.all([client.add('n'), site.put('remote', { list: 'work' }).then(site.drained)]);
  client.network.intercept = (text, deliver) => (JSON.parse(text).push ? loseResponse : withoutReceipts)(text, deliver);
  await assert.rejects(client.sync.now(), /offline/);
  assert.deepEqual([await client.items(), await states(client)], [await site.items(), ['loaded stale', 'loaded']]);
  client.network.intercept = withoutReceipts;
  await client.sync.now();
  assert.deepEqual([await client.items(), await states(client)], [await site.items(), ['loaded', 'loaded']]);
});

test('a failing partition keeps its items and its accepted writes, with a server without ties', async (t) => {
  t.mock.method(console, 'error', () => {});
  let isBroken = false;
  const site = await startSite(t, { authorize: ({ Key }) => (isBroken && Key.list === 'work' ? JSON.parse('') : 'write') });
  const storage = new QuotaStorage();
  const first = await openClient(t, site, { storage, partitions: BOTH });
  await first.sync.now();
  const add = (list) => ({
    Update: { TableName, Key: task('n', { list }), UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 1 } },
  });
  await first.doc.transactWrite({ TransactItems: [add('home'), add('work')] });
  await Promise.all([site.put('seen'), site.put('unseen', { list: 'work' })]).then(site.drained);
  first.network.intercept = (text, deliver) => {
    isBroken ||= 'pull' in JSON.parse(text);
    return withoutTies(text, deliver);
  };
  await assert.rejects(first.sync.now(), { name: 'ServiceUnavailable' });
  assert.deepEqual(await states(first), ['loaded', 'loaded stale ServiceUnavailable']);
  const client = await openClient(t, site, { storage: storage.copy(), partitions: [] });
  client.network.intercept = withoutTies;
  assert.deepEqual(await states(client), ['loaded', 'loaded stale']);
  await client.put('local');
  await assert.rejects(client.sync.now());
  const expected = (await site.items()).filter(({ id }) => id !== 'unseen');
  assert.deepEqual([await client.items(), expected.length, (await client.sync.pending()).length], [expected, 4, 1]);
  isBroken = false;
  await client.sync.now();
  assert.deepEqual(
    [await client.items(), await client.sync.pending(), await states(client)],
    [await site.items(), [], ['loaded', 'loaded']],
  );
});

for (const later of ['no', 'a', "another opening's"]) {
  test(`an accepted write that a restore loses while it is pending is sent again, before ${later} later write`, async (t) => {
    const [lost, restored, storage] = [await startSite(t), await startSite(t), new QuotaStorage()];
    let client = await openClient(t, lost, { storage });
    await client.put('a', { n: 1 });
    client.network.intercept = (text, deliver) => (JSON.parse(text).push ? deliver(text) : offline());
    await assert.rejects(client.sync.now(), /offline/);
    if (later.includes('opening')) client = await openClient(t, lost, { storage: storage.copy() });
    if (later !== 'no') await client.add('a');
    Object.assign(client.network, { site: restored, intercept: undefined });
    await client.sync.now();
    const expected = [task('a', { n: later === 'no' ? 1 : 2 })];
    assert.deepEqual([await client.items(), await restored.items()], [expected, expected]);
  });
}

test('a partition from before a restore does not show a lost write twice', async (t) => {
  t.mock.method(console, 'error', () => {});
  const failing = new Set(['work']);
  const authorize = ({ Key }) => (failing.has(Key.list) ? JSON.parse('') : 'write');
  const client = await openClient(t, await startSite(t, { authorize }), { partitions: ['home', 'work'].map(partition) });
  const increment = { TableName, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 1 } };
  // No partition is loaded, so these make the items known.
  for (const list of ['home', 'work']) await client.doc.delete({ TableName, Key: task('a', { list }) });
  await client.doc.transactWrite({
    TransactItems: ['home', 'work'].map((list) => ({ Update: { ...increment, Key: task('a', { list }) } })),
  });
  // The write is accepted, and waits for `work`. Then a restored server receives it again, and neither partition can be pulled.
  for (const lists of [['work'], ['home', 'work']]) {
    client.network.site = await startSite(t, { authorize });
    client.network.intercept = (text, deliver) => {
      failing.clear();
      if (JSON.parse(text).pull) for (const list of lists) failing.add(list);
      return deliver(text);
    };
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    for (const { items } of [client, client.network.site])
      assert.deepEqual(
        (await items()).map(({ n }) => n),
        [1, 1],
      );
  }
});

test('signing out pushes and deletes, and never deletes an unsaved write unless it is told to', async (t) => {
  const [site, storage] = [
    await startSite(t, { validate: ({ changes: [{ newItem }] }) => newItem.id !== 'bad' }),
    new QuotaStorage(),
  ];
  const open = () => openClient(t, site, { storage, partitions: [partition()] });
  let client = await open();
  await client.put('a');
  client.network.intercept = offline;
  await assert.rejects(
    client.sync.signOut(),
    ({ name, cause }) => name === 'UnsavedWritesException' && cause.message === 'offline',
  );
  client.network.intercept = undefined;
  await client.put('bad');
  await assert.rejects(client.sync.signOut(), { name: 'UnsavedWritesException' });
  await assert.rejects(client.sync.signOut({ force: true }), TypeError);
  await client.sync.dismiss((await client.sync.rejected())[0].id);
  await client.put('b');
  await client.sync.signOut();
  await assert.rejects(client.sync.signOut({ discard: true }), { name: 'DatabaseClosedError' });
  client = await open();
  assert.deepEqual([await client.ids(), await site.ids()], [[], ['a', 'b']]);
  await client.put('c');
  await client.sync.signOut({ discard: true });
  assert.deepEqual([(await (await Snowglobe.open({ storage })).listTables({})).TableNames, await site.ids()], [[], ['a', 'b']]);
});

test('a write that races with signing out is rejected, kept or pushed', async (t) => {
  const outcomes = new Set();
  for (const ticks of [0, 1, 2, 4, 8, 12, 16, 24, 32, 64, 128]) {
    const site = await startSite(t);
    const client = await openClient(t, site, { storage: new QuotaStorage() });
    const signOut = client.sync.signOut();
    for (const _ of range(ticks)) await undefined;
    const [{ status: write }, { status: deletion }] = await Promise.allSettled([client.put('a'), signOut]);
    outcomes.add(write);
    if (write === 'fulfilled') assert.deepEqual(await (deletion === 'fulfilled' ? site : client).ids(), ['a']);
  }
  assert.equal(outcomes.size, 2);
});

test('a sign-out that a crash interrupts leaves a working replica', async (t) => {
  const [site, storage] = [await startSite(t), new QuotaStorage()];
  const first = await openClient(t, site, { storage });
  let crashed;
  storage.onChange = () => (crashed ??= storage.copy());
  await first.sync.signOut();
  const client = await openClient(t, site, { storage: crashed, partitions: [] });
  await client.put('a');
  await client.sync.now();
  assert.deepEqual(await site.ids(), ['a']);
});

test("a write that stays pending after a table's last subscription has left settles after a restart", async (t) => {
  t.mock.method(console, 'error', () => {});
  let isBroken = false;
  const template = [TASKS, { ...TASKS, TableName: 'Notes' }];
  const authorize = (request) => (isBroken && request.TableName === TableName ? JSON.parse('') : 'write');
  const [site, storage] = [await startSite(t, { template, authorize }), new QuotaStorage()];
  const notes = { ...partition(), TableName: 'Notes' };
  const first = await openClient(t, site, { storage, partitions: [partition(), notes] });
  await first.doc.transactWrite({ TransactItems: template.map(({ TableName }) => ({ Put: { TableName, Item: task('a') } })) });
  await first.sync.unsubscribe(notes);
  first.network.intercept = (text, deliver) => {
    isBroken ||= 'pull' in JSON.parse(text);
    return deliver(text);
  };
  await assert.rejects(first.sync.now(), { name: 'ServiceUnavailable' });
  isBroken = false;
  const client = await openClient(t, site, { storage: storage.copy(), partitions: [] });
  await client.sync.now();
  const { Count } = await client.doc.scan({ TableName: 'Notes' });
  assert.deepEqual([await client.ids(), Count, await client.sync.pending()], [['a'], 0, []]);
});

test('a divided pull completes although some partitions change between any two requests', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { partitions: range(60).map((n) => partition(`${n}`)) });
  await client.sync.now();
  await site.put('quiet', { list: '5' });
  client.network.intercept = async (text, deliver) => {
    await site.put(`${Math.random()}`, { list: '0' }).then(site.drained);
    return refusing(() => text.length > 4096)(text, deliver);
  };
  await client.sync.now();
  assert.ok((await client.ids()).includes('quiet'));
});

test('responses shrink if a proxy refuses large ones', async (t) => {
  const site = await startSite(t, { hasStream: false });
  for (const id of range(100)) await site.put(`${id}`, { text: 'x'.repeat(10_000) });
  const client = await openClient(t, site);
  client.network.intercept = async (text, deliver) => deliver(text).then((body) => (body.length > 100_000 ? '' : body));
  for (const _ of range(2)) await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
  await client.sync.now();
  assert.equal((await client.ids()).length, 100);
});

test('signing out also pushes a write that arrives meanwhile', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site);
  await client.put('a');
  client.network.intercept = async (text, deliver) => {
    client.network.intercept = undefined;
    await client.put('b');
    return deliver(text);
  };
  await client.sync.signOut();
  assert.deepEqual(await site.ids(), ['a', 'b']);
});
