// The table of a key-value store in the console, beside an application that uses the store.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand, UpdateContinuousBackupsCommand } from '@aws-sdk/client-dynamodb';
import { kvTable, openKv } from 'snowglobe/kv/client';
import { assertSame } from '../js/kv/support.mjs';
import { documents, open, press } from './support/console.mjs';
import { Drawer } from './support/drawer.mjs';
import { ask, column, grid, line, rows, said } from './support/items.mjs';

const { TableName } = kvTable;
const ITEMS = `/table/${TableName}/items`;
const putRaw = (Item) => documents.put({ TableName, Item });
const getRaw = async (pk, sk) => (await documents.get({ TableName, Key: { pk, sk }, ConsistentRead: true })).Item;

let shared;
/** One store and one page for all tests, because a page takes longer to open than a test to run. */
function setUp() {
  shared ??= (async () => {
    await documents.send(new CreateTableCommand(kvTable));
    const drawer = new Drawer(await open(ITEMS));
    const { page } = drawer;
    const go = (path) => page.evaluate((hash) => location.assign(`#${hash}`), path);
    const show = async (pk, sk) => {
      await go(`${ITEMS}?${new URLSearchParams({ item: JSON.stringify({ pk: { S: pk }, sk: { S: sk } }) })}`);
      await drawer.box.getByRole('heading', { name: sk, exact: true }).waitFor();
    };
    /** Undoes the last write that is not undone yet. */
    const undo = async (notice) => {
      await grid(page).press('Control+z');
      await drawer.told(`Undone: ${notice}`);
    };
    return { kv: openKv(documents), drawer, page, go, show, undo };
  })();
  return shared;
}

test('the grid shows key, value and expiry, and marks what the store cannot return', async () => {
  const { kv, page } = await setUp();
  await kv.set('grid/a', '<b>1</b>');
  await kv.set('grid/b', { on: true });
  await putRaw({ pk: 'grid/', sk: 'grid/c', val: 0.5 });
  await putRaw({ pk: 'grid/', sk: 'grid/d', val: 4, expiresMs: 15_000_000_000 });
  await putRaw({ pk: 'grid/', sk: 'other/e', val: 5 });
  await ask(page, 'pk = grid/');
  await page
    .locator('.outcome')
    .filter({ hasText: /^Query/ })
    .waitFor();
  await rows(page).nth(4).waitFor();
  assert.deepEqual(await column(page, 'key'), ['grid/a', 'grid/b', 'grid/c', 'grid/d', 'other/e']);
  assert.deepEqual(await column(page, 'value'), ['"<b>1</b>"', '{"on":true}', 'Unreadable 0.5', '4', 'Wrong pk 5']);
  assert.match((await column(page, 'expiry'))[3], /^Expired 2\d Jun 1970, /);
  await ask(page, `SELECT sk FROM "${TableName}"`);
  await grid(page).getByRole('columnheader', { name: 'pk' }).waitFor();
  assert.equal(await grid(page).getByText('Unreadable').count(), 0);
});

test("a query uses the grid's names", async () => {
  const { kv, page } = await setUp();
  await kv.set('links/docs', 'https://example.com');
  await kv.set('links/rate', 0.5);
  await ask(page, 'key = links/docs');
  await said(page, /^GetItem.*Sort key: key.*1 item/);
  assert.deepEqual(await column(page, 'key'), ['links/docs']);
  await ask(page, 'key begins_with links/ value < 1');
  await said(page, /^Query.*Filter: value.*1 item returned/);
  assert.deepEqual(await column(page, 'key'), ['links/rate']);
  await line(page).fill('key = links/d');
  await page.getByRole('option', { name: 'links/docs' }).waitFor();
  await ask(page, 'key = Links/docs');
  await page.getByRole('button', { name: 'key = links/docs' }).waitFor();
});

test("the editor uses the grid's names, and hides what saving derives", async () => {
  const { kv, drawer, page, show } = await setUp();
  const names = () => drawer.box.locator('.name').evaluateAll((all) => all.map((name) => name.value ?? name.textContent));
  await kv.set('named', 1);
  await show('named', 'named');
  assert.deepEqual(await names(), ['key', 'value']);
  await drawer.press('Add attribute');
  await page.keyboard.type('expiry');
  await page.keyboard.press('Enter');
  await drawer.says('expiry: enter a time, such as 2031-01-31');
  await page.keyboard.type('2096-10-02T07:06:40Z');
  await drawer.says(/with the expiry \d Oct 2096/);
  await drawer.save();
  await drawer.told('Saved named: expiry');
  assert.equal((await kv.entry('named')).expiresMs, 4e12);
  assert.deepEqual(await names(), ['key', 'value', 'expiry']);
  await drawer.press('Remove expiry');
  assert.deepEqual(await names(), ['key', 'value']);
  await drawer.save();
  await drawer.says('No changes');
  assert.deepEqual(Object.keys(await getRaw('named', 'named')).sort(), ['pk', 'sk', 'val', 'version']);
});

