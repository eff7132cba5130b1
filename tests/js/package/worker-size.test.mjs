// The size of a deployed Worker. Wrangler does not minify by default, and Cloudflare's limit applies to the size with gzip.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workerSizes } from '../../../bench/worker-size.mjs';
import { NEEDS_MODULE } from '../core/support.mjs';

/** The size reached, and a margin for other compiler versions. Lower it when the package shrinks. */
const WORKER_BYTES_MAX = 2_070_000;

test('a Worker with snowglobe/cloudflare stays within its size limit', NEEDS_MODULE, async (t) => {
  const [, bytes] = await workerSizes();
  t.diagnostic(`${bytes} bytes`);
  assert.ok(bytes > 1_000_000 && bytes <= WORKER_BYTES_MAX, `${bytes} bytes with gzip`);
});
