// A database with one secret item, and checks of its snapshots.

import assert from 'node:assert/strict';
import { Snowglobe } from 'snowglobe';
import { ID_TABLE } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const Item = { id: 1, text: 'the secret of Ada' };

export const keyOf = (byte) => new Uint8Array(32).fill(byte);
export const WRONG_KEY = { name: 'StorageError', reason: 'key' };

export const putSecret = (db) => db.documentClient().put({ TableName, Item });
export const bytesOf = async (stream) => new Response(stream).bytes();

export async function assertSecret(db) {
  assert.deepEqual((await db.documentClient().scan({ TableName })).Items, [Item]);
}

/** Asserts that only this key restores the snapshot, or without a key, that it is plain. */
export async function assertSnapshot(bytes, encryptionKey) {
  for (const text of [Item.text, TableName]) assert.equal(Buffer.from(bytes).includes(text), encryptionKey === undefined);
  if (encryptionKey !== undefined) {
    await assert.rejects(Snowglobe.restore(bytes, { storage: 'memory' }), WRONG_KEY);
    await assert.rejects(Snowglobe.restore(bytes, { storage: 'memory', encryptionKey: keyOf(99) }), WRONG_KEY);
  }
  await using restored = await Snowglobe.restore(bytes, { storage: 'memory', encryptionKey });
  await assertSecret(restored);
}
