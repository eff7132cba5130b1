// The Worker of cloudflare-long-jobs.test.mjs. Its objects count the bytes of segments that they read, write and delete in each invocation.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { SnowglobeObject } from 'snowglobe/cloudflare';
import { attribute, key } from '../../support/definitions.mjs';
import { aroundAlarm } from './host-alarm.mjs';

const MB = 2 ** 20;
const PART_MB = 60 / 1024;
const KINDS = { SELECT: 'read', INSERT: 'written', DELETE: 'deleted' };
const ITEMS_PER_MB = 16;
const template = {
  Tables: ['First', 'Second', 'Third'].map((TableName) => ({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('id', 'N')],
    KeySchema: [key('id')],
  })),
};
const OPTIONS = { cacheBytes: 4 * MB };

const realNow = Date.now;
let aheadMs = 0;
Date.now = () => realNow() + aheadMs;

class Meter {
  /** The megabytes of each invocation. */
  invocations = [];
  resetAfterMb = Number.POSITIVE_INFINITY;
  limitMb;

  begin() {
    this.invocations.push({ read: 0, written: 0, deleted: 0 });
  }

  #add(kind, key, ctx) {
    if (!String(key).includes('/segment/')) return;
    this.invocations.at(-1)[kind] += PART_MB;
    if (kind === 'written') this.resetAfterMb -= PART_MB;
    if (this.resetAfterMb > 0) return;
    this.resetAfterMb = Number.POSITIVE_INFINITY;
    ctx.abort('reset by the test');
  }

  attach(ctx) {
    const { storage } = ctx;
    const { sql } = storage;
    if (this.limitMb) sql.setMaxPageCountForTest((this.limitMb * MB) / 4_096);
    const exec = sql.exec.bind(sql);
    Object.defineProperty(storage, 'sql', { value: sql, configurable: true });
    sql.exec = (query, ...bindings) => {
      const cursor = exec(query, ...bindings);
      const kind = KINDS[query.slice(0, 6)];
      if (kind === 'read' || cursor.rowsWritten > 0) this.#add(kind, bindings[1], ctx);
      return cursor;
    };
    // The host's clock is not ahead.
    const [setAlarm, getAlarm] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
    storage.setAlarm = (time) => setAlarm(time - aheadMs);
    storage.getAlarm = () => getAlarm().then((time) => time && time + aheadMs);
    this.begin();
  }
}

/** By object id. They outlast resets. */
const meters = new Map();
const meterOf = (id) => meters.get(`${id}`) ?? meters.set(`${id}`, new Meter()).get(`${id}`);

const withJobs = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      meterOf(ctx.id).attach(ctx);
      super(ctx, env);
    }

    invoke(method, args) {
      meterOf(this.ctx.id).begin();
      return method in this ? this[method](...args) : this.db[method](...args);
    }

    async fill(TableName, mb) {
      const data = crypto.getRandomValues(new Uint8Array(MB / ITEMS_PER_MB));
      // Large batches need fewer merges.
      for (let first = 0; first < mb * ITEMS_PER_MB; first += 32) {
        await Promise.all(Array.from({ length: 32 }, (_, at) => this.doc.put({ TableName, Item: { id: first + at, data } })));
        await this.ctx.storage.sync();
      }
    }

    async remove(TableName, mb) {
      await Promise.all(Array.from({ length: mb * ITEMS_PER_MB }, (_, id) => this.doc.delete({ TableName, Key: { id } })));
    }

    async put(id, bytes = 8) {
      await this.doc.put({ TableName: 'First', Item: { id, data: crypto.getRandomValues(new Uint8Array(bytes)) } });
    }

    async has(id) {
      return (await this.doc.get({ TableName: 'First', Key: { id } })).Item !== undefined;
    }

    /** Runs these methods in a transaction, after a timer. */
    rollBack(...calls) {
      return this.ctx.storage.transaction(async (transaction) => {
        await scheduler.wait(1);
        for (const [method, ...args] of calls) await this.invoke(method, args);
        transaction.rollback();
      });
    }

    async putAndRollBack(id) {
      await this.put(id);
      await this.rollBack(['put', id]);
    }

    /** Repeats a call in each turn of the event loop while a job runs, and returns how often. The job's caller then writes an item. */
    async during(job, [method, ...args], timesMax = Number.POSITIVE_INFINITY) {
      let [isRunning, times] = [true, 0];
      const ended = this.db[job]()
        .then(() => this.put(-100))
        .finally(() => (isRunning = false));
      ended.catch(() => {});
      for (await scheduler.wait(1); isRunning && times < timesMax; await scheduler.wait(1)) {
        await this.invoke(method, args);
        times += 1;
      }
      await ended;
      return times;
    }

    /** The call runs in the first pause, and no request follows that would notice a removal. */
    async verifyBeside([method, ...args]) {
      const [problems] = await Promise.all([this.db.verify(), scheduler.wait(0).then(() => this.invoke(method, args))]);
      return problems;
    }

    deleteAll() {
      return this.ctx.storage.deleteAll();
    }

    segmentMb() {
      const query = "SELECT total(length(value)) AS bytes FROM snowglobe_values WHERE key LIKE '%/segment/%'";
      return this.ctx.storage.sql.exec(query).one().bytes / MB;
    }

    async keyCount() {
      return (await this.ctx.storage.list()).size;
    }
  };

export class Shop extends withJobs(SnowglobeObject) {
  static template = template;
  #onAlarmEnd;

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, (run) => {
      meterOf(ctx.id).begin();
      return run();
    });
  }

  options() {
    return OPTIONS;
  }

  verifyOnAlarm() {
    return new Promise((resolve) => {
      this.#onAlarmEnd = resolve;
      this.setAlarm(Date.now());
    });
  }

  async onAlarm() {
    this.#onAlarmEnd(await this.db.verify());
  }
}

export class Plain extends withJobs(DurableObject) {
  constructor(ctx, env) {
    super(ctx, env);
    ctx.blockConcurrencyWhile(async () => {
      const storage = new DurableObjectStorage(ctx.storage);
      this.db = await Snowglobe.open({ ...OPTIONS, storage, template });
      // The meter sees only the table layout.
      await storage.migrateLayout();
      this.doc = this.db.documentClient();
    });
  }
}

export default {
  async fetch(request, env) {
    const [binding, name, method, ...args] = await request.json();
    const id = env[binding].idFromName(name);
    const meter = meterOf(id);
    const commands = {
      advance: (ms) => (aheadMs += ms),
      limitTo: (mb) => (meter.limitMb = mb),
      resetAfter: (mb) => (meter.resetAfterMb = mb),
      takeInvocations() {
        meter.begin();
        return meter.invocations.splice(0, meter.invocations.length - 1);
      },
    };
    try {
      return Response.json((await (commands[method]?.(...args) ?? env[binding].get(id).invoke(method, args))) ?? null);
    } catch (error) {
      return new Response(`${error.name}: ${error.message}`, { status: 500 });
    }
  },
};
