// The control methods that a follower has sent to a frozen leader, which receives them when it resumes after a failover.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attribute, key } from '../../support/definitions.mjs';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';

const { Snowglobe } = await loadPackage();

const TableName = 'Things';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'S')],
  KeySchema: [key('id')],
};
const SEEDS = [0, 1, 2, 3];

async function openTabs(seed, options) {
  const browser = browserOf(seed);
  const open = async (name, more) => {
    const tab = browser.tab(name);
    const run = (work) => browser.until(tab.run(work));
    const db = await run(() => Snowglobe.open({ name: 'shop', storage: 'indexeddb', template, ...options, ...more }));
    db.on('storage', () => {});
    return { tab, db, run };
  };
  const [former, follower] = [await open('former'), await open('follower')];
  await browser.pass(1_000);
  return { browser, open, former, follower };
}

test('a former leader does not undo a later change of the key', async () => {
  const [first, second, third] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
  for (const seed of SEEDS) {
    const { browser, open, former, follower } = await openTabs(seed, { encryptionKey: first });
    former.tab.freeze();
    await follower.run(() => follower.db.changeKey(second));
    await follower.run(() => follower.db.changeKey(third));
    former.tab.thaw();
    await browser.pass(10_000);
    for (const { db, run } of [former, follower]) await run(() => db.close());
    await assert.rejects(open('retired key', { encryptionKey: second }), { name: 'StorageError' });
    const { db, run } = await open('current key', { encryptionKey: third });
    assert.deepEqual((await run(() => db.listTables({}))).TableNames, [TableName]);
  }
});

/** Returns with the leader frozen, and its last relaxed write not stored. */
async function freezeAfterWrite(seed) {
  const { browser, former, follower } = await openTabs(seed, { durability: 'relaxed' });
  await former.run(() => former.db.flush());
  await browser.pass(1_000);
  const lost = former.tab.run(() => former.db.documentClient().put({ TableName, Item: { id: 'lost' } }));
  // Enough for an ownership check, and less than the delay after which relaxed writes are stored.
  await browser.pass(50);
  await lost;
  former.tab.freeze();
  return { browser, former, follower };
}

const assertReportsLoss = ({ db, run }) =>
  assert.rejects(
    run(() => db.flush()),
    { name: 'StorageError', reason: 'taken' },
  );

test("a follower's flush does not hide the loss of a former leader's relaxed writes", async () => {
  for (const seed of SEEDS) {
    const { browser, former, follower } = await freezeAfterWrite(seed);
    await follower.run(() => follower.db.flush());
    assert.equal((await follower.run(() => follower.db.scan({ TableName }))).Count, 0);
    former.tab.thaw();
    await browser.pass(10_000);
    await assertReportsLoss(former);
  }
});

test('storing a change of a named subscription does not hide that loss', async () => {
  const { browser, former, follower } = await freezeAfterWrite(0);
  assert.equal((await follower.run(() => follower.db.scan({ TableName }))).Count, 0);
  former.tab.thaw();
  await browser.pass(10_000);
  assert.equal(await former.run(() => former.db.streams.removeSubscription(TableName, 'audit')), false);
  await assertReportsLoss(former);
});
