// The calls of one turn share an RPC, on simulated objects. tests/runtimes/connect has the cases that need workerd.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { sleep } from './simulated-object.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

const { batchRequest, isBatch, parseBatch, splitResponses } = await load('integrations/cloudflare/batch-frames.js');
const { goneFrame, parseResponse, requestFrame, withRouting } = await load('integrations/cloudflare/protocol.js');

const template = { ...PLAIN, StreamSpecification: undefined };
let connections = 0;

/** A connection without a map. `rpcs` has the number of calls in each RPC. `wrap` gets the frame, and the function that delivers it. */
function open({ shop = new Shop({ template, splitBytes: undefined }), wrap = (frame, send) => send(frame), ...options } = {}) {
  const [rpcs, stubs, number] = [[], [], ++connections];
  const binding = {
    idFromName: (name) => ({ name, toString: () => `${name} of connection ${number}` }),
    get({ name }, stubOptions) {
      const stub = shop.get(name, stubOptions);
      stubs.push(stub);
      return {
        snowglobe(frame, hint) {
          rpcs.push(isBatch(frame) ? parseBatch(frame).frames.length : 1);
          return wrap(frame, (sent) => stub.snowglobe(sent, hint));
        },
      };
    },
  };
  const db = shop.build.connect(binding, 'shop', options);
  const doc = db.documentClient();
  const all = (calls) => shop.wait(Promise.all(calls));
  return {
    shop,
    binding,
    db,
    doc,
    rpcs,
    stubs,
    all,
    outcomes: (calls) =>
      all(
        calls.map((call) =>
          call.then(
            () => 'ok',
            ({ name }) => name,
          ),
        ),
      ),
    put: (id, more, options) => doc.put({ TableName, Item: { id }, ...more }, options),
    get: async (id) => (await doc.get({ TableName, Key: { id }, ConsistentRead: true })).Item,
  };
}

const appending = (n, padding = '', id = 0) => ({
  TableName,
  Key: { id },
  UpdateExpression: 'SET seen = list_append(if_not_exists(seen, :none), :n), padding = :padding',
  ExpressionAttributeValues: { ':none': [], ':n': [n], ':padding': padding },
});

test('the writes of a turn take one RPC and one commit, also after lone writes', async () => {
  const { shop, rpcs, all, put } = open();
  for (const id of [0, 1]) await all([put(id)]);
  let commits = 0;
  shop.storageFault = (name) => {
    if (name === 'put') commits += 1;
  };
  await all(range(2, 27).map((id) => put(id)));
  assert.deepEqual([rpcs, commits], [[1, 1, 25], 1]);
  await shop.deploy({});
  assert.equal((await shop.items()).length, 27);
});

test('each call has its own result, error, signal and event', async () => {
  const events = [];
  const { shop, rpcs, outcomes, put, get } = open({ onRequest: (event) => events.push(event) });
  const [early, late] = [new AbortController(), new AbortController()];
  const calls = [
    get(1),
    put(1),
    put(1, { ConditionExpression: 'attribute_not_exists(id)' }),
    put(2, {}, { abortSignal: early.signal }),
    put(3, {}, { abortSignal: late.signal }),
    get(1),
  ];
  early.abort();
  shop.fault = () => late.abort();
  assert.deepEqual(await outcomes(calls), ['ok', 'ok', 'ConditionalCheckFailedException', 'AbortError', 'AbortError', 'ok']);
  assert.deepEqual([await calls[0], await calls[5], rpcs], [undefined, { id: 1 }, [5]]);
  assert.deepEqual(await shop.items(), [{ id: 1 }, { id: 3 }]);
  assert.deepEqual(events.map(({ operation, error, units }) => `${operation} ${error ?? units}`).sort(), [
    'GetItem 1',
    'GetItem 1',
    'PutItem 1',
    'PutItem 1',
    'PutItem AbortError',
    'PutItem ConditionalCheckFailedException',
  ]);
});

test('after a lost response, only the reads are repeated, on a new stub', async () => {
  const { shop, doc, rpcs, stubs, outcomes, get } = open();
  const faults = ['hang', 'lose response'];
  shop.fault = () => faults.shift();
  doc.transactGet({ TransactItems: [] });
  const calls = [doc.update(appending(0)), get(0)];
  assert.deepEqual(await outcomes(calls), ['InternalServerError', 'ok']);
  assert.deepEqual([(await calls[1]).seen, rpcs, stubs.length], [[0], [1, 2, 1], 2]);
});

