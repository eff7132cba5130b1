// The Worker of killed-upgrades.test.mjs. The key `release` stands for a deployment.

import { SnowglobeObject } from 'snowglobe/cloudflare';
import { census, doublePrices, fill, reportingUpgrade, template } from '../../support/doubled-prices.mjs';

export class Shop extends SnowglobeObject {
  static template = template;
  reached = Promise.withResolvers();

  options() {
    const { isReported, page, version, cacheBytes } = this.ctx.storage.kv.get('release') ?? {};
    const upgrade = isReported ? reportingUpgrade(page, this.reached.resolve) : (db) => doublePrices(db);
    return { cacheBytes, ...(version && { version, upgrade }) };
  }

  deploy(release) {
    this.ctx.storage.kv.put('release', release);
    // The backoff would reach five minutes.
    this.ctx.storage.kv.delete('snowglobe/upgrade');
  }

  reset() {
    this.ctx.abort('reset by the test');
  }

  /** A request waits for at most 30 seconds. */
  async #upgraded() {
    await this.db
      .listTables()
      .catch((error) => (/is being upgraded/.test(error.message) ? this.#upgraded() : Promise.reject(error)));
  }

  fill(data) {
    return fill(this.db, data);
  }

  start() {
    this.#upgraded().catch(this.reached.reject);
    return this.reached.promise;
  }

  async census() {
    await this.#upgraded();
    return census(this.db);
  }
}

export default {
  async fetch(request, env) {
    const [method, ...args] = await request.json();
    try {
      return Response.json((await env.SHOP.getByName('shop')[method](...args)) ?? null);
    } catch (error) {
      return new Response(error.stack, { status: 500 });
    }
  },
};
