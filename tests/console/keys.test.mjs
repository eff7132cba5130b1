// The keys and indexes of a table, and what else is set for it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand, DescribeTableCommand, ListTagsOfResourceCommand } from '@aws-sdk/client-dynamodb';
import { documents, documentsOf, open, serve, shot } from './support/console.mjs';
import { asks, first, hold } from './support/late.mjs';

const describe = async (TableName) => (await documents.send(new DescribeTableCommand({ TableName }))).Table;
const line = (page, name) =>
  page.getByRole('table', { name: 'Table and indexes' }).getByRole('row', { name: new RegExp(`^${name} `) });
const button = (page, name) => page.getByRole('button', { name, exact: true });

const create = (TableName, more = {}) =>
  documents.send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      ...more,
    }),
  );

test('a question is answered with Query or Scan, and the index that it lacks is one press away', async () => {
  const page = await open('/table/Movie/keys');
  await line(page, 'ByGenre').waitFor();
  const facts = async (name) => (await line(page, name).getByRole('cell').allInnerTexts()).slice(0, 5);
  assert.deepEqual(await facts('Movie'), ['Table', 'year (Number)', 'title (String)', '–', '3,201']);
  assert.deepEqual(await facts('ByGenre'), ['GSI', 'genre (String)', 'imdbRating (Number)', 'ALL', '2,746']);
  await page.getByRole('option', { name: 'distributor' }).first().waitFor({ state: 'attached' });
  await page.getByRole('combobox', { name: 'Find items by' }).selectOption('genre');
  await page.getByRole('combobox', { name: 'Sorted by' }).selectOption('imdbRating');
  await page.getByText('ByGenre supports this access pattern.').waitFor();
  await page.getByRole('combobox', { name: 'Find items by' }).selectOption('distributor');
  await page.getByText('all 3,201 items would be read').waitFor();
  assert.equal(await page.getByLabel('Index name').inputValue(), 'ByDistributorImdbRating');
  await shot(page, 'keys');
  await button(page, 'Create index').click();
  await line(page, 'ByDistributorImdbRating').getByRole('link', { name: 'Items' }).waitFor();
  await page.getByText('ByDistributorImdbRating supports this access pattern.').waitFor();
  const index = (await describe('Movie')).GlobalSecondaryIndexes.find((one) => one.IndexName === 'ByDistributorImdbRating');
  assert.equal(index.ItemCount > 0, true);

  await button(page, 'Delete the index ByDistributorImdbRating').click();
  await button(page, 'Delete index').click();
  await line(page, 'ByDistributorImdbRating').waitFor({ state: 'detached' });
  await page.getByTestId('notice').getByRole('button', { name: 'Undo' }).click();
  await line(page, 'ByDistributorImdbRating').getByRole('link', { name: 'Items' }).waitFor();
  await button(page, 'Delete the index ByDistributorImdbRating').click();
  await button(page, 'Delete index').click();
  await line(page, 'ByDistributorImdbRating').waitFor({ state: 'detached' });
  await page.close();
});

test('the ARN names the region that the server was started with', async (t) => {
  const own = await serve(t, '--memory', '--region', 'eu-west-1');
  await documentsOf(own).send(
    new CreateTableCommand({
      TableName: 'Order',
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    }),
  );
  const page = await open('/table/Order/settings', { from: own });
  await page.getByText('arn:aws:dynamodb:eu-west-1:000000000000:table/Order').waitFor();
  await page.close();
});

test('why an index is rejected stands beside it', async () => {
  const page = await open('/table/Movie/keys');
  const alerts = page.getByRole('alert');
  await button(page, 'Create index').click();
  await alerts.filter({ hasText: 'Enter 3 to 255 characters' }).waitFor();
  await alerts.filter({ hasText: 'Enter the name of an attribute' }).waitFor();
  // The first invalid field has the focus.
  await page.keyboard.type('Mistyped');
  await page.getByLabel('Index partition key', { exact: true }).fill('year');
  await page.getByLabel('Index partition key: type').selectOption('B');
  await button(page, 'Create index').click();
  await alerts.filter({ hasText: 'ValidationException' }).waitFor();
  assert.equal(await alerts.count(), 1);
  // Two empty names are not one attribute.
  await page.getByLabel('Index partition key', { exact: true }).clear();
  await page.getByLabel('Index sort key', { exact: true }).fill('unknown');
  assert.equal(await page.getByLabel('Index sort key: type').inputValue(), 'S');
  await page.close();
});

