// The Worker of durable-object.test.mjs. It forwards each request to a method of an object over RPC. No database is ever closed.

import './timers.mjs';
import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { runMovies, verifyMovies } from '../movie-workload.mjs';

const TableName = 'Orders';

/** By object id, for the object's next instance. */
const latestOptions = new Map();
/** The methods that need no open database. */
const OPENING = ['open', 'create', 'addOne', 'abort'];

export class Shop extends DurableObject {
  instance = crypto.randomUUID();
  results = [];
  changes = [];

  /** Opens the database unless this instance has done so. Returns the id of the instance. */
  async open(options = latestOptions.get(this.ctx.id.toString())) {
    latestOptions.set(this.ctx.id.toString(), options);
    this.opening ??= Snowglobe.open({ ...options, storage: new DurableObjectStorage(this.ctx.storage) });
    this.db = await this.opening;
    this.doc ??= this.db.documentClient();
    return this.instance;
  }

  abort() {
    this.ctx.abort('evicted by the test');
  }

  /** Returns the response as it is. */
  request(method, input) {
    return this.doc[method]({ TableName, ...input });
  }

  /** Opens the database, and creates a table with so many items. */
  async create(items, options, textBytes) {
    await this.open(options);
    await this.db.createTable({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    });
    await this.fill(0, items, textBytes);
  }

  /** By default, an item has 400 bytes. */
  async fill(from, to, textBytes = 380) {
    for (let first = from; first < to; first += 25) {
      const ids = Array.from({ length: Math.min(25, to - first) }, (_, n) => first + n);
      await this.doc.batchWrite({
        RequestItems: {
          [TableName]: ids.map((id) => ({ PutRequest: { Item: { id, text: incompressibleString(textBytes, id) } } })),
        },
      });
    }
  }

  async count() {
    let count = 0;
    let ExclusiveStartKey;
    do {
      const page = await this.doc.scan({ TableName, Select: 'COUNT', ExclusiveStartKey });
      count += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey !== undefined);
    return count;
  }

  /** Opens the database, and puts one more item. Returns the number of items. */
  async addOne(options) {
    await this.open(options);
    await this.fill(-1, 0);
    return this.count();
  }

  /** The object dies between a write and its response. */
  abortWhileWriting(id) {
    void this.doc.put({ TableName, Item: { id } });
    this.abort();
  }

  async follow() {
    // A pending timer prevents an eviction, which would end both. timers.mjs does not count this one.
    void scheduler.wait(600_000);
    await this.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
    this.doc.live({ TableName, Select: 'COUNT' }, ({ Count }) => this.results.push(Count));
    this.subscription = this.db.streams.subscribe(TableName, ({ Records }) => {
      this.changes.push(...Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)));
    });
  }

  async followed() {
    await this.subscription.drained();
    return { results: this.results, changes: this.changes };
  }

  /** Faults are not stored, so only an engine that is in memory can take one. */
  isInMemory() {
    try {
      this.db.faults.next({ delayMs: 1 }).clear();
      return true;
    } catch {
      return false;
    }
  }

  deleteAll() {
    return this.ctx.storage.deleteAll();
  }

  /** Removes everything while a write is in flight, `turns` microtasks after it began. Returns its outcome. */
  async deleteAllWhileWriting(turns) {
    // Without a handler, the failure is logged.
    this.db.on('storage', () => {});
    const outcome = this.fill(1_000, 1_001).then(
      () => 'stored',
      (error) => error.name,
    );
    for (let turn = 0; turn < turns; turn += 1) await undefined;
    await this.ctx.storage.deleteAll();
    return outcome;
  }

  async fillAndRollBack(from, to) {
    const rollback = new Error('rolled back');
    const work = this.ctx.storage.transaction(async () => {
      await this.fill(from, to);
      throw rollback;
    });
    await work.catch((error) => {
      if (error !== rollback) throw error;
    });
  }

  async listTables() {
    return (await this.db.listTables()).TableNames;
  }

  runMovies(sample, from, to) {
    return runMovies(this.db, sample, from, to);
  }

  verifyMovies(sample, done) {
    return verifyMovies(this.db, sample, done);
  }
}

const isolate = {
  async memoryBytes() {
    const db = await Snowglobe.open({ storage: 'memory' });
    const bytes = db.session.module.memory.buffer.byteLength;
    await db.close();
    return bytes;
  },
  timers: () => globalThis.pendingTimers.size,
  connect: (stub) => Snowglobe.connect(stub),
};

export default {
  async fetch(request, env) {
    const { name, method, args } = await request.json();
    const call = async (name) => {
      const stub = env.SHOP.get(env.SHOP.idFromName(name));
      if (method in isolate) return isolate[method](stub);
      // On a slow machine, the host may evict the object between any two calls.
      if (!OPENING.includes(method)) await stub.open();
      return stub[method](...args);
    };
    try {
      if (!Array.isArray(name)) return Response.json({ result: await call(name) });
      // Several objects are called at once.
      const outcomes = await Promise.allSettled(name.map(call));
      return Response.json({ result: outcomes.map(({ value, reason }) => reason?.message ?? value) });
    } catch (error) {
      return Response.json({ error: { ...error, name: error.name, message: error.message } });
    }
  },
};
