// Real processes on real storages: several processes on one Deno KV file or one S3 server, and processes that are killed while they load the sample.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { AwsClient } from 'aws4fetch';
import { S3Storage, Snowglobe } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';
import { findProgram } from '../../scripts/setup/conda.mjs';
import { scaledSample } from '../support/movie-sample.mjs';
import { tuningFlags } from '../support/package.mjs';
import { packedProject } from '../support/packed.mjs';
import { CREDENTIALS, startS3 } from '../support/s3-server.mjs';
import { scaled } from '../support/scale.mjs';
import { movieStepCount } from './movie-workload.mjs';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const DENO = [here('node_modules/.bin/deno'), 'run', '--no-prompt', '--node-modules-dir=manual', '--unstable-kv'];
const PERMISSIONS = ['--allow-read=.', '--allow-write=.', '--allow-env', '--allow-sys'];
const RUNTIMES = { Deno: [...DENO, ...PERMISSIONS], Node: [process.execPath, ...tuningFlags] };
const TIMEOUT = { timeout: 600_000 };
/** How often a process is killed while it loads the sample. */
const KILLS = Number(process.env.KILLS ?? scaled(2, 10));

const TableName = 'Things';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

const weed = await findProgram('weed');
const WITH_S3 = { ...TIMEOUT, skip: weed === undefined && 'SeaweedFS needs micromamba' };
const aws = new AwsClient({ ...CREDENTIALS, retries: 0 });
const signedFetch = (url, init) => aws.fetch(url, init);

let packed;
let s3;
before(async () => {
  [packed, s3] = await Promise.all([packedProject(), weed && startS3(weed, signedFetch)]);
  await cp(here('node_modules/aws4fetch/dist/aws4fetch.esm.mjs'), join(packed.project, 'aws4fetch.mjs'));
  for (const name of ['storage-process.mjs', 'movie-workload.mjs', 'deno-downloads.mjs'])
    await cp(here(name), join(packed.project, name));
});
after(() => Promise.all([packed.remove(), s3?.stop()]));

function environment() {
  const { NODE_OPTIONS: _, ...env } = process.env;
  // Most processes end before optimised wasm pays for itself.
  const DENO_V8_FLAGS = '--wasm-tiering-budget=100000000';
  return { ...env, DENO_V8_FLAGS, DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };
}

/** Starts `storage-process.mjs`. `run` resolves with a command's result, or with undefined if the process is killed first. */
function start(t, runtime, kind, path) {
  const [command, ...args] = RUNTIMES[runtime];
  // In a process group of its own, because npm's Deno is started by a wrapper.
  const options = { cwd: packed.project, env: environment(), stdio: ['pipe', 'pipe', 'inherit'], detached: true };
  const child = spawn(command, [...args, 'storage-process.mjs', kind, path], options);
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let isKilled = false;
  const started = {
    onAcknowledged() {},
    kill() {
      if (!isKilled && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
      isKilled = true;
      return closed;
    },
    async run(...given) {
      child.stdin.write(`${JSON.stringify(given)}\n`);
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        const { acknowledged, value, error } = JSON.parse(line.value);
        if (error !== undefined) throw Object.assign(new Error(), error);
        if (acknowledged === undefined) return value;
        started.onAcknowledged(acknowledged);
      }
      assert.ok(isKilled, `the process has ended during ${given[0]}`);
    },
    doc: (method, input) => started.run('doc', method, { TableName, ...input }),
  };
  t.after(started.kill);
  return started;
}

/** Starts processes one after another: `Deno.openKv()` fails with "database is locked" if another process is creating the file. */
async function onKv(t, count, path) {
  const processes = [];
  while (processes.length < count) {
    processes.push(start(t, 'Deno', 'kv', path));
    await processes.at(-1).run('ready');
  }
  return processes;
}

const itemsOf = async (process) =>
  (await process.doc('scan', { ConsistentRead: true })).Items.sort((a, b) => (a.id < b.id ? -1 : 1));

