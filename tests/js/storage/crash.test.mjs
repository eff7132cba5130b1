// The power fails at every single change that a storage is asked for, in three ways. Whatever is left must open as a state that the database
// had, and no answer may have been given that is not in it.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { pretendPage } from '../../support/pretend-page.mjs';
import { scaled } from '../../support/scale.mjs';
import { AppendingStorage, CrashingStorage, isCloseMarker, isRoot, until } from '../../support/storage.mjs';

const TableName = 'Things';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'N' },
    { AttributeName: 'kind', AttributeType: 'S' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byKind',
      KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};
// Damage is told of; here there are hundreds of cases.
const warnings = mock.method(console, 'warn', () => {});
mock.method(console, 'error', () => {});

function put(id, bytes = 10) {
  const Item = { id, kind: `k${id % 3}`, filler: incompressibleString(bytes) };
  return { name: `put ${id}`, run: (doc) => doc.put({ TableName, Item }) };
}
const transfer = (from, to) => ({
  name: `move ${from} to ${to}`,
  run: (doc) =>
    doc.transactWrite({
      TransactItems: [{ Delete: { TableName, Key: { id: from } } }, { Put: { TableName, Item: { id: to, kind: 'moved' } } }],
    }),
});
const create = { name: 'create', run: (_, db) => db.createTable(TABLE) };
const small = [create, put(1), put(2, 700), transfer(1, 11), put(3), transfer(2, 12), put(3, 30)];
// Three checkpoints are made while writes continue. Items are overwritten, so one of them merges its runs.
const large = [
  create,
  ...Array.from({ length: 12 }, (_, at) => put(at % 5, 140_000 + at)),
  transfer(4, 14),
  ...Array.from({ length: 4 }, (_, id) => put(20 + id)),
];

/** The items as the table, its index and its stream know them. They must agree. */
async function stateOf(db) {
  const { TableNames } = await db.listTables({});
  if (TableNames.length === 0) return 'nothing';
  const doc = db.documentClient();
  const read = async (index) => {
    const items = [];
    for (let page; page === undefined || page.LastEvaluatedKey; items.push(...page.Items)) {
      page = await doc.scan({ TableName, ...index, ExclusiveStartKey: page?.LastEvaluatedKey });
    }
    return items.map(({ id, kind, filler = '' }) => `${id} ${kind} ${filler.length}`).sort();
  };
  const items = await read({});
  assert.deepEqual(await read({ IndexName: 'byKind' }), items, 'the index is that of the table');
  return `${items.join(', ')} after ${await changesOf(db)} changes`;
}

async function changesOf(db) {
  const { Streams } = await db.listStreams({ TableName });
  const { StreamDescription } = await db.describeStream({ StreamArn: Streams[0].StreamArn });
  let count = 0;
  for (const { ShardId } of StreamDescription.Shards) {
    const from = { StreamArn: Streams[0].StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' };
    let { ShardIterator } = await db.getShardIterator(from);
    for (let found = 1; found > 0; count += found) {
      const { Records, NextShardIterator } = await db.getRecords({ ShardIterator });
      found = Records.length;
      ShardIterator = NextShardIterator;
    }
  }
  return count;
}

/** The states that the steps lead to, one after another. */
async function statesOf(steps) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1 });
  const states = [await stateOf(db)];
  for (const { run } of steps) {
    await run(db.documentClient(), db);
    states.push(await stateOf(db));
  }
  await db.close();
  return states;
}

/** Takes one step after another until the power fails; returns how many were answered. */
async function live(storage, steps) {
  let answered = 0;
  let db;
  try {
    db = await Snowglobe.open({ storage, seed: 1 });
    for (const { run } of steps) {
      await run(db.documentClient(), db);
      answered += 1;
    }
  } catch (error) {
    assert.ok(storage.dead, String(error));
  }
  await db?.close().catch(() => assert.ok(storage.dead));
  return answered;
}

async function stored(storage) {
  const db = await Snowglobe.open({ storage, seed: 1 });
  try {
    const state = await stateOf(db);
    assert.deepEqual(await db.verify(), []);
    return state;
  } finally {
    await db.close();
  }
}

async function runWithoutFaults(whole, steps) {
  const states = await statesOf(steps);
  assert.equal(await live(whole, steps), steps.length);
  assert.equal(await stored(whole.recover()), states.at(-1));
  assert.ok(whole.changes >= steps.length, `${whole.changes} changes`);
  return { states, whole };
}

