// A property test: on the engine, `expressions()` has the result of explicit placeholders, or both are rejected. `SEED` selects other requests.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { defineTable, expressions } from 'snowglobe/schema';
import { scaled } from '../../support/scale.mjs';
import { generator } from '../support/random.mjs';

const source = readFileSync(new URL('../../../src/expression/reserved.rs', import.meta.url), 'utf8');
const RESERVED = /const RESERVED.*= \[([^\]]*)/.exec(source)[1].match(/\w+/g);
const KEYWORDS = ['AND', 'OR', 'NOT', 'BETWEEN', 'IN', 'SET', 'REMOVE', 'ADD', 'DELETE', 'TRUE', 'FALSE', 'NULL'];
const PLAIN = [
  'size',
  'contains',
  'list_append',
  '__proto__',
  'constructor',
  'toString',
  '_id',
  'notes',
  'in1',
  'n0',
  'n1',
  'v0',
];
const UNUSUAL = ['a.b', 'a[0]', 'a b', '0n0', '#n0', ':v0', 'é', '$&'];
const needsPlaceholder = (name) => UNUSUAL.includes(name) || KEYWORDS.includes(name.toUpperCase());

const TableName = 'Items';
const Key = { user: 'ada', order: 1 };
const db = await Snowglobe.open({
  storage: 'memory',
  template: defineTable(TableName, { key: ['user', 'order'], types: { order: 'N' } }),
});
const doc = db.documentClient();
after(() => db.close());

