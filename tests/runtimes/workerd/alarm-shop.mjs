// The Worker of cloudflare-alarms.test.mjs. An object's settings and log belong to the isolate, so they outlast its resets.

import { DurableObject } from 'cloudflare:workers';
import { R2Storage } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { defineTable } from 'snowglobe/schema';
import { aroundAlarm, getHostAlarm, setHostAlarm } from './host-alarm.mjs';

const TableName = 'Orders';
const DAY_MS = 24 * 3_600_000;
const KEY = 'snowglobe/alarm';

const tenants = new Map();
const tenantOf = (id) => tenants.get(`${id}`) ?? tenants.set(`${id}`, { log: [], runs: 0 }).get(`${id}`);
const fail = () => {
  throw new Error('rolled back');
};
const outcomeOf = (work) => Promise.try(work).catch(({ name }) => name);

/** A class that follows Cloudflare's manual. */
const withAlarm = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      super(ctx, env);
      const { startMs, startsEarly } = this.tenant;
      const setIfMissing = async () => (await ctx.storage.getAlarm()) ?? ctx.storage.setAlarm(Date.now() + startMs);
      if (startMs !== undefined) void (startsEarly ? setIfMissing() : ctx.blockConcurrencyWhile(setIfMissing));
    }

    get tenant() {
      return tenantOf(this.ctx.id);
    }

    async alarm(info) {
      const [{ storage }, { tenant }] = [this.ctx, this];
      const entry = { retryCount: info?.retryCount, isRetry: info?.isRetry, pending: await storage.getAlarm() };
      const action = tenant.actions?.shift();
      if (action === 'repeat') await storage.setAlarm(info.scheduledTime);
      if (action === 'repeatInTransaction') await storage.transaction((inner) => inner.setAlarm(info.scheduledTime));
      if (action === 'rollBack')
        await outcomeOf(() => storage.transaction((inner) => inner.setAlarm(Date.now() + DAY_MS).then(fail)));
      if (action === 'deleteAll') await storage.deleteAll();
      tenant.log.push({ ...entry, isSet: (await storage.getAlarm()) !== null });
      if (action === 'throw') throw new Error('the handler has failed');
    }

    /** The times that `getAlarm()` returns after each change, in days. */
    async changes() {
      const [{ storage }, start] = [this.ctx, Date.now()];
      const day = (number) => start + number * DAY_MS;
      const get = async (api = storage) =>
        (await api.getAlarm().then((time) => time && Math.round((time - start) / DAY_MS))) ?? null;
      const changes = [
        () => storage.setAlarm(day(2)),
        () => storage.setAlarm(new Date(day(3))),
        () => storage.setAlarm(0),
        () => void [storage.deleteAlarm(), storage.setAlarm(day(4))],
        () => storage.transaction((inner) => inner.setAlarm(day(5)).then(() => get(inner))),
        () => storage.transaction((inner) => inner.setAlarm(day(1)).then(fail)),
        () => storage.transaction((inner) => inner.deleteAlarm().then(() => inner.rollback())),
        () => storage.transaction(() => storage.setAlarm(day(6)).then(fail)),
        () => storage.transaction((inner) => inner.deleteAlarm().then(() => get(inner))),
        () => storage.setAlarm(day(7)),
        () => storage.deleteAlarm(),
      ];
      const results = [];
      for (const change of changes) {
        const outcome = await outcomeOf(change);
        await storage.sync();
        results.push([outcome ?? null, await get(), (await getHostAlarm(storage)) !== null]);
      }
      return results;
    }

    setIn(ms, how) {
      const { storage } = this.ctx;
      const time = Date.now() + ms;
      return how === 'transaction' ? storage.transaction((inner) => inner.setAlarm(time)) : storage.setAlarm(time);
    }

    async rollBackDeletion(how) {
      const { storage } = this.ctx;
      await storage.setAlarm(Date.now() + 50);
      if (how === 'sync') await outcomeOf(() => storage.transactionSync(() => fail(storage.deleteAlarm())));
      else await outcomeOf(() => storage.transaction((inner) => inner.deleteAlarm().then(fail)));
    }

    runNow() {
      return this.alarm();
    }

    async state() {
      const { storage } = this.ctx;
      return { own: await storage.getAlarm(), host: await getHostAlarm(storage), keys: (await storage.list()).size };
    }

    async reset() {
      await this.ctx.storage.sync();
      this.ctx.abort('reset by the test');
    }
  };

