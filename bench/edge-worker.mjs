// The Worker and the Durable Objects of the edge benchmark. A request names one of the `commands`.

import { DurableObject } from 'cloudflare:workers';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { aroundAlarm } from '../tests/runtimes/workerd/host-alarm.mjs';
import { item, key, workload } from './documents.mjs';
import { INDEXED_TABLE, serveCommands } from './edge-commands.mjs';
import { meter, usage } from './edge-meter.mjs';
import { documentOperations, load, TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

export const measured = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      // The meter costs CPU time, so it is off while that is measured.
      if (env.IS_METERED) meter(ctx.storage);
      super(ctx, env);
      usage.wakes += 1;
      aroundAlarm(this, async (run) => {
        await run();
        usage.alarms += 1;
      });
    }

    evict() {
      this.ctx.abort('evicted by the benchmark');
    }
  };

export class Orders extends measured(SnowglobeObject) {
  static template = { Tables: [TABLE_DEFINITION] };
}

/** With a seed, each wake loads the database. */
export class ReloadingOrders extends Orders {
  options() {
    return { seed: 1 };
  }
}

export class IndexedOrders extends Orders {
  static template = { Tables: [INDEXED_TABLE] };
}

export class StreamedOrders extends Orders {
  static template = {
    Tables: [{ ...TABLE_DEFINITION, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } }],
  };

  onStream() {}
}

export class KvOrders extends measured(DurableObject) {
  get({ pk, sk }) {
    return this.ctx.storage.kv.get(`${pk}|${sk}`);
  }

  put(order) {
    this.ctx.storage.kv.put(`${order.pk}|${order.sk}`, order);
  }

  putAll(orders) {
    this.ctx.storage.transactionSync(() => {
      for (const order of orders) this.put(order);
    });
  }
}

export class SqlOrders extends KvOrders {
  sql = this.ctx.storage.sql;

  constructor(ctx, env) {
    super(ctx, env);
    // Without a rowid, the primary key needs no index of its own, which would be billed.
    this.sql.exec(
      'CREATE TABLE IF NOT EXISTS orders (pk TEXT, sk TEXT, name TEXT, revision INTEGER, item TEXT, PRIMARY KEY (pk, sk)) WITHOUT ROWID',
    );
  }

  get({ pk, sk }) {
    return JSON.parse(this.sql.exec('SELECT item FROM orders WHERE pk = ? AND sk = ?', pk, sk).one().item);
  }

  put(order) {
    const { pk, sk, name, revision } = order;
    this.sql.exec('INSERT OR REPLACE INTO orders VALUES (?, ?, ?, ?, ?)', pk, sk, name, revision, JSON.stringify(order));
  }
}

export class IndexedSqlOrders extends SqlOrders {
  constructor(ctx, env) {
    super(ctx, env);
    this.sql.exec('CREATE INDEX IF NOT EXISTS by_name ON orders (name, revision)');
  }
}

/** The operations of an object with methods of its own. */
function stubSubject(newStub, count) {
  const next = workload(count);
  return {
    async load() {
      for (let first = 0; first < count; first += 25) {
        await newStub().putAll(Array.from({ length: Math.min(25, count - first) }, (_, n) => item(first + n)));
      }
    },
    get: () => newStub().get(next.key()),
    put: () => newStub().put(next.item()),
    'batch write 25': () => newStub().putAll(next.batch()),
    '25 puts': () => newStub().putAll(next.batch()),
    'transaction 10': () => newStub().putAll(next.batch().slice(0, 10)),
  };
}

function documentSubject(newClient, count) {
  const methods = ['get', 'put', 'batchWrite', 'transactWrite'];
  const doc = Object.fromEntries(methods.map((method) => [method, (input) => newClient()[method](input)]));
  return {
    load: () => load(doc, count),
    ...documentOperations(doc, count),
  };
}

/** Every subject takes a new stub for each RPC. With `connectsPerCall`, it also starts from the object's name each time. */
export function newSubject(env, { className, name, count, connectsPerCall }) {
  const namespace = env[className];
  const cached = (create) => {
    let value;
    return connectsPerCall ? create : () => (value ??= create());
  };
  const id = cached(() => namespace.idFromName(name));
  const client = cached(() => connect(namespace, name).documentClient());
  const operations = /Kv|Sql/.test(className) ? stubSubject(() => namespace.get(id()), count) : documentSubject(client, count);
  const tenTimes = (call) => () => Promise.all(Array.from({ length: 10 }, call));
  return { ...operations, '10 gets': tenTimes(operations.get), '10 puts': tenTimes(operations.put) };
}

const subjects = new Map();

const commands = {
  async run(env, subject, operation, times = 1) {
    const id = JSON.stringify(subject);
    if (!subjects.has(id)) subjects.set(id, newSubject(env, subject));
    const call = subjects.get(id)[operation];
    for (let n = 0; n < times; n += 1) await call();
  },

  evict: (env, { className, name }) =>
    env[className]
      .getByName(name)
      .evict()
      .catch(() => {}),

  usage: () => usage,

  async loadRange(env, { className, name }, first, end) {
    const doc = connect(env[className], name).documentClient();
    for (let n = first; n < end; n += 25) {
      const requests = Array.from({ length: 25 }, (_, at) => ({ PutRequest: { Item: item(n + at) } }));
      await doc.batchWrite({ RequestItems: { [TABLE]: requests } });
    }
  },

  async getAll(env, { className, name }, numbers) {
    const doc = connect(env[className], name).documentClient();
    for (const n of numbers) {
      const { Item } = await doc.get({ TableName: TABLE, Key: key(n) });
      if (Item?.name !== item(n).name) throw new Error(`item ${n} is missing`);
    }
  },

  /** Visits each tenant: the first round loads its items, and a later one checks them and adds one. */
  async visitTenants(env, tenants, count, round) {
    for (let tenant = 0; tenant < tenants; tenant += 1) {
      const doc = connect(env.Orders, `tenant ${tenant}`).documentClient();
      if (round === 0) await load(doc, count);
      else {
        const { Count } = await doc.scan({ TableName: TABLE, Select: 'COUNT' });
        if (Count !== count + round - 1) throw new Error(`tenant ${tenant} has ${Count} items`);
        await doc.put({ TableName: TABLE, Item: item(Count) });
      }
    }
  },
};

export default serveCommands(commands);
