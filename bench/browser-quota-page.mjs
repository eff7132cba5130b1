// Imports messages into IndexedDB with Snowglobe or Dexie, and reports how much of the origin's quota they use.

import { Snowglobe } from '/pkg/dist/entries/browser.js';

const TableName = 'Messages';
const IMPORTED_TOGETHER = 500;
const BATCH_ITEMS = 25;
const INDEXED = ['thread', 'sender'];

/** Returns a generator of messages with about 900 bytes of JSON. Their words have the frequencies of an English text. */
async function messageSource() {
  const words = (await (await fetch('/LICENSE-APACHE')).text()).toLowerCase().match(/[a-z]+/g);
  let state = 1;
  const below = (limit) => {
    state = (state * 48_271) % 0x7fffffff;
    return state % limit;
  };
  const text = (length) => Array.from({ length }, () => words[below(words.length)]).join(' ');
  const address = () => `user${below(200)}@example.com`;
  let sentAt = Date.UTC(2026, 0);
  return () => {
    sentAt += 1 + below(600_000);
    return {
      id: Array.from({ length: 32 }, () => below(16).toString(16)).join(''),
      thread: `thread-${below(3_000)}`,
      sender: address(),
      recipients: Array.from({ length: 1 + below(3) }, address),
      sentAt,
      subject: text(3 + below(6)),
      body: text(10 + below(180)),
      flags: { read: below(4) > 0, starred: below(20) === 0 },
    };
  };
}

async function openDexie() {
  const { Dexie } = await import('./node_modules/dexie/dist/modern/dexie.mjs');
  const db = new Dexie('messages', { chromeTransactionDurability: 'strict', cache: 'disabled' });
  db.version(1).stores({ messages: ['id', ...INDEXED.map((name) => `[${name}+sentAt]`)].join() });
  await db.open();
  return { write: (items) => db.messages.bulkPut(items), close: () => db.close() };
}

const tableWith = (ProjectionType) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    ...['id', ...INDEXED].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    { AttributeName: 'sentAt', AttributeType: 'N' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: INDEXED.map((AttributeName) => ({
    IndexName: AttributeName,
    KeySchema: [
      { AttributeName, KeyType: 'HASH' },
      { AttributeName: 'sentAt', KeyType: 'RANGE' },
    ],
    Projection: { ProjectionType },
  })),
});

async function openSnowglobe(projection) {
  const db = await Snowglobe.open({ name: 'messages', storage: 'indexeddb' });
  if ((await db.listTables({})).TableNames.length === 0) await db.createTable(tableWith(projection));
  const doc = db.documentClient();
  async function write(items) {
    const requests = items.map((Item) => ({ PutRequest: { Item } }));
    const batches = [];
    while (requests.length > 0)
      batches.push(doc.batchWrite({ RequestItems: { [TableName]: requests.splice(0, BATCH_ITEMS) } }));
    for (const { UnprocessedItems } of await Promise.all(batches)) {
      if (UnprocessedItems[TableName]) throw new Error('a batch has unprocessed items');
    }
  }
  return { write, close: () => db.close() };
}

const settled = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = request.oncomplete = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

/** Runs `work` in a transaction on the origin's only object store. */
async function inStore(mode, work) {
  const [{ name }] = await indexedDB.databases();
  const database = await settled(indexedDB.open(name));
  const [store] = database.objectStoreNames;
  const transaction = database.transaction(store, mode);
  const result = work(transaction.objectStore(store));
  await settled(transaction);
  database.close();
  return result;
}

async function usageAfter(ms) {
  await new Promise((resolve) => setTimeout(resolve, ms));
  // Chromium measures again only after a commit. No key is a number.
  await inStore('readwrite', (store) => store.delete(0));
  return (await navigator.storage.estimate()).usage;
}

/** The bytes of Snowglobe's values, by the second component of their keys. */
async function storedBytes() {
  const [keys, values] = await inStore('readonly', (store) => [store.getAllKeys(), store.getAll()]);
  const bytes = {};
  for (const [at, key] of keys.result.entries()) {
    const kind = key.split('/')[1];
    bytes[kind] = (bytes[kind] ?? 0) + values.result[at].length;
  }
  return bytes;
}

/** Without a `projection`, it measures Dexie. */
export async function run({ count, projection }) {
  const open = () => (projection ? openSnowglobe(projection) : openDexie());
  const message = await messageSource();
  const db = await open();
  for (let done = 0; done < count; done += IMPORTED_TOGETHER) {
    await db.write(Array.from({ length: Math.min(IMPORTED_TOGETHER, count - done) }, message));
  }
  const usage = [await usageAfter(0), await usageAfter(1_000), await usageAfter(9_000)];
  await db.close();
  const again = await open();
  usage.push(await usageAfter(1_000));
  await again.close();
  return { usage, stored: projection && (await storedBytes()) };
}
