// `shake` in test runners that change the sources before they run them: it names the lines as they were written.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { linkSdk } from '../support/notes-project.mjs';
import { scaled } from '../support/scale.mjs';
import { toolProject } from '../support/tool-project.mjs';

/** With lines that are gone when the file runs, if it has types. */
const cart = (doc, line) => `
interface Line {
  product: string;
}

export async function add(doc${doc}, line${line}) {
  await doc.put({ TableName: 'Lines', Item: { ...line } });
}

export async function linesOf(doc${doc}) {
  return (await doc.scan({ TableName: 'Lines' })).Items;
}
`;
const typed = `import type { DocumentClient } from 'snowglobe';${cart(': DocumentClient', ': Line')}`;
const plain = cart('', '').replace(/interface[^}]*}/, '');

const program = (imports) => `
${imports}
import { Snowglobe } from 'snowglobe';
import { shake } from 'snowglobe/testing';

test('a cart has its line', async () => {
  const from = await Snowglobe.open({ storage: 'memory' });
  await from.createTable({
    TableName: 'Lines',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'product', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'product', KeyType: 'HASH' }],
  });
  const scenario = async (db) => {
    const doc = db.documentClient();
    await add(doc, { product: 'tea' });
    expect(await linesOf(doc)).toHaveLength(1);
  };
  await shake(scenario, { from });
}, 60_000);
`;

/** The application's own client gets an error, which holds the connection. */
const refused = `
import { DynamoDBClient, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { loaded, shake } from 'snowglobe/testing';
import { test } from 'vitest';

loaded(() => {});
const client = new DynamoDBClient({});
async function save() {
  await client.send(new PutItemCommand({ TableName: 'None', Item: { id: { S: 'a' } } }));
}
test('is saved', () => shake(save), 60_000);
`;

/** Tests that use the runner's fake timers and its timeout. Only the one that times out may fail. */
const timed = (runner, timers) => `
import { afterEach, expect, test, ${timers} as timers } from '${runner}';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { loaded, shake } from 'snowglobe/testing';

const TableName = 'Things';
const db = loaded((db) =>
  db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  }),
);
const doc = DynamoDBDocument.from(new DynamoDBClient());
// A request that is cut off leaves the SDK's own timer behind, by default for three seconds.
const impatient = DynamoDBDocument.from(new DynamoDBClient({ requestHandler: { socketAcquisitionWarningTimeout: 1 } }));
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const put = (n) => doc.put({ TableName, Item: { id: 'a', n } });
const get = (ConsistentRead) => doc.get({ TableName, Key: { id: 'a' }, ConsistentRead }).then(({ Item }) => Item?.n ?? 0);
const fake = () => timers.useFakeTimers();
const slow = (name, run) => test(name, run, 60_000);
afterEach(() => void timers.useRealTimers());

slow('fake time ends staleness', async () => {
  await get(true);
  const readAfter = (ms) => async () => {
    await put(1);
    fake();
    await timers.advanceTimersByTimeAsync(ms);
    timers.useRealTimers();
    expect(await get(false)).toBe(1);
  };
  await shake(readAfter(60_000));
  await expect(shake(readAfter(10))).rejects.toThrow(/is older than/);
});

slow('a race behind a fake timer is found', async () => {
  fake();
  const increment = async () => put((await get(true)) + 1);
  const scenario = async () => {
    await Promise.all([increment(), sleep(20).then(increment), timers.advanceTimersByTimeAsync(20)]);
    expect(await get(true)).toBe(2);
  };
  await expect(shake(scenario)).rejects.toThrow(/^The scenario fails if the .* at timed-.* comes after/);
});

slow('a backoff that the test does not advance passes', async () => {
  fake();
  const save = async (RequestItems) => {
    const { UnprocessedItems } = await doc.batchWrite({ RequestItems });
    if (UnprocessedItems[TableName]) await sleep(5_000).then(() => save(UnprocessedItems));
  };
  const Things = ['a', 'b', 'c'].map((id) => ({ PutRequest: { Item: { id } } }));
  expect((await shake(() => save({ Things }))).untried).toBe(0);
});

let runs = 0;
const endless = (client) => async (copy) => {
  runs += 1;
  for (;;) await sleep(1).then(() => (client ?? copy.documentClient()).put({ TableName, Item: { id: 'a' } }));
};
let searches;
test('times out', async () => {
  const from = await db.fork();
  searches = [shake(endless(impatient)), shake(endless(), { from })];
  await Promise.all(searches);
}, 200);

slow('the next test is undisturbed', async () => {
  for (const search of searches) await expect(search).rejects.toThrow(/The test ended/);
  await sleep(20);
  expect((await doc.scan({ TableName })).Count).toBe(0);
  expect(runs).toBe(2);
});
`;