/** Writes each field's tokens in both forms. A token is syntax, `{ name, isComputed }` or `{ value }`. */
function render(fields, pick) {
  const [short, values, explicit] = [{}, {}, {}];
  let count = 0;
  function forms(token) {
    if (typeof token === 'string') return [token, token];
    const [map, sign, key] = 'name' in token ? ['Names', '#', `n${count++}`] : ['Values', ':', `v${count++}`];
    values[key] = token.name ?? token.value;
    explicit[`ExpressionAttribute${map}`] = { ...explicit[`ExpressionAttribute${map}`], [sign + key]: values[key] };
    const isPlain = 'name' in token && !token.isComputed && !needsPlaceholder(token.name);
    return [isPlain ? token.name : sign + key, sign + key];
  }
  for (const [field, tokens] of Object.entries(fields)) {
    short[field] = explicit[field] = '';
    for (const [own, theirs] of tokens.map(forms)) {
      const wouldMerge = /[\w#:]$/.test(short[field]) && /^\w/.test(own);
      const space = pick(['', '', ' ', '\t', '\r\n ']) || (wouldMerge ? ' ' : '');
      short[field] += space + own;
      explicit[field] += space + theirs;
    }
  }
  return { short, values, explicit };
}

async function execute(method, Item, fields) {
  await doc.put({ TableName, Item });
  const request = { TableName, ...fields, ...(method === 'update' && { Key, ReturnValues: 'ALL_NEW' }) };
  return doc[method](request).then(
    ({ Attributes, Items }) => ({ kind: `${method} of ${Items?.length ?? 1}`, result: Attributes ?? Items }),
    ({ name }) => ({ kind: name }),
  );
}

async function compare(method, Item, fields, pick) {
  const { short, values, explicit } = render(fields, pick);
  const expected = await execute(method, Item, explicit);
  assert.deepEqual(await execute(method, Item, expressions(short, values)), expected, JSON.stringify({ short, explicit }));
  return expected;
}

const anyCase = (word, pick) => pick([word, word.toLowerCase(), word[0] + word.slice(1).toLowerCase()]);

function randomRequest({ pick, below }) {
  const [a, b, c, d] = Array.from({ length: 4 }, () =>
    pick([anyCase(pick(RESERVED), pick), pick(PLAIN), pick([...UNUSUAL, ...KEYWORDS])]),
  );
  const Item = { [a]: 1, [b]: { [a]: 2, [c]: 'ab' }, [c]: [1, { [a]: 'a' }], [d]: new Set([1, 2]), ...Key };
  const oneOf = (...choices) => pick(choices)();
  const word = (keyword) => anyCase(keyword, pick);
  const name = (name) => ({ name, isComputed: below(5) === 0 });
  const value = () => ({ value: pick([1, 2, 'a']) });
  const path = () =>
    pick([
      [name(pick([a, b, d]))],
      [name(b), '.', name(pick([a, c]))],
      [name(c), '[', pick(['0', '10']), ']'],
      [name(c), '[1]', '.', name(a)],
    ]);
  const condition = () =>
    oneOf(
      () => [path(), pick(['=', '<>', '<', '<=', '>', '>=']), oneOf(value, path)],
      () => [path(), word('BETWEEN'), { value: 0 }, word('AND'), { value: 1 }],
      () => [path(), word('IN'), '(', value(), ',', value(), ')'],
      () => [pick(['attribute_exists(', 'attribute_not_exists (']), path(), ')'],
      () => [pick(['begins_with(', 'contains\n(', 'attribute_type(']), path(), ',', { value: pick(['a', 'N']) }, ')'],
      () => [pick(['size(', 'size (']), path(), ')', '>', { value: 1 }],
      () => [word('NOT'), '(', condition(), ')'],
      () => [condition(), word(pick(['AND', 'OR'])), condition()],
    );
  const update = () =>
    oneOf(
      () => [word('SET'), path(), '=', oneOf(value, path), word('REMOVE'), path()],
      () => [word('SET'), path(), '=', 'if_not_exists(', path(), ',', value(), ')', pick(['+', '-']), name(a)],
      () => [word('SET'), name(c), '=', 'list_append(', name(c), ',', { value: [null] }, ')', ',', name(a), '=', value()],
      () => [word('ADD'), name(a), { value: 1 }, word('DELETE'), name(d), { value: new Set([1]) }],
    );
  const keyCondition = [name('user'), '=', { value: 'ada' }, word('AND'), name('order'), '>=', { value: below(3) }];
  const [method, fields] = oneOf(
    () => ['update', { UpdateExpression: update(), ConditionExpression: condition() }],
    () => [
      'query',
      { KeyConditionExpression: keyCondition, FilterExpression: condition(), ProjectionExpression: [path(), ',', path()] },
    ],
  );
  for (const field of Object.keys(fields)) {
    const tokens = fields[field].flat(Infinity);
    const stray = pick([word(pick(KEYWORDS)), pick([...'().,[]!#:"-é', '1', '1a', 'unknown(']), name(a), value()]);
    if (below(6) === 0) tokens.splice(below(tokens.length), below(2), ...pick([[], [stray], [stray]]));
    // Before a parenthesis, a plain name would be a function.
    fields[field] = tokens.map((token, at) => (token.name && tokens[at + 1] === '(' ? { ...token, isComputed: true } : token));
  }
  return [method, Item, fields];
}

test('random valid and invalid expressions', async () => {
  const random = generator(Number(process.env.SEED ?? 1));
  const [requests, counts] = [scaled(500, 20_000), {}];
  for (let count = 0; count < requests; count++) {
    const { kind } = await compare(...randomRequest(random), random.pick);
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
  for (const kind of ['update of 1', 'query of 0', 'query of 1', 'ConditionalCheckFailedException', 'ValidationException']) {
    assert.ok(counts[kind] > requests / 50, JSON.stringify(counts));
  }
});

test('every reserved word is a name, at each level of a path', async () => {
  const { pick } = generator(1);
  assert.equal(RESERVED.length, 573);
  for (const name of [...RESERVED.map((word) => anyCase(word, pick)), ...PLAIN, ...UNUSUAL]) {
    const free = Object.hasOwn(Key, name) ? name.toUpperCase() : name;
    const UpdateExpression = ['SET', { name: free }, '.', { name }, '=', { value: 1 }];
    const { result } = await compare('update', { ...Key, [free]: {} }, { UpdateExpression }, pick);
    assert.deepEqual(result, { ...Key, [free]: { [name]: 1 } });
  }
});

test('a keyword or a literal is never read as an attribute', async () => {
  for (const word of [...KEYWORDS, ...KEYWORDS.map((keyword) => keyword.toLowerCase()), '1', '1e3', "'a'", '"a"']) {
    await assert.rejects(doc.scan({ TableName, ...expressions({ FilterExpression: `done = ${word}` }) }), {
      name: 'ValidationException',
    });
  }
});
