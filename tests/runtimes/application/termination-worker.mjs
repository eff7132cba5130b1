// The Worker of termination.test.mjs. It adds clients and databases that outlive its requests, which `process.exit()` terminates.

import './store-timers.mjs';
import process from 'node:process';
import { R2Storage, Snowglobe } from 'snowglobe';
import { connect } from 'snowglobe/cloudflare';
import { memories, terminateAt, watchCrossings } from './crossings.mjs';
import { configure, TABLE, TableName } from './objects.mjs';
import application from './worker.mjs';

export { Gate, Legacy, Plain, Shop } from './objects.mjs';
export { Store } from './store-caller.mjs';

watchCrossings();

const terminate = () => process.exit(1);
const databases = new Map();

async function databaseOf(env, { storage, name, isLazy, settings = {} }) {
  if (storage === 'object') {
    configure(env.SHOP, name, settings);
    return connect(env.SHOP, name);
  }
  if (!databases.has(name)) {
    const options = { name, template: TABLE, storage: storage === 'r2' ? new R2Storage(env.ARCHIVE) : 'memory' };
    databases.set(name, isLazy ? Snowglobe.lazy(options) : await Snowglobe.open(options));
  }
  return databases.get(name);
}

const ACTIONS = {
  /** It is not idempotent, so a repeated execution shows. */
  async add(db, { id }) {
    const update = { UpdateExpression: 'ADD version :one', ExpressionAttributeValues: { ':one': 1 } };
    await db.documentClient().update({ TableName, Key: { id }, ...update });
  },
  async scan(db) {
    const { Items } = await db.documentClient().scan({ TableName, ConsistentRead: true });
    return Object.fromEntries(Items.map(({ id, version }) => [id, version]));
  },
  async http(db) {
    const headers = { 'x-amz-target': 'DynamoDB_20120810.ListTables', 'content-type': 'application/x-amz-json-1.0' };
    const request = { method: 'POST', hostname: 'shop', path: '/', headers, body: '{}' };
    return (await db.requestHandler().handle(request)).response.statusCode;
  },
  flushArchive: (db) => db.flushArchive(),
  describe: (db) => db.cluster.describe(),
  async close(db, { name }) {
    databases.delete(name);
    await db.close();
  },
  terminateEncoding: (db) =>
    db.documentClient().put({ TableName, Item: Object.defineProperty({}, 'id', { get: terminate, enumerable: true }) }),
  terminateDecoding: (db) =>
    db.documentClient({ unmarshallOptions: { wrapNumbers: terminate } }).scan({ TableName, ConsistentRead: true }),
};

async function act(env, call) {
  if (call.crossing) terminateAt(call.crossing, terminate);
  try {
    return { value: await ACTIONS[call.action](await databaseOf(env, call), call) };
  } catch (error) {
    return { error: `${error.name}: ${error.message}` };
  } finally {
    if (call.crossing) terminateAt();
  }
}

/** The calls are made here, so that they are likely to precede the delayed commit. */
async function writeRelaxed({ PLAIN }, ids) {
  const run = (name, operations, crossing) => PLAIN.getByName(name).run({ operations, crossing });
  configure(PLAIN, 'relaxed', { durability: 'relaxed' });
  for (const id of ids) {
    const [victim, writes] = [`victim-${id}`, [['write', [[id, 1, 100]]]]];
    configure(PLAIN, victim, {});
    await run(victim, []);
    await run('relaxed', writes);
    await run(victim, writes, ['import', 1]).catch(() => {});
  }
  return (await run('relaxed', [['get', ids]]))[0].value;
}

/** Finalizers release some instances for the next collection. */
async function countInstances() {
  for (let round = 1; ; round += 1) {
    await scheduler.wait(round);
    gc();
    const alive = [...memories.keys()].filter((number) => memories[number].deref());
    if (alive.length <= 1 || round === 30) return { created: memories.length, alive };
  }
}

export default {
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    if (pathname === '/instances') return Response.json(await countInstances());
    if (pathname === '/relaxed') return Response.json(await writeRelaxed(env, await request.json()));
    return pathname === '/act' ? Response.json(await act(env, await request.json())) : application.fetch(request, env);
  },
};
