// What the regions of a global table share beside its items.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';

const EUROPE = 'eu-west-1';
const AMERICA = 'us-east-1';
const ASIA = 'ap-south-1';
const TableName = 'Orders';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const create = (RegionName) => ({ TableName, ReplicaUpdates: [{ Create: { RegionName } }] });
const index = (IndexName, attribute) => ({
  TableName,
  AttributeDefinitions: [{ AttributeName: attribute, AttributeType: 'S' }],
  GlobalSecondaryIndexUpdates: [
    {
      Create: {
        IndexName,
        KeySchema: [{ AttributeName: attribute, KeyType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    },
  ],
});
const expiry = (AttributeName) => ({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } });

const indexes = async (db) => {
  const { Table } = await db.describeTable({ TableName });
  return (Table.GlobalSecondaryIndexes ?? []).map(({ IndexName }) => IndexName);
};
const expires = async (db) => (await db.describeTimeToLive({ TableName })).TimeToLiveDescription.AttributeName;

async function global(t, names, options) {
  const regions = await Snowglobe.openRegions(names, { storage: 'memory', clock: 'virtual', seed: 7, ...options });
  t.after(() => regions.close());
  const [first] = regions;
  await first.createTable(TABLE);
  await first.cluster.advance(20_000);
  for (const name of names.slice(1)) {
    await first.updateTable(create(name));
    await first.cluster.advance(20_000);
  }
  return regions;
}

describe('settings that replicas share', () => {
  test('a fault that delays a change or replaces its answer does not keep it from other regions', async (t) => {
    const [europe, america] = await global(t, [EUROPE, AMERICA]);
    europe.faults.next({ operation: 'UpdateTimeToLive', delayMs: 1000 });
    const late = europe.updateTimeToLive(expiry('until'));
    await europe.cluster.advance(1000);
    await late;
    assert.equal(await expires(america), 'until');
    europe.faults.next({ operation: 'UpdateTable', error: 'InternalServerError', carriedOut: true });
    await assert.rejects(europe.updateTable(index('byName', 'name')), { name: 'InternalServerError' });
    assert.deepEqual([await indexes(europe), await indexes(america)], [['byName'], ['byName']]);
  });

  test('a fault of another region does not keep it from taking a change up', async (t) => {
    const [europe, america] = await global(t, [EUROPE, AMERICA]);
    const fault = america.faults.next({ operation: 'UpdateTable', error: 'InternalServerError' });
    await europe.updateTable(index('byName', 'name'));
    assert.deepEqual(await indexes(america), ['byName']);
    assert.equal(fault.strikes, 0);
  });

  test('a table that is being changed takes up the next change when it can', async (t) => {
    const [europe, america] = await global(t, [EUROPE, AMERICA], { cluster: { transientStates: true } });
    const override = { RegionName: AMERICA, TableClassOverride: 'STANDARD_INFREQUENT_ACCESS' };
    await europe.updateTable({ TableName, ReplicaUpdates: [{ Update: override }] });
    await europe.updateTable(index('byName', 'name'));
    await europe.cluster.advance(60_000);
    assert.deepEqual([await indexes(europe), await indexes(america)], [['byName'], ['byName']]);
  });

  for (const transientStates of [false, true]) {
    test(`a region that was closed takes up all changes in their order${transientStates ? ', also where they take time' : ''}`, async (t) => {
      const options = { storage: new MemoryStorage(), name: 'shop', cluster: { transientStates } };
      const regions = await global(t, [EUROPE, AMERICA, ASIA], options);
      const europe = regions.get(EUROPE);
      await regions.get(AMERICA).close();
      const change = async (asked) => {
        await europe.updateTable(asked);
        await europe.cluster.advance(60_000);
      };
      await change(index('byName', 'name'));
      await change(index('byTown', 'town'));
      await change({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byName' } }] });
      await change({ TableName, TableClass: 'STANDARD_INFREQUENT_ACCESS' });
      const override = { RegionName: AMERICA, TableClassOverride: 'STANDARD' };
      await change({ TableName, ReplicaUpdates: [{ Update: override }] });
      await europe.updateTimeToLive(expiry('until'));
      await regions.close();
      const again = await Snowglobe.openRegions([EUROPE, AMERICA, ASIA], { clock: 'virtual', seed: 7, ...options });
      t.after(() => again.close());
      await again.get(EUROPE).cluster.advance(300_000);
      const classes = [];
      for (const db of again) {
        assert.deepEqual([await indexes(db), await expires(db)], [['byTown'], 'until']);
        classes.push((await db.describeTable({ TableName })).Table.TableClassSummary.TableClass);
      }
      assert.deepEqual(classes, ['STANDARD_INFREQUENT_ACCESS', 'STANDARD', 'STANDARD_INFREQUENT_ACCESS']);
    });
  }

  test('what a region was asked while it was open alone reaches the others later', async (t) => {
    const options = { storage: new MemoryStorage(), name: 'shop', clock: 'virtual', seed: 7 };
    const regions = await global(t, [EUROPE, AMERICA], options);
    await regions.close();
    const alone = await Snowglobe.open({ ...options, name: `shop@${AMERICA}`, region: AMERICA });
    await alone.updateTable(index('byName', 'name'));
    await alone.close();
    const again = await Snowglobe.openRegions([EUROPE, AMERICA], options);
    t.after(() => again.close());
    assert.deepEqual(await indexes(again.get(EUROPE)), ['byName']);
  });
});

describe('indexes of one replica', () => {
  const own = (IndexName, more) => ({ IndexName, ...more });
  const reads = (ReadCapacityUnits) => ({ ProvisionedThroughputOverride: { ReadCapacityUnits } });
  const ceiling = (MaxReadRequestUnits) => ({ OnDemandThroughputOverride: { MaxReadRequestUnits } });
  const update = (...GlobalSecondaryIndexes) => ({
    TableName,
    ReplicaUpdates: [{ Update: { RegionName: AMERICA, GlobalSecondaryIndexes } }],
  });
  /** The settings of a replica's indexes, as another region tells them. */
  const told = async (db, region = AMERICA) => {
    const { Table } = await db.describeTable({ TableName });
    const { GlobalSecondaryIndexes } = Table.Replicas.find(({ RegionName }) => RegionName === region);
    return GlobalSecondaryIndexes?.map(({ WarmThroughput, ...rest }) => rest);
  };
  /** What an index has in its own region. */
  const has = async (db, IndexName) => {
    const { Table } = await db.describeTable({ TableName });
    const found = Table.GlobalSecondaryIndexes.find((index) => index.IndexName === IndexName);
    return [found.ProvisionedThroughput?.ReadCapacityUnits, found.OnDemandThroughput?.MaxReadRequestUnits];
  };
  const provisioned = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 };

  async function provisionedTable(t, options) {
    const regions = await Snowglobe.openRegions([EUROPE, AMERICA, ASIA], {
      storage: 'memory',
      clock: 'virtual',
      seed: 7,
      ...options,
    });
    t.after(() => regions.close());
    const [europe] = regions;
    const { AttributeDefinitions, KeySchema } = TABLE;
    const index = (IndexName) => ({
      IndexName,
      KeySchema,
      Projection: { ProjectionType: 'ALL' },
      ProvisionedThroughput: provisioned,
    });
    await europe.createTable({
      TableName,
      AttributeDefinitions,
      KeySchema,
      ProvisionedThroughput: provisioned,
      GlobalSecondaryIndexes: [index('one'), index('two')],
    });
    for (const IndexName of [undefined, 'one', 'two']) {
      await europe.autoscale({ TableName, IndexName, write: { min: 5, max: 10 } });
    }
    return regions;
  }

  test('have read capacity of their own until it changes for all', async (t) => {
    const [europe, america, asia] = await provisionedTable(t);
    const GlobalSecondaryIndexes = [own('one', reads(50)), own('none', reads(7)), own('two', ceiling(9))];
    await europe.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: AMERICA, GlobalSecondaryIndexes } }] });
    await europe.updateTable(create(ASIA));
    assert.deepEqual([await told(europe), await told(asia)], [[own('one', reads(50))], [own('one', reads(50))]]);
    assert.deepEqual(
      [await has(america, 'one'), await has(america, 'two')],
      [
        [50, undefined],
        [5, undefined],
      ],
    );
    await europe.updateTable(update(own('two', reads(60))));
    const both = [own('one', reads(50)), own('two', reads(60))];
    assert.deepEqual([await told(europe), await told(asia), await told(america, EUROPE)], [both, both, undefined]);
    assert.deepEqual(
      [await has(europe, 'two'), await has(america, 'two')],
      [
        [5, undefined],
        [60, undefined],
      ],
    );
    const Update = { IndexName: 'one', ProvisionedThroughput: { ReadCapacityUnits: 8, WriteCapacityUnits: 5 } };
    await asia.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Update }] });
    for (const db of [europe, asia]) assert.deepEqual(await told(db), [own('two', reads(60))]);
    for (const db of [europe, america, asia]) assert.deepEqual(await has(db, 'one'), [8, undefined]);
  });

  test('are also known to a region that had its replica before', async (t) => {
    const [europe, america, asia] = await provisionedTable(t);
    await europe.updateTable(create(ASIA));
    const Create = { RegionName: AMERICA, GlobalSecondaryIndexes: [own('one', reads(50))], ...reads(30) };
    await europe.updateTable({ TableName, ReplicaUpdates: [{ Create }] });
    for (const db of [europe, asia]) {
      const { Table } = await db.describeTable({ TableName });
      const replica = Table.Replicas.find(({ RegionName }) => RegionName === AMERICA);
      assert.equal(replica.ProvisionedThroughputOverride?.ReadCapacityUnits, 30);
      assert.deepEqual(await told(db), [own('one', reads(50))]);
    }
    assert.deepEqual(await has(america, 'one'), [50, undefined]);
  });

  test('have ceilings of their own on demand', async (t) => {
    const [europe, america] = await global(t, [EUROPE, AMERICA]);
    await europe.updateTable(index('byName', 'name'));
    await europe.updateTable(update(own('byName', ceiling(40))));
    assert.deepEqual(await told(europe), [own('byName', ceiling(40))]);
    assert.deepEqual(
      [await has(europe, 'byName'), await has(america, 'byName')].map(([, most]) => most),
      [undefined, 40],
    );
    const refused = async (asked, name, message) => assert.rejects(europe.updateTable(asked), { name, message });
    await refused(
      update(own('byName', reads(5))),
      'ValidationException',
      /for index: byName when BillingMode is PAY_PER_REQUEST$/,
    );
    await refused(update(own('byName', ceiling(0))), 'ValidationException', /for index : byName is outside of valid range$/);
    await refused(update(own('none', ceiling(5))), 'ResourceNotFoundException', /Index none for table Orders$/);
    await refused(update(own('byName')), 'ValidationException', /^There are no actions specified/);
  });

  test('keep their settings when the regions are opened again', async (t) => {
    const options = { storage: new MemoryStorage(), name: 'shop' };
    const regions = await provisionedTable(t, options);
    await regions.get(EUROPE).updateTable(create(AMERICA));
    await regions.get(EUROPE).updateTable(update(own('one', reads(50))));
    await regions.close();
    const again = await Snowglobe.openRegions([EUROPE, AMERICA], { clock: 'virtual', ...options });
    t.after(() => again.close());
    assert.deepEqual(await told(again.get(EUROPE)), [own('one', reads(50))]);
    assert.deepEqual(await has(again.get(AMERICA), 'one'), [50, undefined]);
  });
});