// With a stride, each tear starts at another change.
for (const [what, steps, maxValueBytes, Storage, stride = 1] of [
  ['short values', small, 400, CrashingStorage],
  ['whole values', small, 8 * 1024 * 1024, CrashingStorage],
  ['values that grow', small, 8 * 1024 * 1024, AppendingStorage],
  ['a checkpoint', large, 8 * 1024 * 1024, CrashingStorage, scaled(8, 1)],
]) {
  let reference;
  for (const [offset, tear] of ['nothing', 'part', 'all'].entries()) {
    test(`power fails at every change, leaving ${tear} of it: ${what}`, async () => {
      reference ??= runWithoutFaults(new Storage({ maxValueBytes }), steps);
      const { states, whole } = await reference;
      for (let failAt = 1 + ((3 * offset) % stride); failAt <= whole.changes; failAt += stride) {
        const storage = new Storage({ maxValueBytes, failAt, tear });
        const answered = await live(storage, steps);
        assert.ok(storage.dead, `change ${failAt} was reached`);
        const next = storage.recover();
        const found = states.indexOf(await stored(next));
        // The step under way may have happened.
        assert.ok(found === answered || found === answered + 1, `change ${failAt}: ${answered} answered, state ${found} found`);
        // The next life works on what was left, torn pieces included.
        assert.equal(await live(next, steps.slice(found)), steps.length - found, `change ${failAt}: the life after`);
        assert.equal(await stored(next.recover()), states.at(-1), `change ${failAt}: the life after`);
      }
    });
  }
}

test('a storage that refuses once loses nothing: writes are taken again', async () => {
  const storage = new CrashingStorage();
  const db = await Snowglobe.open({ storage, seed: 1 });
  await db.createTable(TABLE);
  const doc = db.documentClient();
  const { put: store } = storage;
  const refusal = new Error('disk full');
  storage.put = async () => {
    throw refusal;
  };
  const told = [];
  db.on('storage', ({ state, reason, error }) => told.push([state, reason, error?.message]));
  await assert.rejects(put(1).run(doc), (error) => {
    assert.deepEqual([error.name, error.$metadata.httpStatusCode, error.cause], ['InternalServerError', 500, refusal]);
    return /could not be stored: disk full/.test(error.message);
  });
  await assert.rejects(put(2).run(doc), { name: 'ServiceUnavailable', message: /disk full/ });
  assert.equal((await doc.scan({ TableName })).Count, 0, 'reads continue on the stored state');
  await assert.rejects(db.flush(), refusal);
  storage.put = store;
  await db.flush();
  await put(3).run(doc);
  assert.deepEqual(told, [
    ['failing', 'failed', 'disk full'],
    ['saved', undefined, undefined],
  ]);
  const state = await stateOf(db);
  assert.match(state, /^1 k1 10, 3 k0 10 after 2 changes/);
  assert.equal(await stored(storage.recover()), state);
  await db.close();
});

test('a storage that refuses any one change loses nothing that is answered before or after', async () => {
  const states = await statesOf(large);
  const whole = new AppendingStorage();
  await live(whole, large);
  for (let refused = 1; refused <= whole.changes; refused += scaled(9, 1)) {
    const storage = new AppendingStorage();
    let changes = 0;
    for (const method of ['put', 'append', 'batch']) {
      const change = storage[method];
      storage[method] = async function (...given) {
        changes += 1;
        if (changes === refused) throw new Error('disk full');
        return change.apply(this, given);
      };
    }
    const db = await Snowglobe.open({ storage, seed: 1 });
    for (const { run } of large) {
      // What was refused is stored with the next try.
      await run(db.documentClient(), db).catch(() => db.flush());
    }
    assert.equal(await stateOf(db), states.at(-1));
    assert.equal(await stored(storage.recover()), states.at(-1), `change ${refused} was refused`);
    await db.close();
  }
});

