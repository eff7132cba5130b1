// A sync server and its replicas in one process, through the public API. Everything is closed when the test ends.

import { Snowglobe } from 'snowglobe';
import { openReplica } from 'snowglobe/sync';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { attribute, key } from '../../support/definitions.mjs';
import { scanAll } from '../../support/ledger.mjs';

/** `types` has the partition key and any sort key, such as `{ list: 'S', id: 'N' }`. */
export const tableOf = (TableName, types) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: Object.entries(types).map(([name, type]) => attribute(name, type)),
  KeySchema: Object.keys(types).map((name, at) => key(name, at === 0 ? 'HASH' : 'RANGE')),
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
});

export const TableName = 'Tasks';
export const TASKS = tableOf(TableName, { list: 'S', id: 'S' });
export const partition = (list = 'home') => ({ TableName, Key: { list } });
export const task = (id, more) => ({ list: 'home', id, ...more });

/** Shorthands for the table `Tasks` of a server's database or a replica. */
export function tasksOf(db) {
  const doc = db.documentClient();
  const items = () => scanAll(doc, TableName);
  return {
    db,
    doc,
    items,
    ids: async () => (await items()).map(({ id }) => id).sort(),
    put: (id, more, input) => doc.put({ TableName, Item: task(id, more), ...input }),
    add: (id, n = 1) =>
      doc.update({ TableName, Key: task(id), UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': n } }),
  };
}

/** Waits until the sync server of `db` has logged the direct writes. Its subscriptions are not part of the API. */
export async function drainSync(db) {
  for (const shared of db[Symbol.for('snowglobe.syncSubscriptions')]?.values() ?? []) {
    await shared.opening.current?.done.catch(() => {});
    await shared.subscription?.drained();
  }
}

/** Only the operations, as the AWS SDK's client has them. A server does not follow its tables. */
export const unfollowed = (db) =>
  Object.fromEntries(
    ['query', 'scan', 'transactGetItems', 'transactWriteItems'].map((name) => [name, (input) => db[name](input)]),
  );

/**
 * A server that lets everyone write, on a new database or on `db`. The other options go to `createSyncServer()`.
 * `drained()` waits until the direct writes are logged; with `hasStream: false`, they never are.
 */
export async function startSite(t, { db, template = [TASKS], hasStream = true, ...options } = {}) {
  db ??= await Snowglobe.open({ storage: 'memory', template: [...template, syncTable] });
  const server = createSyncServer({ db: hasStream ? db : unfollowed(db), template, authorize: () => 'write', ...options });
  const drained = () => drainSync(db);
  let closing;
  const close = () => (closing ??= drained().then(() => db.close()));
  t.after(close);
  return { ...tasksOf(db), server, template, drained, close };
}

export const offline = () => Promise.reject(new Error('offline'));
export const loseResponse = (text, deliver) => deliver(text).then(offline);

/**
 * A replica with `auto: false`, after a first round if it `isLoaded`. The other options go to `openReplica()`. A test controls its transport through `network`:
 * the `site`, the authenticated `user`, and `intercept(text, deliver)`. `log` has the text of each delivered exchange.
 */
export async function openClient(
  t,
  site,
  { user = 'ada', partitions = [partition()], open = openReplica, isLoaded, ...options } = {},
) {
  const network = { site, user: { id: user }, intercept: undefined, log: [] };
  async function deliver(request) {
    const response = await network.site.server.handle(request, network.user);
    network.log.push({ request, response });
    return response;
  }
  const transport = { send: (text) => (network.intercept ? network.intercept(text, deliver) : deliver(text)) };
  const db = await open({ storage: 'memory', template: site.template, user, auto: false, transport, ...options });
  t.after(() => db.close().catch(() => {}));
  for (const subscription of partitions) await db.sync.subscribe(subscription);
  if (isLoaded) await db.sync.now().then(() => network.log.splice(0));
  return { ...tasksOf(db), sync: db.sync, network };
}

/** The error names of a client's rejected writes. */
export const verdicts = async ({ sync }) => (await sync.rejected()).map(({ error }) => error.name);
