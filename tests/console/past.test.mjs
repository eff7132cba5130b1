// A table beside its past: what has changed since a moment, and single items that come back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CreateTableCommand,
  DescribeContinuousBackupsCommand,
  GetItemCommand,
  PutItemCommand,
  UpdateContinuousBackupsCommand,
} from '@aws-sdk/client-dynamodb';
import { documents, open, press, shot } from './support/console.mjs';
import { ask, said } from './support/items.mjs';
import { source } from './support/source.mjs';

const button = (page, name) => page.getByRole('button', { name, exact: true });
const told = (page, text) => page.getByTestId('notice').filter({ hasText: text }).waitFor();
const found = (page, name) => page.getByTestId('found').filter({ hasText: name });
const choice = (page, name) => page.getByRole('radio', { name, exact: true }).waitFor();

const recoveryOf = async (TableName) =>
  (await documents.send(new DescribeContinuousBackupsCommand({ TableName }))).ContinuousBackupsDescription
    .PointInTimeRecoveryDescription;

/** A table that remembers its past from the returned second on, with these items. What is written next belongs to a later second. */
async function remembered(TableName, items) {
  const AttributeDefinitions = [{ AttributeName: 'id', AttributeType: 'S' }];
  const KeySchema = [{ AttributeName: 'id', KeyType: 'HASH' }];
  const request = { TableName, BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions, KeySchema };
  await documents.send(new CreateTableCommand(request));
  for (let first = 0; first < items.length; first += 25) {
    const requests = items.slice(first, first + 25).map((Item) => ({ PutRequest: { Item } }));
    await documents.batchWrite({ RequestItems: { [TableName]: requests } });
  }
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  await documents.send(new UpdateContinuousBackupsCommand({ TableName, PointInTimeRecoverySpecification }));
  const { EarliestRestorableDateTime } = await recoveryOf(TableName);
  const second = EarliestRestorableDateTime.getTime() / 1_000;
  while (Date.now() < (second + 1) * 1_000) await new Promise((resolve) => setTimeout(resolve, 50));
  return second;
}

test('what has changed since a moment is shown exactly, and single items come back', async () => {
  const TableName = 'Past';
  const second = await remembered(TableName, [
    { id: 'gone', price: 2.5, note: 'x' },
    { id: 'same', price: 1 },
  ]);
  const number = (N) => new PutItemCommand({ TableName, Item: { id: { S: 'changed' }, price: { N }, kept: { S: 'k' } } });
  await documents.send(number('12345678901234567890123456789012345679'));
  await documents.delete({ TableName, Key: { id: 'gone' } });

  const page = await open(`/table/${TableName}/backups?since=${second}`);
  await found(page, 'gone').getByText('2.5').waitFor();
  await found(page, 'changed').getByText('12345678901234567890123456789012345679').waitFor();
  for (const name of ['All 2', 'Deleted 1', 'New 1', 'Modified 0']) await choice(page, name);

  await press(page, 'Restore: gone');
  await told(page, 'Restored gone');
  await choice(page, 'Deleted 0');
  const gone = async () => (await documents.get({ TableName, Key: { id: 'gone' }, ConsistentRead: true })).Item;
  assert.deepEqual(await gone(), { id: 'gone', price: 2.5, note: 'x' });
  assert.ok(await button(page, 'Restored: gone').evaluate((element) => element === document.activeElement));
  await page.keyboard.press('Control+z');
  await choice(page, 'Deleted 1');
  assert.equal(await gone(), undefined);

  // Somebody else writes an item that the page has compared.
  await documents.put({ TableName, Item: { id: 'changed', price: 9 } });
  await press(page, 'Delete: changed');
  await told(page, 'changed was modified after the comparison. Nothing was written');
  await found(page, 'changed').getByText('9', { exact: true }).waitFor();
  await press(page, 'Delete: changed');
  await told(page, 'Deleted changed');
  await page.keyboard.press('Control+z');
  await choice(page, 'New 1');
  const { Item } = await documents.send(new GetItemCommand({ TableName, Key: { id: { S: 'changed' } } }));
  assert.deepEqual(Item, { id: { S: 'changed' }, price: { N: '9' } });
  await page.close();
});

test('a change of type, and one at the end of a long string, is visible', async () => {
  const [TableName, long] = ['Subtle', 'x'.repeat(500)];
  const second = await remembered(TableName, [{ id: 'subtle', count: 5, text: `${long} before` }]);
  await documents.put({ TableName, Item: { id: 'subtle', count: '5', text: `${long} after` } });
  const page = await open(`/table/${TableName}/backups?since=${second}`);
  await found(page, '5 (Number) → "5" (String)')
    .filter({ hasText: /x before → …x+ after/ })
    .waitFor();
  await page.close();
});

