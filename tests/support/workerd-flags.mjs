// V8's flags for workerd, which Miniflare and Wrangler read from MINIFLARE_WORKERD_V8_FLAGS.
//
// Without `--single-threaded-gc`, workerd can spin forever on Linux. After each callback it runs V8's tasks until none is left, and the sweeper's
// task reposts itself until a background thread has swept. That thread can be waiting for a collection in another isolate, which needs the main
// thread. With two cores, it is the only one. To reproduce it, run the test of oversized requests in rpc-cases.mjs with:
//
//   MINIFLARE_WORKERD_V8_FLAGS='--stress-concurrent-allocation --no-single-threaded-gc'

import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/** As in v8-tuning.cjs, and only where that is loaded, so not in benchmarks: most isolates end before optimised code pays for itself. */
const TUNING = ['--invocation-count-for-turbofan=20000', '--wasm-tiering-budget=100000000'];
const isTuned = require.resolve('../../scripts/lib/v8-tuning.cjs') in require.cache;

export const V8_FLAGS = [
  '--single-threaded-gc',
  ...(isTuned ? TUNING : []),
  ...(process.env.MINIFLARE_WORKERD_V8_FLAGS?.match(/\S+/g) ?? []),
];
