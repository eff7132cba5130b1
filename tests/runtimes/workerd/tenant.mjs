// The Worker of cloudflare.test.mjs. Each object has its own configuration and log, which belong to the isolate. So a test can "deploy" to
// one object by resetting it, and can observe an object without waking it.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { incompressibleString } from '../../support/incompressible.mjs';
import { aroundAlarm, getHostAlarm } from './host-alarm.mjs';

const TableName = 'Orders';

const messages = [];
console.error = console.warn = (...parts) => messages.push(parts.join(' '));

/** By object id. */
const tenants = new Map();
function tenantOf(id, env) {
  if (!tenants.has(`${id}`)) tenants.set(`${id}`, { config: env.CONFIG ?? {}, log: [] });
  return tenants.get(`${id}`);
}

const changeOf = ({ eventName, eventSourceARN, dynamodb }) => ({
  table: eventSourceARN.split('/')[1],
  eventName,
  id: Number(dynamodb.Keys.id.N),
  version: Number(dynamodb.NewImage?.version?.N),
});

/** A handler waits for the test by polling, because a promise cannot be resolved from another request. */
async function whileHeld(tenant) {
  while (tenant.config.isHeld) await scheduler.wait(20);
}

/** The configuration of the object that is being constructed. */
let deployed;

export class Tenant extends SnowglobeObject {
  static get template() {
    return deployed.template ?? undefined;
  }

  static get stream() {
    const { stream } = deployed;
    if (stream?.maximumRetryAttempts === undefined) return stream;
    return {
      ...stream,
      onFailure({ records, requestContext }) {
        this.note('onFailure', {
          ids: records.map((record) => changeOf(record).id),
          attempts: requestContext.approximateInvokeCount,
        });
      },
    };
  }

  constructor(ctx, env) {
    const tenant = tenantOf(ctx.id, env);
    deployed = tenant.config;
    super(ctx, env);
    this.tenant = tenant;
    this.note('constructor');
    aroundAlarm(this, async (run) => {
      this.note('alarm');
      await run();
      this.note('alarm ended', { next: await getHostAlarm(ctx.storage) });
    });
    if (tenant.config.hasHandler) this.onStream = this.handle;
    if (tenant.config.usesDatabaseEarly) {
      try {
        this.doc;
      } catch (error) {
        this.note('too early', { message: error.message });
      }
      ctx.blockConcurrencyWhile(async () => {
        await scheduler.wait(200);
        this.note('initialised', { tables: (await this.db.listTables()).TableNames, count: await this.count() });
      });
    }
  }

  note(event, fields) {
    this.tenant.log.push({ event, at: Date.now(), ...fields });
  }

  options() {
    const { options = {}, optionsAre, rotates } = this.tenant.config;
    const keyBinding = (rotates && this.ctx.storage.kv.get('keyBinding')) || this.tenant.config.keyBinding;
    if (optionsAre === 'throwing') throw new Error('no options today');
    const result = keyBinding === undefined ? options : { ...options, encryptionKey: new Uint8Array(this.env[keyBinding]) };
    return optionsAre === 'async' ? scheduler.wait(50).then(() => result) : result;
  }

  async handle({ Records }) {
    const changes = Records.map(changeOf);
    this.note('onStream', { changes });
    await whileHeld(this.tenant);
    const { config } = this.tenant;
    if (config.resets > 0) {
      config.resets -= 1;
      await this.ctx.storage.sync();
      this.abort();
    }
    const failed = changes.findIndex(({ id }) => config.failsOn?.includes(id));
    if (failed >= 0 && !config.stream?.reportBatchItemFailures) throw new Error('the handler has failed');
    const handled = failed < 0 ? changes : changes.slice(0, failed);
    for (const { id } of config.copiesTo ? handled : []) await this.doc.put({ TableName: config.copiesTo, Item: { id } });
    if (config.rollsBack) await this.rollBack('fill', 500, 501).then(() => this.count());
    if (config.destroysIn === 'onStream') await this.destroy();
    this.note('handled', { changes: handled });
    return { batchItemFailures: failed < 0 ? [] : [{ itemIdentifier: Records[failed].dynamodb.SequenceNumber }] };
  }

  async onAlarm() {
    this.note('onAlarm', { pending: await this.getAlarm() });
    await whileHeld(this.tenant);
    const { config } = this.tenant;
    if (config.destroysIn === 'onAlarm') await this.destroy();
    if (config.alarmFailures-- > 0) throw new Error('the alarm handler has failed');
    if (config.alarmRepeats-- > 0) await this.setAlarm(Date.now() + 300);
  }

  /** The next instance has the changed configuration. */
  abort(changes) {
    isolate.configure(this.tenant, changes);
    this.ctx.abort('reset by the test');
  }

