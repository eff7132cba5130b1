// The page of `snowglobe console`, on an endpoint that has only tables and items.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { sharedDirectory } from '../js/followers/support.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { NOTES, openTable, saveScreenshots, visitAllViews } from '../support/console-panel.mjs';
import { startProxy } from '../support/console-proxy.mjs';
import { cli } from '../support/package.mjs';

const KEY = ['--access-key', 'admin:secret'];
const OPERATIONS = ['ListTables', 'DescribeTable', 'Scan', 'Query', 'GetItem', 'UpdateItem'];

let browser;
const errors = [];
before(async () => {
  browser = await launchLightChromium({ viewport: { width: 1280, height: 720 } });
  browser.context.setDefaultTimeout(120_000);
  browser.context.on('weberror', (event) => errors.push(event.error().stack));
  await browser.context.clock.install();
});
after(async () => {
  await browser?.close();
  assert.deepEqual(errors, []);
});

/** Starts the endpoint, a proxy with these arguments, and an empty page. */
async function start(t, ...args) {
  const db = await Snowglobe.open({ storage: 'memory', template: NOTES, credentials: { admin: 'secret' } });
  const doc = db.documentClient();
  await doc.put({ TableName: 'Note', Item: { id: 'a', text: 'first' } });
  const endpoint = { isDown: false, hasOnlyStatus: false, received: [] };
  const server = createServer(async (request, response) => {
    const { method, url: path, headers } = request;
    const operation = headers['x-amz-target']?.split('.')[1];
    if (endpoint.hasOnlyStatus && path.endsWith('/status')) return response.end(JSON.stringify(await db.status()));
    if (endpoint.hasOnlyStatus) return response.writeHead(503).end('{"__type":"service#ServiceUnavailable"}');
    if (endpoint.isDown) return response.destroy();
    if (operation) endpoint.received.push(operation);
    if (!OPERATIONS.includes(operation)) return response.writeHead(400).end('{"__type":"service#UnknownOperationException"}');
    const reply = await db.httpEndpoint().exchange({ method, path, headers, body: await buffer(request) });
    response.writeHead(reply.status, reply.headers).end(reply.body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${server.address().port}`;
  const page = await browser.context.newPage();
  t.after(async () => {
    await page.close();
    server.close().closeAllConnections();
    await db.close();
  });
  return { doc, endpoint, host, page, proxy: await startProxy(t, `http://${host}`, args) };
}

const reports = (page, name) => page.getByRole('heading', { name }).waitFor();

test('takes the token from the URL, and keeps it for this tab only', async (t) => {
  const { page, proxy, host, endpoint } = await start(t, ...KEY);
  await page.goto(proxy.origin);
  await reports(page, 'This console requires a token');
  await saveScreenshots(page, 'proxy-token');
  await page.goto(`${proxy.origin}/#token=0123`);
  await reports(page, 'The token is not valid');
  assert.deepEqual(endpoint.received, []);
  await page.goto(proxy.url);
  await page.getByTestId('backend').getByText(host).waitFor();
  assert.doesNotMatch(await page.evaluate(() => location.href + JSON.stringify(localStorage)), /token/);
  await page.reload();
  await page.getByRole('banner').getByText('read-only').click();
  await page.getByText('restart the console with --write').waitFor();
  assert.equal(await page.getByText('This browser').count(), 0);
  assert.deepEqual(await page.evaluate(() => navigator.serviceWorker.getRegistrations()), []);
});

test('shows only the supported views, and sends nothing unless asked', async (t) => {
  const { page, proxy, doc, endpoint } = await start(t, ...KEY, '--write');
  await page.goto(proxy.url);
  const views = await visitAllViews(page, 'Note');
  assert.doesNotMatch(views.join(), /region|metrics|requests|buckets|health|stream|backups|expiry|capacity/);
  for (const operation of endpoint.received) assert.match(operation, /^(List|Describe|Scan|SearchVectors|ExecuteStatement)/);
  await openTable(page, 'Note');
  await page.getByRole('grid').getByText('first').waitFor();

  await doc.put({ TableName: 'Note', Item: { id: 'a', text: 'second' } });
  const sent = [];
  page.on('request', (request) => request.resourceType() === 'fetch' && sent.push(request.headers()['x-amz-target']));
  await page.clock.fastForward(600_000);
  await page.getByTestId('backend').click();
  assert.deepEqual(sent, []);
  await page.getByRole('banner').getByRole('button', { name: 'Refresh' }).click();
  await page.getByRole('grid').getByText('second').click();
  await page.getByTestId('drawer').getByLabel('text', { exact: true }).fill('edited');
  await page.getByTestId('drawer').locator('.main').click();
  await page
    .getByTestId('notice')
    .getByText(/^Saved/)
    .waitFor();
  assert.deepEqual((await doc.scan({ TableName: 'Note' })).Items, [{ id: 'a', text: 'edited' }]);
  await doc.put({ TableName: 'Note', Item: { id: 'a', added: 'theirs' } });
  await page.getByTestId('backend').click();
  await page.getByRole('banner').getByRole('button', { name: 'Refresh' }).click();
  assert.equal(await page.getByTestId('drawer').getByLabel('added', { exact: true }).inputValue(), 'theirs');
});

test('explains an unreachable endpoint and rejected credentials, and never asks for keys', async (t) => {
  const { page, proxy, endpoint } = await start(t, '--access-key', 'admin:wrong');
  endpoint.isDown = true;
  await page.goto(proxy.url);
  await reports(page, 'Cannot connect to the endpoint');
  await saveScreenshots(page, 'proxy-unreachable');
  endpoint.isDown = false;
  await page.getByRole('main').getByRole('button', { name: 'Retry' }).click();
  await reports(page, 'The endpoint rejected the credentials');
  assert.equal(await page.locator('main input').count(), 0);
});

test('offers the Health view of a database that rejects all requests', async (t) => {
  const { page, proxy, endpoint } = await start(t, ...KEY);
  endpoint.hasOnlyStatus = true;
  await page.goto(proxy.url);
  await page.getByRole('main').getByText('ServiceUnavailable').waitFor();
  await page.locator('.side').getByRole('link', { name: 'Health' }).click();
  await page.getByRole('heading', { name: 'Health', exact: true }).waitFor();
});

test("--data shows an application's writes as they happen", async (t) => {
  const shared = sharedDirectory(t);
  const doc = (await shared.open({ template: NOTES })).documentClient();
  await doc.put({ TableName: 'Note', Item: { id: 'a', text: 'first' } });
  const proxy = shared.start([process.execPath, cli, 'console', '--data', shared.directory]);
  const page = await browser.context.newPage();
  await page.goto(/http:\S+/.exec(await proxy.line())[0]);
  await openTable(page, 'Note');
  await page.getByRole('gridcell', { name: 'first' }).waitFor();
  await doc.put({ TableName: 'Note', Item: { id: 'a', text: 'later' } });
  await page.getByRole('gridcell', { name: 'later' }).waitFor();
  await page.close();
});

test('with --write, a directory is editable only while its application runs', async (t) => {
  const shared = sharedDirectory(t);
  const first = await shared.open({ template: NOTES });
  await first.documentClient().put({ TableName: 'Note', Item: { id: 'a', text: 'first' } });
  await first.close();
  const proxy = shared.start([process.execPath, cli, 'console', '--data', shared.directory, '--write']);
  const page = await browser.context.newPage();
  await page.goto(/http:\S+/.exec(await proxy.line())[0]);
  await openTable(page, 'Note');
  await page.getByRole('gridcell', { name: 'first' }).click();
  const [drawer, badge] = [page.getByTestId('drawer'), page.getByRole('banner').getByText('read-only')];
  const save = drawer.getByRole('button', { name: 'Save' });
  await drawer.getByText('snowglobe serve').waitFor();
  assert.equal(await save.count(), 0);
  await badge.click();
  await saveScreenshots(page, 'proxy-without-owner');
  const second = await shared.open({ template: NOTES });
  await save.waitFor();
  assert.equal(await badge.count(), 0);
  await second.close();
  await badge.waitFor();
  await page.close();
});
