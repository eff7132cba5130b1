// GET /ready through `connect()`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Shop, TableName } from './spread-support.mjs';

for (const [name, members] of Object.entries({ 'one object': { splitBytes: undefined }, 'a spread database': {} })) {
  test(`${name} is not ready while it cannot write`, async (t) => {
    t.mock.method(console, 'error', () => {});
    const shop = new Shop(members);
    const status = async (path) => (await shop.wait(shop.db.fetch(`http://database${path}`))).status;
    assert.deepEqual([await status('/ready'), await status('/acme/ready'), await status('/already')], [200, 200, 404]);
    await shop.put([1]);
    shop.storageFault = (operation) => (operation === 'put' ? 'error' : undefined);
    await assert.rejects(shop.wait(shop.doc.delete({ TableName, Key: { id: 1 } })));
    assert.deepEqual([await status('/'), await status('/ready'), await status('/acme/ready')], [200, 503, 503]);
    shop.storageFault = () => undefined;
    await shop.root.advance(1_100);
    assert.equal(await status('/ready'), 200);
  });
}
