// A page ends while it writes: it is reloaded, left for another, closed, or it crashes. What was answered is there afterwards.
// The one exception is a relaxed write that was submitted in time: Chromium aborts a transaction that is still queued when the page ends.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { launchChromium } from '../support/chromium.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';
import { scaled } from '../support/scale.mjs';
import { until } from '../support/storage.mjs';

const PAGE = `<!doctype html><link rel="icon" href="data:,">
<script type="importmap">{"imports":{"snowglobe":"/dist/entries/browser.js"}}</script>`;

const ENDS = {
  reloaded: (page) => page.reload(),
  'left for another': (page) => page.goto(new URL('/other', page.url()).href),
  closed: (page) => page.close(),
  crashed: async (page) => {
    const crashed = page.waitForEvent('crash');
    const session = await page.context().newCDPSession(page);
    // Nobody is left to answer it.
    session.send('Page.crash').catch(() => {});
    await crashed;
  },
};

/** Runs in a page: several workers write until it ends, and tell what was answered. */
async function write({ name, durability, life }) {
  const { Snowglobe } = await import('snowglobe');
  const db = await Snowglobe.open({ name, storage: 'indexeddb', durability });
  if ((await db.listTables({})).TableNames.length === 0) {
    await db.createTable({
      TableName: 'Things',
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    });
    await db.flush();
  }
  // Records the ids in unfinished transactions at unload. A value that Chromium may turn into a Blob does not count.
  const submitted = new Map();
  for (const method of ['put', 'add']) {
    const original = IDBObjectStore.prototype[method];
    IDBObjectStore.prototype[method] = function (value, key) {
      const { transaction } = this;
      if (key.includes('/journal/') && value.length < 64_000) {
        submitted.set(transaction, (submitted.get(transaction) ?? '') + new TextDecoder('latin1').decode(value));
        transaction.addEventListener('complete', () => submitted.delete(transaction));
      }
      return original.call(this, value, key);
    };
  }
  const ids = [];
  addEventListener('pagehide', () => {
    const text = [...submitted.values()].join();
    localStorage.setItem(`${name} ${life}`, JSON.stringify(ids.filter((id) => text.includes(id))));
  });
  const doc = db.documentClient();
  const work = async (worker) => {
    for (let n = 0; ; n += 1) {
      const id = `${life}-${worker}-${n}`;
      await doc.put({ TableName: 'Things', Item: { id, filler: 'x'.repeat(n % 5 === 0 ? 30_000 : 30) } });
      ids.push(id);
      globalThis.answered(id);
      // With 'relaxed', nothing else makes it wait for the page.
      await new Promise((resolve) => setTimeout(resolve));
    }
  };
  for (let worker = 0; worker < 4; worker += 1) void work(worker);
}

/** Runs in a page: the keys of all items. */
async function read(name) {
  const { Snowglobe } = await import('snowglobe');
  const db = await Snowglobe.open({ name, storage: 'indexeddb' });
  const ids = [];
  for (let page; page === undefined || page.LastEvaluatedKey; ids.push(...page.Items.map(({ id }) => id))) {
    page = await db.documentClient().scan({ TableName: 'Things', ExclusiveStartKey: page?.LastEvaluatedKey });
  }
  await db.close();
  return ids;
}

describe('a page that ends while it writes', () => {
  let server;
  let browser;
  let reader;
  before(async () => {
    server = await servePages(packageRoot, { '/': PAGE, '/other': '<!doctype html>' });
    browser = await launchChromium();
    [reader] = browser.context.pages();
    await reader.goto(server.address);
  });
  after(async () => {
    await browser?.close();
    server?.stop();
  });

  for (const [durability, ends] of [
    ['strict', scaled(['closed', 'crashed'], Object.keys(ENDS))],
    ['relaxed', ['reloaded', 'left for another', 'closed']],
  ]) {
    for (const end of ends) {
      test(`${end}, ${durability}: every acknowledged write is stored, or was submitted in time`, async () => {
        const name = `${end} ${durability}`;
        const answered = [];
        for (let life = 0; life < scaled(1, 2); life += 1) {
          const page = await browser.context.newPage();
          const enough = new Promise((resolve) => {
            void page.exposeFunction('answered', (id) => {
              if (answered.push(id) % 100 === 99 - life) resolve();
            });
          });
          await page.goto(server.address);
          await page.evaluate(write, { name, durability, life });
          await enough;
          await ENDS[end](page);
          await page.close();
        }
        const there = new Set(await reader.evaluate(read, name));
        let lost = answered.filter((id) => !there.has(id));
        for (const life of durability === 'relaxed' ? new Set(lost.map((id) => id[0])) : []) {
          const submitted = () => reader.evaluate((key) => JSON.parse(localStorage.getItem(key)), `${name} ${life}`);
          await until(submitted);
          const exempt = await submitted();
          lost = lost.filter((id) => !exempt.includes(id));
        }
        assert.deepEqual(lost, []);
        const predecessors = [...there].filter((id) => !id.endsWith('-0')).map((id) => id.replace(/\d+$/, (n) => n - 1));
        assert.ok(
          predecessors.every((id) => there.has(id)),
          "a worker's stored writes have no gap",
        );
      });
    }
  }
});
