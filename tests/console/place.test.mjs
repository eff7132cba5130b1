// Whose region the page shows: an endpoint that asks for keys, one that has gone or came back empty, and a region that another tab has.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { browser, open, serve, server, shot } from './support/console.mjs';
import { hold } from './support/late.mjs';

const order = {
  TableName: 'Order',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const clientOf = (endpoint, accessKeyId = 'any', secretAccessKey = 'any') =>
  new DynamoDB({ endpoint, region: 'local-1', credentials: { accessKeyId, secretAccessKey } });
const tableIn = (page, name = 'Order') => page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name });

/** A page whose complaints are expected: it is refused, or its server is away. */
async function visit(address, kind = 'endpoint', preparation = undefined) {
  const page = await browser.context.newPage();
  page.setDefaultTimeout(120_000);
  if (kind === 'browser') await page.addInitScript(() => localStorage.setItem('snowglobe-console-backend', 'browser'));
  await preparation?.(page);
  await page.goto(address);
  return page;
}

test('C9: keys can be entered where the endpoint asks for them, and this tab alone keeps them', async (t) => {
  const guarded = await serve(t, '--memory', '--access-key', 'KEY:it is secret');
  await clientOf(guarded.endpoint, 'KEY', 'it is secret').createTable(order);
  const page = await visit(guarded.endpoint);
  await page.getByRole('heading', { name: 'This endpoint requires an access key' }).waitFor();
  await shot(page, 'keys-wanted');
  await page.getByLabel('Access key ID').fill('KEY');
  await page.getByLabel('Secret access key').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').filter({ hasText: 'The request signature we calculated' }).waitFor();
  assert.equal(await page.getByLabel('Access key ID').inputValue(), 'KEY');
  await page.getByLabel('Secret access key').fill('it is secret');
  await page.getByRole('button', { name: 'Connect' }).click();
  await tableIn(page).waitFor();
  await page.reload();
  await tableIn(page).waitFor();
  await page.getByRole('button', { name: new URL(guarded.endpoint).host }).click();
  await page.getByText('Requests are signed with KEY.').waitFor();
  const another = await visit(guarded.endpoint);
  await another.getByRole('heading', { name: 'This endpoint requires an access key' }).waitFor();
  await Promise.all([page.close(), another.close()]);
});

test('C10: an endpoint that has gone is told of in one place, and one that came back empty is shown as it is', async (t) => {
  const first = await serve(t, '--memory');
  const { host, port } = new URL(first.endpoint);
  await clientOf(first.endpoint).createTable(order);
  const page = await visit(`${first.endpoint}/#/create`);
  await tableIn(page).waitFor();
  const away = page.getByRole('status').filter({ hasText: 'not responding' });
  await first.stop();
  await away.waitFor();
  assert.equal(await page.getByText('not responding').count(), 1);
  const second = await serve(t, '--memory', '--port', port);
  await away.waitFor({ state: 'detached' }).catch(() => undefined);
  await page
    .getByTestId('notice')
    .filter({ hasText: `${host} has restarted and has no tables.` })
    .waitFor();
  await tableIn(page).waitFor({ state: 'detached' });
  await page.getByText('No tables', { exact: true }).waitFor();
  assert.equal(await away.count(), 0);
  // What an application makes there appears by itself.
  await clientOf(second.endpoint).createTable(order);
  await tableIn(page).waitFor();
  await page.close();
});

test('the films can be loaded as soon as the region in this browser is open', async () => {
  let letOpen;
  const mayOpen = new Promise((resolve) => {
    letOpen = resolve;
  });
  const page = await visit(`${server.endpoint}/#/welcome`, 'browser', (made) =>
    made.route(/\.wasm$/, async (route) => {
      await mayOpen;
      await route.continue();
    }),
  );
  const films = page.getByRole('button', { name: 'Load sample data' });
  await films.waitFor();
  assert.ok(await films.isDisabled());
  letOpen();
  await films.click();
  await tableIn(page, 'Movie').waitFor();
  await page.close();
});

test('the region that is chosen while the page is connecting stays chosen', async () => {
  let there;
  let browsers;
  const page = await visit(`${server.endpoint}/#/create`, 'endpoint', async (made) => {
    there = await hold(made, (request) => request.url().endsWith('/_snowglobe/cluster'));
    browsers = await hold(made, (request) => request.url().endsWith('.wasm'));
  });
  await page.getByRole('button', { name: 'connecting…' }).click();
  await page.getByRole('radio', { name: 'This browser' }).click();
  await browsers.asked;
  there.release();
  // The endpoint can be chosen as soon as it has answered.
  await page.getByRole('button', { name: /^(connecting…|127)/ }).click();
  await page.getByRole('radio', { name: new URL(server.endpoint).host, disabled: false }).waitFor();
  browsers.release();
  await page.getByRole('button', { name: 'this browser (IndexedDB)' }).waitFor();
  await page.close();
});

test('C5: tabs share this browser’s region, and one goes on when another is closed', async () => {
  const first = await open('/create', { kind: 'browser' });
  await tableIn(first, 'Movie').waitFor();
  const second = await open('/create', { kind: 'browser' });
  await second.getByLabel('Table name', { exact: true }).fill('Shared');
  await second.getByRole('button', { name: 'Create table' }).click();
  await tableIn(first, 'Shared').waitFor();
  await first.close();
  await second.goto(`${server.endpoint}/#/table/Movie/items`);
  await second.getByRole('grid').waitFor();
  await second.close();
});

