// Files as people really save them: they are read like the clean one, or refused with the cause and its line.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { documents, open, server, shot } from './support/console.mjs';
import { createNotes, noteOf, TableName } from './support/drawer.mjs';
import { rows, said } from './support/items.mjs';
import { asks, hold } from './support/late.mjs';
import { source } from './support/source.mjs';
import { deferBatch } from './support/unprocessed.mjs';

const { entriesOf, surveyOf } = await source('views/items/transfer/survey.ts');

const { differing } = await source('views/items/transfer/differing.ts');

const table = {
  TableName: 'Film',
  KeySchema: [
    { AttributeName: 'year', KeyType: 'HASH' },
    { AttributeName: 'title', KeyType: 'RANGE' },
  ],
  AttributeDefinitions: [
    { AttributeName: 'year', AttributeType: 'N' },
    { AttributeName: 'title', AttributeType: 'S' },
  ],
};
const KNOWN = new Map(['year', 'title', 'imdbRating', 'votes', 'seen'].map((name) => [name, undefined]));

/** What a file has: its items, and what is wrong with the others. */
async function readFile(content, decimal, into = table) {
  const file = new Blob([content]);
  const survey = await surveyOf(file, into, KNOWN, { decimal });
  const entries = [];
  for await (const part of entriesOf(file, survey)) entries.push(...part.entries);
  assert.equal(entries.length, survey.count);
  return {
    items: entries.flatMap(({ item, fault }) => (fault === undefined ? [item] : [])),
    faults: entries.flatMap(({ line, fault }) => (fault === undefined ? [] : [`${line}: ${fault}`])),
    doubt: survey.doubt?.text,
    notes: survey.notes,
    changes: survey.changes,
    kind: survey.kind,
  };
}

const CSV = `year,title,imdbRating,votes,seen
1999,The Matrix,8.7,380934,true
2001,Amélie,8.6,181085,
1984,"Amadeus, the film",8.4,,false
`;
const FILMS = [
  { year: { N: '1999' }, title: { S: 'The Matrix' }, imdbRating: { N: '8.7' }, votes: { N: '380934' }, seen: { BOOL: true } },
  { year: { N: '2001' }, title: { S: 'Amélie' }, imdbRating: { N: '8.6' }, votes: { N: '181085' } },
  { year: { N: '1984' }, title: { S: 'Amadeus, the film' }, imdbRating: { N: '8.4' }, seen: { BOOL: false } },
];

const utf16 = (text, isBig) => {
  const bytes = Buffer.from(text, 'utf16le');
  return isBig ? bytes.swap16() : bytes;
};
const semicolons = CSV.replaceAll(',', ';').replace('"Amadeus; the film"', '"Amadeus, the film"');

for (const [name, content] of Object.entries({
  'a clean file': CSV,
  'a byte-order mark': `\uFEFF${CSV}`,
  'UTF-16 of Windows': utf16(`\uFEFF${CSV}`),
  'UTF-16, the larger byte first': utf16(`\uFEFF${CSV}`, true),
  'Windows-1252': Buffer.from(CSV, 'latin1'),
  'line ends of Windows': CSV.replaceAll('\n', '\r\n'),
  'line ends of old Macs': CSV.replaceAll('\n', '\r'),
  semicolons,
  tabs: CSV.replaceAll(',', '\t').replace('Amadeus\t', 'Amadeus,'),
  'a space after each comma': CSV.replaceAll(',', ', ').replace('Amadeus,  ', 'Amadeus, '),
  'a decimal comma': semicolons.replace(/(\d)\.(\d)/g, '$1,$2'),
  'points between thousands': semicolons
    .replace(/(\d)\.(\d)/g, '$1,$2')
    .replace('380934', '380.934')
    .replace('181085', '181.085'),
  'commas between thousands': CSV.replace('380934', '"380,934"').replace('181085', '"181,085"'),
  'names in another letter case': CSV.replace(/^.*$/m, 'YEAR,Title,IMDB Rating,Votes,Seen'),
  'spaces around cells': CSV.replace('The Matrix', ' The Matrix '),
  'a title above the head': `Films of the year\n\n${CSV}`,
  'a line that names the separator': `sep=;\n${semicolons}`,
  'empty rows': CSV.replace('2001,', '\n,,,,\n2001,').concat('\n\n  \n'),
  'a separator at the end of each row': CSV.replace(/$/gm, ',').replace(/\n,$/, '\n'),
  'truth in capitals': CSV.replace('true', 'TRUE').replace('false', 'FALSE'),
  'a fence around it': `\`\`\`csv\n${CSV}\`\`\`\n`,
  'every cell in quotation marks': CSV.replace(/^(?!1984).+$/gm, (row) => `"${row.replaceAll(',', '","')}"`),
})) {
  test(`a CSV file with ${name} is read like the clean one`, async () => {
    const { items, faults, doubt } = await readFile(content);
    assert.deepEqual([items, faults, doubt], [FILMS, [], undefined]);
  });
}