test('a vector index is offered with what the items have', async () => {
  await create('Vectors');
  await documents.put({ TableName: 'Vectors', Item: { id: 'a', place: [1, 2, 3] } });
  let release;
  const released = new Promise((resolve) => {
    release = resolve;
  });
  const page = await open('/table/Vectors/keys', {
    preparation: (one) => one.route('**/_snowglobe/live?*', (route) => released.then(() => route.continue())),
  });
  await page.getByRole('radio', { name: 'Vector index' }).click();
  // The items may be read later than somebody wants an index.
  release();
  await page.getByRole('columnheader', { name: 'place' }).waitFor();
  assert.equal(await page.getByLabel('Dimensions').inputValue(), '3');
  await button(page, 'Create index').click();
  await line(page, 'place-index').getByRole('link', { name: 'Items' }).waitFor();
  await line(page, 'place-index').getByText('Vector index on place (3 dimensions, COSINE)').waitFor();
  await page.close();
});

test('capacity, tags and protection are set, and a table is deleted by its name only', async () => {
  await create('Doomed');
  await documents.put({ TableName: 'Doomed', Item: { id: 'a' } });
  const page = await open('/table/Doomed/settings');
  await page.getByRole('radio', { name: 'Provisioned' }).click();
  await page.getByLabel('Read capacity (RCU)').fill('7');
  await button(page, 'Save capacity').click();
  await page.getByTestId('notice').filter({ hasText: 'Updated the capacity of Doomed: provisioned' }).waitFor();
  const table = await describe('Doomed');
  assert.equal(table.ProvisionedThroughput.ReadCapacityUnits, 7);

  await page.getByLabel('Key', { exact: true }).fill('team');
  await page.getByLabel('Value', { exact: true }).fill('films');
  // Who types the next tag before the answer is there keeps it.
  const late = await hold(page, asks('TagResource'));
  await page.getByLabel('Value', { exact: true }).press('Enter');
  await late.asked;
  await page.getByLabel('Key', { exact: true }).fill('next');
  late.release();
  await page.getByText('team: films').waitFor();
  assert.equal(await page.getByLabel('Key', { exact: true }).inputValue(), 'next');
  const tags = () => documents.send(new ListTagsOfResourceCommand({ ResourceArn: table.TableArn }));
  assert.deepEqual((await tags()).Tags, [{ Key: 'team', Value: 'films' }]);
  await button(page, 'Remove the tag team').click();
  await page.getByText('No tags').waitFor();

  const protection = page.getByRole('checkbox', { name: 'Deletion protection' });
  await protection.click();
  await page.getByRole('button', { name: 'Delete table…', disabled: true }).waitFor();
  await protection.click();
  await page.getByRole('button', { name: 'Delete table…', disabled: false }).click();
  const dialog = page.getByRole('dialog', { name: 'Delete Doomed?' });
  await dialog.getByText('This cannot be undone.').waitFor();
  await shot(page, 'delete-table');
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Delete table…' }).click();
  await dialog.getByRole('textbox').fill('doomed');
  await page.keyboard.press('Enter');
  await dialog.getByRole('alert').filter({ hasText: 'The name does not match Doomed.' }).waitFor();
  await dialog.getByRole('textbox').fill('Doomed');
  await page.keyboard.press('Enter');
  await page.getByTestId('notice').filter({ hasText: 'Deleted Doomed and its 1 item' }).waitFor();
  await assert.rejects(describe('Doomed'), { name: 'ResourceNotFoundException' });
  assert.equal(await page.getByRole('link', { name: 'Doomed' }).count(), 0);
  await page.close();
});

test('on a phone the keys are read without scrolling sideways', async () => {
  const page = await open('/table/Movie/keys');
  await page.setViewportSize({ width: 390, height: 844 });
  const map = page.getByRole('region', { name: 'Key schema and projections' });
  await map.getByRole('rowheader', { name: 'ByReleaseDate' }).waitFor();
  for (const one of [map, page.locator('.cards')]) assert.ok(await one.evaluate((box) => box.scrollWidth <= box.clientWidth));
  await page.close();
});

test('an answer that was asked for earlier and comes later changes nothing', async () => {
  await create('Overtaken');
  const ofTable = (request) => request.postData()?.includes('Overtaken');
  let tags;
  const page = await open('/table/Overtaken/settings', {
    preparation: async (one) => {
      tags = await hold(one, first(asks('ListTagsOfResource')));
    },
  });
  await tags.asked;
  await page.getByLabel('Key', { exact: true }).fill('team');
  await page.getByLabel('Value', { exact: true }).fill('films');
  await page.keyboard.press('Enter');
  await page.getByText('team: films').waitFor();
  const answered = page.waitForResponse((response) => asks('ListTagsOfResource')(response.request()));
  tags.release();
  await answered;

  // Another table makes the page read all of them.
  const table = await hold(
    page,
    first((request) => asks('DescribeTable')(request) && ofTable(request)),
  );
  await create('Another');
  await table.asked;
  await page.getByRole('checkbox', { name: 'Deletion protection' }).click();
  const remove = (disabled) => page.getByRole('button', { name: 'Delete table…', disabled });
  await remove(true).waitFor();
  table.release();
  await page.getByRole('link', { name: 'Another 0' }).waitFor();
  assert.equal(await remove(true).count(), 1);
  assert.equal(await page.getByText('team: films').count(), 1);
  await page.close();
});
