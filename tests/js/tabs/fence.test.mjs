// The IndexedDB fence by itself, in the fake browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browserOf, install } from '../../support/fake-browser.mjs';
import { load } from '../support/compiled.mjs';

install();
const { IndexedDbConnection } = await load('hosts/browser/indexeddb-connection.js');
const { Fence } = await load('hosts/browser/indexeddb-fence.js');
const { IndexedDbStorage } = await load('hosts/browser/indexeddb.js');

test('a write that is retried after a freeze needs a new lease, because its mark may be gone', async () => {
  const browser = browserOf(1);
  const claim = (tab) => browser.until(tab.run(() => Fence.claim(new IndexedDbConnection('shop'))));
  const [frozen, other] = [browser.tab('frozen'), browser.tab('other')];
  const former = await claim(frozen);
  // On a new connection, the first attempt only reads.
  frozen.loseConnections();
  browser.onTransaction = () => frozen.freeze();
  const write = frozen.run(() => former.write([{ key: 'late', value: Uint8Array.of(1) }], 'put'));
  await browser.pass(6_000);
  browser.onTransaction = () => {};
  for (let count = 0; count < 10; count += 1) await claim(other);
  const owner = await claim(other);
  frozen.thaw();
  await assert.rejects(browser.until(write), { reason: 'taken' });
  assert.equal(await browser.until(other.run(() => owner.read((entries) => entries.get('late')))), undefined);
});

test('a former owner without a mark does not write when its confirming read fails', async () => {
  const browser = browserOf(1);
  const [tab, connection] = [browser.tab('tab'), new IndexedDbConnection('shop')];
  const run = (work) => browser.until(tab.run(work));
  const former = await run(() => Fence.claim(connection));
  await browser.pass(6_000);
  for (let count = 0; count < 11; count += 1) await run(() => Fence.claim(new IndexedDbConnection('shop')));
  const transact = connection.transact.bind(connection);
  connection.transact = (mode, ...rest) =>
    mode === 'readonly' ? Promise.reject(new Error('unreadable')) : transact(mode, ...rest);
  await assert.rejects(
    run(() => former.write([{ key: 'late', value: Uint8Array.of(1) }], 'put')),
    { reason: 'taken' },
  );
  assert.equal(browser.databases.get('snowglobe:shop').has('late'), false);
});

for (const keys of [['segment/1-1-1', 'segment/1-1-1.1'], [1, 2].map((batch) => `journal/00000001-00000000000${batch}-0001`)]) {
  test(`in Firefox, an owner that is frozen in a batch with ${keys[0]} blocks no successor`, async () => {
    const browser = Object.assign(browserOf(1), { abortRule: 'last' });
    const open = (tab) => browser.until(tab.run(() => IndexedDbStorage.open('shop', { release() {} })));
    const [frozen, other] = [browser.tab('frozen'), browser.tab('other')];
    const former = await open(frozen);
    browser.onTransaction = () => frozen.freeze();
    void frozen.run(() => former.batch(keys.map((key) => ({ key: `shop/${key}`, value: Uint8Array.of(1) }))));
    await browser.pass(100);
    assert.equal((await open(other)).instance, former.instance);
  });
}

test('a stored segment leaves no request in doubt, but a journal value does', async () => {
  const browser = browserOf(1);
  const tab = browser.tab('tab');
  const run = (work) => browser.until(tab.run(work));
  const storage = await run(() => IndexedDbStorage.open('shop', { release() {} }));
  const { writes } = storage.ownership;
  await run(() => storage.put('shop/segment/1-1-1', Uint8Array.of(1)));
  assert.equal(storage.ownership.storedNothingAfter(writes), true);
  await run(() => storage.put('shop/journal/00000001-000000000001-0001', Uint8Array.of(1)));
  assert.equal(storage.ownership.storedNothingAfter(writes), false);
});

for (const [abortRule, bytes, count, windows] of [
  ['any', 100, 125, 1],
  ['any', 60 * 1024, 200, 3],
  ['last', 100, 125, 2],
  ['last', 1024 * 1024, 24, 3],
]) {
  test(`abort rule ${abortRule}: an opening reads ${count} journal values of ${bytes} bytes in ${windows} transactions`, async () => {
    const browser = Object.assign(browserOf(1), { abortRule });
    const tab = browser.tab('tab');
    const run = (work) => browser.until(tab.run(work));
    const store = await run(() => IndexedDbStorage.open('shop', { release() {} }));
    const entries = browser.databases.get('snowglobe:shop');
    const checkpointed = 10;
    for (let at = 0; at < checkpointed + count; at += 1)
      entries.set(`shop/journal/${1000 + at}`, new Uint8Array(bytes).fill(at));
    const keys = await run(() => store.list('shop/journal/'));
    let transactions = 0;
    browser.onTransaction = () => (transactions += 1);
    for (const key of keys.slice(checkpointed, -1)) assert.deepEqual(await run(() => store.get(key)), entries.get(key));
    assert.equal(transactions, windows);
    // Recovery may fall back to an older checkpoint.
    for (const key of [keys[0], keys[checkpointed]]) assert.deepEqual(await run(() => store.get(key)), entries.get(key));
    await run(() => store.delete(keys.at(-1)));
    assert.equal(await run(() => store.get(keys.at(-1))), undefined);
  });
}