const plain = [
  { year: 1999, title: 'The Matrix', cast: { SS: ['Keanu Reeves'] } },
  { year: 2001, title: 'Amélie', map: { deep: [1, { S: 'no type' }] } },
];
const typed = [
  { year: { N: '1999' }, title: { S: 'The Matrix' }, cast: { SS: ['Keanu Reeves'] } },
  {
    year: { N: '2001' },
    title: { S: 'Amélie' },
    map: { M: { deep: { L: [{ N: '1' }, { M: { S: { S: 'no type' } } }] } } },
  },
];
const lines = (list) => list.map((one) => `${JSON.stringify(one)}\n`).join('');

for (const [name, content] of Object.entries({
  'a list': JSON.stringify(plain),
  'a list with indents': JSON.stringify(plain, null, 2),
  'a list with a comma too many': JSON.stringify(plain).replace(/]$/, ',]'),
  'one a line': lines(plain),
  'one a line, between empty lines and with commas': lines(plain).replaceAll('\n', ',\n\n'),
  'one after another, with indents': plain.map((one) => JSON.stringify(one, null, 2)).join('\n'),
  'UTF-16': utf16(`\uFEFF${lines(plain)}`),
  'a fence around it': `\`\`\`json\n${JSON.stringify(plain, null, 2)}\n\`\`\`\n`,
  'DynamoDB JSON': lines(typed),
  'an export of DynamoDB': lines(typed.map((Item) => ({ Item }))),
  'an answer of the CLI': JSON.stringify({ Items: typed, Count: 2, ScannedCount: 2 }, null, 4),
  'a request for BatchWriteItem': JSON.stringify({ Film: typed.map((Item) => ({ PutRequest: { Item } })) }),
})) {
  test(`items in JSON are read from ${name}`, async () => {
    const { items, faults } = await readFile(content);
    assert.deepEqual([items, faults], [typed, []]);
  });
}

test('DynamoDB JSON keeps its types in a table with a binary key', async () => {
  const binary = {
    TableName: 'Blob',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'B' }],
  };
  const item = { id: { B: 'AAEC' }, name: { S: 'x' }, seen: { BOOL: true } };
  for (const value of [item, { Item: item }, { Count: 1, Items: [item] }, { id: item.id, name: 'x', seen: true }]) {
    const { items, faults } = await readFile(JSON.stringify(value), undefined, binary);
    assert.deepEqual([items, faults], [[item], []]);
  }
});

test('next to a plain key, a map that resembles DynamoDB JSON stays a map', async () => {
  const { items } = await readFile('{"year":1,"title":"a","size":{"S":"small"}}');
  assert.deepEqual(items[0].size, { M: { S: { S: 'small' } } });
});

