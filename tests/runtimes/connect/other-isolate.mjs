// A second copy of the package, with its own state and wasm instance, stands for another isolate. See `bundleWithCopy()` in workers.mjs.

export { DurableObjectStorage, R2Storage, Snowglobe } from 'snowglobe';
export { SnowglobeObject } from 'snowglobe/cloudflare';
