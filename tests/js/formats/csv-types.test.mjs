// The types of CSV columns, and the cells of other programs' exports.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAll, tableWith } from '../support/item-files.mjs';
import { generator } from '../support/random.mjs';

const table = tableWith({ id: 'S' });
const quoted = (cell) => `"${cell.replaceAll('"', '""')}"`;
const strings = (cells) => cells.map((S) => ({ S }));

/** The values of a column with these cells, and the warnings about it. */
async function column(cells, options = {}, delimiter = ',', into = table) {
  const rows = [['id', 'x'], ...cells.map((cell, index) => [`k${index}`, quoted(cell)])];
  let warnings;
  const onColumns = (columns) => {
    warnings = columns.warnings.map(({ line, reason, remedy }) => `${line}: ${reason} (${remedy})`);
  };
  const items = await readAll(rows.map((row) => row.join(delimiter)).join('\n'), into, { ...options, onColumns });
  return { values: items.map(({ x }) => x), warnings };
}

test('in a column of strings, every bare cell is a string', async () => {
  for (const cells of [
    ['AB12', 'XY9', 'QQ', 'Z1', '12E3', '1.10', 'True'],
    ['9f3a2c1', 'deadbee', '123e456', '1234567'],
    ['Rush', 'Heat', 'Up', '300', '[1]', '{"a":1}', '"Heroes"'],
    ['S', 'M', 'L', '38', 'S', 'M', 'L', '38'],
    [...Array.from({ length: 1_001 }, (_, n) => `a${n}`), ...Array(2_000).fill('5')],
    ['01234', '56789', '12345'],
    ['1'.repeat(40), '2'.repeat(40)],
  ])
    assert.deepEqual(await column(cells), { values: strings(cells), warnings: [] });
});

test('a quoted cell of DynamoDB JSON with leading spaces stays a string, with a warning', async () => {
  for (const cell of ['[{"S":"red"}]', '{"a":{"N":"1"}}', '{"SS":["a"]}', '{"N":"1"}']) {
    const padded = ` ${cell} `;
    for (const [others, line, reason] of [
      [[cell, cell], 4, 'which is a string because of its surrounding spaces'],
      [[padded], 2, 'which is a string because of its surrounding spaces, the first of 2'],
      [Array.from({ length: 1_001 }, (_, n) => `a${n}`), 1_003, 'which is a string because of its surrounding spaces'],
    ]) {
      const { values, warnings } = await column([...others, padded]);
      assert.deepEqual([values.at(-1), warnings], [{ S: padded }, [`${line}: x is '${padded}', ${reason} (types)`]]);
    }
    assert.deepEqual((await column([cell, `${cell} `, ' text '])).warnings, []);
  }
  assert.deepEqual(await column([' [{"S":"a"}] '], { types: { x: 'L' } }), { values: [{ L: [{ S: 'a' }] }], warnings: [] });
});

test('IP addresses are not numbers with thousands separators', async () => {
  const addresses = ['192.168.100.200', '10.100.100.255'];
  for (const delimiter of ';\t') assert.deepEqual((await column(addresses, {}, delimiter)).values, strings(addresses));
  assert.deepEqual((await column(['1.200.000.000', '1.234.567.890'], {}, ';')).values, [
    { N: '1200000000' },
    { N: '1234567890' },
  ]);
});

test('rules and footers are not items', async () => {
  for (const text of [
    'id,x\na,1\n\x1a',
    ' id | x\n----+---\n a  | 1\n(1 row)\n',
    'id,x\n--,--\na,1\n\n(1 rows affected)\n',
    '| id | x |\n|:---|--:|\n| a | 1 |',
  ])
    assert.deepEqual(await readAll(text, table), [{ id: { S: 'a' }, x: { N: '1' } }], text);
  assert.deepEqual(await readAll('id\n--\n(2 rows)', table), [{ id: { S: '--' } }, { id: { S: '(2 rows)' } }]);
});

test('a total gets a warning, and so does a short last row, unless other rows are short too', async () => {
  for (const [text, expected] of [
    ['id,x,y\na,1,2\nb,3', [3]],
    ['id,x,y\na,b,2\nTotal,,2', [3]],
    ['id,x,y\na,1\nb,3', []],
    ['id,x,y\na,1\nb,3,4', []],
  ]) {
    const lines = [];
    await readAll(text, table, { onColumns: ({ warnings }) => lines.push(...warnings.map(({ line }) => line)) });
    assert.deepEqual(lines, expected, text);
  }
});

