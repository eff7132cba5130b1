// The packed package in a page of headless Chromium, without a bundler, its data in IndexedDB.

import assert from 'node:assert/strict';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { build } from 'esbuild';
import { launchShell } from '../support/chromium.mjs';
import { packedProject } from '../support/packed.mjs';
import { servePages } from '../support/page-server.mjs';
import { EXPECTED } from './smoke.mjs';

const PAGE = `<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,"><title>test</title>
<script type="importmap">{"imports":{"snowglobe":"/node_modules/snowglobe/dist/entries/browser.js"}}</script>`;

describe('Chromium', () => {
  let packed;
  let server;
  let browser;
  let page;
  const complaints = [];
  before(async () => {
    packed = await packedProject();
    server = await servePages(packed.project, { '/': PAGE });
    browser = await launchShell();
    page = await browser.context.newPage();
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    await page.goto(server.address);
  });
  after(async () => {
    await browser?.close();
    server?.stop();
    await packed?.remove();
  });

  const inPage = (name, ...args) =>
    page.evaluate(
      async ([called, given]) => {
        const [snowglobe, program] = await Promise.all([import('snowglobe'), import('/smoke.mjs')]);
        return program[called](snowglobe, ...given);
      },
      [name, args],
    );

  test('a page runs the whole program', async () => {
    assert.deepEqual(await inPage('smoke'), EXPECTED);
  });

  test('IndexedDB keeps the database over a reload and in another page', async () => {
    assert.deepEqual(await inPage('life', 'indexeddb'), { count: 0, first: 30 });
    assert.deepEqual(await inPage('life', 'indexeddb'), { count: 30, first: 30 });
    await page.reload();
    assert.deepEqual(await inPage('life', 'indexeddb'), { count: 60, first: 30 });
    await page.reload();
    assert.deepEqual(await inPage('life', 'auto'), { count: 90, first: 30 });
  });

  for (const [way, leave] of [
    ['reloaded', (left) => left.reload()],
    ['closed', (left) => left.close()],
  ]) {
    test(`a page that is ${way} at once after a write keeps it`, async () => {
      const left = await browser.context.newPage();
      await left.goto(server.address);
      await left.evaluate(async (name) => {
        const { Snowglobe } = await import('snowglobe');
        const db = await Snowglobe.open({ name, storage: 'indexeddb' });
        await db.createTable({
          TableName: 'Things',
          BillingMode: 'PAY_PER_REQUEST',
          AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
          KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
        });
        await db.flush();
        await db.documentClient().put({ TableName: 'Things', Item: { id: 1 } });
      }, way);
      const isLeft = left.waitForEvent(way === 'closed' ? 'close' : 'load');
      await Promise.all([isLeft, leave(left)]);
      const items = await page.evaluate(async (name) => {
        const { Snowglobe } = await import('snowglobe');
        const db = await Snowglobe.open({ name, storage: 'indexeddb' });
        const { Items } = await db.documentClient().scan({ TableName: 'Things' });
        await db.close();
        return Items;
      }, way);
      assert.deepEqual(items, [{ id: 1 }]);
      await left.close();
    });
  }

  test('a page that has the lock but shares nothing keeps its database until it goes away', async () => {
    const other = await browser.context.newPage();
    await other.goto(page.url());
    const open = () =>
      other.evaluate(async () => {
        const { Snowglobe } = await import('snowglobe');
        const db = await Snowglobe.open({ name: 'shared' }).catch(({ name, reason, message }) => {
          throw new Error(`${name} (${reason}): ${message}`);
        });
        await db.close();
      });
    await page.evaluate(
      () => new Promise((held) => void navigator.locks.request('snowglobe:shared', () => new Promise(() => held(undefined)))),
    );
    await assert.rejects(
      open(),
      /StorageError \(busy\): the database is open in another tab that does not share it: close that tab/,
    );
    await page.reload();
    await open();
    await other.close();
  });

  test('a worker runs the whole program', async () => {
    const seen = await page.evaluate(async (origin) => {
      const source = `
        import * as snowglobe from '${origin}/node_modules/snowglobe/dist/entries/browser.js';
        import { smoke } from '${origin}/smoke.mjs';
        postMessage(await smoke(snowglobe).catch((error) => String(error)));`;
      const worker = new Worker(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })), { type: 'module' });
      return new Promise((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = (event) => reject(new Error(event.message));
      });
    }, new URL(page.url()).origin);
    assert.deepEqual(seen, EXPECTED);
  });

  test('a bundler for pages needs to be told nothing', async () => {
    const { project, installed } = packed;
    const entry = join(project, 'app.mjs');
    const program = `import * as snowglobe from 'snowglobe';
      import { smoke } from './smoke.mjs';
      globalThis.seen = smoke(snowglobe);`;
    await writeFile(entry, program);
    const { warnings } = await build({
      entryPoints: [entry],
      outfile: join(project, 'bundled', 'app.js'),
      bundle: true,
      format: 'esm',
      platform: 'browser',
      logLevel: 'silent',
    });
    assert.deepEqual(warnings, []);
    // This bundler leaves the module's address as it is, one folder up from the code; others bring the file along.
    await copyFile(join(installed, 'dist', 'snowglobe_wasm_bg.wasm'), join(project, 'snowglobe_wasm_bg.wasm'));
    await page.addScriptTag({ url: '/bundled/app.js', type: 'module' });
    assert.deepEqual(await page.evaluate(() => globalThis.seen), EXPECTED);
  });

  test('nothing was complained about', () => {
    assert.deepEqual(complaints, []);
  });
});
