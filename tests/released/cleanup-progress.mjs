// A Durable Object with the adapter alone, whose cleanup takes several visits. `node tests/released/cleanup-progress.mjs` wrote
// cleanup-progress.json after the first visit, and it is never written again.

import { fileURLToPath } from 'node:url';
import { currentBuild } from '../js/cloudflare/simulated-isolate.mjs';
import { SimulatedObject } from '../js/cloudflare/simulated-object.mjs';
import { load } from '../js/support/compiled.mjs';

const { DurableObjectStorage, Snowglobe } = await load('entries/node.js');
const { ID_TABLE } = await import('../support/storage.mjs');

export const CLEANUP_PROGRESS = fileURLToPath(new URL('cleanup-progress.json', import.meta.url));
export const TABLES = Array.from({ length: 6 }, (_, at) => `Table${at}`);

let versions = 0;
export const overwrite = (doc) =>
  Promise.all(TABLES.map((TableName) => doc.put({ TableName, Item: { id: 1, version: ++versions } })));

export class VisitedObject extends SimulatedObject {
  /** Each checkpoint merges one table, and a visit takes four. */
  checkpointLimits = { mergedBytes: 1 };

  constructor() {
    super(() => ({}), { build: { ...currentBuild, ObjectHost: { start() {} }, watchRemovals() {} }, hasSqlite: false });
  }

  /** Opens the database on that day, and evicts the object after `work`. Returns whether it has taken a checkpoint. */
  async visit(day, work = () => {}) {
    const roots = () => [...this.disk.values.keys()].filter((key) => key.includes('/manifest/')).join();
    const before = roots();
    await this.request(async (_, { ctx }) => {
      const clock = () => Date.UTC(2030, 0, 1 + day);
      const db = await Snowglobe.open({ storage: new DurableObjectStorage(ctx.storage), clock, compression: false });
      await work(db.documentClient(), db);
    });
    await this.settle();
    this.reset();
    return roots() !== before;
  }

  /** On day 0, stores 30 items in each table, and deletes the first. */
  fill() {
    return this.visit(0, async (doc, db) => {
      for (const TableName of TABLES) {
        await db.createTable({ ...ID_TABLE, TableName });
        for (let id = 0; id < 30; id += 1) await doc.put({ TableName, Item: { id, note: `note ${id}.` } });
      }
      await db.compact();
      for (const TableName of TABLES) await doc.delete({ TableName, Key: { id: 0 } });
    });
  }

  /** Whether the first version of an item is stored, in any table. */
  has(id) {
    return [...this.disk.values].some(
      ([key, value]) => /\/(segment|journal)\//.test(key) && Buffer.from(value).includes(`note ${id}.`),
    );
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { writeFixture } = await import('./shared.mjs');
  const object = new VisitedObject();
  await object.fill();
  await object.visit(28, overwrite);
  await writeFixture(CLEANUP_PROGRESS, { values: [...object.disk.values].filter(([key]) => !key.includes('/reserve/')) });
}
