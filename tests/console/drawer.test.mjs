// One item in the drawer: nothing that nobody has seen is written over, and every write can be taken back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { documents, open, server, shot } from './support/console.mjs';
import { createNotes, Drawer, noteOf, pathOf, TableName, typedOf, write } from './support/drawer.mjs';
import { ask, rows, said } from './support/items.mjs';
import { asks, hold } from './support/late.mjs';

test('C1: an item that was found in an index of keys is edited whole', async () => {
  await createNotes();
  const item = { id: 'whole', at: 1, kind: 'k', note: 'kept', tags: new Set(['a']) };
  await documents.put({ TableName, Item: item });
  const drawer = new Drawer(await open(`/table/${TableName}/items?via=ByKind&q=kind+%3D+k`));
  await rows(drawer.page).filter({ hasText: 'whole' }).getByText('whole').click();
  await drawer.field('note').fill('changed');
  await drawer.says('Sets note, if it is still kept');
  await drawer.save();
  await drawer.told(/^Saved whole · 1: note/);
  assert.deepEqual(await noteOf('whole'), { ...item, note: 'changed' });
  await drawer.undo();
  await drawer.says('No changes');
  assert.deepEqual(await noteOf('whole'), item);
  await drawer.close();
});

test('C2: a new item overwrites none', async () => {
  await documents.put({ TableName, Item: { id: 'taken', at: 1, note: 'old' } });
  const drawer = await Drawer.open(`/table/${TableName}/items?item=new`);
  await drawer.says('Condition: no item has this key');
  await drawer.field('id').fill('taken');
  await drawer.field('at').fill('1');
  await drawer.save();
  await drawer.says('An item with this key already exists.');
  assert.equal((await noteOf('taken')).note, 'old');
  await drawer.field('at').fill('2');
  await drawer.save();
  await drawer.told('Created taken · 2');
  await drawer.says('No changes');
  assert.deepEqual(await noteOf('taken', 2), { id: 'taken', at: 2 });
  // What was typed is not lost with the item.
  await drawer.undo();
  await drawer.says('Condition: no item has this key');
  assert.equal(await drawer.field('id').inputValue(), 'taken');
  assert.equal(await noteOf('taken', 2), undefined);
  await drawer.close();
});

test('C3: what somebody else has written is not overwritten until that is wanted', async () => {
  const drawer = await Drawer.open({ id: 'shared', note: 'first', other: 1 });
  await drawer.field('note').fill('mine');
  await write('shared', 'note', 'theirs');
  await write('shared', 'other', 2);
  await drawer.save();
  await drawer.says(/Not saved: the item was/);
  await drawer.box.getByRole('row', { name: 'note first theirs mine' }).waitFor();
  assert.equal(await drawer.box.getByRole('row').count(), 2, 'what only they have changed is no clash');
  await shot(drawer.page, 'drawer-clash');
  assert.equal((await noteOf('shared')).note, 'theirs');
  // The consent is to what was told, and not to what is written later.
  await write('shared', 'note', 'theirs again');
  await drawer.press('Overwrite');
  await drawer.box.getByRole('row', { name: 'note theirs theirs again mine' }).waitFor();
  assert.equal((await noteOf('shared')).note, 'theirs again');
  await drawer.press('Overwrite');
  await drawer.told(/^Saved/);
  assert.deepEqual(await noteOf('shared'), { id: 'shared', at: 1, note: 'mine', other: 2 });
  await drawer.undo();
  await drawer.says('No changes');
  assert.equal((await noteOf('shared')).note, 'theirs again');
  await drawer.close();
});

