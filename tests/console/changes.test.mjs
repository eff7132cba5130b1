// What differs between two items, and the requests that are made of it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { source } from './support/source.mjs';

const { differences, isSame, reversed, withDifferences } = await source('data/changes.ts');
const { contrast } = await source('data/contrast.ts');
const { creation, deletion, replacement, update } = await source('data/writes.ts');

const table = { TableName: 'Film', KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }], AttributeDefinitions: [] };
const id = { S: 'a' };

test('a difference names the attribute, also one within maps, and can be made and taken back', () => {
  const before = {
    id,
    awards: { M: { oscars: { N: '3' }, kept: { BOOL: true } } },
    list: { L: [{ N: '1' }] },
    gone: { NULL: true },
  };
  const after = { id, awards: { M: { oscars: { N: '4' }, kept: { BOOL: true }, more: { S: '' } } }, list: { L: [{ N: '2' }] } };
  const found = differences(before, after);
  assert.deepEqual(found, [
    { path: ['awards', 'oscars'], was: { N: '3' }, wanted: { N: '4' } },
    { path: ['awards', 'more'], was: undefined, wanted: { S: '' } },
    { path: ['list'], was: before.list, wanted: after.list },
    { path: ['gone'], was: before.gone, wanted: undefined },
  ]);
  assert.deepEqual(withDifferences(before, found), after);
  assert.deepEqual(differences(withDifferences(after, reversed(found)), before), []);
});

test('what DynamoDB holds for equal is no difference', () => {
  for (const [one, other] of [
    [{ N: '10' }, { N: '1e1' }],
    [{ N: '-0' }, { N: '0.00' }],
    [{ NS: ['1', '2.50'] }, { NS: ['2.5', '1.0'] }],
    [{ SS: ['a', 'b'] }, { SS: ['b', 'a'] }],
    [{ M: { a: { L: [{ N: '1' }] }, b: id } }, { M: { b: id, a: { L: [{ N: '1.0' }] } } }],
  ])
    assert.ok(isSame(one, other), JSON.stringify([one, other]));
  for (const [one, other] of [
    [{ S: '1' }, { N: '1' }],
    [{ S: '' }, undefined],
    [{ L: [id, { S: 'b' }] }, { L: [{ S: 'b' }, id] }],
    [{ N: '12345678901234567890' }, { N: '12345678901234567891' }],
    [{ M: {} }, { M: { constructor: id } }],
  ])
    assert.ok(!isSame(one, other), JSON.stringify([one, other]));
});

test('versions that differ are shown with their difference', () => {
  const S = (text) => ({ S: text });
  const list = (...last) => ({ L: [...Array.from({ length: 50 }, (_, n) => ({ N: String(n) })), ...last] });
  const long = 'x'.repeat(100);
  for (const [versions, words] of [
    [
      [S('a'), S('b'), undefined],
      ['a', 'b', '(not set)'],
    ],
    [
      [{ N: '5' }, S('5')],
      ['5 (Number)', '"5" (String)'],
    ],
    [
      [{ NS: ['5'] }, { SS: ['5'] }],
      ['{"NS":["5"]} (Number set)', '{"SS":["5"]} (String set)'],
    ],
    [
      [{ SS: ['a, b'] }, { SS: ['b', 'a'] }],
      ['{"SS":["a, b"]}', '{"SS":["a","b"]}'],
    ],
    [
      [S('a\r\nb'), S('a\nb')],
      ['"a\\r\\nb"', '"a\\nb"'],
    ],
    [
      [S('a b'), S('a  b'), S('a\u200b b')],
      ['"a b"', '"a \\u0020b"', '"a\\u200B b"'],
    ],
    [
      [list(), list(S('theirs')), list(S('mine'))],
      ['…,47,48,49]', '…,47,48,49,"theirs"]', '…,47,48,49,"mine"]'],
    ],
    [
      [S(`a${long}a`), S(`b${long}a`), S(`a${long}b`)],
      ['aa', 'ba', 'ab'].map(([first, last]) => `${first}${'x'.repeat(26)}…${'x'.repeat(9)}${last}`),
    ],
  ])
    assert.deepEqual(contrast(versions, 27), words);
});

test('an update writes what differs, if it still is as it was', () => {
  const before = { id, rating: { N: '8.7' }, map: { M: {} }, old: id };
  const after = { id, rating: { N: '8.8' }, map: { M: { 'a.b': id } } };
  assert.deepEqual(update(table, before, after), {
    operation: 'UpdateItem',
    input: {
      TableName: 'Film',
      Key: { id },
      UpdateExpression: 'SET #0=:0,#1.#2=:1 REMOVE #3',
      ConditionExpression: 'attribute_exists(#4) AND #0=:2 AND attribute_exists(#1) AND attribute_not_exists(#1.#2) AND #3=:3',
      ExpressionAttributeNames: { '#0': 'rating', '#1': 'map', '#2': 'a.b', '#3': 'old', '#4': 'id' },
      ExpressionAttributeValues: { ':0': { N: '8.8' }, ':1': id, ':2': { N: '8.7' }, ':3': id },
    },
  });
});

test('more than an expression can say is put whole, if the item still is as it was read', () => {
  const wide = (value) => ({ id, ...Object.fromEntries(Array.from({ length: 400 }, (_, n) => [`a${n}`, { N: value }])) });
  assert.equal(update(table, wide('1'), wide('2')), undefined);
  const { operation, input } = replacement(table, { id, x: id }, { id, y: id });
  assert.equal(operation, 'PutItem');
  assert.equal(input.ConditionExpression, '#0=:0 AND #1=:1 AND attribute_not_exists(#2)');
  assert.deepEqual(input.ExpressionAttributeNames, { '#0': 'id', '#1': 'x', '#2': 'y' });
  for (const { input } of [replacement(table, wide('1'), wide('2')), deletion(table, wide('1'))]) {
    assert.ok(input.ConditionExpression.length <= 4_096);
    const used = new Set(input.ConditionExpression.match(/[#:]\w+/g));
    const given = [...Object.keys(input.ExpressionAttributeNames), ...Object.keys(input.ExpressionAttributeValues)];
    assert.deepEqual([...used].sort(), given.sort());
  }
  assert.equal(creation(table, { id }).input.ConditionExpression, 'attribute_not_exists(#0)');
});
