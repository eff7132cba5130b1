// The Requests page.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { documents, open, press, server, shot } from './support/console.mjs';
import { said } from './support/items.mjs';
import { source } from './support/source.mjs';

const pkg = fileURLToPath(new URL('../../pkg/', import.meta.url));
const entries = (page) => page.locator('.request-log summary');
const recording = (page) => page.getByRole('status').filter({ hasText: 'Recording' }).waitFor();
const pause = (page) =>
  Promise.all([page.waitForResponse((response) => response.request().method() === 'DELETE'), press(page, 'Pause')]);

test('placeholders are resolved once, and only where they are placeholders', async () => {
  const { resolve } = await source('views/requests/resolve.ts');
  const placeholders = {
    '#a': 'a.b',
    ':a': '{"S":":ab $&"}',
    ':ab': '{"L":[{"N":"1"}]}',
    ':cut': '{"S":"x…',
    '?1': `{"S":"it's"}`,
  };
  assert.equal(
    resolve('FilterExpression', '#a IN (:a, :ab, :cut, :none, :a…', placeholders),
    '`a.b` IN (":ab $&", [1], {"S":"x…, :none, :a…',
  );
  assert.equal(resolve('Statement', `"?" IN ['?', ?, ?]`, placeholders), `"?" IN ['?', 'it''s', ?]`);
});

test("it shows the application's requests, but not the console's, records in every view, and marks gaps", async (t) => {
  const page = await open('/requests');
  t.after(() => page.close());
  await recording(page);
  const items = await open('/table/Movie/items');
  await said(items, /scanned/);
  // It reads the policy from Application Auto Scaling.
  await items.getByRole('link', { name: 'Capacity' }).click();
  await items.getByRole('heading', { name: 'Simulation of the last' }).waitFor();
  await items.getByRole('link', { name: 'Requests' }).click();
  await recording(items);
  await pause(items);
  await items.close();

  const [TableName, Key] = ['Movie', { year: 1999, title: 'The Matrix' }];
  await documents.scan({ TableName, Limit: 500, FilterExpression: 'attribute_exists(nothing)' });
  await assert.rejects(documents.put({ TableName, Item: Key, ConditionExpression: 'attribute_not_exists(title)' }));
  await documents.get({ TableName, Key: { year: 1, title: '<img src=x>' } });
  await entries(page).filter({ hasText: 'GetItem' }).waitFor();
  const [get, put, scan, ...others] = await entries(page).allTextContents();
  assert.match(get, /GetItemMovie1 · <img src=x>0 returned \/ 0 scanned0.5 RCUOK$/);
  assert.match(put, /PutItemMovie1999 · The Matrix1 WCUConditionalCheckFailedException$/);
  assert.match(scan, /ScanMovie0 returned \/ 500 scanned[\d.]+ RCUOK$/);
  assert.deepEqual(others, []);

  await page.getByLabel('Filter requests').fill('movie nothing');
  await page.getByText('1 of 3 requests').waitFor();
  await page.getByLabel('Filter requests').fill('');
  await page.getByLabel('Errors only').check();
  await entries(page).click();
  await page.getByText('The conditional request failed').waitFor();

  await page.getByRole('link', { name: 'year = 1999, title = The Matrix' }).click();
  await page.getByTestId('drawer').getByRole('heading', { name: '1999 · The Matrix' }).waitFor();
  await assert.rejects(
    documents.update({
      TableName,
      Key,
      UpdateExpression: 'SET #s = :s',
      ConditionExpression: 'v = :v',
      ExpressionAttributeNames: { '#s': 'status' },
      ExpressionAttributeValues: { ':s': '<i>seen', ':v': 7 },
    }),
  );
  await page.goBack();
  await entries(page).filter({ hasText: 'UpdateItem' }).click();
  await page.getByText('SET status = "<i>seen"').waitFor();
  await page.getByText('v = 7').waitFor();

  await pause(page);
  await documents.get({ TableName, Key });
  await press(page, 'Resume');
  await page.getByText('Requests may be missing').waitFor();
  assert.equal(await entries(page).count(), 4);
  await shot(page, 'requests');

  // Another reader keeps the log open, which overflows during the pause.
  await fetch(`${server.endpoint}/_snowglobe/requests`);
  await pause(page);
  const Keys = Array.from({ length: 25 }, (_, year) => ({ year, title: 'x'.repeat(1_000) }));
  for (let n = 0; n < 50; n += 1) await documents.batchGet({ RequestItems: { Movie: { Keys } } });
  await press(page, 'Resume');
  await page.getByText(/^\d+ requests dropped/).waitFor();
});

test("for the browser's region, it works in the owning tab and in a second one, also after a failover", async (t) => {
  const owner = await open('/requests', { kind: 'browser' });
  await recording(owner);
  const second = await open('/requests', { kind: 'browser' });
  t.after(() => second.close());
  await recording(second);

  // The application is a third tab of the same origin, which imports the package.
  const application = await second.context().newPage();
  t.after(() => application.close());
  await application.route('**/application/**', (route) => {
    const [, file] = route.request().url().split('/application/');
    return file === '' ? route.fulfill({ contentType: 'text/html', body: '' }) : route.fulfill({ path: join(pkg, file) });
  });
  await application.goto(`${server.endpoint}/application/`);
  const scan = (TableName) =>
    application.evaluate(
      async (input) => {
        const { Snowglobe } = await import('./dist/entries/browser.js');
        globalThis.db ??= await Snowglobe.open({ name: 'console', storage: 'indexeddb', durability: 'relaxed' });
        await globalThis.db.scan(input).catch(() => undefined);
      },
      { TableName },
    );
  await scan('First');
  for (const page of [owner, second])
    await entries(page)
      .filter({ hasText: /ScanFirst.*ResourceNotFoundException/ })
      .waitFor();

  await owner.close();
  // The new owner records from the next poll on.
  while ((await entries(second).filter({ hasText: 'Second' }).count()) === 0) {
    await scan('Second');
    await second.waitForTimeout(200);
  }
  assert.equal(await entries(second).filter({ hasText: 'First' }).count(), 1);
});
