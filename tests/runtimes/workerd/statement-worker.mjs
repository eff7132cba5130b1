// The Worker of shared-termination.test.mjs. Its store is in memory, with the delay of a timer, which ends with its request as I/O does.

import process from 'node:process';
import { Snowglobe } from '../../../target/js/entries/workerd.js';

const TableName = 'Things';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
};

/** The statements that the watched request has reached, and the one at which it is terminated. */
let watch;
globalThis.reach = (statement) => {
  if (watch === undefined) return;
  watch.counts[statement] = (watch.counts[statement] ?? 0) + 1;
  if (statement !== watch.statement || watch.counts[statement] < watch.count) return;
  watch = undefined;
  process.exit(1);
};

function open(values) {
  const set = ({ key, value }) => (value === undefined ? values.delete(key) : values.set(key, value.slice()));
  const methods = {
    get: (key) => values.get(key),
    list: (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
    put: (key, value) => set({ key, value }),
    delete: (key) => set({ key }),
    batch: (operations) => operations.forEach(set),
    create: (key, value) => !values.has(key) && Boolean(set({ key, value })),
  };
  const delayed = ([name, method]) => [name, (...given) => scheduler.wait(0).then(() => method(...given))];
  return Snowglobe.open({ storage: Object.fromEntries(Object.entries(methods).map(delayed)), template });
}

const using = (opening, use) => opening.then((other) => use(other).finally(() => other.close()));
/** It is not idempotent, so a repeated execution shows. */
const add = (on, id) =>
  on
    .documentClient()
    .update({ TableName, Key: { id }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });
const scan = async (on) =>
  Object.fromEntries((await on.documentClient().scan({ TableName, ConsistentRead: true })).Items.map(({ id, n }) => [id, n]));

/** The store when the database is opened, and after another instance has written two batches or several checkpoints. */
const states = {};
let values;
let db;

const commands = {
  async prepare() {
    const stored = new Map();
    await using(open(stored), async (other) => {
      await add(other, 'stored');
      await other.compact();
      states.opened = new Map(stored);
      await add(other, 'foreign');
      await other.documentClient().put({ TableName, Item: { id: 'expired', expires: Math.floor(Date.now() / 1000) - 60 } });
      states.batch = new Map(stored);
      await other.compact();
      states.checkpoints = new Map(stored);
    });
  },
  async open(state) {
    values = new Map(states.opened);
    db = await open(values);
    db.on('storage', () => {});
    values.clear();
    for (const entry of states[state]) values.set(...entry);
  },
  async watch(command, statement, count) {
    const counts = {};
    watch = { counts, statement, count };
    await commands[command]('terminated').finally(() => (watch = undefined));
    return counts;
  },
  add: (id) => add(db, id),
  compact: () => db.compact(),
  /** Returns the items of this instance, and those of a new one after its checkpoint. */
  async finish() {
    await add(db, 'later');
    const own = await scan(db);
    await db.compact();
    await db.close();
    return [own, await using(open(values), scan)];
  },
};

/** It counts timers, which a busy machine delays as it does those of the store. */
async function failOnHang() {
  for (let left = 1_000; left > 0; left -= 1) await scheduler.wait(3);
  throw new Error('the request hangs');
}

export default {
  async fetch(request) {
    const [command, ...given] = await request.json();
    return Response.json((await Promise.race([commands[command](...given), failOnHang()])) ?? null);
  },
};
