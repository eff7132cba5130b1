// Durable Objects whose application uses its storage beside the database: transactions, critical sections, SQL, `deleteAll()` and alarms.

import { DurableObject } from 'cloudflare:workers';
import { attribute, key } from '../../support/definitions.mjs';
import { inTwoIsolates } from '../connect/isolates.mjs';
import { terminateAt } from './crossings.mjs';
import { StoreCaller } from './store-caller.mjs';
import { watchWake } from './wakes.mjs';

export const TableName = 'Orders';
export const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N'), attribute('version', 'N')],
  KeySchema: [key('id')],
  GlobalSecondaryIndexes: [
    { IndexName: 'ByVersion', KeySchema: [key('version')], Projection: { ProjectionType: 'KEYS_ONLY' } },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};

/** The objects run in the isolate of the test, which changes this. */
export const world = { aheadMs: 0, alarms: new Map(), errors: [], kept: [] };

const logError = console.error;
console.error = (...values) => {
  world.errors.push(values.join(' '));
  logError(...values);
};

const settings = new Map();
export const configure = (namespace, name, value) => settings.set(String(namespace.idFromName(name)), value);

/** Local workerd may keep the SQLite file of an aborted object locked for a moment. This starts its successor afterwards. */
export async function restart(namespace, name) {
  for (;;) {
    try {
      return await namespace.getByName(name).run({ operations: [] });
    } catch (error) {
      // A store's planned reset may still be pending if its caller was terminated.
      if (!/SQLITE_BUSY|internal error|(terminated|reset) by the test/.test(error)) throw error;
      await scheduler.wait(10);
    }
  }
}

const realNow = Date.now;
Date.now = () => realNow() + world.aheadMs;

const NOISE = Uint8Array.from({ length: 2 ** 20 }, (_, at) => Math.sin(at) * 2 ** 32);
const dataOf = (number, bytes) => NOISE.subarray((number * 7919) % (NOISE.length - bytes)).slice(0, bytes);

async function scan(doc, input) {
  const { Items, LastEvaluatedKey } = await doc.scan({ TableName, ...input });
  const pairs = Items.map(({ id, version }) => [id, version]);
  return LastEvaluatedKey ? [...pairs, ...(await scan(doc, { ...input, ExclusiveStartKey: LastEvaluatedKey }))] : pairs;
}

/** The requests of any client. A write is `[id, version, bytes]`, and deletes the item if the version is 0. A read returns `[id, version]` pairs. */
export const REQUESTS = {
  async write(doc, writes) {
    const requests = writes.map(([id, version, bytes]) =>
      version === 0
        ? { DeleteRequest: { Key: { id } } }
        : { PutRequest: { Item: { id, version, data: dataOf(id + version, bytes) } } },
    );
    if (requests.length === 1 && requests[0].PutRequest) return void (await doc.put({ TableName, ...requests[0].PutRequest }));
    const { UnprocessedItems } = await doc.batchWrite({ RequestItems: { [TableName]: requests } });
    if (UnprocessedItems?.[TableName]) throw new Error('unprocessed items');
  },
  get: (doc, ids) =>
    Promise.all(
      ids.map(async (id) => [id, (await doc.get({ TableName, Key: { id }, ConsistentRead: true })).Item?.version ?? 0]),
    ),
  scan: (doc) => scan(doc, { ConsistentRead: true }),
  scanIndex: (doc) => scan(doc, { IndexName: 'ByVersion' }),
};

/** Holds the large writes to a bucket. A timer in the calling object would block its critical sections. */
export class Gate extends DurableObject {
  #opened;
  #called;

  close() {
    [this.#opened, this.#called] = [Promise.withResolvers(), Promise.withResolvers()];
  }

  open() {
    this.#opened.resolve();
  }

  whenCalled() {
    return this.#called.promise;
  }

  pass() {
    this.#called?.resolve();
    return this.#opened?.promise;
  }
}

function gated({ ARCHIVE: bucket, GATE }) {
  const methods = ['get', 'head', 'list', 'delete'].map((name) => [name, bucket[name].bind(bucket)]);
  const put = async (key, value, options) => {
    if (value.byteLength > 100_000) await GATE.getByName('gate').pass();
    return bucket.put(key, value, options);
  };
  return { ...Object.fromEntries(methods), put };
}

function optionsOf({ R2Storage }, ctx, env) {
  const {
    isEncrypted,
    hasArchive,
    isGated,
    intervalMs = 1_000,
    cacheBytes,
    memoryLimitBytes,
    durability,
  } = settings.get(String(ctx.id));
  return {
    cacheBytes,
    memoryLimitBytes,
    durability,
    ...(isEncrypted && { encryptionKey: new Uint8Array(32).fill(7) }),
    ...(hasArchive && { archive: { storage: new R2Storage(isGated ? gated(env) : env.ARCHIVE), intervalMs } }),
  };
}

async function microtasks(count) {
  for (let left = count; left > 0; left -= 1) await undefined;
}

class Application {
  /** Called after each write of the database. */
  #writeListeners = new Set();

