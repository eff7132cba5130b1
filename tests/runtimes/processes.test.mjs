// Real processes on real storages: several Deno processes on one KV file, and processes that are killed while they load the sample.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { movieSample } from '../support/movie-sample.mjs';
import { packedProject } from '../support/packed.mjs';
import { movieStepCount } from './movie-workload.mjs';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const DENO = [here('node_modules/.bin/deno'), 'run', '--no-prompt', '--node-modules-dir=manual', '--unstable-kv'];
const PERMISSIONS = ['--allow-read=.', '--allow-write=.', '--allow-env', '--allow-sys'];
const RUNTIMES = { Deno: [...DENO, ...PERMISSIONS], Node: [process.execPath] };
const TIMEOUT = { timeout: 600_000 };

const TableName = 'Things';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

let packed;
before(async () => {
  packed = await packedProject();
  for (const name of ['storage-process.mjs', 'movie-workload.mjs']) await cp(here(name), join(packed.project, name));
});
after(() => packed.remove());

/** Starts `storage-process.mjs`. `run` resolves with a command's result, or with undefined if the process is killed first. */
function start(t, runtime, kind, path) {
  const [command, ...args] = RUNTIMES[runtime];
  const env = { ...process.env, DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };
  delete env.NODE_OPTIONS;
  // In a process group of its own, because npm's Deno is started by a wrapper.
  const options = { cwd: packed.project, env, stdio: ['pipe', 'pipe', 'inherit'], detached: true };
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

test('Deno KV: a process whose data is outdated gives an error instead of a wrong response', TIMEOUT, async (t) => {
  const [a, b] = await onKv(t, 2, './outdated.sqlite');
  await a.run('open');
  await a.run('createTable', TABLE);
  for (const [method, input] of [
    ['delete', { Key: { id: 'z' } }],
    ['get', { Key: { id: 'x' }, ConsistentRead: true }],
    ['put', { Item: { id: 'y', v: 9 }, ConditionExpression: 'attribute_exists(id)' }],
    ['put', { Item: { id: 'w' } }],
  ]) {
    await a.run('open');
    await a.doc('put', { Item: { id: 'x', v: 1 } });
    for (const id of ['y', 'z']) await a.doc('delete', { Key: { id } });
    await b.run('open');
    assert.deepEqual(await itemsOf(b), [{ id: 'x', v: 1 }]);
    const items = ['x', 'y', 'z'].map((id) => ({ id, v: 2 }));
    for (const Item of items) await a.doc('put', { Item });

    await assert.rejects(b.doc(method, input), { name: /^(InternalServerError|ServiceUnavailable)$/, reason: 'taken' });
    await assert.rejects(b.doc('get', { Key: { id: 'w' } }), { name: 'ServiceUnavailable', reason: 'taken' });
    await b.run('open');
    assert.deepEqual(await itemsOf(b), items);
    assert.deepEqual(await itemsOf(a), items);
  }
});

test('Deno KV: three processes that reopen after taken lose no increment of a shared counter', TIMEOUT, async (t) => {
  const processes = await onKv(t, 3, './counter.sqlite');
  const [first] = processes;
  await first.run('open');
  await first.run('createTable', TABLE);
  await Promise.all(processes.map((process) => process.run('open')));
  const results = await Promise.all(processes.map((process, at) => process.run('count', TableName, `p${at}`, 40)));
  const seen = results.flatMap(({ seen }) => seen);
  assert.equal(new Set(seen).size, seen.length, 'no value of the counter is acknowledged twice');
  assert.ok(results.filter(({ reopenings }) => reopenings > 0).length >= 2);
  await first.run('open');
  assert.deepEqual(await itemsOf(first), [{ id: 'counter', n: 120, p0: 40, p1: 40, p2: 40 }]);
});

test('Deno KV: processes that create an encrypted database at the same time can all read it', TIMEOUT, async (t) => {
  const key = Array(32).fill(7);
  const processes = await onKv(t, 3, './encrypted.sqlite');
  await Promise.all(processes.map((process) => process.run('open', key)));
  await processes[0].run('createTable', TABLE);
  await processes[0].doc('put', { Item: { id: 'x' } });
  for (const process of processes) {
    await process.run('open', key);
    assert.deepEqual(await itemsOf(process), [{ id: 'x' }]);
  }
});

for (const [runtime, kind] of [
  ['Deno', 'kv'],
  ['Deno', 'folder'],
  ['Node', 'folder'],
]) {
  test(`${runtime}, ${kind}: the sample has every acknowledged write after ten kills`, TIMEOUT, async (t) => {
    const sample = movieSample;
    const steps = movieStepCount(sample);
    const reopen = async () => {
      const process = start(t, runtime, kind, `./movies-${runtime}-${kind}`);
      await process.run('open');
      return process;
    };
    let done = 0;
    for (let kill = 1; kill <= 10; kill += 1) {
      const process = await reopen();
      // The step that was in flight may have been stored.
      if (kill > 1) await process.run('verifyMovies', sample, done).catch(() => process.run('verifyMovies', sample, done + 1));
      const killAt = Math.max(Math.round((steps * kill) / 11), done + 1);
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
    assert.equal((await (await reopen()).run('verifyMovies', sample, steps)).items, 3_201);
  });
}
