// The databases of the YCSB and overwrite sections. All have the same cache size, read consistently, and acknowledge a write once it is on disk.
// A record is an object with an `id`. `scan` returns up to `limit` records that follow an id in the database's own order.

import { Snowglobe } from 'snowglobe';
import { CACHE_BYTES, SNOWGLOBE_OPTIONS } from './sizes.mjs';

/**
 * Group commit, as an application would add it: concurrent writes share one call of `commit`. Without it, SQLite would flush once
 * per write, and LevelDB could combine only as many writes as Node has threads.
 */
function grouped(commit) {
  let group;
  let previous;
  return (record) => {
    if (group === undefined) {
      const records = [];
      const done = (async (before) => {
        await before;
        await new Promise(setImmediate);
        group = undefined;
        await commit(records);
      })(previous);
      group = { records, done };
      previous = done;
    }
    group.records.push(record);
    return group.done;
  };
}

async function snowglobe(directory, { cacheBytes }) {
  const TableName = 'usertable';
  const db = await Snowglobe.open({ ...SNOWGLOBE_OPTIONS, cacheBytes, storage: { directory } });
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  const doc = db.documentClient();
  const put = (Item) => doc.put({ TableName, Item });
  return {
    name: 'snowglobe',
    get: async (id) => (await doc.get({ TableName, Key: { id }, ConsistentRead: true })).Item,
    scan: async (id, Limit) => (await doc.scan({ TableName, ExclusiveStartKey: { id }, Limit, ConsistentRead: true })).Items,
    put,
    putConcurrently: put,
    close: () => db.close(),
  };
}

async function betterSqlite3(path, { cacheBytes }) {
  const { default: Database } = await import('better-sqlite3');
  const database = new Database(path);
  database.pragma('locking_mode = EXCLUSIVE');
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = FULL');
  database.pragma(`cache_size = -${cacheBytes / 1024}`);
  // A rowid table: in a WITHOUT ROWID table, each record of this size would take an overflow page.
  database.exec('CREATE TABLE usertable (id TEXT PRIMARY KEY, body TEXT)');
  const upsert = database.prepare('INSERT INTO usertable VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET body = excluded.body');
  const select = database.prepare('SELECT body FROM usertable WHERE id = ?').pluck();
  const range = database.prepare('SELECT body FROM usertable WHERE id > ? ORDER BY id LIMIT ?').pluck();
  const put = (record) => upsert.run(record.id, JSON.stringify(record));
  return {
    name: 'better-sqlite3',
    get: (id) => JSON.parse(select.get(id)),
    scan: (id, limit) => range.all(id, limit).map((body) => JSON.parse(body)),
    put,
    putConcurrently: grouped(database.transaction((records) => records.forEach(put))),
    close: () => database.close(),
  };
}

async function classicLevel(directory, { cacheBytes, isCompressible }) {
  const { ClassicLevel } = await import('classic-level');
  const database = new ClassicLevel(directory, { valueEncoding: 'json', cacheSize: cacheBytes, compression: isCompressible });
  await database.open();
  const operation = (value) => ({ type: 'put', key: value.id, value });
  return {
    name: 'classic-level',
    // Faster than `get`, which goes through the thread pool.
    get: (id) => database.getSync(id),
    scan: (id, limit) => database.values({ gt: id, limit, highWaterMarkBytes: 1024 * 1024 }).all(),
    put: (record) => database.put(record.id, record, { sync: true }),
    putConcurrently: grouped((records) => database.batch(records.map(operation), { sync: true })),
    close: () => database.close(),
  };
}

/** Snowglobe, and then every peer that is installed. YCSB's records are random, so compression would only cost time. */
export async function openStores(folder, options = { cacheBytes: CACHE_BYTES, isCompressible: false }) {
  const stores = [await snowglobe(`${folder}/snowglobe`, options)];
  for (const open of [betterSqlite3, classicLevel]) {
    try {
      stores.push(await open(`${folder}/${open.name}`, options));
    } catch (error) {
      console.log(`skipped: ${open.name}: ${error.message.split('\n')[0]}`);
    }
  }
  return stores;
}
