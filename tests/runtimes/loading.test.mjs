// How pages and service workers load the package: one module, no synchronous request, no dynamic import, and a retry or the precache after a failed download.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { chromiumAnd, inAllEngines, ONLY_CHROMIUM, PAGE, serveSite } from '../support/browsers.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';

const DEFINITION = {
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

const WASM = { 'content-type': 'application/wasm' };
const OUTAGES = {
  'status 503': (response) => response.writeHead(503).end(),
  'status 404': (response) => response.writeHead(404).end(),
  'a closed connection': (response) => response.destroy(),
  'a page in place of the file': (response) => response.writeHead(200, { 'content-type': 'text/html' }).end(PAGE),
  'half of the file': (response, bytes) => response.writeHead(200, WASM).end(bytes.subarray(0, bytes.length >> 1)),
  'a connection that breaks in the body': (response, bytes) =>
    response
      .writeHead(200, { ...WASM, 'content-length': bytes.length })
      .write(bytes.subarray(0, 50_000), () => response.destroy()),
};

/** Serves the package and records the paths. While `outage` is set, it answers every request. */
async function unreliableSite(t) {
  const site = { paths: [], outage: undefined };
  const server = createServer(async ({ url }, response) => {
    site.paths.push(url);
    const bytes = url === '/' ? PAGE : await readFile(join(packageRoot, url)).catch(() => undefined);
    const type = url === '/' ? 'text/html' : url.endsWith('.wasm') ? 'application/wasm' : 'text/javascript';
    if (bytes === undefined) response.writeHead(404).end();
    else if (site.outage !== undefined) site.outage(response, bytes);
    else response.writeHead(200, { 'content-type': type, 'cache-control': 'no-store' }).end(bytes);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return Object.assign(site, { address: `http://127.0.0.1:${server.address().port}` });
}

/** Uses all code that Node imports on demand. It runs in pages and in service workers. */
async function useEverything({ MemoryStorage, Snowglobe }, definition) {
  const finished = async (describe) => {
    while ((await describe()).includes('IN_PROGRESS')) await new Promise((resolve) => setTimeout(resolve, 10));
    return describe();
  };
  const archive = new MemoryStorage();
  const options = { name: 'all', storage: 'indexeddb', encryptionKey: new Uint8Array(32).fill(7), buckets: { archive } };
  const { TableName } = definition;
  let db = await Snowglobe.open(options);
  const template = Object.entries(definition).map(([name, value]) => `      ${name}: ${JSON.stringify(value)}\n`);
  await db.createFrom(`Resources:\n  Things:\n    Type: AWS::DynamoDB::Table\n    Properties:\n${template.join('')}`);
  await db.documentClient().put({ TableName, Item: { id: 'a', n: 1 } });
  await db.close();

  db = await Snowglobe.open(options);
  const doc = db.documentClient();
  const stored = (await doc.executeStatement({ Statement: 'SELECT * FROM Things' })).Items;
  await archive.put('lines', new TextEncoder().encode('{"Item":{"id":{"S":"b"}}}\n'));
  const {
    ImportTableDescription: { ImportArn },
  } = await db.importTable({
    S3BucketSource: { S3Bucket: 'archive' },
    InputFormat: 'DYNAMODB_JSON',
    TableCreationParameters: { ...definition, TableName: 'Imported' },
  });
  await finished(async () => (await db.describeImport({ ImportArn })).ImportTableDescription.ImportStatus);
  const imported = (await doc.scan({ TableName: 'Imported' })).Items;
  const copy = await Snowglobe.restore(await db.snapshot(), { storage: 'memory', encryptionKey: options.encryptionKey });
  const restored = (await copy.listTables()).TableNames;
  await Promise.all([db.close(), copy.close()]);

  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory' });
  const [europe, america] = regions;
  await europe.createTable(definition);
  await europe.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
  await europe.documentClient().put({ TableName, Item: { id: 'c' } });
  await regions.replicated();
  const replicated = (await america.documentClient().scan({ TableName, ConsistentRead: true })).Items;
  await regions.close();
  return { stored, imported, restored, replicated };
}

const EVERYTHING = {
  stored: [{ id: 'a', n: 1 }],
  imported: [{ id: 'b' }],
  restored: ['Imported', 'Things'],
  replicated: [{ id: 'c' }],
};

function defineTests(browser) {
  browser.test(
    'a failed download rejects that open(), and a retry needs one file and no network after it',
    ONLY_CHROMIUM,
    async (t) => {
      const site = await unreliableSite(t);
      const tab = await browser.open(site.address);
      await tab.evaluate(async () => {
        globalThis.XMLHttpRequest = undefined;
        globalThis.snowglobe = await import('snowglobe');
      });
      const open = (storage) =>
        snowglobe.Snowglobe.open({ name: 'all', storage }).then(
          (db) => db.close().then(() => 'opened'),
          (error) => (error instanceof snowglobe.ModuleLoadError ? error.name : String(error)),
        );
      for (const [name, outage] of Object.entries(OUTAGES)) {
        site.outage = outage;
        for (const storage of ['memory', 'indexeddb']) assert.equal(await tab.evaluate(open, storage), 'ModuleLoadError', name);
      }
      Object.assign(site, { outage: undefined, paths: [] });
      assert.equal(await tab.evaluate(open, 'memory'), 'opened');
      site.outage = OUTAGES['status 503'];
      assert.deepEqual(await tab.evaluate(`(definition) => (${useEverything})(snowglobe, definition)`, DEFINITION), EVERYTHING);
      assert.deepEqual(site.paths, ['/dist/snowglobe_wasm_bg.wasm']);
    },
  );

  browser.test(
    'a module service worker has every feature with a plain import, and shares a database with a page',
    ONLY_CHROMIUM,
    async (t) => {
      const body = `
      import * as snowglobe from '/dist/entries/browser.js';
      const commands = {
        everything: () => (${useEverything})(snowglobe, ${JSON.stringify(DEFINITION)}),
        async put() {
          const db = await snowglobe.Snowglobe.open({ name: 'shared' });
          await db.documentClient().put({ TableName: 'Things', Item: { id: 'from the worker' } });
          return db.close().then(() => 'stored');
        },
      };
      addEventListener('message', (event) =>
        event.waitUntil(commands[event.data]().catch(String).then((result) => event.ports[0].postMessage(result))));`;
      const site = await serveSite(t, { '/worker.js': { body, headers: { 'content-type': 'text/javascript' } } });
      const tab = await browser.open(site.address);
      const send = async (command) => {
        await navigator.serviceWorker.register('/worker.js', { type: 'module' });
        const { port1, port2 } = new MessageChannel();
        (await navigator.serviceWorker.ready).active.postMessage(command, [port2]);
        return new Promise((resolve) => {
          port1.onmessage = ({ data }) => resolve(data);
        });
      };
      assert.deepEqual(await tab.evaluate(send, 'everything'), EVERYTHING);
      await tab.evaluate(async (definition) => {
        globalThis.db = await (await import('snowglobe')).Snowglobe.open({ name: 'shared' });
        await db.createTable(definition);
      }, DEFINITION);
      assert.equal(await tab.evaluate(send, 'put'), 'stored');
      const { Items } = await tab.evaluate(() => db.documentClient().scan({ TableName: 'Things', ConsistentRead: true }));
      assert.deepEqual(Items, [{ id: 'from the worker' }]);
    },
  );

  browser.test(
    'a service worker opens the database from its precached module, offline or after a deployment',
    ONLY_CHROMIUM,
    async (t) => {
      const body = `
      import { Snowglobe } from '/dist/core/entries/browser.js';
      async function store(id) {
        const db = await Snowglobe.open({ name: 'outbox', template: ${JSON.stringify(DEFINITION)} });
        await db.documentClient().put({ TableName: 'Things', Item: { id } });
        const { Count } = await db.scan({ TableName: 'Things', ConsistentRead: true });
        return db.close().then(() => Count);
      }
      addEventListener('activate', (event) => event.waitUntil(clients.claim()));
      addEventListener('fetch', (event) => {
        if (event.request.method !== 'POST') return;
        event.respondWith(event.request.text().then(store).catch(({ name }) => name).then(Response.json));
      });`;
      const path = '/dist/core/snowglobe_core_bg.wasm';
      const outages = {
        offline: (site) => site.stop(),
        removed: (_, pages) => (pages[path] = (_, response) => response.writeHead(404).end()),
        'replaced by a page': (_, pages) => (pages[path] = PAGE),
      };
      for (const [name, begin] of Object.entries(outages)) {
        const pages = {
          '/': PAGE,
          '/worker.js': { body, headers: { 'content-type': 'text/javascript' } },
          [path]: {
            body: await readFile(join(packageRoot, path)),
            headers: { ...WASM, 'cache-control': 'max-age=0, must-revalidate' },
          },
        };
        const site = await servePages(packageRoot, pages);
        t.after(() => site.stop());
        const tab = await browser.open(site.address);
        await tab.evaluate(async (path) => {
          globalThis.cache = await caches.open('precache');
          await cache.add(`${path}?revision=1`);
          await navigator.serviceWorker.register('/worker.js', { type: 'module' });
        }, path);
        await tab.waitFor(() => navigator.serviceWorker.controller !== null);
        begin(site, pages);
        const post = () => fetch('/outbox', { method: 'POST', body: 'a' }).then((response) => response.json());
        assert.equal(await tab.evaluate(post), 'ModuleLoadError', `${name}: another revision may not fit the code`);
        await tab.evaluate(async (path) => cache.put(path, await cache.match(`${path}?revision=1`)), path);
        assert.equal(await tab.evaluate(post), 1, name);
      }
    },
  );

  browser.test('db.fetch() reads plain, compressed and missing bodies', chromiumAnd('Firefox'), async (t) => {
    const tab = await browser.open((await serveSite(t)).address);
    const seen = await tab.evaluate(async (definition) => {
      const db = await (await import('snowglobe')).Snowglobe.open({ storage: 'memory' });
      const post = (operation, body, more) => {
        const headers = {
          'content-type': 'application/x-amz-json-1.0',
          'x-amz-target': `DynamoDB_20120810.${operation}`,
          authorization:
            'AWS4-HMAC-SHA256 Credential=any/20260101/local-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
          'x-amz-date': '20260101T000000Z',
        };
        return db.fetch(new Request('http://127.0.0.1/', { method: 'POST', body, headers: { ...headers, ...more } }));
      };
      const compressed = await new Response(new Blob(['{}']).stream().pipeThrough(new CompressionStream('gzip'))).arrayBuffer();
      return [
        (await post('CreateTable', JSON.stringify(definition))).status,
        await (await post('ListTables', compressed, { 'content-encoding': 'gzip' })).json(),
        (await db.fetch('http://127.0.0.1/')).status,
      ];
    }, DEFINITION);
    assert.deepEqual(seen, [200, { TableNames: ['Things'] }, 200]);
  });
}

inAllEngines('loading', defineTests, { prefersShell: true });
