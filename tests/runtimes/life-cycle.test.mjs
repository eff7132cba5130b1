// A database in IndexedDB through the life cycle of pages, in every browser.

import assert from 'node:assert/strict';
import { inEachBrowser, PAGE, serveSite } from '../support/browsers.mjs';

/** Runs in a page. */
async function openNotes() {
  const { Snowglobe } = await import('snowglobe');
  globalThis.db = await Snowglobe.open();
  globalThis.doc = db.documentClient();
  if ((await db.listTables()).TableNames.length > 0) return;
  await db.createTable({
    TableName: 'Notes',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
}

const put = (id) => doc.put({ TableName: 'Notes', Item: { id } });
const ids = async () => (await doc.scan({ TableName: 'Notes' })).Items.map(({ id }) => id).sort();

inEachBrowser('the life cycle', (browser) => {
  browser.test('items survive a second tab, a closed owner, a reload and Back', async (t) => {
    const { address } = await serveSite(t, { '/other': PAGE });
    const [first, second] = [await browser.open(address), await browser.open(address)];
    await first.evaluate(openNotes);
    await second.evaluate(openNotes);
    await first.evaluate(put, 'a');
    await second.evaluate(put, 'b');
    await first.close();
    await second.evaluate(put, 'c');
    await second.reload();
    await second.goto('/other');
    await second.back();
    await second.evaluate(openNotes);
    assert.deepEqual(await second.evaluate(ids), ['a', 'b', 'c']);
  });
});