class Database extends SnowglobeObject {
  static template = defineTable(TableName, { key: ['id'], ttl: 'expires' });

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, async (run) => {
      await run();
      tenantOf(ctx.id).runs += 1;
    });
  }

  options() {
    return tenantOf(this.ctx.id).hasArchive ? { archive: { storage: new R2Storage(this.env.BUCKET), intervalMs: 1_000 } } : {};
  }

  async put(Item) {
    await this.doc.put({ TableName, Item });
  }

  /** Has the host run its alarm now. */
  hurry() {
    return setHostAlarm(this.ctx.storage, Date.now());
  }

  async record(value) {
    if (value !== undefined) await this.ctx.storage.put(KEY, value);
    return this.ctx.storage.get(KEY);
  }
}

export const [Native, NativeLegacy] = [0, 1].map(() => withAlarm(DurableObject));
export const [Shop, Legacy] = [0, 1].map(() => withAlarm(Database));

/** Behind the wrapper of `Database`, `runNow()` would count as a run of the host's alarm. */
export class Unwrapped extends withAlarm(SnowglobeObject) {}

/** The class gains its `alarm()` in a deployment. */
export class Growing extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    const Class = withAlarm(Database);
    if (!tenantOf(ctx.id).hasAlarm) delete Class.prototype.alarm;
    // biome-ignore lint/correctness/noConstructorReturn: a namespace has one class.
    return new Class(ctx, env);
  }
}

export class Inheriting extends Shop {
  alarm(info) {
    this.tenant.log.push('alarm');
    return SnowglobeObject.prototype.alarm.call(this, info);
  }

  onAlarm() {
    this.tenant.log.push('onAlarm');
    if (this.tenant.actions?.shift() === 'throw') throw new Error('the handler has failed');
  }
}

export class Spread extends withAlarm(Database) {
  static spread = { binding: 'SPREAD', splitBytes: 2_000 };

  /** Each outcome is that of a request in a transaction that is rolled back. The client is older than the transaction. */
  async rollBack() {
    const [{ storage }, { doc }] = [this.ctx, this];
    const outcomes = [];
    const put = () => doc.put({ TableName, Item: { id: 'rolled back' } }).catch(String);
    await outcomeOf(() =>
      storage.transaction(async () => fail(outcomes.push(await put(), await doc.scan({ TableName }).catch(String)))),
    );
    await outcomeOf(() => storage.transactionSync(() => fail(outcomes.push(put()))));
    return Promise.all(outcomes);
  }

  /** The requests surround a transaction on the application's own keys. */
  async besideTransaction() {
    const { storage } = this.ctx;
    await Promise.all([
      this.put({ id: 'before' }),
      storage.transaction(() => storage.put('own', 1)),
      this.put({ id: 'beside' }),
    ]);
    await this.ctx.blockConcurrencyWhile(() => this.db.listTables());
    await this.doc.transactWrite({ TransactItems: [{ Put: { TableName, Item: { id: 'after' } } }] });
  }
}

export default {
  async fetch(request, env) {
    const [binding, name, method, ...args] = await request.json();
    const tenant = tenantOf(env[binding].idFromName(name));
    const stub = env[binding].getByName(name);
    const own = {
      tenant: (changes) => Object.assign(tenant, changes),
      reset: () => stub.reset().catch(() => {}),
      db: (operation, input) => connect(env[binding], name)[operation](input),
    };
    return Response.json((await (method in own ? own[method](...args) : stub[method](...args))) ?? null);
  },
};
