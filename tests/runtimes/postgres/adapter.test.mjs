// `PostgresStorage` on a real server: the settings of clients and servers, and each error.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { nodeTool } from '../../../scripts/setup/npm.mjs';
import { PostgresTable } from '../../../target/js/hosts/object-stores/postgres.js';
import { DUMP, NAME, VALUES } from '../../released/postgres.mjs';
import { CHAINED_STORE_CASES } from '../../support/chained-store-cases.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { missingPostgres, pg, postgres, startPostgres } from '../../support/postgres-server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { startWireProxy } from './wire.mjs';

const BYTES = Uint8Array.from({ length: 256 }, (_, at) => at);
const times = (length, make) => Promise.all(Array.from({ length }, (_, at) => make(at)));
const causedBy = (reason) => (error) => (error.reason ?? error.cause?.reason) === reason;

test('invalid arguments are rejected without showing credentials', async () => {
  const client = { query: async () => ({}) };
  const supabase = { from() {}, rpc() {}, supabaseKey: 'secret' };
  for (const given of [
    undefined,
    null,
    'postgres://me:secret@127.0.0.1',
    supabase,
    { query: {} },
    Promise.resolve(client),
    postgres,
  ])
    assert.throws(() => new PostgresStorage(given), /^TypeError: PostgresStorage expects a client(?!.*secret)/);
  for (const schema of ['', null, 7, 'a\0b', '\ud800', 'é'.repeat(32), 'pg_temp'])
    assert.throws(() => new PostgresStorage(client, { schema }), /^TypeError: schema is/);
  assert.throws(() => new PostgresStorage(client, 'shop'), /must be an object/);
  assert.throws(() => new PostgresStorage(client, { table: 'shop' }), /Unknown PostgresStorage option 'table'/);
  const connectionString = 'postgres://me:secret@127.0.0.1';
  for (const storage of [connectionString, new pg.Pool({ connectionString }), postgres(connectionString)])
    await assert.rejects(openKv({ storage }).get('key'), /^TypeError: storage is '\(hidden\)'.*new PostgresStorage/);
  const storage = new PostgresStorage(client);
  await assert.rejects(storage.put('key', 'text'), TypeError);
  await assert.rejects(storage.getRange('key', -1, 1), RangeError);
  await assert.rejects(storage.get('key'), { reason: 'failed', message: /neither an array nor/ });
});

test("the drivers' types are accepted", () => {
  const flags = '--ignoreConfig --noEmit --strict --exactOptionalPropertyTypes --skipLibCheck --module nodenext --types node';
  const file = fileURLToPath(new URL('typed.ts', import.meta.url));
  const { status, stdout } = spawnSync(...nodeTool('typescript/bin/tsc', ...flags.split(' '), file), { encoding: 'utf8' });
  assert.deepEqual({ status, stdout }, { status: 0, stdout: '' });
});

