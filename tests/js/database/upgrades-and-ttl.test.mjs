// What TTL and the template may do around an upgrade. tests/js/cloudflare/migration-ttl.test.mjs has the Durable Objects.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { Store } from '../shared/store.mjs';

const { TableName } = NOTES;
const HOUR_MS = 3_600_000;
const FAILURE = new Error('the upgrade fails');

const expiring = (AttributeName = 'expires', Enabled = true) => ({
  ...NOTES,
  TimeToLiveSpecification: { AttributeName, Enabled },
});
const ttlOf = async (db) => (await db.describeTimeToLive({ TableName })).TimeToLiveDescription.AttributeName;
const writeAndFail = (db) => put(db, 'other').then(() => Promise.reject(FAILURE));
const disable = (db) =>
  db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: false } });

/** One database, with a clock that only the test advances. */
class Application {
  now = Date.UTC(2027, 0, 1);
  warnings = [];

  constructor(t, storage) {
    this.storage = storage;
    t.mock.method(console, 'warn', (message) => this.warnings.push(message));
  }

  open(options) {
    return Snowglobe.open({
      storage: this.storage(),
      clock: () => this.now,
      template: expiring(),
      atomicUpgrade: false,
      ...options,
    });
  }

  async visit(options, use = () => {}) {
    const db = await this.open(options);
    try {
      return await use(db);
    } finally {
      await db.close();
    }
  }

  /** Two items that expire in a minute. */
  fill(db) {
    return Promise.all(['kept', 'lost'].map((id) => put(db, id, { expires: this.now / 1000 + 60 })));
  }

  /** Gives the TTL timer, and the slice of a write on a shared store, their turn. Returns the items that are left. */
  async sweep(db) {
    for (const ms of [0, HOUR_MS, 10_000]) {
      this.now += ms;
      await put(db, 'other');
    }
    return (await ids(db)).filter((id) => id !== 'other');
  }
}

const shared =
  (store = new Store()) =>
  () =>
    store.adapter();
const single =
  (storage = new MemoryStorage()) =>
  () =>
    storage;

