// Many live queries whose keys and ranges overlap, or are prefixes of each other. After each random step, all must equal a fresh execution.
// The model test has the faults and the deployments, but no table with a sort key.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ALL, attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { scaled } from '../../support/scale.mjs';
import { generator } from '../support/random.mjs';

const TableName = 'Ranges';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk'), attribute('sk'), attribute('kind'), attribute('n', 'N')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
  GlobalSecondaryIndexes: [{ IndexName: 'global', KeySchema: [key('kind'), key('n', 'RANGE')], Projection: ALL }],
  LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: [key('pk'), key('n', 'RANGE')], Projection: KEYS_ONLY }],
};
const PARTITION_KEYS = ['a', 'ab', 'b'];
const SORT_KEYS = ['a', 'a\0', 'aa', 'ab', 'b', '\u{10ffff}'];
const RANGES = ['', '$ = :x', '$ < :x', '$ <= :x', '$ > :x', '$ >= :x', '$ BETWEEN :x AND :y'];
const QUERIES = 40;
const STEPS = 60;

const turn = () => new Promise(setImmediate);
const keyOf = ({ pick }) => ({ pk: pick(PARTITION_KEYS), sk: pick(SORT_KEYS) });

function itemOf(random) {
  const indexed = random.next() < 0.8 && { kind: random.pick(PARTITION_KEYS), n: random.below(5) };
  return { ...keyOf(random), version: random.below(4), ...indexed };
}

/** Returns a method of the document client, and its request. */
function readOf(random) {
  const { next, below, pick } = random;
  if (next() < 0.25) return ['get', { Key: keyOf(random) }];
  const IndexName = pick([undefined, undefined, 'global', 'local']);
  const common = { IndexName, Limit: pick([undefined, undefined, 1, 3]) };
  if (next() < 0.1) return ['scan', common];
  const range = pick(IndexName ? RANGES : [...RANGES, 'begins_with($, :x)']).replace('$', IndexName ? 'n' : 'sk');
  const [x, y] = [0, 1].map(() => (IndexName ? below(5) : pick(SORT_KEYS))).sort();
  const isFiltered = IndexName !== 'local' && next() < 0.3;
  const query = {
    KeyConditionExpression: `${IndexName === 'global' ? 'kind' : 'pk'} = :key${range && ` AND ${range}`}`,
    FilterExpression: isFiltered ? 'version > :version' : undefined,
    ExpressionAttributeValues: {
      ':key': pick(PARTITION_KEYS),
      ...(range && { ':x': x }),
      ...(range.includes(':y') && { ':y': y }),
      ...(isFiltered && { ':version': 1 }),
    },
    ScanIndexForward: next() < 0.5,
  };
  return ['query', { ...common, ...query }];
}

for (let seed = 0; seed < scaled(2, 40); seed += 1) {
  test(`live queries equal fresh executions: seed ${seed}`, async (t) => {
    const random = generator(seed);
    const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', seed });
    t.after(() => db.close());
    const doc = db.documentClient({ params: { TableName } });
    const queries = new Set();

    async function create() {
      await db.createTable(TABLE);
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
    }

    function open() {
      const [method, request] = readOf(random);
      const query = { method, request };
      const update = (result) => Object.assign(query, { result });
      query.stop = doc.live({ TableName, ...request }, update, (error) => {
        assert.equal(error.name, 'ResourceNotFoundException');
        queries.delete(query);
      });
      queries.add(query);
    }

    const steps = {
      put: () => doc.put({ Item: itemOf(random) }),
      delete: () => doc.delete({ Key: keyOf(random) }),
      burst: () => Promise.all(Array.from({ length: 6 }, steps.put)),
      close() {
        const query = random.pick([...queries]);
        queries.delete(query);
        query.stop();
      },
      async expire() {
        await doc.put({ Item: { ...itemOf(random), expires: Math.floor(db.cluster.describe().now / 1_000) + 30 } });
        await turn();
        db.cluster.advance(60_000);
      },
      async split() {
        // A partition needs two partition keys to be split.
        await Promise.all(PARTITION_KEYS.map((pk) => doc.put({ Item: { ...itemOf(random), pk, kind: pk, n: 0 } })));
        db.cluster.advance(2_000);
        for (const { id } of db.cluster.describe().partitions) db.cluster.split(id);
      },
      // Without a turn in between, a query may continue on the new table.
      replace: () => Promise.all([db.deleteTable({ TableName }), create(), steps.burst()]),
    };
    const common = ['put', 'put', 'delete', 'burst', 'close', 'expire'];

    await create();
    for (let step = 0; step < STEPS; step += 1) {
      while (queries.size < QUERIES) open();
      const name = step === STEPS / 2 ? 'replace' : step % (STEPS / 2) === 10 ? 'split' : random.pick(common);
      await steps[name]();
      db.cluster.advance(2_000);
      await turn();
      for (const { method, request, result } of queries) {
        const { Item, Items, Count } = await doc[method](request);
        const fresh = method === 'get' ? { ...(Item && { Item }) } : { Items, Count };
        assert.deepEqual(result, fresh, `step ${step}, ${name}: ${JSON.stringify(request)}`);
      }
    }
  });
}
