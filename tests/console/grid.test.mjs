// The grid of a table's items.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand, DeleteTableCommand, ListBackupsCommand } from '@aws-sdk/client-dynamodb';
import { scaled } from '../support/scale.mjs';
import { documents, filmOf, open, server, shot, withFewRows } from './support/console.mjs';
import { ask, column, found, grid, line, rows, said, setOption, simpleTable, withTable } from './support/items.mjs';
import { asks, holdEffects } from './support/late.mjs';
import { deferBatch } from './support/unprocessed.mjs';

const numbers = (from, to) => Array.from({ length: to - from }, (_, n) => from + n);

test('shows keys first, with their types, and reads on while one scrolls', async (t) => {
  const page = await open('/table/Movie/items');
  t.after(() => page.close());
  await said(page, /^Scan.*250 of 3,201 scanned/);
  const heads = await grid(page).getByRole('columnheader').allInnerTexts();
  assert.match(heads[1], /^year\s*N$/);
  assert.match(heads[2], /^title\s*S$/);
  await grid(page).press('End');
  await said(page, /750 of 3,201 scanned/);
  await shot(page, 'items');
});

test('a query says that more items may follow, and loads them all on request', async (t) => {
  const items = numbers(0, 300).map((n) => ({ id: 'one', n, even: n % 2 === 0 }));
  const page = await withTable(t, 'Partial', items, {
    keys: [{ AttributeName: 'n', KeyType: 'RANGE' }],
    attributes: [{ AttributeName: 'n', AttributeType: 'N' }],
    query: `?${new URLSearchParams({ q: 'id = one even = true' })}`,
    options: { preparation: withFewRows },
  });
  await said(page, /125 returned, 250 scanned so far.*More items may follow/);
  await page.getByRole('checkbox', { name: 'Select the loaded items' }).check();
  await page.getByText('Only the 125 loaded items selected').waitFor();
  await shot(page, 'items-partial');
  await page.getByRole('button', { name: 'Load all' }).click();
  await said(page, /150 items returned, 300 scanned[\d. ]+RCU$/);
  await page.getByRole('checkbox', { name: 'Select all', checked: false }).check();
  await page.getByText('150 items selected').waitFor();
});

test('a table that is created again has its own columns, also after as many writes', async (t) => {
  const TableName = 'Again';
  const page = await withTable(t, TableName, [{ id: 'a', before: 1 }]);
  await page.getByRole('columnheader', { name: /^before/ }).waitFor();
  await documents.send(new DeleteTableCommand({ TableName }));
  await documents.send(new CreateTableCommand(simpleTable(TableName)));
  await documents.put({ TableName, Item: { id: 'a', after: 1 } });
  await page.getByRole('columnheader', { name: /^after/ }).waitFor();
  await page.getByRole('columnheader', { name: /^before/ }).waitFor({ state: 'detached' });
});

test('C12: of thousands of items only the rows in sight exist', async (t) => {
  const count = scaled(2_000, 10_000);
  const items = numbers(0, count).map((n) => ({ id: 'one', n, text: `Item ${n}`, half: n / 2 }));
  const page = await withTable(t, 'Many', items, {
    keys: [{ AttributeName: 'n', KeyType: 'RANGE' }],
    attributes: [{ AttributeName: 'n', AttributeType: 'N' }],
    query: '?sort=half',
  });
  await said(page, new RegExp(`${count.toLocaleString('en')} items`));
  assert.equal(await found(page), count);
  for (const [key, text] of [
    ['End', `Item ${count - 1}`],
    ['Home', 'Item 0'],
  ]) {
    await grid(page).press(key);
    await rows(page).getByText(text, { exact: true }).waitFor();
    assert.ok((await rows(page).count()) < 80);
  }
  // What is above a row does not depend on the rows that are there.
  await grid(page).evaluate((element, index) => element.scrollTo(0, 26 * index), count / 2);
  const row = rows(page).filter({ hasText: `Item ${count / 2}` });
  await row.waitFor();
  assert.equal((await row.boundingBox()).height, 26);
});

