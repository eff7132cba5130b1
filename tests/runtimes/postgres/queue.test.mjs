// The queue of writers on a real server. tests/js/shared/queue.test.mjs has what depends on timing.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { PostgresTable } from '../../../target/js/hosts/object-stores/postgres.js';
import { generator } from '../../js/support/random.mjs';
import { WRITER_QUEUE_CASES } from '../../support/chained-store-cases.mjs';
import { missingPostgres, pg, postgres, startPostgres } from '../../support/postgres-server.mjs';

const LIMITS = { seats: 8, waitMs: 60_000, idleMs: 60_000 };
const ONE = Uint8Array.of(1);
const times = (length, make) => Promise.all(Array.from({ length }, (_, at) => make(at)));
/** What ends a literal, a name or a statement, or starts a comment, an escape or a parameter. */
const FRAGMENTS = [
  ...`'"\\;$\n\r\t %_!~/é日\u{10ffff}\u2019`,
  '$1',
  '$$',
  '$&',
  '--',
  '/*',
  '*/',
  "E'",
  '\\u0027',
  "'';COMMIT;",
];

describe('the queue on a server', { skip: missingPostgres, timeout: 300_000 }, () => {
  let server;
  let schemas = 0;
  let clients = [];
  const track = (client) => clients[clients.push(client) - 1];
  const newPool = (target, options, Pool = pg.Pool) =>
    track(new Pool({ connectionString: server.url(target), max: 4, ...options }).on('error', () => {}));
  const newSql = (target, options) => track(postgres(server.url(target), { max: 4, prepare: false, ...options }));
  const DRIVERS = { pg: newPool, 'postgres.js': newSql };

  before(async () => {
    server = await startPostgres({ poolSize: 6 });
  });
  after(() => server.stop());

  /** Its clients end with it, which they cannot while a connection is reserved. */
  function check(name, run) {
    test(name, async (t) => {
      await run(t, `queue${++schemas}`);
      await Promise.all(clients.map((client) => client.end()));
      clients = [];
    });
  }

  /** A store with one slot, and the calls that follow that. */
  async function writerOf(client, schema, database = 'db') {
    const store = new PostgresTable(client, schema).connect(2 ** 22);
    const [head, slot] = [`${database}/head/`, (number) => `${database}/slot/${number}`];
    const after = { key: slot(1), start: ONE };
    await store.put(after.key, ONE);
    await store.list(head);
    return {
      store,
      enter: (limits) => store.queue.enter(after, slot(9), head, { ...LIMITS, ...limits }),
      append: (value, turn = 'ends') =>
        store.createIf(slot(2), value, { after, keys: [after.key], server: store.server, turn }, head),
    };
  }

  /** Each client is an instance that counts concurrently with the others. */
  async function count(all, schema, rounds = 15) {
    const open = (client) => Snowglobe.open({ storage: new PostgresStorage(client, { schema }), template: kvTable });
    const databases = [];
    for (const client of all) databases.push(await open(client));
    const counts = [];
    const run = async (db, at) => {
      const kv = openKv(db);
      for (let round = 0; round < rounds; round += 1) {
        const [sum] = await Promise.all([kv.increment('n'), round % 3 || kv.get('other'), round === 5 + at && db.compact()]);
        counts.push(sum);
      }
    };
    await Promise.all(databases.map(run));
    assert.deepEqual(
      counts.sort((a, b) => a - b),
      Array.from({ length: all.length * rounds }, (_, at) => at + 1),
    );
    assert.deepEqual(await databases[0].verify(), []);
    await Promise.all(databases.map((db) => db.close()));
  }

  /** Returns a function that counts the statements of `pg` that match. */
  function watchStatements(t) {
    const { mock } = t.mock.method(pg.Client.prototype, 'query');
    return (pattern) => mock.calls.filter(({ arguments: [query] }) => pattern.test(query.text ?? query)).length;
  }

  for (const [driver, newClient] of Object.entries(DRIVERS)) {
    for (const isPooled of [false, true]) {
      for (const [name, run] of Object.entries(WRITER_QUEUE_CASES))
        check(`${driver}${isPooled ? ' with PgBouncer' : ''}: ${name}`, async (_, schema) => {
          const stores = [];
          await run(() => stores[stores.push(new PostgresTable(newClient({ isPooled }), schema).connect(256)) - 1]);
          for (const { queue } of stores) queue.leave();
        });
    }

    check(`${driver}: with one connection, a read joins the turn, and a write ends it`, async (_, schema) => {
      const [holder, own] = [await writerOf(newClient(), schema), await writerOf(newClient({}, { max: 1 }), schema)];
      await holder.enter();
      const waiting = [own.enter(), own.store.get('db/slot/2')];
      await holder.append(ONE);
      assert.deepEqual([(await Promise.all(waiting))[1], own.store.queue.hasTurn], [ONE, true]);
      await own.store.put('db/draft', ONE);
      assert.deepEqual([await holder.store.get('db/draft'), own.store.queue.hasTurn], [ONE, false]);
    });

    check(`${driver}: a read uses another connection while its writer waits`, async (_, schema) => {
      const [holder, own] = [await writerOf(newClient(), schema), await writerOf(newClient(), schema)];
      await holder.enter();
      const entry = own.enter();
      assert.deepEqual(await own.store.get('db/slot/1'), ONE);
      for (const { store } of [own, holder]) store.queue.leave();
      assert.equal(await entry, undefined);
    });

    check(`${driver}: writers with one connection each count, read and compact behind PgBouncer`, async (_, schema) =>
      count(await times(5, () => newClient({ isPooled: true }, { max: 1 })), schema),
    );

    check(`${driver}: names and values stay data in a turn`, async (t) => {
      const random = generator(Number(process.env.FIRST_SEED ?? 1));
      const hostile = () => Array.from({ length: 1 + random.below(5) }, () => random.pick(FRAGMENTS)).join('');
      await server.sql('ALTER ROLE postgres SET standard_conforming_strings = off');
      const legacy = newClient({}, { onnotice() {} });
      await writerOf(legacy, 'legacy');
      await server.sql('ALTER ROLE postgres RESET standard_conforming_strings');
      const all = [legacy, newClient()];
      for (let round = 0; round < 40; round += 1) {
        const [schema, database, value] = [`${round}${hostile()}`, `${driver}${hostile()}\0\ud800`, Buffer.from(hostile())];
        const { store, enter, append } = await writerOf(all[round % 2], schema, database);
        await store.put(`${database}/head/1`, ONE);
        const listed = [`${database}/head/1`];
        assert.deepEqual(await enter(), { listed, values: new Map(), hasWaited: false }, schema);
        // A commit that fails is repeated on a connection from the pool.
        const { mock } = t.mock.method(all[round % 2], driver === 'pg' ? 'connect' : 'reserve');
        assert.deepEqual([await append(value), mock.callCount()], [listed, 0], schema);
        mock.restore();
        assert.deepEqual(await store.get(`${database}/slot/2`), new Uint8Array(value));
      }
    });
  }

  check('writers take turns in the pipeline mode of pg', async (t, schema) => {
    const statements = watchStatements(t);
    await count(await times(3, () => newPool({}, { pipeline: true })), schema);
    assert.ok(statements(/COMMIT$/) > 0);
  });

  check('writers take turns, and leave no lock', async (t, schema) => {
    const statements = watchStatements(t);
    const pools = await times(4, () => newPool());
    await count(pools, schema);
    assert.ok(statements(/COMMIT$/) > 0);
    while (pools.some((pool) => pool.idleCount < pool.totalCount)) await sleep(10);
    assert.deepEqual(await server.sql(`SELECT FROM pg_locks WHERE locktype = 'advisory'`), []);
  });

  check('the retry of a slot does not yield, because the lock may be that of its first transmission', async (t, schema) => {
    const [holder, own] = [await writerOf(newPool(), schema), await writerOf(newPool(), schema)];
    await holder.enter();
    assert.equal(await own.append(ONE, 'yields'), undefined);
    const { mock } = t.mock.method(pg.Client.prototype, 'query');
    mock.mockImplementationOnce(() => Promise.reject(new Error('Connection terminated unexpectedly')));
    assert.deepEqual([await own.append(ONE, 'yields'), mock.callCount()], [[], 2]);
    holder.store.queue.leave();
  });

  check('a writer that abandons its waits has only one in the server', async (_, schema) => {
    const pool = newPool();
    const [holder, own] = [await writerOf(newPool(), schema), await writerOf(pool, schema)];
    await holder.enter();
    const entries = [];
    for (let round = 0; round < 4; round += 1) {
      entries.push(own.enter());
      await own.store.get('db/slot/1');
    }
    assert.equal(pool.totalCount - pool.idleCount, 1);
    holder.store.queue.leave();
    assert.deepEqual((await Promise.all(entries)).map(Boolean), [false, false, false, true]);
    own.store.queue.leave();
  });

  check("a turn does not end the application's transaction", async (_, schema) => {
    const pool = newPool({}, { max: 1 });
    const { enter } = await writerOf(pool, schema);
    await pool.query('BEGIN; CREATE TEMP TABLE own ()');
    await assert.rejects(enter(), /left a transaction open/);
    await pool.query('SELECT FROM own; ROLLBACK');
  });

  check('a role that may not lock a batch is told the privilege', async (_, schema) => {
    await server.sql(`CREATE ROLE ${schema} LOGIN PASSWORD '${server.password}'; CREATE SCHEMA AUTHORIZATION ${schema}`);
    await server.sql('REVOKE EXECUTE ON FUNCTION pg_advisory_xact_lock(bigint) FROM PUBLIC');
    const batch = () => new PostgresStorage(newPool({ user: schema }), { schema }).batch([{ key: 'a' }]);
    const { reason, message } = await batch().then(assert.fail, (error) => error);
    await server.sql(message.split('\n').at(-1));
    await batch();
    assert.equal(reason, 'denied');
    await server.sql('GRANT EXECUTE ON FUNCTION pg_advisory_xact_lock(bigint) TO PUBLIC');
  });

  check('a holder loses its turn if its connection ends, or if it stops receiving a long response', async (_, schema) => {
    // Only Linux has `tcp_user_timeout`.
    for (const fault of process.platform === 'linux' ? ['destroy', 'pause'] : ['destroy']) {
      const pool = newPool();
      const [holder, other] = [await writerOf(pool, schema), await writerOf(newPool(), schema)];
      await other.store.put('db/long', new Uint8Array(2 ** 24));
      let socket;
      pool.once('acquire', (client) => {
        socket = client.connection.stream;
      });
      await holder.enter({ idleMs: 300 });
      socket[fault]();
      const read = holder.store.getRange('db/long', 0, 2 ** 24);
      await other.enter();
      other.store.queue.leave();
      socket.resume();
      assert.deepEqual([(await read).length, holder.store.queue.hasTurn], [2 ** 24, false]);
    }
  });

  check('a frozen waiter keeps no connection after its wait has timed out', async (_, schema) => {
    const pool = newPool({}, { application_name: 'frozen' });
    const [holder, own] = [await writerOf(newPool(), schema), await writerOf(pool, schema)];
    await holder.enter();
    let socket;
    pool.once('acquire', (client) => {
      socket = client.connection.stream.pause();
    });
    const entry = assert.rejects(own.enter({ waitMs: 20, idleMs: 50 }));
    while ((await server.sql(`SELECT FROM pg_stat_activity WHERE application_name = 'frozen'`)).length > 0) await sleep(20);
    socket.resume();
    await entry;
    holder.store.queue.leave();
  });

  for (const lock of ['pg_try_advisory_xact_lock', 'pg_advisory_xact_lock'])
    check(`writers compete if they may not call ${lock}()`, async (t, schema) => {
      await server.sql(`CREATE ROLE ${schema} LOGIN PASSWORD '${server.password}'; CREATE SCHEMA AUTHORIZATION ${schema}`);
      await server.sql(`REVOKE EXECUTE ON FUNCTION ${lock}(int, int) FROM PUBLIC`);
      const statements = watchStatements(t);
      await count(await times(3, () => newPool({ user: schema })), schema);
      assert.deepEqual([statements(/advisory_xact_lock\(\d/) > 0, statements(/COMMIT$/)], [true, 0]);
      await server.sql(`GRANT EXECUTE ON FUNCTION ${lock}(int, int) TO PUBLIC`);
    });

  check('writers compete if the server rejects a timeout', async (t, schema) => {
    const { parse } = pg.Connection.prototype;
    t.mock.method(pg.Connection.prototype, 'parse', function (query) {
      return parse.call(this, { ...query, text: query.text.replace('tcp_user_timeout', 'shared_buffers') });
    });
    const statements = watchStatements(t);
    await count(await times(3, () => newPool()), schema);
    assert.deepEqual([statements(/^BEGIN/) > 0, statements(/COMMIT$/)], [true, 0]);
  });

  check('only an unmodified pool that can send batches has a queue', async (_, schema) => {
    class Routing extends pg.Pool {
      query(...given) {
        return super.query(...given);
      }
    }
    const [pool, patched] = [newPool(), newPool()];
    patched.query = (...given) => pool.query(...given);
    const proxy = new Proxy(pool, { get: (target, name) => (name === 'query' ? patched.query : target[name]) });
    const hasQueue = (client) => new PostgresTable(client, schema).connect(256).queue !== undefined;
    class EarlierClient extends pg.Client {
      static Query = class extends pg.Query {
        queryMode = undefined;
      };
    }
    const earlier = [newPool({}, { Client: EarlierClient }), Object.assign(newSql(), { batch: undefined })];
    const others = [patched, newPool({}, {}, Routing), new pg.Client(), { query: patched.query }, proxy, ...earlier];
    assert.deepEqual([pool, newSql(), ...others].map(hasQueue), [true, true, ...others.map(() => false)]);
    const { enter } = await writerOf(pool, schema);
    pool.query = patched.query;
    await assert.rejects(enter(), { reason: 'denied' });
  });
});
