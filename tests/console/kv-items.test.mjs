// What an edit of a key-value item becomes, compared with what `kv.set()` stores.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { largeSamples } from '../js/kv/large-samples.mjs';
import { assertSame } from '../js/kv/support.mjs';
import { generator, randomText, randomValue } from '../js/support/random.mjs';
import { scaled } from '../support/scale.mjs';
import { source } from './support/source.mjs';

const { formatDoc, isKvTable, KV_TEMPLATE, kvCopy, kvDefect, kvItem, versioned } = await source('data/kv.ts');
const [{ readLine }, { planOf }, { requestOf }, { fits }] = await Promise.all(
  ['kv-line', 'plan', 'request', 'fits'].map((name) => source(`views/items/ask/${name}.ts`)),
);

const db = await Snowglobe.open({ storage: 'memory', template: [kvTable] });
const kv = openKv(db);
after(() => kv.close().then(() => db.close()));

const { TableName } = kvTable;
const S = (text) => ({ S: text });
const N = (number) => ({ N: String(number) });
const KEY = { pk: S('a/'), sk: S('a/b') };
const created = (attributes) => kvItem({ sk: KEY.sk, ...attributes }, KV_TEMPLATE);

/** Sends a request in DynamoDB JSON, as the console does. */
async function call(operation, input) {
  const headers = { 'x-amz-target': `DynamoDB_20120810.${operation}`, 'content-type': 'application/x-amz-json-1.0' };
  const body = JSON.stringify({ TableName, ...input });
  const response = await db.fetch(new Request('http://localhost/', { method: 'POST', headers, body }));
  assert.equal(response.status, 200);
  return response.json();
}

/** The item that the store writes, without its version. */
async function setByStore(key, value, options) {
  await kv.set(key, value, options);
  const { Items } = await call('Scan', { ConsistentRead: true });
  await kv.delete(key);
  const { version, ...item } = Items.find(({ sk }) => sk.S === key);
  return item;
}

test('a typed value is stored as kv.set() stores it', async () => {
  const cases = [
    [{ val: N('0.50') }, 0.5],
    [{ val: N('1e3') }, 1_000],
    [{ val: N('-0') }, 0],
    [{ val: N(2 ** 53) }, 2 ** 53],
    [{ val: S('') }, ''],
    [{ val: S('{"a":1}') }, '{"a":1}'],
    [{ val: S('\ud800') }, '\ud800'],
    [{ val: { B: '' } }, new Uint8Array()],
    [{ val: { B: 'AP8=' } }, Uint8Array.of(0, 255)],
    [{ val: { BOOL: false } }, false],
    [{ val: { NULL: true } }, null],
    [{ val: { L: [N(1), { SS: ['a'] }] } }, [1, new Set(['a'])]],
    [{ val: { M: { $date: S('x'), ['__proto__']: N(1) } } }, { $date: 'x', ['__proto__']: 1 }],
    [{ doc: S(' 7.0 ') }, 7],
    [{ doc: S('-0') }, -0],
    [{ doc: S('"text"') }, 'text'],
    [{ doc: S('{"$bytes":"AP8="}') }, Uint8Array.of(0, 255)],
    [{ doc: S('{\n  "b": 1e2,\n  "1": "\\u0041 1e999"\n}') }, { b: 100, 1: 'A 1e999' }],
    [{ val: S('x'.repeat(400_000)) }, 'x'.repeat(400_000)],
  ];
  for (const [draft, value] of cases) assert.deepEqual(created(draft), await setByStore('a/b', value));
});

test('any stored item is unchanged by opening and saving it', async () => {
  for (let seed = 1; seed <= scaled(100, 5_000); seed += 1) {
    const random = generator(seed);
    const key = random.pick(['k', 'group/', '/path', 'https://host/']) + randomText(random).slice(0, 100);
    const item = await setByStore(key, randomValue(random, 1), random.pick([{}, { ttlMs: 1e9 + random.below(1e9) }]));
    const shown = item.doc ? { ...item, doc: S(formatDoc(item.doc.S, 'indented')) } : item;
    assert.equal(kvDefect(item), undefined, `seed ${seed}`);
    assert.deepEqual(kvItem(shown, item), item, `seed ${seed}`);
    assert.deepEqual(kvItem(kvCopy(shown), KV_TEMPLATE), item, `seed ${seed}`);
  }
});