test('C13: on a phone the items are in sight', async (t) => {
  const page = await open('/table/Movie/items');
  t.after(() => page.close());
  await page.setViewportSize({ width: 390, height: 844 });
  await rows(page).first().waitFor();
  await grid(page).evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
  const { y } = await rows(page).first().boundingBox();
  assert.ok(y < 260, `the first row is at ${y} px`);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'nothing is cut off at the side');
  await shot(page, 'items-phone');
  await page.getByLabel('Table or index').selectOption('ByGenre');
  await said(page, /^Scan.*ByGenre/);
});

test('C14: the keyboard goes from the line to the tools and the rows, and each row has a name of its own', async (t) => {
  const page = await open(`/table/Movie/items?${new URLSearchParams({ q: 'year = 1984' })}`);
  t.after(() => page.close());
  await said(page, /[1-9]\d* items/);
  await line(page).focus();
  const reached = [];
  for (let n = 0; n < 9 && !reached.includes('grid'); n += 1) {
    await page.keyboard.press('Tab');
    reached.push(await page.evaluate(() => document.activeElement.role ?? document.activeElement.innerText.split('\n')[0]));
  }
  assert.deepEqual(reached, ['', 'Code', 'Columns', 'Import', 'Export', 'More', 'Create item', 'grid']);
  const names = await rows(page)
    .getByRole('checkbox')
    .evaluateAll((all) => all.map((box) => box.ariaLabel));
  assert.ok(names.length > 10 && new Set(names).size === names.length, names.join());
  assert.ok(names.includes('Select 1984 Amadeus'));
  // The cell that the arrows are on is what a screen reader tells.
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('ArrowRight');
  const [, second] = await column(page, 'title');
  assert.equal(
    await grid(page).evaluate((e) => document.getElementById(e.getAttribute('aria-activedescendant')).innerText),
    second,
  );
});

test('C15: characters that turn or hide a value are shown as codes', async (t) => {
  const odd = { id: ' ', turned: '\u202Eevil.exe', empty: '', set: new Set(['b', 'a']), nothing: null, '\u202Ename': 1 };
  const page = await withTable(t, 'Odd', [odd]);
  await rows(page).first().waitFor();
  assert.deepEqual(await column(page, 'id'), ['" "']);
  assert.deepEqual(await column(page, 'turned'), ['\\u202Eevil.exe']);
  assert.deepEqual(await column(page, 'empty'), ['""']);
  assert.deepEqual(await column(page, 'set'), ['{a, b}']);
  assert.deepEqual(await column(page, 'nothing'), ['null']);
  assert.deepEqual(await column(page, '\\u202Ename'), ['1']);
});

test('rows are chosen with Space, Shift and the arrows, and deleted together', async (t) => {
  const page = await withTable(
    t,
    'Chosen',
    numbers(0, 9).map((n) => ({ id: `item ${n}`, n })),
    { query: '?sort=n' },
  );
  await said(page, /9 items/);
  const chosen = () => rows(page).and(page.locator('[aria-selected=true]')).count();
  await grid(page).press('ArrowDown');
  await page.keyboard.press('Space');
  await page.keyboard.press('Shift+ArrowDown');
  await page.keyboard.press('Shift+ArrowDown');
  assert.equal(await chosen(), 3);
  await page.getByText('3 items selected').waitFor();
  await page.keyboard.press('Delete');
  await said(page, /9 items|6 items/);
  await page.waitForFunction(() => document.querySelector('[role=grid]').getAttribute('aria-rowcount') === '7');
  assert.deepEqual(await column(page, 'n'), ['0', '4', '5', '6', '7', '8']);
  assert.equal((await documents.scan({ TableName: 'Chosen' })).Count, 6);
  await page.getByRole('button', { name: /^Undo/ }).click();
  await page.waitForFunction(() => document.querySelector('[role=grid]').getAttribute('aria-rowcount') === '10');
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await page.getByText('9 items selected').waitFor();
  await page.getByRole('button', { name: 'Clear' }).click();
  assert.equal(await chosen(), 0);
});

