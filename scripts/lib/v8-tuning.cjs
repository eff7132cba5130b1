// Preloaded into test files, and into the commands that they start. Most of them end before V8's optimising compilers pay for themselves,
// so this saves a tenth to a quarter of their CPU time.

const FLAGS = [
  '--invocation-count-for-turbofan=20000',
  '--no-turbo-inlining',
  '--semi-space-growth-factor=16',
  '--wasm-tiering-budget=30000000',
  // Browsers, Deno and workerd still validate the whole module.
  '--wasm-lazy-validation',
];

// V8's flags change between versions, so others are left alone.
if (process.version.startsWith('v26.') && require('node:worker_threads').isMainThread) {
  // Any flag invalidates the code cache of Node's own modules. On the command line, that would double the start-up time.
  for (const name of ['assert', 'child_process', 'crypto', 'fs/promises', 'http', 'stream/web', 'zlib'])
    require(`node:${name}`);
  require('node:v8').setFlagsFromString(FLAGS.join(' '));
}