test('a large value is unchanged by opening and saving it', async () => {
  for (const [key, value] of Object.entries(largeSamples(500_000))) {
    const item = await setByStore(key, value);
    assert.equal(kvDefect(item), undefined, key);
    assertSame(kvItem(item, item), item, key);
  }
});

test('a draft that the store cannot hold is rejected with the reason', () => {
  const val = N(1);
  const cases = [
    [{}, /needs a value/],
    [{ val, doc: S('1') }, /two values/],
    [{ val: N('9007199254740993') }, /value: JavaScript would round 9007199254740993 to 9007199254740992/],
    [{ val: { L: [N('0.1234567890123456789')] } }, /value: JavaScript would round/],
    [{ doc: S('{"id": 12345678901234567891}') }, /value: JavaScript would round/],
    [{ doc: S('[1e999]') }, /to Infinity/],
    [{ doc: S('{\n"a": 1,\n}') }, /value, line 3, column 1: expected a name/],
    [{ doc: S('{"a":1,"a":2}') }, /duplicate name "a"/],
    [{ doc: S('{"$ref":1}') }, /tag \$ref is invalid/],
    [{ doc: S('{"$undefined":true}') }, /must be defined/],
    [{ doc: { M: {} } }, /rename it to val/],
    [{ val: S('é'.repeat(2_000_001)) }, /exceeds 4,000,000 bytes/],
    [{ val, sk: S('') }, /enter the key/],
    [{ val, sk: N(1) }, /enter the key/],
    [{ val, sk: S('é'.repeat(513)) }, /exceeds 1,024 bytes/],
    [{ val, pk: S('flags/'), sk: S('new') }, /Put the whole key in sk/],
    [{ value: val }, /value: in JSON, this attribute is called val/],
    [{ val, ttl: N(1) }, /ttl: the store does not keep/],
    [{ val, expiresMs: S('tomorrow') }, /expiry: enter a time/],
    [{ val, expiresMs: S('2091-02-31') }, /expiry: enter a time/],
    [{ val, expiresMs: S('2091-13-01') }, /expiry: enter a time/],
    [{ val, expires: N(4e12) }, /whole number \(N\) of seconds/],
    [{ val, expiresMs: N(4e9) }, /1970.* is in the past/],
    [{ val, expiresMs: N(4e12), expires: N(5e9) }, /different times/],
  ];
  for (const [draft, message] of cases) assert.throws(() => created(draft), message);
});

test('pk follows sk, and cannot be edited by itself', () => {
  const base = { ...KEY, val: N(1) };
  assert.deepEqual(kvItem({ ...base, sk: S('c/d') }, base).pk, S('c/'));
  assert.deepEqual(created({ pk: KEY.sk, val: N(1) }), base);
  for (const pk of [S('c/'), KEY.sk]) assert.throws(() => kvItem({ ...base, pk }, base), /derived from the key/);
});

test('an edit of either attribute of the expiry takes effect', () => {
  const plain = { ...KEY, val: N(1) };
  const expiring = (ms, seconds) => ({ ...plain, ...(ms && { expiresMs: N(ms) }), ...(seconds && { expires: N(seconds) }) });
  const base = expiring(4e12 + 1, 4e9 + 1);
  assert.deepEqual(kvItem(expiring(5e12 + 1, 4e9 + 1), base), expiring(5e12 + 1, 5e9 + 1));
  assert.deepEqual(kvItem(expiring(4e12 + 1, 5e9), base), expiring(5e12, 5e9));
  assert.deepEqual(kvItem(expiring(5e12), base), expiring(5e12, 5e9));
  assert.deepEqual(kvItem(expiring(4e12 + 1), base), plain);
  assert.deepEqual(kvItem(expiring(undefined, 4e9 + 1), base), plain);
  const midnight = new Date(2091, 0, 31).getTime();
  assert.deepEqual(kvItem({ ...base, expiresMs: S('2091-01-31') }, base), expiring(midnight, midnight / 1_000));
  // Hand-written items keep the expiry that they had.
  for (const item of [expiring(undefined, 4e9), expiring(4e12), expiring(4e12, 7)])
    assert.deepEqual(kvItem(item, item), expiring(4e12, 4e9));
});

