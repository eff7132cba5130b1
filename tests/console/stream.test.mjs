// The stream of a table: switched on and off, and its records as they come.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand, DescribeTableCommand } from '@aws-sdk/client-dynamodb';
import { documents, open, press, shot } from './support/console.mjs';

const TableName = 'Watched';
const viewType = (page) => page.getByRole('combobox', { name: 'Stream view type' });

test('a stream is switched on, and shows each write with the item before and after', async () => {
  await documents.send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    }),
  );
  const page = await open(`/table/${TableName}/stream`);
  await page.getByText('The stream is off.').waitFor();
  await viewType(page).selectOption('NEW_AND_OLD_IMAGES');
  await press(page, 'Save view type');
  await page.getByText('No records in the last 24 hours.').waitFor();
  await documents.put({ TableName, Item: { id: 'a', votes: 1, note: 'kept' } });
  await documents.put({ TableName, Item: { id: 'a', votes: '1', note: 'kept' } });
  await documents.delete({ TableName, Key: { id: 'a' } });
  const records = page.getByRole('region', { name: 'Records' }).getByRole('listitem');
  await records.nth(2).waitFor();
  assert.deepEqual(await records.locator('.tag').allInnerTexts(), ['REMOVE', 'MODIFY', 'INSERT']);
  assert.equal(await records.nth(1).locator('.brief').innerText(), 'votes 1 (Number) "1" (String)');
  await records.nth(1).locator('summary').press('Enter');
  await records.nth(1).getByRole('row', { name: 'votes 1 (Number) "1" (String)' }).waitFor();
  await records.nth(1).getByRole('row', { name: 'note kept kept' }).waitFor();
  await shot(page, 'stream');

  // What somebody reads stays where it is.
  await documents.put({ TableName, Item: { id: 'b' } });
  await page.getByText('Paused while you read: 1 new record').waitFor();
  assert.equal(await records.count(), 3);
  await viewType(page).focus();
  await records.nth(3).waitFor();

  await viewType(page).selectOption('Off');
  await press(page, 'Save view type');
  await page.getByText('The stream is off.').waitFor();
  const { Table } = await documents.send(new DescribeTableCommand({ TableName }));
  assert.equal(Table.StreamSpecification, undefined);
  await page.close();
});

test('the region in this browser has streams too', async () => {
  const page = await open('/create', { kind: 'browser' });
  await page.getByLabel('Table name', { exact: true }).fill('Local');
  await viewType(page).selectOption('NEW_IMAGE');
  await page.getByRole('button', { name: 'Create table' }).click();
  await page.getByRole('link', { name: 'Stream' }).click();
  await page.getByText('No records in the last 24 hours.').waitFor();
  assert.equal(await viewType(page).inputValue(), 'NEW_IMAGE');
  await page.close();
});
