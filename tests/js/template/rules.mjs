// What an opening does where the database differs from its template or version. Each deployment passes these tests.
//
// A deployment's `start(t)` returns a host with these members:
//
//   now              the time, in epoch milliseconds
//   open(options)    opens the database, and returns `{ run(work), close() }`
//   pass(ms, handle) lets time pass, and gives the sweeper of an open handle its turn
//   skip(ms)         lets time pass while nothing runs
//   options          are added to those with an `upgrade`
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { ids, indexedNotes, NOTES, put } from '../../support/life-cycle.mjs';

const { TableName } = NOTES;
const HOUR_MS = 3_600_000;
const OTHER = { ...NOTES, TableName: 'Other' };
const BY_DAY = {
  ...NOTES,
  AttributeDefinitions: [attribute('id'), attribute('day')],
  KeySchema: [key('id'), key('day', 'RANGE')],
};
const KEY_ERROR =
  /primary key differs from the template: Notes, key: id \(S\); in the template: id \(S\), day \(S\)\. Give the/;

export const expiring = (table = NOTES, AttributeName = 'expires') => ({
  ...table,
  TimeToLiveSpecification: { AttributeName, Enabled: true },
});
const setTtl = (db, Enabled) =>
  db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled } });
const ttlOf = async (db) => (await db.describeTimeToLive({ TableName })).TimeToLiveDescription.AttributeName;
const problems = async (db) => (await db.status()).problems.map(({ code }) => code);
const indexes = async (db) => (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes?.length ?? 0;

class Application {
  warnings = [];

  constructor(t, host) {
    this.host = host;
    t.mock.method(console, 'warn', (message) => this.warnings.push(message));
    t.mock.method(console, 'error', () => {});
  }

  open(options) {
    return this.host.open({ ...(options.upgrade && this.host.options), ...options });
  }

  async visit(options, work = ids) {
    const handle = await this.open(options);
    return handle.run(work).finally(() => handle.close());
  }

  /** An item that expires in ten minutes, by either attribute. */
  add(id, table = TableName) {
    const expires = Math.floor(this.host.now / 1_000) + 600;
    return (db) => db.documentClient().put({ TableName: table, Item: { id, expires, until: expires } });
  }

  /** The items and the problems of a handle, an hour later. */
  async after(handle) {
    await this.host.pass(HOUR_MS, handle);
    return [(await handle.run(ids)).filter((id) => id !== 'tick').join(), (await handle.run(problems)).join()];
  }

  async left(options) {
    const handle = await this.open(options);
    return this.after(handle).finally(() => handle.close());
  }
}

const scenarios = (kind, start) => (title, play) =>
  test(`${kind}: ${title}`, async (t) => play(new Application(t, await start(t))));

export function testRules(kind, start, { isAtomic = true } = {}) {
  const scenario = scenarios(kind, start);

  for (const [change, template] of [
    ['lacks it', NOTES],
    ['names another attribute', expiring(NOTES, 'until')],
  ])
    scenario(`a TTL is paused in one table while the template ${change}`, async (app) => {
      const [old, next] = [expiring(), template].map((notes) => ({ template: [notes, expiring(OTHER)] }));
      for (const id of ['a', 'b']) {
        await app.visit(old, (db) =>
          app
            .add(id)(db)
            .then(() => app.add(id, 'Other')(db)),
        );
        assert.deepEqual(await app.left(next), [id, 'ttlOff']);
        assert.match(app.warnings.splice(0)[0], /Notes, time to live: expires.* paused/);
        assert.equal(await app.visit(next, async (db) => (await db.scan({ TableName: 'Other' })).Count), 0);
        // So it stays for a script, or a template without that table.
        assert.deepEqual(await app.left({ template: expiring(OTHER) }), [id, 'ttlOff']);
        assert.deepEqual(await app.left({}), [id, 'ttlOff']);
        app.warnings.length = 0;
        assert.deepEqual([await app.left(old), app.warnings], [['', ''], []]);
      }
      await app.visit({}, app.add('c'));
      assert.deepEqual(await app.left({}), ['', '']);
    });

  scenario('the first opening without a TTL keeps the items that have expired meanwhile', async (app) => {
    await app.visit({ template: expiring() }, app.add('a'));
    await app.host.skip(HOUR_MS);
    assert.deepEqual(await app.left({ template: NOTES }), ['a', 'ttlOff']);
  });

  scenario('UpdateTimeToLive ends the report, and a TTL that is enabled by hand runs with a warning', async (app) => {
    await app.visit({ template: expiring() }, app.add('a'));
    const handle = await app.open({ template: NOTES });
    assert.deepEqual(await app.after(handle), ['a', 'ttlOff']);
    await handle.run((db) => setTtl(db, false));
    assert.deepEqual(await app.after(handle), ['a', '']);
    await handle.run((db) => setTtl(db, true));
    assert.deepEqual(await app.after(handle), ['', '']);
    await handle.run(app.add('b'));
    await handle.close();
    assert.deepEqual(await app.left({ template: [NOTES, OTHER] }), ['', '']);
    assert.match(app.warnings.at(-1), /TTL is still on, and deletes items/);
  });

  scenario('without the version, a template changes no table, and TTL deletes nothing', async (app) => {
    const first = { template: NOTES, version: 1 };
    const template = [expiring(indexedNotes()), OTHER];
    await app.visit(first, (db) =>
      app
        .add('a')(db)
        .then(() => app.add('b')(db)),
    );
    assert.deepEqual(await app.left({ template }), ['a,b', '']);
    assert.match(
      app.warnings[0],
      /Notes, index byTag: none.* only an opening with the application's version and upgrade changes this table/,
    );
    const found = (db) => Promise.all([ttlOf(db), indexes(db), db.listTables({}).then(({ TableNames }) => TableNames)]);
    assert.deepEqual(await app.visit(first, found), [undefined, 0, ['Notes', 'Other']]);

    const second = { template, version: 2, upgrade: (db) => put(db, 'a') };
    assert.deepEqual(await app.left(second), ['a', '']);
    await app.visit({ template }, app.add('c'));
    for (const script of [{ template }, {}]) assert.deepEqual(await app.left(script), ['a,c', 'ttlOff']);
    assert.deepEqual(await app.left({ template, version: 2 }), ['a', '']);
  });

  scenario('another primary key fails, and changes nothing', async (app) => {
    await app.visit({ template: NOTES }, app.add('a'));
    for (const more of [{}, { version: 1 }, {}]) {
      await assert.rejects(app.visit({ template: expiring(BY_DAY), ...more }), KEY_ERROR);
      assert.deepEqual(await app.visit({ template: NOTES }, (db) => Promise.all([ids(db), ttlOf(db)])), [['a'], undefined]);
    }
    const retyped = { ...NOTES, AttributeDefinitions: [attribute('id', 'N')] };
    await assert.rejects(app.visit({ template: retyped }), /key: id \(S\); in the template: id \(N\)/);
  });

  scenario('an upgrade must replace a table whose key has changed', async (app) => {
    await app.visit({ template: NOTES, version: 1 }, app.add('a'));
    await assert.rejects(app.visit({ template: BY_DAY, version: 2, upgrade: (db) => put(db, 'b') }), KEY_ERROR);
    if (isAtomic) assert.deepEqual(await app.visit({ template: NOTES, version: 1 }), ['a']);
    await app.host.skip(HOUR_MS);
    const upgrade = (db) => db.deleteTable({ TableName });
    const putDays = (db) => Promise.all(['1', '2'].map((day) => put(db, 'a', { day }))).then(() => ids(db));
    assert.deepEqual(await app.visit({ template: BY_DAY, version: 2, upgrade }, putDays), ['a', 'a']);
  });

  scenario('an unknown field is a TypeError', async (app) => {
    await app.visit({ template: NOTES });
    const message = /table Notes of the template has the unknown or malformed field DeletionProtection\./;
    await assert.rejects(app.visit({ template: { ...NOTES, DeletionProtection: true } }), message);
    assert.deepEqual(await app.visit({ template: { ...NOTES, DeletionProtectionEnabled: true } }), []);
  });

  const streaming = (StreamViewType) => ({ ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType } });
  const LSI = { IndexName: 'byTag', KeySchema: [key('id'), key('tag', 'RANGE')], Projection: ALL };
  const WITH_LSI = {
    ...BY_DAY,
    AttributeDefinitions: [...BY_DAY.AttributeDefinitions, attribute('tag')],
    LocalSecondaryIndexes: [LSI],
  };
  for (const [aspect, old, next] of [
    ['index byTag: tag', indexedNotes(), indexedNotes({ ProjectionType: 'KEYS_ONLY' })],
    ['index byTag: none', BY_DAY, WITH_LSI],
    ['stream: KEYS_ONLY', streaming('KEYS_ONLY'), streaming('NEW_IMAGE')],
  ])
    scenario(`the difference "${aspect}" is reported until an upgrade resolves it`, async (app) => {
      const messages = async (db) => (await db.status()).problems.map(({ code, message }) => `${code} ${message}`).join();
      for (let round = 0; round < 2; round += 1) {
        assert.equal(await app.visit({ template: old }, messages), '');
        for (let opening = 0; opening < 2; opening += 1)
          assert.match(await app.visit({ template: next }, messages), new RegExp(`^templateDiffers .*: Notes, ${aspect}`));
      }
      assert.match(app.warnings[0], new RegExp(`differs from the template: Notes, ${aspect}`));
      await app.visit({ template: next, version: 1, upgrade() {} });
      const upgrade = (db) => db.deleteTable({ TableName });
      assert.equal(await app.visit({ template: next, version: 2, upgrade }, (db) => ids(db).then(() => messages(db))), '');
    });

  scenario('an extra table or index is no problem', async (app) => {
    for (const template of [[indexedNotes(), OTHER], NOTES, [indexedNotes(), OTHER], NOTES])
      assert.deepEqual([await app.visit({ template }, problems), app.warnings], [[], []]);
  });
}