test('C3: what somebody else has written can be taken, and the rest stays changed', async () => {
  const drawer = await Drawer.open({ id: 'theirs', note: 'first', map: { a: 1, b: 1 } });
  await drawer.field('note').fill('mine');
  await drawer.field('map.a').fill('2');
  await documents.put({ TableName, Item: { id: 'theirs', at: 1, note: 'new', map: { a: 1, b: 3 } } });
  await drawer.save();
  await drawer.press('Keep current');
  await drawer.says('Sets map.a, if it is still 1');
  assert.equal(await drawer.field('note').inputValue(), 'new');
  await drawer.save();
  await drawer.told(/^Saved/);
  assert.deepEqual(await noteOf('theirs'), { id: 'theirs', at: 1, note: 'new', map: { a: 2, b: 3 } });
  await drawer.close();
});

test('C3: an item that somebody else has deleted is not brought back unasked', async () => {
  const drawer = await Drawer.open({ id: 'gone', note: 'old' });
  await documents.delete({ TableName, Key: { id: 'gone', at: 1 } });
  await drawer.field('note').fill('mine');
  await drawer.save();
  await drawer.says(/Not saved: the item was deleted/);
  assert.equal(await noteOf('gone'), undefined);
  await drawer.press('Recreate item');
  await drawer.told(/^Created gone/);
  await drawer.says('No changes');
  assert.equal((await noteOf('gone')).note, 'mine');
  await drawer.close();
});

test('C4: a deleted item can be taken back, and one that was changed meanwhile is not deleted', async () => {
  const item = { id: 'doomed', at: 1, note: 'seen' };
  await documents.put({ TableName, Item: item });
  // Otherwise, the drawer would soon show the other write.
  const preparation = (page) => page.route('**/_snowglobe/live?*', (route) => route.fulfill({ status: 400 }));
  const drawer = new Drawer(await open(pathOf('doomed'), { preparation }));
  await drawer.says('No changes');
  const remove = async () => {
    await drawer.press('More');
    await drawer.press('Delete');
  };
  await write('doomed', 'note', 'not seen');
  await remove();
  await drawer.says(/Not deleted: the item was modified after you opened it/);
  assert.equal(await drawer.field('note').inputValue(), 'not seen');
  await remove();
  await drawer.told('Deleted doomed · 1');
  await drawer.closed();
  await drawer.page.unrouteAll();
  assert.equal(await noteOf('doomed'), undefined);
  await drawer.page.keyboard.press('Control+z');
  await rows(drawer.page).filter({ hasText: 'doomed' }).waitFor();
  assert.equal((await noteOf('doomed')).note, 'not seen');
  await drawer.close();
});

test('C4: several deleted items can be taken back', async () => {
  const items = Array.from({ length: 30 }, (_, at) => ({ id: 'many', at, note: `n${at}` }));
  for (const Item of items) await documents.put({ TableName, Item });
  const drawer = new Drawer(await open(`/table/${TableName}/items?q=id+%3D+many`));
  await rows(drawer.page).nth(20).waitFor();
  await drawer.page.getByLabel('Select all').check();
  await drawer.page.getByRole('grid').focus();
  await drawer.page.keyboard.press('Delete');
  await drawer.told('Deleted 30 items');
  assert.equal((await documents.query(many)).Count, 0);
  await documents.put({ TableName, Item: { id: 'many', at: 7, note: 'new' } });
  await drawer.undo(/1 item has been changed since: many · 7. Nothing was undone/);
  assert.equal((await documents.query(many)).Count, 1);
  await drawer.undo(/^Undone for 29 of 30 items/);
  const back = (await documents.query(many)).Items;
  assert.deepEqual(back, items.toSpliced(7, 1, { id: 'many', at: 7, note: 'new' }));
  await drawer.close();
});
const many = {
  TableName,
  ConsistentRead: true,
  KeyConditionExpression: 'id = :id',
  ExpressionAttributeValues: { ':id': 'many' },
};

