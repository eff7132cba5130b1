// DescribeEndpoints through `connect().fetch()`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addressAt } from '../../support/describe-endpoints.mjs';
import { range, Shop, SPLIT_BYTES } from './spread-support.mjs';

for (const [kind, splitBytes] of [['one object'], ['a spread database', SPLIT_BYTES]]) {
  test(`${kind} returns the URL of the Worker`, async () => {
    const shop = new Shop({ splitBytes });
    await shop.put(range(0, 30));
    await shop.untilAsleep();
    assert.equal(shop.stored.length > 1, splitBytes !== undefined);
    const url = 'https://worker.invalid/tenants/shop';
    assert.equal(await shop.wait(addressAt(shop.db, url)), url);
  });
}
