// `snowglobe/cloudflare/client`: for a Worker that only calls objects. Its bundle has no wasm module.

export { connect, type ObjectConnection, type ObjectNamespace, type Shard } from '../cloudflare/cloudflare.js';
