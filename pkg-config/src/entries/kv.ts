// `snowglobe/kv` for Node, Deno and Bun. Its declarations serve all hosts.
import { DatabaseClosedError, type OpenOptions, Snowglobe } from 'snowglobe';
import type { ObjectNamespace } from '../integrations/cloudflare/object-ids.js';
import { openOnHost } from '../integrations/kv/kv.js';
import type { ClientSource, Kv, KvOptions } from '../integrations/kv/types.js';

export { betterAuthStorage, type Kv, KvConflictError, type KvEntry, keyvStore, kvTable, unstorageDriver } from './kv-client.js';

// Only development servers have bindings here, so other programs do not load their client.
const connect = async (binding: ObjectNamespace, name: string) =>
  (await import('./cloudflare-client.js')).connect(binding, name);

/**
 * Returns a key-value store. Opening errors reject its calls.
 *
 * @param source options of `Snowglobe.open()`, which need a `storage` outside browsers; the binding of a `KvObject`; or a database or
 * document client that has the table `kvTable`
 */
export function openKv(source?: Omit<OpenOptions, 'template'> | ObjectNamespace | ClientSource, options?: KvOptions): Kv {
  return openOnHost(source, options, { Snowglobe, connect }, DatabaseClosedError);
}