  /** Puts items of 400 bytes. */
  async fill(from, to, more) {
    for (let first = from; first < to; first += 25) {
      const ids = Array.from({ length: Math.min(25, to - first) }, (_, n) => first + n);
      const requests = ids.map((id) => ({
        PutRequest: { Item: { id, group: id % 7, text: incompressibleString(380, id), ...more } },
      }));
      await this.doc.batchWrite({ RequestItems: { [TableName]: requests } });
    }
  }

  async count(input) {
    let count = 0;
    let ExclusiveStartKey;
    do {
      const page = await this.doc.scan({ TableName, Select: 'COUNT', ExclusiveStartKey, ...input });
      count += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey !== undefined);
    return count;
  }

  /** Sends a request, and resets the object as soon as that is durable. */
  async requestAndAbort(client, method, input, changes) {
    await this[client][method]({ TableName, ...input });
    await this.ctx.storage.sync();
    this.abort(changes);
  }

  async stored() {
    const values = [...(await this.ctx.storage.list())].map(([key, value]) => [key, value.length ?? 0]);
    return { alarm: await getHostAlarm(this.ctx.storage), sizes: Object.fromEntries(values) };
  }

  /** The rows that this instance has written. */
  rowsWritten() {
    return this.ctx.storage.sql.exec('SELECT total_changes() AS count').one().count;
  }

  deleteAll() {
    return this.ctx.storage.deleteAll();
  }

  /** Empties the storage without `deleteAll()`. */
  async deleteEach(isSynchronous) {
    const { storage } = this.ctx;
    for (const key of (await storage.list()).keys()) await (isSynchronous ? storage.kv : storage).delete(key);
  }

  /** Calls a method inside a transaction that is rolled back. */
  async rollBack(method, ...args) {
    const rollback = new Error('rolled back');
    const work = this.ctx.storage.transaction(async () => {
      await this[method](...args);
      throw rollback;
    });
    await work.catch((error) => {
      if (error !== rollback) throw error;
    });
  }

  /** From now on, the storage rejects the database's writes. */
  fillWithBrokenStorage(from, to) {
    this.ctx.storage.put = () => Promise.reject(new Error('database or disk is full'));
    return this.fill(from, to);
  }

  /** Calls `destroy()` so many microtasks after some requests began. Returns what is stored once they have all settled. */
  async destroyWhileBusy(turns) {
    const requests = Promise.allSettled([this.fill(100, 101), this.count(), this.fill(101, 102)]);
    for (let turn = 0; turn < turns; turn += 1) await undefined;
    await this.destroy();
    await requests;
    await scheduler.wait(20);
    return this.stored();
  }

  async destroyAndLook() {
    await this.destroy();
    await scheduler.wait(20);
    return this.stored();
  }

  /** Rotates the key to that of a binding, which `options()` returns until `destroy()`. */
  async rotate(keyBinding) {
    await this.db.changeKey(new Uint8Array(this.env[keyBinding]));
    this.ctx.storage.kv.put('keyBinding', keyBinding);
  }

  autoscale() {
    return this.db.autoscale({ TableName, write: { min: 1, max: 10, target: 70 } });
  }

  async subscribeByName() {
    // A pending timer prevents an eviction, which would end the subscription.
    void scheduler.wait(600_000);
    await this.db.streams.subscribe(TableName, () => {}, { name: 'own' }).drained();
  }

  subscriptionNames() {
    return this.db.streams.listSubscriptions(TableName);
  }

  closeDatabase() {
    return this.db.close();
  }

  /** No public method can tell without using the engine, or loading it. */
  isInMemory() {
    return this.db.backend.session !== undefined;
  }
}

/** The same class as it was before it became a SnowglobeObject. */
export class PlainTenant extends DurableObject {
  async create(name, table) {
    const db = await Snowglobe.open({ name, storage: new DurableObjectStorage(this.ctx.storage) });
    await db.createTable(table);
    await db.documentClient().put({ TableName, Item: { id: 1 } });
    await this.ctx.storage.put('own', 'value');
  }
}

const isolate = {
  configure: (tenant, changes) => void Object.assign(tenant, { config: { ...tenant.config, ...changes } }),
  log: (tenant) => tenant.log,
  messages: () => messages,
  async memoryBytes() {
    const db = await Snowglobe.open({ storage: 'memory' });
    const bytes = db.session.module.memory.buffer.byteLength;
    await db.close();
    return bytes;
  },
};

export default {
  async fetch(request, env) {
    const { name, target, method, args } = await request.json();
    const id = env.TENANT.idFromName(name);
    const call = () => {
      if (target === 'db') return connect(env.TENANT, name)[method](args[0] ?? {});
      if (target === 'doc')
        return connect(env.TENANT, name)
          .documentClient()
          [method]({ TableName, ...args[0] });
      return method in isolate ? isolate[method](tenantOf(id, env), ...args) : env.TENANT.get(id)[method](...args);
    };
    try {
      return Response.json({ result: await call() });
    } catch (error) {
      return Response.json({ error: { name: error.name, message: error.message } });
    }
  },
};
