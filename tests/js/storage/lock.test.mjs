// Many processes open one folder and are killed at any step. The disk and the processes are simulated, so each seed is one order of steps.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { DirectoryStorage } from 'snowglobe';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';

const { FolderLock } = await load('storage/folder-lock.js');
const PLACE = '/data/LOCK';

class Killed extends Error {}
const failure = (code) => Object.assign(new Error(code), { code });

/** Files in memory. `step` is awaited before each operation. Not every disk can give a file a second name. */
function disk(files, step, hasLinks) {
  const after =
    (work) =>
    async (...given) => {
      await step();
      return work(...given);
    };
  const add = (path, text) => {
    if (files.has(path)) throw failure('EEXIST');
    files.set(path, text);
  };
  const read = (path) => {
    if (!files.has(path)) throw failure('ENOENT');
    return files.get(path);
  };
  return {
    readFile: after(read),
    writeFile: after((path, text, { flag } = {}) => (flag === 'wx' ? add(path, text) : void files.set(path, text))),
    link: after((from, to) => {
      if (!hasLinks) throw failure('EPERM');
      add(to, read(from));
    }),
    rm: after((path) => void files.delete(path)),
    utimes: async () => {},
  };
}

/** Lets processes open, close and die in an order that the seed draws; returns how many had the folder. */
async function race(seed) {
  const { next } = generator(seed);
  const hasLinks = seed % 4 > 0;
  const files = new Map([[PLACE, JSON.stringify({ pid: 1, host: hostname(), started: 0 })]]);
  const alive = new Set();
  const ready = [];
  let owner;
  let owners = 0;
  const kill = mock.method(process, 'kill', (pid) => {
    if (!alive.has(pid)) throw failure('ESRCH');
  });
  const { pid: own } = process;

  /** One process: it takes the lock, holds it for a step, and releases it. */
  async function live(pid) {
    const step = () => new Promise((resume, die) => ready.push({ pid, resume, die }));
    const simulated = disk(files, step, hasLinks);
    alive.add(pid);
    Object.defineProperty(process, 'pid', { value: pid, configurable: true, writable: true });
    const taking = FolderLock.take(simulated, PLACE, '/data');
    Object.defineProperty(process, 'pid', { value: own, configurable: true, writable: true });
    try {
      const lock = await taking;
      assert.ok(owner === undefined || !alive.has(owner), `seed ${seed}: ${owner} and ${pid} have the folder`);
      owner = pid;
      owners += 1;
      await step();
      owner = undefined;
      await lock.release();
    } catch (error) {
      if (!(error instanceof Killed)) assert.equal(error.reason, 'busy', `seed ${seed}: ${error.stack}`);
    }
    alive.delete(pid);
  }

  try {
    const lives = [2, 3, 4, 5].map(live);
    const all = Promise.all(lives).then(() => 'over');
    for (;;) {
      const state = await Promise.race([all, new Promise((resolve) => setImmediate(resolve))]);
      if (state === 'over') break;
      if (ready.length === 0) continue;
      const [{ pid, resume, die }] = ready.splice(Math.floor(next() * ready.length), 1);
      if (!alive.has(pid)) die(new Killed());
      else if (next() > 0.04) resume();
      else {
        alive.delete(pid);
        die(new Killed());
      }
    }
    // Whatever they have left, the next one has the folder.
    const last = await FolderLock.take(
      disk(files, async () => {}, hasLinks),
      PLACE,
      '/data',
    );
    await last.release();
    assert.ok(!files.has(PLACE));
    return owners;
  } finally {
    kill.mock.restore();
  }
}

test('a folder has one owner at a time, also after crashes, and is never locked for good', async () => {
  // What a process learns of its system is read once, from the real disk: not in the order of any seed.
  await race(0);
  let owners = 0;
  for (let seed = 1; seed <= 500; seed += 1) owners += await race(seed);
  assert.ok(owners > 500, `${owners} owners`);
});

/** A lock as a process in another container has it. */
async function elsewhere(t) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-lock-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const lock = join(directory, 'LOCK');
  const storage = await DirectoryStorage.open(directory);
  const held = JSON.parse(await readFile(lock, 'utf8'));
  await storage.close();
  await writeFile(lock, JSON.stringify({ ...held, host: 'elsewhere', system: 'another start, another container' }));
  return { directory, lock };
}

test('a lock of another container is dead once nobody touches it', async (t) => {
  const { directory, lock } = await elsewhere(t);
  const storage = await DirectoryStorage.open(directory);
  assert.equal(JSON.parse(await readFile(lock, 'utf8')).pid, process.pid);
  await storage.close();
});

test('a lock of another container holds while it is touched', async (t) => {
  const { directory, lock } = await elsewhere(t);
  const touching = setInterval(() => {
    const now = new Date();
    return utimes(lock, now, now);
  }, 100);
  t.after(() => clearInterval(touching));
  const message = `the database directory ${directory} is in use by process ${process.pid} on elsewhere`;
  await assert.rejects(DirectoryStorage.open(directory), { reason: 'busy', message });
});

test('a worker thread holds the lock while it runs, and not after it is terminated', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-lock-'));
  t.after(() => rm(directory, { recursive: true }));
  const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    import(workerData.entry).then(async ({ DirectoryStorage }) => {
      const storage = await DirectoryStorage.open(workerData.directory);
      await storage.put('key', Uint8Array.of(7));
      parentPort.on('message', () => {}).postMessage('open');
    });`;
  const worker = new Worker(program, { eval: true, workerData: { entry: import.meta.resolve('snowglobe'), directory } });
  t.after(() => worker.terminate());
  await once(worker, 'message');
  await assert.rejects(DirectoryStorage.open(directory), { reason: 'busy' });
  await worker.terminate();
  const storage = await DirectoryStorage.open(directory);
  assert.deepEqual([...(await storage.get('key'))], [7]);
  await storage.close();
});
