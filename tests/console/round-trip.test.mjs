// What an editor saves is what it shows: after an edit of one field of a random item, exactly that change is stored.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { kvTable, openKv } from 'snowglobe/kv/client';
import { generator } from '../js/support/random.mjs';
import { scaled } from '../support/scale.mjs';
import { awkwardBinary, awkwardItem, awkwardText } from './support/awkward.mjs';
import { documents, open, server, withFewRows } from './support/console.mjs';
import { createNotes, Drawer, TableName } from './support/drawer.mjs';
import { source } from './support/source.mjs';

const { fromFieldText, toFieldText } = await source('data/field-text.ts');
const { itemFrom, textOf } = await source('data/item-text.ts');

const seeds = (reduced, full) => Array.from({ length: scaled(reduced, full) }, (_, at) => at + 1);
/** What a user can type or paste into any field. */
const TYPED = [' say "hi" to Bob', '\\', '\\r', 'é😀', '\x1b[0m', '\u202e', '\xa0 '];
const LARGE = 'line\r\n'.repeat(10_000);

/** Sends a request in DynamoDB JSON. The SDK would lose an attribute that is called `__proto__`. */
async function call(operation, input) {
  const headers = { 'x-amz-target': `DynamoDB_20120810.${operation}`, 'content-type': 'application/x-amz-json-1.0' };
  const response = await fetch(server.endpoint, { method: 'POST', headers, body: JSON.stringify({ TableName, ...input }) });
  assert.equal(response.status, 200, await response.clone().text());
  return response.json();
}

/** A set has no order. */
const unordered = (item) =>
  JSON.parse(JSON.stringify(item), (name, part) => (/^[SNB]S$/.test(name) && Array.isArray(part) ? part.sort() : part));

let shared;
/** Shows an item. All share one page, so each field has shown other items before. */
async function show(table, key, title, view) {
  shared ??= (async () => {
    await Promise.all([createNotes(), documents.send(new CreateTableCommand(kvTable))]);
    return new Drawer(await open('/tables', { preparation: withFewRows }));
  })();
  const drawer = await shared;
  if (table === undefined) return drawer;
  const query = new URLSearchParams({ item: JSON.stringify(key) });
  await drawer.page.evaluate((hash) => location.assign(hash), `#/table/${table}/items?${query}`);
  await drawer.box.getByRole('heading', { name: title, exact: true }).waitFor();
  await drawer.box.getByRole('radio', { name: view, exact: true }).click();
  return drawer;
}

/** Stores an item, and lets `edit` change both the editor and a copy of the item. Saving must store that copy. */
async function check(id, attributes, view, edit) {
  await show();
  const Key = { id: { S: id }, at: { N: '1' } };
  const stored = async () => (await call('GetItem', { Key, ConsistentRead: true })).Item;
  await call('PutItem', { Item: { ...attributes, ...Key } });
  const expected = await stored();
  const drawer = await show(TableName, Key, `${id} · 1`, view);
  await edit(drawer, expected);
  await drawer.page.keyboard.press('Control+s');
  await drawer.told(`Saved ${id} · 1`);
  assert.deepEqual(unordered(await stored()), unordered(expected), id);
}

async function append(field, text) {
  await field.press('Control+End');
  await field.page().keyboard.insertText(text);
}

/** The fields of a value, in the order of the tree: each with its type, and the place of its content. */
function fieldsOf(value) {
  const [[type, content]] = Object.entries(value);
  if (type === 'M' || type === 'L') return Object.values(content).flatMap(fieldsOf);
  if (type === 'NULL') return [];
  return Array.isArray(content) ? content.map((_, at) => [type[0], content, at]) : [[type, value, type]];
}

test('every string has the text of a field, and every item a text in both forms of JSON', () => {
  for (const seed of seeds(1_000, 100_000)) {
    const random = generator(seed);
    const text = awkwardText(random) + random.pick(['', '\ud83d', '\ude00']) + awkwardText(random);
    for (const isOneLine of [false, true]) {
      const shown = toFieldText(text, isOneLine);
      assert.doesNotMatch(shown, isOneLine ? /[^\P{Cc}\t]|\p{Cs}/u : /[^\P{Cc}\t\n]|\p{Cs}/u, `seed ${seed}`);
      assert.equal(fromFieldText(shown), text, `seed ${seed}`);
    }
    const item = awkwardItem(random, 3);
    for (const form of ['plain', 'typed']) assert.deepEqual(itemFrom(textOf(item, form), form), { item }, `seed ${seed}`);
  }
});

