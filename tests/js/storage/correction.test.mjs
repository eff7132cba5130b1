// Salvage corrects single flipped bits.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { withFlippedBit } from '../../../target/js/base/flipped-bit.js';
import { correctValue } from '../../../target/js/database/storage/encryption/correction.js';
import { EncryptedStorage } from '../../../target/js/database/storage/encryption/encrypted-storage.js';
import { CorrectedReader } from '../../../target/js/deployments/salvage/corrected-reader.js';
import { withCorrectedLog } from '../../../target/js/deployments/salvage/opfs-log.js';
import { attribute, key as keyElement } from '../../support/definitions.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  encryptionKey,
  fill,
  flipBit,
  ids,
  keysIn,
  LAYOUTS,
  put,
  range,
  TableName,
  VARIANTS,
  withDatabase,
} from '../support/layouts.mjs';

/** Another bit in each byte. */
const bitsOf = (length) => range(length).map((at) => 8 * at + ((at + (at >> 3)) % 8));

const template = {
  ...ID_TABLE,
  AttributeDefinitions: [...ID_TABLE.AttributeDefinitions, attribute('sort'), attribute('local')],
  KeySchema: [keyElement('id'), keyElement('sort', 'RANGE')],
  LocalSecondaryIndexes: [
    { IndexName: 'local', KeySchema: [keyElement('id'), keyElement('local', 'RANGE')], Projection: { ProjectionType: 'ALL' } },
  ],
  GlobalSecondaryIndexes: [ADD_INDEX.GlobalSecondaryIndexUpdates[0].Create],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};

for (const [title, adapterOf, keys] of VARIANTS.filter(([title]) => !title.startsWith('fenced'))) {
  test(`${title}: a flipped bit in the root, the catalog and the head of every kind of segment loses nothing`, async () => {
    const [store, clock] = [new Store(), { now: Date.UTC(2030, 0) }];
    const options = { storage: adapterOf(store), clock: () => clock.now, ...keys };
    await withDatabase({ ...options, template }, async (db) => {
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } });
      await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
      for (const id of range(3)) {
        clock.now += 2_000;
        await put(db, id, { sort: 's', local: 'l', expiry: 2 ** 32 });
      }
      await db.compact();
    });
    const segments = keysIn(store, 'segment');
    for (const key of [...segments, ...keysIn(store, title.startsWith('shared') ? 'slot' : 'manifest')])
      flipBit(store, key, keys.encryptionKey ? 50 : 20);
    const { repaired, ...report } = await Snowglobe.salvage(options, { name: 'copy' });
    assert.deepEqual([report, await withDatabase({ ...options, name: 'copy' }, ids)], [{ losses: [], skipped: [] }, range(3)]);
    assert.ok(segments.filter((key) => repaired.includes(key)).length >= 7, `${repaired}`);
  });
}

test('any byte of a root, and of a catalog in several parts, is corrected; two flipped bits are left alone', async () => {
  const store = new Store();
  const storage = Object.assign(LAYOUTS.locked(store), { maxValueBytes: 64 });
  await withDatabase({ storage, template: ID_TABLE }, (db) => db.compact());
  const [root] = keysIn(store, 'manifest');
  const parts = keysIn(store, 'segment');
  assert.ok(parts.length > 1);
  for (const key of [root, ...parts]) {
    const value = store.values.get(key);
    const corrected = async (damaged) => {
      store.values.set(key, damaged);
      const reader = new CorrectedReader(storage, 'snowglobe', new Set());
      await reader.follow(await reader.get(root));
      return reader.get(key);
    };
    for (const bit of bitsOf(value.length)) {
      const once = withFlippedBit(value, bit);
      const twice = withFlippedBit(once, bit ^ 1);
      assert.deepEqual([await corrected(once), await corrected(twice)], [value, twice], `${key}, bit ${bit}`);
    }
    store.values.set(key, value);
  }
});

test('any byte of an encrypted value is corrected, and two flipped bits are damage', async () => {
  const store = new Store();
  const survey = { deletedTerm: -1, sampleKeys: async () => [] };
  const storage = await EncryptedStorage.open(LAYOUTS.locked(store), 'db', encryptionKey, survey, async () => {});
  storage.correct = (_name, ...value) => correctValue(...value);
  await storage.put('db/value', Uint8Array.from(range(37)));
  const value = store.values.get('db/value');
  for (const bit of bitsOf(value.length)) {
    store.values.set('db/value', withFlippedBit(value, bit));
    assert.deepEqual([...(await storage.get('db/value'))], range(37), `bit ${bit}`);
  }
  flipBit(store, 'db/value');
  await assert.rejects(storage.get('db/value'), { reason: 'damaged' });
});

test('the version of a rotated data key is corrected', async () => {
  const store = new Store();
  const options = { storage: LAYOUTS.fenced(store), encryptionKey };
  await fill(options, 0, 1);
  await withDatabase(options, (db) => db.changeKey(encryptionKey));
  const version = keysIn(store, 'ballot').at(-1);
  flipBit(store, version);
  await assert.rejects(Snowglobe.open(options), { reason: 'damaged' });
  assert.deepEqual(await Snowglobe.salvage(options, { name: 'copy' }), { losses: [], skipped: [], repaired: [version] });
});

test('any byte of the sealed directory log of an OPFS file is corrected', async () => {
  const intact = await readFile(new URL('../../released/opfs-v1.bin', import.meta.url));
  const [sealed, start] = [intact.readUInt32LE(12), intact.readUInt32LE(20) * 4_096];
  assert.ok(sealed > 0);
  for (const bit of bitsOf(sealed)) {
    const damaged = Buffer.from(withFlippedBit(intact, 8 * start + bit));
    const file = { read: (target, { at }) => damaged.copy(target, 0, at) };
    const log = Buffer.alloc(sealed);
    let corrections = 0;
    withCorrectedLog(
      file,
      () => corrections++,
      () => file.read(log, { at: start }),
    );
    assert.deepEqual([log, corrections], [intact.subarray(start, start + sealed), 1], `bit ${bit}`);
  }
});
