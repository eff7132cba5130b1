// The Worker of cloudflare-sync.test.mjs. A tenant's configuration and counters belong to the isolate, so a test can read them without waking
// the object, and can deploy a change by resetting it.

import { env as bindings } from 'cloudflare:workers';
import { R2Storage } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { meter, usage } from '../../../bench/edge-meter.mjs';
import { getHostAlarm } from './host-alarm.mjs';

const tenants = new Map();
function tenantOf(id) {
  if (!tenants.has(`${id}`)) tenants.set(`${id}`, { denied: [], wakes: 0, handled: [], failures: 0, ...bindings.CONFIG });
  return tenants.get(`${id}`);
}

let aheadMs = 0;
const { now } = Date;
Date.now = () => now() + aheadMs;

const userOf = ({ url }) => JSON.parse(new URL(url).searchParams.get('user'));

const optionsOf = (tenant) => ({
  async authorize({ user, Key }) {
    if (Key.list === 'slow') {
      tenant.concurrency.push(++tenant.running);
      await scheduler.wait(200);
      tenant.running -= 1;
    }
    if (Key.list === 'throws') throw new Error('the rule has failed');
    return !tenant.denied.includes(`${user.id} ${Key.list}`) && 'write';
  },
  validate: tenant.skipsValidation
    ? undefined
    : ({ changes }) => changes.every(({ newItem }) => !(newItem?.n < 0)) || 'Negative',
  ...tenant.sync,
});

/** The tenant whose object is being constructed. */
let deployed;

/** It opts in with a field, if its tenant has `sync`. */
export class Optional extends SnowglobeObject {
  static get template() {
    return deployed.template;
  }

  constructor(ctx, env) {
    const tenant = tenantOf(ctx.id);
    deployed = tenant;
    tenant.wakes += 1;
    if (tenant.pages) ctx.storage.sql.setMaxPageCountForTest(tenant.pages);
    if (tenant.isMetered) meter(ctx.storage);
    super(ctx, env);
    if (tenant.sync) this.syncOptions ??= () => optionsOf(tenant);
    if (tenant.hasHandler) this.onStream = this.handle;
  }

  options() {
    return tenantOf(this.rootId).hasArchive ? { archive: { storage: new R2Storage(this.env.BUCKET) } } : {};
  }

  handle({ Records }) {
    const tenant = tenantOf(this.rootId);
    if (tenant.handlerFails) throw new Error(`failure ${++tenant.failures}`);
    tenant.handled.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
  }

  fetch(request) {
    if (request.url.includes('/live?')) return this.acceptLive(request, { TableName: 'Tasks' });
    if (!request.url.includes('/own?')) return this.acceptSync(request, userOf(request));
    const [webSocket, own] = Object.values(new WebSocketPair());
    this.ctx.acceptWebSocket(own);
    return new Response(null, { status: 101, webSocket });
  }

  webSocketMessage(socket, message) {
    socket.send(`echo ${message}`);
  }

  abort() {
    this.ctx.abort('reset by the test');
  }

  /** The write is durable, and its log entry is never written. */
  async putAndAbort(input) {
    this.db.transactGetItems = () => new Promise(() => {});
    await this.doc.put(input);
    await this.ctx.storage.sync();
    this.abort();
  }

  async trusted(input) {
    await createSyncServer({ ...(await this.syncOptions()), db: this.db }).transactWrite(input);
  }

  closeDatabase() {
    return this.db.close();
  }

  /** Runs the pending alarm early. It waits for the echo. */
  async settle() {
    if (((await getHostAlarm(this.ctx.storage)) ?? Infinity) < Date.now() + 10_000) await this.alarm({});
  }

  async stored() {
    return { keys: (await this.ctx.storage.list()).size, alarm: await getHostAlarm(this.ctx.storage) };
  }
}

export class Lists extends Optional {
  async syncOptions() {
    return optionsOf(tenantOf(this.rootId));
  }
}

export class Spread extends Lists {
  static spread = { binding: 'SPREAD', splitBytes: 30_000 };
}

export class Grown extends Optional {
  static spread = { binding: 'GROWN', splitBytes: 30_000 };
}

/** Its `authorize` deletes the tenant in mid-request. */
export class Destroyed extends Lists {
  async syncOptions() {
    return { ...(await super.syncOptions()), authorize: () => this.destroy().then(() => 'write') };
  }
}

/** It does not opt in: the server runs in the Worker. */
export class Remote extends Optional {
  static get template() {
    return [...deployed.outside.template, syncTable];
  }

  onStream(event) {
    return serverOf(tenantOf(this.rootId), this.db).onStream(event);
  }
}

const serverOf = (tenant, db) => createSyncServer({ ...optionsOf(tenant), ...tenant.outside, db });

async function route(request, env) {
  const [, binding, name, target] = new URL(request.url).pathname.split('/');
  const stub = env[binding].getByName(name);
  const tenant = tenantOf(stub.id);
  const db = ['worker', 'db', 'doc'].includes(target) ? connect(env[binding], name) : undefined;
  if (target === 'worker') return serverOf(tenant, db).fetch(request, userOf(request));
  if (target === 'rpc') return stub.acceptSync(request, userOf(request));
  const isolate = { state: (changes) => Object.assign(tenant, changes), usage: () => usage, advance: (ms) => (aheadMs += ms) };
  const receiver = { stub, db, doc: db?.documentClient(), isolate }[target];
  if (receiver === undefined) return stub.fetch(request);
  const [method, ...args] = await request.json();
  return Response.json((await receiver[method](...args)) ?? null);
}

export default {
  fetch: (request, env) => route(request, env).catch((error) => new Response(String(error), { status: 500 })),
};