describe('replicas in other accounts', () => {
  const mode = async (db) => (await db.describeTable({ TableName })).Table.GlobalTableSettingsReplicationMode;
  const refused = (asked, name, message) => assert.rejects(asked, { name, message });

  test('a new table says whether it would share its settings', async (t) => {
    const [europe, america] = await Snowglobe.openRegions([EUROPE, AMERICA], { storage: 'memory', clock: 'virtual' });
    t.after(() => Promise.all([europe.close(), america.close()]));
    await refused(
      europe.createTable({ ...TABLE, GlobalTableSettingsReplicationMode: 'ENABLED_WITH_OVERRIDES' }),
      'ValidationException',
      /Only ENABLED and DISABLED settings replication are supported for a Regional Table\.$/,
    );
    await europe.createTable({ ...TABLE, GlobalTableSettingsReplicationMode: 'ENABLED' });
    assert.equal(await mode(europe), 'ENABLED');
    await europe.updateTable(create(AMERICA));
    assert.equal(await mode(europe), 'ENABLED_WITH_OVERRIDES');
    await refused(
      europe.updateTable({ TableName, GlobalTableSettingsReplicationMode: 'DISABLED' }),
      'ValidationException',
      'GlobalTableSettingsReplicationMode parameter is unsupported on existing global table',
    );
  });

  test('a table of another account cannot be the source of a replica', async (t) => {
    const db = await Snowglobe.open({ storage: 'memory', region: EUROPE });
    t.after(() => db.close());
    const of = (GlobalTableSourceArn, GlobalTableSettingsReplicationMode = 'ENABLED') =>
      db.createTable({ TableName, GlobalTableSourceArn, GlobalTableSettingsReplicationMode });
    const arn = (account) => `arn:aws:dynamodb:us-east-1:${account}:table/Orders`;
    await refused(of(arn('111122223333')), 'AccessDeniedException', 'Access is denied');
    await refused(of(arn('000000000000')), 'ValidationException', /cannot have two replicas in the same account$/);
    await refused(of(arn('111122223333'), 'DISABLED'), 'ValidationException', /must be set as ENABLED/);
    await refused(of('Orders'), 'ValidationException', /globalTableSourceArn is not a valid ARN$/);
    assert.deepEqual((await db.listTables()).TableNames, []);
  });
});