test('a page that is left at any time, and comes back, goes on with everything', async (t) => {
  const dispatch = pretendPage(t);
  const whole = new AppendingStorage();
  const undisturbed = await Snowglobe.open({ storage: whole, seed: 1 });
  for (const { run } of large) await run(undisturbed.documentClient(), undisturbed);
  await until(async () => (await whole.list('')).some(isRoot));
  const beforeClose = whole.changes;
  await undisturbed.close();
  for (let left = 2; left <= beforeClose; left += scaled(9, 1)) {
    const storage = new AppendingStorage();
    const db = await Snowglobe.open({ storage, seed: 1 });
    let changes = 0;
    let meanwhile;
    for (const method of ['put', 'append']) {
      const change = storage[method];
      storage[method] = async function (...given) {
        changes += 1;
        if (changes === left) {
          meanwhile = put(99).run(db.documentClient());
          dispatch('pagehide', 'pageshow');
        }
        return change.apply(this, given);
      };
    }
    for (const { run } of large) await run(db.documentClient(), db);
    // The checkpoint continues after the last write.
    await until(() => meanwhile !== undefined || storage.changes >= beforeClose);
    await meanwhile;
    const state = await stateOf(db);
    assert.equal(state.includes('99 k0 10'), meanwhile !== undefined);
    assert.equal(await stored(storage.recover()), state, `left at change ${left}`);
    changes = left;
    await db.close();
  }
});

test('a page that is left while the storage refuses leaves no gap', async (t) => {
  const dispatch = pretendPage(t);
  const storage = new AppendingStorage();
  const db = await Snowglobe.open({ storage, seed: 1 });
  await create.run(undefined, db);
  const doc = db.documentClient();
  const { append } = storage;
  let meanwhile;
  storage.append = async () => {
    meanwhile = assert.rejects(put(2).run(doc), { name: 'InternalServerError' });
    throw new Error('disk full');
  };
  await assert.rejects(put(1).run(doc));
  storage.append = append;
  dispatch('pagehide');
  assert.match(await stored(storage.recover()), /^1 k1 10, 2 k2 10 /);
  await db.flush();
  await meanwhile;
  await db.close();
});

test('what is stored when a page is left is answered when it is there', async (t) => {
  const dispatch = pretendPage(t);
  const storage = new AppendingStorage();
  const db = await Snowglobe.open({ storage, seed: 1 });
  await create.run(undefined, db);
  const { batch } = storage;
  let store;
  storage.batch = (operations) =>
    new Promise((resolve) => {
      store = () => resolve(batch.call(storage, operations));
    });
  let isAnswered = false;
  const written = put(1)
    .run(db.documentClient())
    .then(() => {
      isAnswered = true;
    });
  dispatch('pagehide');
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(isAnswered, false);
  store();
  await written;
  assert.match(await stored(storage.recover()), /^1 k1 10 /);
  await db.close();
});

test('a database that came as a snapshot is never taken for an empty one', async () => {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1 });
  for (const { run } of small) await run(db.documentClient(), db);
  const storage = new CrashingStorage();
  const restored = await Snowglobe.restore(await db.snapshot(), { storage, seed: 1 });
  await Promise.all([db.close(), restored.close()]);
  const { entries } = storage;
  for (const key of entries.keys()) {
    if (key.includes('/term/') || isCloseMarker(key)) continue;
    assert.match(String(await damaged(entries, key, entries.get(key).length >> 1)), /cannot be read|damaged/, key);
  }
});

/** Opens what is left when a byte of one value is wrong. */
async function damaged(entries, key, at) {
  const bytes = entries.get(key).slice();
  bytes[at] ^= 0x10;
  return stored(new CrashingStorage({ entries: new Map(entries).set(key, bytes) })).catch((error) => error);
}

test('a damaged byte anywhere costs nothing that was answered, or is told of', async () => {
  const storage = new CrashingStorage();
  await live(storage, small);
  const { entries } = storage;
  const states = await statesOf(small);
  for (const [key, value] of entries) {
    for (let at = 0; at < value.length; at += scaled(13, 5)) {
      const found = await damaged(entries, key, at);
      if (found instanceof Error) assert.match(found.message, /cannot be read|a newer release/, `${key}, byte ${at}`);
      else assert.equal(found, states.at(-1), `${key}, byte ${at}`);
    }
  }
});

test('if the newest root or catalog is damaged, the previous checkpoint and the journal give the same state', async () => {
  const storage = new CrashingStorage();
  await live(storage, large);
  const { entries } = storage;
  const states = await statesOf(large);
  // The catalog is the last segment that a checkpoint writes.
  const checkpoint = await Promise.all(
    ['manifest', 'segment'].map(async (kind) => (await storage.list(`snowglobe/${kind}/`)).at(-1)),
  );
  for (const key of checkpoint) {
    warnings.mock.resetCalls();
    assert.equal(await damaged(entries, key, entries.get(key).length >> 1), states.at(-1), key);
    assert.match(warnings.mock.calls[0].arguments[0], /the latest checkpoint of .* cannot be read .*; opened the previous one/);
  }
});
