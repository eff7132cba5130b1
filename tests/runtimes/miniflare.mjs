// Miniflare for all tests and benchmarks. Imported directly, it starts a workerd that can hang.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import '../support/workerd-flags.cjs';

// An import would first scan its 4 MB for the names of the exports, which takes longer than loading it.
const miniflare = createRequire(import.meta.url)('miniflare');

export const { Miniflare, serializeConfig } = miniflare;

assert.ok(miniflare.serializeConfig({}).includes('--single-threaded-gc'), 'workerd would start without its V8 flags');