test('a fraction is readable, and a conditional write cannot overwrite an edit or an undo', async () => {
  const { kv, drawer, show, undo } = await setUp();
  const versions = [await kv.set('flags/rate', 1, { ttlMs: 1e9 })];
  const { expiresMs } = await kv.entry('flags/rate');
  const expectValue = async (value) => {
    for (const ifVersion of versions) assert.equal(await kv.set('flags/rate', 'stale', { ifVersion }), undefined);
    const { version, ...entry } = await kv.entry('flags/rate');
    assert.deepEqual(entry, { key: 'flags/rate', value, expiresMs });
    versions.push(version);
  };
  await show('flags/', 'flags/rate');
  await drawer.field('value').fill('0.5');
  await drawer.says(/Stores 0.5 with the expiry \d+ \w+ \d{4}/);
  await drawer.save();
  await drawer.told('Saved flags/rate: value');
  await expectValue(0.5);
  await drawer.field('value').fill('2');
  await drawer.save();
  await drawer.told('Saved flags/rate: value');
  await expectValue(2);
  await drawer.press('More');
  await drawer.press('Delete');
  await drawer.told('Deleted flags/rate');
  // Each undo writes a new version, which must not block the next one.
  await undo('Deleted flags/rate');
  await expectValue(2);
  await undo('Saved flags/rate: value');
  await expectValue(0.5);
  await undo('Saved flags/rate: value');
  await expectValue(1);
});

test('a large value is listed, gets an expiry, and is deleted and restored', async () => {
  const { kv, drawer, page, show, undo } = await setUp();
  for (const [key, value] of [
    ['large/text', 'word '.repeat(800_000)],
    ['large/image', { image: new Uint8Array(3_000_000).fill(1) }],
  ]) {
    await kv.set(key, value);
    await show('large/', key);
    await drawer.box.getByText('Only the start is shown').waitFor();
    await drawer.press('Add attribute');
    await page.keyboard.type('expiry');
    await page.keyboard.press('Enter');
    await page.keyboard.type('2096-10-02T07:06:40Z');
    await drawer.save();
    await drawer.told(`Saved ${key}: expiry`);
    await drawer.press('More');
    await drawer.press('Delete');
    await drawer.told(`Deleted ${key}`);
    assert.equal(await kv.get(key), undefined);
    await undo(`Deleted ${key}`);
    assert.equal((await kv.entry(key)).expiresMs, 4e12);
    assertSame(await kv.take(key), value, key);
  }
});

test('an object is edited indented, and invalid JSON is not saved', async () => {
  const { kv, drawer, page, show } = await setUp();
  const version = await kv.set('users/ken', { name: 'Ken' });
  await show('users/', 'users/ken');
  assert.equal(await drawer.field('value').inputValue(), '{\n  "name": "Ken"\n}');
  await drawer.field('value').fill('{\n  "name": "Kenneth",\n}');
  await drawer.says('value, line 3, column 1: expected a name in double quotes, found }');
  await page.keyboard.press('Control+s');
  assert.equal((await kv.entry('users/ken')).version, version);
  await drawer.field('value').fill('{\n  "name": "Kenneth"\n}');
  await drawer.save();
  await drawer.told('Saved users/ken');
  assert.equal((await getRaw('users/', 'users/ken')).doc, '{"name":"Kenneth"}');
  assert.equal(await kv.set('users/ken', 'stale', { ifVersion: version }), undefined);
});

test('the value of a new key is JSON, and is previewed', async () => {
  const { kv, drawer, go } = await setUp();
  for (const [at, value] of [false, 5, '5', { name: 'Eve' }].entries()) {
    const [key, json] = [`typed/${at}`, JSON.stringify(value)];
    await go(`${ITEMS}?item=new`);
    await drawer.says('Condition: no item has this key');
    await drawer.field('key').fill(key);
    await drawer.says('value: enter it as JSON');
    await drawer.field('value').fill(json);
    await drawer.says(`Stores ${json} with no expiry, if no item has this key`);
    await drawer.save();
    await drawer.told(`Created ${key}`);
    assert.deepEqual(await kv.get(key), value);
  }
  assert.equal(await kv.increment('typed/1'), 6);
});

