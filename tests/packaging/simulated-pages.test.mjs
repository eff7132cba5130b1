// Test runners that simulate a page in Node: its globals are there, or some of them, and the package's files are on the disk.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { scaled } from '../support/scale.mjs';
import { toolProject } from '../support/tool-project.mjs';

const program = (imports) => `
${imports}
import * as snowglobe from 'snowglobe';

test('a database opens', async () => {
  expect(typeof document).toBe('object');
  const db = await snowglobe.Snowglobe.open({ storage: 'memory' });
  await db.createTable({
    TableName: 'Things',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  });
  const doc = db.documentClient();
  const Item = { pk: 'é日🌨', list: [1, 'two', null], bytes: new Uint8Array([1, 2]), tags: new Set(['a']) };
  await doc.put({ TableName: 'Things', Item });
  expect((await doc.get({ TableName: 'Things', Key: { pk: Item.pk } })).Item).toEqual(Item);
  await db.close();
});
`;

describe('a simulated page', () => {
  let project;
  before(async () => {
    project = await toolProject();
    await project.write({
      'vitest.test.js': program("import { expect, test } from 'vitest';"),
      'jest.test.js': program("import { expect, test } from '@jest/globals';"),
    });
  });
  after(() => project.remove());

  const vitest = (environment) =>
    project.run('node_modules/vitest/vitest.mjs', ['run', `--environment=${environment}`, 'vitest.test.js']);

  test('Jest with jsdom', async () => {
    const args = ['--env=jsdom', '--transform={}', 'jest.test.js'];
    const printed = await project.run('node_modules/jest/bin/jest.js', args, { NODE_OPTIONS: '--experimental-vm-modules' });
    assert.match(printed, /1 passed/);
  });

  for (const kind of ['installed', 'linked']) {
    for (const environment of scaled([kind === 'linked' ? 'happy-dom' : 'jsdom'], ['jsdom', 'happy-dom'])) {
      test(`Vitest with ${environment}, the package ${kind}`, async () => {
        if (kind === 'linked') await project.link();
        assert.match(await vitest(environment), /1 passed/);
      });
    }
  }
});
