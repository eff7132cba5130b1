// `listTenants()`. A Worker cannot list the objects of a namespace, so it reads their archive.

import { expect, isRecord, rejectUnknown } from '../../../../base/checks.js';
import { listSources } from '../../../../database/archive/sources.js';
import { type ArchiveOptions, checkedKeys, type DatabaseOptions } from '../../../../database/options/options.js';
import { isStorageAdapter, type StorageAdapter } from '../../../../database/storage/adapter.js';
import { openObjectBucket } from '../../../../deployments/archive/bucket.js';
import { isNamespace } from '../../object-ids.js';

/** The options of `listTenants()`. */
export interface ListTenantsOptions {
  /** The objects' option `archive`, or only its `storage`. */
  readonly archive: ArchiveOptions | StorageAdapter;
  /** The objects' key, or several keys. The names of encrypted tenants need it. */
  readonly encryptionKey?: DatabaseOptions['encryptionKey'] | undefined;
  /** The `cursor` of the previous page. It stays valid if tenants are deleted. */
  readonly cursor?: string | null | undefined;
}

/** A page of `listTenants()`. */
export interface TenantPage {
  /** In the order of their IDs. A tenant has no `name` if the archive has not recorded it, or if no given key decrypts it. */
  tenants: { id: string; name?: string }[];
  /** Absent on the last page. An earlier page may be empty. */
  cursor?: string;
}

/**
 * Lists the databases of a Durable Object namespace from their archive, up to 50 at a time, without waking an object. It omits destroyed
 * tenants, the shards of a spread database, and **tenants that have never uploaded**. A page takes about nine calls to the bucket for each
 * tenant, so request each page in its own invocation on Cloudflare's free plan.
 *
 * @throws TypeError for invalid arguments; StorageError if the bucket fails
 */
export async function listTenants(
  namespace: { idFromString(id: string): unknown },
  options: ListTenantsOptions,
): Promise<TenantPage> {
  // Any other binding would reject or accept every ID.
  if (!isNamespace(namespace)) throw new TypeError('listTenants() expects a Durable Object namespace, such as env.SHOP');
  if (!isRecord(options) || isStorageAdapter(options))
    throw new TypeError('listTenants() expects options such as { archive: new R2Storage(env.ARCHIVE) }');
  rejectUnknown('option', options, ['archive', 'encryptionKey', 'cursor']);
  const { archive, encryptionKey, cursor } = options;
  const after = cursor ?? '';
  expect(typeof after === 'string', 'cursor', cursor, 'the cursor of the previous page');
  const isStorage = !isRecord(archive) || !('storage' in archive) || isStorageAdapter(archive);
  const storage: unknown = isStorage ? archive : archive.storage;
  if (!isStorageAdapter(storage)) throw new TypeError('archive must be an adapter, such as new R2Storage(env.ARCHIVE)');
  const keys = checkedKeys(encryptionKey);
  const accepts = (id: string): boolean => {
    try {
      namespace.idFromString(id);
      return true;
    } catch {
      return false;
    }
  };
  const { sources, next } = await listSources(openObjectBucket(storage), { after, accepts, keys });
  return { tenants: sources, ...(next !== undefined && { cursor: next }) };
}