  /** Call it before the database sees `ctx`. */
  constructor(api, ctx, env, hasSqlite) {
    const { storage } = ctx;
    Object.assign(this, { api, ctx, storage, hasSqlite });
    // It fails while the file is locked: see `restart`.
    if (hasSqlite) storage.kv.put('started', Math.random());
    else ctx.blockConcurrencyWhile(() => storage.put('started', Math.random()));
    const { loadCrossings, isKept, store, beforeWake, onWake } = settings.get(String(ctx.id));
    beforeWake?.(storage);
    const onPut = hasSqlite && onWake ? watchWake(storage, onWake) : undefined;
    this.caller = new StoreCaller(env, store, ctx);
    // The host may evict an idle object at any time.
    if (isKept) world.kept.push(this);
    if (loadCrossings?.length > 0) terminateAt(loadCrossings.pop(), () => ctx.abort('terminated by the test'));
    const observe = (api, name, isWrite = () => true) => {
      const method = api[name].bind(api);
      api[name] = (...args) => {
        const result = method(...args);
        if (name === 'put') onPut?.(args[0]);
        if (isWrite(...args)) for (const listener of this.#writeListeners) listener();
        return result;
      };
    };
    observe(storage, 'put');
    if (hasSqlite) {
      for (const name of ['kv', 'sql']) Object.defineProperty(storage, name, { value: storage[name], configurable: true });
      for (const name of ['put', 'delete']) observe(storage.kv, name);
      observe(storage.sql, 'exec', (query) => /^(INSERT|DELETE).*snowglobe/.test(query));
    }
    // The host's clock is not ahead.
    const [setAlarm, getAlarm] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
    storage.setAlarm = (time) => setAlarm(time - world.aheadMs);
    storage.getAlarm = () => getAlarm().then((time) => time && time + world.aheadMs);
  }

  #sql(query, ...bindings) {
    this.storage.sql.exec('CREATE TABLE IF NOT EXISTS notes (id INTEGER)');
    return this.storage.sql.exec(query, ...bindings).toArray();
  }

  async #perform(name, argument) {
    const { object, storage } = this;
    switch (name) {
      case 'note':
        return void (this.hasSqlite
          ? this.#sql('INSERT INTO notes VALUES (?)', argument)
          : await storage.put(`note/${argument}`, 1));
      case 'notes':
        if (this.hasSqlite) return this.#sql('SELECT id FROM notes').map(({ id }) => id);
        return [...(await storage.list({ prefix: 'note/' })).keys()].map((key) => Number(key.slice('note/'.length)));
      case 'errors':
        return world.errors.splice(0);
      case 'store':
        return this.caller.perform(argument);
      case 'sleep':
        return scheduler.wait(argument);
      case 'compact':
      case 'verify':
      case 'flush':
      case 'flushArchive':
      case 'version':
      case 'status':
        return object.db[name]();
      case 'createBackup':
        return void (await object.db.createBackup({ TableName, BackupName: 'backup' }));
      case 'deleteTable':
        return void (await object.db.deleteTable({ TableName }));
      case 'migrate':
        return new this.api.DurableObjectStorage(storage).migrateLayout();
      case 'deleteAll':
        await storage.deleteAll();
        return object.recreate?.();
      case 'scans':
        return (await Promise.all(Array.from({ length: argument }, () => REQUESTS.scan(object.doc))))[0];
      default:
        return REQUESTS[name](object.doc, argument);
    }
  }

