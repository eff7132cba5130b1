// The names of tenants, whose IDs cannot be computed outside their namespace. See "Names" in docs/internals/archive.md.

import { crc32 } from '../../base/checksum.js';
import { StorageError } from '../../base/storage-error.js';
import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import { hex } from '../storage/keys.js';
import { Archive } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { ignoreDamage } from './errors.js';
import { isIncarnation, slotKey, slotPrefix, unescaped } from './layout.js';
import { Notes } from './notes.js';
import { type ArchiveId, ROOT_SHARD } from './types.js';
import { encodeValue } from './value.js';

const bytesOf = (name: string): Uint8Array => new TextEncoder().encode(name);

/** Twelve bits keep a search short, and are too few to recover an encrypted name. */
const slotOf = (name: string): string => hex(crc32(bytesOf(name)) & 0xfff, 3);

/** It uploads only what the bucket lacks. */
export async function recordName({ bucket, id }: Archive, notes: Notes, name: string, dataKey?: Uint8Array): Promise<void> {
  const [slot, stored] = [slotOf(name), await notes.read('name')];
  if (stored?.isEncrypted !== (dataKey !== undefined) || !(await stored.body().catch(ignoreDamage))) {
    await notes.add('name', { slot }, bytesOf(name), dataKey);
    // They may be plaintext. In a protected bucket, that is left to retention.
    await bucket.remove(notes.keysOf('name').slice(0, -1)).catch(() => {});
  }
  const key = slotKey(slot, id);
  if ((await bucket.get(key)) === undefined) await bucket.create(key, await encodeValue(key, {}));
}

/** Undefined if it has none, and null if the archive's keys do not decrypt it. */
export async function readName(archive: Archive, notes: Notes): Promise<string | null | undefined> {
  try {
    const body = await (await notes.read('name'))?.body(archive.dataKey(ROOT_SHARD));
    return body && new TextDecoder('utf-8', { fatal: false, ignoreBOM: true }).decode(body);
  } catch (error) {
    return error instanceof StorageError && error.reason === 'key' ? null : ignoreDamage(error);
  }
}

/** The sources with a name, and whether one that needs another key may have it. */
export async function findNamed(bucket: ArchiveBucket, name: string, keys: readonly MasterKey[] | undefined) {
  const ids = (await bucket.names(slotPrefix(slotOf(name)))).flatMap((entry): ArchiveId[] => {
    const [source, incarnation] = entry.split('/');
    return isIncarnation(incarnation) ? [{ source: unescaped(source!), incarnation: incarnation! }] : [];
  });
  const names = await mapConcurrently(ids, async (id) => readName(new Archive(bucket, id, keys), await Notes.list(bucket, id)));
  const sources = new Set(ids.filter((_, at) => names[at] === name).map(({ source }) => source));
  return { sources: [...sources], mayNeedKey: names.includes(null) };
}