test('a new item and a duplicate are stored in the partition of their key', async () => {
  const { kv, drawer, go } = await setUp();
  await go(`${ITEMS}?item=new`);
  await drawer.says('Condition: no item has this key');
  await drawer.type('{"pk": "flags/new", "sk": "flags/new", "val": {"on": true}}');
  await drawer.save();
  await drawer.told('Created flags/new');
  assert.deepEqual(await kv.get('flags/new'), { on: true });
  await drawer.says('No changes');
  await drawer.box.getByRole('radio', { name: 'Tree' }).click();
  await drawer.press('More');
  await drawer.press('Duplicate');
  await drawer.says('Stores {"on":true} with no expiry, if no item has this key');
  await drawer.field('key').fill('copy');
  await drawer.save();
  await drawer.told('Created copy');
  assert.deepEqual(await kv.get('copy'), { on: true });
});

test("the application's concurrent write is overwritten only on request", async () => {
  const { kv, drawer, show } = await setUp();
  await kv.set('shared', 1);
  await show('shared', 'shared');
  await drawer.field('value').fill('2');
  await kv.set('shared', [3]);
  await drawer.save();
  await drawer.box.getByRole('row', { name: 'value 1 [3] 2' }).waitFor();
  assert.deepEqual(await kv.get('shared'), [3]);
  await drawer.press('Overwrite');
  await drawer.told('Saved shared');
  assert.equal(await kv.get('shared'), 2);
  await kv.increment('shared');
  await drawer.undo(/^Could not undo/);
  assert.equal(await kv.get('shared'), 3);
});

test('an unreadable or misplaced item is repaired, and an undo restores it', async () => {
  const { kv, drawer, show, undo } = await setUp();
  await putRaw({ pk: 'bad/', sk: 'bad/json', doc: '[1,]' });
  await show('bad/', 'bad/json');
  await drawer.box.getByText("Cannot read the key 'bad/json'").waitFor();
  await drawer.field('value').fill('[1]');
  await drawer.save();
  await drawer.told('Saved bad/json');
  assert.deepEqual(await kv.get('bad/json'), [1]);
  await undo('Saved bad/json');
  assert.equal((await getRaw('bad/', 'bad/json')).doc, '[1,]');

  await putRaw({ pk: 'bad/', sk: 'bad/late', val: 0.5 });
  await show('bad/', 'bad/late');
  const version = await kv.set('bad/late', 1);
  await drawer.save();
  await drawer.says('No changes');
  assert.equal((await kv.entry('bad/late')).version, version);

  await putRaw({ pk: 'bad/place', sk: 'bad/place', val: 0.5 });
  await show('bad/place', 'bad/place');
  await drawer.says('Moves the item');
  await drawer.save();
  await drawer.told('Repaired bad/place');
  assert.deepEqual([await kv.get('bad/place'), await getRaw('bad/place', 'bad/place')], [0.5, undefined]);
  await undo('Repaired bad/place');
  assert.deepEqual([await kv.get('bad/place'), (await getRaw('bad/place', 'bad/place')).val], [undefined, 0.5]);
});

test('undoing a bulk delete or an import writes a new version', async () => {
  const { kv, drawer, page, go, undo } = await setUp();
  const versions = [await kv.set('bulk', 1)];
  await go(`${ITEMS}?q=pk+%3D+bulk`);
  await page.locator('[role=grid][aria-rowcount="2"]').getByText('bulk').waitFor();
  await grid(page).press('Delete');
  await drawer.told('Deleted bulk');
  await undo('Deleted bulk');
  versions.push((await kv.entry('bulk')).version);
  await press(page, 'Import');
  await page.getByLabel('Items to import').fill('{"pk": "bulk", "sk": "bulk", "val": 0.5}');
  await page.getByLabel('Overwrite existing items').check();
  await press(page, 'Import 1 item');
  await drawer.told('Imported 1 item');
  const { version: imported, ...item } = await getRaw('bulk', 'bulk');
  assert.deepEqual([item, typeof imported], [{ pk: 'bulk', sk: 'bulk', val: 0.5 }, 'string']);
  await drawer.undo();
  const { value, version } = await kv.entry('bulk');
  assert.deepEqual([value, new Set([...versions, imported, version]).size], [1, 4]);
});

test('an item that is restored from the past gets a new version', async () => {
  const { kv, drawer, page, go } = await setUp();
  const ifVersion = await kv.set('past', 'old');
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  const output = await documents.send(new UpdateContinuousBackupsCommand({ TableName, PointInTimeRecoverySpecification }));
  const since = output.ContinuousBackupsDescription.PointInTimeRecoveryDescription.EarliestRestorableDateTime.getTime();
  while (Date.now() < since + 1_000) await new Promise((resolve) => setTimeout(resolve, 50));
  await kv.set('past', 'new');
  await go(`/table/${TableName}/backups?since=${since / 1_000}`);
  await press(page, 'Restore: past');
  await page.getByRole('button', { name: 'Restored: past' }).waitFor();
  assert.equal(await kv.set('past', 'stale', { ifVersion }), undefined);
  assert.equal(await kv.get('past'), 'old');
  await drawer.undo();
  assert.equal(await kv.get('past'), 'new');
});