test("a new connection's write behind an interrupted call is not resent, and its next write takes a new stub", async () => {
  const { shop, binding, doc, stubs, outcomes, all, get } = open();
  const faults = ['hang', 'lose response', 'lose response'];
  shop.fault = () => faults.shift();
  doc.transactGet({ TransactItems: [] });
  const interrupted = doc.update(appending(0));
  await undefined;
  const other = shop.build.connect(binding, 'shop').documentClient();
  assert.deepEqual(await outcomes([interrupted, other.update(appending(1))]), ['InternalServerError', 'InternalServerError']);
  const [, { seen }] = await all([other.update(appending(2)), get(0)]);
  assert.deepEqual([seen, stubs.length], [[0, 1, 2], 2]);
});

/** Three appends in separate RPCs to an object that is restarting. The runtime would retry the first one last. */
async function appendDuringRestart(options) {
  const { shop, doc, outcomes, all, get } = open(options);
  let [failures, backoffMs] = [3, 400];
  shop.defaultRetries = 4;
  shop.fault = () => (failures-- > 0 ? 'lose request' : undefined);
  shop.backoffMs = () => (backoffMs -= 100);
  const calls = [];
  for (const n of range(0, 3)) {
    calls.push(doc.update(appending(n)));
    await undefined;
  }
  return [await outcomes(calls), (await all([get(0)]))[0]?.seen];
}

test("the runtime's retries reorder no writes, unless the caller asks for them", async () => {
  for (const options of [{}, { retry: undefined, locationHint: 'weur' }])
    assert.deepEqual(await appendDuringRestart(options), [Array(3).fill('InternalServerError'), undefined]);
  assert.deepEqual(await appendDuringRestart({ retry: { maxRetries: 1 } }), [Array(3).fill('ok'), [2, 1, 0]]);
});

test('a stub gets the inherited options too', async () => {
  const { shop, binding, all } = open();
  const seen = [];
  const namespace = {
    ...binding,
    get(id, options) {
      seen.push([options.locationHint, options.retry]);
      return binding.get(id, options);
    },
  };
  await all([shop.build.connect(namespace, 'shop', Object.create({ locationHint: 'weur' })).listTables()]);
  assert.deepEqual(seen, [['weur', { maxRetries: 0 }]]);
});

test("the runtime's retries report no executed write as throttled", async () => {
  const { shop, doc, outcomes } = open();
  shop.defaultRetries = 4;
  for (const write of [
    () => doc.update(appending(0)),
    () => doc.transactWrite({ TransactItems: [{ Update: appending(1) }] }),
  ]) {
    const faults = ['lose response', 'overloaded'];
    shop.fault = () => faults.shift();
    assert.deepEqual(await outcomes([write()]), ['InternalServerError']);
  }
  assert.deepEqual((await shop.items())[0].seen, [0, 1]);
});

test("no stub of a spread database or of status() has the runtime's retries", async (t) => {
  const shop = new Shop({ template });
  const get = t.mock.method(shop, 'get');
  await shop.put(range(0, 30));
  assert.ok((await shop.settledShards()).length > 1);
  await shop.wait(shop.db.status());
  assert.deepEqual(new Set(get.mock.calls.map(({ arguments: [, options] }) => options?.retry.maxRetries)), new Set([0]));
});

test('a batch is bounded by its calls, its bytes and its possible response', async () => {
  const { doc, rpcs, all, put, get } = open();
  const sizesOf = (count, call) => all(range(0, count).map(call)).then(() => rpcs.splice(0));
  const Keys = range(0, 15).map((id) => ({ id }));
  assert.deepEqual(await sizesOf(130, (id) => put(id)), [128, 2]);
  assert.deepEqual(await sizesOf(34, get), [32, 2]);
  assert.deepEqual(await sizesOf(34, (id) => put(id, { ReturnValues: 'ALL_OLD' })), [32, 2]);
  assert.deepEqual(await sizesOf(12, () => doc.scan({ TableName })), [10, 2]);
  assert.deepEqual(await sizesOf(3, () => doc.batchGet({ RequestItems: { [TableName]: { Keys } } })), [2, 1]);
  assert.deepEqual(await sizesOf(7, (n) => doc.update(appending(n, 'x'.repeat(200_000)))), [5, 2]);
});