/** For the deployments whose handles share an owner. */
export function testHandles(kind, start) {
  const scenario = scenarios(kind, start);

  scenario('an owner without the version sweeps while another handle has it', async (app) => {
    const release = { template: expiring(), version: 1 };
    await app.visit(release, app.add('a'));
    const owner = await app.open({});
    const script = await app.open({ template: expiring() });
    assert.deepEqual(await app.after(owner), ['a', 'ttlOff']);
    const handle = await app.open(release);
    assert.deepEqual(await app.after(handle), ['', '']);
    await handle.run(app.add('b'));
    await handle.close();
    assert.deepEqual(await app.after(script), ['b', 'ttlOff']);
  });

  scenario('the next owner learns the version from a repeated hello', async (app) => {
    const release = { template: expiring(), version: 1 };
    const [first, script, last] = [await app.open(release), await app.open({}), await app.open(release)];
    await first.close();
    await last.run(app.add('a'));
    assert.deepEqual(await app.after(script), ['', '']);
  });

  scenario('a later handle that declares a TTL runs it until it closes', async (app) => {
    const owner = await app.open({ template: NOTES });
    for (const id of ['a', 'b']) {
      const handle = await app.open({ template: expiring() });
      await handle.run(app.add(id));
      assert.deepEqual(await app.after(owner), ['', '']);
      await handle.run(app.add(id));
      await handle.close();
      assert.deepEqual(await app.after(owner), [id, 'ttlOff']);
    }
  });

  scenario("the owner's TTL runs beside a handle without it, which pauses it as the next owner", async (app) => {
    const [owner, handle] = [await app.open({ template: expiring() }), await app.open({ template: NOTES })];
    assert.match(app.warnings[0], /paused while no open template declares it/);
    await handle.run(app.add('a'));
    assert.deepEqual(await app.after(handle), ['', '']);
    await owner.run(app.add('b'));
    await owner.close();
    assert.deepEqual(await app.after(handle), ['b', 'ttlOff']);
    await handle.close();
    assert.deepEqual(await app.left({}), ['b', 'ttlOff']);
  });

  scenario('an owner without a template follows the last one', async (app) => {
    const owner = await app.open({});
    await app.visit({ template: expiring() }, app.add('a'));
    assert.deepEqual(await app.after(owner), ['', '']);
    await app.visit({ template: NOTES }, app.add('b'));
    assert.deepEqual(await app.after(owner), ['b', 'ttlOff']);
  });

  scenario('a script without the version neither resumes a TTL nor changes a table', async (app) => {
    await app.visit({ template: expiring(), version: 1 }, app.add('a'));
    const owner = await app.open({ template: NOTES, version: 1 });
    const script = await app.open({ template: expiring(indexedNotes()) });
    assert.deepEqual([await app.after(owner), await script.run(indexes)], [['a', 'ttlOff'], 0]);
  });

  scenario('a handle with another key fails alone', async (app) => {
    const owner = await app.open({ template: NOTES });
    await assert.rejects(app.open({ template: BY_DAY }), KEY_ERROR);
    assert.deepEqual(await owner.run(problems), []);
  });

  scenario("a handle's template waits for the limit of UpdateTimeToLive", async (app) => {
    const owner = await app.open({ template: expiring() });
    await app.after(owner);
    await owner.run((db) => setTtl(db, false));
    assert.equal(await app.visit({ template: expiring() }, ttlOf), undefined);
    assert.match(app.warnings[0], /TTL is off, because it was changed recently/);
  });
}
