// `snowglobe/cloudflare/client`: for a Worker that only calls objects. Its bundle has no wasm module.

// An application's declaration files can name a result's type only through an entry that the compiler has loaded.
export type {} from '../index.js';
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
