// Exports to buckets and imports from them, from forms, by the keyboard.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CreateTableCommand, ListBackupsCommand } from '@aws-sdk/client-dynamodb';
import { documentsOf, open, press, serve, shot } from './support/console.mjs';

const root = await mkdtemp(join(tmpdir(), 'snowglobe-buckets-'));
after(() => rm(root, { recursive: true }));

const button = (page, name) => page.getByRole('button', { name, exact: true });
const job = (page, text) => page.getByTestId('job').filter({ hasText: text });
const sample = (page) => page.getByRole('region', { name: 'Preview' });

/** A server with a bucket that has these files, and a table of three fruits. */
async function fruits(t, files = {}) {
  const folder = await mkdtemp(join(root, 'region-'));
  await mkdir(join(folder, 'archive', 'in'), { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, 'archive', 'in', name), text);
  const from = await serve(t, '--memory', '--buckets', folder);
  const documents = documentsOf(from);
  const TableName = 'Fruit';
  await documents.send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [
        { AttributeName: 'name', AttributeType: 'S' },
        { AttributeName: 'price', AttributeType: 'N' },
      ],
      KeySchema: [{ AttributeName: 'name', KeyType: 'HASH' }],
      GlobalSecondaryIndexes: [
        {
          IndexName: 'ByPrice',
          KeySchema: [{ AttributeName: 'price', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'ALL' },
        },
      ],
    }),
  );
  for (const [name, price] of [
    ['fig', 3],
    ['plum', 2],
    ['pear', 1],
  ])
    await documents.put({ TableName, Item: { name, price } });
  return { from, documents };
}

test('a table is exported, and comes back as a new one with its keys and indexes', async (t) => {
  const { from, documents } = await fruits(t);
  const page = await open('/buckets', { from });
  await press(page, 'Turn on PITR');
  await button(page, 'Export Fruit').and(page.locator(':enabled')).waitFor();
  await press(page, 'Export Fruit');
  await job(page, 'Export of Fruit').filter({ hasText: '3 items' }).waitFor();
  await page.getByRole('link', { name: /^Import archive/ }).press('Enter');
  await sample(page).getByText('plum').waitFor();
  // Whoever reads the whole bucket is shown the way to the items.
  const folder = page.getByRole('combobox', { name: 'Prefix' });
  const data = await folder.inputValue();
  await folder.fill('');
  await press(page, 'Use the data folder');
  assert.equal(await folder.inputValue(), data);
  await sample(page).getByText('plum').waitFor();
  assert.equal(await page.getByRole('textbox', { name: 'New table name' }).inputValue(), 'Fruit-imported');
  await shot(page, 'buckets-import');
  await press(page, 'Import into Fruit-imported');
  await job(page, 'new table Fruit-imported').filter({ hasText: '3 items processed, 3 items imported' }).waitFor();
  const { Items } = await documents.query({
    TableName: 'Fruit-imported',
    IndexName: 'ByPrice',
    KeyConditionExpression: 'price = :two',
    ExpressionAttributeValues: { ':two': 2 },
  });
  assert.deepEqual(Items, [{ name: 'plum', price: 2 }]);
  await page.close();
});

test('an import shows which items cannot be read before it is begun, and its errors after', async (t) => {
  const { from, documents } = await fruits(t, { 'a.csv': 'code;colour\n007;red\n;blue\n8;green\n' });
  const page = await open('/buckets?do=import&folder=in/', { from });
  await sample(page).getByText('red', { exact: true }).waitFor();
  await page.getByRole('combobox', { name: 'Partition key', exact: true }).fill('code');
  await sample(page).getByText('1 of the first 3 items is invalid. Item 2: invalid key: code is missing').waitFor();
  await page.getByRole('textbox', { name: 'New table name' }).fill('Code');
  await page.keyboard.press('Enter');
  await job(page, 'new table Code').getByText('Some items are invalid. The first: in/a.csv, item 2').waitFor();
  assert.equal((await documents.scan({ TableName: 'Code' })).Count, 2);
  await page.close();
});

