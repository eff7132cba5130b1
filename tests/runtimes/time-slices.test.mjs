// Time slices in a page. Its clock advances by a millisecond each time it is read, so the length of a slice is a count.

import assert from 'node:assert/strict';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { indexedNotes, NOTES } from '../support/life-cycle.mjs';
import { scaled } from '../support/scale.mjs';

const COUNT = 200;
const sequence = Array.from({ length: COUNT }, (_, at) => at + 1);

/** Runs in the page. Without `hasTimers`, no timer fires, which is the worst case of a background tab. */
async function setUp(options, hasTimers) {
  let now = 0;
  performance.now = () => ++now;
  const { setTimeout } = globalThis;
  if (!hasTimers) globalThis.setTimeout = () => 0;
  const { Snowglobe } = await import('snowglobe');
  globalThis.setTimeout = setTimeout;
  const db = await Snowglobe.open(options);
  const doc = db.documentClient();
  const counter = { TableName: 'Notes', Key: { id: 'counter' } };
  const increment = {
    ...counter,
    UpdateExpression: 'ADD n :n',
    ExpressionAttributeValues: { ':n': 1 },
    ReturnValues: 'ALL_NEW',
  };
  const seen = [];
  const add = () => doc.update(increment).then(({ Attributes }) => seen.push(Attributes.n));
  const burst = (length) => Promise.all(Array.from({ length }, add));
  const endOfTask = async () => {
    for (let turn = 0; turn < 20_000; turn++) await undefined;
  };
  globalThis.page = { Snowglobe, db, doc, counter, increment, seen, add, burst, endOfTask };
}

