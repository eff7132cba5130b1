// What the line to ask with understands, how it plans to read, and whether the page and DynamoDB find the same.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { source } from './support/source.mjs';

const { read } = await source('views/items/ask/terms.ts');
const { planOf } = await source('views/items/ask/plan.ts');
const { requestOf } = await source('views/items/ask/request.ts');
const { fits } = await source('views/items/ask/fits.ts');
const { kindOfStatement } = await source('views/items/ask/statement.ts');
const { partiql } = await source('views/items/code/partiql.ts');
const { compareNumbers, isNumber } = await source('data/order.ts');

const db = await Snowglobe.open();
after(() => db.close());

/** Requests in DynamoDB JSON, as the console sends them. */
async function call(operation, input) {
  const headers = {
    'x-amz-target': `DynamoDB_20120810.${operation}`,
    'content-type': 'application/x-amz-json-1.0',
    authorization: 'AWS4-HMAC-SHA256 Credential=a/20300101/local-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
  };
  const response = await db.fetch(new Request('http://local/', { method: 'POST', headers, body: JSON.stringify(input) }));
  const output = await response.json();
  if (!response.ok) throw new Error(`${output.__type}: ${output.message}`);
  return output;
}

const key = (AttributeName, KeyType) => ({ AttributeName, KeyType });
const index = (IndexName, keys, projection = { ProjectionType: 'ALL' }) => ({
  IndexName,
  KeySchema: keys,
  Projection: projection,
});
await call('CreateTable', {
  TableName: 'Film',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    ['year', 'N'],
    ['title', 'S'],
    ['genre', 'S'],
    ['rating', 'N'],
    ['released', 'S'],
    ['code', 'B'],
  ].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
  KeySchema: [key('year', 'HASH'), key('title', 'RANGE')],
  GlobalSecondaryIndexes: [
    index('ByGenre', [key('genre', 'HASH'), key('rating', 'RANGE')]),
    index('ByCode', [key('code', 'HASH')], { ProjectionType: 'KEYS_ONLY' }),
  ],
  LocalSecondaryIndexes: [index('ByRelease', [key('year', 'HASH'), key('released', 'RANGE')], { ProjectionType: 'KEYS_ONLY' })],
});
const { Table } = await call('DescribeTable', { TableName: 'Film' });

const S = (text) => ({ S: text });
const N = (text) => ({ N: String(text) });
const long = '12345678901234567890123456789012345678';
const items = [
  { year: N(1999), title: S('The Matrix'), genre: S('Action'), rating: N(8.7), released: S('1999-03-31'), votes: N(380934) },
  { year: N(1999), title: S('The Mummy'), genre: S('Action'), votes: S('380934'), tags: { SS: ['sand', 'matrix'] } },
  { year: N(1999), title: S('Magnolia'), genre: S('Drama'), rating: N(8), votes: N(95000), seen: { BOOL: true } },
  { year: N(2003), title: S('matrix reloaded'), rating: N(7.1), released: S('2003-05-15'), note: S(''), seen: S('true') },
  { year: N(1942), title: S('Casablanca'), genre: S('Drama'), rating: N(8.6), votes: N(-5), note: { NULL: true } },
  { year: N(1942), title: S('Bambi'), code: { B: 'AAE=' }, votes: N(long), cast: { L: [S('Bambi'), N(9)] } },
  { year: N(1), title: S('9'), votes: N(9), size: N(`${long.slice(0, -1)}9`), money: { M: { spent: N(10), 'a.b': S('x') } } },
  { year: N(2), title: S('10'), votes: S('9'), scores: { NS: ['9', '10'] }, 'a b': S('quoted'), '\u{1F3AC}': S('\u{1F3AC}') },
];
for (const Item of items) await call('PutItem', { TableName: 'Film', Item });
const known = new Set(items.flatMap((item) => Object.keys(item)));

/** A line as the page reads it, in short. */
function inShort(line) {
  const { conditions, groups, words, misspellings } = read(line, known);
  const textOf = ({ text, isQuoted }) => (isQuoted ? `"${text}"` : text);
  const clauseOf = ({ join, operands, name, operator, values }) =>
    join === undefined
      ? [name, operator, values.map(textOf).join(', ')].join(' ').trim()
      : `${join === 'NOT' ? join : ''}(${operands.map(clauseOf).join(` ${join} `)})`;
  return [
    ...[...conditions, ...groups].map(clauseOf),
    ...words.map(({ word }) => `~${word}`),
    ...misspellings.map(({ advice }) => `! ${advice}`),
  ].join(' | ');
}

