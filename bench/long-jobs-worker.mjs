// The Worker of long-jobs.mjs.

import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { aroundAlarm } from '../tests/runtimes/workerd/host-alarm.mjs';
import { attribute, key } from '../tests/support/definitions.mjs';

const TableName = 'Orders';
const BATCH = 25;

const realNow = Date.now;
let aheadMs = 0;
Date.now = () => realNow() + aheadMs;

let encryptionKey;
/** The start times of the object's invocations. */
const invocations = [];

export class Shop extends SnowglobeObject {
  static template = {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
    KeySchema: [key('id')],
    GlobalSecondaryIndexes: [{ IndexName: 'ByGroup', KeySchema: [key('group')], Projection: { ProjectionType: 'KEYS_ONLY' } }],
  };

  constructor(ctx, env) {
    // The host's clock is not ahead.
    const { storage } = ctx;
    const [setAlarm, getAlarm] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
    storage.setAlarm = (time) => setAlarm(time - aheadMs);
    storage.getAlarm = () => getAlarm().then((time) => time && time + aheadMs);
    super(ctx, env);
    aroundAlarm(this, (run) => {
      invocations.push(realNow());
      return run();
    });
  }

  options() {
    return { encryptionKey };
  }

  snowglobe(...args) {
    invocations.push(realNow());
    return super.snowglobe(...args);
  }

  /** Neither the database nor the benchmark counts it as an invocation, so a job gains no CPU time from it. */
  async probe() {
    await this.doc.get({ TableName, Key: { id: -1 } }).catch(() => this.db.listTables());
  }

  run(method) {
    return this.db[method]();
  }

  abort() {
    this.ctx.abort('redeployed by the benchmark');
  }
}

function commandsOf(namespace) {
  const [object, shop] = [namespace.getByName('shop'), connect(namespace, 'shop')];
  const doc = shop.documentClient();
  async function write(from, count, requestOf) {
    for (let id = from; id < from + count; id += BATCH)
      await doc.batchWrite({ RequestItems: { [TableName]: Array.from({ length: BATCH }, (_, at) => requestOf(id + at)) } });
  }
  const itemOf = (id, bytes) => ({ id, group: id % 1_000, data: crypto.getRandomValues(new Uint8Array(bytes)) });
  return {
    put: (from, count, bytes) => write(from, count, (id) => ({ PutRequest: { Item: itemOf(id, bytes) } })),
    delete: (from, count) => write(from, count, (id) => ({ DeleteRequest: { Key: { id } } })),
    get: async (id) => (await doc.get({ TableName, Key: { id } })).Item.id,
    deleteTable: () => shop.deleteTable({ TableName }),
    probe: () => object.probe(),
    run: (method) => object.run(method),
    invocations: () => invocations.splice(0),
    /** Advances the clock, and lets a request run what is due. Returns whether a cleanup is still due. */
    async advance(ms) {
      aheadMs += ms;
      await shop.listTables();
      const [{ scheduledJobs = [] }] = (await shop.status()).shards;
      return scheduledJobs.some(({ name, dueAt }) => name === 'cleanup' && dueAt < Date.now() + 60_000);
    },
    redeployWithKey() {
      encryptionKey = new Uint8Array(32).fill(7);
      return object.abort().catch(() => {});
    },
  };
}

export default {
  async fetch(request, env) {
    const [command, ...args] = await request.json();
    return Response.json((await commandsOf(env.Shop)[command](...args)) ?? null);
  },
};