test('a column sorts all items that were asked for, exactly, those without it last', async (t) => {
  const long = '1234567890123456789012345678901234567';
  const values = [5, 10, -3, 0.5, undefined];
  const page = await withTable(
    t,
    'Sorted',
    values.map((n, at) => ({ id: String(at), n })),
  );
  for (const digit of [2, 1]) {
    const Statement = `INSERT INTO "Sorted" VALUE {'id': 'long${digit}', 'n': ${long}${digit}}`;
    await documents.executeStatement({ Statement });
  }
  const head = page.getByRole('columnheader', { name: /^n N/ });
  const sorted = ['-3', '0.5', '5', '10', `${long}1`, `${long}2`, ''];
  await head.getByRole('button').click();
  await page.locator('[aria-sort=ascending]').waitFor();
  await said(page, /7 items/);
  assert.deepEqual(await column(page, 'n'), sorted);
  await head.getByRole('button').click();
  await page.locator('[aria-sort=descending]').waitFor();
  assert.deepEqual(await column(page, 'n'), [...sorted.slice(0, -1).reverse(), '']);
  assert.match(page.url(), /sort=-n/);
});

test('columns can be left out and taken back', async (t) => {
  const page = await withTable(t, 'Wide', [
    { id: 'a', ...Object.fromEntries(numbers(10, 60).map((n) => [`attribute${n}`, n])) },
  ]);
  const heads = () => grid(page).getByRole('columnheader').count();
  await page.getByRole('button', { name: 'Columns 40/50' }).click();
  const dialog = page.getByRole('dialog', { name: 'Columns' });
  await dialog.getByRole('checkbox', { name: 'attribute10' }).uncheck();
  assert.equal(await heads(), 2 + 39);
  await dialog.getByRole('button', { name: 'All' }).click();
  assert.equal(await heads(), 2 + 50);
  await dialog.getByRole('button', { name: 'Keys only' }).click();
  assert.equal(await heads(), 2);
});

test('an item opens with Enter, the arrows go on to the next, and what is saved is seen in its row', async (t) => {
  const page = await open(`/table/Movie/items?${new URLSearchParams({ q: 'year = 1984' })}`);
  t.after(() => page.close());
  await said(page, /[1-9]\d* items/);
  const [first, second] = await column(page, 'title');
  const drawer = page.getByTestId('drawer');
  await grid(page).press('Enter');
  await drawer.getByRole('heading', { name: `1984 · ${first}` }).waitFor();
  await page.keyboard.press('ArrowDown');
  await drawer.getByRole('heading', { name: `1984 · ${second}` }).waitFor();
  const before = (await filmOf(1984, second)).imdbVotes;
  await drawer.getByLabel('imdbVotes', { exact: true }).fill('77');
  await page.keyboard.press('Control+s');
  await rows(page).filter({ hasText: second }).getByText('77', { exact: true }).waitFor();
  await documents.update({
    TableName: 'Movie',
    Key: { year: 1984, title: second },
    UpdateExpression: 'SET imdbVotes = :v',
    ExpressionAttributeValues: { ':v': before },
  });
  await ask(page, 'year = 1984');
});

test('keys that are pressed as soon as there are rows lead where they should', async (t) => {
  let release;
  const options = {
    preparation: async (page) => {
      release = await holdEffects(page);
    },
  };
  const items = numbers(0, 9).map((n) => ({ id: `item ${n}`, n }));
  const page = await withTable(t, 'Early', items, { query: '?sort=n', options });
  await said(page, /9 items/);
  const current = () =>
    grid(page).evaluate(
      (e) => document.getElementById(e.getAttribute('aria-activedescendant')).closest('[role=row]').innerText,
    );
  await grid(page).press('End');
  assert.match(await current(), /item 8/);
  // A new item: its first field has the focus at once, and not a moment later.
  await page.keyboard.press('n');
  const drawer = page.getByTestId('drawer');
  await drawer.getByLabel('id', { exact: true }).and(page.locator(':focus')).waitFor();
  await line(page).focus();
  await release();
  assert.match(await current(), /item 8/);
  assert.ok(await line(page).evaluate((field) => field === document.activeElement));
});

