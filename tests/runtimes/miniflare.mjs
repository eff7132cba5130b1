// Miniflare for all tests and benchmarks. Imported directly, it starts a workerd that can hang.

import assert from 'node:assert/strict';
import '../support/workerd-flags.cjs';
import { serializeConfig } from 'miniflare';

export { Miniflare } from 'miniflare';

assert.ok(serializeConfig({}).includes('--single-threaded-gc'), 'workerd would start without its V8 flags');
