// `snowglobe/cloudflare/client`: for a Worker that only calls objects. Its bundle has no wasm module.

export {
  type ConnectionOptions,
  connect,
  type DatabaseStatus,
  type ObjectConnection,
  type ObjectNamespace,
  type RequestEvent,
  type RequestEventHandler,
  type Shard,
  type ShardStatus,
  type StatusProblem,
} from '../integrations/cloudflare/cloudflare.js';
