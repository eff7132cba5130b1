// The IndexedDB fence by itself, in the fake browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browserOf, install } from '../../support/fake-browser.mjs';
import { load } from '../support/compiled.mjs';

install();
const { IndexedDbConnection } = await load('storage/indexeddb-connection.js');
const { Fence } = await load('storage/indexeddb-fence.js');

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
