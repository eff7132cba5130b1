// The frame of the console: addresses, the side, and the colours.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { documents, open, server } from './support/console.mjs';

test('a table that is not there is told of, and can be made', async () => {
  const page = await open('/table/Nowhere/items');
  await page.getByRole('heading', { name: 'There is no table Nowhere in this region' }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'Create it' }).getAttribute('href'), '#/create?name=Nowhere');
  await page.close();
});

test('a browser may cache the assets, but not the page that names them', async () => {
  const page = await fetch(server.endpoint, { headers: { accept: 'text/html' } });
  const asset = await fetch(new URL(/assets\/[\w-]+\.css/.exec(await page.text())[0], server.endpoint));
  await asset.arrayBuffer();
  assert.equal(page.headers.get('cache-control'), 'no-cache');
  assert.match(asset.headers.get('cache-control'), /immutable/);
});

test('colours follow the system until a person chooses, and then stay as chosen', async () => {
  const page = await open();
  for (const expected of ['light', 'dark']) {
    await page.getByRole('button', { name: /^Theme/ }).click();
    assert.equal(await page.evaluate(() => document.documentElement.dataset.theme), expected);
  }
  await page.reload();
  assert.equal(await page.evaluate(() => document.documentElement.dataset.theme), 'dark');
  await page.evaluate(() => localStorage.removeItem('snowglobe.theme'));
  await page.close();
});

test('C14: Tab goes through the page in the order in which it is seen', async () => {
  const page = await open('/create');
  await page.getByRole('link', { name: /^Movie/ }).waitFor();
  const seen = [];
  for (let n = 0; n < 14; n++) {
    await page.keyboard.press('Tab');
    seen.push(await page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.innerText.split('\n')[0]));
  }
  const { host } = new URL(server.endpoint);
  const top = ['Skip to content', 'Snowglobe', host, 'Search or run a command', 'Keyboard shortcuts', 'Theme: system'];
  assert.deepEqual(seen, [
    ...top,
    'Tables',
    'Health',
    'Region',
    'Requests',
    'Metrics',
    'Buckets',
    'Create table',
    'Movie 3,201',
  ]);
  await page.close();
});

test('long names of tables that begin alike show how they end', async () => {
  for (const end of ['created', 'deleted'])
    await documents.send(
      new CreateTableCommand({
        TableName: `production-eu-central-1-orders-${end}`,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      }),
    );
  const page = await open('/create');
  for (const end of ['created', 'deleted']) {
    const link = page.getByRole('link', { name: `production-eu-central-1-orders-${end} 0` });
    const [name, count] = [
      await link.getByText(`-${end}`, { exact: true }).boundingBox(),
      await link.getByText('0').boundingBox(),
    ];
    assert.ok(name.x + name.width <= count.x);
  }
  await page.close();
});

test('what was done is told of for some seconds, or until somebody closes it', async () => {
  const page = await open('/create', { preparation: (one) => one.clock.install() });
  const choose = async (name) => {
    await page.keyboard.press('Control+k');
    await page.getByRole('combobox', { name: 'Search or run a command' }).fill(name);
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await page.clock.runFor(100);
  };
  const notice = page.getByTestId('notice');
  for (const [name, count] of [
    ['Notifications: dismiss', 0],
    ['Notifications: keep', 1],
  ]) {
    await choose(name);
    // On a running clock, the notice could be dismissed before the test sees it.
    await page.clock.pauseAt(await page.evaluate(() => Date.now() + 600_000));
    await page.keyboard.press('Control+z');
    await notice.waitFor();
    await page.clock.runFor(60_000);
    assert.equal(await notice.count(), count, name);
    await page.clock.resume();
  }
  await page.getByRole('button', { name: 'Dismiss' }).click();
  await notice.waitFor({ state: 'detached' });
  await page.close();
});