test('the tree stores the edit of one field, and nothing else', async () => {
  for (const seed of seeds(10, 150)) {
    const random = generator(seed);
    const large = seed % 10 === 0 && { large: { S: LARGE } };
    const attributes = { tree: { M: { ...awkwardItem(random), text: { S: awkwardText(random) } } }, ...large };
    await check(`tree ${seed}`, attributes, 'Tree', async ({ box }, expected) => {
      const closed = box.locator('.holder[aria-expanded=false]');
      while ((await closed.count()) > 0) await closed.first().click();
      // Leaving a name's field renames the attribute, if the field has changed it.
      await box.locator('input.name').evaluateAll((names) => {
        for (const name of names) name.focus();
      });
      const { id, at, ...rest } = expected;
      const fields = fieldsOf({ M: { id, at, ...rest } });
      const index = large ? fields.findIndex(([, holder]) => holder === rest.large) : 2 + random.below(fields.length - 2);
      const field = box.locator('textarea.value, input.value, .truth input').nth(index);
      const [type, holder, place] = fields[index];
      if (type === 'S') {
        const typed = random.pick(TYPED);
        holder[place] += typed;
        await append(field, typed);
      } else if (type === 'BOOL') {
        holder[place] = !holder[place];
        await field.click();
      } else {
        holder[place] = type === 'N' ? `${seed}234567890123456789.0123456789` : btoa(`\xff${awkwardBinary(random)}`);
        await field.fill(holder[place]);
      }
    });
  }
});

test('the JSON views store the edit of one string, and nothing else', async () => {
  for (const seed of seeds(4, 60)) {
    const random = generator(seed);
    const view = seed % 2 === 0 ? 'JSON' : 'DynamoDB JSON';
    const text = `${seed % 4 === 0 ? LARGE : ''}${awkwardText(random)}END`;
    await check(`text ${seed}`, { ...awkwardItem(random), text: { S: text } }, view, async (drawer, expected) => {
      const anchor = (await drawer.text(view)).indexOf('END"') + 3;
      await drawer.box.getByLabel(`Item as ${view}`).evaluate((element, at) => {
        const { view } = element.cmTile ?? element.cmView;
        view.dispatch({ selection: { anchor: at }, scrollIntoView: true });
        view.focus();
      }, anchor);
      const typed = random.pick(TYPED);
      expected.text.S += typed;
      await drawer.page.keyboard.insertText(JSON.stringify(typed).slice(1, -1));
      await drawer.says('Sets text');
    });
  }
});

test('a name keeps its line ends, and a large string becomes a binary of all its bytes', async () => {
  const attributes = { 'a\r\nb': { N: '1' }, large: { S: LARGE }, one: { B: 'AP8=' } };
  await check('converted', attributes, 'Tree', async (drawer, expected) => {
    await append(drawer.box.getByLabel(/^Name of a\s+b$/), 'c');
    await drawer.field('Type of large').selectOption('B');
    await drawer.field('Type of one').selectOption('BS');
    await drawer.field('one.0').focus();
    delete expected['a\r\nb'];
    Object.assign(expected, { 'a\r\nbc': { N: '1' }, large: { B: btoa(LARGE) }, one: { BS: ['AP8='] } });
  });
});

test('half of a surrogate pair, which no table can store, blocks saving', async () => {
  await check('half', { text: { S: 'a' } }, 'Tree', async (drawer, expected) => {
    await append(drawer.field('text'), '‹U+D83D›');
    await drawer.says('text: the string has half of a surrogate pair');
    assert.ok(await drawer.box.locator('.main').isDisabled());
    await append(drawer.field('text'), '‹U+DE00›');
    assert.equal(await drawer.field('text').inputValue(), 'a😀');
    expected.text.S = 'a😀';
  });
});

test('the editor of a key-value store stores the edit of a value, and nothing else', async () => {
  await show();
  const kv = openKv(documents);
  for (const seed of seeds(4, 60)) {
    const random = generator(seed);
    const key = `key${seed}`;
    const [text, typed] = [(seed % 4 === 0 ? LARGE : '') + awkwardText(random), random.pick(TYPED)];
    const others = [awkwardText(random), '\ud83d', 0.1, 10n ** 30n, Uint8Array.of(0, 255), new Set([awkwardText(random)])];
    // A string has a plain field, and an array is edited as JSON.
    const isString = seed % 2 === 0;
    await kv.set(key, isString ? text : [...others, text], { ttlMs: 1e9 });
    const { expiresMs } = await kv.entry(key);
    const drawer = await show(kvTable.TableName, { pk: { S: key }, sk: { S: key } }, key, 'Tree');
    const field = drawer.field('value');
    await field.press('Control+End');
    if (!isString) for (const _ of '"\n]') await field.press('ArrowLeft');
    await drawer.page.keyboard.insertText(isString ? typed : JSON.stringify(typed).slice(1, -1));
    await drawer.page.keyboard.press('Control+s');
    await drawer.told(`Saved ${key}: value`);
    const { version, ...entry } = await kv.entry(key);
    assert.deepEqual(entry, { key, value: isString ? text + typed : [...others, text + typed], expiresMs }, key);
  }
});
