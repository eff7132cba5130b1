// The model of `snowglobe/kv` in Node. tests/runtimes/kv.test.mjs runs it on the other hosts.

import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { openKv as openClient } from 'snowglobe/kv/client';
import { scaled } from '../../support/scale.mjs';
import { runModel, UNKNOWN } from './model.mjs';
import { CONFLICTS } from './model-transactions.mjs';
import { otherCaller } from './other-caller.mjs';
import { perform } from './perform.mjs';
import { conflicting, memoryKv, reordering, temporaryDirectory } from './support.mjs';

/** A failover may replace an element of `stores`. */
function run(t, stores, rounds, options) {
  t.after(() => Promise.all(stores.map((kv) => kv.close())));
  return runModel(
    stores.map((_, at) => (call) => perform(stores[at], call)),
    rounds,
    options,
  );
}

const translations = [true, String, BigInt].map((wrapNumbers) => ({
  marshallOptions: { convertEmptyValues: true, convertTopLevelContainer: false },
  unmarshallOptions: { wrapNumbers },
}));

test('in memory', async (t) => {
  const reached = await run(t, [openKv({ storage: 'memory' })], 600, { hasLiveQueries: true });
  if (!process.env.FIRST_SEED) assert.deepEqual(reached, new Set(CONFLICTS));
});

test('in a directory, with a follower that takes over', async (t) => {
  const storage = { directory: temporaryDirectory() };
  const stores = [openKv({ storage }), openKv({ storage })];
  let turn = 0;
  async function failOver({ below }) {
    const at = turn++ % 2;
    for (let turns = below(6); turns > 0; turns--) await nextTurn();
    await stores[at].close();
    stores[at] = openKv({ storage });
  }
  await run(t, stores, scaled(80, 200), { failOver, failovers: scaled(8, 20), hasLiveQueries: true });
});

async function startProcess(directory) {
  const child = fork(new URL('store-process.mjs', import.meta.url), [directory]);
  const exited = once(child, 'exit').then(([, signal]) => (signal === 'SIGKILL' ? UNKNOWN : assert.fail('a store has failed')));
  const waiting = new Map();
  child.on('message', ({ id, result }) => waiting.get(id)(result));
  const response = (id) => Promise.race([new Promise((resolve) => waiting.set(id, resolve)), exited]);
  await response('ready');
  return {
    send(call) {
      child.send({ id: waiting.size, call });
      return response(waiting.size);
    },
    kill: () => child.kill('SIGKILL') && exited,
  };
}

test('in a directory whose owner is killed', async (t) => {
  const directory = temporaryDirectory();
  const processes = [await startProcess(directory), await startProcess(directory)];
  t.after(() => Promise.all(processes.map(({ kill }) => kill())));
  async function failOver({ below }) {
    await sleep(below(8));
    await processes.shift().kill();
    // The follower is the owner before another process starts.
    await processes[0].send({ method: 'get', key: 'ready' });
    processes.push(await startProcess(directory));
  }
  const clients = [0, 1].map((at) => (call) => processes[at].send(call));
  await runModel(clients, scaled(24, 120), { failOver, failovers: scaled(4, 30) });
});

test('on document clients with any marshalling options', async (t) => {
  const { db } = await memoryKv(t);
  await run(
    t,
    translations.map((options) => openClient(db.documentClient(options))),
    scaled(200, 600),
    { hasLiveQueries: true },
  );
});

test('on the AWS SDK with any marshalling options', async (t) => {
  const { db } = await memoryKv(t);
  await run(
    t,
    translations.map((options) => openClient(DynamoDBDocument.from(new DynamoDBClient(db.clientConfig()), options))),
    scaled(40, 100),
  );
});

test('on clients that reorder requests', async (t) => {
  const { doc } = await memoryKv(t);
  await run(t, [openClient(reordering(doc)), openClient(reordering(doc))], scaled(200, 400), { reordersReads: true });
});

test('on a slow network, where writes meet the locks of transactions', async (t) => {
  const db = await Snowglobe.open({
    storage: 'memory',
    template: kvTable,
    clock: 'virtual',
    cluster: { network: { latencyMs: [1, 5] } },
  });
  t.after(() => db.close());
  await run(
    t,
    [0, 1].map(() => openClient(conflicting(db.documentClient()))),
    150,
    { hasLocks: true },
  );
});

