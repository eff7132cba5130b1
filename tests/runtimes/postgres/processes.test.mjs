// Node and Deno processes that share a database through PgBouncer, while they and PostgreSQL crash.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { chmod, cp, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { Register, tick } from '../../js/model/register.mjs';
import { createCertificates } from '../../support/certificates.mjs';
import { serve } from '../../support/example-server.mjs';
import { filesOf, page } from '../../support/manual.mjs';
import { tuningFlags } from '../../support/package.mjs';
import { packedProject } from '../../support/packed.mjs';
import { missingPostgres, pg, postgres, startPostgres } from '../../support/postgres-server.mjs';
import { isFullScale } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

const CRASHES = Number(process.env.CRASHES ?? 2);
/** Longer than the adapter's retries. */
const OUTAGE_MS = 4_000;
const DRIVERS = ['pg', 'postgres'];

const inModules = (...path) => inRoot('tests', 'runtimes', 'node_modules', ...path);
const CURRENT_DENO = inModules('.bin', 'deno');
/** The version of Supabase is installed only for Linux on x64. */
const DENO = process.platform === 'linux' && process.arch === 'x64' ? inModules('deno-2.1', 'deno') : CURRENT_DENO;
const RUNTIMES = {
  Node: [process.execPath, ...tuningFlags],
  Deno: [DENO, 'run', '--allow-net=127.0.0.1', '--allow-env', '--allow-read=.'],
};

async function copyPackage(name, project) {
  await cp(inModules(name), join(project, 'node_modules', name), { recursive: true });
  const { dependencies = {} } = JSON.parse(await readFile(inModules(name, 'package.json'), 'utf8'));
  for (const dependency of Object.keys(dependencies)) await copyPackage(dependency, project);
}

/**
 * Repeats each step concurrently while `script` runs. A step returns whether it succeeded. `script` gets a function that waits for a number
 * of further successes of every step.
 */
async function underLoad(t, steps, script) {
  const successes = steps.map(() => 0);
  let isRunning = true;
  const loops = steps.map(async (step, at) => {
    while (isRunning && !t.signal.aborted) {
      if (await step()) successes[at] += 1;
      else await sleep(50);
    }
  });
  async function progress(count) {
    const targets = successes.map((done) => done + count);
    while (isRunning && targets.some((target, at) => successes[at] < target)) await sleep(10, undefined, { signal: t.signal });
  }
  const running = [...loops, script(progress)];
  await Promise.race(running).catch(() => {});
  isRunning = false;
  await Promise.allSettled(running);
  await Promise.all(running);
}

/** Checks the history of a counter: no acknowledged increment is lost, and none is applied twice. */
class Counter {
  sent = 0;
  seen = new Set();
  #highest = 0;

  /** `send` resolves with the new value, or with undefined if the outcome is unknown. */
  async increment(send) {
    const floor = this.#highest;
    this.sent += 1;
    const value = await send();
    if (value === undefined) return false;
    assert.ok(
      value > floor && value <= this.sent && !this.seen.has(value),
      `got ${value} after ${floor}, of ${this.sent} sent`,
    );
    this.seen.add(value);
    this.#highest = Math.max(this.#highest, value);
    return true;
  }
}