describe('on a server', { skip: missingPostgres, timeout: 300_000 }, () => {
  let server;
  let shared;
  const clients = [];
  const track = (client) => clients[clients.push(client) - 1];
  const newPool = (target, options) =>
    track(new pg.Pool({ connectionString: server.url(target), max: 4, ...options }).on('error', () => {}));
  const newSql = (target, options) =>
    track(postgres(server.url(target), { max: 4, prepare: false, onnotice() {}, ...options }));
  const storageIn = (schema, client = shared) => new PostgresStorage(client, { schema });
  const createRole = (user) => server.sql(`CREATE ROLE "${user}" LOGIN PASSWORD '${server.password}'`);

  before(async () => {
    server = await startPostgres();
    shared = newPool();
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.end()));
    await server.stop();
  });

  async function open(t, storage, options) {
    const db = await Snowglobe.open({ storage, template: kvTable, ...options });
    db.on('storage', () => {});
    t.after(() => db.close().catch(() => {}));
    return { db, kv: openKv(db) };
  }

  /** Calls every method, with keys that SQL, LIKE or an encoding would alter. */
  async function roundTrip(storage) {
    const keys = ["'; --", '%', '_', '\\', '\0', '\ud800', '日本', '\u{10ffff}z', '!', '~0021'].map((name) => `a/${name}`);
    await storage.batch(keys.map((key, at) => ({ key, value: BYTES.subarray(at) })));
    assert.deepEqual(await storage.list(''), keys.toSorted());
    for (const [at, key] of keys.entries()) {
      assert.deepEqual([await storage.list(key), await storage.get(key)], [[key], BYTES.subarray(at)]);
      const ranges = await Promise.all([key, `${key}?`].map((name) => storage.getRange(name, 1, 2)));
      assert.deepEqual(ranges, [BYTES.subarray(at + 1, at + 3), undefined]);
      await storage.delete(key);
    }
    assert.deepEqual([await storage.create('b', new Uint8Array(0)), await storage.create('b', BYTES)], [true, false]);
    await storage.put('b', BYTES);
    assert.deepEqual(await storage.getRange('b', 250, 2 ** 40), BYTES.subarray(250));
    assert.deepEqual(await storage.getRange('b', 2 ** 40, 2 ** 40), new Uint8Array(0));
    await storage.batch([{ key: 'b' }]);
    assert.deepEqual(await storage.list(''), []);
  }

  test('the released table opens, in the default schema', async (t) => {
    await server.sql(await readFile(DUMP, 'utf8'));
    const { db, kv } = await open(t, new PostgresStorage(shared), { name: NAME });
    await kv.set('later', 1);
    for (const [key, value] of Object.entries(VALUES)) assert.deepEqual(await kv.get(key), value);
    assert.deepEqual(await db.verify(), []);
  });

  test("the client's parsers and transforms do not matter", async () => {
    const bytea = { to: 17, from: [17], serialize: (bytes) => `\\x${Buffer.from(bytes).toString('hex')}`, parse: String };
    for (const client of [
      newPool({}, { types: { getTypeParser: () => String } }),
      newPool({}, { binary: true }),
      newPool({}, { options: '-c bytea_output=escape -c search_path=' }),
      newSql({}, { transform: postgres.pascal, fetch_types: false }),
      newSql({ isPooled: true }, { prepare: true, types: { bytea } }),
    ])
      await roundTrip(storageIn('settings', client));
  });

  test("the server's encoding does not matter", async () => {
    for (const database of ['latin1', 'sql_ascii']) {
      await server.sql(`CREATE DATABASE ${database} TEMPLATE template0 ENCODING '${database}'`);
      await roundTrip(new PostgresStorage(newSql({ database })));
    }
  });

  test("a schema's name stays a name", async () => {
    const client = newPool({}, { options: '-c backslash_quote=off' });
    for (const schema of ['Shop', 'a.b c', `"; $$ $1 $& \\'\n--`, 'select', '123', '日'.repeat(21)]) {
      await roundTrip(storageIn(schema, client));
      assert.deepEqual(await server.sql('SELECT tablename FROM pg_tables WHERE schemaname = $1', [schema]), [
        { tablename: 'storage' },
      ]);
    }
  });

  test('concurrent first calls create one table', async () => {
    const serializable = newPool({}, { options: '-c default_transaction_isolation=serializable' });
    const pools = [shared, serializable, newSql({ isPooled: true })];
    for (let round = 0; round < 5; round += 1) {
      const storages = pools.map((client) => storageIn(`first${round}`, client));
      const created = await times(12, (at) => storages[at % 3].create('key', BYTES));
      assert.equal(created.filter(Boolean).length, 1);
    }
  });

  test('a batch is one statement, its last operation on a key wins, and opposite batches do not deadlock', async (t) => {
    await storageIn('batches').list('');
    const query = t.mock.fn((...given) => shared.query(...given));
    const storage = storageIn('batches', { query });
    const empty = new Uint8Array(0);
    const operations = [['a', BYTES], ['a'], ['b'], ['b', BYTES], ['c', BYTES], ['c', empty]];
    await storage.batch(operations.map(([key, value]) => ({ key, value })));
    await times(60, (round) => {
      const mixed = Array.from({ length: 200 }, (_, at) => ({ key: `${at}`, value: (at + round) % 3 ? BYTES : undefined }));
      return storage.batch(round % 2 ? mixed : mixed.reverse());
    });
    assert.equal(query.mock.callCount(), 61);
    assert.deepEqual(await times(3, (at) => storage.get('abc'[at])), [undefined, BYTES, empty]);
  });

  for (const [at, [name, run]] of Object.entries(CHAINED_STORE_CASES).entries())
    test(name, () => run(new PostgresTable(shared, `chained${at}`).connect(BYTES.length)));

  test('a warm request takes one statement, and a cold start at most 45', async (t) => {
    let statements = 0;
    const counted = () => storageIn('counts', { query: (...given) => ++statements && shared.query(...given) });
    async function count(work) {
      statements = 0;
      await work();
      return statements;
    }
    const [writes, reads, starts] = [[], [], []];
    for (let round = 0; round < 5; round += 1) {
      const kv = openKv({ storage: counted() });
      starts.push(await count(() => kv.get('key0')));
      for (let at = 0; at < 62; at += 1) {
        writes.push(await count(() => kv.set(`key${at}`, round)));
        reads.push(await count(() => kv.get(`key${at}`)));
      }
      await kv.close();
    }
    t.diagnostic(`statements of the creation, and of each cold start: ${starts}`);
    const median = (counts) => counts.sort((a, b) => a - b)[counts.length >> 1];
    assert.deepEqual([median(writes), median(reads)], [1, 1]);
    assert.ok(Math.max(...starts.slice(1)) <= 45, `${starts}`);
  });

  for (const [driver, connect] of Object.entries({
    pg: (connectionString) => new pg.Pool({ connectionString, max: 1 }).on('error', () => {}),
    'postgres.js': (url) => postgres(url, { max: 1, prepare: false }),
  })) {
    test(`with ${driver}, a call takes one round trip, and sends no hexadecimal digits`, async (t) => {
      const wire = await startWireProxy(server.url({ isPooled: true }));
      t.after(wire.close);
      const storage = storageIn(`wire of ${driver}`, track(connect(wire.url)));
      await storage.list('');
      for (const call of [
        () => storage.put('a', BYTES),
        () => storage.create('b', BYTES),
        () => storage.get('a'),
        () => storage.getRange('a', 1, 2),
        () => storage.list(''),
        () => storage.batch([{ key: 'a' }, { key: 'b', value: BYTES }]),
        () => storage.delete('b'),
      ])
        assert.equal((await wire.measure(call)).roundTrips, 1, `${call}`);
      const { sentBytes } = await wire.measure(() => storage.put('a', new Uint8Array(100_000)));
      assert.ok(sentBytes < 135_000, `${sentBytes}`);

      const { kv } = await open(t, storage);
      for (const request of [(at) => kv.set('key', at), () => kv.get('key')]) {
        const counts = [];
        for (let at = 0; at < 9; at += 1) counts.push((await wire.measure(() => request(at))).roundTrips);
        // Some requests also resize the reserve.
        assert.equal(Math.min(...counts), 1, `${request}: ${counts}`);
      }
    });

    /** A storage with one connection through PgBouncer. */
    async function onWire(t, schema) {
      const wire = await startWireProxy(server.url({ isPooled: true }));
      t.after(wire.close);
      return { storage: storageIn(schema, track(connect(wire.url))), measure: wire.measure };
    }

    test(`with ${driver}, the small reads of a turn share statements of up to 128 reads and 4 MB`, async (t) => {
      const { storage, measure } = await onWire(t, `joint reads of ${driver}`);
      const values = {
        empty: new Uint8Array(0),
        long: new TextEncoder().encode(incompressibleString(70_000, 1)),
        short: BYTES,
      };
      for (const [key, value] of Object.entries(values)) await storage.put(key, value);
      const rangesOf = (count, length) => Array.from({ length: count }, (_, at) => ['long', at, length]);
      const edges = ['empty', 'missing', 'short'].flatMap((key) =>
        [0, 255, 256, 2 ** 40].flatMap((offset) => [0, 2].map((length) => [key, offset, length])),
      );
      for (const [ranges, expected] of [
        [edges, 1],
        [rangesOf(128, 10), 1],
        [rangesOf(129, 10), 2],
        [rangesOf(300, 10), 3],
        [rangesOf(64, 65_536), 1],
        [rangesOf(65, 65_536), 2],
        [[...rangesOf(3, 65_537), ...rangesOf(3, 10)], 4],
      ]) {
        const { statements, roundTrips } = await measure(async () => {
          const found = await Promise.all(ranges.map((range) => storage.getRange(...range)));
          assert.deepEqual(
            found,
            ranges.map(([key, offset, length]) => values[key]?.subarray(offset, offset + length)),
          );
        });
        assert.deepEqual([statements, roundTrips], [expected, expected], `${ranges.length} reads of ${ranges[0][2]} bytes`);
      }
      // The long value turns out to need its own statement.
      const keys = ['short', 'long', 'missing', 'empty'];
      const { statements } = await measure(async () => {
        assert.deepEqual(
          await Promise.all(keys.map((key) => storage.get(key))),
          keys.map((key) => values[key]),
        );
      });
      assert.equal(statements, 2);
      assert.equal((await measure(() => times(65, (at) => storage.get(`missing${at}`)))).statements, 2);
    });

    for (const [kind, encryptionKey] of [['plain'], ['encrypted', BYTES.slice(0, 32)]]) {
      test(`with ${driver}, a BatchGetItem of 98 uncached ${kind} items takes at most three statements`, async (t) => {
        const [schema, options] = [`${kind} batch of ${driver}`, { template: ID_TABLE, encryptionKey, staleMs: 600_000 }];
        const { TableName } = ID_TABLE;
        const items = Array.from({ length: 980 }, (_, id) => ({ id, text: incompressibleString(2_000, id) }));
        const writer = await open(t, storageIn(schema), options);
        await Promise.all(items.map((Item) => writer.db.documentClient().put({ TableName, Item })));
        await writer.db.compact();
        await writer.db.close();
        const { storage, measure } = await onWire(t, schema);
        const { db } = await open(t, storage, options);
        const wanted = items.filter(({ id }) => id % 10 === 0);
        const { statements } = await measure(async () => {
          const RequestItems = { [TableName]: { Keys: wanted.map(({ id }) => ({ id })) } };
          const { Responses } = await db.documentClient().batchGet({ RequestItems });
          assert.deepEqual(
            Responses[TableName].toSorted((a, b) => a.id - b.id),
            wanted,
          );
        });
        t.diagnostic(`${statements} statements`);
        assert.ok(statements >= 1 && statements <= 3, `${statements}`);
        await db.close();
      });
    }
  }

  test('a lone read takes one plain statement', async (t) => {
    await storageIn('lone').put('key', BYTES);
    const query = t.mock.fn((...given) => shared.query(...given));
    const storage = storageIn('lone', { query });
    await storage.get('key');
    await storage.getRange('key', 1, 2);
    const [[text], ...later] = query.mock.calls.map((call) => call.arguments);
    assert.doesNotMatch(text, /json/);
    assert.deepEqual(later, [[text, ['key', 2, 2]]]);
  });

  test('a row that cannot be read fails no other read of its turn', async () => {
    const storage = storageIn('unreadable');
    await storage.batch(['a', 'b', 'c'].map((key) => ({ key, value: BYTES })));
    await server.sql(`ALTER TABLE unreadable.storage RENAME TO stored;
      CREATE FUNCTION unreadable.fail() RETURNS bytea LANGUAGE plpgsql AS 'BEGIN RAISE data_corrupted; END';
      CREATE VIEW unreadable.storage AS SELECT key, CASE key WHEN 'b' THEN unreadable.fail() ELSE value END AS value FROM unreadable.stored`);
    const results = await times(4, (at) => storage.getRange('abcd'[at], at, 1).catch(({ cause }) => cause.code));
    assert.deepEqual(results, [Uint8Array.of(0), 'XX001', Uint8Array.of(2), undefined]);
  });

  test('a read that hangs does not hold the retries of the others', async () => {
    await storageIn('hanging').batch(['hangs', 'other'].map((key) => ({ key, value: BYTES })));
    let [hung, release] = [];
    const [hasHung, isReleased] = [new Promise((resolve) => (hung = resolve)), new Promise((resolve) => (release = resolve))];
    const sent = [];
    async function query(text, values) {
      sent.push(values[0]);
      if (values[0].includes('hangs')) await Promise.all([hung(), isReleased]);
      return shared.query(text, values);
    }
    const storage = storageIn('hanging', { query });
    const readBoth = () => ['hangs', 'other'].map((key) => storage.getRange(key, 1, 1));
    const first = readBoth();
    await hasHung;
    const retries = readBoth();
    await setImmediate();
    assert.deepEqual(sent.slice(1), ['hangs', 'other']);
    assert.deepEqual(await retries[1], Uint8Array.of(1));
    release();
    await Promise.all([...first, ...retries]);
    await Promise.all(readBoth());
    assert.equal(sent.length, 4);
  });

  test('joint reads create a missing table, and survive three lost connections', async () => {
    let failures = 0;
    const query = async (...given) =>
      failures-- > 0 ? Promise.reject(new Error('Connection terminated')) : shared.query(...given);
    const storage = storageIn('first reads', { query });
    const readBoth = () => times(2, (at) => storage.getRange('key', at, 1));
    assert.deepEqual(await readBoth(), [undefined, undefined]);
    await storage.put('key', BYTES);
    failures = 3;
    assert.deepEqual(await readBoth(), [Uint8Array.of(0), Uint8Array.of(1)]);
  });

  test("an application's own client gets plain parameters", async (t) => {
    for (const method of ['query', 'unsafe']) {
      const send = t.mock.fn((text, values) => shared.query(text, values));
      await storageIn('plain', { [method]: send }).put('key', BYTES);
      assert.deepEqual(send.mock.calls.at(-1).arguments[1], ['key', BYTES]);
    }
  });

  test('a role without privileges gets the statements that grant them', async (t) => {
    // The first role finds no table, and the second may not use it.
    for (const [user, connect] of Object.entries({ First: newPool, second: newSql })) {
      await createRole(user);
      const storage = storageIn('Granted', connect({ user }));
      const { reason, message } = await open(t, storage).catch((error) => error);
      assert.equal(reason, 'denied');
      await server.sql(message.split('run:\n')[1]);
      await roundTrip(storage);
    }
    await assert.rejects(storageIn('Granted', newPool({ user: 'unknown' })).get('key'), { reason: 'denied' });
  });

  test("the roles of Supabase's Data API get no privilege, whoever creates the table", async (t) => {
    await createRole('application');
    await server.sql(`CREATE ROLE anon; CREATE ROLE authenticated; CREATE SCHEMA published; CREATE SCHEMA scripted;
      ALTER DEFAULT PRIVILEGES IN SCHEMA published, scripted GRANT ALL ON TABLES TO anon, authenticated;
      CREATE TABLE published.own ()`);
    await roundTrip(storageIn('published'));
    const storage = storageIn('scripted', newPool({ user: 'application' }));
    const { message } = await open(t, storage).catch((error) => error);
    await server.sql(message.split('run:\n')[1]);
    await roundTrip(storage);
    const granted = await server.sql(`SELECT DISTINCT table_name FROM information_schema.table_privileges
      WHERE grantee IN ('anon', 'authenticated')`);
    assert.deepEqual(granted, [{ table_name: 'own' }]);
  });

  test('a role that may not create schemas creates the table in its own', async () => {
    await createRole('tenant');
    await server.sql('CREATE SCHEMA AUTHORIZATION tenant');
    const storage = storageIn('tenant', newPool({ user: 'tenant' }));
    await roundTrip(storage);
    // The owner is exempt.
    await server.sql('ALTER TABLE tenant.storage ENABLE ROW LEVEL SECURITY');
    await roundTrip(storage);
  });

  for (const [name, connect] of Object.entries({ pg_postmaster_start_time: newPool, pg_is_in_recovery: newSql })) {
    test(`a role that may not call ${name}() works, with one warning for each instance`, async (t) => {
      const warn = t.mock.method(console, 'warn', () => {});
      const user = `without_${name}`;
      await createRole(user);
      await server.sql(`CREATE SCHEMA AUTHORIZATION ${user}`);
      const running = await open(t, storageIn(user, connect({ user })));
      assert.equal(await running.kv.increment('count'), 1);
      await server.sql(`REVOKE EXECUTE ON FUNCTION ${name}() FROM PUBLIC`);
      t.after(() => server.sql(`GRANT EXECUTE ON FUNCTION ${name}() TO PUBLIC`));
      assert.equal(await running.kv.increment('count'), 2);
      const later = await open(t, storageIn(user, connect({ user })));
      assert.deepEqual([await later.kv.increment('count'), await running.kv.increment('count')], [3, 4]);
      assert.equal(warn.mock.callCount(), 2);
      assert.match(warn.mock.calls[0].arguments[0], /grant this role EXECUTE/);
    });
  }

  test('row-level security is an error, not an empty database', async (t) => {
    await createRole('hidden');
    await server.sql('CREATE SCHEMA AUTHORIZATION hidden');
    const storage = storageIn('hidden', newSql({ user: 'hidden' }));
    const { kv } = await open(t, storage);
    await kv.set('key', 1);
    await server.sql('ALTER TABLE hidden.storage ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY');
    await assert.rejects(kv.get('key'), causedBy('denied'));
    for (const readOnly of [false, true])
      await assert.rejects(Snowglobe.open({ storage, readOnly }), { reason: 'denied', message: /could hide rows/ });
  });

  test('no write is acknowledged inside a transaction', async () => {
    const client = track(new pg.Client(server.url()).on('error', () => {}));
    await client.connect();
    const storage = storageIn('transactions', client);
    await roundTrip(storage);
    await client.query('BEGIN');
    await assert.rejects(storage.create('key', BYTES), /is in a transaction/);
    await client.query('ROLLBACK');
    assert.equal(await storage.create('key', BYTES), true);
    await assert.rejects(
      newSql().begin((sql) => new PostgresStorage(sql)),
      TypeError,
    );
  });

  for (const [schema, leave] of Object.entries({
    open: (client) => client.query('BEGIN'),
    unawaited: (client) => void client.query('BEGIN'),
    aborted: (client) => client.query('BEGIN; SELECT 1 / 0').catch(() => {}),
  })) {
    test(`a write avoids the ${schema} transaction that the application has left in its pool`, async (t) => {
      const pool = newPool({}, { max: 2 });
      const { kv } = await open(t, storageIn(schema, pool));
      await kv.set('key', 1);
      const client = await pool.connect();
      await leave(client);
      client.release();
      await kv.set('key', 2);
      assert.equal(await (await open(t, storageIn(schema))).kv.get('key'), 2);
      assert.equal(client.getTransactionStatus(), schema === 'aborted' ? 'E' : 'T');
    });
  }

  test('a write is not lost in a transaction that the application has begun on its only connection of postgres.js', async () => {
    const sql = newSql({}, { max: 1 });
    const storage = storageIn('begun', sql);
    await storage.list('');
    await sql`BEGIN`;
    await storage.put('key', BYTES);
    await sql`ROLLBACK`;
    assert.deepEqual(await storageIn('begun').get('key'), BYTES);
  });

  test('calls fail while every connection of the pool is in a transaction, and not for a stale status', async () => {
    const pool = newPool({}, { max: 2, idleTimeoutMillis: 0 });
    const storage = storageIn('exhausted', pool);
    await storage.put('key', BYTES);
    const onAll = async (use) => {
      for (const client of await times(2, () => pool.connect()))
        await Promise.resolve(use(client)).then(() => client.release());
    };
    await onAll((client) => client.query('BEGIN'));
    const error = { reason: 'failed', message: /transaction open on every connection of the pool\. Run COMMIT or ROLLBACK/ };
    await times(3, () => assert.rejects(storage.delete('key'), error));
    await onAll((client) => void client.query('ROLLBACK'));
    assert.deepEqual([await storage.create('key', BYTES), pool.totalCount], [false, 2]);
  });

  for (const [driver, connect] of Object.entries({
    pg: (setting) => newPool({}, { max: 1, options: `-c synchronous_commit=${setting}` }),
    'postgres.js': (setting) => newSql({}, { max: 1, connection: { synchronous_commit: setting } }),
  })) {
    test(`with ${driver}, every write is flushed, and changes no stricter setting and no session`, async (t) => {
      for (const [given, expected] of [
        ['off', 'local'],
        ['remote_apply', 'remote_apply'],
      ]) {
        const schema = `${given}_${driver.slice(0, 2)}`;
        const client = connect(given);
        const storage = storageIn(schema, client);
        await storage.list('');
        // A deferred trigger sees the settings of the commit.
        await server.sql(`CREATE TABLE ${schema}.seen (commit text, wait text);
          CREATE FUNCTION ${schema}.note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO ${schema}.seen VALUES (current_setting('synchronous_commit'), current_setting('lock_timeout')); RETURN NULL;
          END $$;
          CREATE CONSTRAINT TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON ${schema}.storage INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION ${schema}.note()`);
        await roundTrip(storage);
        await (await open(t, storage)).kv.set('key', 1);
        assert.deepEqual(await server.sql(`SELECT DISTINCT commit FROM ${schema}.seen`), [{ commit: expected }]);
        assert.notDeepEqual(await server.sql(`SELECT FROM ${schema}.seen WHERE wait = '1s'`), []);
        const shown = await client[client.query ? 'query' : 'unsafe']('SHOW synchronous_commit');
        assert.equal((shown.rows ?? shown)[0].synchronous_commit, given);
      }
    });
  }

  test('a crash loses no write of a server with synchronous_commit = off', async (t) => {
    await server.sql('CREATE DATABASE lax');
    await server.sql('ALTER DATABASE lax SET synchronous_commit = off');
    // Otherwise the WAL writer would flush within 600 ms.
    await server.sql(`ALTER SYSTEM SET wal_writer_delay = '10s'`);
    await server.sql('SELECT pg_reload_conf()');
    const reopen = () => open(t, new PostgresStorage(newPool({ database: 'lax' })));
    const { kv } = await reopen();
    for (let count = 0; count < 10; count += 1) await kv.increment('count');
    await server.crash();
    assert.equal(await (await reopen()).kv.get('count'), 10);
  });

  test('a role that may not call set_config() works, unless its commits would not be flushed', async (t) => {
    await createRole('unset');
    await server.sql('CREATE SCHEMA AUTHORIZATION unset; REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC');
    t.after(() => server.sql('GRANT EXECUTE ON FUNCTION set_config TO PUBLIC'));
    await roundTrip(storageIn('unset', newSql({ user: 'unset' })));
    const lax = storageIn('unset', newPool({ user: 'unset' }, { options: '-c synchronous_commit=off' }));
    const { reason, message } = await lax.put('key', BYTES).then(assert.fail, (error) => error);
    assert.equal(reason, 'denied');
    await server.sql(message.split('run:\n')[1]);
    assert.equal(await (await open(t, lax)).kv.increment('key'), 1);
  });

  test('a full disk rejects writes until there is space', async (t) => {
    const storage = storageIn('disk');
    const { kv } = await open(t, storage);
    await kv.set('key', 1);
    await server.sql(`CREATE FUNCTION disk.fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
      CREATE TRIGGER fail BEFORE INSERT ON disk.storage EXECUTE FUNCTION disk.fail()`);
    await assert.rejects(storage.put('key', BYTES), { reason: 'full' });
    await assert.rejects(kv.set('key', 2), causedBy('full'));
    await server.sql('DROP TRIGGER fail ON disk.storage');
    assert.equal(await kv.increment('key'), 2);
  });

  for (const [schema, hours, encryptionKey] of [
    ['limited', 0, BYTES.slice(0, 32)],
    ['overdue', 21],
  ]) {
    test(`a read-only primary serves reads ${hours} hours after the last write, and writes once it is writable`, async (t) => {
      const sql = newSql({}, { max: 1 });
      const first = await open(t, storageIn(schema, sql), { encryptionKey });
      for (const key of ['key', 'deleted']) await first.kv.set(key, 1);
      await first.kv.set('expiring', 1, { ttlMs: 3_600_000 });
      await first.kv.delete('deleted');
      await first.db.close();
      await sql`SET default_transaction_read_only = on`;
      const { now } = Date;
      t.mock.method(Date, 'now', () => now() + hours * 3_600_000);
      const { db, kv } = lazy(t, storageIn(schema, sql), { encryptionKey });
      assert.deepEqual([await kv.get('key'), await kv.get('expiring')], [1, hours ? undefined : 1]);
      await assert.rejects(kv.set('key', 5), (error) => causedBy('denied')(error) && /size limit/.test(error.message));
      assert.equal(await kv.get('key'), 1);
      await sql`SET default_transaction_read_only = off`;
      assert.deepEqual([await kv.increment('key'), await db.verify()], [2, []]);
    });
  }

  test('a write whose response is lost is applied once', async (t) => {
    let losses = 0;
    async function query(text, values) {
      const result = await shared.query(text, values);
      if (text.includes('DO NOTHING') && losses-- > 0) throw Object.assign(new Error('write EPIPE'), { code: 'EPIPE' });
      return result;
    }
    const storage = storageIn('lost', { query });
    const { kv } = await open(t, storage);
    // The adapter makes four attempts.
    for (const [at, count] of [0, 1, 4].entries()) {
      losses = count;
      assert.equal(await kv.increment('key'), at + 1);
      assert.ok(losses <= 0);
    }
    assert.equal(await (await open(t, storage)).kv.get('key'), 3);
  });

  for (const [schema, statement, reason, isRecreated] of [
    ['dropped', 'DROP TABLE dropped.storage', 'emptied'],
    ['cascaded', 'DROP SCHEMA cascaded CASCADE', 'emptied'],
    ['truncated', 'TRUNCATE truncated.storage', 'taken'],
    ['recreated', 'DROP TABLE recreated.storage', 'emptied', true],
  ]) {
    test(`a table that is ${schema} under an open database is an error`, async (t) => {
      const storage = storageIn(schema);
      const [writer, reader] = await Promise.all([open(t, storage), open(t, storageIn(schema))]);
      await writer.kv.set('key', 1);
      await server.sql(statement);
      if (isRecreated) await open(t, storageIn(schema));
      for (let repeat = 0; repeat < 2; repeat += 1) {
        await assert.rejects(reader.kv.get('key'), causedBy(reason));
        await assert.rejects(writer.kv.set('key', 2), causedBy(reason));
      }
      await writer.db.close().catch(() => {});
      const { db, kv } = await open(t, storage);
      assert.deepEqual([await kv.increment('key'), await db.verify()], [1, []]);
    });
  }

  test('an instance that was open during a restore cannot change the restored table', async (t) => {
    const storage = storageIn('restored');
    const { kv } = await open(t, storage);
    await kv.set('key', 1);
    await server.run('pg_dump', '--schema=restored', '-Fc', '-f', 'dump', server.url());
    await kv.set('key', 2);
    await server.run('pg_restore', '--clean', '-d', server.url(), 'dump');
    const rows = () => server.sql('SELECT key, md5(value) FROM restored.storage ORDER BY key');
    const restored = await rows();
    await assert.rejects(kv.set('key', 3), causedBy('emptied'));
    for (const key of [restored[0].key, 'missing']) {
      for (const method of ['get', 'list', 'put', 'create', 'delete'])
        await assert.rejects(storage[method](key, BYTES), { reason: 'emptied' });
      await assert.rejects(storage.batch([{ key }]), { reason: 'emptied' });
      await times(2, (at) => assert.rejects(storage.getRange(key, at, 1), { reason: 'emptied' }));
    }
    assert.deepEqual(await rows(), restored);
    assert.equal(await (await open(t, storageIn('restored'))).kv.increment('key'), 2);
  });

  /** Returns a function that returns the table to its present rows, as a failover to a lagging replica does. */
  async function savepoint(schema) {
    await server.sql(`CREATE TABLE ${schema}.saved AS TABLE ${schema}.storage`);
    return () => server.sql(`DELETE FROM ${schema}.storage; INSERT INTO ${schema}.storage TABLE ${schema}.saved`);
  }

  function lazy(t, storage, options) {
    const db = Snowglobe.lazy({ storage, template: kvTable, ...options });
    const events = [];
    db.on('storage', ({ state, reason }) => events.push(reason ?? state));
    t.after(() => db.close().catch(() => {}));
    return { db, kv: openKv(db), events };
  }

  for (const [schema, writesOfOther, encryptionKey] of [
    ['gap', 0],
    ['overwritten', 3, BYTES.slice(0, 32)],
    ['overtaken', 300],
  ]) {
    test(`after a rollback and ${writesOfOther} writes of another instance, no write follows a lost one`, async (t) => {
      const other = await open(t, storageIn(schema), { encryptionKey });
      const [final, continuing] = [
        await open(t, storageIn(schema), { encryptionKey }),
        lazy(t, storageIn(schema), { encryptionKey }),
      ];
      await other.kv.set('kept', 1);
      const rollBack = await savepoint(schema);
      for (const { kv } of [final, continuing]) await kv.increment('lost');
      await rollBack();
      for (let write = 0; write < writesOfOther; write += 1) await other.kv.increment('other');
      for (const { kv } of [final, continuing, final]) await assert.rejects(kv.set('rejected', 1), causedBy('taken'));
      assert.equal(await continuing.kv.increment('other'), writesOfOther + 1);
      assert.deepEqual([(await continuing.db.status()).state, continuing.events], ['ok', ['taken', 'saved']]);
      const { db, kv } = await open(t, storageIn(schema), { encryptionKey });
      const values = await Promise.all(['kept', 'lost', 'rejected', 'other'].map((key) => kv.get(key)));
      assert.deepEqual([values, await db.verify()], [[1, undefined, undefined, writesOfOther + 1], []]);
    });
  }

  test('a checkpoint whose segments are rolled back commits no root', async (t) => {
    let isArmed = false;
    async function query(text, values) {
      if (isArmed && text.includes('needed')) {
        isArmed = false;
        await server.sql(
          "DELETE FROM unrooted.storage WHERE key LIKE '%/segment/%' AND key NOT IN (SELECT key FROM unrooted.saved)",
        );
      }
      return shared.query(text, values);
    }
    const { db, kv } = await open(t, storageIn('unrooted', { query }));
    await kv.set('key', 1);
    await savepoint('unrooted');
    isArmed = true;
    await db.compact();
    const reader = await open(t, storageIn('unrooted'));
    assert.deepEqual([isArmed, await reader.kv.get('key'), await reader.db.verify()], [false, 1, []]);
  });

  test('a slot is not created while its predecessor is being deleted', async (t) => {
    const { kv } = await open(t, storageIn('racing'));
    await kv.set('key', 1);
    const deleter = await shared.connect();
    const last = "SELECT max(key) FROM racing.storage WHERE key LIKE '%/slot/%'";
    await deleter.query(`BEGIN; DELETE FROM racing.storage WHERE key = (${last})`);
    const write = assert.rejects(kv.set('key', 2), causedBy('taken'));
    while ((await server.sql('SELECT FROM pg_locks WHERE NOT granted')).length === 0);
    await deleter.query('COMMIT').finally(() => deleter.release());
    await write;
  });

  test('a lazy handle continues after pg_restore, with its schema and its live queries', async (t) => {
    const storage = storageIn('continued');
    const first = await open(t, storageIn('continued'), { version: 1 });
    await first.kv.set('key', 1);
    await first.db.close();
    await server.run('pg_dump', '--schema=continued', '-Fc', '-f', 'dump', server.url());
    const template = [kvTable, { ...kvTable, TableName: 'Added' }];
    const upgrade = (db) => openKv(db).increment('upgrades');
    const { db, kv, events } = lazy(t, storage, { template, version: 2, atomicUpgrade: false, upgrade, staleMs: 0 });
    await kv.set('key', 2);
    const final = await open(t, storage, { version: 2 });
    let changed;
    const watched = [];
    kv.watch('key', (value) => changed?.(watched.push(value)));
    await new Promise((resolve) => (changed = resolve));

    await server.sql('DROP SCHEMA continued CASCADE');
    for (let call = 0; call < 2; call += 1) await assert.rejects(kv.set('key', 3));
    assert.equal((await db.status()).state, 'critical');
    assert.deepEqual(await server.sql("SELECT FROM pg_namespace WHERE nspname = 'continued'"), []);
    await server.run('pg_restore', '-d', server.url(), 'dump');

    assert.deepEqual([await kv.get('key'), await kv.get('upgrades'), await db.version()], [1, 1, 2]);
    assert.deepEqual((await db.listTables({})).TableNames.length, 2);
    await kv.set('key', 4);
    while (watched.at(-1) !== 4) await new Promise((resolve) => (changed = resolve));
    assert.deepEqual(events, ['emptied', 'saved']);
    await assert.rejects(final.kv.set('key', 5), causedBy('emptied'));
  });

  test('a subclass that overrides a call gets all of them', async (t) => {
    const created = [];
    class Logged extends PostgresStorage {
      create(key, value) {
        created.push(key);
        return super.create(key, value);
      }
    }
    const { kv } = await open(t, new Logged(shared, { schema: 'subclass' }));
    created.length = 0;
    await kv.set('key', 1);
    assert.match(created.join(), /\/slot\//);
  });

  test('a subclass that ignores conditions cannot open an existing database', async (t) => {
    class Overwriting extends PostgresStorage {
      create = (key, value) => this.put(key, value).then(() => true);
    }
    await open(t, storageIn('probed'));
    await assert.rejects(open(t, new Overwriting(shared, { schema: 'probed' })), /ignores conditional writes/);
  });

  test("a pooler's internal error is retried", async () => {
    let failures = 2;
    const busy = Object.assign(new Error('Max client connections reached'), { code: 'XX000' });
    const query = async (text, values) => (failures-- > 0 ? Promise.reject(busy) : shared.query(text, values));
    assert.deepEqual(await storageIn('pooler', { query }).list(''), []);
  });

  test('an encrypted database is deleted without its neighbour', async (t) => {
    const storage = storageIn('names');
    const both = () => times(2, (at) => open(t, storage, { name: ['shop', 'shop2'][at], encryptionKey: BYTES.slice(0, 32) }));
    for (const { db, kv } of await both()) await kv.set('key', 1).then(() => db.close());
    await Snowglobe.delete({ storage, name: 'shop' });
    assert.deepEqual(await Promise.all((await both()).map(({ kv }) => kv.get('key'))), [undefined, 1]);
  });

  test('a standby serves only a read-only database', async (t) => {
    const { db, kv } = await open(t, storageIn('standby'));
    await kv.set('key', 1);
    await db.close();
    t.mock.method(console, 'warn', () => {});
    await createRole('restricted');
    await server.sql(`GRANT USAGE ON SCHEMA standby TO restricted; GRANT ALL ON standby.storage TO restricted;
      REVOKE EXECUTE ON FUNCTION pg_is_in_recovery() FROM PUBLIC`);
    await server.crash({ isStandby: true });
    t.after(() => server.sql('SELECT pg_promote()'));
    t.after(() => server.sql('GRANT EXECUTE ON FUNCTION pg_is_in_recovery() TO PUBLIC'));
    for (const storage of [storageIn('standby'), storageIn('missing'), storageIn('standby', newPool({ user: 'restricted' }))])
      await assert.rejects(open(t, storage), { reason: 'denied', message: /primary server/ });
    assert.equal(await (await open(t, storageIn('standby'), { readOnly: true, template: undefined })).kv.get('key'), 1);
  });
});