test('C6: Escape keeps what was typed, and other items can be looked at meanwhile', async () => {
  await documents.put({ TableName, Item: { id: 'other', at: 1 } });
  const drawer = await Drawer.open({ id: 'typed', note: 'old' });
  await drawer.type('{"id": "typed", "at": 1, "note": "long",');
  await drawer.says(/^Line 1: /);
  await drawer.page.keyboard.press('Escape');
  await drawer.closed();
  await ask(drawer.page, 'id = other');
  await said(drawer.page, /1 item/);
  await rows(drawer.page).getByText('other').click();
  await drawer.says('No changes');
  await ask(drawer.page, 'id = typed');
  await said(drawer.page, /1 item/);
  await rows(drawer.page).getByText('typed').click();
  assert.equal(await drawer.text(), '{"id": "typed", "at": 1, "note": "long",');
  await drawer.type('{"id": "typed", "at": 1, "note": "long"}');
  await drawer.page.keyboard.press('Control+s');
  await drawer.told(/^Saved/);
  assert.equal((await noteOf('typed')).note, 'long');
  // In a text that is as it was saved, there is nothing else to take back.
  await drawer.page.keyboard.press('Control+z');
  await drawer.told(/^Undone/);
  await drawer.says('No changes');
  assert.equal((await noteOf('typed')).note, 'old');
  await drawer.close();
});

test('leaving the page asks while there is a draft, and only then', async () => {
  const drawer = await Drawer.open({ id: 'left', note: 'old' });
  const { page } = drawer;
  const questions = [];
  page.on('dialog', async (question) => {
    questions.push(question.type());
    await question.dismiss();
  });
  await drawer.field('note').fill('new');
  const asked = page.waitForEvent('dialog');
  await page.close({ runBeforeUnload: true });
  await asked;
  await drawer.press('Reset');
  const gone = page.waitForEvent('close');
  await page.close({ runBeforeUnload: true });
  await gone;
  assert.deepEqual(questions, ['beforeunload']);
});

test('another key makes a second item, which the button says', async () => {
  const drawer = await Drawer.open({ id: 'one', note: 'n' });
  await drawer.field('id').fill('two');
  await drawer.says(/A new key creates a new item. The original is kept.*Save as new item/);
  await drawer.save();
  await drawer.told('Created two · 1');
  assert.deepEqual(
    [await noteOf('one'), await noteOf('two')],
    [
      { id: 'one', at: 1, note: 'n' },
      { id: 'two', at: 1, note: 'n' },
    ],
  );
  await drawer.press('More');
  await drawer.press('Duplicate');
  await drawer.says('Condition: no item has this key');
  await drawer.field('id').fill('three');
  await drawer.save();
  await drawer.told('Created three · 1');
  assert.deepEqual(await noteOf('three'), { id: 'three', at: 1, note: 'n' });
  await drawer.close();
});

test('the tree adds, removes, renames and changes types, also within', async () => {
  const drawer = await Drawer.open({ id: 'tree', old: 'x', map: { list: [1, 'two'] }, set: new Set(['a', 'b, c']) });
  await drawer.field('Name of old').fill('new');
  await drawer.field('Name of old').press('Enter');
  await drawer.field('Type of map.list.0').selectOption('S');
  await drawer.press('Remove map.list.1');
  await drawer.press('Add element to map.list');
  await drawer.page.keyboard.type('three');
  await drawer.press('set: a, b, c');
  await drawer.field('set.0').fill('');
  await drawer.press('Add attribute');
  await drawer.page.keyboard.type('count');
  await drawer.page.keyboard.press('Enter');
  await drawer.field('Type of count').selectOption('N');
  await drawer.says('count: a number is missing');
  assert.ok(await drawer.box.locator('.main').isDisabled());
  await drawer.field('count').fill('12345678901234567890');
  await shot(drawer.page, 'drawer-tree');
  await drawer.save();
  await drawer.told(/^Saved/);
  assert.deepEqual(await typedOf('tree'), {
    id: { S: 'tree' },
    at: { N: '1' },
    new: { S: 'x' },
    map: { M: { list: { L: [{ S: '1' }, { S: 'three' }] } } },
    set: { SS: ['', 'b, c'] },
    count: { N: '12345678901234567890' },
  });
  await drawer.undo();
  await drawer.says('No changes');
  assert.deepEqual(await noteOf('tree'), {
    id: 'tree',
    at: 1,
    old: 'x',
    map: { list: [1, 'two'] },
    set: new Set(['a', 'b, c']),
  });
  await drawer.close();
});

