// A page ends while it writes: it is reloaded, left for another, closed, or it crashes. What was answered is there afterwards.
// With 'relaxed', Chromium aborts the last transaction if it is still queued behind another, so only flushed writes are certain here.
// tests/js/storage/unload.test.mjs checks that this transaction has all the others.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { launchChromium } from '../support/chromium.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';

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
  const doc = db.documentClient();
  const work = async (worker) => {
    for (let n = 0; ; n += 1) {
      const id = `${life}-${worker}-${n}`;
      await doc.put({ TableName: 'Things', Item: { id, filler: 'x'.repeat(n % 5 === 0 ? 30_000 : 30) } });
      const flushes = durability === 'relaxed' && n === 10;
      if (flushes) await db.flush();
      globalThis.answered(id, durability === 'strict' || flushes);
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
  before(async () => {
    server = await servePages(packageRoot, { '/': PAGE, '/other': '<!doctype html>' });
    browser = await launchChromium();
  });
  after(async () => {
    await browser?.close();
    server?.stop();
  });

  for (const [durability, ends] of [
    ['strict', Object.keys(ENDS)],
    ['relaxed', ['reloaded', 'left for another', 'closed']],
  ]) {
    for (const end of ends) {
      test(`${end}, ${durability}: durable writes are stored, and later ones without gaps`, async () => {
        const name = `${end} ${durability}`;
        const durable = [];
        for (let life = 0; life < 2; life += 1) {
          let answered = 0;
          const page = await browser.context.newPage();
          const enough = new Promise((resolve) => {
            void page.exposeFunction('answered', (id, isDurable) => {
              if (isDurable) durable.push(id);
              answered += 1;
              if (answered >= 99) resolve();
            });
          });
          await page.goto(server.address);
          await page.evaluate(write, { name, durability, life });
          await enough;
          await ENDS[end](page);
          await page.close();
        }
        const page = await browser.context.newPage();
        await page.goto(server.address);
        const there = new Set(await page.evaluate(read, name));
        const predecessors = [...there].filter((id) => !id.endsWith('-0')).map((id) => id.replace(/\d+$/, (n) => n - 1));
        assert.ok(durable.length >= 2);
        assert.deepEqual(
          [...durable, ...predecessors].filter((id) => !there.has(id)),
          [],
        );
        await page.close();
      });
    }
  }
});
