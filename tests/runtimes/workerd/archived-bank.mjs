// The Worker of recovery-drill.test.mjs and lost-*.test.mjs: a spread, encrypted database with an archive in R2.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, R2Storage, Snowglobe } from 'snowglobe';
import { connect, listTenants, SnowglobeObject } from 'snowglobe/cloudflare';
import { TEMPLATE } from '../../support/ledger.mjs';

const ids = new Set();
let isDown = false;

/** Only `setOutage` makes it fail. */
const withOutages = (bucket) =>
  Object.fromEntries(
    ['get', 'head', 'put', 'delete', 'list'].map((method) => [
      method,
      (...args) => (isDown ? Promise.reject(new Error('R2 is down')) : bucket[method](...args)),
    ]),
  );

export class Bank extends SnowglobeObject {
  static template = TEMPLATE;
  static spread = { binding: 'BANK', splitBytes: 8_000 };

  options() {
    ids.add(`${this.ctx.id}`);
    return {
      archive: { storage: new R2Storage(withOutages(this.env.BUCKET)), intervalMs: 2_000 },
      encryptionKey: Uint8Array.from(this.env.KEY),
    };
  }

  abort() {
    this.ctx.abort('reset by the test');
  }
}

/** Without `SnowglobeObject`, a timer runs the uploads. */
export class Plain extends DurableObject {
  async put(name, Item) {
    const archive = { storage: new R2Storage(this.env.BUCKET), intervalMs: 200 };
    this.db = await Snowglobe.open({ name, storage: new DurableObjectStorage(this.ctx.storage), archive });
    await this.db.createFrom(TEMPLATE);
    await this.db.flushArchive();
    await this.db.documentClient().put({ TableName: 'Accounts', Item });
  }
}

const methodsOf = ({ BANK, PLAIN, BUCKET }, name) => ({
  tenants: (key) => listTenants(BANK, { archive: new R2Storage(BUCKET), encryptionKey: key && Uint8Array.from(key) }),
  setOutage: (fails) => (isDown = fails),
  woken: () => ids.size,
  putPlain: (item) => PLAIN.getByName(name).put(name, item),
  id: () => `${BANK.idFromName(name)}`,
  db: (method, ...args) => connect(BANK, name)[method](...args),
  doc: (method, input) => connect(BANK, name).documentClient()[method](input),
  destroy: (options) => BANK.getByName(name).destroy(options),
  reset: (number) =>
    BANK.get(BANK.idFromString([...ids][number % ids.size]))
      .abort()
      .catch(() => {}),
});

export default {
  async fetch(request, env) {
    const [name, method, ...args] = await request.json();
    try {
      return Response.json({ result: await methodsOf(env, name)[method](...args) });
    } catch ({ name, message }) {
      return Response.json({ error: { name, message } });
    }
  },
};