test('a column that could have another type gets a warning', async () => {
  for (const [cells, warning] of [
    [['12', '14', '12a'], "4: x is '12a', so the numbers in this column are strings too (types)"],
    [['QQ', '12E3', '1.10'], "2: x is 'QQ', so the numbers in this column are strings too (types)"],
    [['3,50', '4.5'], "2: x is '3,50', so the numbers in this column are strings too (decimal)"],
    [['4.10', '5.04', '6.06 LTS'], "4: x is '6.06 LTS', so the numbers in this column are strings too (types)"],
    [['3.9', '3.10', '3.11'], "3: x is '3.10', so the numbers in this column are strings too (types)"],
    [['38', '40', 'n/a', 'XL', '42'], "5: x is 'XL', so the numbers in this column are strings too (types)"],
    [['1', '2', '#ff0000'], "4: x is '#ff0000', so the numbers in this column are strings too (types)"],
    [['1', '2', '+15550100123'], "4: x is '+15550100123', so the numbers in this column are strings too (types)"],
    [['{"a":1}', '{"b":2}', 'text'], "4: x is 'text', so the JSON values in this column are strings too (types)"],
    [['TRUE', 'false', '1'], "4: x is '1', so the Booleans in this column are strings too (types)"],
    [['{"a","b"}', '{"c"}'], `2: x is '{"a","b"}', which is a string unless the column has the type SS, NS or BS (types)`],
    [['Smith', 'null'], "3: x is 'null', which is a string in a column of strings (nullText)"],
  ])
    assert.deepEqual(await column(cells), { values: strings(cells), warnings: [warning] });
});

test('prices with trailing zeros are no versions', async () => {
  for (const cells of [
    ['3.10', '3.90', '3.11'],
    ['3.1', '3.9', '4.20'],
    ['3.9', '3.10', '-1.5'],
  ])
    assert.deepEqual(await column(cells), { values: cells.map((N) => ({ N })), warnings: [] });
});

test('placeholders are omitted, except among strings', async () => {
  assert.deepEqual((await column(['90', '\\N', '45', '#DIV/0!'])).values, [{ N: '90' }, undefined, { N: '45' }, undefined]);
  assert.deepEqual((await column(['true', '-', 'null'])).values, [{ BOOL: true }, undefined, { NULL: true }]);
  assert.deepEqual((await column(['DE', 'NA', '-'])).values, strings(['DE', 'NA', '-']));
});

test('amounts as banks write them', async () => {
  for (const [delimiter, cells, numbers] of [
    [';', ['-12,50', '+40,00', '-3,10'], [-12.5, 40, -3.1]],
    [';', ['+40,00', '+3,10'], [40, 3.1]],
    [',', ['+2500000', '-3'], [2_500_000, -3]],
    [';', ['950,00', '1 234,50', '12,00'], [950, 1234.5, 12]],
    [',', ['1,250', '0,750', '2,125'], [1.25, 0.75, 2.125]],
    [',', ['-8,78', '750,00'], [-8.78, 750]],
    [',', ['1,250', '12,500'], [1250, 12_500]],
  ]) {
    const { values } = await column(cells, {}, delimiter);
    assert.deepEqual(
      values.map(({ N }) => Number(N)),
      numbers,
    );
  }
  for (const cells of [['+15550100123', '+4930123456'], ['+1', '+49'], ['1,2', '3,4,5'], ['123 456']])
    assert.deepEqual((await column(cells)).values, strings(cells));
  await assert.rejects(readAll('id,tags,weight\na,"1,2",1.250', table), { column: 'weight', remedy: 'decimal' });
});

test('between commas, pairs of integers may be lists, so they stay strings until the user names the separator', async () => {
  const cells = ['10,20', '30', '0,1'];
  assert.deepEqual(await column(cells), {
    values: strings(cells),
    warnings: ["2: x is '10,20', so the numbers in this column are strings too (decimal)"],
  });
  const numbers = [{ N: '10.20' }, { N: '30' }, { N: '0.1' }];
  assert.deepEqual((await column(cells, { decimal: ',' })).values, numbers);
  assert.deepEqual((await column(cells, {}, ',', { ...table, known: new Map([['x', 'N']]) })).values, numbers);
});

