// Which web pages may use `connect().fetch()`. Only the object knows whether it has keys.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range, Shop, SPLIT_BYTES } from './spread-support.mjs';

for (const [kind, splitBytes] of [['one object'], ['a spread database', SPLIT_BYTES]]) {
  test(`${kind} rejects another site, unless it has credentials`, async () => {
    const shop = new Shop({ splitBytes });
    await shop.put(range(0, 30));
    await shop.untilAsleep();
    const preflight = async (origin) =>
      (await shop.wait(shop.db.fetch('https://worker.example/shop', { method: 'OPTIONS', headers: { origin } }))).status;
    assert.deepEqual([await preflight('https://site.example'), await preflight('https://worker.example')], [403, 200]);
    await shop.deploy({ options: { credentials: { admin: 'secret' } } });
    assert.equal(await preflight('https://site.example'), 200);
  });
}
