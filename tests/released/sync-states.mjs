// Replicas with the states that replica.json lacks, and the optional fields of the sync messages.
// `node tests/released/sync-states.mjs` wrote replica-states.json and sync-messages.json on the build of d2c99c2f. They are never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, range } from '../js/support/layouts.mjs';
import { loseResponse, offline, openClient, partition, startSite, TASKS, TableName, tableOf } from '../js/sync/support.mjs';
import { until } from '../support/storage.mjs';
import { encodeValues, writeJson } from './values.mjs';

export const NOTES = tableOf('Notes', { book: 'S', page: 'N' });
export const LARGE_ITEMS = range(30).map((id) => ({ list: 'large', id: `${id}`.padStart(2, '0'), text: 'x'.repeat(12_000) }));

/** The server of both fixtures. Its rule throws for the lists in `failing`, and grants no access to those in `denied`. */
export async function startServer(t, tables = {}) {
  const [failing, denied] = [new Set(['broken']), new Set()];
  const authorize = ({ Key: { list } }) => {
    if (failing.has(list)) throw new Error('a defect');
    return !denied.has(list) && (list === 'shared' ? 'read' : 'write');
  };
  const validate = ({ changes }) => changes[0].newItem.id !== 'invalid' || 'Invalid task';
  const site = await startSite(t, { template: [TASKS, NOTES], hasStream: false, authorize, validate });
  for (const Item of LARGE_ITEMS) await site.doc.put({ TableName, Item });
  for (const [name, items] of Object.entries(tables))
    for (const Item of items) await site.db.putItem({ TableName: name, Item });
  return { ...site, failing, denied };
}

/** The argument of `startServer` for a server in the same state. */
async function tablesOf({ db }) {
  const tables = {};
  for (const name of (await db.listTables()).TableNames)
    tables[name] = (await db.scan({ TableName: name })).Items.filter(({ list }) => list?.S !== 'large');
  return tables;
}

/** `prepare` brings a replica into a state, and may return the values to keep. `entries` must be among its stored lines. */
async function replica(t, entries, prepare) {
  const [store, site] = [new Store(), await startServer(t)];
  const storage = LAYOUTS.fenced(store);
  const client = await openClient(t, site, { storage, compression: false });
  await client.add('counter');
  await client.sync.now();
  const values = await prepare(client, site, { store, storage });
  await client.db.close();
  for (const entry of entries) assert.ok(Buffer.concat([...(values ?? store.values).values()]).includes(entry), entry);
  return { server: await tablesOf(site), values: encodeValues(values ?? store.values) };
}

async function withdrawn({ add, network, sync }) {
  network.intercept = offline;
  for (const id of ['withdrawn', 'withdrawn', 'counter']) await add(id);
  await sync.withdraw((await sync.pending())[0].id);
}

/** An accepted transaction that `home` reflects and `work` does not. Its third table has no subscription left. */
async function divided({ doc, network, sync }, site) {
  const notes = { TableName: 'Notes', Key: { book: 'diary' } };
  for (const subscription of [partition('work'), notes]) await sync.subscribe(subscription);
  await sync.now();
  const increment = (TableName, Key) => ({
    Update: { TableName, Key, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 10 } },
  });
  const counters = ['home', 'work'].map((list) => increment(TableName, { list, id: 'counter' }));
  await doc.transactWrite({ TransactItems: [...counters, increment('Notes', { book: 'diary', page: 1 })] });
  await sync.unsubscribe(notes);
  network.intercept = (text, deliver) => deliver(text).finally(() => site.failing.add('work'));
  await assert.rejects(sync.now());
}

/** A crash between the seal and the deletion. */
async function sealed({ sync }, _, { store, storage }) {
  let values;
  storage.after = () => {
    if (Buffer.concat([...store.values.values()]).includes('"tsignOut"')) values ??= new Map(store.values);
  };
  await sync.signOut();
  return values;
}

/** Records the last exchange of `play` whose request has `field`. `server` is the state in which a server repeats its response. */
async function exchange(t, field, play, options) {
  const site = await startServer(t);
  const client = await openClient(t, site, options);
  await play(client, site);
  const { request, response } = client.network.log.findLast(({ request }) => request.includes(field));
  await client.db.close();
  return { server: await tablesOf(client.network.site), request: JSON.parse(request), response: JSON.parse(response) };
}

async function mixedPull({ sync }, site) {
  for (const list of ['home', 'shared', 'broken']) await site.put('first', { list });
  await assert.rejects(sync.now());
}

async function lostPushResponse({ add, network, sync }) {
  await sync.now();
  for (const id of ['counter', 'invalid']) await add(id);
  network.intercept = (text, deliver) => (text.includes('"push"') ? loseResponse(text, deliver) : deliver(text));
  await assert.rejects(sync.now());
}

/** The second push follows an accepted write that no pull has confirmed. With `isLost`, it goes to a server that lacks that write. */
const secondPush = (t, isLost) => async (client) => {
  const { add, network, sync } = client;
  network.intercept = (text, deliver) => (text.includes('"push"') ? deliver(text) : offline());
  await add('counter');
  await assert.rejects(sync.now());
  if (isLost) network.site = await startServer(t);
  await add('counter', 10);
  await assert.rejects(sync.now());
};

async function refusedPull({ network, sync }) {
  network.intercept = (text, deliver) => (text.includes('large') && !text.includes(':32768') ? 'Too large' : deliver(text));
  for (const _refusal of range(3)) await assert.rejects(sync.now());
  network.intercept = (text, deliver) => deliver(text).finally(() => (network.intercept = offline));
  await assert.rejects(sync.now());
}

const fullReplica = ({ network }) => until(() => network.log.some(({ request }) => request.includes('isPaused')));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const t = { after() {} };
  await writeJson('replica-states', {
    withdrawn: await replica(t, ['"isWithdrawn":true'], withdrawn),
    divided: await replica(t, ['"includes":["', '"kNotes"'], divided),
    sealed: await replica(t, ['"tsignOut"'], sealed),
  });
  const partitions = [partition('large')];
  const storage = LAYOUTS.fenced(Object.assign(new Store(), { quota: 200_000 }));
  await writeJson('sync-messages', {
    pages: await exchange(t, 'broken', mixedPull, { partitions: ['home', 'shared', 'broken'].map((list) => partition(list)) }),
    receipts: await exchange(t, '"pull":[],"writers":[{', lostPushResponse),
    after: await exchange(t, '"after"', secondPush(t, false)),
    lostWrite: await exchange(t, '"after"', secondPush(t, true)),
    bytesMax: await exchange(t, '"bytesMax"', refusedPull, { partitions }),
    isPaused: await exchange(t, '"isPaused"', fullReplica, {
      partitions,
      storage,
      compression: false,
      auto: true,
      pollMs: 100,
    }),
  });
  process.exit();
}
