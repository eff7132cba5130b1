// A client without the wasm module has its own list of the operations that it may retry.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { accessOf } from '../../../target/js/database/client/operations.js';

test('the client and the engine agree on which operations never write', async () => {
  const db = await Snowglobe.open({ storage: 'memory' });
  const { operations, isRead } = db.session.module;
  const reads = operations().filter((_, number) => isRead(number));
  assert.ok(reads.includes('Query') && !reads.includes('ExecuteStatement'));
  assert.deepEqual(
    operations().filter((name) => accessOf(name) === 'read'),
    reads,
  );
  await db.close();
});