test('a line is read as conditions and words', () => {
  for (const [line, expected] of [
    ['genre = Drama rating >= 8 the', 'genre = Drama | rating >= 8 | ~the'],
    ['genre=Drama, title="The \\"M\\""', 'genre = Drama | title = "The "M""'],
    [
      'votes == 1 votes === 1 votes != 1 votes <> 1 votes =< 1 votes => 1',
      'votes = 1 | votes = 1 | votes <> 1 | votes <> 1 | votes <= 1 | votes >= 1',
    ],
    ['votes ≥ 1 votes≤2 votes ≠ 3', 'votes >= 1 | votes <= 2 | votes <> 3'],
    ['title = “The Matrix” “a b”=‘Ocean’s 11’ „x y“', 'title = "The Matrix" | a b = "Ocean’s 11" | ~x y'],
    [
      'genre in (“A, b”,‘c’) title ~ “say "hi"” title = “The M',
      'genre in "A, b", "c" | title contains "say "hi"" | title = "The M"',
    ],
    ['title = "a “b” c" title = Ocean’s ’70s', 'title = "a “b” c" | title = Ocean’s | ~’70s'],
    ['title ^= The title ~ a title !~ b', 'title begins_with The | title contains a | title not contains b'],
    ['title begins_with The title starts with "A b"', 'title begins_with The | title begins_with "A b"'],
    [
      'begins_with(title, "The M") and contains(title, x) AND NOT contains(title, y)',
      'title begins_with "The M" | title contains x | title not contains y',
    ],
    ['year = 1990..1999 year between 1 and 2', 'year between 1990, 1999 | year between 1, 2'],
    ['genre in (Drama, "A, b") genre in Drama,Comedy the', 'genre in Drama, "A, b" | genre in Drama, Comedy | ~the'],
    [
      'genre exists rating not exists attribute_exists(note) attribute_not_exists(seen)',
      'genre exists | rating not exists | note exists | seen not exists',
    ],
    ['money.spent > 5 cast[0] = Bambi "a b" = quoted', 'money.spent > 5 | cast[0] = Bambi | a b = quoted'],
    ['near [0.1, -2] year = 5', 'near 0.1, -2 | year = 5'],
    ['WHERE year: 1999 AND "genre": "Drama"', 'year = 1999 | genre = "Drama"'],
    // Words stay words, though some of them are operators elsewhere.
    [
      "man in black, pride and prejudice: Schindler's 2001: What?! (x) = 5",
      "~man | ~in | ~black | ~pride | ~and | ~prejudice: | ~Schindler's | ~2001: | ~What?! | ~(x) | ~= | ~5",
    ],
    ['"genre = Drama"', '~genre = Drama'],
    // What cannot be asked is told of with what can.
    ['genre =', 'genre = | ! Syntax error: genre = requires a value'],
    ['year between 5', 'year between | ~5 | ! Syntax error: between requires two values, such as year between 1990 and 1999'],
    ['title like The%', '! LIKE is not supported. Use title contains …, or title begins_with …'],
    ['genre is null', '! IS is not supported. Use genre not exists, or genre = null'],
    ['genre is Drama', '! IS is not supported. Use genre = Drama'],
    ['size(title) > 5', '! size() requires PartiQL: SELECT * FROM … WHERE size(title) > 5'],
    ['genre = A or genre = B', '(genre = A OR genre = B)'],
    ['NOT genre = A', 'NOT(genre = A)'],
    ['not not genre = A', 'genre = A'],
    [
      'genre = A year > 5 || not(votes<1) && note exists the',
      '((genre = A AND year > 5) OR (NOT(votes < 1) AND note exists)) | ~the',
    ],
    [
      'year = 1 and ((genre in (A, B)) or title = "a)" or note exists)',
      'year = 1 | (genre in A, B OR title = "a)" OR note exists)',
    ],
    ['(title = f(x)) genre not in (A) NOT begins_with(title, x)', 'title = f(x) | NOT(genre in A) | NOT(title begins_with x)'],
    ['to be or not to be (500) days or = 1', 'or = 1 | ~to | ~be | ~or | ~not | ~to | ~be | ~(500) | ~days'],
    ['genre = A OR', 'genre = A | ! Syntax error: OR requires a condition on each side'],
    ['genre = A or B', 'genre = A | ~B | ! Syntax error: OR requires a condition on each side'],
    ['NOT matrix', '~matrix | ! Syntax error: NOT requires a condition, such as NOT status = open'],
    ['(genre = A', 'genre = A | ! Syntax error: unmatched ('],
    ['genre = A )', 'genre = A | ! Syntax error: unmatched )'],
    ['(genre = A b)', 'genre = A | ~b | ! Syntax error: only conditions can be in parentheses'],
    [`${'('.repeat(500)}genre = A`, 'genre = A | ! Syntax error: more than 32 nested parentheses'],
  ]) {
    assert.equal(inShort(line), expected, line);
  }
});

