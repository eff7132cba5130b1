// Instances of both releases on one storage at the same time: a shared store, or a storage with one fenced owner.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { generator } from '../js/support/random.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { ids, indexedNotes, NOTES, put } from '../support/life-cycle.mjs';
import { CrashingStorage, jittery, until } from '../support/storage.mjs';
import { importRelease, ORDERS, open, range } from './releases.mjs';

const { TableName } = NOTES;
const isTaken = (error) => error.cause?.reason === 'taken';
const get = async (db, id) => (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead: true })).Item;

async function increment(db) {
  const update = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };
  return (await db.documentClient().update({ TableName, Key: { id: 'counter' }, ...update })).Attributes.n;
}

for (const [first, second] of ORDERS) {
  describe(`a shared store that ${first} has created, and ${second} joins`, () => {
    async function instances(t) {
      const store = new Store();
      const join = (release, template = NOTES) => {
        const storage = Object.assign(store.adapter(), { before: () => new Promise(setImmediate) });
        return open(t, release, { storage, template });
      };
      return { store, join, both: [await join(first), await join(second)] };
    }

    test('concurrent writes and checkpoints lose no increment', async (t) => {
      const { both, join } = await instances(t);
      const seen = [];
      const count = async (db) => {
        for (const n of range(150)) {
          seen.push(await increment(db));
          if (n % 50 === 25) await db.compact();
        }
      };
      await Promise.all(both.map(count));
      assert.equal(new Set(seen).size, 300);
      for (const db of [...both, await join(first), await join(second)]) {
        assert.deepEqual([(await get(db, 'counter')).n, await db.verify()], [300, []]);
      }
    });

    test('both read a long log in which only some slots have copies', async (t) => {
      const { both, join } = await instances(t);
      for (const n of range(100)) await put(both[Math.floor(n / 23) % 2], `${n}`);
      for (const release of [first, second]) assert.equal((await ids(await join(release))).length, 100);
    });

    test('both deliver the same stream records, whichever has numbered them', async (t) => {
      const { both, join } = await instances(t);
      await both[0].updateTable({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } });
      for (const n of range(12)) {
        await put(both[n % 2], `${n}`);
        if (n % 5 === 4) await both[n % 2].compact();
      }
      const delivered = { old: [], new: [] };
      for (const [release, records] of Object.entries(delivered)) {
        const handler = ({ Records }) => void records.push(...Records);
        await (await join(release)).streams.subscribe(TableName, handler, { startingPosition: 'TRIM_HORIZON' }).drained();
      }
      assert.equal(new Set(delivered.old.map(({ eventID }) => eventID)).size, 12);
      // 0.8.0 derives other IDs for a stream of this release.
      const compared = (records) => (first === 'old' ? records : records.map(({ eventID: _, ...record }) => record));
      assert.deepEqual(compared(delivered.new), compared(delivered.old));
    });

    test('an idle instance catches up with checkpoints and a new index', async (t) => {
      const { both, join } = await instances(t);
      const [idle] = both;
      await put(idle, 'a', { tag: 'x' });
      const busy = await join(second, indexedNotes());
      for (const id of 'bcd') {
        await put(busy, id, { tag: 'x' });
        await busy.compact();
      }
      await put(idle, 'e', { tag: 'x' });
      await until(
        async () => (await idle.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus === 'ACTIVE',
      );
      assert.deepEqual(await ids(idle, 'byTag'), [...'abcde']);
    });

    test("a snapshot in progress survives the other's garbage collection", async (t) => {
      const { both } = await instances(t);
      const [reader, writer] = both;
      const overwrite = async (letter) => {
        for (const n of range(40)) await put(writer, `${n}`, { text: letter + incompressibleString(100_000) });
        await writer.compact();
      };
      await overwrite('a');
      const chunks = [];
      for await (const chunk of reader.snapshotStream()) {
        if (chunks.push(chunk) === 1) for (const letter of 'bc') await overwrite(letter);
      }
      const copy = await (await importRelease(second)).Snowglobe.restore(Buffer.concat(chunks), { storage: 'memory' });
      t.after(() => copy.close());
      for (const n of range(40)) assert.equal((await get(copy, `${n}`)).text[0], 'a');
    });

    test('a deletion stops the instances of both', async (t) => {
      const { store, both, join } = await instances(t);
      for (const db of both) await increment(db);
      await (await importRelease(second)).Snowglobe.delete({ storage: store.adapter() });
      for (const db of both) await assert.rejects(increment(db), isTaken);
      assert.equal(await increment(await join(first)), 1);
    });
  });

  describe(`a fenced storage that ${second} takes over from ${first}`, () => {
    for (const [kind, request] of Object.entries({ write: increment, 'consistent read': (db) => get(db, 'counter') })) {
      test(`the former owner rejects a ${kind}`, async (t) => {
        const options = { storage: new CrashingStorage(), template: NOTES };
        const former = await open(t, first, options);
        await increment(former);
        const owner = await open(t, second, options);
        assert.equal(await increment(owner), 2);
        await owner.compact();
        await assert.rejects(request(former), isTaken);
        assert.equal(await increment(await open(t, first, options)), 3);
      });
    }

    test('racing writes and checkpoints lose no acknowledged write', async (t) => {
      for (const seed of range(20)) {
        const storage = new CrashingStorage();
        await (await open(t, first, { storage, template: NOTES })).close();
        const acknowledged = [];
        const write = async (release, at) => {
          for (const life of range(3)) {
            try {
              const db = await open(t, release, { storage: jittery(storage, seed * 6 + life * 2 + at) });
              for (const id of range(3).map((n) => `${release} ${life} ${n}`)) {
                await put(db, id);
                acknowledged.push(id);
                await db.compact();
              }
            } catch (error) {
              assert.match(`${error.reason ?? error.cause?.reason}`, /^(taken|busy)$/, `seed ${seed}: ${error}`);
            }
          }
        };
        await Promise.all([first, second].map(write));
        const stored = await ids(await open(t, second, { storage }));
        assert.notEqual(acknowledged.length, 0);
        assert.deepEqual(
          acknowledged.filter((id) => !stored.includes(id)),
          [],
          `seed ${seed}`,
        );
      }
    });
  });
}