test('many differences have pages, and the counts are those of the whole table', async () => {
  const TableName = 'Long';
  const second = await remembered(
    TableName,
    Array.from({ length: 1_200 }, (_, n) => ({ id: `item ${n}`, n })),
  );
  await Promise.all(Array.from({ length: 120 }, (_, n) => documents.put({ TableName, Item: { id: `item ${n * 10}`, n: -1 } })));
  const page = await open(`/table/${TableName}/backups?since=${second}`);
  await page.getByText('Compared all 1,200 items').waitFor();
  for (const name of ['All 120', 'Deleted 0', 'New 0', 'Modified 120']) await choice(page, name);
  await page.getByText('1 to 50 of 120').waitFor();
  assert.equal(await page.getByTestId('found').count(), 50);
  await press(page, 'Next');
  await press(page, 'Next');
  await page.getByText('101 to 120 of 120').waitFor();
  assert.equal(await page.getByTestId('found').count(), 20);
  await page.close();
});

test('a table in the browser is compared with a minute that arrow keys have chosen', async () => {
  const page = await open('/create?name=Fruit', { kind: 'browser', preparation: (page) => page.clock.install() });
  const write = async (statement) => {
    await page.getByRole('link', { name: 'Items', exact: true }).click();
    await ask(page, statement);
    await said(page, /Done/);
  };
  await press(page, 'Create table');
  await page.waitForURL(/#\/table\/Fruit\/items/);
  await write(`INSERT INTO "Fruit" VALUE {'id': 'fig', 'price': 3, 'origin': {'land': 'Turkey', 'farm': 'Aydın'}}`);
  await write(`INSERT INTO "Fruit" VALUE {'id': 'plum', 'price': 2}`);
  await page.getByRole('link', { name: 'Backups' }).click();
  await press(page, 'Turn on');
  await page.getByText('the only restore point is the time when PITR was turned on').waitFor();
  await page.clock.fastForward('10:00');
  await write(`UPDATE "Fruit" SET price = 5 SET origin.land = 'Greece' WHERE id = 'fig'`);
  await write(`DELETE FROM "Fruit" WHERE id = 'plum'`);
  await page.clock.fastForward('01:00');

  await page.getByRole('link', { name: 'Backups' }).click();
  await press(page, 'Compare with the current table');
  await page.clock.fastForward(1_000);
  await found(page, 'fig').getByText('origin.land').waitFor();
  // The moment stays, though the last one that can be restored follows the time.
  const since = () => page.evaluate(() => new URLSearchParams(location.hash.split('?')[1]).get('since'));
  const moment = await since();
  await page.clock.runFor(30_000);
  await found(page, 'fig').getByText('origin.land').waitFor();
  assert.equal(await since(), moment);
  await shot(page, 'past');
  await press(page, 'Restore: fig');
  await told(page, 'Restored fig');
  await choice(page, 'Modified 0');

  // The last minutes cannot be restored, but can be looked at.
  await page.getByRole('slider', { name: 'Restore time' }).press('End');
  await page.clock.fastForward(1_000);
  await page.getByText('The table can be restored to this time after').waitFor();
  assert.ok(await page.getByRole('button', { name: 'Restore to Fruit-restored' }).isDisabled());
  await page.close();
});

test('items that meet late are no differences', async () => {
  const { Pairing } = await source('views/table/backups/pairing.ts');
  const table = { KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }] };
  const items = (...ids) => ids.map((id) => ({ id: { S: id }, n: { N: '1' } }));
  const pairing = new Pairing(table);
  const names = () => pairing.found.map(({ key, was, is }) => `${key.id.S}${was ? '-' : ''}${is ? '+' : ''}`);
  pairing.add('was', items('a', 'b', 'c'), false);
  pairing.add('is', items('a', 'new', 'c', 'd'), false);
  pairing.settle();
  assert.deepEqual(names(), ['b-', 'new+']);
  // `d` may still come, and `b` comes although nobody has expected it any more.
  pairing.add('was', items('d', 'e'), true);
  pairing.add('is', items('b'), true);
  pairing.settle();
  assert.deepEqual(names(), ['new+', 'e-']);
  assert.deepEqual(pairing.next(), []);
});

test('a large table is compared in pieces, and only what differs is kept', async () => {
  const { Comparing } = await source('views/table/backups/comparing.ts');
  const table = { TableName: 'Large', KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }] };
  const COUNT = 130_000;
  const scan =
    (changed) =>
    async (_, { Limit, ExclusiveStartKey }) => {
      const first = ExclusiveStartKey === undefined ? 0 : Number(ExclusiveStartKey.id.S) + 1;
      const end = Math.min(COUNT, first + Limit);
      const Items = Array.from({ length: end - first }, (_, n) => {
        const id = first + n;
        return { id: { S: String(id) }, n: { N: id % 10_000 === 0 ? changed : '0' } };
      });
      return { Items, ...(end < COUNT && { LastEvaluatedKey: { id: Items.at(-1).id } }) };
    };
  const [now, past] = [scan('1'), scan('2')];
  const comparing = new Comparing(table, 5, {
    features: { unmeteredReads: true },
    scanUnmetered: async (input) => (await now('Scan', input)).Items,
    callThen: (_, ...request) => past(...request),
  });
  const reports = [];
  const report = ({ state, read, found }) => reports.push([state, read, found.length]);
  await comparing.go(report);
  assert.deepEqual(reports.at(-1), ['paused', 100_000, 10]);
  await comparing.go(report);
  assert.deepEqual(reports.at(-1), ['done', COUNT, 13]);
  assert.equal(reports[0][0], 'reading');
});
