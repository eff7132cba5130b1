// One database in several tabs of Chromium: whoever has it open answers the others, and another tab takes over when it is gone. Counters tell
// whether a write was lost or done twice.

import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { launchShell } from '../support/chromium.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';
import { scaled } from '../support/scale.mjs';

const PAGE = `<!doctype html><link rel="icon" href="data:,">
<script type="importmap">{"imports":{"snowglobe":"/dist/entries/browser.js"}}</script>`;

/** Runs in a page: opens the database, and what the tests use of it. */
async function begin({ name, options }) {
  const { Snowglobe } = await import('snowglobe');
  const db = await Snowglobe.open({ name, ...options });
  const doc = db.documentClient();
  const add = async (id) => {
    const answer = await doc.update({
      TableName: 'Counters',
      Key: { id },
      UpdateExpression: 'ADD n :one',
      ExpressionAttributeValues: { ':one': 1 },
      ReturnValues: 'UPDATED_NEW',
    });
    return answer.Attributes.n;
  };
  const read = async (id) => (await doc.get({ TableName: 'Counters', Key: { id } })).Item?.n;
  Object.assign(globalThis, { Snowglobe, db, doc, add, read });
}

const COUNTERS = {
  TableName: 'Counters',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

describe('several tabs', () => {
  let server;
  let browser;
  let name;
  before(async () => {
    server = await servePages(packageRoot, { '/': PAGE });
    browser = await launchShell();
  });
  after(async () => {
    await browser?.close();
    server?.stop();
  });
  beforeEach((t) => {
    name = t.name;
  });
  // The first page keeps the browser open.
  afterEach(async () => {
    for (const page of browser.context.pages().slice(1)) await page.close();
  });

  async function tab({ options = {}, prepare } = {}) {
    const page = await browser.context.newPage();
    if (prepare !== undefined) await page.addInitScript(prepare);
    await page.goto(server.address);
    await page.evaluate(begin, { name, options });
    return page;
  }
  async function firstTab(given) {
    const page = await tab(given);
    await page.evaluate((table) => db.createTable(table).then(() => undefined), COUNTERS);
    return page;
  }

  test('a second tab has the same tables, clients, errors, streams and events', async () => {
    const [first, second] = [await firstTab(), await tab()];
    const seen = await second.evaluate(async (table) => {
      const events = [];
      db.cluster.on('tableCreated', ({ table }) => events.push(table));
      await db.createTable({ ...table, TableName: 'Late' });
      const records = [];
      const handler = ({ Records }) => void records.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
      await doc.put({ TableName: 'Late', Item: { id: 'before' } });
      const subscription = db.streams.subscribe('Late', handler);
      await doc.put({
        TableName: 'Late',
        Item: { id: 'after', bytes: new Uint8Array([1, 2]), deep: { list: [1, 'a', null] } },
      });
      const { Item } = await doc.get({ TableName: 'Late', Key: { id: 'after' } });
      const failure = await doc
        .put({ TableName: 'Late', Item: { id: 'after' }, ConditionExpression: 'attribute_not_exists(id)' })
        .catch((error) => [error.constructor.name, error.message, error.$metadata.httpStatusCode]);
      const response = await db.fetch('http://localhost/', {
        method: 'POST',
        headers: { 'x-amz-target': 'DynamoDB_20120810.ListTables', 'content-type': 'application/x-amz-json-1.0' },
        body: '{}',
      });
      await subscription.drained();
      return {
        item: { ...Item, bytes: [...Item.bytes] },
        failure,
        http: await response.json(),
        records,
        events,
        tables: db.cluster.describe().partitions.map((partition) => partition.table),
      };
    }, COUNTERS);
    assert.deepEqual(seen, {
      item: { id: 'after', bytes: [1, 2], deep: { list: [1, 'a', null] } },
      failure: ['ConditionalCheckFailedException', 'The conditional request failed', 400],
      http: { TableNames: ['Counters', 'Late'] },
      records: ['after'],
      events: ['Late'],
      tables: ['Counters', 'Late'],
    });
    assert.equal(await first.evaluate(async () => (await doc.scan({ TableName: 'Late' })).Count), 2);
  });

  for (const [end, leave] of Object.entries({
    // sync.test.mjs and life-cycle.test.mjs close an owner too.
    ...scaled({}, { closed: (page) => page.close() }),
    reloaded: (page) => page.reload(),
    crashed: async (page) => {
      const session = await page.context().newCDPSession(page);
      session.send('Page.crash').catch(() => {});
      await page.waitForEvent('crash');
    },
  })) {
    test(`the owner is ${end} while all write`, async () => {
      const pages = [await firstTab(), await tab(), await tab()];
      const work = (page) =>
        page.evaluate(async () => {
          const counts = Array.from({ length: 8 }, () => 0);
          globalThis.work = Promise.all(
            counts.map(async (_, worker) => {
              for (let n = 1; n <= 60; n += 1)
                if ((await add(`${db.id}-${worker}`)) !== n) throw new Error('lost, or done twice');
              await add('all');
            }),
          );
          await add('all');
        });
      for (const [at, page] of pages.entries()) {
        await page.evaluate((id) => {
          db.id = id;
        }, at);
      }
      await Promise.all(pages.map(work));
      await leave(pages[0]);
      await Promise.all(pages.slice(1).map((page) => page.evaluate(() => work)));
      const total = await pages[1].evaluate(() => read('all'));
      assert.ok(total >= 3 + 16 && total <= 3 + 24, `${total}`);
    });
  }

  test('a frozen owner is replaced, and is a tab like any other when it wakes up', async () => {
    const [owner, other] = [await firstTab(), await tab()];
    const session = await browser.context.newCDPSession(owner);
    await session.send('Debugger.enable');
    // Ten writes are under way when it stops.
    const writing = owner.evaluate(() => {
      const answers = Array.from({ length: 10 }, () => add('frozen').catch((error) => error.name));
      return Promise.all(answers);
    });
    await session.send('Debugger.pause');
    assert.equal(await other.evaluate(() => add('one')), 1);
    await session.send('Debugger.resume');
    const answers = await writing;
    const answered = answers.filter((answer) => typeof answer === 'number').length;
    assert.deepEqual(
      answers.filter((answer) => typeof answer === 'string' && answer !== 'InternalServerError'),
      [],
    );
    const stored = await owner.evaluate(() => read('frozen'));
    assert.ok((stored ?? 0) >= answered, `${stored} of ${answered}`);
    assert.equal(await owner.evaluate(() => add('one')), 2);
  });

  test('tabs with other options are told which', async () => {
    await firstTab({ options: { region: 'eu-west-1' } });
    await assert.rejects(
      tab({ options: { region: 'us-east-1' } }),
      /TypeError: The option region is 'us-east-1' here, and 'eu-west-1'/,
    );
  });

  test('an encrypted database: a tab needs its key, and whoever takes over knows the latest', async () => {
    const keyOf = (byte) => `new Uint8Array(32).fill(${byte})`;
    const withKey = async (byte, reused) => {
      const page = reused ?? (await browser.context.newPage());
      if (reused === undefined) await page.goto(server.address);
      const failure = await page.evaluate(
        async ([source, name, begin]) => {
          const encryptionKey = source && new Function(`return ${source}`)();
          return new Function(`return ${begin}`)()({ name, options: encryptionKey ? { encryptionKey } : {} }).then(
            () => undefined,
            (error) => error.reason ?? error.message,
          );
        },
        [byte && keyOf(byte), name, begin.toString()],
      );
      return { page, failure };
    };
    const first = await withKey(1);
    await first.page.evaluate((table) => db.createTable(table).then(() => undefined), COUNTERS);
    const second = await withKey(1);
    assert.deepEqual([first.failure, second.failure], [undefined, undefined]);
    const third = await withKey(2);
    const failureWith = async (byte) => (await withKey(byte, third.page)).failure;
    assert.deepEqual([third.failure, await failureWith(undefined)], ['key', 'key']);
    await second.page.evaluate(() => db.changeKey(new Uint8Array(32).fill(3)));
    await first.page.close();
    assert.equal(await second.page.evaluate(() => add('n')), 1);
    assert.deepEqual([await failureWith(1), await failureWith(3)], ['key', undefined]);
  });

  test('without Web Locks, tabs share a database all the same', async () => {
    const prepare = () => Object.defineProperty(Navigator.prototype, 'locks', { value: undefined });
    const [first, second] = [await firstTab({ prepare }), await tab({ prepare })];
    assert.equal(await second.evaluate(() => add('n')), 1);
    assert.equal(await first.evaluate(() => add('n')), 2);
    await first.close();
    assert.equal(await second.evaluate(() => add('n')), 3);
  });
});