for (const [kind, storage] of Object.entries({ 'one owner': single, 'a shared store': shared })) {
  for (const isCompacted of [false, true]) {
    test(`${kind}: expired items wait for the upgrade, and go afterwards (compacted: ${isCompacted})`, async (t) => {
      const app = new Application(t, storage());
      await app.visit({ version: 1 }, (db) => app.fill(db).then(() => isCompacted && db.compact()));
      app.now += HOUR_MS;
      const failing = (db) => app.sweep(db).then(() => Promise.reject(FAILURE));
      await assert.rejects(app.open({ version: 2, upgrade: failing }), FAILURE);
      await assert.rejects(app.open({ version: 1 }), { reason: 'newer' });
      const upgrade = async (db) => {
        assert.deepEqual(await app.sweep(db), ['kept', 'lost']);
        await put(db, 'kept');
      };
      assert.deepEqual(await app.visit({ version: 2, upgrade }, (db) => app.sweep(db)), ['kept']);
    });
  }

  test(`${kind}: without a version, TTL pauses during an incomplete upgrade, and after it`, async (t) => {
    const app = new Application(t, storage());
    await app.visit({ version: 1 }, (db) => app.fill(db));
    await assert.rejects(app.open({ version: 3, upgrade: writeAndFail }), FAILURE);
    for (const hours of [1, 24 * 400]) {
      app.now += hours * HOUR_MS;
      assert.deepEqual(await app.visit({}, (db) => app.sweep(db)), ['kept', 'lost']);
    }
    await app.visit({ readOnly: true, template: undefined });
    await app.visit({ version: 3, upgrade: (db) => put(db, 'kept') }, (db) => app.sweep(db));
    await app.visit({}, async (db) => {
      await put(db, 'new', { expires: app.now / 1000 + 60 });
      assert.deepEqual([await app.sweep(db), app.warnings], [['kept', 'new'], []]);
    });
  });

  test(`${kind}: the first status of an opening reports a pause once it holds back an expired item`, async (t) => {
    const app = new Application(t, storage());
    const problems = (options) => app.visit(options, async (db) => (await db.status()).problems);
    await app.visit({}, (db) => app.fill(db));
    await assert.rejects(app.open({ version: 1, upgrade: writeAndFail }), FAILURE);
    assert.deepEqual(await problems({}), []);
    app.now += HOUR_MS;
    for (const isCompacted of [false, true]) {
      if (isCompacted) await app.visit({}, (db) => db.compact());
      const [{ code, severity, action }, ...others] = await problems({});
      assert.deepEqual([code, severity, others], ['ttlOff', 'warning', []]);
      assert.match(action, /application's version and upgrade/);
    }
    assert.deepEqual(await problems({ version: 1, upgrade() {} }), []);
  });

  test(`${kind}: an opening with the target and an empty upgrade ends the pause`, async (t) => {
    const app = new Application(t, storage());
    await app.visit({}, (db) => app.fill(db));
    await assert.rejects(app.open({ version: 1, upgrade: writeAndFail }), FAILURE);
    await app.visit({ version: 1, upgrade() {} });
    assert.deepEqual([await app.visit({ version: 1 }, (db) => app.sweep(db)), app.warnings], [[], []]);
  });

  test(`${kind}: a rollback after a failed attempt finds TTL off`, async (t) => {
    const app = new Application(t, storage());
    const first = { version: 1, template: NOTES };
    await app.visit(first, (db) => app.fill(db));
    await assert.rejects(app.open({ version: 2, upgrade: () => Promise.reject(FAILURE) }), FAILURE);
    assert.deepEqual(await app.visit(first, (db) => app.sweep(db)), ['kept', 'lost']);
    assert.deepEqual(await app.visit({ version: 2, upgrade: (db) => put(db, 'kept') }, (db) => app.sweep(db)), ['kept']);
    assert.deepEqual(app.warnings, []);
  });

  test(`${kind}: a template that enables TTL and then fails locks lower versions out`, async (t) => {
    const app = new Application(t, storage());
    await app.visit({ version: 1, template: NOTES });
    const template = { ...expiring(), StreamSpecification: { StreamEnabled: true, StreamViewType: 'INVALID' } };
    await assert.rejects(app.open({ version: 2, template, upgrade() {} }), /cannot be applied/);
    await assert.rejects(app.open({ version: 1, template: NOTES }), { reason: 'newer' });
  });

  test(`${kind}: a new TTL attribute waits for the limit of UpdateTimeToLive, with a warning`, async (t) => {
    const app = new Application(t, storage());
    await app.visit({ version: 1 });
    app.now += HOUR_MS;
    const second = { version: 2, template: expiring('until'), upgrade: disable };
    for (const options of [second, second]) assert.equal(await app.visit(options, ttlOf), undefined);
    const times = app.warnings.splice(0).map((warning) => /TTL is off.* after (\S+) will enable it/.exec(warning)[1]);
    assert.deepEqual(times, ['2027-01-01T01:31:00.000Z', '2027-01-01T01:31:00.000Z']);
    app.now = Date.parse(times[0]);
    assert.deepEqual([await app.visit(second, ttlOf), app.warnings], ['until', []]);
  });
}

test('a TTL that has left the template gives one warning for each opening, unless the upgrade disables it', async (t) => {
  const app = new Application(t, single());
  await app.visit({});
  for (const options of [{ template: NOTES }, { template: expiring('expires', false), version: 1, upgrade() {} }]) {
    assert.equal(await app.visit(options, ttlOf), 'expires');
    assert.match(app.warnings.pop(), /Notes, time to live: expires.* paused .* updateTimeToLive\(\)/);
  }
  app.now += HOUR_MS;
  await app.visit({ template: NOTES, version: 2, upgrade: disable });
  assert.deepEqual(app.warnings, []);
});

test('a database in memory sweeps after the upgrade, and so does a fork from during it', async (t) => {
  const app = new Application(t, () => 'memory');
  let fork;
  const upgrade = async (db) => {
    await db.updateTimeToLive(expiring());
    await app.fill(db);
    fork = await db.fork();
  };
  await app.visit({ version: 1, upgrade }, async (db) => {
    assert.deepEqual([await app.sweep(fork), await app.sweep(db)], [[], []]);
    await fork.close();
  });
});

test('an instance that has waited for the upgrade of another one sweeps', async (t) => {
  const app = new Application(t, shared());
  await app.visit({ version: 1 }, (db) => app.fill(db));
  let upgrader;
  const upgrade = (db) => {
    upgrader = db;
    return put(db, 'kept');
  };
  const both = await Promise.all([app.open({ version: 2, upgrade }), app.open({ version: 2, upgrade })]);
  await upgrader.close();
  const other = both.find((db) => db !== upgrader);
  assert.deepEqual(await app.sweep(other).finally(() => other.close()), ['kept']);
});

test('an open instance of an earlier version keeps sweeping', async (t) => {
  const app = new Application(t, shared());
  await app.visit({ version: 1 }, async (old) => {
    await app.fill(old);
    await assert.rejects(
      app.open({ version: 2, upgrade: (db) => put(db, 'other').then(() => Promise.reject(FAILURE)) }),
      FAILURE,
    );
    assert.deepEqual(await app.sweep(old), []);
    await app.visit({ version: 2, upgrade: (db) => app.fill(db).then(() => put(db, 'kept')) });
    assert.deepEqual(await app.sweep(old), ['kept']);
  });
});

test('an open instance without a version pauses for the upgrade of another one, and sweeps after it', async (t) => {
  const app = new Application(t, shared());
  await app.visit({}, async (script) => {
    await app.fill(script);
    await assert.rejects(app.open({ version: 1, upgrade: writeAndFail }), FAILURE);
    assert.deepEqual(await app.sweep(script), ['kept', 'lost']);
    const upgrade = async (db) => {
      assert.deepEqual(await app.sweep(script), ['kept', 'lost']);
      await put(db, 'kept');
    };
    await app.visit({ version: 1, upgrade });
    await put(script, 'new', { expires: app.now / 1000 + 60 });
    assert.deepEqual([await app.sweep(script), app.warnings], [['kept'], []]);
  });
});

test('an opening that a later release overtakes does not apply the rest of its template', async (t) => {
  const store = new Store();
  const app = new Application(t, shared(store));
  await app.visit({ version: 1, template: NOTES });
  const storage = store.adapter();
  storage.before = async (method, key) => {
    if (method !== 'create' || !key.includes('/slot/')) return;
    storage.before = undefined;
    await app.visit({ version: 2, template: undefined, upgrade: (db) => db.deleteTable({ TableName }) });
  };
  const template = [{ ...NOTES, TableName: 'Added' }, NOTES];
  await assert.rejects(app.visit({ version: 1, storage, template }), { reason: 'newer' });
  assert.deepEqual((await app.visit({ template: undefined }, (db) => db.listTables())).TableNames, []);
});
