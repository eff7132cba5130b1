import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, PostgresStorage } from 'snowglobe';
import { openKv } from 'snowglobe/kv';

test('a storage in place of the options is rejected with the remedy', async () => {
  const sql = Object.assign(() => {}, { unsafe() {} });
  for (const source of [new MemoryStorage(), new PostgresStorage(sql), sql])
    await assert.rejects(openKv(source).get('a'), { name: 'TypeError', message: /openKv\(\{ storage: adapter \}\)/ });
});
