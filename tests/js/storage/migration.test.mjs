// A database of an earlier format is migrated by its first write. The power fails at every change meanwhile.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { mock, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ENCRYPTION_KEY, OPTIONS, read } from '../../released/program.mjs';
import { isFullScale, scaled } from '../../support/scale.mjs';
import { AppendingStorage, CrashingStorage, isRoot } from '../../support/storage.mjs';

const FIXTURES = new URL('../../released/fixtures/', import.meta.url);
/** Formats 2 to 9. Those from 5 on are encrypted. */
const RELEASES = ['f818af5', '22eaf85', 'fcc2ca9', 'ca6b90c', 'd216dd7', 'f8baf74', '0660215', 'b84d15f'];

async function fixture(release) {
  const file = async (name) => JSON.parse(await readFile(new URL(`${release}/${name}`, FIXTURES), 'utf8'));
  const { release: _, isEncrypted, ...before } = await file('expected.json');
  const values = (await file('indexeddb.json')).map(({ key, value }) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
  return { before, entries: new Map(values), options: { ...OPTIONS, ...(isEncrypted && { encryptionKey: ENCRYPTION_KEY }) } };
}

// A torn root is told of.
mock.method(console, 'warn', () => {});

const steps = [1, 2, 3].map((n) => (db) => db.documentClient().put({ TableName: 'Readings', Item: { sensor: 70 + n } }));

/** Everything that there is to read after each number of steps. */
async function statesOf({ entries, options }) {
  const db = await Snowglobe.open({ ...options, storage: new CrashingStorage({ entries: new Map(entries) }) });
  const states = [await read(db)];
  for (const step of steps) {
    await step(db);
    states.push(await read(db));
  }
  await db.close();
  return states;
}

async function live(options, storage, from = 0) {
  let answered = from;
  const db = await Snowglobe.open({ ...options, storage });
  try {
    for (const step of steps.slice(from)) {
      await step(db);
      answered += 1;
    }
  } catch (error) {
    assert.ok(storage.dead, String(error));
  }
  await db.close().catch(() => assert.ok(storage.dead));
  return answered;
}

async function stored(options, storage) {
  const db = await Snowglobe.open({ ...options, storage });
  const found = await read(db);
  assert.deepEqual(await db.verify(), []);
  await db.close();
  return found;
}

/** The place of `found` among `states`. */
function placeOf(found, states, when) {
  const text = JSON.stringify(found);
  const at = states.findIndex((state) => JSON.stringify(state) === text);
  assert.ok(at >= 0, `${when}: what is found was never there`);
  return at;
}

test('the loss of the only root after a migration is damage', async () => {
  for (const release of RELEASES.slice(0, 2)) {
    const { entries, options } = await fixture(release);
    const storage = new AppendingStorage({ entries });
    await live(options, storage, steps.length - 1);
    await storage.delete([...entries.keys()].find(isRoot));
    await assert.rejects(Snowglobe.open({ ...options, storage }), { reason: 'damaged' }, release);
  }
});

const TEARS = ['nothing', 'part', 'all'];

for (const [at, release] of RELEASES.entries()) {
  // Format 2 takes another path than the rest, which share theirs. At the reduced scale, the storages take turns there.
  const cases = [CrashingStorage, AppendingStorage].flatMap((Storage, kind) => {
    if (!isFullScale && at > 0 && kind !== at % 2) return [];
    return (at === 0 && isFullScale ? TEARS : [TEARS[(at + kind) % 3]]).map((tear) => ({ Storage, tear }));
  });
  for (const [turn, { Storage, tear }] of cases.entries()) {
    test(`power fails while format ${at + 2} is migrated, leaving ${tear} of a change: ${Storage.name}`, async () => {
      const { before, entries, options } = await fixture(release);
      const legacy = (storage) => [...entries.keys()].filter((key) => !/\/(key$|term\/)/.test(key) && storage.entries.has(key));
      const states = await statesOf({ entries, options });
      assert.deepEqual(states[0], before);
      const whole = new Storage({ entries: new Map(entries) });
      assert.equal(await live(options, whole), steps.length);
      assert.deepEqual(legacy(whole), []);
      // At the reduced scale, the cases that share a path divide its changes among them.
      const stride = scaled(at === 0 ? cases.length : RELEASES.length - 1, 1);
      assert.ok(whole.changes >= stride, `${whole.changes} changes`);
      for (let failAt = 1 + ((at + turn) % stride); failAt <= whole.changes; failAt += stride) {
        const storage = new Storage({ entries: new Map(entries), failAt, tear });
        const answered = await live(options, storage);
        const next = storage.recover();
        const found = placeOf(await stored(options, next), states, `change ${failAt}`);
        assert.ok(found === answered || found === answered + 1, `change ${failAt}: ${answered} answered, ${found} found`);
        assert.equal(await live(options, next, found), steps.length);
        // An earlier release would open what it knows, without the writes that were answered since.
        if (found < steps.length || at === 0) assert.deepEqual(legacy(next), [], `change ${failAt}: after the next write`);
        assert.deepEqual(await stored(options, next.recover()), states.at(-1), `change ${failAt}: the life after`);
      }
    });
  }
}

test('with relaxed durability too, the first write is answered when everything is stored anew', async () => {
  const { entries, options } = await fixture(RELEASES[0]);
  const states = await statesOf({ entries, options });
  const storage = new CrashingStorage({ entries: new Map(entries) });
  const db = await Snowglobe.open({ ...options, storage, durability: 'relaxed' });
  await steps[0](db);
  // A page that is left now has no time to store a whole database.
  assert.deepEqual(await stored(options, storage.recover()), states[1]);
  await db.close();
});
