// A spread database with the default settings grows until it splits, beside other requests, and is then restored from its archive.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from './clients.mjs';
import { number } from './edge.mjs';
import { obstacle, withWorkerd } from './edge-workerd.mjs';
import { duration, printTable, printTarget } from './report.mjs';

const MB = 2 ** 20;
const DEFAULT_SPLIT_BYTES = 2 ** 30;
const [SOURCE, COPY] = ['shop', 'shop-2'];
const BATCH = 25;
const [WRITERS, READERS] = [2, 2];
/** Keeps the shard below the request rate at which it splits. */
const PAUSE_MS = 50;
const POLL_MS = 200;
/** As in the manual's example. */
const RESTORE_POLL_MS = 5_000;
const LOG_MS = 60_000;
const WAIT_MS_MAX = 3_000;
/** Cloudflare's limits: the CPU time of an invocation, and the memory of an isolate. */
const [INVOCATION_MS_MAX, MEMORY_BYTES_MAX] = [30_000, 128 * MB];
const WORKER = { entry: 'full-shard-worker.mjs', classes: ['Orders'], buckets: ['ARCHIVE'] };

/** Sends the requests, and records the acknowledged writes. A request that fails ends the run. */
class Clients {
  /** By item number; 0 for a deleted item. */
  revisions = [];
  longestWaitMs = 0;
  #send;
  #revision = 1;
  #random = seededRandom();
  /** The items with a request in flight, so that each read has one correct result. */
  #busy = new Set();

  constructor(send) {
    this.#send = send;
  }

  async #request(command, ...args) {
    const start = performance.now();
    const result = await this.#send(command, SOURCE, ...args);
    this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - start);
    return result;
  }

  async #withItem(use) {
    const n = Math.floor(this.#random() * this.revisions.length);
    if (n < this.revisions.length && !this.#busy.has(n)) {
      this.#busy.add(n);
      await use(n);
      this.#busy.delete(n);
    }
    await sleep(PAUSE_MS);
  }

  async load() {
    const numbers = Array.from({ length: BATCH }, (_, at) => this.revisions.length + at);
    assert.deepEqual(await this.#request('insert', numbers, 1), [], 'unprocessed items');
    this.revisions.push(...numbers.map(() => 1));
  }

  write() {
    return this.#withItem(async (n) => {
      const revision = this.#random() < 0.1 ? 0 : ++this.#revision;
      await this.#request(revision === 0 ? 'delete' : 'put', n, revision);
      this.revisions[n] = revision;
    });
  }

  read() {
    return this.#withItem(async (n) => {
      if (this.#random() < 0.5) await this.#request('query', n);
      else assert.equal(await this.#request('get', n), this.revisions[n], `the revision of item ${n}`);
    });
  }
}

/** Polls until `isReached()`, and logs the progress. */
async function until(send, name, isReached, pollMs = POLL_MS) {
  for (let loggedAt = Date.now(); !(await isReached()); await sleep(pollMs)) {
    if (Date.now() - loggedAt < LOG_MS) continue;
    loggedAt = Date.now();
    // It can wait for the bucket, which must not delay the end of a phase.
    describe(send, name).then(console.log, console.error);
  }
}

async function describe(send, name) {
  const { shards, problems } = await send('status', name);
  const sizes = shards.map(({ storedBytes, split = '' }) => `${number(storedBytes / MB)} MB stored ${split}`.trim());
  return `    ${name}: ${[...sizes, ...problems.map(({ code }) => code)].join(', ')}`;
}

const untilShards = (send, name, isReached) => until(send, name, async () => isReached(await send('shards', name)));
const areIdle = (shards) => shards.every(({ isIdle }) => isIdle);
const sizeOf = async (send, name) => (await send('shards', name)).reduce((sum, { bytes }) => sum + bytes, 0);

/** Compares the table and its index with the acknowledged writes. */
async function check(send, name, revisions) {
  await untilShards(send, name, areIdle);
  for (const isIndex of [false, true]) {
    const place = `the ${isIndex ? 'index' : 'table'} of ${name}`;
    const found = revisions.map(() => 0);
    let page;
    do {
      page = await send('scan', name, isIndex, page?.next);
      for (const [n, revision] of page.items) {
        assert.equal(found[n], 0, `item ${n} is unexpected or repeated in ${place}`);
        found[n] = revision;
      }
    } while (page.next !== undefined);
    const n = revisions.findIndex((revision, at) => revision !== found[at]);
    assert.equal(n, -1, `item ${n} has revision ${found[n]} in ${place}, instead of ${revisions[n]}`);
  }
}

