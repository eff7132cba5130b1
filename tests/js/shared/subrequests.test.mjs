// On the free plan, a Worker request has 1,000 subrequests to R2. Its maintenance must fit into them, and still keep up.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { Isolate } from './hosts/compute.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { r2Binding } from './hosts/services.mjs';

await Isolate.install();
const snowglobe = await load('entries/node.js');
const { defineTable } = await import('snowglobe/schema');
await preload(snowglobe);

const TableName = 'Things';
const template = defineTable(TableName, { key: ['id'], indexes: { ByA: ['a'], ByB: ['b'] } });
const TREES = 3;
const ITEM_BYTES = 100_000;
const SUBREQUESTS = 1_000;
const RUNS_MAX = 16 * TREES;
const DAY_MS = 24 * 3_600_000;

const range = (length) => Array.from({ length }, (_, at) => at);
const itemOf = (id) => ({ id: `${id}`, a: `a${id % 7}`, b: `b${id % 11}`, text: incompressibleString(ITEM_BYTES) });
// Concurrent calls would poll, which is slow to simulate.
const batchWrite = (db, requests) => db.documentClient().batchWrite({ RequestItems: { [TableName]: requests } });
const put = (ids) => (db) =>
  batchWrite(
    db,
    ids.map((id) => ({ PutRequest: { Item: itemOf(id) } })),
  );
const get = (db) => db.documentClient().get({ TableName, Key: { id: '0' }, ConsistentRead: true });

/** One isolate at a time on a bucket. */
class Worker {
  store = new ObjectStore(generator(1));
  peakCalls = 0;
  #calls = 0;
  #instance;

  constructor() {
    this.store.faultOf = () => void this.#calls++;
  }

  get segmentBytes() {
    return [...this.store.values].reduce((sum, [key, { length }]) => sum + (key.includes('/segment/') ? length : 0), 0);
  }

  has(text) {
    return [...this.store.values.values()].some((value) => Buffer.from(value.buffer).includes(text));
  }

  #invoke(handler, isFreePlan) {
    this.#instance ??= { isolate: new Isolate({ isFreePlan }), connection: this.store.connect() };
    const instance = this.#instance;
    return instance.isolate.invoke(async () => {
      instance.db ??= await snowglobe.Snowglobe.open({
        storage: new snowglobe.R2Storage(r2Binding(instance.connection)),
        template,
      });
      return handler(instance.db);
    });
  }

  /** Maintenance that exceeds the limit fails no request, so the calls are counted. */
  async request(handler) {
    this.#calls = 0;
    const result = await this.#invoke(handler, true);
    this.peakCalls = Math.max(this.peakCalls, this.#calls);
    assert.ok(this.#calls < SUBREQUESTS, 'a request has used up its subrequests');
    return result;
  }

  async fill(count) {
    for (let first = 0; first < count; first += 25) await this.#invoke(put(range(25).map((at) => first + at)), false);
    await this.#invoke((db) => db.compact(), false);
    await this.evict();
  }

  async evict() {
    if (this.#instance === undefined) return;
    const { isolate, connection, db } = this.#instance;
    this.#instance = undefined;
    connection.isDead = true;
    db?.on('storage', () => {});
    await isolate.invoke(() => db?.close().catch(() => {}));
  }
}

function testWorker(name, run) {
  test(name, async (t) => {
    const worker = new Worker();
    await host.until(run(worker, t).finally(() => worker.evict()));
    t.diagnostic(`at most ${worker.peakCalls} subrequests`);
  });
}

for (const [batch, requests, isCold] of [[1, 60, false], [9, 20, true], ...scaled([], [[25, 8, false]])]) {
  testWorker(
    `merges keep up with writes of ${(batch * ITEM_BYTES) / 1_000} KB to ${isCold ? 'cold isolates' : 'one isolate'}`,
    async (worker, t) => {
      const [count, random] = [scaled(50, 300), generator(batch)];
      const peak = { runs: 0, copies: 0 };
      await worker.fill(count);
      for (const _ of range(scaled(requests, 6 * requests))) {
        const first = random.below(count);
        const write = put(range(batch).map((at) => (first + 7 * at) % count));
        const { runs } = await worker.request((db) => write(db).then(() => db.storageStats()));
        peak.runs = Math.max(peak.runs, runs);
        peak.copies = Math.max(peak.copies, worker.segmentBytes / (TREES * count * ITEM_BYTES));
        if (isCold) await worker.evict();
      }
      t.diagnostic(JSON.stringify(peak));
      assert.ok(peak.runs <= RUNS_MAX && peak.copies < 5, JSON.stringify(peak));
    },
  );
}

for (const [name, handler, isCold] of [
  ['gets', get, false],
  ['large writes', put(range(7).map((at) => 10 * at + 1)), false],
  ['requests that close the database', (db) => put([1])(db).then(() => db.close()), true],
]) {
  testWorker(`${name} complete a large cleanup`, async (worker, t) => {
    const count = scaled(75, 500);
    await worker.fill(count);
    const { Item } = await worker.request(get);
    const secret = Item.text.slice(100, 130);
    const deletions = range(count / 25).map((at) => ({ DeleteRequest: { Key: { id: `${25 * at}` } } }));
    await worker.request((db) => batchWrite(db, deletions));
    assert.ok(worker.has(secret));
    host.moveClock(DAY_MS);
    let requests = 0;
    for (; worker.has(secret); requests += 1) {
      assert.ok(requests < count / 3, 'the deleted item is still stored');
      await host.sleep(20_000);
      await worker.request(handler);
      if (isCold) await worker.evict();
    }
    t.diagnostic(`${requests} requests`);
  });
}