test('Deno KV: the first shared write takes over from a single writer, and keeps its data', TIMEOUT, async (t) => {
  const single = start(t, 'Deno', 'single-writer-kv', './converted.sqlite');
  await single.run('open', { template: TABLE });
  await single.doc('put', { Item: { id: 'x' } });
  const [shared] = await onKv(t, 1, './converted.sqlite');
  await shared.run('open');
  await single.doc('put', { Item: { id: 'y' } });
  assert.deepEqual(await itemsOf(shared), [{ id: 'x' }, { id: 'y' }]);
  await single.doc('put', { Item: { id: 'z' } });
  await shared.doc('delete', { Key: { id: 'x' } });
  await assert.rejects(single.doc('put', { Item: { id: 'late' } }), { reason: 'taken' });
  await assert.rejects(single.run('open'), /is shared between instances/);
  await shared.run('open');
  assert.deepEqual(await itemsOf(shared), [{ id: 'y' }, { id: 'z' }]);
});

test('Deno KV: no listing downloads the reserve or the log', TIMEOUT, () => {
  const [command, ...args] = RUNTIMES.Deno;
  const output = execFileSync(command, [...args, 'deno-downloads.mjs', '4'], { cwd: packed.project, env: environment() });
  const { steps, leftSlots, reserveKeys } = JSON.parse(output);
  const valueBytes = 65_536;
  // A batch of a megabyte has 17 parts, of which its deletion downloads two.
  for (const [name, { listed }] of Object.entries(steps))
    assert.ok(listed <= (name === 'load' ? 10 : 2) * valueBytes, `${name}: ${listed} bytes`);
  assert.ok(steps['first write'].total <= 6 * valueBytes, `${steps['first write'].total} bytes`);
  assert.equal(leftSlots, 0);
  assert.ok(reserveKeys > 1, 'a reserve that has lost its pieces is rebuilt');
});

test('Deno KV: processes that create an encrypted database at the same time can all read it', TIMEOUT, async (t) => {
  const key = Array(32).fill(7);
  const processes = await onKv(t, 3, './encrypted.sqlite');
  await Promise.all(processes.map((process) => process.run('open', { key })));
  await processes[0].run('createTable', TABLE);
  await processes[0].doc('put', { Item: { id: 'x' } });
  for (const process of processes) {
    await process.run('open', { key });
    assert.deepEqual(await itemsOf(process), [{ id: 'x' }]);
  }
});

for (const [runtime, kind] of [
  ['Deno', 'kv'],
  ['Deno', 'folder'],
  // tests/js also kills Node on a folder.
  ...scaled([], [['Node', 'folder']]),
]) {
  test(`${runtime}, ${kind}: the sample has every acknowledged write after ${KILLS} kills`, TIMEOUT, async (t) => {
    const sample = scaledSample;
    const steps = movieStepCount(sample);
    const reopen = async () => {
      const process = start(t, runtime, kind, `./movies-${runtime}-${kind}`);
      await process.run('open');
      return process;
    };
    let done = 0;
    for (let kill = 1; kill <= KILLS; kill += 1) {
      const process = await reopen();
      // The step that was in flight may have been stored.
      if (kill > 1) await process.run('verifyMovies', sample, done).catch(() => process.run('verifyMovies', sample, done + 1));
      const killAt = Math.max(Math.round((steps * kill) / (KILLS + 1)), done + 1);
      process.onAcknowledged = (acknowledged) => {
        done = acknowledged;
        if (done === killAt) process.kill();
      };
      await process.run('runMovies', sample, done, steps);
      await process.kill();
    }
    const last = await reopen();
    await last.run('runMovies', sample, done, steps);
    await last.kill();
    assert.equal((await (await reopen()).run('verifyMovies', sample, steps)).items, scaled(2_000, 3_201));
  });
}

const onS3 = (t, count) =>
  Array.from({ length: count }, () => start(t, 'Node', 's3', JSON.stringify({ url: s3.url, credentials: CREDENTIALS })));