const KEYS = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
const remove = async (release, storage) => (await importRelease(release)).Snowglobe.delete({ storage });

for (const [first, second] of ORDERS) {
  for (const [kind, overrides] of Object.entries({ 'shared store': {}, 'fenced storage': { create: undefined } })) {
    test(`in a ${kind}, ${second} rotates and deletes the data keys of ${first}`, async (t) => {
      const store = new Store();
      const storage = () => ({ ...store.adapter(), ...overrides });
      const join = (release, encryptionKey) => open(t, release, { storage: storage(), template: NOTES, encryptionKey });
      const wrapped = () => [...store.values.values()].filter((value) => value[8] === 5 && value[10] === 1).map(String);
      for (const id of ['first', 'recreated']) {
        await put(await join(first, KEYS[0]), id);
        for (const [at, release] of [second, first].entries()) {
          await (await join(release, KEYS[at])).changeKey(KEYS[at + 1]);
          assert.equal(new Set(wrapped()).size, 1);
          for (const reader of [first, second]) {
            await assert.rejects(join(reader, KEYS[at]), { reason: 'key' });
            assert.deepEqual(await ids(await join(reader, KEYS[at + 1])), [id]);
          }
        }
        await remove(second, storage());
        assert.equal(store.values.size, 1);
      }
    });
  }
}

test('both releases recreate an encrypted database at the same time', async (t) => {
  for (const seed of range(30)) {
    const store = new Store();
    const options = { storage: store.adapter(), template: NOTES, encryptionKey: KEYS[0] };
    await open(t, 'new', options);
    await remove('new', options.storage);
    const join = (release, at) => {
      const random = generator(3 * seed + at);
      const before = async () => {
        for (const _ of range(random.below(release === 'old' ? 4 + seed : 10))) await new Promise(setImmediate);
      };
      return open(t, release, { ...options, template: undefined, storage: Object.assign(store.adapter(), { before }) });
    };
    const all = await Promise.all(['old', 'new', 'new'].map(join));
    await Promise.all(all.map((db, at) => db.createTable({ ...NOTES, TableName: `Table${at}` })));
    for (const db of all) assert.equal((await db.listTables()).TableNames.length, 3, `seed ${seed}`);
  }
});

test('an opening of new does not cancel a second deletion by old, whose batch is not atomic', async (t) => {
  const store = new Store();
  const join = (storage = store.adapter()) => open(t, 'new', { storage, template: NOTES });
  await join();
  await remove('old', store.adapter());
  await put(await join(), 'deleted');
  const [deleter, opener] = [store.adapter(), store.adapter()];
  const { batch } = deleter;
  let opening;
  deleter.batch = async ([marker, tombstone]) => {
    deleter.batch = batch;
    await batch([marker]);
    await new Promise((resolve) => {
      opener.after = (_, key) => key === 'snowglobe/' && setImmediate(resolve);
      opening = join(opener);
    });
    await batch([tombstone]);
  };
  await remove('old', deleter);
  assert.deepEqual(await ids(await opening), []);
});
