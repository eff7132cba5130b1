// The entry of cloudflare-tenants-guide.test.mjs, which writes the manual's blocks to ./src. It injects one reset, and lets the test call their functions.

import { connect } from 'snowglobe/cloudflare';
import application, { Shop as Base } from './src/index.ts';
import { recover } from './src/recover.ts';
import { allTenants, connectTenant } from './src/tenants.ts';

let migratedAtReset;

export class Shop extends Base {
  options() {
    const options = super.options();
    if (options.upgrade === undefined) return options;
    const upgrade = (db, from) => options.upgrade({ documentClient: () => this.#withReset(db.documentClient()) }, from);
    return { ...options, upgrade };
  }

  /** Resets the first object whose migration reaches a second page. */
  #withReset(doc) {
    const scan = async (input) => {
      if (input.ExclusiveStartKey && migratedAtReset === undefined) {
        migratedAtReset = (await doc.scan({ TableName: input.TableName })).Items.filter((item) => item.category).length;
        await this.ctx.storage.sync();
        this.ctx.abort('reset by the test');
      }
      return doc.scan(input);
    };
    return { scan, update: (input) => doc.update(input) };
  }
}

const commandsOf = (env) => ({
  db: (name, method) => connect(env.SHOP, name)[method](),
  doc: (name, method, input) => connect(env.SHOP, name).documentClient()[method](input),
  tenants: () => Array.fromAsync(allTenants(env)),
  scanListed: ({ id, name }, input) => connectTenant(env, id, name).documentClient().scan(input),
  recover: (from, to, at) => recover(env.SHOP, from, to, new Date(at)),
  migratedAtReset: () => migratedAtReset,
});

export default {
  async fetch(request, env) {
    if (new URL(request.url).pathname !== '/') return application.fetch(request, env);
    const [command, ...args] = await request.json();
    return Response.json((await commandsOf(env)[command](...args)) ?? null);
  },
};
