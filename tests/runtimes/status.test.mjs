// `db.status()` in browsers.

import assert from 'node:assert/strict';
import { codesOf } from '../js/health/support.mjs';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { ID_TABLE } from '../support/storage.mjs';

inEachBrowser('status()', (browser) => {
  browser.test('a follower reports the status of the leader, and its own after a failover', async (t) => {
    const site = await serveSite(t);
    const [leader, follower] = [await browser.open(site.address), await browser.open(site.address)];
    for (const tab of [leader, follower]) {
      await tab.evaluate(async (template) => {
        globalThis.db = await (await import('snowglobe')).Snowglobe.open({ storage: 'indexeddb', template });
      }, ID_TABLE);
    }
    const statusOf = (tab) => tab.evaluate(() => globalThis.db.status());
    await leader.evaluate(() => {
      const estimate = async () => ({ usage: 95e6, quota: 100e6 });
      Object.defineProperty(navigator, 'storage', { value: { estimate } });
    });
    const status = await statusOf(follower);
    assert.deepEqual(
      [codesOf(status), status.shards[0].space],
      [['spaceLow'], { usedBytes: 95e6, limitBytes: 100e6, isFull: false }],
    );
    await leader.evaluate(() => globalThis.db.close());
    await follower.evaluate(async () => void (await globalThis.db.listTables({})));
    const own = await statusOf(follower);
    assert.deepEqual(codesOf(own), []);
    assert.ok(own.shards[0].storedBytes > 0);
    assert.equal(own.shards[0].space.limitBytes > 0, await follower.evaluate(() => navigator.storage?.estimate !== undefined));
  });
});