const ODD = {
  constructor: 'a name that every object has',
  size: 'a reserved word',
  'a.b[0] #c :d': 'no path',
  digits: { N: '12345678901234567890123456789012345678' },
  binary: { B: 'AAEC/w==' },
  binaries: { BS: ['AA==', '/w=='] },
  numbers: { NS: ['1', '2.5'] },
  empty: '',
  nothing: null,
  deep: { list: [1, { S: 'looks typed' }, { yes: true }], map: {} },
};

test('values of every type and attributes of any names survive, in all three views', async () => {
  const drawer = await Drawer.open(`/table/${TableName}/items?item=new`);
  const whole = { id: 'odd', at: 1, ...ODD };
  await drawer.type(JSON.stringify(whole));
  await drawer.save();
  await drawer.told(/^Created odd/);
  await drawer.says('No changes');
  assert.deepEqual(JSON.parse(await drawer.text()), whole);
  const typed = JSON.parse(await drawer.text('DynamoDB JSON'));
  assert.deepEqual(typed, await typedOfJson('odd'));
  await drawer.type(JSON.stringify({ ...typed, empty: { S: 'full' } }), 'DynamoDB JSON');
  await drawer.box.getByRole('radio', { name: 'Tree' }).click();
  await drawer.says('Sets empty, if it is still ""');
  await drawer.save();
  await drawer.told(/^Saved odd/);
  assert.deepEqual(await typedOfJson('odd'), { ...typed, empty: { S: 'full' } });
  await drawer.close();
});

/** An item with binaries as Base64. */
async function typedOfJson(id) {
  const text = (value) => (value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value);
  const plain = (value) =>
    value instanceof Uint8Array || typeof value !== 'object' || value === null
      ? text(value)
      : Array.isArray(value)
        ? value.map(plain)
        : Object.fromEntries(Object.entries(value).map(([name, one]) => [name, plain(one)]));
  return plain(await typedOf(id));
}

test('a number reaches the table with the digits that were typed, and one that no table can have is refused', async () => {
  const long = '12345678901234567890';
  const drawer = await Drawer.open({ id: 'digits', price: 1 });
  const sent = drawer.page.waitForRequest((request) => request.headers()['x-amz-target']?.endsWith('.UpdateItem'));
  await drawer.type(`{"id": "digits", "at": 10e-1, "price": 1.10, "long": ${long}, "text": "\\"${long} 1.10"}`);
  await drawer.save();
  const values = Object.values((await sent).postDataJSON().ExpressionAttributeValues);
  assert.ok(values.some(({ N }) => N === '1.10') && values.some(({ N }) => N === long));

  await drawer.told(/^Saved/);
  const { id, at, ...rest } = await typedOf('digits');
  assert.deepEqual(rest, { price: { N: '1.1' }, long: { N: long }, text: { S: `"${long} 1.10` } });
  for (const [number, message] of [
    ['1e400', /1e400 is too large: numbers are below 1e126/],
    ['1.2345678901234567890123456789012345678901', /a number has at most 38 digits, and this one has 41/],
  ]) {
    await drawer.type(`{"id": "digits", "at": 1, "price": ${number}}`);
    await drawer.says(message);
    assert.ok(await drawer.box.locator('.main').isDisabled());
  }
  await drawer.close();
});

