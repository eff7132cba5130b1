// The requests of a writer on the wire, and clients that are cut off within one.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PostgresStorage } from 'snowglobe';
import { openKv } from 'snowglobe/kv';
import { missingPostgres, pg, postgres, startPostgres } from '../../support/postgres-server.mjs';
import { isFullScale } from '../../support/scale.mjs';
import { startCuttingProxy } from './cutting-proxy.mjs';

const DRIVERS = {
  pg: (connectionString, options) => new pg.Pool({ connectionString, ...options }).on('error', () => {}),
  'postgres.js': (url) => postgres(url, { prepare: false, onnotice() {} }),
};

const isEntry = ({ texts }) => texts[0]?.startsWith('BEGIN');
const isCommit = ({ texts }) => texts.at(-1) === 'COMMIT';
const isLoneCommit = ({ texts }) => texts.length === 1 && texts[0].startsWith('WITH created');

const ALONE = { isAlone: true };
const UNCOMMITTED = `FROM pg_stat_activity WHERE backend_xid IS NOT NULL AND wait_event = 'ClientRead'`;
const HOLDERS = `FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE locktype = 'advisory' AND granted`;

class ClientWithoutBatches extends pg.Client {
  static Query = undefined;
}

describe('a client on the wire', { skip: missingPostgres, timeout: isFullScale ? 3_600_000 : 600_000 }, () => {
  let server;
  let schemas = 0;
  before(async () => {
    server = await startPostgres();
  });
  after(() => server.stop());

  async function until(text) {
    while ((await server.sql(text)).length === 0) await sleep(20);
  }

  /** Two instances, of which `own` is behind the proxy. Each increment must return another number, and none may be skipped. */
  async function pair(t, driver, isPooled, { name, options } = {}) {
    const [schema, proxy] = [`cuts${++schemas}`, await startCuttingProxy(server.url({ isPooled }))];
    const clients = [DRIVERS[driver](proxy.url), DRIVERS.pg(server.url(), options)];
    const open = (client) => openKv({ name, storage: new PostgresStorage(client, { schema }) });
    const [own, other] = clients.map(open);
    t.after(async () => {
      await Promise.all([own.close(), other.close()]);
      await Promise.all(clients.map((client) => client.end()));
      proxy.close();
    });
    const counts = [];
    const increment = async (kv) => counts.push(await kv.increment('n'));
    for (const kv of [own, other]) await increment(kv);
    return {
      schema,
      proxy,
      own,
      other,
      increment,
      /** Writes until the proxy has cut a request of `own`. `done` resolves when that write ends. */
      async cut(offsetOf, { isAlone = false } = {}) {
        let cut;
        const reached = proxy.cut(offsetOf).then((given) => (cut = given));
        for (;;) {
          const writes = Promise.all([increment(own), isAlone || increment(other)]);
          await Promise.race([writes, reached]);
          if (cut !== undefined) return { ...cut, done: writes };
        }
      },
      async check() {
        counts.sort((a, b) => a - b);
        assert.deepEqual(
          counts,
          counts.map((_, at) => at + 1),
        );
        const reader = open(clients[1]);
        assert.equal(await reader.get('n').finally(() => reader.close()), counts.length);
      },
    };
  }

  for (const driver of Object.keys(DRIVERS)) {
    for (const isPooled of [false, true]) {
      const title = `${driver}${isPooled ? ' with PgBouncer' : ''}`;

      test(`${title}: a commit that is cut off at any offset is applied once`, async (t) => {
        const { cut, check } = await pair(t, driver, isPooled);
        async function cutAndClose(offsetOf, options) {
          const { close, done } = await cut(offsetOf, options);
          close();
          await done;
        }
        for (const fromEnd of [0, 1, 5, 6, 700])
          await cutAndClose((request) => (isLoneCommit(request) ? request.bytes.length - fromEnd : undefined), {
            isAlone: true,
          });
        let small;
        // Every fourth slot is longer, because it has copies.
        for (let at = 0; at < 4; at += 1) {
          await cutAndClose((request) => {
            if (!isCommit(request)) return undefined;
            if (request.bytes.length < (small?.bytes.length ?? Number.POSITIVE_INFINITY)) small = request;
            return request.bytes.length;
          });
        }
        const { length } = small.bytes;
        const offsets = isFullScale ? Array(length).keys() : [0, 3, ...small.ends.flatMap((end) => [end - 1, end])];
        // The length varies by a few bytes, so the second half counts from the end.
        for (const offset of offsets) {
          await cutAndClose((request) =>
            isCommit(request) ? offset + (offset < length / 2 ? 0 : request.bytes.length - length) : undefined,
          );
        }
        t.diagnostic(`a commit has ${length} bytes`);
        await cutAndClose((request) => (isEntry(request) ? request.after('E', 5) : undefined));
        await check();
      });

      test(`${title}: the others continue beside a client that stalls in its upload`, async (t) => {
        const { cut, check, increment, other } = await pair(t, driver, isPooled);
        const { resume, done } = await cut((request) => (isCommit(request) ? request.after('B', 0) - 20 : undefined));
        for (let at = 0; at < 3; at += 1) await increment(other);
        resume();
        await done;
        await check();
      });

      test(`${title}: the others end a client that stalls with its slot or its turn`, async (t) => {
        const { cut, check, increment, other } = await pair(t, driver, isPooled);
        for (const [isRequest, offsetOf, options] of [
          [isLoneCommit, (request) => request.after('E', 0), ALONE],
          [isCommit, (request) => request.after('E', 0)],
          [isCommit, (request) => request.after('B', 1)],
          [isEntry, (request) => request.after('E', 5)],
        ]) {
          const { close, done } = await cut((request) => (isRequest(request) ? offsetOf(request) : undefined), options);
          do await increment(other).then(() => sleep(50));
          while ((await server.sql(`SELECT ${HOLDERS}`)).length > 0);
          close();
          await done;
        }
        await check();
      });

      test(`${title}: a turn takes two requests, a lone write one, and no text or log has any data`, async (t) => {
        const [name, key, value] = ['name', 'key', 'value'].map((kind) => `private-${kind}-`.repeat(3));
        const { schema, proxy, own, other, increment } = await pair(t, driver, isPooled, { name });
        const [requests, log] = [[], server.watchLog()];
        proxy.onRequest = (request) => requests.push(request);
        async function write(isAlone) {
          const first = requests.length;
          await Promise.all([own.set(key, value), isAlone || increment(other)]);
          return requests.slice(first);
        }
        const isTurn = (sent) => sent.length === 2 && isEntry(sent[0]) && isCommit(sent[1]);
        const isLone = (sent) => sent.length === 1 && isLoneCommit(sent[0]);
        // Other writes also resize the reserve, or lose their slot.
        for (let count = 0; !isLone(await write(true)); count += 1) assert.ok(count < 50, 'no write takes one request');
        for (let count = 0; !isTurn(await write(false)); count += 1) assert.ok(count < 200, 'no turn takes two requests');

        await server.sql(`CREATE FUNCTION ${schema}.fail() RETURNS trigger LANGUAGE plpgsql
          AS 'BEGIN IF current_setting(''idle_in_transaction_session_timeout'') <> ''0'' THEN RAISE read_only_sql_transaction; END IF; RETURN NEW; END';
          CREATE TRIGGER fail BEFORE INSERT ON ${schema}.storage FOR EACH ROW EXECUTE FUNCTION ${schema}.fail()`);
        while (!/STATEMENT: +WITH created/.test(log())) await write(false);
        const texts = requests.flatMap((request) => request.texts).join('\n');
        // Base64 and hexadecimal digits would be long words.
        for (const text of [texts, log()]) assert.doesNotMatch(text, /private|[A-Za-z0-9+/]{40}|\/slot\//);
      });
    }

    test(`${driver}: a slow upload is not idle, so it keeps its turn`, async (t) => {
      const { cut, check, schema } = await pair(t, driver, false);
      let holders = [];
      // On a busy machine, a turn can expire before its upload begins.
      for (let attempt = 0; attempt < 10 && holders.length === 0; attempt += 1) {
        const { resume, done } = await cut((request) => (isCommit(request) ? request.after('B', 0) - 20 : undefined));
        await sleep(1_000);
        holders = await server.sql(`SELECT DISTINCT state FROM pg_stat_activity JOIN pg_locks USING (pid)
          WHERE locktype = 'advisory' AND granted AND query LIKE 'WITH created%"${schema}"%' AND now() - state_change > '750 ms'`);
        resume();
        await done;
      }
      assert.deepEqual(holders, [{ state: 'active' }]);
      await check();
    });
  }

  test('a writer without the queue ends a client that stalls before its commit', async (t) => {
    const { cut, check, increment, other, own } = await pair(t, 'pg', false, { options: { Client: ClientWithoutBatches } });
    await increment(own);
    const { close, done } = await cut((request) => (isLoneCommit(request) ? request.after('E', 0) : undefined), ALONE);
    await until(`SELECT ${UNCOMMITTED}`);
    await increment(other);
    close();
    await done;
    await check();
  });

  test('a client that stalls in its upload loses its turn, but only after five seconds', async (t) => {
    const { cut, check, increment, other } = await pair(t, 'pg', false);
    const log = server.watchLog();
    let [stall, holder] = [];
    // On a busy machine, a turn can expire before its upload begins.
    while (holder === undefined) {
      stall?.close();
      await stall?.done;
      stall = await cut((request) => (isCommit(request) ? request.after('B', 0) - 20 : undefined));
      await sleep(200);
      [holder] = await server.sql(`SELECT pid, state_change ${HOLDERS} AND state = 'active' AND wait_event = 'ClientRead'`);
    }
    while ((await server.sql(`SELECT ${HOLDERS} AND pid = ${holder.pid}`)).length > 0)
      await increment(other).then(() => sleep(100));
    const [, endedAt] = new RegExp(`(\\S+ \\S+ \\S+) \\[${holder.pid}\\] FATAL`).exec(log());
    assert.ok(new Date(endedAt) - holder.state_change > 4_000);
    stall.close();
    await stall.done;
    await check();
  });

  test("a writer ends none of the application's sessions, and its error names a remedy that works", async (t) => {
    t.mock.method(console, 'warn', () => {});
    t.mock.method(console, 'error', () => {});
    const { check, increment, other, proxy, schema } = await pair(t, 'pg', false, { options: { lock_timeout: 100 } });
    const [idle, stalled] = [server.url(), proxy.url].map((url) => new pg.Client(url).on('error', () => {}));
    for (const client of [idle, stalled]) await client.connect();
    t.after(() => Promise.all([idle.end(), stalled.end()]));
    await idle.query(`BEGIN; SELECT FROM ${schema}.storage FOR UPDATE`);
    const reached = proxy.cut((request) => request.after('E', 0));
    const inserted = stalled.query(`INSERT INTO ${schema}.storage VALUES ($1, '')`, ['own']);
    await until(`SELECT ${UNCOMMITTED} AND state = 'active'`);
    await assert.rejects(increment(other), { message: /another transaction holds a lock.*pg_terminate_backend/ });
    (await reached).resume();
    await Promise.all([inserted, idle.query('SELECT')]);
    await server.sql(`SELECT pg_terminate_backend(pid, 60000) ${UNCOMMITTED}`);
    await increment(other);
    await check();
  });

  test('from PostgreSQL 17, the server ends a turn that stalls before its commit', async (t) => {
    const [{ version }] = await server.sql(`SELECT current_setting('server_version_num')::int AS version`);
    if (version < 170_000) return t.skip('not applicable: the server has no transaction_timeout');
    // This writer's wait does not time out, so it ends no session.
    const options = { Client: ClientWithoutBatches, lock_timeout: 3_600_000 };
    const { cut, check, increment, other } = await pair(t, 'pg', false, { options });
    const { close, done } = await cut((request) => (isCommit(request) ? request.after('E', 0) : undefined));
    await increment(other);
    close();
    await done;
    await check();
  });
});