test('what cannot be read is told of with its line, and spoils no other item', async () => {
  const [first, second] = lines(plain).split('\n');
  for (const [content, faults, count = 2] of [
    [`${first}\n{"year": NaN, "title": "x"}\n${second}`, ['2: expected a value, found NaN']],
    [`${first}\n{"year": 1, "title": "x"\n${second}`, ['2: expected a comma or a closing bracket, found the end of the input']],
    [`${first}\n{"year": 1,\n${second}`, ['2: expected a name in double quotes, found the end of the input']],
    [`${first}\n{"year": 1, "title": "x}\n${second}`, ['2: expected a value, found "x}']],
    [`${first}\nyear 1\n${second}`, ['2: expected a value, found year']],
    [`${first}\n{"title": "x"}\n${second}`, ['2: invalid key: year is missing']],
    [`${first}\n{"year": "1", "title": "x"}\n${second}`, ['2: invalid key: year is String, expected Number']],
    [CSV.replace('1984', 'Total'), ["4: year must be a number, but is 'Total'"]],
    [CSV.replace('Amélie', ''), ['3: invalid key: title is missing']],
    [
      CSV.replace('2001', '2001,one,two,three,four,five'),
      ["3: the row has 10 cells, but the header has 5: unexpected value 'five'"],
    ],
  ]) {
    const found = await readFile(content);
    assert.deepEqual([found.faults, found.items.length], [faults, count], content);
  }
});

