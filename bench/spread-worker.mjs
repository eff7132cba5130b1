// The Worker and the spread database of the benchmark. A request names one of the `commands`.

import { env } from 'cloudflare:workers';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { partitionHash } from '../target/js/integrations/cloudflare/partition-hash.js';
import { JsonView } from '../target/js/integrations/cloudflare/request-view.js';
import { observed, rpcsOf, shardStates, untilIdle } from '../tests/runtimes/connect/shards.mjs';
import { seededRandom } from './clients.mjs';
import { item } from './documents.mjs';
import { INDEXED_TABLE, serveCommands } from './edge-commands.mjs';
import { TABLE_DEFINITION, TABLE as TableName } from './snowglobe-subject.mjs';

const NAME = 'shop';
const WRITERS = 4;

export class Orders extends observed(SnowglobeObject) {
  static spread = { binding: 'Orders', splitBytes: env.SPLIT_BYTES };
  static template = { Tables: [TABLE_DEFINITION, { ...INDEXED_TABLE, TableName: 'Indexed' }] };
}

const random = seededRandom();
let count = 0;
let revision = 0;

/** Each item has a partition key of its own, so that shards can be of equal size. */
const keyOf = (n) => ({ pk: `customer#${n}`, sk: 'order' });
const itemOf = (n) => ({ ...item(n), ...keyOf(n), revision: revision++ });
const anyNumber = () => Math.floor(random() * count);

/** As in an application, each request has a new connection. */
const connection = () => connect(env.Orders, NAME);
const doc = () => connection().documentClient();
const idle = () => untilIdle(env.Orders, NAME);

function grow() {
  const requests = Array.from({ length: 25 }, () => ({ PutRequest: { Item: itemOf(count++) } }));
  return doc().batchWrite({ RequestItems: { [TableName]: requests } });
}

const operations = {
  get: () => doc().get({ TableName, Key: keyOf(anyNumber()) }),
  put: () => doc().put({ TableName, Item: itemOf(anyNumber()) }),
  statement: () =>
    doc().executeStatement({ Statement: `SELECT * FROM ${TableName} WHERE pk = ?`, Parameters: [keyOf(anyNumber()).pk] }),
  // A new item is deleted again, so that no shard grows. Each write changes one index entry.
  async indexed() {
    const n = anyNumber();
    await doc().put({ TableName: 'Indexed', Item: itemOf(n) });
    await doc().delete({ TableName: 'Indexed', Key: keyOf(n) });
  },
  describe: () => connection().describeTable({ TableName }),
};

/** The mean RPCs of `call`, including those that follow its response. */
async function meanRpcs(times, call) {
  const counted = await rpcsOf(async () => {
    for (let n = 0; n < times; n += 1) await call();
    await scheduler.wait(200);
  });
  return { all: (counted.client + counted.peer) / times, peer: counted.peer / times, root: counted.root / times };
}

export default serveCommands({
  async run(_, subject, operation, times = 1) {
    if (operation !== 'load') for (let n = 0; n < times; n += 1) await operations[operation]();
    else await this.load(_, subject.count);
  },

  async load(_, goal) {
    while (count < goal) await grow();
    await idle();
    // The root's map is complete.
    await connection().shards();
  },

  shards: async () => (await idle()).length,

  rpcs: (_, operation, times) => meanRpcs(times, operations[operation]),

  async transactionRpcs(_, participants) {
    const numbers = (await idle()).slice(-participants).map(({ from, to }) => {
      for (let n = 0; ; n += 1) {
        const hash = partitionHash([new JsonView({ S: keyOf(n).pk })]);
        if (from <= hash && hash <= to) return n;
      }
    });
    return meanRpcs(20, () =>
      doc().transactWrite({ TransactItems: numbers.map((n) => ({ Put: { TableName, Item: itemOf(n) } })) }),
    );
  },

  /** Adds items until a split has ended, while writers replace random items. */
  async split() {
    const before = await idle();
    let [longestMs, isDone] = [0, false];
    const write = async () => {
      while (!isDone) {
        // workerd fires no timer while calls within its process keep its event loop busy.
        await scheduler.wait(1);
        const start = Date.now();
        await operations.put();
        longestMs = Math.max(longestMs, Date.now() - start);
      }
    };
    const watch = async () => {
      let [shards, start] = [before, 0];
      while (shards.every(({ bytes }) => bytes <= env.SPLIT_BYTES) && shards.length === before.length) {
        start = Date.now();
        await grow();
        shards = await shardStates(env.Orders, NAME);
      }
      while (shards.length === before.length) {
        await scheduler.wait(20);
        shards = await shardStates(env.Orders, NAME);
      }
      const handoverMs = Date.now() - start;
      await idle();
      return { handoverMs, totalMs: Date.now() - start };
    };
    const watched = watch().finally(() => {
      isDone = true;
    });
    const [times] = await Promise.all([watched, ...Array.from({ length: WRITERS }, write)]);
    return { ...times, longestMs };
  },

  /** Loads items until the only shard is about to split. */
  async fill() {
    for (let bytes = 0; bytes < env.SPLIT_BYTES - 100_000; [{ bytes }] = await shardStates(env.Orders, NAME)) {
      await this.load(undefined, count + Math.ceil((env.SPLIT_BYTES - bytes) / 2_000));
    }
    return count;
  },
});
