// The databases behind one interface. All have the same cache size, read the table consistently, and acknowledge a write once it is on disk.
// `put` is for a single writer, and `putConcurrently` and `putBatch` share commits. `scan` continues after an item, in the database's own order.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { documentStore } from '../document-store.mjs';
import { TABLE_DEFINITION } from '../snowglobe-subject.mjs';

const INDEXED_TABLE = {
  ...TABLE_DEFINITION,
  AttributeDefinitions: [
    ...TABLE_DEFINITION.AttributeDefinitions,
    { AttributeName: 'seller', AttributeType: 'S' },
    { AttributeName: 'placedAt', AttributeType: 'N' },
    { AttributeName: 'invoice', AttributeType: 'S' },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'bySeller',
      KeySchema: [
        { AttributeName: 'seller', KeyType: 'HASH' },
        { AttributeName: 'placedAt', KeyType: 'RANGE' },
      ],
      Projection: { ProjectionType: 'ALL' },
    },
    {
      IndexName: 'byInvoice',
      KeySchema: [{ AttributeName: 'invoice', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'KEYS_ONLY' },
    },
  ],
};

/**
 * Group commit, as an application would add it: concurrent writes share one call of `commit`. Without it, SQLite would flush once
 * per write, and LevelDB could combine only as many writes as Node has threads.
 */
function groupCommit(commit) {
  let group;
  let committed;
  const commitAfter = async (previous) => {
    await previous;
    await new Promise(setImmediate);
    const items = group;
    group = undefined;
    await commit(items);
  };
  const putBatch = (items) => {
    if (group === undefined) {
      group = [];
      committed = commitAfter(committed);
    }
    group.push(...items);
    return committed;
  };
  return { putBatch, putConcurrently: (item) => putBatch([item]) };
}

async function snowglobe({ build, directory, cacheBytes, isIndexed }) {
  const { Snowglobe } = await import(build === 'snowglobe' ? build : pathToFileURL(join(build, 'dist/entries/node.js')));
  const db = await Snowglobe.open({ storage: { directory }, durability: 'strict', cacheBytes });
  await db.createTable(isIndexed ? INDEXED_TABLE : TABLE_DEFINITION);
  return documentStore(db.documentClient());
}

async function betterSqlite3({ directory, cacheBytes, isIndexed }) {
  const { default: Database } = await import('better-sqlite3');
  const database = new Database(join(directory, 'orders.db'));
  database.pragma('locking_mode = EXCLUSIVE');
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = FULL');
  database.pragma(`cache_size = -${cacheBytes / 1024}`);
  const columns = isIndexed ? ['seller', 'placedAt', 'invoice', 'body'] : ['body'];
  // A rowid table, as SQLite recommends for rows above a twentieth of a page.
  database.exec(`CREATE TABLE orders (pk TEXT, sk TEXT, ${columns}, PRIMARY KEY (pk, sk))`);
  if (isIndexed)
    database.exec('CREATE INDEX bySeller ON orders (seller, placedAt); CREATE INDEX byInvoice ON orders (invoice)');
  const upsert = database.prepare(
    `INSERT INTO orders VALUES (?, ?, ${columns.map(() => '?')})
     ON CONFLICT (pk, sk) DO UPDATE SET ${columns.map((column) => `${column} = excluded.${column}`)}`,
  );
  const put = isIndexed
    ? (item) => upsert.run(item.pk, item.sk, item.seller, item.placedAt, item.invoice, JSON.stringify(item))
    : (item) => upsert.run(item.pk, item.sk, JSON.stringify(item));
  const select = (clauses) => database.prepare(`SELECT body FROM orders WHERE ${clauses}`).pluck();
  // The casts keep SQLite from planning a statement again whenever its limit is bound.
  const limit = 'LIMIT CAST(? AS INTEGER)';
  const byKey = select('pk = ? AND sk = ?');
  const byCollection = select(`pk = ? AND sk >= ? ORDER BY sk ${limit}`);
  const bySeller = isIndexed && select(`seller = ? AND placedAt >= ? ORDER BY placedAt ${limit}`);
  const page = select(`rowid > ifnull((SELECT rowid FROM orders WHERE pk = ? AND sk = ?), 0) ORDER BY rowid ${limit}`);
  const parse = (body) => JSON.parse(body);
  return {
    get: ({ pk, sk }) => parse(byKey.get(pk, sk)),
    query: ({ pk, sk }, count) => byCollection.all(pk, sk, count).map(parse),
    queryIndex: (seller, since, count) => bySeller.all(seller, since, count).map(parse),
    scan: (last, count) => page.all(last?.pk, last?.sk, count).map(parse),
    put,
    ...groupCommit(database.transaction((items) => items.forEach(put))),
  };
}

async function classicLevel({ directory, cacheBytes }) {
  const { ClassicLevel } = await import('classic-level');
  const database = new ClassicLevel(directory, { valueEncoding: 'json', cacheSize: cacheBytes });
  await database.open();
  const keyOf = ({ pk, sk }) => `${pk}\x00${sk}`;
  const highWaterMarkBytes = 1024 * 1024;
  return {
    // Faster than `get`, which goes through the thread pool.
    get: (key) => database.getSync(keyOf(key)),
    query: (key, limit) => database.values({ gte: keyOf(key), lt: `${key.pk}\x01`, limit, highWaterMarkBytes }).all(),
    scan: (last, limit) => database.values({ gt: last ? keyOf(last) : '', limit, highWaterMarkBytes }).all(),
    put: (item) => database.put(keyOf(item), item, { sync: true }),
    ...groupCommit((items) => {
      const batch = database.batch();
      for (const item of items) batch.put(keyOf(item), item);
      return batch.write({ sync: true });
    }),
  };
}

export const PEERS = { 'better-sqlite3': betterSqlite3, 'classic-level': classicLevel };

export const supportsIndexes = (name) => PEERS[name] !== classicLevel;

/** Unless `plan.name` is a peer, `plan.build` is `snowglobe` or the directory of another build of the package. */
export const openStore = (plan) => (PEERS[plan.name] ?? snowglobe)(plan);