test('Delete deletes what is chosen or what one is at, and nothing where these differ', async (t) => {
  const page = await withTable(
    t,
    'Keyed',
    [1, 2, 3, 4].map((n) => ({ id: `K${n}`, n })),
    { query: '?sort=n' },
  );
  const ids = async () => (await documents.scan({ TableName: 'Keyed', ConsistentRead: true })).Items.map(({ id }) => id).sort();
  const told = (text) => page.getByTestId('notice').filter({ hasText: text }).waitFor();
  await page.getByLabel('Select K1').click();
  await page.keyboard.press('Delete');
  await told('Deleted K1');
  await page.keyboard.press('Control+z');
  await told('Undone: Deleted K1');
  await rows(page).filter({ hasText: 'K1' }).waitFor();
  assert.equal(await page.locator('[role=grid] :checked').count(), 0, 'what came back is not chosen');
  await rows(page).getByText('K3', { exact: true }).click();
  await page.getByTestId('drawer').locator('footer').waitFor();
  await page.keyboard.press('Escape');
  await page.getByTestId('drawer').waitFor({ state: 'detached' });
  await grid(page).press('Delete');
  await told('Deleted K3');
  assert.deepEqual(await ids(), ['K1', 'K2', 'K4']);
  await page.getByLabel('Select K1').click();
  await grid(page).press('ArrowDown');
  await page.keyboard.press('Delete');
  await told('No items deleted: the cursor is on K2, but K1 is selected');
  assert.deepEqual(await ids(), ['K1', 'K2', 'K4']);
  await page.getByRole('checkbox', { name: 'Select all' }).click();
  await page.keyboard.press('Delete');
  await told('Deleted 3 items');
  assert.deepEqual(await ids(), []);
});

test('all are chosen only if there is something, and all of it is', async (t) => {
  const page = await withTable(
    t,
    'Ticked',
    [1, 2, 3].map((n) => ({ id: `K${n}`, n })),
  );
  const all = page.getByRole('checkbox', { name: 'Select all' });
  await all.check();
  await ask(page, 'id = K4');
  await said(page, /0 items/);
  assert.equal(await all.isChecked(), false);
  await all.click();
  assert.equal(await all.isChecked(), false);
  await documents.put({ TableName: 'Ticked', Item: { id: 'K4' } });
  await ask(page, 'id = K4');
  await said(page, /1 item/);
  assert.equal(await all.isChecked(), false);
});

const SINGLE_TABLE = {
  key: 'PK',
  keys: [{ AttributeName: 'SK', KeyType: 'RANGE' }],
  attributes: [{ AttributeName: 'SK', AttributeType: 'S' }],
};

test('the grid follows writes without metered reads, and the cursor stays on its item', async (t) => {
  const TableName = 'Followed';
  const item = (SK, state = 'open') => ({ PK: 'p', SK, state });
  const page = await withTable(t, TableName, [item('b'), item('c'), item('d')], {
    ...SINGLE_TABLE,
    query: '?group=off&q=NOT+state+%3D+done',
  });
  await said(page, /Filter: state.*3 items/);
  const metered = [];
  page.on('request', (request) => asks('Scan')(request) && metered.push(request));
  await grid(page).press('ArrowDown');
  await documents.batchWrite({
    RequestItems: { [TableName]: [item('a1'), item('a2'), item('b', 'done')].map((Item) => ({ PutRequest: { Item } })) },
  });
  await documents.delete({ TableName, Key: { PK: 'p', SK: 'd' } });
  await said(page, /3 items returned, 4 scanned/);
  assert.deepEqual(await column(page, 'SK'), ['a1', 'a2', 'c']);
  await page.keyboard.press('Delete');
  await page.getByTestId('notice').filter({ hasText: 'Deleted p · c' }).waitFor();
  assert.deepEqual(metered, []);
});

