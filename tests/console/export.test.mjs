// What is exported says the same in every format, harms nobody in a spreadsheet, and comes back unchanged.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import Papa from 'papaparse';
import { open, shot } from './support/console.mjs';
import { column, said, withTable } from './support/items.mjs';
import { source } from './support/source.mjs';

const { writerOf } = await source('views/items/transfer/writers.ts');
const { entriesOf, surveyOf } = await source('views/items/transfer/survey.ts');

const table = {
  TableName: 'Odd',
  KeySchema: [
    { AttributeName: 'id', KeyType: 'HASH' },
    { AttributeName: 'at', KeyType: 'RANGE' },
  ],
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'at', AttributeType: 'N' },
  ],
};

/** Texts that look like something else, or would be lost on the way. */
const TEXTS = [
  ...[
    '',
    ' ',
    ' padded ',
    'a,b;c\td',
    'two\nlines',
    'of\r\nWindows',
    'alone\r',
    '"quoted"',
    '"',
    '""',
    "'",
    'Amélie',
    'e\u0301',
    '👩‍🔧',
  ],
  ...[
    '=1+1',
    '+1',
    '-1',
    '@SUM(A1)',
    '\t=1',
    '\r=1',
    '=cmd|"/c calc"!A1',
    '1',
    '01234',
    '1.50',
    '1,5',
    '1,234',
    '1e5',
    '12 %',
    '８．７',
  ],
  ...[
    'true',
    'FALSE',
    'null',
    '{}',
    '[1]',
    '{"S": "x"}',
    '[not a list',
    '\u202Eevil',
    '\u0000',
    '\u0085',
    '```',
    'sep=,',
    '#REF!',
    '1999-12-31',
  ],
];
const VALUES = [
  ...TEXTS.map((text) => ({ S: text })),
  ...['0', '-7', '8.75', '12345678901234567890123456789012345678', '1E+30'].map((number) => ({ N: number })),
  { BOOL: true },
  { NULL: true },
  { B: 'AAEC/w==' },
  { SS: ['', 'a,b'] },
  { NS: ['1', '2.5'] },
  { BS: ['AA=='] },
  { L: [{ N: '1' }, { S: '=1+1' }, { M: {} }] },
  { M: { S: { S: 'looks typed' }, 'a"b': { L: [] } } },
];
const ITEMS = [
  ...VALUES.map((value, at) => ({ id: { S: 'value' }, at: { N: String(at) }, value })),
  // A text that looks like a number in one item, and a number in the next.
  ...TEXTS.filter((text) => text !== '').map((text, at) => ({ id: { S: text }, at: { N: String(at) }, [text]: { N: '5' } })),
];

const written = (format) => {
  const writer = writerOf(format, table);
  writer.add(ITEMS.slice(0, 20));
  writer.add(ITEMS.slice(20));
  return writer.end().join('');
};

for (const format of ['json', 'lines', 'typed', 'csv']) {
  test(`what is exported as ${format} comes back the same`, async () => {
    const file = new Blob([written(format)]);
    const survey = await surveyOf(file, table, new Map());
    assert.equal(survey.doubt, undefined);
    const entries = [];
    for await (const part of entriesOf(file, survey)) entries.push(...part.entries);
    assert.deepEqual(
      entries.map(({ item, fault }) => fault ?? item),
      ITEMS,
    );
  });
}

test('no cell of a CSV file is a formula, and a text is no number', () => {
  const text = written('csv');
  assert.ok(text.startsWith('\uFEFF'), 'spreadsheets need it to read UTF-8');
  const { data, errors } = Papa.parse(text.slice(1), { skipEmptyLines: true });
  assert.deepEqual(errors, []);
  assert.ok(data.every(({ length }) => length === data[0].length));
  for (const cell of data.flat()) assert.doesNotMatch(cell, /^[=+@\t\r]|^-(?!\d+$)/, cell);
  const column = data[0].indexOf('value');
  const cells = data.slice(1, 1 + TEXTS.length).map((row) => row[column]);
  for (const [place, cell] of cells.entries())
    assert.ok(cell === '' || Number.isNaN(Number(cell)), `${TEXTS[place]} is ${cell}`);
});

async function download(page, format) {
  await page.getByRole('dialog').getByRole('radio', { name: format, exact: true }).click();
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('dialog').getByRole('button', { name: 'Download' }).click(),
  ]);
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), 'utf8') };
}

test('an export and its preview have the order of the grid, also if that is sorted and grouped', async (t) => {
  const items = [...'abab'].map((PK, n) => ({ PK, SK: String(n), rank: n }));
  const page = await withTable(t, 'Ranked', items, {
    key: 'PK',
    keys: [{ AttributeName: 'SK', KeyType: 'RANGE' }],
    attributes: [{ AttributeName: 'SK', AttributeType: 'S' }],
    query: '?sort=-rank',
  });
  await said(page, /4 items/);
  const expected = ['3', '1', '2', '0'];
  assert.deepEqual(await column(page, 'SK'), expected);
  const keysIn = (text) => JSON.parse(text).map(({ SK }) => SK);
  for (const isSelected of [false, true]) {
    await page.getByLabel('Select all').setChecked(isSelected);
    await page.getByRole('button', { name: 'Export', exact: true }).click();
    assert.deepEqual(keysIn(await page.getByLabel('Preview').inputValue()), expected);
    assert.deepEqual(keysIn((await download(page, 'JSON')).text), expected);
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  }
});

test('all that was asked for is exported, also what nobody has scrolled to, or what was chosen', async () => {
  const page = await open('/table/Movie/items');
  await said(page, /^Scan/);
  await page.getByRole('button', { name: 'Export', exact: true }).click();
  await page.getByRole('radio', { name: 'CSV' }).click();
  await shot(page, 'export');
  const all = await download(page, 'JSON lines');
  assert.equal(all.name, 'Movie.jsonl');
  assert.equal(all.text.trimEnd().split('\n').length, 3_201);
  await page.getByTestId('notice').filter({ hasText: 'Exported 3,201 items of Movie as JSON lines' }).waitFor();
  await page
    .getByRole('checkbox', { name: /^Select \d/ })
    .first()
    .click();
  await page.getByRole('button', { name: 'Export', exact: true }).click();
  const one = await download(page, 'JSON');
  assert.equal(JSON.parse(one.text).length, 1);
  await page.close();
});