test('a line is read in the way that reads least and leaves nothing out', () => {
  for (const [line, via, expected] of [
    ['', '', 'Scan'],
    ['year = 1999', '', 'Query'],
    ['year = 1999 title = "The Matrix"', '', 'GetItem'],
    ['year = 1999 title = "The Matrix" votes > 5', '', 'Query'],
    ['year > 1999', '', 'Scan'],
    // Films without a rating are not in ByGenre.
    ['genre = Action', '', 'Scan, but ByGenre lacks items without rating'],
    ['genre = Action rating > 8', '', 'Query ByGenre'],
    ['genre = Action rating <> 8', '', 'Scan, but ByGenre lacks items without rating'],
    ['genre = Action', 'ByGenre', 'Query ByGenre lacks items without rating'],
    // A local index fetches from the table what it has not copied. A global one cannot.
    ['year = 1999 released > 1999-03', '', 'Query ByRelease'],
    ['code = AAE=', '', 'Scan, but ByCode lacks non-projected attributes'],
    ['year = 1999 title begins_with The', 'ByGenre', 'Scan ByGenre lacks items without genre or rating'],
    ['year = 1999 genre = Drama rating = 8', 'Film', 'Query'],
  ]) {
    const plan = planOf(Table, read(line, known), via);
    const { operation, lacks, shortcut } = plan;
    const way = [operation, plan.index?.IndexName, lacks && `lacks ${lacks}`].filter(Boolean).join(' ');
    assert.equal(shortcut ? `${way}, but ${shortcut.index} lacks ${shortcut.lacks}` : way, expected, `${line} ${via}`);
  }
});

test('the page and DynamoDB find the same, whatever is asked in whatever way', async () => {
  const lines = [
    'year = 1999',
    'year = 1999 title > "The Ma"',
    'year = 1999 title contains M title <> Magnolia',
    'year = 1942 title in (Bambi, x)',
    'year = 1999 title = 9',
    'title = 9',
    'title > 9',
    'genre = Action rating >= 8',
    'genre = Drama rating between 8 and 8.6',
    'votes = 380934',
    'votes = "380934"',
    'votes <> 380934',
    'votes < 10',
    'votes > 9',
    'votes between 5 and 10',
    'votes = 9',
    'votes in (9, -5)',
    `votes = ${long}`,
    `votes > ${long.slice(0, -1)}7`,
    `size > ${long}`,
    `size <= ${long}`,
    'votes = 3.80934e5',
    'votes = 9.0',
    'seen = true',
    'seen = "true"',
    'seen <> true',
    'seen > false',
    'note = null',
    'note = ""',
    'note exists',
    'note not exists',
    'tags contains sand',
    'tags contains san',
    'scores contains 9',
    'cast contains 9',
    'cast contains Bambi',
    'title not contains M',
    'cast[0] = Bambi',
    'cast[1] > 5',
    'money.spent = 10',
    'money.spent exists',
    '"a b" = quoted',
    '\u{1F3AC} = \u{1F3AC}',
    'code = AAE=',
    'title begins_with The',
    'released > 2000',
    'nothing = 5',
    'nothing <> 5',
    'NOT genre = Drama',
    'NOT votes = 9',
    'NOT votes < 10',
    'NOT title not contains M',
    'genre = Drama OR votes = 9 OR note exists',
    'year = 1999 (title = Magnolia OR rating > 8.5)',
    'year = 1999 title = Magnolia NOT (seen = true AND NOT (votes > 5 OR rating between 1 and 2))',
    'genre not in (Drama) rating not between 8 and 9',
  ];
  for (const line of lines) {
    const parsed = read(line, known);
    const expected = items.filter((item) => fits(Table, item, [...parsed.conditions, ...parsed.groups], parsed.words, known));
    for (const via of ['', 'Film', 'ByGenre', 'ByRelease']) {
      const plan = planOf(Table, parsed, via);
      const output = await call(plan.operation, requestOf(plan, known));
      const found = output.Items ?? (output.Item ? [output.Item] : []);
      const titles = (all) => all.map(({ title }) => title.S).sort();
      const inIndex = plan.index
        ? expected.filter((item) => plan.index.KeySchema.every((one) => one.AttributeName in item))
        : expected;
      const picked = found.filter((item) => fits(Table, item, plan.rest, plan.words, known));
      assert.deepEqual(titles(picked), titles(inIndex), `${line} by ${via || 'the best way'}`);
    }
  }
});