inEachBrowser('time slices', (browser) => {
  async function open(t, { storage = 'memory', ...options } = {}) {
    const tab = await browser.open((await serveSite(t)).address);
    await tab.evaluate(setUp, { storage, template: NOTES, ...options }, storage !== 'memory');
    return tab;
  }

  for (const storage of ['memory', 'indexeddb']) {
    browser.test(`${storage}: a loop of reads yields, also to timers`, async (t) => {
      const tab = await open(t, { storage });
      const inFirstTask = await tab.evaluate(async () => {
        let [reads, hasFired] = [0, false];
        setTimeout(() => (hasFired = true));
        const loop = async () => {
          for (; !hasFired; reads++) await page.doc.scan({ TableName: 'Notes' });
        };
        return (await Promise.all([page.endOfTask().then(() => reads), loop()]))[0];
      });
      assert.ok(inFirstTask <= 10, `${inFirstTask} reads`);
    });

    browser.test(`${storage}: calls of every kind keep their order behind a burst`, async (t) => {
      const tab = await open(t, { storage });
      const { inFirstTask, ...results } = await tab.evaluate(async (count) => {
        const { Snowglobe, db, doc, counter, increment, seen } = page;
        const burst = page.burst(count);
        const aborted = doc
          .update(increment)
          .abort()
          .catch(({ name }) => name);
        doc.live(
          counter,
          () => seen.push('a closed query'),
          () => seen.push('its error'),
        )();
        const live = new Promise((resolve, reject) => doc.live(counter, resolve, reject));
        const input = structuredClone(counter);
        const read = doc.get(input);
        input.Key.id = 'changed after the call';
        const snapshot = db.snapshot();
        const last = doc.delete(counter);
        await page.endOfTask();
        const inFirstTask = seen.length;
        await Promise.all([burst, last]);
        const copied = (await Snowglobe.restore(await snapshot, { storage: 'memory' })).documentClient().get(counter);
        const values = (await Promise.all([live, read, copied])).map(({ Item }) => Item.n);
        return { inFirstTask, seen, aborted: await aborted, values };
      }, COUNT);
      assert.ok(inFirstTask <= 10, `${inFirstTask} responses`);
      assert.deepEqual(results, { seen: sequence, aborted: 'AbortError', values: [COUNT, COUNT, COUNT] });
    });
  }

  browser.test('large responses are posted one by one, in order, and before the server leaves', async (t) => {
    const tab = await open(t, { clock: 'virtual' });
    const { inFirstTask, order } = await tab.evaluate(async () => {
      const { Snowglobe, db, doc, endOfTask } = page;
      await doc.put({ TableName: 'Notes', Item: { id: '0', text: 'x'.repeat(200_000) } });
      const { port1, port2 } = new MessageChannel();
      const stop = db.serve(port1);
      const remote = (await Snowglobe.connect(port2)).documentClient();
      let [posted, inFirstTask] = [0, undefined];
      port1.postMessage = (message) => {
        MessagePort.prototype.postMessage.call(port1, message);
        if (!(message.snowglobe.value?.length > 200_000) || posted++ > 0) return;
        void endOfTask().then(() => {
          // The response to a heartbeat must wait too.
          for (const server of db.servers) server.welcome();
          inFirstTask = posted;
          stop();
        });
      };
      const order = [];
      const get = (_, at) => remote.get({ TableName: 'Notes', Key: { id: String(at % 2) } }).then(() => order.push(at + 1));
      await Promise.all(Array.from({ length: 60 }, get));
      return { inFirstTask, order };
    });
    assert.ok(inFirstTask <= 12, `${inFirstTask} responses`);
    assert.deepEqual(order, sequence.slice(0, 60));
  });

  browser.test('flush(), an injected fault and close() come after the waiting requests', async (t) => {
    const tab = await open(t);
    const counts = await tab.evaluate(async (count) => {
      const { db, burst, seen } = page;
      void burst(count);
      await db.flush();
      const flushed = seen.length;
      const beforeFault = burst(count);
      db.faults.next({ error: 'InternalServerError' });
      const failure = await page.add().catch(({ name }) => name);
      await Promise.all([beforeFault, burst(count), db.close()]);
      return [flushed, failure, seen.length];
    }, COUNT);
    assert.deepEqual(counts, [COUNT, 'InternalServerError', 3 * COUNT]);
  });

  for (const [reason, options] of [
    ['a virtual clock', { clock: 'virtual' }],
    ['fake timers', {}],
  ]) {
    browser.test(`nothing waits for a slice with ${reason}`, async (t) => {
      const tab = await open(t, options);
      const run = async (count, isFake) => {
        if (isFake) setTimeout.clock = {};
        void page.burst(count);
        await page.endOfTask();
        return [...page.seen];
      };
      assert.deepEqual(await tab.evaluate(run, COUNT, options.clock === undefined), sequence);
    });
  }

  browser.test('a page that is left executes its waiting requests, and those of its handlers', async (t) => {
    const tab = await open(t, { storage: 'indexeddb', durability: 'relaxed' });
    const [before, after] = await tab.evaluate((count) => {
      // A response is decoded when its request is executed.
      let executed = 0;
      const doc = page.db.documentClient({ wrapNumbers: () => executed++ });
      const burst = () => Array.from({ length: count }, () => doc.update(page.increment));
      burst();
      const before = executed;
      addEventListener('pagehide', burst, { once: true });
      dispatchEvent(new PageTransitionEvent('pagehide'));
      return [before, executed];
    }, COUNT);
    assert.ok(before <= 10, `${before} requests`);
    assert.equal(after, 2 * COUNT);
  });

  browser.test('a large live result is decoded in slices, before the changes that follow it', async (t) => {
    const tab = await open(t);
    const outcome = await tab.evaluate(async () => {
      const TableName = 'Notes';
      const item = (n) => ({ id: `${n}`, n, list: [{ text: 'x'.repeat(15_000) }] });
      await Promise.all(Array.from({ length: 1_000 }, (_, n) => page.doc.put({ TableName, Item: item(n) })));
      let [decoded, inFirstTask] = [0];
      const wrapNumbers = (text) => {
        if (decoded++ === 0) {
          inFirstTask = page.endOfTask().then(() => decoded);
          void page.doc.delete({ TableName, Key: { id: '7' } });
        }
        return Number(text);
      };
      const results = [];
      await new Promise((resolve, reject) => {
        page.db
          .documentClient({ wrapNumbers })
          .live({ TableName }, ({ Items }) => results.push(Items) === 2 && resolve(), reject);
      });
      const isIntact = results[1].every(({ id, n, list }) => id === `${n}` && n !== 7 && list[0].text.length === 15_000);
      return { lengths: results.map(({ length }) => length), isIntact, isSliced: (await inFirstTask) <= 200 };
    });
    assert.deepEqual(outcome, { lengths: [1_000, 999], isIntact: true, isSliced: true });
  });

  browser.test('writes wait for a live query that falls behind', async (t) => {
    const tab = await open(t);
    const lag = await tab.evaluate(
      async (updates) => {
        let [shown, lag] = [0, 0];
        page.doc.live({ TableName: 'Notes' }, ({ Items }) => (shown = Items[0]?.n ?? 0));
        for (let n = 1; n <= updates; n++) {
          const put = (_, id) => ({ PutRequest: { Item: { id: `${id}`, n, text: 'x'.repeat(300_000) } } });
          await page.doc.batchWrite({ RequestItems: { Notes: Array.from({ length: 8 }, put) } });
          lag = Math.max(lag, n - shown);
        }
        return lag;
      },
      scaled(20, 40),
    );
    assert.ok(lag <= 5, `${lag} updates`);
  });

  browser.test('a large update crosses a port in parts, and whole for a client of an earlier release', async (t) => {
    const tab = await open(t);
    const outcomes = await tab.evaluate(async () => {
      const { Snowglobe, db, doc } = page;
      const TableName = 'Notes';
      const putAll = (letter) =>
        doc.transactWrite({
          TransactItems: Array.from({ length: 30 }, (_, n) => ({
            Put: { TableName, Item: { id: `${n}`, text: letter.repeat(100_000) } },
          })),
        });
      const outcomes = [];
      for (const isEarlier of [false, true]) {
        await putAll('a');
        const { port1, port2 } = new MessageChannel();
        const [results, updates] = [[], []];
        port1.addEventListener('message', ({ data }) => isEarlier && delete data.snowglobe.acceptsParts);
        port2.addEventListener('message', ({ data }) =>
          updates.push(...[data.snowglobe].flat().filter(({ kind }) => kind === 'update')),
        );
        db.serve(port1);
        const remote = await Snowglobe.connect(port2);
        await new Promise((resolve, reject) => {
          remote
            .documentClient()
            .live({ TableName }, ({ Items }) => (results.push(Items) === 1 ? putAll('b') : resolve()), reject);
        });
        await remote.close();
        outcomes.push([updates.length, ...results.map((items) => items.map(({ text }) => text[0]).join(''))]);
      }
      return outcomes;
    });
    const results = ['a'.repeat(30), 'b'.repeat(30)];
    assert.deepEqual(outcomes, [
      [20, ...results],
      [2, ...results],
    ]);
  });

  browser.test('a burst is committed in batches of about a megabyte', async (t) => {
    const tab = await open(t, { storage: 'indexeddb' });
    const sizes = await tab.evaluate(async () => {
      const [sizes, text] = [new Map(), 'x'.repeat(100_000)];
      for (const method of ['add', 'put']) {
        const store = IDBObjectStore.prototype[method];
        IDBObjectStore.prototype[method] = function (value, key) {
          if (key.includes('journal')) sizes.set(this.transaction, (sizes.get(this.transaction) ?? 0) + value.length);
          return store.call(this, value, key);
        };
      }
      // Without slices, all writes arrive before the first commit.
      setTimeout.clock = {};
      await Promise.all(
        Array.from({ length: 100 }, (_, n) => page.doc.put({ TableName: 'Notes', Item: { id: `${n}`, text } })),
      );
      return [...sizes.values()];
    });
    assert.ok(sizes.length >= 9 && Math.max(...sizes) < 1_200_000, sizes.join());
  });

  browser.test("an owner that closes amid a follower's burst leaves each request executed once, in order", async (t) => {
    const { address } = await serveSite(t);
    const [owner, follower] = [await browser.open(address), await browser.open(address)];
    for (const tab of [owner, follower]) await tab.evaluate(setUp, { template: NOTES }, true);
    await owner.evaluate(() => void page.doc.live(page.counter, ({ Item }) => Item && page.db.close()));
    assert.deepEqual(await follower.evaluate((count) => page.burst(count).then(() => page.seen), COUNT), sequence);
  });

  browser.test('an owner that is fenced amid its own burst resends what it has not stored', async (t) => {
    const { address } = await serveSite(t);
    const tab = await browser.open(address);
    await tab.evaluate(setUp, { template: NOTES }, true);
    const seen = await tab.evaluate(async (count) => {
      // The successor gets another lock, so only the fence stops the owner.
      const takeOver = () => {
        const { request } = navigator.locks;
        navigator.locks.request = (name, ...rest) =>
          request.call(navigator.locks, name.includes(' in tab ') ? name : `other ${name}`, ...rest);
        return page.Snowglobe.open();
      };
      await Promise.all([page.add().then(takeOver), page.burst(count - 1)]);
      return page.seen;
    }, 10 * COUNT);
    assert.deepEqual(
      seen,
      Array.from({ length: 10 * COUNT }, (_, at) => at + 1),
    );
  });

  browser.test('an owner that resigns resends the writes that wait for a later batch', async (t) => {
    const tab = await open(t, { storage: 'indexeddb' });
    const outcomes = await tab.evaluate(async () => {
      const put = (_, n) =>
        page.doc
          .put({
            TableName: 'Notes',
            Item: { id: `${n}`, text: 'x'.repeat(100_000) },
            ConditionExpression: 'attribute_not_exists(id)',
          })
          .then(
            () => 'stored',
            ({ name }) => name,
          );
      setTimeout.clock = {};
      const puts = Array.from({ length: 120 }, put);
      await puts[0];
      dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }));
      return Promise.all(puts);
    });
    assert.deepEqual(new Set(outcomes), new Set(['stored']));
  });

  browser.test('a stream subscription starts and drains after the waiting requests', async (t) => {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
    const tab = await open(t, { template: { ...NOTES, StreamSpecification } });
    const received = await tab.evaluate(async (count) => {
      const received = [];
      void page.burst(count);
      const subscription = page.db.streams.subscribe('Notes', ({ Records }) => {
        for (const { dynamodb } of Records) received.push(dynamodb.NewImage.n.N - count);
      });
      void page.burst(count);
      await subscription.drained();
      return [...received];
    }, COUNT);
    assert.deepEqual(received, sequence);
  });

  browser.test("a follower's opening reports the backfill that the owner runs", async (t) => {
    const { address } = await serveSite(t);
    const [owner, follower] = [await browser.open(address), await browser.open(address)];
    await owner.evaluate(async (template) => {
      globalThis.db = await (await import('snowglobe')).Snowglobe.open({ template });
      const doc = db.documentClient();
      const put = (_, n) => doc.put({ TableName: 'Notes', Item: { id: `${n}`, tag: 'a' } });
      await Promise.all(Array.from({ length: 6_000 }, put));
      await db.compact();
    }, NOTES);
    const shares = await follower.evaluate(async (template) => {
      const shares = [];
      await (await import('snowglobe')).Snowglobe.open({
        template,
        onProgress: ({ done, total }) => shares.push(done / total),
      });
      return shares;
    }, indexedNotes());
    assert.deepEqual(
      shares,
      shares.toSorted((a, b) => a - b),
    );
    assert.deepEqual([shares[0], shares.indexOf(1)], [0, shares.length - 1]);
  });
});
