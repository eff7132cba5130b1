// `snowglobe/react` in Chromium.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { Snowglobe } from 'snowglobe';
import { useItem, useQuery } from 'snowglobe/react';
import { startSite } from '../js/sync/support.mjs';
import { launchLightChromium } from '../support/chromium.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const IMPORTS =
  '<script type="importmap">{"imports":{"snowglobe":"/dist/entries/browser.js","snowglobe/core":"/dist/core/entries/browser.js"}}</script>';

/** The page loads the package by its import map. `snowglobe/react` is put together with the one React that there is. */
const pageOwn = {
  name: 'page-own',
  setup: ({ onResolve }) => onResolve({ filter: /^snowglobe(\/core)?$/ }, ({ path }) => ({ path, external: true })),
};

/** What a page loads for a program that uses React. */
async function bundled(input) {
  const { outputFiles } = await build({
    ...input,
    bundle: true,
    write: false,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    plugins: [pageOwn],
    define: { 'process.env.NODE_ENV': '"development"' },
  });
  return { body: outputFiles[0].text, headers: { 'content-type': 'text/javascript' } };
}

/** Runs in a page. Two components ask the same, under StrictMode, which mounts each twice. */
const HOOKS = `
  import { Fragment, StrictMode, useState } from 'react';
  import { flushSync } from 'react-dom';
  import { createRoot } from 'react-dom/client';
  import { Snowglobe } from 'snowglobe';
  import { useItem, useQuery } from 'snowglobe/react';
  import { expressions } from 'snowglobe/schema';

  const db = await Snowglobe.open({ storage: 'memory' });
  const table = {
    TableName: 'Fruit',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  };
  await db.createTable(table);
  const doc = db.documentClient();
  await doc.put({ TableName: 'Fruit', Item: { id: 'fig' } });
  const { live } = doc;
  globalThis.open = 0;
  doc.live = (query, handler, failed) => {
    let isOpen = query.TableName === 'Fruit';
    const end = () => {
      globalThis.open -= isOpen;
      isOpen = false;
    };
    globalThis.open += isOpen;
    const stop = live.call(doc, query, handler, (error) => (end(), failed(error)));
    return () => (end(), stop());
  };
  const All = ({ id }) => {
    const { Items, Count, error } = useQuery(doc, { TableName: 'Fruit', ...expressions({ FilterExpression: 'name <> :no' }, { no: 0, id }) });
    return <p id={id}>{error ? error.name + ' ' + Items : (Items ? Count + ': ' + Items.map((item) => item.id).sort().join() : 'loading')}</p>;
  };
  const One = () => {
    const [id, setId] = useState('fig');
    globalThis.setId = setId;
    const { Item, loading } = useItem(doc, id && { TableName: 'Fruit', Key: { id } });
    const text = Item ? Item.id + (Item.n ?? '') : loading ? 'loading' : 'none';
    (globalThis.ones ??= []).push(text);
    return <p id="one">{text}</p>;
  };
  const Missing = () => <p id="missing">{useQuery(doc, { TableName: 'None' }).error?.name}</p>;
  const Found = () => {
    const [text, setText] = useState('f');
    globalThis.find = setText;
    const query = { TableName: 'Fruit', FilterExpression: 'contains(id, :text)', ExpressionAttributeValues: { ':text': text } };
    const { Items } = useQuery(doc, text ? query : undefined, { keepLast: true });
    (globalThis.found ??= []).push(Items?.map((item) => item.id).join());
    return <p id="found">{Items ? Items.map((item) => item.id).join() : 'nothing'}</p>;
  };
  const root = createRoot(document.getElementById('app'));
  root.render(<StrictMode><All id="a" /><All id="b" /><One /><Missing /><Found /></StrictMode>);
  Object.assign(globalThis, { db, doc, root, table, useItem, useQuery, useState, flushSync });
  globalThis.mount = (Component, isStrict) => {
    const element = document.createElement('p');
    const Mode = isStrict ? StrictMode : Fragment;
    flushSync(() => createRoot(element).render(<Mode><Component /></Mode>));
    return element;
  };
`;