test("an inferred column takes the type of the table's attribute", async () => {
  const into = (type, cells, options) => column(cells, options, ',', { ...table, known: new Map([['x', type]]) });
  for (const [type, cells, values, options] of [
    ['S', ['10115', 'true'], strings(['10115', 'true'])],
    ['N', ['+49', 'n/a'], [{ N: '49' }, undefined]],
    ['SS', ['{"a"}'], [{ SS: ['a'] }]],
    ['N', ['007'], strings(['007']), { types: { x: 'S' } }],
    // Exports of several types, and of nulls.
    ['N', ['XL', '{"N":"5"}'], [{ S: 'XL' }, { N: '5' }]],
    ['S', ['null'], [{ NULL: true }]],
  ])
    assert.deepEqual(await into(type, cells, options), { values, warnings: [] });
  await assert.rejects(into('N', ['10115', '01067']), {
    message: "line 3: x is '01067', but a number in the table's items",
    remedy: 'types',
  });
});

test('a random column has one type', async () => {
  const cells = ['5', '-3', '4.10', '007', '1,250', '3,5', '+49', '+15550100123', '(2)', '1 234,5', '1e3', '9'.repeat(40)];
  cells.push('true', 'n/a', ' ', 'null', '[1]', '{"a":1}', ' [1]', 'XL', '"300"', '10.100.100.255', '');
  for (let seed = 1; seed <= 500; seed += 1) {
    const { below, pick } = generator(seed);
    const chosen = Array.from({ length: 1 + below(4) }, () => pick(cells));
    const { values } = await column(chosen, {}, pick([',', ';'])).catch((error) => {
      assert.equal(error.remedy, 'decimal', `seed ${seed}: ${error.message}`);
      return { values: [] };
    });
    const types = new Set(values.flatMap((value) => Object.keys(value ?? {})).map((type) => (type === 'L' ? 'M' : type)));
    if (types.has('S'))
      assert.deepEqual(
        values,
        chosen.map((cell) => (cell ? { S: cell.replace('"300"', '300') } : undefined)),
      );
    else assert.ok(types.difference(new Set(['NULL'])).size <= 1, `seed ${seed}: ${chosen}`);
  }
});

test('options settle the type', async () => {
  for (const [cells, options, values] of [
    [['5', 'n/a'], { nullText: 'n/a' }, [{ N: '5' }, { NULL: true }]],
    [['Smith', 'null'], { nullText: 'null' }, [{ S: 'Smith' }, { NULL: true }]],
    [['5', 'true', 'null', '[1]'], { types: { x: 'S' } }, strings(['5', 'true', 'null', '[1]'])],
    [['{"a","b"}', '["c"]'], { types: { x: 'SS' } }, [{ SS: ['a', 'b'] }, { SS: ['c'] }]],
  ])
    assert.deepEqual(await column(cells, options), { values, warnings: [] });
  await assert.rejects(column(['true', 'yes'], { types: { x: 'BOOL' } }), {
    message: "line 3: x must be a Boolean, but is 'yes'",
  });
});

test('a point before three digits is ambiguous unless commas delimit the cells', async () => {
  const cells = ['1.200', '950', '12.500'];
  const numbers = async (...args) => (await column(...args)).values.map(({ N }) => Number(N));
  for (const delimiter of [';', '\t'])
    await assert.rejects(column(cells, {}, delimiter), {
      remedy: 'decimal',
      message: /^line 2: 1\.200 could be 1\.200 or 1200/,
    });
  assert.deepEqual(await numbers(cells, { decimal: ',' }, ';'), [1200, 950, 12500]);
  assert.deepEqual(await numbers([...cells, '.5'], {}, ';'), [1.2, 950, 12.5, 0.5]);
  assert.deepEqual(await numbers(cells), [1.2, 950, 12.5]);
});

test('numbers can have an apostrophe before the minus, and a decimal comma before an exponent', async () => {
  for (const [cells, delimiter, values] of [
    [['12.5', "'-3", "'-0.25"], ',', [{ N: '12.5' }, { N: '-3' }, { N: '-0.25' }]],
    [['1,5E-05', '-1,234E+15', '1.200'], ';', [{ N: '1.5E-05' }, { N: '-1.234E+15' }, { N: '1200' }]],
    [['a', 'b', "'-3"], ',', strings(['a', 'b', "'-3"])],
  ])
    assert.deepEqual(await column(cells, {}, delimiter), { values, warnings: [] });
});

test('conflicting decimal separators are reported with both numbers', async () => {
  const text = 'id;total;version\na;7,5;\nb;1;1.10';
  await assert.rejects(readAll(text, table), {
    message: "line 2: total is 7,5, but the file's decimal separator is '.', because version is 1.10 in line 3",
  });
  assert.deepEqual((await readAll(text, table, { types: { version: 'S' } }))[0].total, { N: '7.5' });
});

