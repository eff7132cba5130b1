// The Worker of cloudflare.test.mjs. It contains both releases, each with its own module instance. As in a gradual deployment, an object runs
// the release that is assigned to it, and is reset when that changes.

import { DurableObject } from 'cloudflare:workers';
import { openKv } from 'new-kv';
import * as newRelease from 'new-release';
import * as oldRelease from 'old-release';
import { getHostAlarm } from '../runtimes/workerd/host-alarm.mjs';

const RELEASES = { old: oldRelease, new: newRelease };

/** `template`, `spread`, `storageLayout`, `dropsHint`, and `releases`: that of the root, and those that further objects get in turn. */
const config = {};
/** The release of each object by its id, in the order of their creation. */
const assigned = new Map();
const changes = [];
let rpcs = 0;
const logged = [];
console.error = console.warn = (...parts) => logged.push(parts.join(' '));

function classOf(release) {
  return class extends RELEASES[release].SnowglobeObject {
    static template = config.template;
    static spread = config.spread;
    static storageLayout = config.storageLayout;

    options() {
      return config.isEncrypted ? { encryptionKey: new Uint8Array(32) } : {};
    }

    onStream({ Records }) {
      for (const { dynamodb } of Records) changes.push([Number(dynamodb.Keys.id.N), Number(dynamodb.NewImage?.version.N)]);
    }

    async snowglobe(frame, hint) {
      rpcs += 1;
      const response = await (config.dropsHint ? super.snowglobe(frame.slice()) : super.snowglobe(frame.slice(), hint));
      return response.slice();
    }

    release() {
      return release;
    }

    verify() {
      return this.db.verify();
    }

    compact() {
      return this.db.compact();
    }

    /** The keys and lengths of all values. */
    async stored() {
      const { sql } = this.ctx.storage;
      const hasTable = sql.exec("SELECT 1 FROM sqlite_master WHERE name = 'snowglobe_values'").toArray().length > 0;
      return {
        values: [...(await this.ctx.storage.list())].map(([key, value]) => [key, value.length]),
        rows: hasTable ? sql.exec('SELECT key, length(value) FROM snowglobe_values').toArray() : [],
      };
    }

    async isEmpty() {
      return (await this.ctx.storage.list()).size === 0 && (await getHostAlarm(this.ctx.storage)) === null;
    }

    abort() {
      this.ctx.abort('reset by a deployment');
    }
  };
}

export class Shop extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    const [id, [root, ...others]] = [`${ctx.id}`, config.releases];
    if (!assigned.has(id)) assigned.set(id, assigned.size === 0 ? root : others[(assigned.size - 1) % others.length]);
    // biome-ignore lint/correctness/noConstructorReturn: a namespace has one class, but its objects need different base classes.
    return new (classOf(assigned.get(id)))(ctx, env);
  }
}

function methodsOf(namespace) {
  const idOf = (object) => [...assigned.keys()][object];
  const stub = (object) => namespace.get(namespace.idFromString(idOf(object)));
  const connect = (release) => RELEASES[release].connect(namespace, 'shop');
  return {
    configure: (settings) => void Object.assign(config, settings),
    async deploy(object, release) {
      assigned.set(idOf(object), release);
      await Promise.allSettled([stub(object).abort()]);
    },
    state: () => ({ releases: [...assigned.values()], changes, logged }),
    call: (object, method) => stub(object)[method](),
    db: (release, method, input) => connect(release)[method](input),
    async http(release, options) {
      const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ListTables' };
      const connection = RELEASES[release].connect(namespace, 'shop', options);
      const request = { method: 'POST', path: '/', headers, body: '{}' };
      return {
        operation: (await connection.fetch('http://shop/', request)).status,
        status: (await connection.fetch('http://shop/_snowglobe/status', { method: 'POST' })).status,
        ready: (await connection.fetch('http://shop/ready')).status,
        sdk: (await connection.requestHandler().handle(request)).response.statusCode,
      };
    },
    /** Makes the calls in one turn. */
    async together(release, calls) {
      const [doc, before] = [connect(release).documentClient(), rpcs];
      const results = await Promise.all(calls.map(([method, input]) => doc[method](input).catch(({ name }) => name)));
      return { results, rpcs: rpcs - before };
    },
    /** Adds 1 to each key, in a transaction of this release's store. Returns the values that it has read. */
    transaction: (release, keys) =>
      openKv(connect(release)).transaction(async (tx) => {
        const counts = await Promise.all(keys.map(tx.get));
        for (const [at, key] of keys.entries()) tx.set(key, (counts[at] ?? 0) + 1);
        return counts;
      }),
    doc: (release, method, input) => connect(release).documentClient()[method](input),
  };
}

export default {
  async fetch(request, env) {
    const [method, ...args] = await request.json();
    try {
      return Response.json({ result: await methodsOf(env.SHOP)[method](...args) });
    } catch ({ name, message }) {
      return Response.json({ error: { name, message } });
    }
  },
};
