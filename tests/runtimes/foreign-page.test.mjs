// A page of another site in Chromium, against `snowglobe serve --data` with its defaults. Both sites are names of loopback, so that the
// browser's own protection of local addresses does not apply.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { QUIET } from '../../scripts/lib/chromium.mjs';
import { launchShell } from '../support/chromium.mjs';
import { startServer } from '../support/server.mjs';

const TableName = 'Secrets';
const Item = { id: { S: 'fig' } };

let browser;
let site;
before(async () => {
  site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<body></body>'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  browser = await launchShell({ args: [...QUIET, '--host-resolver-rules=MAP site.example 127.0.0.1'] });
});
after(async () => {
  await browser?.close();
  site.close();
});

async function serve(t, ...flags) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const { endpoint, stop } = await startServer('--data', folder, ...flags);
  t.after(() => stop().then(() => rm(folder, { recursive: true })));
  const client = new DynamoDB({ endpoint, region: 'local-1', credentials: { accessKeyId: 'a', secretAccessKey: 'b' } });
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  await client.putItem({ TableName, Item });
  return { endpoint, items: async () => (await client.scan({ TableName })).Items };
}

/** Runs in the page. Tries to read the table and to delete its item, and returns the names of the ways that have shown data. */
async function useDatabase([endpoint, TableName, Key]) {
  const headers = (name) => ({ 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${name}` });
  const read = (path, init) => fetch(endpoint + path, init).then((response) => response.text());
  const firstEvent = (source) =>
    new Promise((resolve, reject) =>
      Object.assign(source, { onmessage: ({ data }) => resolve(data), onerror: reject }),
    ).finally(() => source.close());
  const live = `/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify({ TableName }) })}`;
  const body = JSON.stringify({ TableName, Key, ReturnValues: 'ALL_OLD' });
  const query = '/?X-Amz-Target=DynamoDB_20120810.DeleteItem';
  const ways = {
    scan: () => read('/', { method: 'POST', headers: headers('Scan'), body: JSON.stringify({ TableName }) }),
    cluster: () => read('/_snowglobe/cluster'),
    metrics: () => read('/metrics'),
    requests: () => read('/_snowglobe/requests'),
    snapshot: () => read('/_snowglobe/metrics/snapshot', { method: 'POST', body: '[]' }),
    eventSource: () => firstEvent(new EventSource(endpoint + live)),
    webSocket: () => firstEvent(new WebSocket(endpoint.replace('http', 'ws') + live)),
    simple: () => read(query, { method: 'POST', body }),
    noCors: () => read(query, { method: 'POST', mode: 'no-cors', headers: headers('DeleteItem'), body }),
    noReferrer: () => read(query, { method: 'POST', mode: 'no-cors', referrerPolicy: 'no-referrer', body: new Blob([body]) }),
    form() {
      const frame = document.body.appendChild(Object.assign(document.createElement('iframe'), { name: 'result' }));
      const settings = { method: 'POST', action: endpoint + query, enctype: 'text/plain', target: 'result' };
      const form = document.body.appendChild(Object.assign(document.createElement('form'), settings));
      form.append(Object.assign(document.createElement('input'), { name: `${body.slice(0, -1)},"a":"`, value: '"}' }));
      form.submit();
      return new Promise((resolve) => frame.addEventListener('load', () => resolve(frame.contentDocument?.body.textContent)));
    },
    delete: () => read('/', { method: 'POST', headers: headers('DeleteItem'), body }),
  };
  const shown = [];
  for (const [name, way] of Object.entries(ways)) if (/Secrets|"fig"/.test(await way().catch(() => ''))) shown.push(name);
  return shown;
}

async function pageAt(t, url) {
  const page = await browser.context.newPage();
  t.after(() => page.close());
  await page.goto(url);
  return page;
}

/** Whether the console loads in a frame of the page. */
async function framesConsole(page, endpoint) {
  const frame = await page.evaluateHandle(async (src) => {
    const element = document.body.appendChild(Object.assign(document.createElement('iframe'), { src }));
    await new Promise((resolve) => element.addEventListener('load', resolve));
    return element;
  }, endpoint);
  return /snowglobe/i.test(await (await frame.contentFrame()).title());
}

test('another site can neither read nor change the database, even under a rebound name', async (t) => {
  const { endpoint, items } = await serve(t);
  const page = await pageAt(t, `http://site.example:${site.address().port}`);
  assert.deepEqual(await page.evaluate(useDatabase, [endpoint, TableName, Item]), []);
  assert.equal(await framesConsole(page, endpoint), false);
  const rebound = endpoint.replace('127.0.0.1', 'site.example');
  assert.deepEqual(await (await pageAt(t, `${rebound}/ready`)).evaluate(useDatabase, [rebound, TableName, Item]), []);
  assert.deepEqual(await items(), [Item]);
});

test('a page on loopback can, and so can a site in --cors', async (t) => {
  for (const name of ['localhost', 'site.example']) {
    const origin = `http://${name}:${site.address().port}`;
    const { endpoint, items } = await serve(t, ...(name === 'localhost' ? [] : ['--cors', origin]));
    const page = await pageAt(t, origin);
    assert.deepEqual(await page.evaluate(useDatabase, [endpoint, TableName, Item]), ['scan', 'delete']);
    assert.deepEqual(await items(), []);
    assert.equal(await framesConsole(page, endpoint), true);
  }
});