test('C5: where a tab that shares nothing has this browser’s region, another one says so, and offers to go on in memory or to try again', async () => {
  const first = await open('/create');
  await first.evaluate(
    () => new Promise((resolve) => void navigator.locks.request('snowglobe:console', () => new Promise(() => resolve()))),
  );
  const second = await visit(`${server.endpoint}/#/welcome`, 'browser', (made) => made.clock.install());
  const told = second.getByText(/is open in another tab/);
  /** The page gives the other tab some seconds to answer. They pass at once here. */
  const isTold = async () => {
    while (!(await told.isVisible())) await second.clock.runFor(1_000);
  };
  await isTold();
  await shot(second, 'second-tab');
  assert.equal(await second.getByText('Load sample data').count(), 0, 'nothing can be made that would be lost');
  await second.getByRole('button', { name: 'Continue in memory' }).click();
  await second.getByText('This database is in memory.').waitFor();
  await second.getByText('In memory, not saved').waitFor();
  await second.reload();
  await isTold();
  await first.close();
  // The browser frees what the tab had a little later.
  await second.evaluate(() => navigator.locks.request('snowglobe:console', () => {}));
  await second.getByRole('button', { name: 'Retry' }).click();
  await tableIn(second, 'Movie').waitFor();
  assert.equal(await told.count(), 0);
  await second.close();
});

test('C13: one of sixty tables is found by its name, counts follow an application’s writes, and a phone shows the table first', async (t) => {
  const busy = await serve(t, '--memory');
  const client = clientOf(busy.endpoint);
  for (let n = 10; n < 70; n++) await client.createTable({ ...order, TableName: `Table${n}` });
  const page = await visit(`${busy.endpoint}/#/create`);
  await page.getByRole('searchbox', { name: 'Find a table' }).fill('table42');
  assert.deepEqual(await page.getByRole('link', { name: /^Table\d/ }).allInnerTexts(), ['Table42\n0']);
  await client.putItem({ TableName: 'Table42', Item: { id: { S: 'a' } } });
  await page.getByRole('link', { name: 'Table42 1' }).waitFor();
  await page.getByRole('searchbox', { name: 'Find a table' }).fill('nowhere');
  await page.getByText('No matches').waitFor();

  // C13: on a phone, sixty tables push nothing down.
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(`${busy.endpoint}/#/table/Table42/keys`);
  const heading = page.getByRole('heading', { name: 'Table42' });
  await heading.waitFor();
  assert.ok((await heading.boundingBox()).y < 100);
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Tables' }).click();
  await page.getByRole('searchbox', { name: 'Filter tables' }).fill('table43');
  await page.getByRole('link', { name: 'Table43' }).click();
  await page.getByRole('heading', { name: 'Table43' }).waitFor();
  await page.close();
});

test('one goes from the endpoint to the region in this browser and back', async () => {
  const page = await open('/create');
  await tableIn(page, 'Movie').waitFor();
  await page.getByRole('button', { name: new URL(server.endpoint).host }).click();
  await page.getByRole('radio', { name: 'This browser' }).click();
  await page.getByTestId('backend').filter({ hasText: 'this browser' }).waitFor();
  await page.getByRole('button', { name: 'this browser' }).click();
  await page.getByRole('radio', { name: new URL(server.endpoint).host }).click();
  await tableIn(page, 'Movie').waitFor();
  await page.close();
});

test('a change that this browser cannot store is told of, and is not shown as refused', async () => {
  const page = await visit(`${server.endpoint}/#/create`);
  await page.getByRole('button', { name: new URL(server.endpoint).host }).click();
  await page.getByRole('radio', { name: 'This browser' }).click();
  await page.getByText(/^Saved|^All changes saved/).waitFor();
  await page.evaluate(() => {
    const { add, put } = IDBObjectStore.prototype;
    globalThis.storing = { add, put };
    const refuse = () => {
      throw new DOMException('no room', 'QuotaExceededError');
    };
    Object.assign(IDBObjectStore.prototype, { add: refuse, put: refuse });
  });
  await page.getByLabel('Table name', { exact: true }).fill('Kept');
  await page.getByRole('button', { name: 'Create table' }).click();
  await page.getByTestId('notice').filter({ hasText: 'The latest changes exist only in this tab' }).waitFor();
  await tableIn(page, 'Kept').waitFor();
  await page.getByText(/^Not saved: /).waitFor();
  await shot(page, 'not-stored');
  await page.evaluate(() => void Object.assign(IDBObjectStore.prototype, globalThis.storing));
  // Whatever is asked next makes the region try again.
  await page.getByRole('link', { name: 'Stream' }).click();
  await page.getByText(/^Saved/).waitFor();
  await page.getByRole('link', { name: 'Create table' }).click();
  await page.getByLabel('Table name', { exact: true }).fill('Later');
  await page.getByRole('button', { name: 'Create table' }).click();
  await tableIn(page, 'Later').waitFor();
  await page.reload();
  await tableIn(page, 'Kept').waitFor();
  await tableIn(page, 'Later').waitFor();
  await page.close();
});
