// A new table: a form, a drawing and a request that follow each other.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DescribeTableCommand, DescribeTimeToLiveCommand } from '@aws-sdk/client-dynamodb';
import { browser, documents, open, server, shot } from './support/console.mjs';
import { asks, hold } from './support/late.mjs';

const field = (page, name) => page.getByLabel(name, { exact: true });
const request = (page) => page.getByLabel('CreateTable request');

test('a table with an index, a stream and expiry is made by the form', async () => {
  const page = await open('/create?name=Review');
  assert.equal(await field(page, 'Table name').inputValue(), 'Review');
  await field(page, 'Partition key').fill('film');
  await field(page, 'Sort key').fill('written');
  await field(page, 'Sort key: type').selectOption({ label: 'Number' });
  await page.getByRole('button', { name: 'Global secondary index (GSI)' }).click();
  await field(page, 'Index name').fill('ByAuthor');
  await field(page, 'Index partition key').fill('author');
  await page.getByRole('combobox', { name: 'Projection' }).selectOption('KEYS_ONLY');
  await page.getByRole('button', { name: 'Local secondary index (LSI)' }).click();
  await field(page, 'Index name').nth(1).fill('ByStars');
  await field(page, 'Index sort key').nth(1).fill('stars');
  await page.getByRole('combobox', { name: 'Stream view type' }).selectOption('NEW_AND_OLD_IMAGES');
  await field(page, 'Time to Live (TTL) attribute').fill('expires');
  const index = page.getByRole('row', { name: /^ByAuthor/ });
  assert.deepEqual(await index.getByRole('img').evaluateAll((stops) => stops.map((stop) => stop.getAttribute('aria-label'))), [
    'projected',
    'projected',
    'partition key',
    'not projected',
  ]);
  await shot(page, 'create');
  await field(page, 'Table name').press('Enter');
  await page.waitForFunction(() => location.hash === '#/table/Review/items');
  const { Table } = await documents.send(new DescribeTableCommand({ TableName: 'Review' }));
  assert.deepEqual(Table.KeySchema, [
    { AttributeName: 'film', KeyType: 'HASH' },
    { AttributeName: 'written', KeyType: 'RANGE' },
  ]);
  assert.equal(Table.GlobalSecondaryIndexes[0].Projection.ProjectionType, 'KEYS_ONLY');
  assert.deepEqual(Table.LocalSecondaryIndexes[0].KeySchema[0], { AttributeName: 'film', KeyType: 'HASH' });
  assert.equal(Table.StreamSpecification.StreamViewType, 'NEW_AND_OLD_IMAGES');
  assert.deepEqual(Object.fromEntries(Table.AttributeDefinitions.map((one) => [one.AttributeName, one.AttributeType])), {
    film: 'S',
    written: 'N',
    author: 'S',
    stars: 'S',
  });
  const { TimeToLiveDescription } = await documents.send(new DescribeTimeToLiveCommand({ TableName: 'Review' }));
  assert.equal(TimeToLiveDescription.AttributeName, 'expires');
  await page.close();
});

test('the request can be written by hand, and the form follows it', async () => {
  const page = await open('/create');
  const written = JSON.parse(await request(page).inputValue());
  await request(page).fill(JSON.stringify({ ...written, TableName: 'ByHand', Tags: [{ Key: 'team', Value: 'films' }] }));
  assert.equal(await field(page, 'Table name').inputValue(), 'ByHand');
  await field(page, 'Partition key').fill('isbn');
  assert.deepEqual(JSON.parse(await request(page).inputValue()).Tags, [{ Key: 'team', Value: 'films' }]);
  await request(page).fill('{"TableName": ');
  await page.locator('.card').getByRole('alert').waitFor();
  assert.equal(await field(page, 'Partition key').inputValue(), 'isbn');
  await request(page).fill('{"TableName": "ByHand", "KeySchema": 7, "GlobalSecondaryIndexes": [null, {}]}');
  assert.equal(await field(page, 'Partition key').inputValue(), '');
  await page.close();
});