test('calls that can wait travel alone, and delay no other', async () => {
  const { shop, db, doc, rpcs, all, put } = open();
  shop.fault = (operation) => (operation === 'PutItem' ? undefined : 'hang');
  const earlier = [put(0), put(1)];
  db.updateTable({ TableName });
  doc.transactWrite({ TransactItems: [{ Update: appending(0) }] });
  doc.query({ TableName, IndexName: 'New' });
  await all([...earlier, put(2), put(3)]);
  assert.deepEqual(rpcs, [2, 1, 1, 1, 2]);
});

test('an object gets calls in order across turns, split batches and lone calls, whatever the latency', async () => {
  const { shop, doc, stubs, all, get } = open();
  let latencyMs = 500;
  shop.latencyMs = () => latencyMs--;
  const calls = [];
  for (const n of range(0, 150)) {
    calls.push(n === 145 ? doc.transactWrite({ TransactItems: [{ Update: appending(n) }] }) : doc.update(appending(n)));
    if (n < 10) await undefined;
  }
  const [{ seen }] = await all([get(0), ...calls]);
  assert.deepEqual([seen, stubs.length], [range(0, 150), 1]);
});

test('connections to one object share a stub and its batches, and keep their call order', async () => {
  const { shop, binding, rpcs, stubs, all, get } = open();
  const units = [];
  const onRequest = (event) => units.push(event.units);
  const doc = (n) => shop.build.connect(binding, 'shop', n % 2 ? { onRequest } : undefined).documentClient();
  let latencyMs = 500;
  shop.latencyMs = () => latencyMs--;
  const calls = range(0, 9).map((n) =>
    n === 4 ? doc(n).transactWrite({ TransactItems: [{ Update: appending(n) }] }) : doc(n).update(appending(n)),
  );
  await undefined;
  const [{ seen }] = await all([get(0), ...calls]);
  assert.deepEqual([seen, rpcs, stubs.length, units], [range(0, 9), [4, 1, 4, 1], 1, [1, 1, 1, 1]]);
});

test('connections with different location hints share the stub of the first call', async (t) => {
  const { shop, binding, rpcs, all, get } = open();
  const { mock } = t.mock.method(binding, 'get');
  const docs = [{ locationHint: 'weur' }, undefined, { locationHint: 'enam' }].map((options) =>
    shop.build.connect(binding, 'shop', options).documentClient(),
  );
  const calls = range(0, 9).map((n) => docs[n % 3].update(appending(n)));
  const [{ seen }] = await all([get(0), ...calls]);
  assert.deepEqual([seen, rpcs, mock.calls.map((call) => call.arguments[1].locationHint)], [range(0, 9), [10], ['weur']]);
});

test('connections that cannot share a stub send their calls in call order', async () => {
  const variants = {
    options: (binding) => [binding, { retry: { maxRetries: 1 } }],
    wrapper: (binding) => [{ ...binding }],
  };
  for (const [name, variant] of Object.entries(variants)) {
    const { shop, binding, doc, stubs, all, get } = open();
    const [namespace, options] = variant(binding);
    const other = shop.build.connect(namespace, 'shop', options).documentClient();
    await all([doc.update(appending(0)), other.transactWrite({ TransactItems: [{ Update: appending(1) }] })]);
    await all([doc.update(appending(2)), other.update(appending(3)), doc.update(appending(4))]);
    assert.deepEqual([stubs.length, (await all([get(0)]))[0].seen], [4, range(0, 5)], name);
  }
});

test('tenants behind one wrapper share no stub, even if their ids have no text', async () => {
  for (const idOf of [String, (tenant) => ({ tenant })]) {
    const { shop, all } = open();
    let tenant;
    const wrapper = { idFromName: () => idOf(tenant), get: (id) => shop.get(id.tenant ?? id) };
    const call = (name, method, input) => {
      tenant = name;
      return shop.build
        .connect(wrapper, 'any')
        .documentClient()
        [method]({ TableName, ...input });
    };
    await all(['a', 'b'].map((name, id) => call(name, 'put', { Item: { id } })));
    const pages = await all(['a', 'b'].map((name) => call(name, 'scan')));
    assert.deepEqual(
      pages.map(({ Items }) => Items),
      [[{ id: 0 }], [{ id: 1 }]],
    );
  }
});

