// The Worker of spread-life-cycle.test.mjs. Each test has a class of its own, whose configuration and log belong to the isolate. So a test
// can "deploy" by resetting the class's objects, and can observe them without waking them.

import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { aroundAlarm, getHostAlarm } from './host-alarm.mjs';

const TENANTS = ['shop', 'other'];

const messages = [];
console.error = console.warn = (...parts) => messages.push(parts.join(' '));

const states = new Map();
function stateOf(binding) {
  if (!states.has(binding)) states.set(binding, { config: {}, log: [], ids: new Set() });
  return states.get(binding);
}

function tenantClass(binding) {
  const state = stateOf(binding);
  return class extends SnowglobeObject {
    static get template() {
      return state.config.template;
    }

    static get spread() {
      const { splitBytes } = state.config;
      return splitBytes ? { binding: state.config.binding ?? binding, splitBytes } : undefined;
    }

    constructor(ctx, env) {
      super(ctx, env);
      aroundAlarm(this, async (run) => {
        await run();
        this.note('alarm', { next: await getHostAlarm(ctx.storage) });
      });
      state.ids.add(`${ctx.id}`);
      if (state.config.hasHandler) this.onStream = this.handle;
      const read = async () => this.note('constructor', { tables: (await this.db.listTables()).TableNames });
      if (state.config.readsEarly) ctx.blockConcurrencyWhile(read);
    }

    note(event, fields) {
      state.log.push({ event, object: `${this.ctx.id}`, ...fields });
    }

    tenant() {
      return TENANTS.find((name) => this.env[binding].idFromName(name).equals(this.rootId));
    }

    options() {
      if (!state.config.hasSecrets) return {};
      const tenant = this.tenant();
      return { name: tenant, credentials: { admin: tenant }, encryptionKey: new Uint8Array(32).fill(tenant.length) };
    }

    async handle({ Records }) {
      while (state.config.heldObject === `${this.ctx.id}`) await scheduler.wait(20);
      for (const { eventName, dynamodb } of Records) {
        this.note('change', {
          tenant: this.tenant(),
          eventName,
          id: Number(dynamodb.Keys.id.N),
          version: Number(dynamodb.NewImage?.version?.N),
        });
      }
    }

    snowglobe(frame, hint) {
      const operation = String.fromCharCode(...frame.subarray(2, 2 + frame[1])).split(' ')[0];
      if (operation === '#peer' && state.config.isCut) {
        this.note('rejected');
        throw new Error('unreachable');
      }
      return super.snowglobe(frame, hint);
    }

    fetch(request) {
      const query = new URL(request.url).searchParams.get('query');
      return query === null ? new Response('the application') : this.acceptLive(request, JSON.parse(query));
    }

    abort() {
      this.ctx.abort('reset by the test');
    }

    async stored() {
      const { sql } = this.ctx.storage;
      const hasTable = sql.exec("SELECT 1 FROM sqlite_master WHERE name = 'snowglobe_values'").toArray().length > 0;
      const rows = hasTable ? sql.exec('SELECT value FROM snowglobe_values').toArray() : [];
      const values = [...(await this.ctx.storage.list()).values(), ...rows.map(({ value }) => new Uint8Array(value))];
      const text = values.map((value) => (value instanceof Uint8Array ? new TextDecoder().decode(value) : '')).join();
      return {
        keys: values.length,
        alarm: await getHostAlarm(this.ctx.storage),
        hasPlaintext: text.includes('Orders') || text.includes('xxxx'),
        sockets: this.ctx.getWebSockets().length,
      };
    }
  };
}

export const A = tenantClass('A');
export const B = tenantClass('B');
export const C = tenantClass('C');
export const D = tenantClass('D');
export const E = tenantClass('E');
export const F = tenantClass('F');
export const G = tenantClass('G');
export const H = tenantClass('H');
export const I = tenantClass('I');

const NO_BODY = Uint8Array.from([1, 7, ...new TextEncoder().encode('#shards')]);

function methodsOf(namespace, state, tenant) {
  const stub = (id) => namespace.get(id === undefined ? namespace.idFromName(tenant) : namespace.idFromString(id));
  const reset = () => Promise.allSettled([...state.ids].map((id) => stub(id).abort()));
  return {
    configure: (changes) => void Object.assign(state.config, changes),
    async deploy(changes) {
      Object.assign(state.config, changes);
      await reset();
    },
    log: () => state.log,
    messages: () => messages,
    ids: () => [...state.ids],
    db: (method, input) => connect(namespace, tenant)[method](input),
    doc: (method, input) => connect(namespace, tenant).documentClient()[method](input),
    call: (method, id) => stub(id)[method](),
    async shards() {
      const response = await stub().snowglobe(NO_BODY);
      return JSON.parse(new TextDecoder().decode(response.subarray(2)));
    },
    /** The status and body of `fetch()` on the root, for a URL that a stranger has chosen. */
    async fetch(url) {
      const response = await stub().fetch(url);
      return [response.status, await response.text()];
    },
  };
}

export default {
  async fetch(request, env) {
    const [, binding, tenant, method] = new URL(request.url).pathname.split('/');
    const namespace = env[binding];
    if (method === 'live') return namespace.getByName(tenant).fetch(request);
    if (method === 'http') return connect(namespace, tenant).fetch(request);
    try {
      return Response.json({ result: await methodsOf(namespace, stateOf(binding), tenant)[method](...(await request.json())) });
    } catch ({ name, message }) {
      return Response.json({ error: { name, message } });
    }
  },
};
