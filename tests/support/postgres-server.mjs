// Real PostgreSQL on loopback, with PgBouncer in transaction mode before it.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { findPostgres, postgresEnvironment } from '../../scripts/setup/postgres.mjs';
import { freePorts } from './free-ports.mjs';
import { NOBODY, publicTmpdir } from './other-user.mjs';

const { resolve } = createRequire(inRoot('tests', 'runtimes', 'package.json'));
const load = async (name) => (await import(pathToFileURL(resolve(name)))).default;
export const [pg, postgres] = await Promise.all(['pg', 'postgres'].map(load));

const execute = promisify(execFile);
const programs = await findPostgres();
/** The reason to skip a test, if any. */
export const missingPostgres = programs === undefined && 'needs PostgreSQL and PgBouncer on PATH, or apt';

async function query(connectionString, text, values) {
  const client = new pg.Client({ connectionString }).on('error', () => {});
  await client.connect();
  return (await client.query(text, values).finally(() => client.end())).rows;
}

function killIfRunning(pid) {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

/** Starts a server, and waits until `url` responds. Returns a function that stops it with `signal`. */
async function launch([command, ...args], options, url, signal, onLog) {
  const child = spawn(command, args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (text) => {
    log = (log + text).slice(-4_000);
    onLog(text);
  });
  const kill = () => child.kill(signal);
  process.on('exit', kill);
  const closed = once(child, 'close').finally(() => process.off('exit', kill));
  while (!(await query(url, 'SELECT').catch(() => false))) {
    assert.equal(child.exitCode ?? child.signalCode, null, `${command} has exited:\n${log}`);
    await sleep(50);
  }
  return async () => {
    kill();
    await closed;
  };
}

/** `fsync` matters only to benchmarks, because a crash of the server keeps the page cache. With `tls`, both servers offer it. */
export async function startPostgres({ fsync = false, poolSize = 4, tls } = {}) {
  // Neither server runs as root.
  const folder = await mkdtemp(join(publicTmpdir(), 'snowglobe-postgres-'));
  let { root } = programs;
  if (NOBODY) await chown(folder, NOBODY.uid, NOBODY.gid);
  if (NOBODY && root) {
    // Only root can read its cache.
    await execute('cp', ['-R', root, 'programs'], { cwd: folder });
    root = join(folder, 'programs');
    await execute('chmod', ['-R', 'a+rX', root]);
  }
  const options = { cwd: folder, env: { ...postgresEnvironment(root), LC_ALL: 'C' }, ...NOBODY };
  const run = (command, ...args) => execute(command, args, options);
  async function write(file, text) {
    await writeFile(join(folder, file), text, { mode: 0o600 });
    if (NOBODY) await chown(join(folder, file), NOBODY.uid, NOBODY.gid);
  }

  const [firstPort, poolerPort] = await freePorts(2);
  /** The primary server. */
  let [port, data] = [firstPort, 'data'];
  const password = randomUUID();
  const url = ({ user = 'postgres', database = 'postgres', isPooled = false, at = port } = {}) =>
    `postgres://${user}:${password}@127.0.0.1:${isPooled ? poolerPort : at}/${database}`;
  await write('password', password);
  await write('users', `"postgres" "${password}"\n`);
  if (tls) await Promise.all([write('cert', tls.cert), write('key', tls.key)]);
  const configurePooler = () =>
    write(
      'pgbouncer.ini',
      `[databases]
* = host=127.0.0.1 port=${port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${poolerPort}
unix_socket_dir =
auth_type = plain
auth_file = users
admin_users = postgres
pool_mode = transaction
default_pool_size = ${poolSize}
server_round_robin = 1
server_login_retry = 0.1
${tls ? 'client_tls_sslmode = allow\nclient_tls_cert_file = cert\nclient_tls_key_file = key\nserver_tls_sslmode = disable' : ''}
`,
    );
  await configurePooler();
  // initdb then stores passwords as MD5 hashes. Checking a SCRAM secret takes most of the CPU time of a connection.
  const authentication = ['--auth-host=password', '--auth-local=md5', '--pwfile=password'];
  await run('initdb', '-D', 'data', '-U', 'postgres', '-E', 'UTF8', ...authentication, '--no-sync');

  const settings = { fsync, listen_addresses: '127.0.0.1', unix_socket_directories: '', jit: false };
  if (tls) Object.assign(settings, { ssl: true, ssl_cert_file: join(folder, 'cert'), ssl_key_file: join(folder, 'key') });
  let log;
  const onLog = (text) => log?.push(text);
  const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  // SIGQUIT ends all processes at once, without a checkpoint. Unlike SIGKILL, it leaves no orphans and no shared memory.
  const start = (folder = data, at = port) =>
    launch(['postgres', '-D', folder, `--port=${at}`, ...flags], options, url({ at }), 'SIGQUIT', onLog);
  let stopServer = await start();
  const stopPooler = await launch(['pgbouncer', 'pgbouncer.ini'], options, url({ isPooled: true }), 'SIGKILL', onLog);
  const sql = (text, values) => query(url(), text, values);
  async function kill() {
    const backends = await sql('SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()');
    for (const { pid } of backends) killIfRunning(pid);
    await stopServer();
  }
  const replicas = [];
  return {
    url,
    password,
    /** Runs one of PostgreSQL's programs. */
    run,
    /** Executes a statement as the superuser, and returns its rows. */
    sql,
    /** Returns a function that returns what the server and the pooler have logged since. */
    watchLog() {
      const chunks = [];
      log = chunks;
      return () => chunks.join('');
    },
    /** Kills the server, which loses its buffers, and restarts it after `downMs`. A standby is a read-only replica. */
    async crash({ downMs = 0, isStandby = false } = {}) {
      await kill();
      await sleep(downMs);
      if (isStandby) await write(`${data}/standby.signal`, '');
      stopServer = await start();
    },
    /** Starts a streaming replica. */
    async addReplica() {
      const [[at], copy] = [await freePorts(1), `replica${replicas.length}`];
      await run('pg_basebackup', '-D', copy, '-R', '--checkpoint=fast', '--no-sync', '-d', url());
      const stop = await start(copy, at);
      replicas.push(stop);
      const until = async (text, values) => {
        while ((await query(url({ at }), text, values)).length === 0) await sleep(20);
      };
      return {
        /** It receives what is committed so far, and nothing more. */
        async disconnect() {
          const [{ lsn }] = await sql('SELECT pg_current_wal_flush_lsn() AS lsn');
          await until('SELECT WHERE pg_last_wal_replay_lsn() >= $1::pg_lsn', [lsn]);
          for (const text of ["ALTER SYSTEM SET primary_conninfo = ''", 'SELECT pg_reload_conf()'])
            await query(url({ at }), text);
          await until('SELECT WHERE NOT EXISTS (SELECT FROM pg_stat_wal_receiver)');
        },
        /** Kills the primary, and sends the pooler's connections here. */
        async promote() {
          await kill();
          await query(url({ at }), 'SELECT pg_promote()');
          [port, data, stopServer] = [at, copy, stop];
          await configurePooler();
          await query(url({ database: 'pgbouncer', isPooled: true }), 'RELOAD');
        },
      };
    },
    async stop() {
      await Promise.all([stopPooler, stopServer, ...replicas].map((stop) => stop()));
      await rm(folder, { recursive: true, force: true });
    },
  };
}
