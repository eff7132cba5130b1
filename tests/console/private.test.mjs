// The console of a server that was started with access keys: every route needs a key.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { open, serve } from './support/console.mjs';

test('the page asks for a key, and then watches, measures and controls the region with it', async (t) => {
  const server = await serve(t, '--memory', '--control', '--access-key', 'KEY:sécret');
  const credentials = { accessKeyId: 'KEY', secretAccessKey: 'sécret' };
  await new DynamoDB({ endpoint: server.endpoint, region: 'local-1', credentials }).createTable({
    TableName: 'Order',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  const challenges = [];
  const preparation = (one) => one.on('response', (response) => challenges.push(response.headers()['www-authenticate']));
  const page = await open('/region', { from: server, preparation, expected: /status of 40[01]/ });
  await page.getByLabel('Access key ID').fill('KEY');
  await page.getByLabel('Secret access key').fill('sécret');
  await page.keyboard.press('Enter');
  const served = (path) => page.waitForResponse((response) => response.url().includes(path) && response.ok());
  await page.getByRole('button', { name: /^Order, zone a/ }).focus();
  await Promise.all([served('/_snowglobe/cluster/kill'), page.keyboard.press('k')]);
  await Promise.all([served('/_snowglobe/metrics/'), page.goto(`${server.endpoint}/#/metrics`)]);
  assert.deepEqual(challenges.filter(Boolean), []);
  await page.close();
});
