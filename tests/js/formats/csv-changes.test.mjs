// A CSV import keeps each cell as it is written, or reports the change.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { readAll, tableWith } from '../support/item-files.mjs';

const { StrictCsvReader } = await load('base/formats/csv-strict.js');

/** The first item's attribute `x`, followed by the reports. */
async function read(text, options) {
  let reports;
  const onColumns = ({ changes }) => {
    reports = changes.map(({ line, reason }) => `${line}: ${reason}`);
  };
  const [{ x }] = await readAll(text, tableWith({ id: 'S' }), { ...options, onColumns }, 1);
  return [x, ...reports];
}

test('a quoted cell keeps its characters', async () => {
  for (const S of ['x\r\ny', 'x\ry', ' x\t', ' ']) assert.deepEqual(await read(`id,x\r\na,"${S}"\r\n`), [{ S }]);
  await assert.rejects(read('id,x\ra,"1\r2\r\n3"\rb,c,d'), { line: 5 });
});

test('the type S keeps spaces, unless the header is padded', async () => {
  const options = { types: { x: 'S' } };
  assert.deepEqual(await read('id,x\na, b ', options), [{ S: ' b ' }]);
  assert.deepEqual(await read('id, x\na, b', options), [{ S: 'b' }, "2: removed the spaces around ' b' in x"]);
});

test('other declared types ignore spaces', async () => {
  for (const [type, cell, value] of [
    ['SS', '{ "a ", "b" }', ['a ', 'b']],
    ['SS', '{1.10, 1e3}', ['1.10', '1e3']],
    ['NS', '[1]', ['1']],
    ['BS', '{"BS":["AAEC"]}', ['AAEC']],
    ['L', '[1]', [{ N: '1' }]],
    ['M', '{"a":1}', { a: { N: '1' } }],
    ['BOOL', 'true', true],
    ['B', 'AAEC', 'AAEC'],
  ]) {
    const row = `a," ${cell.replaceAll('"', '""')}\u00A0 "`;
    assert.deepEqual(await read(`id (S),"x (${type}) "\n${row}`), [{ [type]: value }]);
    assert.deepEqual(await read(`id,x\n${row}`, { types: { x: type } }), [{ [type]: value }]);
  }
});

test('each kind of change is reported once', async () => {
  for (const [text, ...expected] of [
    ['id,x\nb,c\nb , d', { S: 'c' }, "3: removed the spaces around 'b ' and 1 more in id, x"],
    ['id,x\na, ', undefined, "2: removed the spaces around ' ' in x"],
    ['id,x\na, 1.200', { N: '1.200' }],
    ['id,x\na,"\\"b\\" c"', { S: '"b" c' }, `2: removed the escaping backslashes from '\\"b\\" c' in x`],
    ['id,x\na,"""300"""', { S: '300' }, `2: decoded the JSON in '"300"' in x`],
    ['id,x\na,{"N":"5"}', { N: '5' }, `2: decoded the JSON in '{"N":"5"}' in x`],
    ['id,x\na,"1,250"\nb,(3)', { N: '1250' }, "2: converted the number format of '1,250' (to 1250) and 1 more in x"],
    ['id;x\na;1.200\nb;3,5', { N: '1200' }, "2: converted the number format of '1.200' (to 1200) and 1 more in x"],
    ['id,x\na,"1,250"\nb,p\nc,q', { S: '1,250' }],
    ['id,x\na,5\nb,\\N\nc,-', { N: '5' }, "3: omitted the placeholder '\\N' and 1 more in x"],
    [',ID,x\n0,a,b', { S: 'b' }, "1: renamed 'ID' to id", "2: skipped the row number '0'"],
    ['id,x\n--,--\na,b\nid,x\n,', { S: 'b' }, "2: skipped the row '--,--' and 1 more"],
  ])
    assert.deepEqual(await read(text), expected, text);
});

test('ImportTable keeps every character, and loses no cell to a duplicate column', () => {
  const items = (text) => [...new StrictCsvReader(',').read(text, true)];
  assert.deepEqual(items('id,x\r\n a ,"b\r\nc"'), [{ id: { S: ' a ' }, x: { S: 'b\r\nc' } }]);
  assert.throws(() => items('id,x,x\na,b,c'), { message: 'line 2: x has values in two columns' });
});
