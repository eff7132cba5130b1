// What the region has measured, against both kinds of region.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { documents, documentsOf, open, serve, shot } from './support/console.mjs';
import { simpleTable } from './support/items.mjs';
import { source } from './support/source.mjs';

const plot = (page, title) => page.locator('figure').filter({ has: page.getByRole('heading', { name: title, exact: true }) });
const choose = (page, name) => page.getByRole('combobox', { name: 'Table, index or partition' }).selectOption({ label: name });

test('plots, heat and hottest keys tell of what was asked', async () => {
  const page = await open('/metrics?scope=Movie&minutes=15');
  // The sample was written a moment ago, and perhaps in the minute before.
  await plot(page, 'Write capacity').getByText('consumed').waitFor();
  await plot(page, 'Key heat map').getByText('1 partition').waitFor();
  await page.getByRole('button', { name: 'Turn on Contributor Insights' }).focus();
  await page.keyboard.press('Enter');
  await page.getByText('Contributor Insights is on.').waitFor();
  for (let time = 0; time < 3; time += 1) await documents.get({ TableName: 'Movie', Key: { year: 1994, title: 'Speed' } });
  await page.locator('.hottest li').filter({ hasText: '1994' }).getByText('100 %').waitFor();
  // The numbers are those of this minute, and another one may begin at any time.
  const isCounted = () => Number(document.querySelector('.numbers b').textContent) > 0;
  while (!(await page.evaluate(isCounted))) {
    await documents.get({ TableName: 'Movie', Key: { year: 1994, title: 'Speed' } });
    await page.waitForTimeout(200);
  }
  await page.getByText(/^Capacity is not enforced.*--throttling/).waitFor();
  await shot(page, 'metrics');
  await page.close();
});

test("a table's throttle events include the writes that its GSI throttles", async (t) => {
  const from = await serve(t, '--memory', '--throttling');
  const client = documentsOf(from);
  const table = simpleTable('Order');
  const units = (WriteCapacityUnits) => ({ ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits } });
  const index = { IndexName: 'Copy', KeySchema: table.KeySchema, Projection: { ProjectionType: 'ALL' }, ...units(1) };
  await client.send(
    new CreateTableCommand({ ...table, BillingMode: 'PROVISIONED', ...units(1_000), GlobalSecondaryIndexes: [index] }),
  );
  const page = await open('/metrics?scope=Order&minutes=15', { from });
  t.after(() => page.close());
  const numbers = plot(page, 'Throttle events').locator('.numbers');
  await numbers.getByText('in indexes').waitFor();
  assert.equal(await page.getByText('Capacity is not enforced').count(), 0);
  // The numbers are those of this minute, and another one may begin at any time.
  for (let n = 0; !/^events ([1-9]\d*)in indexes \1\D/.test(await numbers.textContent()); n += 1) {
    const put = client.put({ TableName: 'Order', Item: { id: 'a', text: String(n).padEnd(100_000) } });
    await put.catch(({ name }) => assert.equal(name, 'ProvisionedThroughputExceededException'));
    await page.waitForTimeout(200);
  }
  await shot(page, 'metrics-throttled');
});

test('one unit is a unit, and the heat says what its colours mean', async () => {
  const { amount } = await source('data/words.ts');
  assert.deepEqual(
    [0, 0.5, 0.96, 1, 1.5, 3201].map((number) => amount(number, 'unit')),
    ['0 units', '0.5 units', '1 unit', '1 unit', '1.5 units', '3,201 units'],
  );
  const page = await open('/metrics?scope=Movie&minutes=15');
  await page.getByRole('list', { name: 'Legend' }).getByText('hot: more than 4 times the average').waitFor();
  await page.close();
});

test('the address has what is shown, and a minute is chosen by the keyboard', async () => {
  const page = await open('/metrics');
  await choose(page, 'ByGenre, index of Movie');
  await page.waitForURL(/scope=Movie%2FByGenre/);
  await plot(page, 'Request latency').getByText('of Movie').waitFor();
  await page.getByRole('radio', { name: '3 h' }).focus();
  await page.keyboard.press('ArrowLeft');
  await page.waitForURL(/minutes=\d+/);
  const minute = page.getByRole('slider', { name: 'Minute' });
  const before = Number(await minute.inputValue());
  await minute.focus();
  await page.keyboard.press('ArrowLeft');
  await page.getByText('Current minute').waitFor({ state: 'hidden' });
  assert.equal(Number(await minute.inputValue()), before - 1);
  await page.close();
});

test('a region in the browser has metrics, in the tab that owns it and in a second one', async () => {
  const page = await open('/region?story=stale', { kind: 'browser' });
  await page.getByRole('button', { name: 'Generate load' }).click();
  await page.getByRole('slider', { name: 'Writes per second' }).waitFor();
  await page.getByRole('link', { name: 'Metrics' }).first().click();
  await choose(page, 'Snowfall');
  const hasWrites = () => Number(document.querySelectorAll('.numbers b')[1]?.textContent.replace(',', '')) > 0;
  await page.waitForFunction(hasWrites);
  const second = await open('/metrics?scope=Snowfall', { kind: 'browser' });
  await second.waitForFunction(hasWrites);
  await plot(second, 'Key heat map').waitFor();
  await second.getByRole('button', { name: 'Turn on Contributor Insights' }).waitFor();
  await second.goto(second.url().replace(/#.*/, '#/table/Snowfall/capacity'));
  await second.getByRole('heading', { name: 'Simulation of the last' }).waitFor();
  await second.getByRole('link', { name: 'Keys and indexes' }).click();
  await second.getByRole('columnheader', { name: 'fell' }).waitFor();
  await second.close();
  await page.close();
});
