// Processes are killed while they write.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killRounds } from '../../support/killed.mjs';
import { scaled } from '../../support/scale.mjs';

const ROUNDS = scaled(3, 20);

test('processes are killed under load, and each goes on with everything that was answered', async () => {
  assert.ok((await killRounds(ROUNDS)) > 50 * ROUNDS);
});
