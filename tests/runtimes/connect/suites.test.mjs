// The API tests on one Durable Object, which is reset before a seeded share of the requests. `RESET_SHARE=1` resets it before each.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { defineSuites } from './suites.mjs';

const RESET_SHARE = Number(process.env.RESET_SHARE ?? scaled(0.01, 0.1));

const counts = defineSuites({ RESET_SHARE });

test('the objects were reset between requests', async (t) => {
  const { requests, resets, instances } = await counts();
  t.diagnostic(`${requests} requests, ${resets} resets`);
  assert.ok(resets >= (requests * RESET_SHARE) / 2 && instances > resets);
});
