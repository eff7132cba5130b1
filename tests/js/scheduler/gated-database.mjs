// A cold database on an adapter whose calls can be delayed or held. Time is virtual, so no result depends on the speed of the machine.

import { test } from 'node:test';
import { attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';

host.installImmediates();
const { Snowglobe } = await import('snowglobe');

/** Long enough that the package's own pauses do not add up to one. */
export const TRIP_MS = 200;
/** Shorter than the read deadline, which would release a request that waits for a held read. */
const WAIT_MS = 10_000;

export const TableName = 'Orders';
export const range = (count, first = 0) => Array.from({ length: count }, (_, at) => first + at);
export const COLLECTION_SIZE = 50;
export const keyOf = (n) => ({ pk: `p${Math.floor(n / COLLECTION_SIZE)}`, sk: n % COLLECTION_SIZE });
export const itemOf = (n, version = 0) => ({ ...keyOf(n), version, text: incompressibleString(800, n) });
export const queryOf = (n) => ({
  TableName,
  KeyConditionExpression: 'pk = :pk',
  ExpressionAttributeValues: { ':pk': keyOf(n).pk },
});

const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk'), attribute('sk', 'N')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
};
export const NEW_INDEX = {
  TableName,
  AttributeDefinitions: [attribute('sk', 'N')],
  GlobalSecondaryIndexUpdates: [{ Create: { IndexName: 'bySk', KeySchema: [key('sk')], Projection: KEYS_ONLY } }],
};

class GatedStorage {
  isExclusive = true;
  supportsGetRange = true;
  delayMs = 0;
  /** Each read of a block awaits its result. */
  gate = () => {};
  reads = 0;

  constructor(values) {
    this.values = new Map(values);
  }

  async #call(apply) {
    if (this.delayMs > 0) await host.sleep(this.delayMs);
    return apply();
  }

  get(name) {
    return this.#call(() => this.values.get(name)?.slice());
  }

  async getRange(name, offset, length) {
    this.reads += 1;
    await this.gate(length);
    return this.#call(() => this.values.get(name)?.slice(offset, offset + length));
  }

  list(prefix) {
    return this.#call(() => [...this.values.keys()].filter((name) => name.startsWith(prefix)).sort());
  }

  put(name, value) {
    return this.batch([{ key: name, value }]);
  }

  delete(name) {
    return this.batch([{ key: name }]);
  }

  batch(operations) {
    return this.#call(() => {
      for (const { key: name, value } of operations) {
        if (value === undefined) this.values.delete(name);
        else this.values.set(name, value.slice());
      }
    });
  }

  /** Holds the next read whose length `matches`. Resolves, when it begins, with a function that lets it continue. */
  holdRead(matches = () => true) {
    return new Promise((begin) => {
      this.gate = (length) => {
        if (!matches(length)) return;
        this.gate = () => {};
        return new Promise(begin);
      };
    });
  }
}

/** Whether a promise resolves before the read deadline. */
export const completes = (promise) => Promise.race([promise.then(() => true), host.sleep(WAIT_MS).then(() => false)]);

export const putAll = (doc, items) => Promise.all(items.map((Item) => doc.put({ TableName, Item })));

/**
 * Stores `items` in `Orders`, beside the empty table `Other`. Returns a replacement of `test()`, whose body gets `{ db, doc, storage, reopen }` for a
 * new copy of that database.
 */
export async function testsOn(items, { table, cacheBytes }) {
  const filled = new GatedStorage();
  const fill = async () => {
    // Loading the package is real I/O, which a deadline in virtual time would not wait for.
    const db = await Snowglobe.open({ storage: filled, readTimeoutMs: Number.POSITIVE_INFINITY });
    await db.createTable({ ...TABLE, ...table });
    await db.createTable({ ...TABLE, TableName: 'Other' });
    await new Promise((resolve) => db.live({ TableName: 'Other' }, resolve));
    await putAll(db.documentClient(), items);
    await db.compact();
    await db.close();
  };
  await host.until(fill());
  const run = async (body) => {
    const storage = new GatedStorage(filled.values);
    const context = {
      storage,
      async reopen(options) {
        await context.db?.close();
        context.db = await Snowglobe.open({ storage, cacheBytes, ...options });
        context.doc = context.db.documentClient();
      },
    };
    await context.reopen();
    await body(context);
    await context.db.close();
  };
  return (title, body) =>
    test(title, () => {
      host.reset(0);
      host.moveClock(60_000);
      return host.until(run(body));
    });
}
