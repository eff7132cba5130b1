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

test('a key that cannot be sent or is rejected keeps the form, with the reason, and the menu changes the key', async (t) => {
  const server = await serve(t, '--memory', '--access-key', 'KEY:secret', '--access-key', 'OTHER:secret');
  const unusable = JSON.stringify({ accessKeyId: 'KEY\u200b', secretAccessKey: 'secret', region: 'local-1' });
  const preparation = (one) => one.addInitScript((keys) => sessionStorage.setItem('snowglobe-console-keys', keys), unusable);
  const page = await open('/tables', { from: server, preparation, expected: /status of 40[013]/ });
  const signIn = async (id, region = 'local-1') => {
    await page.getByLabel('Access key ID').fill(id);
    await page.getByLabel('Region', { exact: true }).fill(region);
    await page.getByLabel('Secret access key').fill('secret');
    await page.keyboard.press('Enter');
  };
  const problem = (text) => page.getByRole('alert').filter({ hasText: text }).waitFor();
  await signIn('KEY\u200b');
  await problem(/Character 4 .*U\+200B/);
  await signIn('KEY', 'local\u20111');
  await problem(/Character 6 .*U\+2011/);
  await signIn('K/E Y,é');
  await page.locator('[type=password][aria-invalid=true]').waitFor();
  await signIn('KEY');
  await page.getByLabel('Access key ID').waitFor({ state: 'detached' });

  await page.getByTestId('backend').click();
  await page.getByRole('button', { name: 'Change access key…' }).click();
  await signIn('OTHER');
  await page.getByLabel('Access key ID').waitFor({ state: 'detached' });
  await page.getByTestId('backend').click();
  await page.getByText('Requests are signed with OTHER.').waitFor();
  await page.close();
});
