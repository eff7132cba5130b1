// The Worker of cloudflare-limits.test.mjs. Local workerd has no depth limit, so `Shallow` imposes a stricter one than Cloudflare's: it can
// call other objects only while its newest incoming request is the alarm.

import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { LIMIT_ERRORS } from '../../js/cloudflare/simulated-limits.mjs';
import { aroundAlarm } from './host-alarm.mjs';

const TableName = 'Orders';
const log = [];
console.error = console.warn = (...parts) => log.push(parts.join(' '));

const config = {};
const count = async (doc, IndexName) => (await doc.scan({ TableName, IndexName, Select: 'COUNT' })).Count;

export class Single extends SnowglobeObject {
  static get template() {
    return config.template;
  }

  constructor(ctx, env) {
    super(ctx, env);
    if (config.readsEarly) ctx.blockConcurrencyWhile(async () => log.push(await count(this.doc, config.readsEarly)));
  }

  /** The first ten items have a group. */
  async fill(items) {
    for (let first = 0; first < items; first += 25) {
      const ids = Array.from({ length: 25 }, (_, n) => first + n);
      const Orders = ids.map((id) => ({ PutRequest: { Item: { id, ...(id < 10 && { group: 1 }) } } }));
      await this.doc.batchWrite({ RequestItems: { Orders } });
    }
  }

  /** The index statuses after a write, and what two requests that have begun before it find in an index. */
  async writeWhileWaiting(index) {
    const outside = count(this.doc, index);
    await this.doc.put({ TableName, Item: { id: -1, group: 1 } });
    const { Table } = await this.db.describeTable({ TableName });
    const inside = this.ctx.blockConcurrencyWhile(() => count(this.doc, index));
    return [Table.GlobalSecondaryIndexes.map(({ IndexStatus }) => IndexStatus), await inside, await outside];
  }

  fetch(request) {
    return this.acceptLive(request, { TableName, ...JSON.parse(new URL(request.url).searchParams.get('query')) });
  }

  abort() {
    this.ctx.abort('reset by the test');
  }
}

export class Shallow extends Single {
  static spread = { binding: 'SHALLOW', splitBytes: 300 };

  constructor(ctx, { SHALLOW }) {
    const reject = () => Promise.reject(new Error(LIMIT_ERRORS.depth));
    const limited = {
      idFromName: (name) => SHALLOW.idFromName(name),
      idFromString: (id) => SHALLOW.idFromString(id),
      get: (id) => (this.hasDepth ? SHALLOW.get(id) : { snowglobe: reject, fetch: reject }),
    };
    super(ctx, { SHALLOW: limited });
    aroundAlarm(this, (run) => {
      this.hasDepth = true;
      return run();
    });
  }

  snowglobe(frame, hint) {
    this.hasDepth = false;
    return super.snowglobe(frame, hint);
  }

  fetch(request) {
    this.hasDepth = false;
    return super.fetch(request);
  }

  async onAlarm() {
    this.hasDepth = false;
    log.push(await count(this.doc));
  }
}

export default {
  async fetch(request, env) {
    const [, binding, name, method] = new URL(request.url).pathname.split('/');
    const stub = env[binding].getByName(name);
    if (method === 'live') return stub.fetch(request);
    if (method === 'http') return connect(env[binding], name, { trustFetch: true }).fetch(request);
    const own = {
      configure: (changes) => Object.assign(config, { readsEarly: undefined }, changes),
      reset: () => stub.abort().catch(() => {}),
      shards: () => connect(env[binding], name).shards(),
      takeLog: () => log.splice(0),
    };
    return Response.json((await (method in own ? own : stub)[method](await request.json())) ?? null);
  },
};
