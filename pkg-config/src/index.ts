/// <reference lib="esnext.disposable" preserve="true" />
// The package's public surface. An entry per host says where the wasm module is and re-exports this.

export { Regions } from './api/regions.js';
export * from './common.js';
export { Cluster } from './emulator/cluster/cluster.js';
export { Faults } from './emulator/cluster/faults.js';
export { Metrics } from './emulator/metrics/metrics.js';