test('a text that is no item is told of by its line, and nothing is saved', async () => {
  const drawer = await Drawer.open({ id: 'faulty', text: '"a": {"a": "a"}' });
  for (const [form, text, message] of [
    ['JSON', '{\n"id": "faulty",\n"at": 1,\n"note": "one",\n"note": "two"}', /^Line 5: duplicate name "note"/],
    ['JSON', '{\n"id": "faulty",\n"at": 1,\n"set": {"SS": []}}', /^Line 4: a set cannot be empty/],
    ['JSON', '{\n"id": "faulty" "at": 1}', /^Line 2: /],
    ['DynamoDB JSON', '{\n"id": {"S": "faulty"},\n"at": 1}', /^Line 3: an attribute needs one type/],
    [
      'DynamoDB JSON',
      '{"id": {"S": "faulty"}, "at": {"N": "1"},\n"map": {"M": {\n"list": {"L": [{"S": "a"},\n{"N": 7}]}}}}',
      /^Line 4: N needs/,
    ],
  ]) {
    await drawer.type(text, form);
    await drawer.says(message);
    assert.ok(await drawer.box.locator('.main').isDisabled());
    await shot(drawer.page, 'drawer-fault');
    await drawer.press('Reset');
  }
  await drawer.close();
});

test('C15: characters that turn a text round are shown as codes, and stay what they are', async () => {
  const turned = '\u202Eevil.exe\u0085\r\n';
  const drawer = await Drawer.open({ id: 'turned', file: turned, note: 'n' });
  assert.equal(await drawer.field('file').inputValue(), '‹U+202E›evil.exe‹U+0085›‹CR›\n');
  await drawer.field('file').press('Control+End');
  await drawer.page.keyboard.type(' say "hi" to C:\\new');
  await drawer.save();
  await drawer.told(/^Saved/);
  assert.equal((await noteOf('turned')).file, `${turned} say "hi" to C:\\new`);
  assert.doesNotMatch(await drawer.text(), /[\u202E\u0085]/);
  await drawer.close();
});

test('an item as large as it can be is edited in all views', async () => {
  const Item = {
    id: 'large',
    at: 1,
    ...Object.fromEntries(Array.from({ length: 2_000 }, (_, n) => [`attribute${n}`, 'x'.repeat(150)])),
  };
  const drawer = await Drawer.open(Item);
  await drawer.field('attribute7').fill('changed');
  await drawer.says('Sets attribute7');
  await drawer.save();
  await drawer.told(/^Saved/);
  assert.deepEqual(await noteOf('large'), { ...Item, attribute7: 'changed' });
  // More than an expression can say.
  const written = { ...Item, ...Object.fromEntries(Array.from({ length: 900 }, (_, n) => [`attribute${n}`, 'y'])) };
  await drawer.type(JSON.stringify(written));
  await drawer.says(/^Updates attribute0, attribute1, attribute2 and 897 more/);
  await drawer.save();
  await drawer.told(/and 897 more/);
  assert.deepEqual(await noteOf('large'), written);
  await drawer.undo();
  await drawer.says('No changes');
  assert.deepEqual(await noteOf('large'), { ...Item, attribute7: 'changed' });
  await drawer.close();
});

test('what an update would charge too much for is put whole', async () => {
  // As large as an item may be. An update counts some bytes more for each attribute that it names.
  const names = ['a', 'b'].map((letter) => letter.repeat(65_000));
  const item = (letter) => ({ id: 'edge', at: 1, ...Object.fromEntries(names.map((name) => [name, letter.repeat(139_795)])) });
  const drawer = await Drawer.open(item('x'));
  await drawer.type(JSON.stringify(item('y')));
  await drawer.says(/^Updates a+…, b+…, if not modified concurrently/);
  await drawer.save();
  await drawer.told(/^Saved edge/);
  assert.deepEqual(await noteOf('edge'), item('y'));
  await documents.delete({ TableName, Key: { id: 'edge', at: 1 } });
  await drawer.close();
});

