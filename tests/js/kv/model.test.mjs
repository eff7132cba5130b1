// The model of `snowglobe/kv` in Node. tests/runtimes/kv.test.mjs runs it on the other hosts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { openKv } from 'snowglobe/kv';
import { openKv as openClient } from 'snowglobe/kv/client';
import { runModel } from './model.mjs';
import { perform } from './perform.mjs';
import { memoryKv, reordering, temporaryDirectory } from './support.mjs';

function run(t, stores, rounds) {
  t.after(() => Promise.all(stores.map((kv) => kv.close())));
  return runModel(
    stores.map((kv) => (call) => perform(kv, call)),
    rounds,
  );
}

const translations = [true, String, BigInt].map((wrapNumbers) => ({
  marshallOptions: { convertEmptyValues: true, convertTopLevelContainer: false },
  unmarshallOptions: { wrapNumbers },
}));

test('in memory', (t) => run(t, [openKv({ storage: 'memory' })], 600));

test('in a directory, with a follower', (t) => {
  const storage = { directory: temporaryDirectory() };
  return run(t, [openKv({ storage }), openKv({ storage })], 200);
});

test('on document clients with any marshalling options', async (t) => {
  const { db } = await memoryKv(t);
  await run(
    t,
    translations.map((options) => openClient(db.documentClient(options))),
    600,
  );
});

test('on the AWS SDK with any marshalling options', async (t) => {
  const { db } = await memoryKv(t);
  await run(
    t,
    translations.map((options) => openClient(DynamoDBDocument.from(new DynamoDBClient(db.clientConfig()), options))),
    100,
  );
});

test('on clients that reorder requests', async (t) => {
  const { doc } = await memoryKv(t);
  await run(t, [openClient(reordering(doc)), openClient(reordering(doc))], 400);
});

const canaries = {
  'an update that ignores call order': (_, db) => ({ update: openKv(db).update }),
  'an increment that ignores call order': (_, db) => ({ increment: (...args) => openKv(db).increment(...args) }),
  'a take that is not atomic': (kv) => ({ take: (key) => kv.get(key).finally(() => kv.delete(key)) }),
  'a set that ignores its condition': (kv) => ({ set: (key, value, { ttlMs }) => kv.set(key, value, { ttlMs }) }),
  'a counter that never expires': (kv) => ({ increment: (key, { by }) => kv.increment(key, { by }) }),
};
// Only the first seed is known to catch them.
for (const [name, patch] of Object.entries(process.env.FIRST_SEED ? {} : canaries)) {
  test(`the model detects ${name}`, async (t) => {
    const { kv, db } = await memoryKv(t);
    await assert.rejects(run(t, [{ ...kv, ...patch(kv, db) }], 600), /seed 1, round/);
  });
}