describe('lost writes', () => {
  const put = (db, n) => db.documentClient().put({ TableName, Item: { id: 'a', n } });
  const read = async (db) => (await db.documentClient().get({ TableName, Key: { id: 'a' } })).Item?.n;

  test('a write that loses in two regions is lost once', async (t) => {
    const regions = await global(t, [EUROPE, AMERICA, ASIA]);
    regions.setNetwork({ latencyMs: [100, 100] });
    for (const [n, db] of [...regions].entries()) await put(db, n + 1);
    await regions.replicated();
    assert.deepEqual(await Promise.all([...regions].map(read)), [3, 3, 3]);
    assert.equal(regions.lostWrites, 2);
  });

  test('a write that the later one has replaced on purpose is not lost, however late it arrives elsewhere', async (t) => {
    const regions = await global(t, [EUROPE, AMERICA, ASIA]);
    const [europe, america, asia] = regions;
    regions.cut([EUROPE], [ASIA]);
    await put(europe, 1);
    await regions.replicated();
    await put(america, 2);
    await regions.replicated();
    await put(asia, 3);
    regions.heal();
    await regions.replicated();
    assert.deepEqual(await Promise.all([...regions].map(read)), [3, 3, 3]);
    assert.equal(regions.lostWrites, 0);
  });

  test('a restart makes no write a lost one, and hides none', async (t) => {
    const options = { storage: new MemoryStorage(), name: 'shop', clock: 'virtual', seed: 7 };
    let regions = await global(t, [EUROPE, AMERICA], options);
    const reopen = async () => {
      await regions.close();
      regions = await Snowglobe.openRegions([EUROPE, AMERICA], options);
      regions.setNetwork({ latencyMs: [100, 100] });
    };
    await put(regions.get(EUROPE), 1);
    await regions.replicated();
    regions.setNetwork({ latencyMs: [100, 100] });
    // America has seen what it replaces, and Europe has not heard of it.
    await put(regions.get(AMERICA), 2);
    await reopen();
    await regions.replicated();
    assert.deepEqual([await read(regions.get(EUROPE)), regions.lostWrites], [2, 0]);
    // Neither has seen the other's.
    await put(regions.get(EUROPE), 3);
    await put(regions.get(AMERICA), 4);
    await reopen();
    await regions.replicated();
    assert.deepEqual([await read(regions.get(EUROPE)), regions.lostWrites], [4, 1]);
    await regions.close();
  });

  test('as many writes are lost as were not known to those that won, whatever is cut and restarted: by seeds', async () => {
    const names = [EUROPE, AMERICA, ASIA];
    for (let seed = 1; seed <= scaled(5, 15); seed += 1) {
      const options = { storage: new MemoryStorage(), name: 'shop', clock: 'virtual', seed };
      let regions = await Snowglobe.openRegions(names, options);
      await regions.get(EUROPE).createTable(TABLE);
      for (const name of [AMERICA, ASIA]) await regions.get(EUROPE).updateTable(create(name));
      regions.setNetwork({ latencyMs: [20, 200] });
      let random = seed;
      const below = (bound) => {
        random = (random * 48_271) % 2_147_483_647;
        return random % bound;
      };
      let lost = 0;
      /** What each write has replaced in its region. */
      const replaced = new Map();
      for (let n = 1; n <= 40; n += 1) {
        const db = regions.get(names[below(3)]);
        replaced.set(n, await read(db));
        await put(db, n);
        await db.cluster.advance(below(120));
        if (below(12) === 0) regions.cut([names[below(3)]], [names[below(3)]]);
        if (below(6) === 0) regions.heal();
        if (below(20) === 0) {
          await regions.close();
          lost += regions.lostWrites;
          regions = await Snowglobe.openRegions(names, options);
          regions.setNetwork({ latencyMs: [20, 200] });
        }
      }
      regions.heal();
      await regions.replicated();
      const known = new Set();
      for (let n = await read(regions.get(EUROPE)); n !== undefined; n = replaced.get(n)) known.add(n);
      const followed = new Set(replaced.values());
      const last = [...replaced.keys()].filter((n) => !followed.has(n));
      lost += regions.lostWrites;
      // A write that only lost ones have replaced may count or not: it depends on which of the others reached its region first.
      const least = last.length - 1;
      const most = replaced.size - known.size;
      assert.ok(lost >= least && lost <= most, `seed ${seed}: ${lost} are lost, and not ${least} to ${most}`);
      await regions.close();
    }
  });
});