test('what the service would refuse is known before', async () => {
  const indexed = {
    ...table,
    AttributeDefinitions: [...table.AttributeDefinitions, { AttributeName: 'genre', AttributeType: 'S' }],
    GlobalSecondaryIndexes: [
      { IndexName: 'ByGenre', KeySchema: [{ AttributeName: 'genre', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
    ],
  };
  const { entryOf } = await source('views/items/transfer/entry.ts');
  const faultOf = (more) => entryOf(indexed, 1, { year: { N: '1' }, title: { S: 'x' }, ...more }).fault;
  // yearN title x note and what they count for: 4 + 2, 5 + 1, 4 + the text.
  const longest = 400 * 1024 - 16;
  for (const [more, fault] of [
    [{ n: { N: '1'.repeat(38) } }, undefined],
    [{ n: { N: '1'.repeat(41) } }, 'n: a number has at most 38 digits, and this one has 41'],
    [{ n: { N: `1${'0'.repeat(60)}` } }, undefined],
    [{ n: { N: '9.9e125' } }, undefined],
    [{ n: { N: '1e126' } }, 'n: 1e126 is too large: numbers are below 1e126'],
    [{ n: { NS: ['1e-131'] } }, 'n: 1e-131 is too close to 0: the smallest number is 1e-130'],
    [{ title: { S: '' } }, 'invalid key: title is empty'],
    [{ title: { S: 'é'.repeat(513) } }, 'invalid key: title is 1,026 bytes; the limit is 1,024'],
    [{ genre: { S: '' } }, 'invalid key for index ByGenre: genre is empty'],
    [{ genre: { N: '1' } }, 'invalid key for index ByGenre: genre is Number, expected String'],
    [{ note: { S: 'x'.repeat(longest) } }, undefined],
    [{ note: { S: 'x'.repeat(longest + 1) } }, 'the item is 409,601 bytes; the limit is 409,600'],
  ])
    assert.equal(faultOf(more), fault, JSON.stringify(more).slice(0, 80));
});

test('a file of which nothing can be read is refused with the cause', async () => {
  for (const [content, message] of [
    ['', /^The file is empty\.$/],
    [utf16(CSV), /^The file looks like UTF-16 without a byte-order mark/],
    [' \n\n', /^The file contains only blank lines/],
    ['name;age\nAnn;7', /^This is not JSON, and no header row contains the table's key \(year, title\)\. It begins “name;age”/],
    [CSV.replace('votes', 'year'), /^Line 1: duplicate column year$/],
    [`${CSV}1985,"Brazil,8,,\n`, /^Line 5: a quote in this row is not closed$/],
    ['[{"year": 1, "title": "x"},\n{"year": 2, "title": }]', /^Line 2: expected a value, found }$/],
    ['[{"year": 1, "title": "x"},\n{"year": 2,', /^Line 2: the value that starts here is not closed/],
    ['[{"year": 1, "title": "x"},\n{"year": 2, "title": "y"}', /^Line 2: the array is not closed/],
  ])
    await assert.rejects(readFile(content), { message });
});

test('a file that has no text is called what it is', async () => {
  const workbook = Buffer.concat([Buffer.from('PK\x03\x04'), Buffer.alloc(26), Buffer.from('[Content_Types].xml')]);
  for (const [content, message] of [
    [workbook, 'This is an office document, such as an Excel workbook. Save the sheet as CSV.'],
    [gzipSync(CSV), 'This is compressed with gzip. Decompress it first.'],
  ])
    await assert.rejects(readFile(content), { message });
});

test('a number that could be meant in two ways is asked about, and never guessed', async () => {
  const content = 'year;title;votes\n1999;The Matrix;1,234\n';
  const votes = async (decimal) => (await readFile(content, decimal)).items[0].votes;
  assert.equal((await readFile(content)).doubt, 'Line 2: 1,234 could be 1234 or 1.234.');
  assert.deepEqual([await votes('.'), await votes(',')], [{ N: '1234' }, { N: '1.234' }]);
});

test('a placeholder among numbers leaves them numbers, and is told of', async () => {
  for (const [content, first] of [
    ['year;title;total\n1;a;3,50\n2;b;n/a\n3;c;12\n', '3.50'],
    ['year;title;total\n1;a;1.234,5\n2;b;n/a\n3;c;12\n4;d;n/a\n5;e;n/a\n', '1234.5'],
    ['year,title,total\n1,a,"1,250"\n2,b,n/a\n3,c,12\n', '1250'],
  ]) {
    const { items, changes } = await readFile(content);
    const totals = items.slice(0, 3).map(({ total }) => total);
    assert.deepEqual(totals, [{ N: first }, undefined, { N: '12' }], content);
    assert.match(changes.at(-1), /^Line 3: omitted the placeholder 'n\/a'( and 2 more)? in total\.$/);
  }
  assert.deepEqual((await readFile('year,title,total\n1,a,5\n2,b,null\n')).notes, []);
});

test('changed cells are reported for the chosen decimal separator', async () => {
  const { changes } = await readFile('year;title;total\n1;a ;1,250\n', ',');
  assert.deepEqual(changes, [
    "Line 2: removed the spaces around 'a ' in title.",
    "Line 2: converted the number format of '1,250' (to 1.250) in total.",
  ]);
});

test('codes keep their zeros, and texts stay texts', async () => {
  const { items } = await readFile('year,title,zip,phone\n1,a,01234,+49 123 456\n2,b,56789,"1,2"\n');
  assert.deepEqual(
    items.map(({ zip, phone }) => [zip.S, phone.S]),
    [
      ['01234', '+49 123 456'],
      ['56789', '1,2'],
    ],
  );
});

test('attributes that are written otherwise than in the table are told of', async () => {
  const there = [1, 2].map((n) => ({
    released: { S: `1999-03-${30 + n}` },
    rating: { N: '8' },
    title: { S: 'a' },
    mixed: n === 1 ? { S: 'a' } : { N: '1' },
  }));
  const entry = (line, item) => ({ line, item });
  const same = entry(2, {
    released: { S: '2001-01-01' },
    rating: { N: '7' },
    title: { S: '1984-01-01' },
    mixed: { BOOL: true },
  });
  const other = entry(3, { released: { S: '31/03/1999' }, rating: { S: 'n/a' }, title: { NULL: true } });
  assert.deepEqual(differing([same], there), []);
  assert.deepEqual(differing([same, other], there), [
    'Line 3: released is string, 31/03/1999. In the table it is a date like 1999-12-31.',
    'Line 3: rating is string, n/a. In the table it is number.',
  ]);
});

test('pieces may end anywhere', async () => {
  // Longer than a piece, with letters of two bytes and line ends of two characters at each place where it may be cut.
  const count = 60_000;
  const wide = Array.from({ length: count }, (_, n) => ({ year: n, title: `é${'\\"{[é'.repeat(n % 5)}` }));
  for (const content of [
    wide.map((one) => JSON.stringify(one)).join('\r\n'),
    JSON.stringify(wide, null, 1),
    `year,title\r\n${wide.map(({ year, title }) => `${year},"${title.replaceAll('"', '""')}"`).join('\r\n')}`,
  ]) {
    const { items, faults } = await readFile(content);
    assert.deepEqual(faults, []);
    assert.equal(items.length, count);
    assert.ok(items.every(({ year, title }, n) => year.N === String(n) && title.S === wide[n].title));
  }
});

const dialog = (page) => page.getByRole('dialog', { name: `Import into ${TableName}` });
const fates = (page, pattern) => page.getByTestId('fates').filter({ hasText: pattern }).waitFor();

test('an import shows what becomes of each item, and can be taken back', async () => {
  await createNotes();
  const old = { id: 'b', at: 1, note: 'old' };
  await documents.put({ TableName, Item: old });
  const page = await open(`/table/${TableName}/items`);
  await page.getByRole('button', { name: 'Import', exact: true }).click();
  const deferral = await deferBatch(page, server, 'BatchGetItem');
  await dialog(page).getByLabel('Items to import').fill('id;at;note\na;1;first\nb;1;second\nb;;third\nc;1;=1+1\n');
  await fates(page, /2 new.*1 existing, with other content.*1 invalid/);
  assert.ok(deferral.hasOccurred);
  await dialog(page).getByText('Line 4: invalid key: at is missing').waitFor();
  await shot(page, 'import');
  await dialog(page).getByLabel('Overwrite existing items').check();
  await fates(page, /1 existing: overwritten/);
  await dialog(page).getByRole('button', { name: 'Import 3 items' }).click();
  await page
    .getByTestId('notice')
    .filter({ hasText: 'Imported 3 items into Note; rejected 1 item, line 4: invalid key' })
    .waitFor();
  await rows(page).filter({ hasText: 'second' }).waitFor();
  // All that is shown was read from the table, or put there.
  await said(page, /^Scan.*3 items(?! returned)/);
  assert.deepEqual((await noteOf('c')).note, '=1+1');
  await documents.put({ TableName, Item: { id: 'c', at: 1, note: 'changed since' } });
  await page.getByRole('button', { name: /^Undo/ }).click();
  await page.getByRole('button', { name: 'Undo the other 2 items' }).click();
  await page.getByTestId('notice').filter({ hasText: 'Undone for 2 of 3 items' }).waitFor();
  assert.deepEqual([await noteOf('a'), await noteOf('b'), (await noteOf('c')).note], [undefined, old, 'changed since']);
  await page.close();
});

const told = (page, hasText) => page.getByTestId('notice').filter({ hasText }).waitFor();

async function paste(page, text) {
  await page.getByRole('button', { name: 'Import', exact: true }).click();
  await dialog(page).getByLabel('Items to import').fill(text);
}

test('a key that the file has twice names both lines, and needs a choice', async () => {
  const page = await open(`/table/${TableName}/items?q=id+%3D+twice`);
  const text = 'id,at,note\ntwice,1,first\ntwice,2,other\ntwice,1.0,second\n';
  const button = (name) => dialog(page).getByRole('button', { name });
  await paste(page, text);
  await dialog(page).getByText("Line 4: line 2 already has the key id 'twice', at '1.0', with a difference in note").waitFor();
  assert.equal(await button('Import 2 items').isDisabled(), true);
  await shot(page, 'import-duplicate');
  await dialog(page).getByLabel('Skip existing items').check();
  await button('Import 2 items').click();
  await told(page, 'Imported 2 items into Note; skipped 1 row with a duplicate key (line 4 after line 2)');
  assert.equal((await noteOf('twice')).note, 'first');
  await paste(page, text);
  await dialog(page).getByLabel('Overwrite existing items').check();
  await button('Import 2 items').click();
  await told(page, 'Imported 2 items into Note; 1 row replaced an earlier row with the same key (line 4 after line 2)');
  assert.equal((await noteOf('twice')).note, 'second');
  await page.close();
});

test("the header chooses a column's type, and the import stops at what a program has written since", async () => {
  const page = await open(`/table/${TableName}/items?q=id+%3D+zip`);
  const text = 'id,at,zip\nzip,1,10115\nzip,2,20095\nzip,3,80331\n';
  const type = dialog(page).getByLabel('Type of zip');
  await paste(page, text);
  assert.equal(await type.inputValue(), 'N');
  await type.selectOption('String');
  const button = dialog(page).getByRole('button', { name: 'Import 3 items' });
  await button.click({ trial: true });
  await shot(page, 'import-types');
  const Item = { id: 'zip', at: 2, note: 'by a program' };
  await documents.put({ TableName, Item });
  await button.click();
  await told(page, "Imported 1 item into Note; stopped at line 3: the table already has the key id 'zip', at '2'");
  assert.deepEqual([(await noteOf('zip')).zip, await noteOf('zip', 2), await noteOf('zip', 3)], ['10115', Item, undefined]);

  await paste(page, text);
  await fates(page, /1 already in the table.*1 existing, with other content.*1 new/);
  assert.equal(await type.inputValue(), 'S');
  await dialog(page).getByLabel('Skip existing items').check();
  await dialog(page).getByRole('button', { name: 'Import 1 item' }).click();
  await told(page, 'Imported 1 item into Note; skipped 1 item that the table already had; skipped 1 existing item');
  assert.deepEqual([await noteOf('zip', 2), (await noteOf('zip', 3)).zip], [Item, '80331']);
  await page.close();
});

test('the preview and the grid show numbers as they are stored', async () => {
  const page = await open(`/table/${TableName}/items?q=id+%3D+zeros`);
  const expected = [/^1\.1$/, /^20$/];
  await paste(page, 'id,at,release,amount\nzeros,1,1.10,20.00\n');
  for (const name of expected) await dialog(page).getByRole('cell', { name }).waitFor();
  await dialog(page).getByRole('button', { name: 'Import 1 item' }).click();
  await told(page, 'Imported 1 item into Note');
  for (const name of expected) await rows(page).getByText(name).waitFor();
  await page.close();
});

/** More maps in each other than an item may have, which only the service counts. */
const DEEP = `${'{"a":'.repeat(40)}1${'}'.repeat(40)}`;

test('what is there is left, and an item that the service refuses spoils no other', async () => {
  const Item = { id: 'kept', at: 5, note: 'old' };
  await documents.put({ TableName, Item });
  const page = await open(`/table/${TableName}/items`);
  await page.getByRole('button', { name: 'Import', exact: true }).click();
  const lines = Array.from(
    { length: 150 },
    (_, at) => `{"id": "kept", "at": ${at}, "note": ${at === 9 || at === 12 ? DEEP : '"new"'}}`,
  );
  // Chromium would lay out the text area again for each inserted line.
  await dialog(page)
    .getByLabel('File to import')
    .setInputFiles({ name: 'kept.jsonl', mimeType: 'text/plain', buffer: Buffer.from(lines.join('\n')) });

  await dialog(page).getByLabel('Skip existing items').check();
  await fates(page, /149 new.*1 existing: skipped|1 existing: skipped.*149 new/);
  await dialog(page).getByRole('button', { name: 'Import 149 items' }).click();
  const notice =
    /Imported 147 items into Note; skipped 1 existing item; rejected 2 items.*Line 10: ValidationException: .*Line 13: ValidationException/;
  await page.getByTestId('notice').filter({ hasText: notice }).waitFor();
  assert.deepEqual(
    [await noteOf('kept', 5), await noteOf('kept', 9), (await noteOf('kept', 149)).note],
    [Item, undefined, 'new'],
  );
  await page.getByRole('button', { name: /^Undo/ }).click();
  await page.getByTestId('notice').filter({ hasText: 'Undone' }).waitFor();
  await rows(page).filter({ hasText: 'new' }).first().waitFor({ state: 'detached' });
  assert.deepEqual([await noteOf('kept', 5), await noteOf('kept', 149)], [Item, undefined]);
  await page.close();
});

test('a file is chosen, and a long import goes on piece by piece until it is stopped', async () => {
  const page = await open(`/table/${TableName}/items?q=id+%3D+long`);
  await page.getByRole('button', { name: 'Import', exact: true }).click();
  const content = `id,at,text\n${Array.from({ length: 20_000 }, (_, n) => `long,${n},${'x'.repeat(100)}\n`).join('')}`;
  await dialog(page)
    .getByLabel('File to import')
    .setInputFiles({ name: 'long.csv', mimeType: 'text/csv', buffer: Buffer.from(content, 'latin1') });
  await fates(page, /Of the first 1,000:.*1,000 new/);
  await dialog(page).getByText('An import of more than 1,000 items cannot be undone.').waitFor();
  await dialog(page).getByLabel('Overwrite existing items').check();
  // Some of it is written when somebody stops it.
  const late = await hold(page, asks('BatchWriteItem'), 10);
  await dialog(page).getByRole('button', { name: 'Import 20,000 items' }).click();
  await late.asked;
  await dialog(page).getByRole('button', { name: 'Stop' }).click();
  late.release();
  const notice = page.getByTestId('notice').filter({ hasText: /^Stopped\. Imported [\d,]+ items?/ });
  await notice.waitFor();
  const written = Number(/Imported ([\d,]+)/.exec(await notice.innerText())[1].replaceAll(',', ''));
  const query = {
    TableName,
    Select: 'COUNT',
    KeyConditionExpression: 'id = :id',
    ExpressionAttributeValues: { ':id': 'long' },
    ConsistentRead: true,
  };
  let found = 0;
  let ExclusiveStartKey;
  do {
    const answer = await documents.query({ ...query, ExclusiveStartKey });
    found += answer.Count;
    ExclusiveStartKey = answer.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  assert.equal(found, written);
  assert.ok(written > 0 && written < 20_000, `${written} items`);
  await page.close();
});

test('what was found in one text is not offered for the next one', async () => {
  const page = await open(`/table/${TableName}/items`);
  const late = await hold(page, (request) => request.resourceType() === 'script');
  const button = page.getByRole('button', { name: 'Import', exact: true });
  await button.click();
  await late.asked;
  // Whoever presses once more gets one window all the same.
  await button.click();
  late.release();
  const field = dialog(page).getByLabel('Items to import');
  await field.fill('{"id": "first", "at": 1}');
  await dialog(page).getByRole('button', { name: 'Import 1 item' }).waitFor();
  const isOffered = await field.evaluate(async (element) => {
    element.value = '{"id": "second", "at": 1}\n{"id": "third", "at": 1}';
    element.dispatchEvent(new InputEvent('input', { bubbles: true }));
    // What the page does at once is done before the next key.
    for (let n = 0; n < 100; n += 1) await undefined;
    return [...element.closest('dialog').querySelectorAll('button')].some(({ textContent }) => textContent === 'Import 1 item');
  });
  assert.equal(isOffered, false);
  await dialog(page).getByRole('button', { name: 'Import 2 items' }).waitFor();
  await page.close();
});
