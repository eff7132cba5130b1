// The workloads of long-tasks.mjs. In a worker, this module is another tab of the same database.

import { paginateQuery, paginateScan, Snowglobe } from '/pkg/dist/entries/browser.js';

const COUNT = 30_000;
/** The requests of a loop. */
const REQUESTS = 5_000;
const BURST = 1_000;
const TableName = 'Mail';
const keySchema = (partitionKey) => [
  { AttributeName: partitionKey, KeyType: 'HASH' },
  { AttributeName: 'id', KeyType: 'RANGE' },
];
const table = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: keySchema('folder'),
  AttributeDefinitions: [
    { AttributeName: 'folder', AttributeType: 'S' },
    { AttributeName: 'id', AttributeType: 'N' },
  ],
};
const newIndex = {
  TableName,
  AttributeDefinitions: [{ AttributeName: 'sender', AttributeType: 'S' }, table.AttributeDefinitions[1]],
  GlobalSecondaryIndexUpdates: [
    { Create: { IndexName: 'bySender', KeySchema: keySchema('sender'), Projection: { ProjectionType: 'ALL' } } },
  ],
};
const inFolder = { TableName, KeyConditionExpression: 'folder = :f', ExpressionAttributeValues: { ':f': 'folder 0' } };
const fromSender = { TableName, FilterExpression: 'sender = :s', ExpressionAttributeValues: { ':s': 'sender 7' } };

const range = (length, make) => Array.from({ length }, (_, at) => make(at));
const text = range(20_000, (at) => ((at * at) % 4_999).toString(36)).join(' ');
const key = (id) => ({ folder: `folder ${id % 3}`, id });
// A put that changes nothing would not be stored.
const item = (id) => ({
  ...key(id),
  written: Date.now(),
  sender: `sender ${id % 100}`,
  body: text.substr((id * 997) % 60_000, 840),
});
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function expectCount(count, expected) {
  if (count !== expected) throw new Error(`Read ${count} items instead of ${expected}`);
}

async function readPages(pages, expected) {
  let count = 0;
  for await (const { Items } of pages) count += Items.length;
  expectCount(count, expected);
}

async function firstResult(doc, query, expected) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const stop = doc.live(query, resolve, reject);
  expectCount((await promise.finally(stop)).Items.length, expected);
}

const scanInParallel = (doc) =>
  Promise.all(range(30, (Segment) => doc.scan({ TableName, Segment: Segment % 3, TotalSegments: 3 })));

async function inBursts(request) {
  for (let from = 0; from < REQUESTS; from += BURST) await Promise.all(range(BURST, (at) => request(from + at)));
}

async function workload(name, work) {
  performance.mark(`workload:${name}`);
  const result = await work();
  await sleep(150);
  return result;
}

export async function run(storage) {
  const options = { name: 'mail', storage, template: table };
  await sleep(0);
  let db = await workload('Open, empty', () => Snowglobe.open(options));
  let doc = db.documentClient();
  const get = (id) => doc.get({ TableName, Key: key(id) });
  const put = (id) => doc.put({ TableName, Item: item(id) });
  const putBatch = (at) =>
    doc.batchWrite({ RequestItems: { [TableName]: range(25, (n) => ({ PutRequest: { Item: item(at * 25 + n) } })) } });

  await workload('Import in batches', async () => {
    for (let at = 0; at < COUNT / 25; at += 10) await Promise.all(range(10, (n) => putBatch(at + n)));
  });
  await workload('Puts, 1,000 at once', () => inBursts(put));
  if (storage !== 'memory') {
    await workload('Serving another tab', () => runOtherTab(options));
    await workload('Close', () => db.close());
    await runOtherTab(options);
    db = await workload('Open after a crash', () => Snowglobe.open({ ...options, durability: 'relaxed' }));
    doc = db.documentClient();
  }
  await workload('Loop of relaxed puts', async () => {
    for (let id = 0; id < REQUESTS; id++) await put(id);
  });
  await workload('Paginated scan, twice', async () => {
    await readPages(paginateScan({ client: doc }, fromSender), COUNT / 100);
    await readPages(paginateScan({ client: doc }, { TableName }), COUNT);
  });
  await workload('Paginated query', () => readPages(paginateQuery({ client: doc }, inFolder), COUNT / 3));
  await workload('30 pages at once', () => scanInParallel(doc));
  await workload('Loop of gets', async () => {
    for (let id = 0; id < REQUESTS; id++) await get(id);
  });
  await workload('Gets, 1,000 at once', () => inBursts(get));
  await workload('Live scan with a filter', () => firstResult(doc, fromSender, COUNT / 100));
  await workload('Live query of 10,000 items', () => firstResult(doc, inFolder, COUNT / 3));
  await workload('Live scan of all items', () => firstResult(doc, { TableName }, COUNT));
  await workload('Backfill', async () => {
    await db.updateTable(newIndex);
    while ((await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus !== 'ACTIVE') await sleep(50);
  });
  await workload('`verify()`', () => db.verify());
  await workload('`compact()`', () => db.compact());
  const snapshot = await workload('`snapshot()`', () => db.snapshot());
  await workload('DeleteTable', () => db.deleteTable({ TableName }));
  const copy = await workload('`restore()`', () => Snowglobe.restore(snapshot, { name: 'copy', storage }));
  await db.close();
  await workload('Close the restored copy', () => copy.close());
}

/** It ends without closing the database, so as the owner it leaves a journal to replay. */
function runOtherTab(options) {
  const worker = new Worker(import.meta.url, { type: 'module', name: JSON.stringify(options) });
  return new Promise((onmessage, onerror) => Object.assign(worker, { onmessage, onerror })).finally(() => worker.terminate());
}

async function useInWorker(options) {
  const db = await Snowglobe.open(options);
  const doc = db.documentClient();
  await scanInParallel(doc);
  await Promise.all(range(COUNT, (id) => doc.put({ TableName, Item: item(id) })));
  await firstResult(doc, { TableName }, COUNT);
}

if (!('document' in globalThis)) useInWorker(JSON.parse(self.name)).then(() => postMessage('done'), reportError);
