// The client's partition hash against the engine's: a Scan returns rows in hash order, and its segments divide the hashes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { partitionHash } from '../../../target/js/integrations/cloudflare/partition-hash.js';
import { FlatView, JsonView } from '../../../target/js/integrations/cloudflare/request-view.js';
import { attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { scaled } from '../../support/scale.mjs';
import { writeValue } from '../support/flat.mjs';
import { generator, randomText } from '../support/random.mjs';

const flat = (value) => new FlatView(Uint8Array.from(writeValue(value)));
const json = (value) => new JsonView(value);

/** Any valid spelling, with 1 to 38 significant digits and any magnitude. */
function randomDecimal({ below, pick }) {
  if (below(30) === 0)
    return pick(['0', '-0', '0.00', '0e5', '1e-130', '-1e-130', `9.${'9'.repeat(37)}e125`, '.5', '5.', '100']);
  const length = pick([1, 2, 3, 36, 37, 38, 1 + below(38)]);
  const digits = '0'.repeat(below(3)) + Array.from({ length }, () => below(10)).join('') + '0'.repeat(below(3));
  const point = below(digits.length + 1);
  const mantissa = point === 0 ? digits : `${digits.slice(0, point)}.${digits.slice(point)}`;
  return pick(['', '-', '-', '+']) + mantissa + pick(['', `e${below(160) - 80}`, `E+${below(80)}`]);
}

const VALUES = {
  S: (random) => ({ S: `${[...randomText(random)].slice(0, 100).join('')}.` }),
  N: (random) => ({ N: randomDecimal(random) }),
  B: ({ below, pick }) => ({ B: Uint8Array.from({ length: 1 + below(70) }, () => pick([0, 255, below(256)])) }),
};

for (const [seed, types] of ['S', 'N', 'B', 'NS', 'SNBN'].entries()) {
  test(`partition keys of the types ${types} hash as in the engine`, async (t) => {
    const db = await Snowglobe.open({ storage: 'memory' });
    t.after(() => db.close());
    const names = [...types].map((type, at) => type + at);
    const index = { TableName: 'Keys', IndexName: 'index' };
    await db.createTable({
      TableName: 'Keys',
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [attribute('id', 'N'), ...names.map((name) => attribute(name, name[0]))],
      KeySchema: [key('id')],
      GlobalSecondaryIndexes: [{ IndexName: 'index', KeySchema: names.map((name) => key(name)), Projection: KEYS_ONLY }],
    });
    const random = generator(seed);
    const hashes = [];
    for (let id = 0; id < scaled(150, 600); id += 1) {
      const values = names.map((name) => VALUES[name[0]](random));
      hashes.push(partitionHash(values.map(flat)));
      const base64 = values.map((value) => (value.B === undefined ? value : { B: Buffer.from(value.B).toString('base64') }));
      assert.equal(partitionHash(base64.map(json)), hashes[id]);
      const Item = Object.fromEntries(names.map((name, at) => [name, values[at]]));
      await db.putItem({ TableName: 'Keys', Item: { ...Item, id: { N: `${id}` } } });
    }
    const scanned = async (segment) => (await db.scan({ ...index, ...segment })).Items.map(({ id }) => hashes[id.N]);
    assert.deepEqual(await scanned(), hashes.toSorted());
    for (const hash of hashes.slice(0, 20)) {
      assert.ok((await scanned({ Segment: Number.parseInt(hash.slice(0, 3), 16), TotalSegments: 4096 })).includes(hash));
    }
  });
}

test('a value that no key can have has no hash', () => {
  for (const value of [undefined, 'a', {}, { BOOL: true }, { S: 1 }, { N: 'x' }, { N: '1'.repeat(1e6) }, { B: 5 }]) {
    assert.equal(partitionHash([{ S: 'a' }, value].map(json)), undefined);
  }
  for (const value of [{ BOOL: true }, { N: 'x' }, { SS: ['a'] }, { M: {} }])
    assert.equal(partitionHash([flat(value)]), undefined);
});

test('a key that has no hash does not change the next hash', () => {
  const before = partitionHash([json({ S: 'a' })]);
  partitionHash([json({ S: 'b'.repeat(100) }), undefined]);
  assert.equal(partitionHash([json({ S: 'a' })]), before);
});