test('a key keeps its type while its name is typed, and an index what was typed or written for it', async () => {
  const page = await open('/create?name=Typed');
  const type = (name, text) => field(page, name).pressSequentially(text);
  await field(page, 'Partition key').fill('order');
  await field(page, 'Partition key: type').selectOption('N');
  await type('Sort key', 'orderDate');
  await page.getByRole('button', { name: 'Global secondary index (GSI)' }).click();
  await field(page, 'Index name').fill('ByOrder');
  await type('Index partition key', 'order');
  await type('Index sort key', 'total');
  await field(page, 'Index sort key: type').selectOption('B');
  await field(page, 'Index sort key').fill('totals');
  await field(page, 'Partition key').fill('orderId');
  await page.getByRole('combobox', { name: 'Projection' }).selectOption('INCLUDE');
  await type('Non-key attributes', 'tags, address');
  await page.getByRole('radio', { name: 'Provisioned' }).click();
  const written = JSON.parse(await request(page).inputValue());
  written.GlobalSecondaryIndexes[0].ProvisionedThroughput.WriteCapacityUnits = 9;
  await request(page).fill(JSON.stringify(written));
  await field(page, 'Index name').fill('ByOrders');
  await field(page, 'Read capacity (RCU)').clear();
  assert.equal(await field(page, 'Read capacity (RCU)').inputValue(), '');
  await type('Read capacity (RCU)', '7');
  await page.getByRole('button', { name: 'Create table' }).click();
  await page.waitForFunction(() => location.hash === '#/table/Typed/items');
  const { Table } = await documents.send(new DescribeTableCommand({ TableName: 'Typed' }));
  const types = Object.fromEntries(Table.AttributeDefinitions.map((one) => [one.AttributeName, one.AttributeType]));
  assert.deepEqual(types, { orderId: 'N', orderDate: 'S', order: 'N', totals: 'B' });
  const [{ Projection, ProvisionedThroughput }] = Table.GlobalSecondaryIndexes;
  assert.deepEqual(Projection.NonKeyAttributes.sort(), ['address', 'tags']);
  assert.deepEqual([Table.ProvisionedThroughput.ReadCapacityUnits, ProvisionedThroughput.WriteCapacityUnits], [7, 9]);
  await page.close();
});

test('why a table is rejected stands beside the field that it is about', async () => {
  const page = await open('/create');
  const told = async (label, sentence) => {
    await page.getByRole('button', { name: 'Create table' }).click();
    const alert = page.getByRole('alert').filter({ hasText: sentence });
    await alert.waitFor();
    assert.equal(await page.getByRole('alert').count(), 1);
    const group = page.locator('.field, fieldset').filter({ has: alert }).last();
    assert.ok((await group.innerText()).startsWith(label), label);
  };
  await field(page, 'Table name').fill('a b');
  await told('Table name', 'Enter 3 to 255 characters');
  await field(page, 'Table name').fill('Movie');
  await told('Table name', 'Table already exists: Movie');
  await field(page, 'Table name').fill('Another');
  assert.equal(await page.getByRole('alert').count(), 0);
  await field(page, 'Partition key').fill('');
  await told('Partition key', 'Enter the name of an attribute');
  await field(page, 'Partition key').fill('id');
  await page.getByRole('button', { name: 'Local secondary index (LSI)' }).click();
  await field(page, 'Index name').fill('ByDate');
  await field(page, 'Index sort key').fill('date');
  await told('Secondary indexes', 'does not have a range key');
  await page.getByRole('button', { name: 'Remove ByDate' }).click();
  await page.getByRole('radio', { name: 'Provisioned' }).click();
  await field(page, 'Read capacity (RCU)').fill('0');
  await told('Read capacity', 'Enter a whole number of at least 1');
  await page.close();
});

test('a table that is made before the region in this browser is open is there once it is', async () => {
  const page = await browser.context.newPage();
  page.setDefaultTimeout(120_000);
  const late = await hold(page, (request) => request.url().endsWith('.wasm'));
  await page.addInitScript(() => localStorage.setItem('snowglobe-console-backend', 'browser'));
  await page.goto(`${server.endpoint}/#/create?name=Early`);
  await late.asked;
  await page.getByRole('button', { name: 'Create table' }).click();
  late.release();
  await page.waitForFunction(() => location.hash === '#/table/Early/items');
  await page.getByRole('link', { name: 'Early 0' }).waitFor();
  await page.close();
});

test('whoever goes to another view while a table is made stays there', async () => {
  const page = await open('/create?name=Meanwhile');
  const late = await hold(page, asks('CreateTable'));
  await page.getByRole('button', { name: 'Create table' }).click();
  await late.asked;
  await page.getByRole('link', { name: 'Buckets' }).click();
  late.release();
  await page.getByRole('link', { name: 'Meanwhile 0' }).waitFor();
  assert.equal(await page.evaluate(() => location.hash), '#/buckets');
  await page.close();
});
