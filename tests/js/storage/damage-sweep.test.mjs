// Deletes, truncates and flips a bit in each stored value of a closed database, one at a time.
// `SWEEP_BITS=50` flips that many bits per value, and covers every state in every storage.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  encryptionKey,
  ids,
  LAYOUTS,
  put,
  range,
  TableName,
  temporaryDirectory,
  withDatabase,
} from '../support/layouts.mjs';

const BITS = Number(process.env.SWEEP_BITS ?? 1);
const ITEMS = 12;
/** Items of 1 KB in a block of 8 KB. */
const BLOCK_ITEMS = 9;
const template = {
  ...ID_TABLE,
  GlobalSecondaryIndexes: [ADD_INDEX.GlobalSecondaryIndexUpdates[0].Create],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};

const putMost = (db) => Promise.all(range(ITEMS - 1).map((id) => put(db, id)));
const putAll = (db) => putMost(db).then(() => put(db, ITEMS - 1));

const STATES = {
  'journal only': (options) => withDatabase({ ...options, template }, putAll),
  checkpointed: async (options) => {
    await withDatabase({ ...options, template }, async (db) => {
      await db.compact();
      await putMost(db);
      db.session.persistence.touch(true);
    });
    await withDatabase(options, (db) => put(db, ITEMS - 1));
  },
  compacted: (options) => withDatabase({ ...options, template }, (db) => putAll(db).then(() => db.compact())),
  restored: async (options) => {
    const snapshot = await withDatabase({ storage: 'memory', template }, (db) => putAll(db).then(() => db.snapshot()));
    await (await Snowglobe.restore(snapshot, options)).close();
  },
};

/** Each returns the options of a database, and a function that lends its storage. */
const inStore = (layout, rest) => () => {
  const storage = LAYOUTS[layout](new Store());
  return [{ storage, ...rest }, (use) => use(storage)];
};
const STORAGES = {
  locked: inStore('locked'),
  fenced: inStore('fenced'),
  encrypted: inStore('locked', { encryptionKey }),
  directory: async (t) => {
    const directory = await temporaryDirectory(t);
    const lend = async (use) => {
      const storage = await DirectoryStorage.open(directory);
      return use(storage).finally(() => storage.close());
    };
    return [{ storage: { directory } }, lend];
  },
};

async function contentsOf(db) {
  const { LatestStreamArn: StreamArn } = (await db.describeTable({ TableName })).Table;
  const records = [];
  for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
    const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    records.push(...(await db.getRecords({ ShardIterator })).Records);
  }
  return [(await db.scan({ TableName })).Items, (await db.scan({ TableName, IndexName: 'byId' })).Items, records];
}

/** The contents, or the reason why they cannot be read. */
function read(options) {
  const verified = (db) =>
    contentsOf(db).catch(async (error) => {
      assert.notDeepEqual(await db.verify(), []);
      throw error.cause;
    });
  return withDatabase(options, verified).catch((error) => error.reason ?? Promise.reject(error));
}

/** Yields a title, the damaged value, and the offset of a flipped bit. Byte 20 is in the head of a segment. */
function* damages(value, salt) {
  yield ['deleted'];
  yield ['truncated', value.subarray(0, [0, value.length >> 1, value.length - 1][salt % 3])];
  const spread = range(BITS).map((step) => Math.floor((value.length * (step + 0.9)) / BITS));
  for (const at of new Set([salt % 2 ? 20 : salt % 12, ...spread].filter((at) => at < value.length))) {
    yield [`byte ${at}`, value.map((byte, offset) => (offset === at ? byte ^ (1 << ((at + salt) % 8)) : byte)), at];
  }
}

/** The number of batches that end before the offset `at` of the journal value `key`. */
function batchesBefore(key, value, at, isEncrypted) {
  const [headerBytes, headBytes] = isEncrypted ? [28, 16] : [12, 20];
  let batches = Number.parseInt(key.split('-')[1], 16) - 1;
  for (let end = headerBytes; ; batches += 1) {
    end += headBytes + Buffer.from(value).readUInt32LE(end);
    if (end > at) return batches;
  }
}

/** The fewest items that a flipped bit may leave. The batches have the table, most items, and the last item. */
function leastItems(key, value, at, isEncrypted) {
  if (key.includes('/journal/') && at >= 12) return [undefined, 0, ITEMS - 1][batchesBefore(key, value, at, isEncrypted)];
  const isInBlock = key.includes('/segment/') && value[10] === 3 && at > 20;
  return isInBlock ? ITEMS - BLOCK_ITEMS : ITEMS;
}

async function assertSalvage(options, expected, least, title) {
  const storage = LAYOUTS.locked(new Store());
  const report = await Snowglobe.salvage(options, { storage }).catch((error) => {
    assert.deepEqual([error.reason, least], ['damaged', undefined], `${title}: ${error.stack}`);
  });
  if (report === undefined) return;
  await withDatabase({ ...options, storage }, async (db) => {
    if (report.losses.length === 0 && report.damagedJournal === undefined)
      return assert.deepEqual(await contentsOf(db), expected, title);
    const found = await ids(db);
    assert.ok(least !== ITEMS && found.length >= (least ?? 0), `${title}: ${found.length} items`);
    assert.deepEqual(await ids(db, 'byId'), found, title);
  });
}

/** The states differ little between storages. */
const DEFAULT_STATES = {
  locked: scaled(['journal only', 'checkpointed', 'compacted'], undefined),
  fenced: ['journal only'],
  encrypted: ['journal only', 'restored'],
  directory: ['checkpointed'],
};

for (const [position, [kind, create]] of Object.entries(STORAGES).entries()) {
  for (const [state, write] of Object.entries(STATES)) {
    if (process.env.SWEEP_BITS === undefined && DEFAULT_STATES[kind]?.includes(state) === false) continue;
    test(`${kind}, ${state}: damage is detected, and a flipped bit costs at most its block or the rest of the journal`, async (t) => {
      t.mock.method(console, 'warn', () => {});
      const [options, lend] = await create(t);
      await write(options);
      const expected = await read(options);
      assert.deepEqual(
        expected.map(({ length }) => length),
        [ITEMS, ITEMS, ITEMS],
      );
      const keys = await lend((storage) => storage.list(''));
      for (const [index, key] of keys.entries()) {
        const value = await lend((storage) => storage.get(key));
        for (const [damage, changed, at] of damages(value, position + index)) {
          const title = `${key}, ${damage}`;
          await lend((storage) => (changed === undefined ? storage.delete(key) : storage.put(key, changed)));
          const found = await read(options);
          if (found !== 'damaged') assert.deepEqual(found, title === 'snowglobe/key, deleted' ? 'key' : expected, title);
          else
            await assertSalvage(
              options,
              expected,
              at === undefined ? undefined : leastItems(key, value, at, kind === 'encrypted'),
              title,
            );
        }
        await lend((storage) => storage.put(key, value));
      }
      assert.deepEqual(await lend((storage) => storage.list('')), keys, 'no opening has written');
    });
  }
}
