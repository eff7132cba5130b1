// A repair from start to end, beside a running program: the table has exactly what the screen said, and none of the program's writes is lost.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { documentsOf, open, press, shot } from './support/console.mjs';
import { Drawer } from './support/drawer.mjs';
import { column, grid, rows } from './support/items.mjs';
import { REFUSED, restartableServer } from './support/outage.mjs';

const TableName = 'Customer';
/** As a spreadsheet saves it. Only the last postal code shows that the column has no numbers. */
const SPREADSHEET =
  '\ufeffid,city,zip\r\nann,Beverly Hills,90210\r\nbob,New York,10001\r\ncat,Chicago,60601\r\ndan,Boston,02134\r\n';
const [ann, bob, cat, dan] = [
  { id: 'ann', city: 'Beverly Hills', zip: '90210' },
  { id: 'bob', city: 'New York', zip: '10001' },
  { id: 'cat', city: 'Chicago', zip: '60601' },
  { id: 'dan', city: 'Boston', zip: '02134' },
];

/** Adds visits to an item until it is stopped. Each is a set member, so that it can be repeated after an outage. */
function startProgram(documents) {
  const visits = new Set();
  let isStopped = false;
  const visit = (id, number) =>
    documents.update({
      TableName,
      Key: { id },
      UpdateExpression: 'ADD visits :visit',
      ExpressionAttributeValues: { ':visit': new Set([number]) },
    });
  const running = (async () => {
    while (!isStopped) {
      const number = visits.size;
      await visit('web', number).then(
        () => visits.add(number),
        () => undefined,
      );
      await setTimeout(200);
    }
    await visit('web', visits.size);
    return visits.add(visits.size);
  })();
  const stop = () => {
    isStopped = true;
    return running;
  };
  return { visit, stop };
}

test('import, edit, delete and undo, with a program writing and the server stopped in between', async (t) => {
  const server = await restartableServer(t);
  const documents = documentsOf(server);
  await documents.send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    }),
  );
  const stored = async () =>
    (await documents.scan({ TableName, ConsistentRead: true })).Items.sort((one, other) => one.id.localeCompare(other.id));
  const page = await open(`/table/${TableName}/items?sort=id`, { from: server, expected: REFUSED });
  const drawer = new Drawer(page);
  /** The table and the grid both have these customers, and the program's item. */
  const assertCustomers = async (...customers) => {
    assert.deepEqual((await stored()).slice(0, -1), customers);
    await page.locator(`[role=grid][aria-rowcount="${customers.length + 2}"]`).waitFor();
    for (const { city } of customers) await rows(page).getByText(city, { exact: true }).waitFor();
    const zips = (await column(page, 'zip')).map((text) => /\d+/.exec(text)?.[0]);
    assert.deepEqual(
      zips.filter(Boolean),
      customers.map(({ zip }) => zip),
    );
  };
  const undo = async (notice) => {
    await grid(page).press('Control+z');
    await drawer.told(notice);
  };
  const program = startProgram(documents);
  try {
    await rows(page).getByText('web').waitFor();
    await press(page, 'Import');
    await page
      .getByLabel('File to import')
      .setInputFiles({ name: 'customers.csv', mimeType: 'text/csv', buffer: Buffer.from(SPREADSHEET) });
    await page.getByRole('dialog').getByText('02134').first().waitFor();
    await shot(page, 'repair-1-preview');
    await press(page, 'Import 4 items');
    await drawer.told('Imported 4 items into Customer');
    await assertCustomers(ann, bob, cat, dan);

    await rows(page).getByText('ann').click();
    await drawer.field('city').fill('Los Angeles');
    await drawer.save();
    await drawer.told('Saved ann: city');
    await drawer.press('Close');
    const moved = { ...ann, city: 'Los Angeles' };
    for (const id of ['bob', 'cat']) await rows(page).filter({ hasText: id }).getByRole('checkbox').check();
    await press(page, 'Delete');
    await drawer.told('Deleted 2 items: bob, cat');
    await assertCustomers(moved, dan);

    await server.stop();
    await undo(/^Could not undo: Deleted 2 items.*not responding.*Table Customer/);
    await shot(page, 'repair-2-stopped');
    await server.start();
    await undo(/^Undone: Deleted 2 items/);
    await assertCustomers(moved, bob, cat, dan);
    await undo(/^Undone: Saved ann/);
    await assertCustomers(ann, bob, cat, dan);

    await program.visit('dan', 1);
    const visited = { ...dan, visits: new Set([1]) };
    await undo(/^Could not undo: Imported 4 items.*changed since: dan\. Nothing was undone/);
    await assertCustomers(ann, bob, cat, visited);
    await shot(page, 'repair-3-conflict');
    await press(page, 'Undo the other 3 items');
    await drawer.told('Undone for 3 of 4 items');
    await assertCustomers(visited);
    await shot(page, 'repair-4-end');

    const visits = await program.stop();
    assert.deepEqual(await stored(), [visited, { id: 'web', visits }]);
  } finally {
    await program.stop().catch(() => undefined);
    await page.close();
  }
});