test('a malformed statement is still a statement', () => {
  for (const [kind, lines] of [
    ['read', ['SELECT * FRM x', 'select title frm x', 'SELECT', 'SELECT*FROM x', 'SELCT * FROM x', 'select missing from x']],
    ['write', ['DELETE FORM x', 'DELETE * FROM x', 'update x st a = 1', 'UPDATE missing SET a = 1', 'INSERT x']],
    [undefined, ['select', 'selection day', 'update = 5', 'delete exists', '"delete me"', 'from dusk']],
  ]) {
    for (const line of lines) assert.equal(kindOfStatement(line), kind, line);
  }
});

test('the generated PartiQL finds the same items, whatever the names and values contain', async (t) => {
  const Key = { year: N(7), title: S("it's :title #year") };
  const Item = { ...Key, 'dc:title': S('x'), '#a"b': S(':a_b'), 'attribute_exists(a)': S('attribute_exists(b)') };
  await call('PutItem', { TableName: 'Film', Item });
  t.after(() => call('DeleteItem', { TableName: 'Film', Key }));
  const names = new Set([...known, ...Object.keys(Item)]);
  for (const [line, count] of [
    ['"dc:title" = x', 1],
    [`'#a"b' = ":a_b" title = "it's :title #year"`, 1],
    ['"attribute_exists(a)" exists "attribute_exists(a)" contains "attribute_exists(b)"', 1],
    ['NOT genre = Drama', 7],
    ['NOT (genre exists OR votes < 10) year not in (1, 2)', 3],
  ]) {
    const plan = planOf(Table, read(line, names), '');
    const input = requestOf(plan, names);
    const Statement = partiql({ operation: plan.operation, input });
    const { Items } = await call('ExecuteStatement', { Statement });
    assert.deepEqual([Items.length, Items], [count, (await call(plan.operation, input)).Items], Statement);
  }
});

test('words are found in every text, in capitals or not', () => {
  const found = (line) =>
    items.filter((item) => fits(Table, item, [], read(line, known).words, known)).map(({ title }) => title.S);
  assert.deepEqual(found('MATRIX'), ['The Matrix', 'The Mummy', 'matrix reloaded']);
  assert.deepEqual(found('the matrix'), ['The Matrix', 'The Mummy']);
  assert.deepEqual(found('1942'), ['Casablanca', 'Bambi']);
});

test('numbers are compared with all their digits', () => {
  const inOrder = [
    '-1e20',
    `-${long}`,
    '-1.5',
    '-1',
    '0',
    '1e-100',
    '0.1',
    '0.10000000000000000000000000001',
    '1',
    long,
    `${long.slice(0, -1)}9`,
    '1e100',
  ];
  const wrong = ['-1e20', `-${long}`];
  assert.ok(compareNumbers(...wrong) > 0, 'a number of 38 digits is below one of 21');
  const sorted = inOrder.slice(1);
  for (const [at, number] of sorted.entries()) {
    for (const [other, second] of sorted.entries()) {
      assert.equal(Math.sign(compareNumbers(number, second)), Math.sign(at - other), `${number} and ${second}`);
    }
  }
  for (const same of [
    ['1', '1.0'],
    ['100', '1e2'],
    ['-0', '0'],
    ['0.0', '0'],
    ['.5', '0.50'],
  ])
    assert.equal(compareNumbers(...same), 0, same.join());
  for (const [text, expected] of [
    ['5', true],
    ['-.5e3', true],
    ['', false],
    ['.', false],
    ['1e', false],
    ['abc', false],
    ['0x10', false],
    [`${long}1`, false],
    ['1e126', false],
    ['Infinity', false],
  ]) {
    assert.equal(isNumber(text), expected, text);
  }
});