async function measurePhases({ send, cpuSinceStart }, splitBytes) {
  const clients = new Clients(send);
  const phases = [];
  async function phase(name, run) {
    console.log(`  ${name}`);
    const [start, cpu] = [performance.now(), cpuSinceStart()];
    await run();
    const times = { elapsedMs: performance.now() - start, cpuMs: (cpuSinceStart() - cpu) / 1000 };
    const waitMs = clients.longestWaitMs;
    clients.longestWaitMs = 0;
    phases.push({ name, ...times, waitMs, ...(await send('takeLongest')), memoryBytes: await send('memoryBytes') });
  }

  // The start of the object is not part of the load.
  await send('get', SOURCE, 0);
  let [isLoading, isServing] = [true, true];
  const repeat = async (isRunning, request) => {
    while (isRunning()) await request();
  };
  const grow = async () => {
    // Only a split makes a lone shard busy.
    await phase('Load', () => untilShards(send, SOURCE, (shards) => shards.length > 1 || !areIdle(shards)));
    assert.ok((await sizeOf(send, SOURCE)) >= splitBytes, 'the size has caused the split');
    await phase('Split, until the new shard serves', () => untilShards(send, SOURCE, (shards) => shards.length > 1));
    isLoading = false;
    await phase('Deletion of the moved items', () => untilShards(send, SOURCE, areIdle));
    isServing = false;
  };
  await Promise.all([
    grow(),
    repeat(
      () => isLoading,
      () => clients.load(),
    ),
    ...Array.from({ length: WRITERS + READERS }, (_, at) =>
      repeat(
        () => isServing,
        () => (at < WRITERS ? clients.write() : clients.read()),
      ),
    ),
  ]).finally(() => (isLoading = isServing = false));
  clients.longestWaitMs = 0;

  await phase('`flushArchive()`', () => send('flushArchive', SOURCE));
  await phase('Check of the source', () => check(send, SOURCE, clients.revisions));
  await phase('Restore', async () => {
    await send('restore', COPY, SOURCE);
    const isRestored = async () => {
      const { restore, shards } = await send('status', COPY);
      assert.notEqual(restore?.state, 'failed', restore?.error);
      return restore === undefined && shards.every(({ isReachable }) => isReachable);
    };
    await until(send, COPY, isRestored, (RESTORE_POLL_MS * splitBytes) / DEFAULT_SPLIT_BYTES);
  });
  await phase('End of the split of the copy', () => untilShards(send, COPY, areIdle));
  await phase('Check of the copy', () => check(send, COPY, clients.revisions));
  for (const name of [SOURCE, COPY]) console.log(await describe(send, name));
  assert.deepEqual((await send('status', SOURCE)).archive.gaps, []);
  return { phases, items: clients.revisions.filter(Boolean).length, bytes: await sizeOf(send, SOURCE) };
}

export async function measureFullShard({ scale }) {
  if (obstacle() !== undefined) return console.log(`\nA full shard: skipped, because ${obstacle()}`);
  const splitBytes = Math.round(DEFAULT_SPLIT_BYTES * scale);
  const bindings = { SPREAD: scale === 1 ? {} : { splitBytes } };
  const { phases, items, bytes } = await withWorkerd(
    async (start) => measurePhases(await start({ bindings }), splitBytes),
    WORKER,
  );
  const time = (ms) => (ms === 0 ? '' : duration(ms * 1000));
  printTable('A full shard', [
    [
      `${number(items)} items, ${number(bytes / MB)} MB with the index`,
      ...['Elapsed', 'CPU time', 'Longest wait of a request', 'Longest RPC', 'Longest alarm', 'Peak WebAssembly memory'],
    ],
    ...phases.map(({ name, elapsedMs, cpuMs, waitMs, rpc, alarm, memoryBytes }) => [
      name,
      ...[elapsedMs, cpuMs, waitMs, rpc, alarm].map(time),
      `${number(memoryBytes / MB)} MB`,
    ]),
  ]);
  const highest = (...figures) => Math.max(...phases.flatMap((one) => figures.map((figure) => one[figure])));
  const [wait, invocation, memory] = [highest('waitMs'), highest('rpc', 'alarm'), highest('memoryBytes')];
  printTarget(wait <= WAIT_MS_MAX, `a request: ${time(wait)}, target ${time(WAIT_MS_MAX)}`);
  printTarget(invocation <= INVOCATION_MS_MAX, `an invocation: ${time(invocation)}, limit ${time(INVOCATION_MS_MAX)} of CPU`);
  printTarget(memory <= MEMORY_BYTES_MAX, `memory: ${number(memory / MB)} MB, limit ${MEMORY_BYTES_MAX / MB} MB with the heap`);
}