test('the last rows of a long file count like the first', async () => {
  const late = async (early, cells) => (await column([...Array(15_000).fill(early), ...cells], {}, ';')).values.slice(-3);
  assert.deepEqual(await late('', ['3,50', '4']), [undefined, { N: '3.50' }, { N: '4' }]);
  assert.deepEqual(await late('1.200', ['3,50', '4']), [{ N: '1200' }, { N: '3.50' }, { N: '4' }]);
  for (const odd of ['007', 'XL']) assert.deepEqual(await late('5', ['4', odd]), strings(['5', '4', odd]));
});

test("lists and maps from AWS's console are DynamoDB JSON without the outer type", async () => {
  const list = { L: [{ S: 'red' }, { N: '2' }] };
  const map = { M: { city: { S: 'Oslo' }, M: list } };
  const cells = [list.L, map.M, [], map, { S: 'few' }, [{ S: 'a' }, 1]].map((value) => JSON.stringify(value));
  const few = { M: { S: { S: 'few' } } };
  const plain = { L: [{ M: { S: { S: 'a' } } }, { N: '1' }] };
  assert.deepEqual(await column(cells), { values: [list, map, { L: [] }, map, few, plain], warnings: [] });
  assert.deepEqual((await column(['a', 'b', cells[0]])).values[2], list);
});

test("the types in the header of AWS's older console are used", async () => {
  const columns = [
    ['id (S)', '7', { S: '7' }],
    ['zip (S)', '"12345"', { S: '"12345"' }],
    ['n (N)', '1.200', { N: '1.200' }],
    ['ok (BOOL)', 'true', { BOOL: true }],
    ['none (NULL)', 'true', { NULL: true }],
    ['bytes (B)', 'AAEC', { B: 'AAEC' }],
    ['tags (SS)', '{ "x, y", "z" }', { SS: ['x, y', 'z'] }],
    ['sizes (NS)', '{ 1, "2", 12345678901234567890 }', { NS: ['1', '2', '12345678901234567890'] }],
    ['list (L)', '[ { "S" : "a" } ]', { L: [{ S: 'a' }] }],
    ['map (M)', '{ "N" : { "N" : "1" } }', { M: { N: { N: '1' } } }],
  ];
  const text = [0, 1].map((row) => columns.map((cells) => quoted(cells[row])).join(',')).join('\n');
  assert.deepEqual(await readAll(text, table), [
    Object.fromEntries(columns.map(([name, , value]) => [name.split(' ')[0], value])),
  ]);
  const twice = 'id (S),x (S),x (N)\na,1,\nb,,1\n';
  assert.deepEqual(
    (await readAll(twice, table)).map(({ x }) => x),
    [{ S: '1' }, { N: '1' }],
  );
  await assert.rejects(readAll(`${twice}c,1,1`, table), { message: 'line 4: x has values in two columns' });
  assert.deepEqual(await readAll('id,Volume (L)\na,2', table), [{ id: { S: 'a' }, 'Volume (L)': { N: '2' } }]);
});

test('quotes and backslashes that belong to a value stay', async () => {
  for (const [text, ...values] of [
    ['id,x\na,"say \\"hi\\" in C:\\temp"', 'say "hi" in C:\\temp'],
    ['id,x\na,"say \\"hi\\""\nb,"\\"a\\" in C:\\\\"\nc,"C:\\"', 'say "hi"', '"a" in C:\\', 'C:\\'],
    ['id\tx\na\t"Heroes" live\nb\t"one\nc\t"A" and "B"', '"Heroes" live', '"one', '"A" and "B"'],
  ]) {
    const items = await readAll(text, table);
    assert.deepEqual(
      items.map(({ x }) => x.S),
      values,
    );
  }
});

test('a key may equal its name, and a title or a name may start with a bracket', async () => {
  assert.deepEqual(await readAll('id\nid\n{3F25-04E0}', table), [{ id: { S: 'id' } }, { id: { S: '{3F25-04E0}' } }]);
  assert.deepEqual(await readAll('[Export]\n[x],id\ny,a', table), [{ '[x]': { S: 'y' }, id: { S: 'a' } }]);
});

test('Windows-1252 has printable characters where Latin-1 has controls', async () => {
  const bytes = Buffer.from('id\n\x80 \x93a\x94 \x8a\x9f\xe9', 'latin1');
  await assert.rejects(readAll(bytes, table), { message: /not valid UTF-8\. Save it as UTF-8, or specify its encoding$/ });
  assert.deepEqual(await readAll(bytes, table, { encoding: 'windows-1252' }), [{ id: { S: '€ “a” ŠŸé' } }]);
});
