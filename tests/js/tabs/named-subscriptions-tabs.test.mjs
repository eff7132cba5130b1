// A named subscription in the tabs of a simulated browser, while the owner of the database changes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';

const { Snowglobe } = await loadPackage();

const TableName = 'Things';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

test('the owner dies at any moment after a tab has subscribed: no change is missed, and the position is stored', async () => {
  for (let steps = 0; steps < 40; steps += 1) {
    const browser = browserOf(steps);
    const pages = [];
    const run = (page, work) => browser.until(page.tab.run(work));
    for (const name of ['owner', 'subscriber', 'last']) {
      const page = { tab: browser.tab(name), got: [] };
      page.db = await run(page, () => Snowglobe.open({ name: 'shop', storage: 'indexeddb', seed: 1 }));
      if (name === 'owner') await run(page, () => page.db.createTable(TABLE));
      pages.push(page);
    }
    const [owner, subscriber, last] = pages;
    const put = (page, n) => page.db.documentClient().put({ TableName, Item: { id: 'a', n } });
    const subscribe = ({ db, got }) => {
      const handler = ({ Records }) => void got.push(...Records.map(({ dynamodb }) => Number(dynamodb.NewImage.n.N)));
      return db.streams.subscribe(TableName, handler, { name: 'sync', batchSize: 1 });
    };
    await run(subscriber, () => put(subscriber, 0));
    const working = subscriber.tab.run(async () => {
      const subscription = subscribe(subscriber);
      for (const n of [1, 2, 3]) await put(subscriber, n);
      await subscription.drained();
    });
    for (let step = 0; step < steps; step += 1) await browser.step(browser.now);
    owner.tab.kill();
    await browser.until(working);
    assert.deepEqual(subscriber.got, [1, 2, 3], `after ${steps} steps`);

    subscriber.tab.kill();
    await run(last, () => put(last, 4));
    await run(last, () => subscribe(last).drained());
    assert.deepEqual(last.got, [4], `after ${steps} steps`);
  }
});

/** Opens the database in a worker of the tab, and connects to that. */
async function connectToWorker(tab, options) {
  const { browser } = tab;
  const ends = [tab, Object.assign(browser.tab(`worker of ${tab.name}`), { isWorker: true })].map((owner, at) => {
    const port = Object.assign(new EventTarget(), { owner });
    port.postMessage = (message) => {
      const [peer, data] = [ends[1 - at], structuredClone(message)];
      browser.later(peer, peer.owner, () => peer.dispatchEvent(Object.assign(new Event('message'), { data })));
    };
    return port;
  });
  ends[1].owner.run(() => Snowglobe.serve(Snowglobe.open(options), ends[1]));
  return Snowglobe.connect(ends[0]);
}

test('a named handler runs in one tab at a time, also through workers, and another repeats the batch of a tab that dies', async () => {
  for (let seed = 0; seed < 12; seed += 1) {
    const browser = browserOf(seed);
    const [pages, calls, fatal] = [[], [], seed % 4];
    const run = (page, work) => browser.until(page.tab.run(work));
    let dying;
    for (const name of ['a', 'b', 'c', 'writer']) {
      const page = { tab: browser.tab(name) };
      const options = { name: 'shop', storage: 'indexeddb', template: TABLE };
      const hasWorker = seed >= 8 && name !== 'c';
      page.db = await run(page, () => (hasWorker ? connectToWorker(page.tab, options) : Snowglobe.open(options)));
      pages.push(page);
    }
    const writer = pages.pop();
    for (const page of pages) {
      const handler = async ({ Records: [{ dynamodb }] }) => {
        const n = Number(dynamodb.NewImage.n.N);
        calls.push(n);
        if (n === fatal && dying === undefined) await new Promise(() => (dying = page));
        await page.db.listTables();
        calls.push('end');
      };
      const options = { name: 'sync', batchSize: 1 };
      page.subscription = await run(page, async () => page.db.streams.subscribe(TableName, handler, options));
      await run(page, () => page.subscription.drained());
    }
    for (const n of [0, 1, 2, 3]) await run(writer, () => writer.db.documentClient().put({ TableName, Item: { id: 'a', n } }));
    await browser.until(browser.sleep(1_000));
    dying.tab.kill();
    for (const page of pages) if (page !== dying) await run(page, () => page.subscription.drained());
    assert.deepEqual(
      calls,
      [0, 1, 2, 3].flatMap((n) => (n === fatal ? [n, n, 'end'] : [n, 'end'])),
      `seed ${seed}`,
    );
  }
});
