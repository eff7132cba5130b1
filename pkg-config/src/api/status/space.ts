// The space in which a database is stored, as far as its host reports it.
import { isPageBuild } from '../../base/edition.js';
import { nodeModule } from '../../base/node-modules.js';
import type { StorageOption } from '../../database/options/options.js';
import { DurableObjectStorage, hostStorageOf } from '../../hosts/durable-object/durable-object.js';
import { LIMIT_BYTES } from '../../hosts/durable-object/durable-object-space.js';

/** An object is loaded for most calls of `status()`, and its writes are billed. Its size and limit are known without them. */
export const isObjectStorage = (storage: StorageOption): boolean => !isPageBuild && storage instanceof DurableObjectStorage;

/** Undefined for a storage without a known limit. @throws if the host lacks the API */
export async function hostSpace(storage: StorageOption): Promise<{ usedBytes: number; limitBytes: number } | undefined> {
  if (typeof storage === 'string') {
    const { usage, quota } = await navigator.storage.estimate();
    return { usedBytes: usage!, limitBytes: quota! };
  }
  if (isPageBuild) return undefined;
  if (storage instanceof DurableObjectStorage) {
    const { sql } = hostStorageOf(storage) as unknown as { sql: { databaseSize: number } };
    return { usedBytes: sql.databaseSize, limitBytes: LIMIT_BYTES };
  }
  if ('get' in storage) return undefined;
  const { bsize, blocks, bfree, bavail } = await (await nodeModule('node:fs/promises')).statfs(storage.directory);
  // The blocks that are reserved for the superuser count as neither.
  return { usedBytes: (blocks - bfree) * bsize, limitBytes: (blocks - bfree + bavail) * bsize };
}