// These come last, because SeaweedFS delays writes after its start.
for (const [store, startProcesses, options] of [
  ['Deno KV', (t, count) => onKv(t, count, './shared.sqlite'), TIMEOUT],
  ['S3', onS3, WITH_S3],
]) {
  test(`${store}: each process sees the writes of the others, and three lose no increment of a counter`, options, async (t) => {
    const processes = await startProcesses(t, 3);
    const [a, b, c] = processes;
    await Promise.all(processes.map((process) => process.run('open', { template: TABLE })));
    for (const id of ['x', 'y', 'z']) await a.doc('put', { Item: { id, v: 1 } });
    await b.doc('delete', { Key: { id: 'z' } });
    await c.doc('put', { Item: { id: 'y', v: 2 }, ConditionExpression: 'attribute_exists(id)' });
    assert.deepEqual((await b.doc('get', { Key: { id: 'y' }, ConsistentRead: true })).Item, { id: 'y', v: 2 });
    const absent = { Item: { id: 'z' }, ConditionExpression: 'attribute_exists(id)' };
    await assert.rejects(a.doc('put', absent), { name: 'ConditionalCheckFailedException' });

    // A checkpoint follows 128 writes.
    const increments = scaled(50, 100);
    const seen = await Promise.all(processes.map((process) => process.run('count', TableName, increments)));
    assert.equal(new Set(seen.flat()).size, 3 * increments);
    await a.kill();
    await b.run('open');
    const items = [
      { id: 'counter', n: 3 * increments },
      { id: 'x', v: 1 },
      { id: 'y', v: 2 },
    ];
    for (const process of [b, c]) assert.deepEqual(await itemsOf(process), items);

    await b.run('delete');
    await assert.rejects(c.doc('put', { Item: { id: 'w' } }), { name: 'InternalServerError', reason: 'taken' });
    await c.run('open', { template: TABLE });
    assert.deepEqual(await itemsOf(c), []);
  });

  test(`${store}: the data key is replaced and deleted`, options, async (t) => {
    const [process] = await startProcesses(t, 1);
    const [first, second] = [1, 2].map((byte) => Array(32).fill(byte));
    const open = (key) => process.run('open', { name: 'rotated', template: TABLE, key });
    await open(first);
    await process.run('changeKey', second);
    await assert.rejects(open(first), /different key/);
    await open(second);
    await process.run('delete', 'rotated');
    await open(first);
  });
}

test('S3: the adapter conforms, and names what is wrong with its configuration', WITH_S3, async () => {
  const { url } = s3;
  const tests = storageTests(() => new S3Storage({ url, fetch: signedFetch }));
  for (const { name, run } of tests)
    if (!name.endsWith('thousands')) await run().catch((error) => assert.fail(`${name}: ${error}`));
  const pages = (target, init) => signedFetch(target.replace('list-type=2', 'list-type=2&max-keys=2'), init);
  const storage = new S3Storage({ url, fetch: pages });
  const keys = ['a', 'b & c', 'd', 'e', 'f'].map((name) => `pages/${name}`);
  await storage.batch(keys.map((key) => ({ key, value: new Uint8Array(1) })));
  assert.deepEqual(await storage.list('pages/'), keys);

  const methods = [];
  const bulk = new S3Storage({ url, fetch: (target, init) => methods.push(init.method) && signedFetch(target, init) });
  await bulk.batch([...keys, ...Array.from({ length: 20 }, (_, at) => `pages/${at}`)].map((key) => ({ key })));
  assert.deepEqual([methods, await storage.list('pages/')], [['POST'], []]);

  const open = (options) => Snowglobe.open({ storage: new S3Storage({ url, ...options }) });
  await assert.rejects(open({}), { name: 'StorageError', reason: 'denied', message: /HTTP 403 AccessDenied/ });
  const unconditional = (target, { headers, ...init }) => signedFetch(target, init);
  await assert.rejects(open({ fetch: unconditional }), { name: 'StorageError', message: /ignores conditional writes/ });
});