/** The line of the read, which runners show because the error seems to come from there. */
const SHOWN = /\d+ ?\| {3}return \(await doc\.scan/;

/** The number of a line of a source. */
const row = (source, text) => source.split('\n').findIndex((line) => line.includes(text)) + 1;

describe('a mistake is named by its lines', () => {
  let project;
  before(async () => {
    project = await toolProject();
    await linkSdk(project.project);
    await project.write({
      'cart.ts': typed,
      'cart.js': plain,
      'refused.test.js': refused,
      'timed-v.test.js': timed('vitest', 'vi'),
      'timed-j.test.js': timed('@jest/globals', 'jest'),
      'vitest.test.ts': program("import { expect, test } from 'vitest';\nimport { add, linesOf } from './cart.ts';"),
      'jest.test.js': program("import { expect, test } from '@jest/globals';\nimport { add, linesOf } from './cart.js';"),
    });
  });
  after(() => project.remove());

  const vitest = (...args) => project.run('node_modules/vitest/vitest.mjs', ['run', ...args, 'vitest.test.ts']);
  const expected = (file, source) =>
    `ShakeError: The scenario fails if the Scan at ${file}:${row(source, 'doc.scan')} is older than the Put at ${file}:${row(source, 'doc.put')}.`;

  /** What a runner prints of a test that fails. */
  const failureOf = (running) =>
    running.then(
      () => assert.fail('the test has passed'),
      ({ message }) => message,
    );

  const jest = (file) =>
    project.run('node_modules/jest/bin/jest.js', ['--transform={}', file], { NODE_OPTIONS: '--experimental-vm-modules' });

  test('with the fake timers and the timeout of Jest', async () => {
    const printed = await failureOf(jest('timed-j.test.js'));
    assert.match(printed, /Tests: +1 failed, 4 passed/, printed);
    assert.match(printed, /Exceeded timeout of 200 ms/);
    assert.doesNotMatch(printed, /JEST-01/, 'code has run after the tests');
  });

  test('with the fake timers and the timeout of Vitest', async () => {
    const printed = await failureOf(project.run('node_modules/vitest/vitest.mjs', ['run', 'timed-v.test.js']));
    assert.match(printed, /Tests +1 failed \| 4 passed/, printed);
    assert.match(printed, /Test timed out in 200ms/);
    assert.doesNotMatch(printed, /Unhandled/);
  });

  test('in Jest', async () => {
    const printed = await failureOf(jest('jest.test.js'));
    assert.ok(printed.includes(expected('cart.js', plain)), printed);
    assert.match(printed, /Expected length: 1/);
    assert.match(printed, SHOWN);
  });

  test('in Vitest, an error of the AWS SDK without its connection', async () => {
    const printed = await failureOf(project.run('node_modules/vitest/vitest.mjs', ['run', 'refused.test.js']));
    assert.match(printed, /Caused by: ResourceNotFoundException: Requested resource not found/);
    assert.ok(printed.includes(`refused.test.js:${row(refused, 'client.send')}:`), printed);
    assert.doesNotMatch(printed, /Serialized Error|_readableState/);
    assert.ok(printed.length < 5_000, printed);
  });

  for (const kind of ['installed', 'linked']) {
    test(`in Vitest, the package ${kind}`, async () => {
      if (kind === 'linked') await project.link();
      for (const environment of scaled([kind === 'linked' ? 'jsdom' : 'node'], ['node', 'jsdom'])) {
        const printed = await failureOf(vitest(`--environment=${environment}`));
        assert.ok(printed.includes(expected('cart.ts', typed)), printed);
        if (environment === 'jsdom') continue;
        assert.match(printed, /Caused by: AssertionError/);
        assert.match(printed, SHOWN);
      }
    });
  }
});
