// `shake` with `from: regions`.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Regions, Snowglobe } from 'snowglobe';
import { shake } from 'snowglobe/testing';
import { scaled } from '../../support/scale.mjs';
import { causeOf, failureOf, key, TableName, table, tolerate } from '../support/shaking.mjs';

const NAMES = ['eu-west-1', 'eu-west-2', 'eu-central-1'];

async function openGlobal(more) {
  const regions = await Snowglobe.openRegions(NAMES, { storage: 'memory', clock: 'virtual' });
  const [home] = regions;
  await home.createTable(table);
  const replicas = NAMES.slice(1).map((RegionName) => ({ Create: { RegionName } }));
  for (const ReplicaUpdates of more ? [replicas] : replicas.map((one) => [one])) {
    await home.updateTable({ TableName, ReplicaUpdates, ...more });
  }
  await regions.replicated();
  regions.setNetwork({ latencyMs: [50, 50] });
  await home.documentClient().put({ TableName, Item: key('fixture') });
  return regions;
}

let eventual;
let strong;
before(async () => {
  eventual = await openGlobal();
  strong = await openGlobal({ MultiRegionConsistency: 'STRONG' });
});
after(() => Promise.all([eventual.close(), strong.close()]));

const on = (from, more) => ({ from, timeoutMs: 60_000, seeds: 40, ...more });
const read = async (doc, pk, ConsistentRead = true) => (await doc.get({ TableName, Key: key(pk), ConsistentRead })).Item;
const direct = (regions) => [...regions].map((db) => db.documentClient());
const sdk = (regions) => [...regions].map((db) => DynamoDBDocument.from(new DynamoDBClient(db.clientConfig())));

async function claim(doc, owner) {
  const put = doc.put({
    TableName,
    Item: { ...key('name'), owner },
    ConditionExpression: 'attribute_not_exists(pk) OR #owner = :me',
    ExpressionAttributeNames: { '#owner': 'owner' },
    ExpressionAttributeValues: { ':me': owner },
  });
  return (await tolerate('ConditionalCheckFailedException', put)) !== undefined;
}

for (const clients of [direct, sdk]) {
  test(`a strongly consistent read misses a write in another region: ${clients.name}`, async () => {
    const error = await failureOf(async (regions) => {
      const [home, away] = clients(regions);
      await home.put({ TableName, Item: key('session') });
      assert.ok(await read(away, 'session'));
    }, on(eventual));
    assert.equal(causeOf(error), 'the Get in eu-west-2 is older than the Put in eu-west-1');
    assert.deepEqual(error.plan, [{ request: 2, olderThan: 1, region: 'eu-west-2' }]);
    assert.match(error.message, /await regions\.replicated\(\)/);
  });

  test(`a condition misses a concurrent write in another region: ${clients.name}`, async () => {
    const error = await failureOf(async (regions) => {
      const [home, , away] = clients(regions);
      assert.equal((await Promise.all([claim(home, 'ann'), claim(away, 'bob')])).filter(Boolean).length, 1);
    }, on(eventual));
    assert.equal(causeOf(error), 'the Put in eu-central-1 is older than the Put in eu-west-1');
  });
}

test('each run has its own copy of all regions, with the writes made before', async () => {
  await shake(async (regions) => {
    assert.ok(regions instanceof Regions && regions !== eventual);
    const away = regions.get('eu-west-2').documentClient();
    assert.ok(await read(away, 'fixture'));
    await away.delete({ TableName, Key: key('fixture') });
    await regions.replicated();
    assert.equal(await read(direct(regions)[0], 'fixture'), undefined);
  }, on(eventual));
  for (const doc of direct(eventual)) assert.ok(await read(doc, 'fixture'));
});

test('regions converge within a second, and a region sees its own writes', async () => {
  await shake(
    async (regions) => {
      const docs = direct(regions);
      await Promise.all(
        docs.map(async (doc, at) => {
          await doc.put({ TableName, Item: { ...key('shared'), at } });
          await doc.put({ TableName, Item: key(`own-${at}`) });
          assert.ok(await read(doc, `own-${at}`));
        }),
      );
      regions.get('eu-west-2').cluster.advance(1_000);
      const items = await Promise.all(docs.map((doc) => read(doc, 'shared')));
      assert.equal(new Set(items.map(({ at }) => at)).size, 1);
    },
    on(eventual, { faults: ['extended', 'paused'], seeds: scaled(60, 120) }),
  );
});

test('a request can be overtaken by one in another region', async () => {
  const error = await failureOf(
    async (regions) => {
      const [home, away] = direct(regions);
      await Promise.all([home, away].map((doc, at) => doc.put({ TableName, Item: { ...key('shared'), at } })));
      await regions.replicated();
      assert.equal((await read(home, 'shared')).at, 1);
    },
    on(eventual, { faults: ['late'] }),
  );
  assert.equal(causeOf(error), 'the Put in eu-west-1 comes after the Put in eu-west-2');
});

test('a late request sees the writes of other regions that have overtaken it', async () => {
  const scenario = async (regions) => {
    const claims = await Promise.all(direct(regions).map((doc, at) => claim(doc, `user-${at}`)));
    assert.equal(claims.filter(Boolean).length, 1);
  };
  await shake(scenario, on(eventual, { plan: [{ request: 1, after: 2 }] }));
});

test('on a STRONG table, only eventually consistent reads miss a write in another region', async () => {
  const scenario = (isConsistent) => async (regions) => {
    const [home, away] = direct(regions);
    assert.equal(await claim(home, 'ann'), true);
    assert.equal(await claim(away, 'bob'), false);
    const others = [away, home].map((doc) => read(doc, 'fixture'));
    assert.ok((await Promise.all([read(away, 'name', isConsistent), ...others])).every(Boolean));
  };
  await shake(scenario(true), on(strong, { faults: 'extended' }));
  const error = await failureOf(scenario(false), on(strong));
  assert.equal(causeOf(error), 'the Get in eu-west-2 is older than the Put in eu-west-1');
});
