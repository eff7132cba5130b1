// The objects that rpc-cases.mjs calls from another Worker.

import { DurableObject } from 'cloudflare:workers';
import { KvObject, SnowglobeObject } from 'snowglobe/cloudflare';
import { keyed } from './tables.mjs';

/** By object id, how many more responses are lost, and how many requests have been executed. They outlast a reset. */
const faults = new Map();

export class Shop extends SnowglobeObject {
  static template = { Tables: [keyed('Orders')] };

  async snowglobe(frame) {
    const response = await super.snowglobe(frame);
    const fault = faults.get(String(this.ctx.id));
    if (fault === undefined) return response;
    fault.executed += 1;
    if (fault.executed > fault.lost) return response;
    await this.ctx.storage.sync();
    this.ctx.abort('the response was lost');
  }

  loseResponses(lost) {
    faults.set(String(this.ctx.id), { lost, executed: 0 });
  }

  executed() {
    return faults.get(String(this.ctx.id)).executed;
  }

  reset() {
    this.ctx.abort('reset by the test');
  }

  order(id) {
    return this.doc.get({ TableName: 'Orders', Key: { id } });
  }

  /** Identifies the engine, which a trap would replace. */
  engineTag() {
    this.db.tag ??= crypto.randomUUID();
    return this.db.tag;
  }

  /** Makes SQLite report a full disk, as at an object's 10 GB. */
  limitPages(count) {
    this.ctx.storage.sql.setMaxPageCountForTest(count);
  }
}

export class Guarded extends Shop {
  options() {
    return { credentials: { KEY: 'secret' } };
  }
}

/** A paged database can exceed its memory, so this one is resident. */
export class Small extends Shop {
  options() {
    return { memoryLimitBytes: 64 * 2 ** 20, cacheBytes: Number.POSITIVE_INFINITY };
  }

  async compact() {
    await this.db.compact();
  }
}

export class Misconfigured extends Shop {
  options() {
    return { regoin: 'x' };
  }
}

export class Store extends Shop {
  static template = KvObject.template;
}

export class Other extends DurableObject {}

export default { fetch: () => new Response(null, { status: 404 }) };
