// The size of a deployed Worker. Wrangler does not minify by default, and Cloudflare's limit applies to the size with gzip.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workerSizes } from '../../../bench/worker-size.mjs';
import { assertSize } from '../../support/size-limits.mjs';
import { NEEDS_MODULE } from '../core/support.mjs';

test('a Worker with snowglobe/cloudflare stays within its size limit', NEEDS_MODULE, async (t) => {
  const [, bytes] = await workerSizes();
  assert.ok(bytes > 1_000_000, `${bytes} bytes cannot include the wasm module`);
  assertSize(t, 'Worker, gzip', bytes);
});
