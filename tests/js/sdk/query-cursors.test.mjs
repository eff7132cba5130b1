// Cursors at the end of a Query's range. AWS's responses are recorded in https://github.com/ExtendDB/extenddb/issues/440 and
// https://github.com/aws/aws-sdk-ruby/issues/2456; docs/internals/unrecorded-responses.md lists the cases that are derived from them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attribute, key } from '../../support/definitions.mjs';
import { withScaledSdk } from '../../support/region.mjs';

const PREDICATE = 'The provided starting key does not match the range key predicate';
const OUTSIDE = 'The provided starting key is outside query boundaries based on provided conditions';
const INVALID = 'The provided exclusive start key is invalid';
const ONE_ROW = 'The query can return at most one row and cannot be restarted';

/** In ascending order. The third string or binary starts with the second. */
const SORT_KEYS = {
  S: ['a', 'b', 'b\0', 'c'],
  N: [-1.5, -1, 0, 100],
  B: [[0], [0, 255], [0, 255, 0, 0], [255]].map((bytes) => Uint8Array.from(bytes)),
};

/** Operands and items are positions in `SORT_KEYS`. The messages reject the last item as a cursor, ascending and descending. */
const CONDITIONS = [
  ['LE', 's <= :0', [2], [0, 1, 2], PREDICATE, undefined],
  ['LE', 's <= :0', [1], [0, 1], PREDICATE, undefined],
  ['GE', 's >= :0', [2], [2, 3], undefined, PREDICATE],
  ['LT', 's < :0', [2], [0, 1], undefined, undefined],
  ['GT', 's > :0', [1], [2, 3], undefined, undefined],
  ['BETWEEN', 's BETWEEN :0 AND :1', [1, 3], [1, 2, 3], PREDICATE, PREDICATE],
  ['BETWEEN', 's BETWEEN :0 AND :1', [2, 2], [2], PREDICATE, PREDICATE],
  ['EQ', 's = :0', [1], [1], INVALID, INVALID],
  ['BEGINS_WITH', 'begins_with(s, :0)', [1], [1, 2], undefined, OUTSIDE],
];

withScaledSdk('Query cursors', (region) => {
  const query = (input) => region.documents.query(input);
  const rejects = (input, message) => assert.rejects(query(input), { name: 'ValidationException', message });
  const KeySchema = [key('p'), key('s', 'RANGE')];

  async function createTable(type, definition = {}, attributes = {}) {
    const AttributeDefinitions = [attribute('p', 'S'), attribute('s', type)];
    const TableName = await region.table({ AttributeDefinitions, KeySchema, ...definition });
    for (const s of SORT_KEYS[type]) await region.documents.put({ TableName, Item: { p: 'f', s, ...attributes } });
    return TableName;
  }
  const where = (TableName, condition, values) => ({
    TableName,
    KeyConditionExpression: `p = :p AND ${condition}`,
    ExpressionAttributeValues: { ':p': 'f', ...Object.fromEntries(values.map((value, n) => [`:${n}`, value])) },
  });

  /** Reads one item per page, and then continues from the last. */
  async function checkPages(input, keys, message) {
    let ExclusiveStartKey;
    for (const current of keys) {
      const page = await query({ ...input, Limit: 1, ExclusiveStartKey });
      const cursor = message && current === keys.at(-1) ? undefined : current;
      assert.deepEqual([page.Items, page.LastEvaluatedKey], [[current], cursor], JSON.stringify(input));
      ExclusiveStartKey = current;
    }
    const rest = { ...input, Limit: 1, ExclusiveStartKey };
    if (message) await rejects(rest, message);
    else assert.deepEqual((await query(rest)).Items, []);
  }

  for (const [type, sortKeys] of Object.entries(SORT_KEYS)) {
    test(`a table neither returns nor accepts the last possible key of type ${type}`, async () => {
      const TableName = await createTable(type);
      for (const [ComparisonOperator, condition, operands, items, ascending, descending] of CONDITIONS) {
        if (type === 'N' && ComparisonOperator === 'BEGINS_WITH') continue;
        const AttributeValueList = operands.map((n) => sortKeys[n]);
        const keys = items.map((n) => ({ p: 'f', s: sortKeys[n] }));
        const p = { ComparisonOperator: 'EQ', AttributeValueList: ['f'] };
        const legacy = { TableName, KeyConditions: { p, s: { ComparisonOperator, AttributeValueList } } };
        for (const input of [where(TableName, condition, AttributeValueList), ...(type === 'S' ? [legacy] : [])]) {
          await checkPages(input, keys, ascending);
          await checkPages({ ...input, ScanIndexForward: false }, keys.toReversed(), descending);
        }
      }
    });
  }

  test('an index returns and accepts it, but no key of another partition', async () => {
    const index = (IndexName) => [{ IndexName, KeySchema, Projection: { ProjectionType: 'ALL' } }];
    const TableName = await createTable('S', {
      LocalSecondaryIndexes: index('local'),
      GlobalSecondaryIndexes: index('global'),
    });
    while ((await region.documents.scan({ TableName, IndexName: 'global' })).Count < 4);
    for (const IndexName of ['local', 'global']) {
      for (const [condition, s, ScanIndexForward] of [
        ['s <= :0', 'a', true],
        ['s = :0', 'b', true],
        ['s >= :0', 'c', false],
        ['begins_with(s, :0)', 'c', false],
      ]) {
        await checkPages({ ...where(TableName, condition, [s]), IndexName, ScanIndexForward }, [{ p: 'f', s }]);
        const ExclusiveStartKey = { p: 'other', s };
        await rejects({ ...where(TableName, condition, [s]), IndexName, ScanIndexForward, ExclusiveStartKey }, ONE_ROW);
      }
      const partition = { KeyConditionExpression: 'p = :p', ExpressionAttributeValues: { ':p': 'f' } };
      await rejects({ TableName, IndexName, ...partition, ExclusiveStartKey: { p: 'other', s: 'a' } }, OUTSIDE);
    }
  });

  test('a page of 1 MB ends there too, whatever it returns', async () => {
    const TableName = await createTable('N', {}, { text: 'x'.repeat(360_000) });
    for (const more of [{ Select: 'COUNT' }, { ProjectionExpression: 'p' }, { FilterExpression: 'attribute_exists(absent)' }]) {
      const cursorUpTo = async (bound) => (await query({ ...where(TableName, 's <= :0', [bound]), ...more })).LastEvaluatedKey;
      assert.deepEqual([await cursorUpTo(0), await cursorUpTo(1)], [undefined, { p: 'f', s: 0 }]);
    }
  });

  test('a bound without an item, another partition and a table without a sort key', async () => {
    const input = where(await createTable('S'), 's <= :0', ['x']);
    await rejects({ ...input, ExclusiveStartKey: { p: 'f', s: 'x' } }, PREDICATE);
    await rejects({ ...input, ExclusiveStartKey: { p: 'other', s: 'a' } }, ONE_ROW);
    const simple = { KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': 'a' } };
    const TableName = await region.table();
    await region.documents.put({ TableName, Item: { id: 'a' } });
    await checkPages({ TableName, ...simple }, [{ id: 'a' }], ONE_ROW);
  });
});