test('what somebody else writes just before a request arrives is neither overwritten nor deleted', async () => {
  const drawer = await Drawer.open({ id: 'raced', note: 'first', other: 'first' });
  await drawer.page.route(`${server.endpoint}/`, async (route) => {
    const target = route.request().headers()['x-amz-target'] ?? '';
    if (target.endsWith('.UpdateItem')) await write('raced', 'note', 'theirs');
    if (target.endsWith('.DeleteItem')) await write('raced', 'other', 'theirs');
    await route.continue();
  });
  await drawer.field('note').fill('mine');
  await drawer.save();
  await drawer.box.getByRole('row', { name: 'note first theirs mine' }).waitFor();
  await drawer.press('Keep current');
  await drawer.press('More');
  await drawer.press('Delete');
  await drawer.says(/Not deleted/);
  assert.deepEqual(await noteOf('raced'), { id: 'raced', at: 1, note: 'theirs', other: 'theirs' });
  await drawer.close();
});

test('an address that names no item says so', async () => {
  for (const [path, words] of [
    [pathOf('nobody'), 'No item has this key.'],
    [`/table/${TableName}/items?item=%7B`, 'The URL does not contain a valid key for this table.'],
  ]) {
    const page = await open(path);
    await page.getByTestId('drawer').getByText(words).waitFor();
    await page.close();
  }
});

test('writes are taken back one after another, the last one first, also when nothing tells of them any more', async () => {
  const drawer = await Drawer.open({ id: 'steps', note: 'one' });
  const { page } = drawer;
  for (const note of ['two', 'three']) {
    await drawer.field('note').fill(note);
    await drawer.save();
    await drawer.told(/^Saved steps/);
    await drawer.says('No changes');
    await page.getByRole('button', { name: 'Dismiss' }).click();
  }
  await page.keyboard.press('Escape');
  await drawer.closed();
  await page.getByRole('grid').focus();
  // The second is pressed while the first is on its way.
  await page.keyboard.press('Control+z');
  await page.keyboard.press('Control+z');
  await page.keyboard.press('Control+z');
  await drawer.told('Nothing to undo');
  assert.equal((await noteOf('steps')).note, 'one');
  await drawer.close();
});

test('an open item follows other writers, and a draft says what it lacks', async () => {
  const drawer = await Drawer.open({ id: 'live', note: 'one', paid: 0, price: 1 });
  const status = (text) => drawer.box.getByRole('status').filter({ hasText: text });
  // Not a change yet, but on its way to one.
  await drawer.field('price').fill('1.0');
  await write('live', 'added', 'theirs');
  assert.equal(await drawer.field('added').inputValue(), 'theirs');
  assert.equal(await drawer.field('price').inputValue(), '1.0');
  await drawer.field('note').fill('two');
  await write('live', 'paid', 1);
  await status('Another writer has changed paid.').waitFor();
  await drawer.press('Show changes');
  await status('Another writer').waitFor({ state: 'detached' });
  assert.deepEqual([await drawer.field('paid').inputValue(), await drawer.field('note').inputValue()], ['1', 'two']);
  await write('live', 'note', 'two');
  await drawer.save();
  await drawer.told('Nothing to save: another writer has made the same change to live');
  await drawer.says('No changes');
  await documents.delete({ TableName, Key: { id: 'live', at: 1 } });
  await status('This item has been deleted.').waitFor();
  await drawer.page.reload();
  await drawer.box.getByText('No item has this key.').waitFor();
  await write('live', 'note', 'back');
  assert.equal(await drawer.field('note').inputValue(), 'back');
  await drawer.close();
});

