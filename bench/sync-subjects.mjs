// A client and its server in memory. Each subject gets the server's items, and `exchange(text, handle)` as its network.

import { randomUUID } from 'node:crypto';
import { pathToFileURL } from 'node:url';

/** `directory` is that of another build of the package. */
export async function snowglobe(items, exchange, directory) {
  const load = (name, file) => import(directory ? pathToFileURL(`${directory}/dist/${file}`) : name);
  const { Snowglobe } = await load('snowglobe', 'entries/node.js');
  const { openReplica } = await load('snowglobe/sync', 'sync.js');
  const { createSyncServer, syncTable } = await load('snowglobe/sync/server', 'sync-server.js');
  const TableName = 'Tasks';
  const template = [
    {
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: ['list', 'id'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
      KeySchema: [
        { AttributeName: 'list', KeyType: 'HASH' },
        { AttributeName: 'id', KeyType: 'RANGE' },
      ],
    },
  ];
  const db = await Snowglobe.open({ storage: 'memory', template: [...template, syncTable] });
  const server = createSyncServer({ db, template, authorize: () => 'write' });
  const transport = { send: (text) => exchange(text, (request) => server.handle(request, { id: 'ada' })) };
  const replica = await openReplica({ storage: 'memory', template, user: 'ada', auto: false, transport });
  const [local, remote] = [replica.documentClient(), db.documentClient()];
  for (const Item of items) await remote.put({ TableName, Item });
  await replica.sync.subscribe({ TableName, Key: { list: items[0].list } });
  const get = async (doc, { list, id }) => (await doc.get({ TableName, Key: { list, id } })).Item;
  return {
    connect: () => replica.sync.now(),
    pull: () => replica.sync.now(),
    disconnect() {},
    insert: (Item) => local.put({ TableName, Item }),
    overwrite: (Item) => local.put({ TableName, Item }),
    get: (item) => get(local, item),
    putOnServer: (Item) => server.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] }),
    getOnServer: (item) => get(remote, item),
    close: () => Promise.all([replica.close(), db.close()]),
  };
}

/** With its default of 100, RxDB's load takes nearly three times as long. 10,000 gains nothing. */
const RXDB_BATCH_SIZE = 1000;

/** Without dev mode or schema validation. The server is a collection behind the handler of RxDB's own WebSocket server. */
export async function rxdb(items, exchange) {
  const { createRxDatabase, rxStorageInstanceToReplicationHandler } = await import('rxdb/plugins/core');
  const { replicateRxCollection } = await import('rxdb/plugins/replication');
  const { getRxStorageMemory } = await import('rxdb/plugins/storage-memory');
  const properties = {
    list: { type: 'string' },
    id: { type: 'string', maxLength: 5 },
    done: { type: 'boolean' },
    n: { type: 'number' },
    title: { type: 'string' },
  };
  const schema = { version: 0, primaryKey: 'id', type: 'object', properties, required: ['id'] };
  async function open() {
    const db = await createRxDatabase({ name: `bench-${randomUUID()}`, storage: getRxStorageMemory(), multiInstance: false });
    return (await db.addCollections({ tasks: { schema } })).tasks;
  }
  const [local, remote] = [await open(), await open()];
  await remote.bulkInsert(items);
  const server = rxStorageInstanceToReplicationHandler(remote.storageInstance, remote.conflictHandler, remote.database.token);
  function endpoint(method) {
    const handle = async (text) => JSON.stringify(await server[method](...JSON.parse(text)));
    return {
      batchSize: RXDB_BATCH_SIZE,
      handler: async (...input) => JSON.parse(await exchange(JSON.stringify(input), handle)),
    };
  }
  const replication = replicateRxCollection({
    collection: local,
    replicationIdentifier: 'bench',
    autoStart: false,
    pull: endpoint('masterChangesSince'),
    push: endpoint('masterWrite'),
  });
  const get = async ({ storageInstance }, { id }) => (await storageInstance.findDocumentsById([id], false))[0];
  return {
    connect: () => replication.start().then(() => replication.awaitInSync()),
    pull() {
      replication.reSync();
      return replication.awaitInSync();
    },
    disconnect: () => replication.pause(),
    insert: (item) => local.insert(item),
    // Faster than upsert().
    overwrite: async (item) => (await local.findOne(item.id).exec()).patch(item),
    get: (item) => get(local, item),
    putOnServer: (item) => remote.upsert(item),
    getOnServer: (item) => get(remote, item),
    async close() {
      await replication.remove();
      await Promise.all([local.database.remove(), remote.database.remove()]);
    },
  };
}
