// Prints the memory that one write of a large value takes in a new process, in multiples of its size. It needs `--expose-gc`.
// Wasm memory never shrinks, so its growth is its peak. JavaScript's live memory is sampled after each large copy.

import { wasmMemoryBytes } from '../support/wasm-memory.mjs';
import { largeSamples, VALUE_BYTES_MAX } from './large-samples.mjs';

const { openKv } = await import('snowglobe/kv');

const [directory, key] = process.argv.slice(2);
// The clone has flat strings.
const value = structuredClone(largeSamples()[key]);

function liveBytes() {
  // The first collection only schedules the release of buffers.
  gc();
  gc();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const kv = openKv({ storage: directory === 'memory' ? directory : { directory } });
await kv.set('small', 1);
const before = { js: liveBytes(), wasm: wasmMemoryBytes() };
const samples = [];
const sample = () => samples.push({ js: liveBytes() - before.js, wasm: wasmMemoryBytes() - before.wasm });
for (const name of ['set', 'slice']) {
  const copy = Uint8Array.prototype[name];
  Uint8Array.prototype[name] = function (...args) {
    const result = copy.apply(this, args);
    if ((result ?? args[0]).length > VALUE_BYTES_MAX / 2) sample();
    return result;
  };
}
await kv.set(key, value);
await kv.close();
sample();
console.log(JSON.stringify(samples.map(({ js, wasm }) => [js, wasm].map((bytes) => +(bytes / VALUE_BYTES_MAX).toFixed(2)))));
