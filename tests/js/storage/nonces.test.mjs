// AES-GCM must never repeat a nonce with one key. Decryption works even if it does, so no round trip would notice.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { load } from '../support/compiled.mjs';

const { CHUNK_BYTES, encodeValue } = await load('database/archive/value.js');
const { EncryptedStorage } = await load('database/storage/encryption/encrypted-storage.js');
const { wrapKey } = await load('database/storage/encryption/wrapped-key.js');

const KEY = new Uint8Array(32).fill(1);
/** The ciphertext of zeros is the key stream, which repeats exactly if the key and the nonce do. */
const ZEROS = new Uint8Array(32);
const TAG_BYTES = 16;
const CHECKSUM_BYTES = 4;

const keyStreamOf = (sealed) => sealed.subarray(-ZEROS.length - TAG_BYTES, -TAG_BYTES);

function assertDistinct(values) {
  const texts = values.map((value) => Buffer.from(value).toString('hex'));
  assert.deepEqual([...new Set(texts)], texts);
}

const open = (storage, session) =>
  EncryptedStorage.open(storage, 'db', KEY, { deletedTerm: -1, sampleKeys: async () => [] }, async () => {}, session);

// With `WebSocketPair`, the package takes Node for workerd.
for (const api of ['node:crypto', 'WebCrypto']) {
  const select = (t) => {
    if (api === 'WebCrypto') globalThis.WebSocketPair = undefined;
    t.after(() => delete globalThis.WebSocketPair);
  };

  test(`${api}: no two frames share a key stream, across openings and copies of a storage`, async (t) => {
    select(t);
    const storage = new MemoryBucket();
    const first = await open(storage);
    const openings = [first, await open(storage), await open(storage.copy()), await open(storage, first.session)];
    for (const { dataKey } of openings) assert.deepEqual(dataKey, first.dataKey);
    const values = await Promise.all([...openings, ...openings].map((opening) => opening.encrypt('db/value', ZEROS)));
    assertDistinct(values.map(keyStreamOf));
  });

  test(`${api}: no two chunks of archive values share a key stream`, async (t) => {
    select(t);
    const encode = () => encodeValue('shop/value', {}, new Uint8Array(2 * CHUNK_BYTES), KEY);
    const stride = CHUNK_BYTES + TAG_BYTES + CHECKSUM_BYTES;
    const chunksOf = (value) => [0, stride].map((offset) => value.subarray(0, -offset - CHECKSUM_BYTES));
    assertDistinct([await encode(), await encode()].flatMap(chunksOf).map(keyStreamOf));
  });

  test(`${api}: no two wrapped keys share a key stream`, async (t) => {
    select(t);
    const wrap = () => wrapKey({ key: ZEROS, isWhole: true }, KEY);
    assertDistinct([await wrap(), await wrap()].map(keyStreamOf));
  });
}

test('each database has its own data key', async () => {
  assertDistinct([await open(new MemoryBucket()), await open(new MemoryBucket())].map(({ dataKey }) => dataKey));
});
