// Makes Miniflare start workerd with V8's `--single-threaded-gc`. Load it before Miniflare, or with `--require` for wrangler.
//
// Without the flag, workerd can spin forever on Linux. After each callback it runs V8's tasks until none is left, and the sweeper's task reposts
// itself until a background thread has swept. That thread can be waiting for a collection in another isolate, which needs the main thread.
// With two cores, it is the only one. To reproduce it, run the test of oversized requests in rpc-cases.mjs with:
//
//   MINIFLARE_WORKERD_V8_FLAGS='--stress-concurrent-allocation --no-single-threaded-gc'
//
// Miniflare 4 has no option for V8's flags, so its source is patched as it is loaded.

const assert = require('node:assert/strict');
const Module = require('node:module');

const MINIFLARE = /[\\/]miniflare[\\/]dist[\\/]src[\\/]index\.js$/;
const ANCHOR = 'function serializeConfig(config) {';
/** As in v8-tuning.cjs, and only where that is loaded, so not in benchmarks: most isolates end before optimised code pays for itself. */
const TUNING = ['--invocation-count-for-turbofan=20000', '--wasm-tiering-budget=100000000'];
const isTuned = require.resolve('../../scripts/lib/v8-tuning.cjs') in require.cache;
const flags = [
  '--single-threaded-gc',
  ...(isTuned ? TUNING : []),
  ...(process.env.MINIFLARE_WORKERD_V8_FLAGS?.match(/\S+/g) ?? []),
];

function withFlags(source) {
  assert.ok(source.includes(ANCHOR), 'Miniflare has changed: pass the V8 flags in another way');
  return source.replace(ANCHOR, `${ANCHOR} config.v8Flags = ${JSON.stringify(flags)};`);
}

/** Miniflare grows the buffer of a configuration by 4 KB, and copies all modules each time. */
const withLargerSteps = (source) => source.replace('MIN_SINGLE_SEGMENT_GROWTH = 4096', 'MIN_SINGLE_SEGMENT_GROWTH = 2 ** 22');

const compile = Module.prototype._compile;
Module.prototype._compile = function (source, filename, ...rest) {
  return compile.call(this, MINIFLARE.test(filename) ? withLargerSteps(withFlags(source)) : source, filename, ...rest);
};