test('a bulk put tells what it replaces, and creates a backup only if that is chosen', async (t) => {
  const line = (name, price) => JSON.stringify({ Item: { name: { S: name }, price: { N: price } } });
  const { from, documents } = await fruits(t, { 'a.json': `${line('fig', '9')}\n${line('apple', '4')}\n` });
  const page = await open('/buckets?do=put&table=Fruit&folder=in/', { from });
  await sample(page).getByRole('listitem').filter({ hasText: 'fig' }).getByText('replaces').waitFor();
  await sample(page).getByRole('listitem').filter({ hasText: 'apple' }).getByText('new').waitFor();
  await press(page, 'Bulk put into Fruit');
  await job(page, 'Bulk put into Fruit').filter({ hasText: 'Completed' }).filter({ hasText: '2 items processed' }).waitFor();
  const { Items } = await documents.scan({ TableName: 'Fruit' });
  assert.deepEqual(Object.fromEntries(Items.map(({ name, price }) => [name, price])), { fig: 9, apple: 4, plum: 2, pear: 1 });
  await page.getByLabel('Create a backup first').check();
  await press(page, 'Bulk put into Fruit');
  await job(page, 'Bulk put into Fruit').nth(1).waitFor();
  const { BackupSummaries } = await documents.send(new ListBackupsCommand({ TableName: 'Fruit' }));
  assert.deepEqual(
    BackupSummaries.map(({ BackupName }) => BackupName),
    ['before-bulk-put'],
  );
  await page.close();
});

test('a job says what it has skipped after a malformed line', async (t) => {
  const line = (name) => JSON.stringify({ Item: { name: { S: name } } });
  const { from, documents } = await fruits(t, {
    'cut.json': `${line('a')}\n{"Item": nonsense}\n${line('b')}\n${line('c')}\n`,
    'whole.json': `${line('d')}\n${line('')}\n${line('e')}\n`,
  });
  const page = await open('/buckets?do=put&table=Fruit&folder=in/cut', { from });
  t.after(() => page.close());
  await press(page, 'Bulk put into Fruit');
  await job(page, 'from archive/in/cut').getByText('Everything after item 2 of in/cut.json was skipped.').waitFor();
  assert.equal((await documents.scan({ TableName: 'Fruit' })).Count, 4);
  await page.getByRole('combobox', { name: 'Prefix' }).fill('in/whole');
  await sample(page).getByText('in/whole.json').waitFor();
  await press(page, 'Bulk put into Fruit');
  await job(page, 'from archive/in/whole').getByText('Some items failed. The bucket lists').waitFor();
  assert.equal((await documents.scan({ TableName: 'Fruit' })).Count, 6);

  await page.goto(`${from.endpoint}/#/buckets?do=import&folder=in/`);
  await sample(page).getByText('in/cut.json').waitFor();
  await page.getByRole('combobox', { name: 'Partition key', exact: true }).fill('name');
  await page.getByRole('textbox', { name: 'New table name' }).fill('Cut');
  await page.keyboard.press('Enter');
  await job(page, 'new table Cut').getByText('the rest of the object in/cut.json was skipped.').waitFor();
  await shot(page, 'buckets-skipped');
});

test('a region without buckets says how to get one', async () => {
  for (const [kind, text] of [
    ['endpoint', 'Start the server with a bucket directory:'],
    ['browser', 'This page is not available'],
  ]) {
    const page = await open('/buckets', { kind });
    await page.getByText(text).waitFor();
    if (kind === 'endpoint') await page.getByText('npx snowglobe serve --buckets buckets').waitFor();
    assert.equal(await page.getByRole('button', { name: /^Export/ }).count(), 0);
    await shot(page, `no-buckets-${kind}`);
    await page.close();
  }
});
