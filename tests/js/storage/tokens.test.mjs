// Idempotency tokens are paged, and expire.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { COMMITTED_AT, MANY, pay, payment, TOKENS } from '../../released/tokens.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey, flipBit, keysIn, LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';

const SOME = range(MANY / 100).map((at) => at * 100);

let minutes;
beforeEach((t) => {
  minutes = 0;
  const { now } = Date;
  Date.now = () => COMMITTED_AT + minutes * 60_000;
  t.after(() => Object.assign(Date, { now }));
});

function released() {
  const entries = JSON.parse(readFileSync(TOKENS));
  return new Store(new Map(entries.map(({ key, value }) => [key, new Uint8Array(Buffer.from(value, 'base64'))])));
}

/** Sends transactions, and returns how many of them were executed. */
async function executed(db, tokens) {
  const count = async () => (await db.documentClient().get({ TableName, Key: { id: 0 }, ConsistentRead: true })).Item.n;
  const before = await count();
  await pay(db, tokens);
  return (await count()) - before;
}

const hasPlainTokens = (store) =>
  [...store.values.values()].some((value) => Buffer.from(value).includes('TransactWriteItems/'));
const from = (first) => range(MANY).map((at) => first + at);

for (const [name, adapterOf] of Object.entries(LAYOUTS)) {
  test(`${name}: an opening reads no flushed tokens, and retries find them`, async () => {
    const store = new Store();
    await withDatabase({ storage: adapterOf(store), template: ID_TABLE }, async (db) => {
      await pay(db, range(MANY));
      await Promise.all([db.compact(), pay(db, ['during'])]);
      await pay(db, ['after']);
      assert.equal(await executed(db, [...SOME, 'during', 'after']), 0);
    });
    let readBytes = 0;
    const after = (method, key) => (readBytes += method === 'get' ? (store.values.get(key)?.length ?? 0) : 0);
    await withDatabase({ storage: Object.assign(adapterOf(store), { after }) }, async (db) => {
      assert.ok(readBytes < 10_000, `${readBytes}`);
      assert.equal(await executed(db, [...SOME, 'during', 'after', 'new', 'new']), 1);
      await assert.rejects(db.documentClient().transactWrite(payment(7, 1)), { name: 'IdempotentParameterMismatchException' });
    });
  });
}

for (const [name, options] of Object.entries({
  'without a cache': { cacheBytes: 0 },
  'where a miss stalls': { cacheBytes: 0, clock: () => Date.now() },
})) {
  test(`released tokens are honoured ${name}`, () =>
    withDatabase({ storage: LAYOUTS.fenced(released()), ...options }, async (db) => {
      assert.equal(await executed(db, [...SOME, 'new']), 1);
    }));
}

test('a fork keeps the tokens after its origin is closed', async () => {
  const fork = await withDatabase({ storage: LAYOUTS.fenced(released()) }, (db) => db.fork());
  assert.equal(await executed(fork, [...SOME, 'new', 'new']), 1);
  await fork.close();
});

test('each token expires after ten minutes, and its run leaves the storage without another transaction', async () => {
  const store = released();
  await withDatabase({ storage: LAYOUTS.fenced(store) }, async (db) => {
    for (minutes of [4, 8]) {
      await pay(db, from(minutes * MANY));
      await db.compact();
    }
    assert.equal(await executed(db, [0, 4 * MANY, 8 * MANY]), 0);
    minutes = 15;
    assert.equal(await executed(db, [0, 4 * MANY, 8 * MANY]), 2);
    await db.compact();
    assert.deepEqual([await executed(db, [0, 4 * MANY, 8 * MANY]), await db.verify()], [0, []]);
  });
  assert.equal(hasPlainTokens(store), true);
  minutes = 26;
  await withDatabase({ storage: LAYOUTS.fenced(store) }, (db) => db.compact());
  assert.equal(hasPlainTokens(store), false);
});

test('encrypting a database rewrites its tokens', async () => {
  const store = released();
  const options = { storage: LAYOUTS.fenced(store), encryptionKey };
  assert.equal(hasPlainTokens(store), true);
  await withDatabase(options, (db) => db.compact());
  assert.deepEqual([hasPlainTokens(store), await withDatabase(options, (db) => executed(db, SOME))], [false, 0]);
});

test('a damaged block of tokens fails their retries, and verify and salvage report it', async () => {
  const store = released();
  const options = { storage: LAYOUTS.fenced(store) };
  flipBit(
    store,
    keysIn(store, 'segment').find((key) => key.endsWith('.1')),
  );
  const failed = await withDatabase(options, async (db) => {
    assert.deepEqual(
      (await db.verify()).map(({ table }) => table),
      ['#tokens'],
    );
    const results = await Promise.allSettled(SOME.map((token) => executed(db, [token])));
    assert.deepEqual(new Set(results.map(({ value, reason }) => value ?? reason.name)), new Set([0, 'InternalServerError']));
    return results.filter(({ reason }) => reason).length;
  });
  const storage = new MemoryStorage();
  const { losses } = await Snowglobe.salvage(options, { storage });
  assert.deepEqual(
    losses.map(({ kind, table }) => [kind, table]),
    [['items', '#tokens']],
  );
  assert.equal(await withDatabase({ storage }, (db) => executed(db, SOME)), failed);
});
