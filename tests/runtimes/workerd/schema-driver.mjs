// The entry of cloudflare-schema-guide.test.mjs, which writes the manual's blocks beside it. Each exported class is a release.

import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { defineTable } from 'snowglobe/schema';
import { template } from './first.ts';
import { add } from './pantry.ts';
import { afterRollback, duringRollback } from './releases.ts';
import { Pantry as WithException } from './worker/full.ts';
import { Pantry } from './worker/index.ts';

const TableName = 'Pantry';
const MAX_PAGES = 500;

const limited = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      ctx.storage.sql.setMaxPageCountForTest(MAX_PAGES);
      super(ctx, env);
    }
  };

const classOf = ({ template, ...options }) =>
  class extends limited(SnowglobeObject) {
    static template = template;

    options() {
      return options;
    }
  };

/** Adds a TTL to the class, and a step that exempts the eggs from it. */
const withTtl = (Base) =>
  class extends limited(Base) {
    static template = defineTable(TableName, { key: ['place', 'food'], indexes: { ByFood: ['food'] }, ttl: 'expiresAt' });

    options() {
      const options = super.options();
      const upgrade = async (db, from) => {
        await options.upgrade(db, from);
        const Key = { place: 'fridge', food: 'eggs' };
        const { Item } = await db.documentClient().get({ TableName, Key });
        if (Item) await db.documentClient().update({ TableName, Key, UpdateExpression: 'REMOVE expiresAt' });
      };
      return options.upgrade ? { ...options, upgrade } : options;
    }
  };

export const First = classOf({ template });
export const Faulty = classOf({
  ...duringRollback,
  async upgrade(db, from) {
    await duringRollback.upgrade(db, from);
    const { Items } = await db.documentClient().scan({ TableName });
    if (Items.some(({ place }) => place === 'failed')) throw new Error('a defect');
  },
});
export const DuringRollback = classOf(duringRollback);
export const AfterRollback = classOf(afterRollback);
export const Expiring = withTtl(Pantry);
export const ExpiringWithException = withTtl(WithException);

export default {
  async fetch(request, env) {
    const [tenant, method, input] = await request.json();
    const db = connect(env.PANTRY, tenant);
    const doc = db.documentClient();
    const special = { add: () => add(doc, tenant, input), status: () => db.status() };
    try {
      return Response.json((await (special[method]?.() ?? doc[method]({ TableName, ...input }))) ?? null);
    } catch (error) {
      return new Response(error.message, { status: 500 });
    }
  },
};
