// An upgrade that is not idempotent: version 2 multiplies each price by 100. Its writes outgrow the memory for them, so an attempt stores segments.

import assert from 'node:assert/strict';
import { attribute, KEYS_ONLY, key } from './definitions.mjs';
import { incompressibleString } from './incompressible.mjs';
import { scaled } from './scale.mjs';
import { CrashingStorage } from './storage.mjs';

export const TableName = 'Prices';
export const COUNT = scaled(24, 48);
const TEXT_BYTES = 30_000;
export const DATA_BYTES = COUNT * TEXT_BYTES;
export const FAILURE = new Error('the upgrade fails');

const PRICES = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N'), attribute('price', 'N')],
  KeySchema: [key('id')],
  GlobalSecondaryIndexes: [{ IndexName: 'byPrice', KeySchema: [key('price')], Projection: KEYS_ONLY }],
};

const IDS = Array.from({ length: COUNT }, (_, id) => id);

async function insert(db) {
  const doc = db.documentClient({ params: { TableName } });
  await Promise.all(IDS.map((id) => doc.put({ Item: { id, price: 5, text: incompressibleString(TEXT_BYTES, id) } })));
}

/** Version 2 of a new database also inserts the items. */
export async function multiply(db, fromVersion = 1, factor = 100) {
  if (fromVersion === 0) await insert(db);
  const doc = db.documentClient({ params: { TableName } });
  for (const id of IDS) {
    const { Item } = await doc.get({ Key: { id }, ConsistentRead: true });
    await doc.put({ Item: { ...Item, price: Item.price * factor } });
  }
}

/** A small cache also limits the writes that are buffered. */
const COMMON = { template: PRICES, cacheBytes: 200_000 };
/** The options of the releases. `old` also suits earlier releases of the package. */
export const RELEASES = {
  old: { ...COMMON, version: 1 },
  new: { ...COMMON, version: 2, upgrade: multiply },
  failing: { ...COMMON, version: 2, upgrade: (db, from) => multiply(db, from).then(() => Promise.reject(FAILURE)) },
};

export async function visit(Snowglobe, options, use = () => {}) {
  const db = await Snowglobe.open(options);
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** Stores version 1. */
export const create = (Snowglobe, options) => visit(Snowglobe, { ...RELEASES.old, ...options }, insert);

async function pricesOf(db, IndexName) {
  const prices = [];
  for (let page; page === undefined || page.LastEvaluatedKey !== undefined;) {
    page = await db.documentClient().scan({ TableName, IndexName, ExclusiveStartKey: page?.LastEvaluatedKey });
    prices.push(...page.Items.map(({ price }) => price));
  }
  return prices;
}

/** Checks that the table and its index have exactly the items of the stored version, and returns that. */
export async function wholeVersion(db) {
  const version = await db.version();
  if (version === 0 && !(await db.listTables()).TableNames.includes(TableName)) return 0;
  const expected = version === 0 ? [] : IDS.map(() => (version === 1 ? 5 : 500));
  assert.deepEqual([await pricesOf(db), await pricesOf(db, 'byPrice'), await db.verify()], [expected, expected, []]);
  return version;
}

/** The number of segments among `keys` that a compacted database does not use, apart from its catalog. */
export async function garbageOf(db, keys) {
  const names = new Set(keys.filter((name) => name.includes('/segment/')).map((name) => name.replace(/\.\d+$/, '')));
  return names.size - 1 - (await db.storageStats()).segments;
}

/** Opens what an interruption has left, as the release of its version does. Returns that version, after the check for garbage. */
export async function recovered(Snowglobe, options) {
  const version = await visit(Snowglobe, options, wholeVersion);
  await visit(Snowglobe, { ...RELEASES.old, ...options, version: version || 1 }, async (db) => {
    // Without a lock, only a writer deletes anything.
    await db.createTable({ ...PRICES, TableName: 'Later' });
    await db.compact();
    assert.equal(await garbageOf(db, await options.storage.list('')), 0);
    if (version > 0) await wholeVersion(db);
  });
  return version;
}

/** One change fails, and the storage keeps working. With the tear `'late'`, that change takes effect at `arrive()`. */
class FailingStorage extends CrashingStorage {
  #count = 0;
  hasFailed = false;
  arrive = () => {};

  constructor({ failAt, ...options }) {
    super(options);
    for (const method of ['put', 'delete', 'batch']) {
      this[method] = async (...given) => {
        const args = structuredClone(given);
        const apply = () => CrashingStorage.prototype[method].apply(this, args);
        if (++this.#count !== failAt) return apply();
        this.hasFailed = true;
        if (this.tear === 'all') await apply();
        if (this.tear === 'late') this.arrive = apply;
        throw new Error('the write fails');
      };
    }
  }
}

const FAULTS = { crash: CrashingStorage, failure: FailingStorage };

/**
 * Upgrades a copy of `entries` once for each change of the storage, which gets the `fault`. `Reader` opens each result. Returns the
 * versions that it has found.
 */
export async function interruptEverywhere({
  Snowglobe,
  Reader = Snowglobe,
  entries,
  isExclusive,
  fault,
  tear,
  options,
  release = RELEASES.new,
}) {
  const storageOf = (Storage, more) => Object.assign(new Storage(more), { isExclusive });
  const versions = new Set();
  for (let failAt = 1; ; failAt += 1) {
    const storage = storageOf(FAULTS[fault], { entries: new Map(entries), failAt, tear });
    const db = await Snowglobe.open({ ...release, ...options, storage }).catch(() => {});
    const hasFailed = storage.dead || storage.hasFailed;
    await db?.close().catch(() => {});
    const reopened = {
      ...options,
      storage: fault === 'crash' ? storageOf(CrashingStorage, { entries: storage.entries }) : storage,
    };
    try {
      if (!hasFailed) return [...versions.add(await recovered(Reader, reopened))].sort();
      const version = await recovered(Reader, reopened);
      versions.add(version);
      if (db !== undefined) assert.equal(version, 2, 'the opening has succeeded');
      if (tear !== 'late') continue;
      await storage.arrive();
      await visit(Reader, reopened, async (later) => {
        assert.equal(await wholeVersion(later), version);
        await later.describeTable({ TableName: 'Later' });
      });
    } catch (error) {
      throw new Error(`after a ${fault} at change ${failAt}: ${error.message}`, { cause: error });
    }
  }
}