test('an item has a defect exactly if the store cannot return it', async () => {
  const values = [N(1), N(0.5), N(2 ** 53), S(''), S('1'), S('[1,]'), { B: '' }, { B: 'AA==' }, { BOOL: true }, { M: {} }];
  const attributes = [{}, ...values.flatMap((value) => [{ val: value }, { doc: value }, { val: value, doc: S('1') }])];
  for (const Item of attributes.map((one) => ({ ...KEY, ...one }))) {
    await call('PutItem', { Item });
    const message = await kv.get('a/b').then(
      () => undefined,
      (error) => error.message,
    );
    assert.equal(kvDefect(Item)?.message, message, JSON.stringify(Item));
  }
  await kv.delete('a/b');
  assert.equal(kvDefect({ pk: KEY.sk, sk: KEY.sk, val: N(1) }).label, 'Wrong pk');
});

test('a table with another name or other keys is an ordinary table', () => {
  const [pk, sk] = kvTable.AttributeDefinitions;
  const [hash, range] = kvTable.KeySchema;
  assert.ok(isKvTable(kvTable));
  for (const difference of [
    { TableName: 'Other' },
    { KeySchema: [hash] },
    { KeySchema: [range, hash] },
    { AttributeDefinitions: [pk, { ...sk, AttributeType: 'N' }] },
  ]) {
    const table = { ...kvTable, ...difference };
    assert.equal(isKvTable(table), false);
    assert.deepEqual(versioned(table, KEY), KEY);
  }
});

test('a query finds entries by key, value and expiry', async () => {
  const values = {
    'q/int': 5,
    'q/half': 0.5,
    'q/text': 'true',
    'q/flag': true,
    'q/map': { on: true },
    'q/empty': '',
    'http://q/': 20,
  };
  for (const [key, value] of Object.entries(values)) await kv.set(key, value, value === 5 ? { ttlMs: 1e9 } : {});
  const known = new Set(['pk', 'sk']);
  const cases = [
    ['key = q/int', 'GetItem', 'q/int'],
    ['key: "http://q/"', 'GetItem', 'http://q/'],
    ['key = q/none', 'GetItem', ''],
    ['key begins_with q/h', 'Query', 'q/half'],
    ['key begins_with http://', 'Scan', 'http://q/'],
    ['key = q/int OR key = q/map', 'Scan', 'q/int q/map'],
    ['key = q/int value = 6', 'Query', ''],
    ['sk = q/int val = 5', 'Scan', 'q/int'],
    ['value = 0.50', 'Scan', 'q/half'],
    ['value = true', 'Scan', 'q/flag q/text'],
    ['value = "true"', 'Scan', 'q/text'],
    ['value = ""', 'Scan', 'q/empty'],
    [`value = '{ "on": true }'`, 'Scan', 'q/map'],
    ['value in (5, 0.5)', 'Scan', 'q/half q/int'],
    ['value contains true', 'Scan', 'q/flag q/map q/text'],
    ['key ^= q/ value <> true value not contains on', 'Query', 'q/empty q/half q/int'],
    ['NOT value <> 5', 'Scan', 'q/int'],
    ['value > 0.1', 'Scan', 'http://q/ q/half q/int'],
    ['value between 0 and 10 OR value = 20', 'Scan', 'http://q/ q/half q/int'],
    ['value not exists', 'Scan', ''],
    ['expiry exists', 'Scan', 'q/int'],
    ['expiry between 2020-01-31 and 2999-01-31T18:00', 'Scan', 'q/int'],
    ['expiry < 2020-01-31', 'Scan', ''],
  ];
  for (const [text, operation, keys] of cases) {
    const line = readLine(kvTable, text, known);
    const plan = planOf(kvTable, line, '');
    const { Item, Items = Item ? [Item] : [] } = await call(plan.operation, {
      ...requestOf(plan, known),
      ConsistentRead: true,
    });
    const found = Items.filter((item) => fits(kvTable, item, plan.rest, plan.words, known)).map(({ sk }) => sk.S);
    assert.deepEqual([line.misspellings, plan.operation, found.sort().join(' ')], [[], operation, keys], text);
  }
  assert.match(readLine(kvTable, 'expiry < soon', known).misspellings[0].advice, /requires a time/);
  assert.match(readLine(kvTable, 'value.on = true', known).misspellings[0].advice, /value contains/);
  assert.equal(readLine({ ...kvTable, TableName: 'Other' }, 'key = a', known).conditions[0].name, 'key');
});

test('an item of a store gets a new version under any table name, and another item keeps its own', () => {
  const table = { ...kvTable, TableName: 'Sessions' };
  const item = { ...KEY, val: S('x'), version: S('0123456789abcdef') };
  assert.notDeepEqual(versioned(table, item).version, item.version);
  const other = { ...item, version: S('4.10') };
  assert.deepEqual(versioned(table, other), other);
});
