// Which lines of a CSV or TSV file are rows: quotes and comments neither swallow nor invent any.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAll, tableWith } from '../support/item-files.mjs';

const table = tableWith({ id: 'S' });

test('a quote in TSV without quoting belongs to the value', async () => {
  // The padding moves the rows beyond the bytes that are decoded at once.
  const tsv = (titles) => `${'\n'.repeat(512)}id\ttitle\tyear\n${titles.map((title, n) => `t${n}\t${title}\t1990\n`).join('')}`;
  for (const length of [1, 65_536]) {
    const titlesOf = async (text) => (await readAll(text, table, {}, length)).map(({ title }) => title.S);
    for (const titles of [
      ['"Moss', 'Tide', 'Vinyl 12"'],
      ['"Moss', 'Tide', 'Boat'],
      ['"', '"'],
    ])
      assert.deepEqual(await titlesOf(tsv(titles)), titles);
    assert.deepEqual(await titlesOf('id\ttitle\tsize\na\t"Moss\t12"\n'), ['"Moss']);
    assert.deepEqual(await titlesOf(tsv(['"two\nlines"', '"a\ttab"'])), ['two\nlines', 'a\ttab']);
    await assert.rejects(titlesOf(tsv(['"a\ttab and\ntwo lines"'])), { line: 514, message: /both a tab and a line break/ });
  }
  const long = ['"Moss', ...Array(60).fill('x'.repeat(300_000))];
  assert.equal((await readAll(tsv(long), table)).length, long.length);
});

test('comments are skipped and reported', async () => {
  for (const [above, count] of [
    ['# note\n'.repeat(60), 60],
    ['# note, with a comma\n'.repeat(60), 60],
    ['Exported today\n'.repeat(60), 60],
    ['# columns: color, id\n', 1],
  ]) {
    let reports;
    const onColumns = ({ changes }) => {
      reports = changes.map(({ reason }) => reason.replace(/'.*'/, 'X'));
    };
    const items = await readAll(`${above}id,color\n#ff0000,red\n#000,\n# end of the export\n`, table, { onColumns });
    assert.deepEqual(items, [{ id: { S: '#ff0000' }, color: { S: 'red' } }, { id: { S: '#000' } }]);
    assert.deepEqual(reports, [`skipped the row X and ${count} more`]);
  }
  assert.deepEqual(await readAll('# note\n#id\tx\na\tb', table), [{ id: { S: 'a' }, x: { S: 'b' } }]);
  assert.deepEqual(await readAll('id\n#a', table), [{ id: { S: '#a' } }]);
});

test('a comment below the header can have commas', async () => {
  const idsOf = async (text) => (await readAll(text, table)).map(({ id }) => id.S);
  assert.deepEqual(await idsOf('id,x,y\n# moved, see below\na,b,c\n# one, two, three, four\n'), ['a']);
  assert.deepEqual(await idsOf('id,x,y\n# of users,5\n# 1, b, c\n#2, b\n'), ['# of users', '# 1', '#2']);
  assert.deepEqual(await idsOf('id, x, y\n# of users, 5\n'), ['# of users']);
});

test('a late row of a file without a header is not taken for one', async () => {
  await assert.rejects(readAll(`${'fr,French\n'.repeat(60)}id,Indonesian\nit,Italian`, table), { remedy: 'columns' });
});