  /** Returns `{ value }` or `{ error }` for each operation that has begun. Those that ended after an interruption have `isLate`. */
  async #performAll(operations, isInterrupted = () => false) {
    const results = [];
    for (const [name, argument] of operations) {
      if (isInterrupted()) break;
      const result = await this.#perform(name, argument).then(
        (value) => ({ value }),
        (error) => ({ error: `${error.name}: ${error.message}` }),
      );
      results.push({ ...result, isLate: isInterrupted() });
    }
    return results;
  }

  /** Resolves so many microtasks after so many writes of the database: at any step of a commit or a checkpoint. */
  #after([writes, delay]) {
    let left = writes;
    return new Promise((resolve) => {
      this.#writeListeners.add(() => --left === 0 && resolve(microtasks(delay)));
    });
  }

  /** Repeats the writes of each later version. An interruption may also come after it has returned, while the version is being stored. */
  async upgrade(db, fromVersion, upgrades) {
    const { interruption } = upgrades;
    upgrades.interruption = undefined;
    let isRunning = true;
    const abort = () => {
      if (isRunning) upgrades.report(interruption.crossing ? 'a terminated upgrade' : 'a reset upgrade');
      this.ctx.abort('terminated by the test');
    };
    if (interruption?.crossing) terminateAt(interruption.crossing, abort);
    if (interruption?.at) void this.#after(interruption.at).then(abort);
    for (const [at, [, writes]] of upgrades.versions.slice(fromVersion).flat().entries()) {
      if (at === upgrades.sleepsAt) await scheduler.wait(1);
      const written = REQUESTS.write(db.documentClient(), writes);
      // It fails with a write in flight.
      await (at === upgrades.failsAt ? Promise.all([written, Promise.reject(new Error('thrown by the test'))]) : written);
    }
    isRunning = false;
    upgrades.hasReturned = true;
  }

  async #transact({ operations, end, at }) {
    let [results, isInterrupted] = [undefined, false];
    const failure = new Error('rolled back by the test');
    const transaction = this.caller.within('transaction', async (handle) => {
      const interruption = at && this.#after(at);
      results = this.#performAll(operations, () => isInterrupted);
      await (at ? Promise.race([results, interruption]) : results);
      isInterrupted = true;
      if (end === 'throw') throw failure;
      if (end === 'rollback') handle.rollback();
    });
    await transaction.catch((error) => {
      if (error !== failure) throw error;
    });
    return results;
  }

  /** The store's `earlierCalls` begin outside the request's critical section. */
  async run(request) {
    void this.caller.perform(request.earlierCalls ?? []);
    const results = await this.#runWithin(request);
    if (request.operations.some(([name]) => name === 'store')) await this.caller.settle();
    return results;
  }

  /** Runs the operations of one request, inside what `within` names. */
  #runWithin(request) {
    const { within, operations, at, crossing } = request;
    if (crossing) terminateAt(crossing, () => this.ctx.abort('terminated by the test'));
    if (within === 'transaction') return this.#transact(request);
    if (within === 'block') return this.caller.within('block', () => this.#performAll(operations));
    if (within !== 'reset') return this.#performAll(operations);
    return Promise.race([this.#after(at), this.#performAll(operations)]).then(() => this.ctx.abort('reset by the test'));
  }
}

const defineShop = (api, hasSqlite) =>
  class Shop extends api.SnowglobeObject {
    static template = TABLE;

    #application;

    constructor(ctx, env) {
      const application = new Application(api, ctx, env, hasSqlite);
      Shop.storageLayout = settings.get(String(ctx.id)).layout;
      super(ctx, env);
      this.#application = Object.assign(application, { object: this });
    }

    options() {
      const { upgrades } = settings.get(String(this.ctx.id));
      const version = upgrades?.versions.length;
      const upgrade = (db, fromVersion) => this.#application.upgrade(db, fromVersion, upgrades);
      return { ...optionsOf(api, this.ctx, this.env), ...(version > 0 && { version, upgrade }) };
    }

    run(request) {
      return this.#application.run(request);
    }

    /** The alarm puts the results of `request` into `world.alarms`. */
    async runOnAlarm(id, request) {
      await this.ctx.storage.put('alarm-request', { id, request });
      await this.setAlarm(Date.now());
    }

    async onAlarm() {
      const { id, request } = await this.ctx.storage.get('alarm-request');
      if (!world.alarms.has(id)) world.alarms.set(id, await this.run(request));
    }

    onStream() {}

    async keys() {
      return [...(await this.ctx.storage.list()).keys()];
    }

    /** Stores the first batch of another database without tables, as 0.3.0 did for the subscription of `onStream()` after a loss. */
    async beginJournal() {
      const storage = new api.DurableObjectStorage(this.ctx.storage);
      await (await api.Snowglobe.open({ name: 'other', storage, version: 1 })).close();
      const [key] = await storage.list('other/journal/');
      await storage.put(key.replace('other', 'snowglobe'), await storage.get(key));
    }

    async deleteKeys(keys) {
      for (const key of keys) await this.ctx.storage.delete(key);
    }
  };

/** It has only the adapter, which does not see transactions begin or end. */
const definePlain = (api) =>
  class Plain extends DurableObject {
    #application;

    constructor(ctx, env) {
      super(ctx, env);
      this.#application = Object.assign(new Application(api, ctx, env, true), { object: this });
      ctx.blockConcurrencyWhile(async () => {
        this.db = await api.Snowglobe.open({ ...optionsOf(api, ctx, env), storage: new api.DurableObjectStorage(ctx.storage) });
        this.doc = this.db.documentClient();
        await this.recreate();
      });
    }

    async recreate() {
      if ((await this.db.listTables()).TableNames.length === 0) await this.db.createTable(TABLE);
    }

    run(request) {
      return this.#application.run(request);
    }
  };

const isolateOf = (ctx) => settings.get(String(ctx.id)).isolate ?? 0;

export const Shop = inTwoIsolates((api) => defineShop(api, true), isolateOf);
export const Legacy = inTwoIsolates((api) => defineShop(api, false), isolateOf);
export const Plain = inTwoIsolates(definePlain, isolateOf);
