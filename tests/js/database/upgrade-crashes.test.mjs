// An atomic upgrade is interrupted at every change of its storage. tests/gradual/upgrades.test.mjs opens the results with the previous release.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { mock, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ENCRYPTION_KEY, OPTIONS, read } from '../../released/program.mjs';
import { create, FAILURE, interruptEverywhere, RELEASES, visit } from '../../support/prices.mjs';
import { CrashingStorage } from '../../support/storage.mjs';

for (const level of ['warn', 'error']) mock.method(console, level, () => {});

const LOCKS = { 'with a lock': true, 'without a lock': false };
const ENCRYPTED = { encryptionKey: ENCRYPTION_KEY, durability: 'relaxed' };

for (const [lock, isExclusive] of Object.entries(LOCKS)) {
  const cases = [
    ['a crash before a change', { fault: 'crash', tear: 'nothing' }],
    ['a crash after a change, encrypted and relaxed', { fault: 'crash', tear: 'all', options: ENCRYPTED }],
    ['a change that fails', { fault: 'failure', tear: 'nothing' }],
    ['a change that fails, but takes effect', { fault: 'failure', tear: 'all' }],
    // A lock is only released once every write has settled.
    ...(isExclusive ? [] : [["a change that arrives after the next owner's checkpoint", { fault: 'failure', tear: 'late' }]]),
  ];
  for (const [title, plan] of cases) {
    test(`${lock}: ${title} leaves one whole version`, async () => {
      const storage = Object.assign(new CrashingStorage(), { isExclusive });
      await create(Snowglobe, { ...plan.options, storage });
      assert.deepEqual(await interruptEverywhere({ Snowglobe, entries: storage.entries, isExclusive, ...plan }), [1, 2]);
    });
  }

  test(`${lock}: a new database that crashes in its first upgrade is not damaged`, async () => {
    // No template precedes the attempt.
    const upgrade = (db) => db.createFrom(template).then(() => RELEASES.new.upgrade(db, 0));
    const { template } = RELEASES.new;
    const plan = { fault: 'crash', tear: 'all', release: { ...RELEASES.new, template: undefined, upgrade } };
    assert.deepEqual(await interruptEverywhere({ Snowglobe, entries: [], isExclusive, ...plan }), [0, 2]);
  });
}

/** Formats 2 to 9. Those from 5 on are encrypted. */
const LEGACY = ['f818af5', '22eaf85', 'fcc2ca9', 'ca6b90c', 'd216dd7', 'f8baf74', '0660215', 'b84d15f'];

for (const [at, release] of LEGACY.entries()) {
  test(`format ${at + 2} is the base of an upgrade`, async () => {
    const file = async (name) =>
      JSON.parse(await readFile(new URL(`../../released/fixtures/${release}/${name}`, import.meta.url)));
    const values = (await file('indexeddb.json')).map(({ key, value }) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
    const options = { ...OPTIONS, ...((await file('expected.json')).isEncrypted && { encryptionKey: ENCRYPTION_KEY }) };
    const storageOf = (more) =>
      Object.assign(new CrashingStorage({ entries: new Map(values), ...more }), { isExclusive: at % 2 === 0 });
    const stateOf = (storage) => visit(Snowglobe, { ...options, storage }, async (db) => [await db.version(), await read(db)]);
    const change = (db) => db.documentClient().put({ TableName: 'Readings', Item: { sensor: 77 } });
    const upgrade = (storage, step) => visit(Snowglobe, { ...options, storage, version: 1, upgrade: step });

    const storage = storageOf();
    const before = await stateOf(storage);
    await assert.rejects(
      upgrade(storage, (db) => change(db).then(() => Promise.reject(FAILURE))),
      FAILURE,
    );
    assert.deepEqual(await stateOf(storage), before);
    await upgrade(storage, change);
    const after = await stateOf(storage);
    assert.equal(after[0], 1);
    assert.notDeepEqual(after[1], before[1]);

    for (let failAt = 1, isDead = true; isDead; failAt += 1) {
      const crashing = storageOf({ failAt, tear: 'all' });
      await upgrade(crashing, change).catch(() => {});
      isDead = crashing.dead;
      const state = await stateOf(storageOf({ entries: crashing.entries }));
      assert.deepEqual(state, state[0] === 0 && isDead ? before : after, `a crash at change ${failAt}`);
    }
  });
}
