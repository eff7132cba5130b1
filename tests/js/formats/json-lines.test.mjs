// The fast path for JSON Lines finds what the general parser finds. ROUND_TRIP_SEEDS sets the number of random lines.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { readAll, tableWith } from '../support/item-files.mjs';
import { generator } from '../support/random.mjs';

const { isSameItem } = await load('base/formats/item-equality.js');

const SEEDS = Number(process.env.ROUND_TRIP_SEEDS ?? 500);
const table = tableWith({ id: 'S' });
const NAMES = ['a', '\\u0061', 'b', ':', '\\":', '\\\\', '__proto__', '1', 'N', 'Item'];
const SCALARS = [
  ...['0', '-0', '1.50', '1e2', '1E+2', '0.1', '0.0000001', '1e-7', '1e400', '123456789012345', '0.30000000000000004'],
  ...['9007199254740993', '-9007199254740993', '0.10000000000000001', '1.0000000000000001e5', '12345678901234567890'],
  ...['true', 'false', 'null', '"1:2"', '"\\\\"', '"\\""', '"{["', '"9007199254740993"'],
];

test('a line has the same item or error as a value that spans lines', async () => {
  const outcomes = new Set();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { below, pick } = generator(seed);
    const list = (make) => Array.from({ length: below(4) }, make);
    const fields = (depth) => list(() => `"${pick(NAMES)}"${pick([':', ' : '])}${value(depth + 1)}`);
    const value = (depth) =>
      depth > 2 || below(3) > 0 ? pick(SCALARS) : pick([`[${list(() => value(depth + 1))}]`, `{${fields(depth)}}`]);
    const open = `{${['"id":"a"', ...fields(0)]}`;
    const read = (text) => readAll(text, table).then(([item]) => item, String);
    const [fast, general] = [await read(`${open}}${pick(['\n', '\r\n', ',\n'])}`), await read(`${open}\n}`)];
    assert.ok(typeof general === 'string' ? fast === general : isSameItem(fast, general), `seed ${seed}: ${open}}`);
    outcomes.add(typeof general);
  }
  assert.equal(outcomes.size, 2);
});

test('a line keeps its digits, and cannot have a name twice', async () => {
  assert.deepEqual((await readAll('{"id":"a","n":9007199254740993}\n', table))[0].n, { N: '9007199254740993' });
  await assert.rejects(readAll('{"id":"a"}\n{"id":"b","m":[{"x":1,"\\u0078":2}]}\n', table), {
    message: 'line 2: duplicate name "x"',
  });
});
