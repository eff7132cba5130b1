// The space in which a database is stored, as far as its host reports it.
import { isPageBuild } from '../../base/edition.js';
import { nodeModule } from '../../base/node-modules.js';
import type { Settings, StorageOption } from '../../database/options/options.js';
import { DurableObjectStorage, hostStorageOf } from '../../hosts/durable-object/durable-object.js';
import { LIMIT_BYTES } from '../../hosts/durable-object/durable-object-space.js';
import { valueTableOf } from '../../hosts/durable-object/value-table.js';

/** Undefined outside a Durable Object. @throws StorageError if its table is missing */
export function objectLayout({ storage, name }: Settings): 'table' | 'key-value' | undefined {
  if (isPageBuild || !(storage instanceof DurableObjectStorage)) return undefined;
  return valueTableOf(hostStorageOf(storage)).verify(name) ? 'table' : 'key-value';
}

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