test('batches whose rejections arrive in reverse are resent in call order', async () => {
  const delaysMs = [300, 200, 100];
  const wrap = (frame, send) =>
    delaysMs.length > 0 ? sleep(delaysMs.shift()).then(() => withRouting(goneFrame(), '')) : send(frame);
  const { doc, rpcs, all, get } = open({ wrap });
  const [{ seen }] = (await all([...range(0, 300).map((n) => doc.update(appending(n))), get(0)])).reverse();
  assert.deepEqual([seen, rpcs], [range(0, 300), [128, 128, 45, 128, 128, 45]]);
});

test('if a wrapper rejects a batch, each of its calls fails', async () => {
  const { shop, outcomes, put } = open({ wrap: (_, send) => send(new Uint8Array(2)) });
  assert.deepEqual([await outcomes([put(0), put(1)]), await shop.items()], [Array(2).fill('ProtocolVersionException'), []]);
});

test('a small call does not overtake large ones of its connection', async () => {
  const { shop, doc, all, get } = open();
  Object.assign(shop.root, { hasSqlite: false, latency: () => 50 });
  const calls = range(0, 18).map((n) => doc.update(appending(n, 'x'.repeat([390_000, 10_000, 0][n % 3]))));
  calls.push(doc.update(appending(18, 'x'.repeat(390_000))));
  const [{ seen }] = await all([get(0), ...calls]);
  assert.deepEqual(seen, range(0, 19));
});

test('a spread database gets one RPC for each shard, and forwards nothing for a client without a map', async () => {
  const shop = new Shop({ template });
  const ids = range(0, 30);
  await shop.put(ids);
  const { length } = await shop.settledShards();
  await shop.deploy({ splitBytes: 2 ** 30 });
  const { doc, rpcs, all, get } = open({ shop });
  await all(range(0, 3).flatMap((n) => ids.map((id) => doc.update(appending(n, '', id)))));
  assert.deepEqual([length > 1, rpcs[0], rpcs.splice(0).length], [true, 90, 1 + length]);
  for (const { seen } of await all(ids.map(get))) assert.deepEqual(seen, [0, 1, 2]);
  assert.equal(rpcs.length, length);
  await shop.inside(shop.root, (host) => host.destroy());
  assert.deepEqual(new Set(await all(ids.map(get))), new Set([undefined]));
});

test('a wrapper that admits only reads sees a batch with a write as that write', async () => {
  const isGet = (frame) => String.fromCharCode(...frame.subarray(2, 2 + frame[1])) === 'GetItem';
  const { shop, outcomes, put, get } = open({
    wrap: async (frame, send) => (isGet(frame) ? send(frame) : assert.fail('denied')),
  });
  assert.deepEqual(await outcomes([get(0), put(0), get(1)]), ['ok', 'InternalServerError', 'ok']);
  assert.deepEqual(await shop.items(), []);
});

test('a truncated response fails each call, and repeats none', async () => {
  const { rpcs, outcomes, put } = open({ wrap: async (frame, send) => (await send(frame)).slice(0, -1) });
  assert.deepEqual([await outcomes([put(0), put(1)]), rpcs], [['SerializationException', 'SerializationException'], [2]]);
});

test('an object rejects truncated, overlong and nested batches, and opaque calls in them', async () => {
  const { shop } = open();
  const call = requestFrame('#ready', new Uint8Array(0));
  const batchOf = (frames) => batchRequest({ frames, followsLarge: false }, call);
  const send = (frame) => shop.wait(shop.get('shop').snowglobe(frame, ''));
  const whole = batchOf([call]);
  for (const frame of [...range(1, whole.length).map((end) => whole.slice(0, end)), batchOf(Array(129).fill(call))])
    assert.equal(parseResponse(await send(frame)).name, 'SerializationException');
  assert.deepEqual(
    splitResponses(await send(batchOf([call, whole]))).map((frame) => parseResponse(frame).name),
    ['SerializationException', 'ProtocolVersionException'],
  );
});
