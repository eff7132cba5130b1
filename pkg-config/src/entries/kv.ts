// `snowglobe/kv` for Node, Deno and Bun. Its declarations serve all hosts.
import { DatabaseClosedError, type OpenOptions, Snowglobe } from 'snowglobe';
import type { ObjectNamespace } from '../integrations/cloudflare/object-ids.js';
import { openOnHost } from '../kv/kv.js';
import type { ClientSource, Kv, KvOptions } from '../kv/types.js';

export type { Kv, KvEntry, KvQuery, KvTransaction } from './kv-client.js';
export { betterAuthStorage, KvConflictError, keyvStore, kvEntries, kvQuery, kvTable, unstorageDriver } from './kv-client.js';

// Only development servers have bindings here, so other programs do not load their client.
const connect = async (binding: ObjectNamespace, name: string) =>
  (await import('./cloudflare-client.js')).connect(binding, name);

/**
 * Returns a key-value store synchronously. Opening errors, including an invalid source, reject its calls. `await using`
 * closes it. The source is one of these:
 *
 * - The options of `Snowglobe.open()`, except `template`. The store opens the database, and creates its table. Browsers default to
 *   IndexedDB, other hosts need a `storage`, and Cloudflare Workers do not accept options.
 * - The binding of a `KvObject`, which is short for `connect(binding, 'snowglobe')`.
 * - A database or document client in which you have created the table `kvTable`.
 *
 * A directory defaults to `followers: true`, so that several processes and reloaded modules can open it. In Deno and under Node's
 * permission model, that needs `--allow-net`; otherwise pass `followers: false`. With `durability: 'relaxed'`, it has no followers.
 *
 * In a page, the store uses `snowglobe/core`. Without a `name`, it shares the database `snowglobe` with `Snowglobe.open()`, and while
 * the store owns that database, it has only core's features.
 */
export function openKv(
  source?: Omit<OpenOptions, 'template'> | ObjectNamespace | ClientSource,
  options?: KvOptions,
): Kv & AsyncDisposable {
  return openOnHost(source, options, { Snowglobe, connect }, DatabaseClosedError);
}
