// The recovery drill in workerd: a spread database loses all Durable Object storage, and is restored from R2 alone.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { R2Storage, Snowglobe } from 'snowglobe';
import { generator } from '../js/support/random.mjs';
import { accountOf, audit, readBooks, transferOf } from '../support/ledger.mjs';
import { scaled } from '../support/scale.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const ACCOUNTS = 48;
const SHARDS_MIN = scaled(4, 16);
const TRANSFERS_PER_RESET = 20;
const KEY = Array.from({ length: 32 }, (_, n) => n);
const BAD_ITEM = { id: ACCOUNTS, balance: 1_000_000 };
const TRANSIENT = /^(InternalServerError|ServiceUnavailable|Transaction\w+Exception)$/;
const TIMEOUT_MS = 180_000;

const directory = await mkdtemp(join(tmpdir(), 'snowglobe-drill-'));
const modules = await bundle({ entryPoints: [here('../workerd/archived-bank.mjs')] });
const start = () =>
  startWorkerd({
    ...worker(modules, ['Bank', 'Plain'], { r2Buckets: ['BUCKET'], bindings: { KEY }, compatibilityFlags: ['nodejs_compat'] }),
    resourcePersistencePath: directory,
  });
let workerd = start();
after(async () => {
  await workerd.dispose();
  await rm(directory, { recursive: true });
});

async function send(...message) {
  const response = await workerd.dispatchFetch('http://localhost/', { method: 'POST', body: JSON.stringify(message) });
  const { result, error } = await response.json();
  if (error !== undefined) throw Object.assign(new Error(), error);
  return result;
}

async function retrying(...message) {
  for (const deadline = Date.now() + TIMEOUT_MS; ; await sleep(200)) {
    try {
      return await send(...message);
    } catch (error) {
      if (!TRANSIENT.test(error.name) || Date.now() > deadline) throw error;
    }
  }
}

const random = generator(1);
/** Each has its ledger entry, and the times at which it was sent and acknowledged. */
const transfers = [];

async function transfer() {
  const from = random.below(ACCOUNTS);
  const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
  const entry = { id: transfers.length, from, to, amount: 1 + random.below(50), memo: 'x'.repeat(600) };
  const record = { entry, sentAt: Date.now(), acknowledgedAt: Number.POSITIVE_INFINITY };
  transfers.push(record);
  if (transfers.length % TRANSFERS_PER_RESET === 0) await send('bank', 'reset', random.below(1_000));
  await retrying('bank', 'doc', 'transactWrite', transferOf(entry));
  record.acknowledgedAt = Date.now();
}

let badWriteAt;
let flushedAt;

before(async () => {
  for (let id = 0; id < ACCOUNTS; id += 1) await retrying('bank', 'doc', 'put', { TableName: 'Accounts', Item: accountOf(id) });
  let pauseMs = 0;
  const client = async () => {
    for (; ; await sleep(pauseMs)) await transfer();
  };
  // They end only by failing, as they do when workerd is killed.
  const clients = [client(), client(), client()];
  const drive = async () => {
    while ((await retrying('bank', 'db', 'shards')).length < SHARDS_MIN) await sleep(500);
    while (transfers.length < TRANSFERS_PER_RESET) await sleep(50, undefined, { ref: false });
    pauseMs = 200;
    await retrying('bank', 'db', 'flushArchive');
    await sleep(1_100);
    badWriteAt = Date.now();
    await retrying('bank', 'doc', 'put', { TableName: 'Accounts', Item: BAD_ITEM });
    flushedAt = Date.now();
    await retrying('bank', 'db', 'flushArchive');
  };
  await Promise.race([drive(), ...clients]);
  await workerd.dispose();
  await Promise.allSettled(clients);
  await rm(join(directory, 'do'), { recursive: true });
  workerd = start();
});

/** Objects and the test read the same clock, but workerd advances it only between events. */
const SKEW_MS = 50;

function check(books, at) {
  if (at === undefined) assert.deepEqual([books.accounts.pop(), books.index.pop()], [BAD_ITEM, BAD_ITEM]);
  audit(books, ACCOUNTS);
  const restored = new Map(books.ledger.map((entry) => [entry.id, entry]));
  for (const { entry, sentAt, acknowledgedAt } of transfers) {
    if (acknowledgedAt < (at === undefined ? flushedAt : at - SKEW_MS)) assert.deepEqual(restored.get(entry.id), entry);
    if (at !== undefined && sentAt >= badWriteAt) assert.equal(restored.get(entry.id), undefined);
  }
}

async function restoreIntoObjects(name, at) {
  assert.equal((await send(name, 'doc', 'scan', { TableName: 'Accounts' })).Count, 0);
  await send(name, 'db', 'restore', { from: 'bank', at });
  return readBooks({ scan: (input) => retrying(name, 'doc', 'scan', input) });
}

async function restoreIntoDirectory(name, at) {
  const archive = { storage: new R2Storage(await workerd.getR2Bucket('BUCKET')) };
  const options = { storage: { directory: join(directory, name) }, encryptionKey: Uint8Array.from(KEY) };
  const db = await Snowglobe.restore({ archive, from: await send('bank', 'id'), at }, options);
  return readBooks(db.documentClient()).finally(() => db.close());
}

async function drill(name, at) {
  const local = await restoreIntoDirectory(name, at);
  assert.deepEqual(await restoreIntoObjects(name, at), local);
  check(local, at);
}

test('restores the latest state into a directory, and into objects of the same name', () => drill('bank'));

test('restores the second before a bad write into a directory and into objects', () => drill('earlier', badWriteAt - 1_000));

test("destroy({ archive: 'delete' }) erases the archive of that database alone", async () => {
  const bucket = new R2Storage(await workerd.getR2Bucket('BUCKET'));
  const keysOf = async (name) => bucket.list(`${await send(name, 'id')}/`);
  await retrying('earlier', 'db', 'flushArchive');
  assert.notDeepEqual(await keysOf('earlier'), []);
  await send('earlier', 'destroy', { archive: 'delete' });
  assert.deepEqual(await keysOf('earlier'), []);
  assert.notDeepEqual(await keysOf('bank'), []);
});

test('Snowglobe.open() on a DurableObjectStorage uploads after its response', { timeout: TIMEOUT_MS }, async () => {
  await send('plain', 'putPlain', accountOf(0));
  const archive = { storage: new R2Storage(await workerd.getR2Bucket('BUCKET')) };
  let books;
  do {
    const db = await Snowglobe.restore({ archive, from: 'plain' }, { storage: 'memory' });
    books = await readBooks(db.documentClient()).finally(() => db.close());
  } while (books.accounts.length === 0);
  audit(books, 1);
});