test('an item that is opened again is shown as somebody else has left it', async () => {
  const drawer = await Drawer.open({ id: 'again', note: 'one' });
  await drawer.field('note').fill('two');
  await drawer.save();
  await drawer.told(/^Saved again/);
  await drawer.page.keyboard.press('Escape');
  await drawer.closed();
  await write('again', 'note', 'theirs');
  await drawer.page.evaluate((path) => {
    location.hash = path;
  }, pathOf('again'));
  await drawer.says('No changes');
  await drawer.page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))));
  assert.equal(await drawer.field('note').inputValue(), 'theirs');
  await drawer.close();
});

test('an undo that is refused shows what the table has instead', async () => {
  const drawer = await Drawer.open({ id: 'refused', note: 'one' });
  await drawer.field('note').fill('two');
  await drawer.save();
  await drawer.told(/^Saved refused/);
  await write('refused', 'note', 'theirs');
  await drawer.undo(/Could not undo.*it has been changed since/);
  await drawer.says('No changes');
  assert.equal(await drawer.field('note').inputValue(), 'theirs');
  await drawer.close();
});

test('a name that another attribute has is told of at its field, and saving waits', async () => {
  const drawer = await Drawer.open({ id: 'named', one: 1, two: 2 });
  await drawer.field('Name of one').fill('two');
  await drawer.field('Name of one').press('Tab');
  await drawer.box.locator('.branch').filter({ hasText: 'Attribute two already exists' }).waitFor();
  assert.equal(await drawer.field('Name of one').inputValue(), 'two');
  await drawer.field('two').fill('3');
  await drawer.says('Attribute two already exists');
  assert.ok(await drawer.box.locator('.main').isDisabled());
  await drawer.field('Name of one').fill('three');
  // As with Caps Lock.
  await drawer.page.keyboard.press('Control+S');
  await drawer.told(/^Saved named/);
  assert.deepEqual(await noteOf('named'), { id: 'named', at: 1, three: 1, two: 3 });
  await drawer.close();
});

test('what is typed while an item is saved stays, and can be saved next', async () => {
  const drawer = await Drawer.open({ id: 'hasty', note: 'one' });
  const late = await hold(drawer.page, asks('UpdateItem'));
  await drawer.field('note').fill('two');
  await drawer.save();
  await late.asked;
  await drawer.field('note').fill('two and a half');
  late.release();
  await drawer.told(/^Saved hasty/);
  await drawer.says('Sets note, if it is still two');
  assert.equal(await drawer.field('note').inputValue(), 'two and a half');
  await drawer.page.keyboard.press('Control+s');
  await drawer.says('No changes');
  assert.equal((await noteOf('hasty')).note, 'two and a half');
  await drawer.close();
});

test('what is typed while an item is made belongs to that item', async () => {
  const drawer = await Drawer.open(`/table/${TableName}/items?item=new`);
  const late = await hold(drawer.page, asks('PutItem'));
  await drawer.type('{"id": "hastily made", "at": 1, "note": "one"}');
  await drawer.save();
  await late.asked;
  await drawer.type('{"id": "hastily made", "at": 1, "note": "two"}');
  late.release();
  await drawer.says('Sets note, if it is still one');
  assert.equal((await noteOf('hastily made')).note, 'one');
  await drawer.close();
});

test('a large text that was typed a moment ago is reset with the rest', async () => {
  const drawer = await Drawer.open({ id: 'reset', note: 'x'.repeat(40_000) });
  await drawer.type(JSON.stringify({ id: 'reset', at: 1, note: 'y'.repeat(40_000) }));
  await drawer.says('Sets note');
  await drawer.page.clock.install();
  await drawer.box.evaluate((box) => {
    const editor = box.querySelector('.cm-content');
    (editor.cmTile ?? editor.cmView).view.dispatch({ changes: { from: 0, insert: ' ' } });
    for (const button of box.querySelectorAll('footer button')) if (button.textContent === 'Reset') button.click();
  });
  // Large texts are read when the typing pauses.
  await drawer.page.clock.runFor(1_000);
  assert.match(await drawer.box.locator('footer').innerText(), /No changes/);
  await drawer.close();
});
