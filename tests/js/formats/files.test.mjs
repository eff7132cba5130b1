// Files of items as people save them: the same items as from the clean file, or a message with the line and the cause.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { readAll, writeAll } from '../support/item-files.mjs';

const movies = {
  name: 'Movie',
  keys: ['year', 'title'],
  types: new Map([
    ['year', 'N'],
    ['title', 'S'],
  ]),
};

const read = (bytes, options = {}, { table = movies, length = 7 } = {}) => readAll(bytes, table, options, length);

const rush = { year: { N: '2013' }, title: { S: 'Rush' }, rating: { N: '8.1' }, seen: { BOOL: true } };
const heat = { year: { N: '1995' }, title: { S: 'Heat, "the"\nfilm' }, rating: { N: '8.3' }, seen: { BOOL: false } };
const burn = { year: { N: '2008' }, title: { S: 'Burn' }, seen: { BOOL: false } };
const all = [rush, heat, burn];

const clean = 'year,title,rating,seen\n2013,Rush,8.1,true\n1995,"Heat, ""the""\nfilm",8.3,false\n2008,Burn,,false\n';

describe('separated values', () => {
  const spelled = {
    'as programs write them': clean,
    'with the line ends of Windows': clean.replace(/\n(?!film)/g, '\r\n'),
    'with a byte-order mark': `\ufeff${clean}`,
    'in UTF-16': Buffer.from(`\ufeff${clean}`, 'utf16le'),
    'with semicolons':
      'sep=;\r\nyear;title;rating;seen\r\n2013;Rush;8.1;TRUE\r\n1995;"Heat, ""the""\nfilm";8.3;FALSE\r\n2008;Burn;;FALSE',
    'with tabs':
      'year\ttitle\trating\tseen\n2013\tRush\t8.1\ttrue\n1995\t"Heat, ""the""\nfilm"\t8.3\tfalse\n2008\tBurn\t\tfalse',
    'with other quotes': `'year','title','rating','seen'\n'2013','Rush','8.1','true'\n'1995','Heat, "the"\nfilm','8.3','false'\n'2008','Burn','','false'\n`,
    'with backslashes before quotes': clean.replace('""the""', '\\"the\\"'),
    'with a title and empty rows above the header': `All films\nSeptember,,,\n\n${clean}`,
    'with spaces, empty rows and a second header': clean
      .replace('2013,Rush,', ' 2013 , Rush , ')
      .replace('2008', ',,,\n\nyear,title,rating,seen\n2008'),
    'with names as spreadsheets write them': clean.replace('year,title', 'YEAR, Title '),
    'with commas before decimals': clean.replaceAll(',', ';').replace('Heat;', 'Heat,').replaceAll('8.', '8,'),
    'copied with the lines around it': `\`\`\`csv\n${clean}\`\`\`\n`,
    'in UTF-16, with a title in Japanese above the header': Buffer.from(`\ufeff映画\n${clean}`, 'utf16le'),
    'with spaces in the quotes around numbers': clean.replace('8.1', '" 8.1 "'),
    'with numbers before the rows, as pandas and R write them': clean
      .replace('year', ',year')
      .replace('2013', '0,2013')
      .replace('1995', '1,1995')
      .replace('2008', '2,2008'),
    'with empty columns at the end': clean.replace(/^(year.*|2013.*|2008.*)$/gm, '$1,,'),
  };
  for (const [how, text] of Object.entries(spelled)) {
    test(how, async () => {
      assert.deepEqual(await read(text), all);
      assert.deepEqual(await read(text, {}, { length: 1 }), all);
    });
  }

  test('a line below the header may start with a bracket', async () => {
    const text = 'title,year,note\n[REC],2007,"see\n{1}"\n';
    assert.deepEqual(await read(text), [{ title: { S: '[REC]' }, year: { N: '2007' }, note: { S: 'see\n{1}' } }]);
  });

  test('a file without a header takes the names that are given', async () => {
    const rows = clean.slice(clean.indexOf('\n') + 1);
    assert.deepEqual(await read(rows, { columns: ['year', 'title', 'rating', 'seen'] }), all);
  });

  test('numbers that can be meant in two ways are read once it is said how', async () => {
    const text = 'year;title;votes\n2013;Rush;1,234\n';
    await assert.rejects(read(text), { line: 2, remedy: 'decimal', message: /^line 2: 1,234 could be 1234 or 1\.234\./ });
    for (const [decimal, votes] of [
      [',', '1.234'],
      ['.', '1234'],
    ]) {
      assert.deepEqual((await read(text, { decimal }))[0].votes, { N: votes });
    }
    assert.deepEqual((await read(text, { types: { votes: 'S' } }))[0].votes, { S: '1,234' });
    assert.deepEqual((await read(`${text}1995;Heat;1.234,5\n`))[0].votes, { N: '1.234' });
  });

  test('a placeholder among numbers leaves them numbers, however they are written', async () => {
    const table = { keys: ['id'], types: new Map([['id', 'S']]) };
    const totals = async (text, options = {}) => {
      const strays = [];
      const onColumns = ({ changes }) =>
        strays.push(...changes.filter(({ reason }) => /^omitted/.test(reason)).map(({ line }) => line));
      const items = await read(text, { ...options, onColumns }, { table, length: 65_536 });
      return [items.map(({ total }) => total), strays];
    };
    const stray = 3;
    const mixed = [{ N: '3.50' }, undefined, { N: '12' }];
    assert.deepEqual(await totals('id;total\na;3,50\nb;n/a\nc;12\n'), [mixed, [stray]]);
    assert.deepEqual(await totals('id;total\na;3,50\nb;n/a\nc;n/a\nd;n/a\n'), [
      [mixed[0], mixed[1], mixed[1], mixed[1]],
      [stray],
    ]);
    assert.deepEqual(await totals('id,total\na,"3,50"\nb,n/a\nc,12\n', { decimal: ',' }), [mixed, [stray]]);
    assert.deepEqual(await totals('id,total\na,"1,250"\nb,n/a\nc,"1,02"\nd,5\n'), [
      [{ N: '1.250' }, undefined, { N: '1.02' }, { N: '5' }],
      [stray],
    ]);
    assert.deepEqual(await totals('id,total\na,"1,2"\nb,5\n', { types: { total: 'N' } }), [[{ N: '1.2' }, { N: '5' }], []]);
    assert.deepEqual(await totals('id,total\na,5\nb,null\n'), [[{ N: '5' }, { NULL: true }], []]);
    const rows = Array.from({ length: 20_000 }, (_, n) => `${n};${n},5\n`).join('');
    assert.deepEqual((await totals(`id;total\n${rows}b;n/a\nc;n/a\n`))[1], [20_002]);
    await assert.rejects(totals('id;total\na;1,234\nb;n/a\n'), { line: 2, remedy: 'decimal' });
  });

  test('negative numbers as accountants write them', async () => {
    const text = 'year;title;balance;note\n2013;Rush;3,50;(1)\n1995;Heat;(1.250,75);(2)\n2008;Burn;20,00-;(3)\n';
    const items = await read(text);
    assert.deepEqual(
      items.map(({ balance, note }) => [balance.N, note.S]),
      [
        ['3.50', '(1)'],
        ['-1250.75', '(2)'],
        ['-20.00', '(3)'],
      ],
    );
  });

  test('a minus may be the one of typographers, or a wide one', async () => {
    const found = await read('year,title,change\n1,a,\u22127.5\n2,b,\uff0d３\n3,c,-1\n');
    assert.deepEqual(
      found.map(({ change }) => change),
      [{ N: '-7.5' }, { N: '-3' }, { N: '-1' }],
    );
  });

  test('codes that look like numbers stay as they are', async () => {
    const [one, other] = await read('year,title,zip,phone,id\n2013,Rush,01234,+4930123,7\n2014,Burn,56789,0,x7\n');
    assert.deepEqual([one.zip, one.phone, one.id], [{ S: '01234' }, { S: '+4930123' }, { S: '7' }]);
    assert.deepEqual([other.zip, other.id], [{ S: '56789' }, { S: 'x7' }]);
  });

  const zip = (name) => Buffer.concat([Buffer.from('PK\x03\x04'), Buffer.alloc(26), Buffer.from(name)]);
  const refused = [
    ['a key that is no number', clean.replace('2008', '#REF!'), /^line 5: year must be a number, but is '#REF!'/],
    [
      'no header',
      clean.slice(clean.indexOf('\n') + 1),
      /^line 1: no header row contains the table's key \(year, title\)\. If .* 4 columns/,
    ],
    [
      'texts in a column without a name',
      clean.replace('year', ',year').replace('2013', 'a,2013'),
      /^line 2: column 1 has no name/,
    ],
    ['two columns of one name', clean.replace('seen', 'rating'), /^line 1: duplicate column rating/],
    [
      'more cells than columns',
      `${clean}1999,Magnolia,8,true,x\n`,
      /^line 6: the row has 5 cells, but the header has 4: unexpected value 'x'/,
    ],
    ['a quote without an end', `${clean}1999,"Magnolia,8,true\n`, /^line 6: a quote in this row is not closed/],
    ['a total below', `${clean},3 films,,\n`, /^line 6: missing key attribute year\. The item has title/],
    ['another encoding', Buffer.from(clean.replace('Burn', 'Am\u00e9lie'), 'latin1'), /^line 5: the file is not valid UTF-8\./],
    [
      'an Excel workbook',
      zip('[Content_Types].xml'),
      /^this is an office document, such as an Excel workbook\. Save .* as CSV$/,
    ],
    ['UTF-16 without a byte-order mark', Buffer.from(clean, 'utf16le'), /^the file has zero bytes, like UTF-16 without/],
    ['an old Excel workbook', Buffer.from('d0cf11e0a1b11ae1', 'hex'), /^this is an office document/],
    ['a data file of DynamoDB Local', 'SQLite format 3\0', /^this is a SQLite database, .* DynamoDB Local.* snowglobe copy/],
    ['a zip archive', zip('films.csv'), /^this is a zip archive\. Extract it first$/],
  ];
  for (const [what, text, message] of refused) {
    test(`refuses ${what}`, async () => assert.rejects(read(text), { name: 'FileError', message }));
  }

  test('an encoding can be named', async () => {
    const bytes = Buffer.from(clean.replace('Burn', 'Am\u00e9lie'), 'latin1');
    assert.equal((await read(bytes, { encoding: 'windows-1252' }))[2].title.S, 'Am\u00e9lie');
    assert.deepEqual(await read(Buffer.from(clean, 'utf16le'), { encoding: 'utf-16le' }), all);
  });
});