describe('processes on PostgreSQL', { skip: missingPostgres, timeout: 240_000 + 30_000 * CRASHES }, () => {
  let server;
  let packed;
  let manual;
  let tls;
  before(async () => {
    tls = await createCertificates();
    [server, packed, manual] = await Promise.all([startPostgres({ tls }), packedProject(), page('preview/shared-stores')]);
    await chmod(DENO, 0o755);
    for (const name of DRIVERS) await copyPackage(name, packed.project);
    await cp(new URL('instance.mjs', import.meta.url), join(packed.project, 'instance.mjs'));
    for (const [file, code] of Object.entries(filesOf(manual)))
      if (file.endsWith('.mjs')) await writeFile(join(packed.project, file), code);
  });
  after(() => Promise.all([server?.stop(), packed?.remove()]));

  async function createDatabase(database) {
    await server.sql(`CREATE DATABASE ${database}`);
    return server.url({ database, isPooled: true });
  }

  const environment = (DATABASE_URL) => ({
    DATABASE_URL,
    PATH: process.env.PATH,
    PORT: '0',
    DENO_DIR: join(packed.project, '.deno'),
    DENO_NO_UPDATE_CHECK: '1',
    NO_COLOR: '1',
  });

  async function start(t, [command, ...args], url, folder = packed.project) {
    const { origin, stop } = await serve(command, args, folder, environment(url));
    const started = { origin, killed: undefined, kill: () => (started.killed ??= stop()) };
    // A hook that throws would skip the later ones.
    t.after(() => started.kill().catch(() => {}));
    return started;
  }

  const output = async ([command, ...args], url, cwd = packed.project) =>
    (await promisify(execFile)(command, args, { cwd, env: environment(url) })).stdout;

  test('both drivers conform in Node and Deno, and the history is linearizable across server crashes', async (t) => {
    const url = await createDatabase('history');
    const instances = [];
    for (const [runtime, command] of Object.entries(RUNTIMES)) {
      for (const driver of DRIVERS) {
        const { origin } = await start(t, [...command, 'instance.mjs', driver, url]);
        const send = async (...given) => {
          const response = await fetch(`${origin}/?${encodeURIComponent(JSON.stringify(given))}`, { signal: t.signal }).catch(
            (error) => assert.fail(`${driver} in ${runtime}: ${error.cause}`),
          );
          const result = await response.json();
          const { error } = result;
          assert.ok(!error || error.reason === 'failed' || error.name === 'ThrottlingException', JSON.stringify(error));
          return result;
        };
        // By default, each driver lists thousands of keys in only one runtime.
        const hasLongList = isFullScale || runtime === 'Node';
        assert.deepEqual(await send('conform', hasLongList), { value: [] }, `${driver} in ${runtime}`);
        instances.push(send);
      }
    }

    const counter = new Counter();
    const registers = Array.from({ length: 4 }, () => new Register());
    async function write(send, at) {
      const version = registers[at].begin(`v${tick()}`);
      if (!(await send('set', `key${at}`, version.label)).error) registers[at].acknowledge(version, 0);
    }
    async function read(send, at) {
      const startedAt = tick();
      const { value, error } = await send('get', `key${at}`);
      if (!error) assert.equal(registers[at].read(value, 0, startedAt), undefined);
      return !error;
    }
    const steps = instances.map((send) => async () => {
      await Promise.all([write, read].map((request) => request(send, randomInt(registers.length))));
      return counter.increment(async () => (await send('increment', 'counter')).value);
    });
    await underLoad(t, steps, async (progress) => {
      for (let crash = 0; crash < CRASHES; crash += 1) {
        await progress(8);
        await server.crash({ downMs: (crash % 2) * OUTAGE_MS });
      }
      await progress(8);
    });
    for (const send of instances) for (const at of registers.keys()) assert.ok(await read(send, at));
    t.diagnostic(`${counter.seen.size} of ${counter.sent} increments were acknowledged`);
  });

  test("the manual's service loses no acknowledged write when either process or PostgreSQL is killed", async (t) => {
    const url = await createDatabase('manual');
    const [, flags] = /`deno (run [^`]+ counter\.mjs)`/.exec(manual);
    const launch = () => start(t, [DENO, ...flags.split(' ')], url);
    const services = await Promise.all([launch(), launch()]);
    const counter = new Counter();
    const visit = (service) =>
      fetch(service.origin)
        .then((response) => (response.ok ? response.json() : response.body.cancel()))
        .catch((error) => assert.ok(service.killed, error));
    const steps = [0, 0, 1, 1].map((at) => () => counter.increment(() => visit(services[at])));
    await underLoad(t, steps, async (progress) => {
      for (let crash = 0; crash < CRASHES; crash += 1) {
        await progress(10);
        await services[crash % 2].kill();
        services[crash % 2] = await launch();
        await progress(10);
        await server.crash({ downMs: (crash % 2) * OUTAGE_MS });
      }
      await progress(10);
    });
    await Promise.all([...services.map(({ kill }) => kill()), server.crash()]);
    const last = await launch();
    assert.ok(await counter.increment(() => visit(last)));
    t.diagnostic(`${counter.seen.size} of ${counter.sent} increments were acknowledged`);
  });

  test('three services continue when a replica is promoted, and lose only the commits that it lacks', async (t) => {
    const url = await createDatabase('failover');
    const [, flags] = /`deno (run [^`]+ counter\.mjs)`/.exec(manual);
    const launch = () => start(t, [DENO, ...flags.split(' ')], url);
    const services = await Promise.all([launch(), launch(), launch()]);
    const visit = ({ origin }, path) =>
      fetch(`${origin}/${path}`).then((response) => (response.ok ? response.json() : response.body.cancel()));
    const visitAll = async () => {
      const counts = [];
      for (const service of services) counts.push(await visit(service, 'all'));
      return counts;
    };
    assert.deepEqual(await visitAll(), [1, 2, 3]);
    const current = await server.addReplica();
    await current.disconnect();
    await current.promote();
    assert.deepEqual(await visitAll(), [4, 5, 6]);

    const lagging = await server.addReplica();
    const [beforePromotion, afterPromotion] = [services.map(() => []), services.map(() => [])];
    let counts = beforePromotion;
    const steps = services.map((service, at) => async () => {
      const [own, count] = [counts[at], await visit(service, at)];
      return count !== undefined && own.push(count);
    });
    let replicated;
    await underLoad(t, steps, async (progress) => {
      await progress(5);
      replicated = beforePromotion.map((own) => own.at(-1));
      await lagging.disconnect();
      await progress(10);
      await lagging.promote();
      counts = afterPromotion;
      await progress(20);
    });
    const last = await launch();
    for (const [at, own] of afterPromotion.entries()) {
      assert.ok(own[0] > replicated[at], `${own[0]} after ${replicated[at]}`);
      assert.ok(
        own.every((count, n) => n === 0 || count > own[n - 1]),
        `${own}`,
      );
      assert.equal(await visit(last, at), own.at(-1) + 1);
    }
    assert.ok(afterPromotion.every((own, at) => own[0] < Math.max(...beforePromotion[at])));
    assert.equal(await visit(last, 'all'), 7);
  });

  test('a stream reader gets the record of a write that was in flight when a lagging replica was promoted', async (t) => {
    const pool = new pg.Pool({ connectionString: await createDatabase('stream') }).on('error', () => {});
    const { TableName } = ID_TABLE;
    const template = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
    const beforeCommit = [];
    async function query(text, values) {
      if (text.startsWith('WITH created')) await beforeCommit.pop()?.();
      return pool.query(text, values);
    }
    const open = (client) => Snowglobe.open({ storage: new PostgresStorage(client), template, readTimeoutMs: 120_000 });
    const put = (db, id) => db.documentClient().put({ TableName, Item: { id } });
    const db = await open({ query });
    t.after(() => db.close().finally(() => pool.end()));
    await put(db, 1);
    const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
    const [{ ShardId }] = (await db.describeStream({ StreamArn })).StreamDescription.Shards;
    const lagging = await server.addReplica();
    await lagging.disconnect();
    let position;
    beforeCommit.push(async () => {
      const other = await open(pool);
      await put(other, 3);
      position = await other.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'LATEST' });
      await other.close();
      await lagging.promote();
    });
    await put(db, 2);
    const { Records } = await db.getRecords(position);
    assert.deepEqual([Records.map(({ dynamodb }) => dynamodb.Keys.id.N), (await db.scan({ TableName })).Count], [['2'], 2]);
  });

  test("the manual's other programs run: with a pool in Node, and on the KV of Deno 2.1", async () => {
    const url = await createDatabase('pool');
    const [, flags] = /`deno (run [^`]+ main\.mjs)`/.exec(manual);
    for (const command of [
      [process.execPath, 'pool.mjs'],
      [DENO, ...flags.split(' ')],
    ])
      assert.deepEqual([await output(command, url), await output(command, url)], ['1\n', '2\n']);
  });

  test('examples/deno shares its links', async (t) => {
    const url = await createDatabase('links');
    const launch = async (name) => {
      const folder = join(packed.project, name);
      for (const file of ['deno.json', 'main.ts', 'package.json'])
        await cp(inRoot('examples', 'deno', file), join(folder, file));
      return (await start(t, [CURRENT_DENO, 'task', 'start'], url, folder)).origin;
    };
    const [first, second] = await Promise.all(['first', 'second'].map(launch));
    assert.equal((await fetch(`${first}/home`, { method: 'PUT', body: 'https://example.com/' })).status, 201);
    assert.equal((await fetch(`${second}/home`, { redirect: 'manual' })).headers.get('location'), 'https://example.com/');
  });

  test("examples/supabase and the manual's function run from the function's folder, with one encrypted connection each", async (t) => {
    const url = await createDatabase('supabase');
    const { project, remove } = await packedProject();
    t.after(remove);
    const example = inRoot('examples', 'supabase');
    await cp(example, project, { recursive: true, filter: (path) => !path.endsWith('node_modules') });
    // Supabase's CLI mounts only the functions, and disables package.json beside a deno.json.
    const folder = join(project, 'supabase', 'functions', 'visits');
    await rename(join(project, 'node_modules'), join(folder, 'node_modules'));
    await copyPackage('pg', folder);
    const readme = (await readFile(join(example, 'README.md'), 'utf8')).replace('--port 8000', '--port 0');
    const commandsWith = (ca) =>
      [...readme.matchAll(/^deno (.+)$/gm)].map(([, flags]) => [
        ...['env', 'DENO_NO_PACKAGE_JSON=1', `DATABASE_CA=${ca}`, DENO],
        ...flags.split(' '),
      ]);
    const [service, script] = commandsWith(tls.ca);
    const visit = async ({ origin }, method, page = 'home') => (await fetch(`${origin}/visits/${page}`, { method })).json();

    // This is the test's server, by a name that the function does not know as loopback.
    const assertNeedsCa = () =>
      assert.rejects(output(commandsWith('')[0], url.replace('127.0.0.1', '127.1'), folder), /Set DATABASE_CA/);

    await assertNeedsCa();
    const [, untrusting] = commandsWith((await createCertificates()).ca);
    await assert.rejects(output(untrusting, url, folder), /certificate/);
    const first = await start(t, service, `${url}?sslmode=require`, folder);
    assert.equal(await visit(first, 'GET'), 0);
    assert.deepEqual((await Promise.all([1, 2, 3].map(() => visit(first, 'POST')))).sort(), [1, 2, 3]);
    assert.equal(await output(script, server.url({ database: 'supabase' }), folder), 'ok\n');
    assert.equal(await output(commandsWith('')[1], url, folder), 'ok\n');
    assert.deepEqual([await visit(first, 'POST'), await visit(first, 'POST', 'visits')], [4, 1]);

    for (const file of ['deno.json', 'index.ts']) await writeFile(join(folder, file), filesOf(manual)[file]);
    await assertNeedsCa();
    const second = await start(t, service, `${url}?sslmode=require`, folder);
    assert.deepEqual([await visit(second, 'POST'), await visit(first, 'GET', 'visits')], [2, 2]);
    const pooler = new pg.Pool({ connectionString: server.url({ database: 'pgbouncer', isPooled: true }) });
    t.after(() => pooler.end());
    // A pool closes an idle connection after ten seconds.
    for (let connections = []; connections.length < 2;) {
      await Promise.all([first, second].flatMap((instance) => ['POST', 'GET'].map((method) => visit(instance, method))));
      connections = (await pooler.query('SHOW CLIENTS')).rows.filter(({ database }) => database === 'supabase');
      assert.ok(connections.length <= 2 && connections.every(({ tls }) => tls.startsWith('TLS')), JSON.stringify(connections));
    }
  });

  test('a pg_dump during writes and checkpoints restores whole', async (t) => {
    async function open(url) {
      const sql = postgres(url, { prepare: false });
      const db = await Snowglobe.open({ storage: new PostgresStorage(sql), template: kvTable });
      t.after(() => db.close().finally(sql.end));
      return db;
    }
    const source = openKv(await open(await createDatabase('source')));
    const valueAt = (at) => `${at} `.repeat(500);
    let written = 0;
    const write = () => source.set(`items/${String(written).padStart(6, '0')}`, valueAt(written)).then(() => ++written);
    const dumps = [];
    await underLoad(t, [write], async (progress) => {
      for (const database of ['first', 'second', 'third']) {
        await progress(100);
        dumps.push({ database, acknowledged: written });
        await server.run('pg_dump', '--schema=snowglobe', '-Fc', '-f', database, server.url({ database: 'source' }));
      }
    });
    for (const { database, acknowledged } of dumps) {
      const url = await createDatabase(database);
      await server.run('pg_restore', '-d', server.url({ database }), database);
      const db = await open(url);
      let restored = 0;
      for await (const { value } of openKv(db).list('items/')) assert.equal(value, valueAt(restored++));
      assert.ok(restored >= acknowledged, `${restored} of ${acknowledged}`);
      assert.deepEqual([await openKv(db).increment('later'), await db.verify()], [1, []]);
    }
  });
});
