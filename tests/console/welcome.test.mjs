// The first run: an empty region, and three ways to its first table.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { open, serve, shot } from './support/console.mjs';

const run = promisify(execFile);

test('an empty region says what to do, and the films are one press away', async (t) => {
  const empty = await serve(t, '--memory');
  const page = await open('', { from: empty });
  await page.getByRole('heading', { name: 'No tables yet' }).waitFor();
  await shot(page, 'welcome');
  let isLeft = false;
  const address = `${empty.endpoint}/`;
  // An endpoint may leave some items of a batch for later.
  await page.route(address, async (route) => {
    const request = route.request();
    if (isLeft || !request.headers()['x-amz-target']?.endsWith('.BatchWriteItem')) return route.fallback();
    isLeft = true;
    await route.fulfill({ json: { UnprocessedItems: request.postDataJSON().RequestItems } });
    // To look at all the others takes a busy machine longer than to answer them.
    await page.unroute(address);
  });
  await page.getByRole('button', { name: 'Load sample data' }).press('Enter');
  await page.getByRole('link', { name: 'Movie 1,000' }).waitFor();
  assert.ok(isLeft);
  await page.waitForFunction(() => location.hash === '#/region');
  await page.getByRole('button', { name: /^ByGenre, zone b, Leader/ }).waitFor();
  await page.close();
});

test('the program for the AWS SDK runs as it stands there, and the page notices the table that it makes', async (t) => {
  const empty = await serve(t, '--memory');
  const page = await open('', { from: empty });
  await page.getByRole('button', { name: 'Connect an application' }).press('Enter');
  const program = page.getByRole('figure', { name: 'Program' }).locator('pre');
  const table = `await client.createTable({
    TableName: 'Mine', BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }], KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  })`;
  const file = fileURLToPath(new URL('./welcome-program.mjs', import.meta.url));
  await writeFile(file, `${await program.innerText()}\n${table}\n`);
  try {
    const { stdout } = await run(process.execPath, [file]);
    assert.match(stdout, /TableNames: \[\]/);
  } finally {
    await rm(file);
  }
  await page.getByRole('link', { name: 'Mine 0' }).waitFor();
  await page.close();
});

test('the programs for the AWS CLI, boto3 and tests name this endpoint, and keys are none of their text', async (t) => {
  const guarded = await serve(t, '--memory', '--access-key', 'KEY:it is secret');
  const page = await open('', { from: guarded, expected: /status of 401/ });
  await page.getByLabel('Access key ID').fill('KEY');
  await page.getByLabel('Secret access key').fill('it is secret');
  await page.keyboard.press('Enter');
  const program = page.getByRole('figure', { name: 'Program' }).locator('pre');
  await page.getByRole('radio', { name: 'SDK v3' }).focus();
  for (const expected of [/^export AWS_ENDPOINT_URL_DYNAMODB=/, /^import boto3/]) {
    await page.keyboard.press('ArrowRight');
    const text = await program.innerText();
    assert.match(text, expected);
    assert.ok(text.includes(guarded.endpoint));
    assert.doesNotMatch(text, /secret'|any/);
  }
  await page.keyboard.press('ArrowRight');
  assert.match(await program.innerText(), /Snowglobe\.open/);
  await page.close();
});

test('a region in this browser says where its data is kept', async () => {
  const page = await open('/welcome', { kind: 'browser' });
  await page.getByText('stores its data in IndexedDB').waitFor();
  await page.getByText('npx snowglobe serve').waitFor();
  await shot(page, 'welcome-browser');
  await page.close();
});