describe('JSON', () => {
  const plain = [
    { year: 2013, title: 'Rush', rating: 8.1, seen: true },
    { year: 1995, title: 'Heat, "the"\nfilm', rating: 8.3, seen: false },
    { year: 2008, title: 'Burn', seen: false },
  ];
  const puts = (items) => items.map((Item) => ({ PutRequest: { Item } }));
  const lines = (values) => values.map((value) => `${JSON.stringify(value)}\n`).join('');
  const spelled = {
    'a list': JSON.stringify(plain),
    'a list over many lines, in UTF-16': Buffer.from(`\ufeff${JSON.stringify(plain, null, 2)}`, 'utf16le'),
    'a value a line': lines(plain),
    'copied with the lines around it': `\`\`\`json\n${JSON.stringify(plain, null, 2)}\n\`\`\`\n`,
    'values over many lines': plain.map((value) => JSON.stringify(value, null, 2)).join('\n'),
    'DynamoDB JSON': lines(all),
    'what AWS exports': lines(all.map((Item) => ({ Item }))),
    'the answer to a scan': JSON.stringify({ Items: all, Count: 3, ScannedCount: 3, ConsumedCapacity: null }, null, 4),
    'answers to a scan after one another': lines([
      { Items: all.slice(0, 2), Count: 2, LastEvaluatedKey: rush },
      { Items: [burn], Count: 1 },
    ]),
    'a response that begins with its count': JSON.stringify({ Count: 3, Items: all, ScannedCount: 3 }),
    'a response of a document client': JSON.stringify({ $metadata: { httpStatusCode: 200 }, Count: 3, Items: plain }),
    'responses in a list, one of them empty': JSON.stringify([{ Items: all }, { Count: 0, Items: [] }]),
    'responses to GetItem': lines(all.map((Item) => ({ Item, ResponseMetadata: { RetryAttempts: 0 } }))),
    'a response to BatchGetItem': JSON.stringify({ Responses: { Movie: all }, UnprocessedKeys: {} }),
    'a list under a name': JSON.stringify({ movies: plain }),
    'the input of BatchWriteItem': JSON.stringify({ RequestItems: { Movie: puts(all) } }),
    'a batch for two tables': JSON.stringify({ Other: puts([rush]), Movie: puts(all) }),
    'the input of BatchWriteItem for two tables': JSON.stringify({ RequestItems: { Movie: puts(all), Other: puts([rush]) } }),
    'responses to BatchGetItem for two tables': JSON.stringify([{ Responses: { Other: [rush], Movie: all } }]),
    'the input of TransactWriteItems': JSON.stringify({
      TransactItems: [{ Delete: { TableName: 'Other' } }, ...all.map((Item) => ({ Put: { TableName: 'Movie', Item } }))],
    }),
    'a request for a batch': JSON.stringify({ Movie: puts(all) }),
  };
  for (const [how, text] of Object.entries(spelled)) {
    test(how, async () => {
      assert.deepEqual(await read(text), all);
      assert.deepEqual(await read(text, {}, { length: 1 }), all);
      assert.deepEqual(await read(text, {}, { length: 1_000_000 }), all);
    });
  }

  const keyed = (name, type) => ({ table: { keys: [name], types: new Map([[name, type]]) } });
  const size = { M: { S: { S: 'small' } } };

  test('DynamoDB JSON is recognised with every type of key', async () => {
    for (const id of [{ S: 'a' }, { N: '1' }, { B: 'AAEC' }]) {
      const item = { id, name: { S: 'x' }, none: { NULL: true }, list: { L: [{ BOOL: true }] } };
      const table = keyed('id', Object.keys(id)[0]);
      for (const value of [item, { Item: item }, { Count: 1, Items: [item] }])
        assert.deepEqual(await read(JSON.stringify(value), {}, table), [item]);
      await assert.rejects(read(JSON.stringify({ ...item, age: 5 }), {}, table), /age is 5; expected DynamoDB JSON/);
      await assert.rejects(read(JSON.stringify({ id, age: { N: 5 } }), {}, table), /age is {"N":5}; expected DynamoDB JSON/);
    }
  });

  test('beside a plain key, maps that resemble DynamoDB JSON stay maps', async () => {
    assert.deepEqual(await read('{"id":"a","size":{"S":"small"},"stock":{"M":{"red":3}}}', {}, keyed('id', 'S')), [
      { id: { S: 'a' }, size, stock: { M: { M: { M: { red: { N: '3' } } } } } },
    ]);
    assert.deepEqual(await read('{"id":12345678901234567890,"size":{"S":"small"}}', {}, keyed('id', 'N')), [
      { id: { N: '12345678901234567890' }, size },
    ]);
  });

  test('such maps survive an export with every type of key', async () => {
    for (const id of [{ S: 'a' }, { N: '1' }, { N: '12345678901234567890' }, { B: 'AAEC' }]) {
      const items = [
        { id, size },
        { id, size, count: { N: '1' }, odd: { M: { N: { N: '5' } } } },
      ];
      for (const form of ['json', 'jsonl', 'dynamodb'])
        assert.deepEqual(await read(writeAll(form, [items]), {}, keyed('id', Object.keys(id)[0])), items);
    }
  });

  test('attributes and keys may have the names of wrappers', async () => {
    assert.deepEqual(await read('{"Items":[{"id":{"S":"b"}}],"id":"a"}', {}, keyed('id', 'S')), [
      { Items: { L: [{ M: { id: { M: { S: { S: 'b' } } } } }] }, id: { S: 'a' } },
    ]);
    for (const name of ['Item', 'Items', 'Count']) {
      const item = { [name]: { S: 'a' } };
      for (const value of [item, { [name]: 'a' }, { Item: item }, { Items: [item], Count: 1, ScannedCount: 1 }])
        assert.deepEqual(await read(JSON.stringify(value), {}, keyed(name, 'S')), [item], JSON.stringify(value));
    }
  });

  test('a response may be longer than the longest value', async () => {
    const Items = Array.from({ length: 200 }, (_, n) => ({ year: { N: `${n}` }, title: { S: 'x'.repeat(100_000) } }));
    const long = (value) => read(JSON.stringify(value), {}, { length: 65_536 });
    assert.deepEqual(await long({ Count: 200, Items, ScannedCount: 200 }), Items);
    await assert.rejects(long({ Films: Items, Other: [rush] }), /has other fields, which may contain more items/);
  });

  test('all digits of a number, and what plain JSON has no word for', async () => {
    const text =
      '{"year":1e3,"title":"a 12345678901234567890","big":12345678901234567890.10,"tags":{"SS":["a"]},"none":null,"map":{"S":1}}';
    const [item] = await read(text);
    assert.deepEqual(item, {
      year: { N: '1e3' },
      title: { S: 'a 12345678901234567890' },
      big: { N: '12345678901234567890.10' },
      tags: { SS: ['a'] },
      none: { NULL: true },
      map: { M: { S: { N: '1' } } },
    });
  });

  const refused = [
    ['a missing bracket', '[{"year":1,"title":"a"}\n', /^line 2: the array is not closed\. The file may be truncated/],
    [
      'half a value',
      '{"year":1,"title":"a"}\n{"year":1,\n',
      /^line 2: expected a name in double quotes, found the end of the input/,
    ],
    ['a fault in the middle', '[\n{"year":1,"title":"a"},\n{"year":1,\n"title":NaN}]', /^line 4: expected a value, found NaN$/],
    ['a no-break space', '{"year":\u00a01,"title":"a"}', /^line 1: expected a value, found the character U\+00A0$/],
    ["Python's True", '{"year":1,"title":"a","seen":True}', /^line 1: expected a value, found True$/],
    ['a comment', '// films\n{"year":1,"title":"a"}', /^line 1: expected a value, found \/$/],
    ['a bracket too many', '{"year":1,"title":"a"}]', /^line 1: expected a value, found ]$/],
    ['a response that is cut off in its list', '{"Items":[{"year":1,"title":"a"}', /^line 1: the array is not closed/],
    ['a response that is cut off after its list', '{"Items":[{"year":1,"title":"a"}],"Count"', /is not closed/],
    ['two lists of one name', '{"Items":[{"year":1,"title":"a"}],"Items":[{"year":2,"title":"a"}]}', /is not valid JSON/],
    ['a name twice', '{"year":1,"title":"a","x":1,"x":2}', /^line 1: duplicate name "x"/],
    [
      'extreme nesting',
      `{"year":1,"title":"a","x":${'['.repeat(20_000)}${']'.repeat(20_000)}}`,
      /^line 1: values are nested more/,
    ],
    ['a request to delete', '{"Movie":[\n{"DeleteRequest":{"Key":{}}}]}', /^line 2: missing key attribute year/],
    [
      'a batch for other tables',
      JSON.stringify({ A: puts(all), B: puts(all) }),
      /^line 1: the items are for the tables A, B, not for Movie/,
    ],
    ['an invalid item in a batch', '{"RequestItems":{"Movie":[\n{"PutRequest":{"Item":{}}}]}}', /^line 2: missing key/],
    ['an empty list in an object without the key', '{"cast":[]}', /^line 1: missing key attribute year/],
    [
      'a nested value without its type',
      '{"year":{"N":"1"},"title":{"S":"a"},"x":{"M":{"y":{"L":[1]}}}}',
      /^line 1: x\.y\[0] is 1; expected DynamoDB JSON/,
    ],
    ['other things than items', '[1]', /^line 1: expected an object, found 1$/],
    ['an item without its key', '\n{"year":1}', /^line 2: missing key attribute title\. The item has year/],
    [
      'a value without its type',
      '{"year":{"N":"1"},"title":{"S":"a"},"x":{"N":5}}',
      /^line 1: x is {"N":5}; expected DynamoDB JSON/,
    ],
  ];
  for (const [what, text, message] of refused) {
    test(`refuses ${what}`, async () => assert.rejects(read(text), { name: 'FileError', message }));
  }
});
