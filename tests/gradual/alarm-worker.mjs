// The Worker of alarms.test.mjs. An object runs the release and the kind of class that were last deployed to it.

import { DurableObject } from 'cloudflare:workers';
import * as newRelease from 'new-release';
import * as oldRelease from 'old-release';
import { getHostAlarm } from '../runtimes/workerd/host-alarm.mjs';
import { ID_TABLE } from '../support/storage.mjs';

const RELEASES = { old: oldRelease, new: newRelease };
const DAY_MS = 24 * 3_600_000;

const tenants = new Map();
const tenantOf = (id) => tenants.get(`${id}`) ?? tenants.set(`${id}`, { fired: [] }).get(`${id}`);

/** `kind` is the name of the handler. */
function classOf({ release, kind, fired, repeats }) {
  return class extends RELEASES[release].SnowglobeObject {
    static template = { ...ID_TABLE, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } };

    async [kind]() {
      fired.push(release);
      if (repeats) await this.setIn(DAY_MS);
    }

    setIn(ms) {
      return (kind === 'alarm' ? this.ctx.storage : this).setAlarm(Date.now() + ms);
    }

    async expireIn(ms) {
      await this.doc.put({ TableName: ID_TABLE.TableName, Item: { id: 1, expires: Math.ceil((Date.now() + ms) / 1000) } });
    }

    async days() {
      const time = await getHostAlarm(this.ctx.storage);
      return time && Math.round((time - Date.now()) / DAY_MS);
    }

    /** One call, so that the alarm cannot fire before the deployment. */
    async deploy(changes, ms) {
      if (ms !== undefined) await this.setIn(ms);
      await this.ctx.storage.sync();
      Object.assign(tenantOf(this.ctx.id), changes);
      this.ctx.abort('reset by a deployment');
    }
  };
}

export class Shop extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    // biome-ignore lint/correctness/noConstructorReturn: a namespace has one class, but its objects need different base classes.
    return new (classOf(tenantOf(ctx.id)))(ctx, env);
  }
}

export default {
  async fetch(request, { SHOP }) {
    const [name, method, ...args] = await request.json();
    if (method === 'tenant') return Response.json(Object.assign(tenantOf(SHOP.idFromName(name)), ...args));
    const result = SHOP.getByName(name)[method](...args);
    return Response.json((await (method === 'deploy' ? result.catch(() => {}) : result)) ?? null);
  },
};
