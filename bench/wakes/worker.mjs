// The Worker of the section `wakes`. A process has the objects of one class.

import { inTwoIsolates } from '../../tests/runtimes/connect/isolates.mjs';
import { INDEXED_TABLE, serveCommands } from '../edge-commands.mjs';
import { meter, usage } from '../edge-meter.mjs';
import { IndexedSqlOrders, measured, newSubject } from '../edge-worker.mjs';

let isolate = 0;
let isMetered = false;
let objects;

const observed = (Base) =>
  class extends Base {
    static template = INDEXED_TABLE;

    constructor(ctx, env) {
      if (isMetered) meter(ctx.storage);
      super(ctx, env);
    }

    countValues() {
      return [...this.ctx.storage.kv.list()].length;
    }
  };

export const Orders = inTwoIsolates(
  ({ SnowglobeObject }) => observed(measured(SnowglobeObject)),
  () => isolate,
);
export const SqlOrders = observed(IndexedSqlOrders);

const commands = {
  /** The later commands apply to these objects. */
  async create(env, className, plan) {
    isMetered = plan.isMetered;
    objects = Array.from({ length: plan.objects }, (_, n) => {
      const name = `tenant ${n}`;
      return { name, ...newSubject({ [className]: env.Orders }, { className, name, count: plan.count }) };
    });
    for (const object of objects) await object.load();
  },

  async evict(env) {
    for (const { name } of objects)
      await env.Orders.getByName(name)
        .evict()
        .catch(() => {});
  },

  async wake(_, operation, where) {
    isolate = where;
    const before = { ...usage };
    for (const object of objects) await object[operation]();
    if (usage.wakes - before.wakes < objects.length) throw new Error('an object was not evicted');
    return usage.rowsRead - before.rowsRead;
  },

  /** Each stored value costs another row when it is deleted. */
  rowsWritten: async (env) => usage.rowsWritten + (await env.Orders.getByName(objects[0].name).countValues()),
};

export default serveCommands(commands);