/** A store whose transactional requests pass through `change`, which returns the actions to send instead. */
function withActions(db, change) {
  const doc = db.documentClient();
  const send = doc.transactWrite.bind(doc);
  doc.transactWrite = ({ TransactItems }) =>
    send({ TransactItems: TransactItems.flatMap((action) => change(...Object.entries(action)[0])) });
  return openKv(doc);
}

/** Removes the conditions that match a pattern. */
const unchecked = (pattern) => (kind, input) => {
  const { ConditionExpression = '', ExpressionAttributeValues: _, ...rest } = input;
  if (!pattern.test(`${kind} ${ConditionExpression}`)) return { [kind]: input };
  return kind === 'ConditionCheck' ? [] : { [kind]: rest };
};

/** Each transaction's TransactGetItems repeats the responses to its own reads. */
const withoutValidation = (db) => (fn) => {
  const [doc, responses] = [db.documentClient(), new Map()];
  const get = doc.get.bind(doc);
  doc.get = async (input) => responses.set(input.Key.sk, await get(input)).get(input.Key.sk);
  doc.transactGet = async ({ TransactItems }) => ({ Responses: TransactItems.map(({ Get }) => responses.get(Get.Key.sk)) });
  return openKv(doc).transaction(fn);
};

/** A store whose transactions get another `increment()`. */
const withIncrement = (kv, incrementOf) => ({
  transaction: (fn) => kv.transaction((tx) => fn({ ...tx, increment: incrementOf(tx) })),
});

const canaries = {
  "a transaction's counter that never expires": (kv) =>
    withIncrement(
      kv,
      (tx) =>
        (key, { by }) =>
          tx.increment(key, { by }),
    ),
  'an increment that commits outside its transaction': (kv) => {
    const beside = otherCaller();
    return withIncrement(kv, () => (key, options) => beside(() => kv.increment(key, options)).catch(() => {}));
  },
  'a transaction that drops the check of a key that it only reads': (_, db) => withActions(db, unchecked(/^ConditionCheck/)),
  'a transaction that drops the check of an absent key': (_, db) => withActions(db, unchecked(/attribute_not_exists/)),
  'a transaction that drops the check of a key that it writes': (_, db) => withActions(db, unchecked(/^Put version/)),
  'a transaction without writes that checks nothing': (_, db) => ({ transaction: withoutValidation(db) }),
  'a transaction that ignores call order': (_, db) => ({ transaction: openKv(db).transaction }),
  'an update that ignores call order': (_, db) => ({ update: openKv(db).update }),
  'an increment that ignores call order': (_, db) => ({ increment: (...args) => openKv(db).increment(...args) }),
  'a clear that ignores call order': (_, db) => ({ clear: openKv(db).clear }),
  'a take that is not atomic': (kv) => ({ take: (key) => kv.get(key).finally(() => kv.delete(key)) }),
  'a set that ignores its condition': (kv) => ({ set: (key, value, { ttlMs }) => kv.set(key, value, { ttlMs }) }),
  'a counter that never expires': (kv) => ({ increment: (key, { by }) => kv.increment(key, { by }) }),
  'an increment that gives no expiry to an existing counter': (_, db) => {
    const doc = db.documentClient();
    const update = doc.update.bind(doc);
    doc.update = (input) => {
      if (!input.ConditionExpression.includes('attribute_not_exists(expiresMs)')) return update(input);
      const { ':expiresMs': _ms, ':expires': _seconds, ...ExpressionAttributeValues } = input.ExpressionAttributeValues;
      return update({ ...input, UpdateExpression: 'ADD val :by SET version = :own', ExpressionAttributeValues });
    };
    return openKv(doc);
  },
};
// Only the first seed is known to catch them.
for (const [name, patch] of Object.entries(process.env.FIRST_SEED ? {} : canaries)) {
  test(`the model detects ${name}`, async (t) => {
    const { kv, db } = await memoryKv(t);
    await assert.rejects(run(t, [{ ...kv, ...patch(kv, db) }], 3_000), /seed 1, round/);
  });
}