describe('React', () => {
  let server;
  let browser;
  before(async () => {
    server = await servePages(packageRoot, {
      '/': `<!doctype html><link rel="icon" href="data:,">${IMPORTS}<div id="app"></div><script type="module" src="/hooks.js"></script>`,
      '/hooks.js': await bundled({ stdin: { contents: HOOKS, loader: 'jsx', resolveDir: here } }),
    });
    browser = await launchLightChromium();
  });
  after(async () => {
    await browser?.close();
    server?.stop();
  });

  test('hooks show results and their changes, by one subscription for equal queries', async () => {
    const page = await browser.context.newPage();
    await page.goto(server.address);
    const shows = (id, text) =>
      page.waitForFunction(([id, text]) => document.getElementById(id)?.textContent === text, [id, text]);
    await Promise.all([
      shows('a', '1: fig'),
      shows('b', '1: fig'),
      shows('one', 'fig'),
      shows('missing', 'ResourceNotFoundException'),
    ]);
    await shows('found', 'fig');
    assert.equal(await page.evaluate(() => open), 3);
    await page.evaluate(() => doc.put({ TableName: 'Fruit', Item: { id: 'fig', n: 1 } }).then(() => undefined));
    await page.evaluate(() => doc.put({ TableName: 'Fruit', Item: { id: 'kiwi' } }).then(() => undefined));
    await Promise.all([shows('a', '2: fig,kiwi'), shows('b', '2: fig,kiwi'), shows('one', 'fig1')]);
    await page.evaluate(() => setId('kiwi'));
    await shows('one', 'kiwi');
    await page.evaluate(() => {
      ones.length = 0;
      setId('plum');
    });
    await shows('one', 'none');
    assert.deepEqual(await page.evaluate(() => [...new Set(ones)]), ['loading', 'none']);
    await page.evaluate(() => setId('fig'));
    await shows('one', 'fig1');
    await page.evaluate(() => setId(undefined));
    await shows('one', 'none');
    await page.evaluate(() => {
      found.length = 0;
      find('kiw');
    });
    await shows('found', 'kiwi');
    assert.deepEqual(await page.evaluate(() => [...new Set(found)]), ['fig', 'kiwi']);
    await page.evaluate(() => find(''));
    await shows('found', 'nothing');
    // The items go with their table, and the hook resumes with the next one.
    await page.evaluate(() => db.deleteTable({ TableName: 'Fruit' }).then(() => undefined));
    await shows('a', 'ResourceNotFoundException undefined');
    await page.evaluate(async () => {
      await db.createTable(table);
      await doc.put({ TableName: 'Fruit', Item: { id: 'lime' } });
    });
    await shows('a', '1: lime');
    await page.evaluate(() => root.unmount());
    await page.waitForFunction(() => open === 0);
  });

  test('a component that changes its array does not affect another one with the same query', async (t) => {
    const page = await openPage(t);
    await page.evaluate(() => {
      const query = { TableName: 'Fruit' };
      mount(() => useQuery(doc, query).Items?.splice(0).length);
      globalThis.other = mount(() => useQuery(doc, query).Items?.length);
    });
    await page.waitForFunction(() => other.textContent !== '');
    assert.equal(await page.evaluate(() => other.textContent), '1');
  });

  test("a replica's item is loading until it is known, also offline", async (t) => {
    const [site, page] = [await startSite(t), await openPage(t)];
    await site.put('saved');
    await page.exposeFunction('send', (text) => site.server.handle(text, { id: 'ada' }));
    const shows = (texts) => page.waitForFunction((texts) => items.map((one) => one.textContent).join() === texts, texts);
    await page.evaluate(async (template) => {
      const { openReplica } = await import('/dist/sync-browser.js');
      const transport = { send: (text) => (globalThis.isOnline ? send(text) : Promise.reject(new Error('offline'))) };
      globalThis.replica = await openReplica({ storage: 'memory', template, user: 'ada', transport, auto: false });
      const client = replica.documentClient();
      globalThis.items = ['saved', 'absent', 'own'].map((id) =>
        mount(() => {
          const { Item, loading, error } = useItem(client, { TableName: 'Tasks', Key: { list: 'home', id } });
          return error?.name ?? Item?.id ?? (loading ? 'loading' : 'none');
        }, true),
      );
      await replica.sync.subscribe({ TableName: 'Tasks', Key: { list: 'home' } });
      await replica.sync.now().catch(() => {});
      await client.put({ TableName: 'Tasks', Item: { list: 'home', id: 'own' } });
    }, site.template);
    await shows('loading,loading,own');
    await page.evaluate(() => Object.assign(globalThis, { isOnline: true }).replica.sync.now());
    await shows('saved,none,own');
  });

  async function openPage(t) {
    const page = await browser.context.newPage();
    t.after(() => page.close());
    await page.goto(server.address);
    await page.waitForFunction(() => globalThis.mount);
    return page;
  }

  test('each binary key shows its own item', async (t) => {
    const page = await openPage(t);
    await page.evaluate(async () => {
      const TableName = 'Files';
      await db.createTable({ ...table, TableName, AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'B' }] });
      globalThis.files = [];
      for (const name of ['a', 'b']) {
        const id = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(name));
        await doc.put({ TableName, Item: { id, name } });
        files.push(mount(() => useItem(doc, { TableName, Key: { id } }).Item?.name));
      }
    });
    await page.waitForFunction(() => files.every((file) => file.textContent));
    assert.deepEqual(await page.evaluate(() => files.map((file) => file.textContent)), ['a', 'b']);
  });

  /** Runs in a page. In each series, the query changes just before each of the first results, without a change of props or state. */
  function changeBeforeResults({ hook, isStrict, series }) {
    const warnings = [];
    console.warn = (message) => warnings.push(message);
    const handlers = [];
    const client = {
      live(_, handler) {
        handlers.push(handler);
        return () => {};
      },
    };
    let now = 0;
    const element = mount(
      () => (globalThis[hook](client, { TableName: 'Fruit', Key: { now } }).loading ? 'loading' : 'loaded'),
      isStrict,
    );
    const texts = series.map((changes) => {
      for (let result = 0; result <= changes; result++) {
        if (result < changes) now++;
        const started = handlers.length;
        flushSync(() => handlers.at(-1)({}));
        if (handlers.length === started) break;
      }
      return element.textContent;
    });
    return { texts, queries: handlers.length, warnings };
  }

  test('a query that changes before its result loads, or stops with one warning', async (t) => {
    const page = await openPage(t);
    for (const hook of ['useQuery', 'useItem']) {
      for (const isStrict of [false, true]) {
        const run = (...series) => page.evaluate(changeBeforeResults, { hook, isStrict, series });
        assert.deepEqual(await run(1), { texts: ['loaded'], queries: 2, warnings: [] });
        assert.deepEqual(await run(9, 9), { texts: ['loaded', 'loaded'], queries: 19, warnings: [] });
        const { texts, queries, warnings } = await run(100);
        assert.deepEqual([texts, queries, warnings.length], [['loading'], 12, 1]);
        assert.match(warnings[0], /"Fruit" never loads/);
      }
    }
  });

  /** Runs in a page. Each render changes the queries of all hooks, and one of the first `racing` hooks gets the next result. */
  function changeAtEachRender({ hooks, racing, isStrict }) {
    const warnings = [];
    console.warn = (message) => warnings.push(message);
    const handlers = [];
    let [now, started, results] = [0, 0, 0];
    const client = {
      live({ Key }, handler) {
        handlers[Key.hook] = handler;
        started++;
        return () => {};
      },
    };
    mount(() => {
      for (let hook = 0; hook < hooks; hook++) useQuery(client, { TableName: 'Fruit', Key: { hook, now: now++ } });
    }, isStrict);
    for (let before = -1; started > before && results < 500; results++) {
      before = started;
      flushSync(() => handlers[results % racing]({}));
    }
    return { results, warnings: warnings.length };
  }

  test('several queries that change at each render warn and stop', async (t) => {
    const page = await openPage(t);
    for (const isStrict of [false, true]) {
      const run = (hooks, racing) => page.evaluate(changeAtEachRender, { hooks, racing, isStrict });
      assert.deepEqual(await run(2, 1), { results: 52, warnings: 1 });
      assert.deepEqual(await run(2, 2), { results: 22, warnings: 2 });
      // None of them misses ten results.
      assert.deepEqual(await run(8, 8), { results: 52, warnings: 8 });
    }
  });

  test('a query that its user changes faster than results arrive loads without a warning', async (t) => {
    const page = await openPage(t);
    const outcome = await page.evaluate(() => {
      const warnings = [];
      console.warn = (message) => warnings.push(message);
      let respond;
      let type;
      const client = {
        live(_, handler) {
          respond = handler;
          return () => {};
        },
      };
      const element = mount(() => {
        const [length, setLength] = useState(0);
        type = setLength;
        return useQuery(client, { TableName: 'Fruit', Limit: length }).Count;
      });
      for (let length = 1; length <= 200; length++) flushSync(() => type(length));
      flushSync(() => respond({ Count: 3 }));
      return [element.textContent, warnings];
    });
    assert.deepEqual(outcome, ['3', []]);
  });

  test('a server renders what a page shows first', async () => {
    const db = await Snowglobe.open();
    const doc = db.documentClient();
    const Page = ({ doc }) => {
      const { Items, loading } = useQuery(doc, { TableName: 'Fruit' });
      const one = useItem(doc, { TableName: 'Fruit', Key: { id: 'fig' } });
      return createElement(
        'p',
        null,
        loading && one.loading && Items === undefined && one.Item === undefined ? 'loading' : 'there',
      );
    };
    assert.equal(renderToString(createElement(Page, { doc })), '<p>loading</p>');
    // While the database is being opened, there is no client.
    assert.equal(renderToString(createElement(Page)), '<p>loading</p>');
    await db.close();
  });

  test('nothing is kept of a query that was rendered, and never shown', async () => {
    const db = await Snowglobe.open();
    const doc = db.documentClient();
    const render = () => {
      const query = { TableName: 'Fruit' };
      const Page = () => createElement('p', null, useQuery(doc, query).Count);
      renderToString(createElement(Page));
      return new WeakRef(query);
    };
    const query = render();
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc');
    await new Promise((resolve) => setTimeout(resolve));
    collect();
    assert.equal(query.deref(), undefined);
    await db.close();
  });
});