test('after a refresh, paging continues at the end of the refreshed range', async (t) => {
  const item = (n) => ({ PK: 'p', SK: String(n).padStart(3, '0') });
  const page = await withTable(t, 'Paged', numbers(1, 600).map(item), { ...SINGLE_TABLE, query: '?group=off' });
  await said(page, /250 of 599 scanned/);
  await documents.put({ TableName: 'Paged', Item: item(0) });
  await rows(page).getByText('000').waitFor();
  await grid(page).press('End');
  // The second page has 500 items, with or without a refresh before it.
  await said(page, /600 items/);
  assert.equal(await found(page), 600);
});

test('a single-table design is grouped by the partition key of the table or the index', async (t) => {
  const items = [
    { PK: 'USER#1', SK: 'ORDER#1', GSI1PK: 'OPEN', total: 5, rank: 1 },
    { PK: 'USER#2', SK: 'ORDER#2', GSI1PK: 'OPEN', total: 7, rank: 2 },
    { PK: 'USER#1', SK: 'PROFILE', name: 'Ann', rank: 3 },
  ];
  const index = {
    IndexName: 'GSI1',
    KeySchema: [{ AttributeName: 'GSI1PK', KeyType: 'HASH' }],
    Projection: { ProjectionType: 'ALL' },
  };
  const page = await withTable(t, 'Shop', items, {
    ...SINGLE_TABLE,
    attributes: [...SINGLE_TABLE.attributes, { AttributeName: 'GSI1PK', AttributeType: 'S' }],
    request: { GlobalSecondaryIndexes: [index] },
    query: '?sort=rank',
  });
  const sizes = () =>
    page.locator('[data-size]').evaluateAll((all) => all.map((cell) => `${cell.innerText} ${cell.dataset.size}`));
  await said(page, /3 items/);
  assert.deepEqual(await column(page, 'SK'), ['ORDER#1', 'PROFILE', 'ORDER#2']);
  assert.deepEqual(await sizes(), ['USER#1 2', 'USER#2 1']);
  assert.match((await column(page, 'Attributes'))[1], /name Ann/);
  await page.getByLabel('Table or index').selectOption('GSI1');
  await said(page, /GSI1.*2 items/);
  assert.deepEqual(await sizes(), ['OPEN 2']);
  await setOption(page, 'Group by partition key', false);
  assert.deepEqual([await sizes(), await column(page, 'total')], [[], ['5', '7']]);
});

test('emptying a table needs its name, creates the chosen backup, and deletes the items beyond the query', async (t) => {
  const TableName = 'Emptied';
  const page = await withTable(
    t,
    TableName,
    numbers(0, 1_030).map((n) => ({ id: `K${n}` })),
    { query: '?q=id+%3D+K1' },
  );
  const remaining = async () => (await documents.scan({ TableName, Select: 'COUNT', ConsistentRead: true })).Count;
  await page.getByRole('button', { name: 'More actions' }).click();
  await page.getByRole('button', { name: 'Empty table…' }).click();
  const name = page.getByLabel('Enter Emptied to confirm');
  await name.press('Enter');
  await page.getByText('The name does not match.').waitFor();
  assert.equal(await remaining(), 1_030);
  await page.getByLabel('Create a backup first').check();
  await name.fill(TableName);
  const deferral = await deferBatch(page, server, 'BatchWriteItem');
  await name.press('Enter');
  await page.getByTestId('notice').filter({ hasText: 'Deleted 1,030 items from Emptied' }).waitFor();
  assert.deepEqual([deferral.hasOccurred, await remaining()], [true, 0]);
  await said(page, /0 items/);
  const [backup] = (await documents.send(new ListBackupsCommand({ TableName }))).BackupSummaries;
  assert.ok(backup.BackupName === 'before-empty-table' && backup.BackupSizeBytes > 1_030);
});
