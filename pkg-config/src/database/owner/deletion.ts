// Deletes a database from a storage adapter, whose batches may be too small to do that atomically.
//
// One batch commits the deletion by storing a marker among the checkpoint roots. The keys are deleted afterwards, and the marker last, so
// whoever finds it completes the job. A storage without a lock also keeps a tombstone: a writer epoch that fences all earlier owners, and
// voids what they still write.
//
// A request that has timed out may store the marker again, in the next database of that name. So the claims of epochs are deleted after all
// data, and a marker counts only while there are claims, and the tombstone covers them all.
import { delay } from '../../base/host-timers.js';
import { isFull } from '../../base/storage-error.js';
import type { StorageAdapter } from '../storage/adapter.js';
import {
  ballotPrefix,
  cipherKey,
  deletedTerm,
  deletionKey,
  isTombstone,
  keyVersionPrefix,
  latestOf,
  nextCipherKey,
  sharedMarkerKey,
  termKey,
  termOf,
  termPrefix,
  tombstoneKey,
} from '../storage/keys.js';
import { deleteKeys, storedKeys } from '../storage/values.js';
import { Reserve } from './reserve.js';

/** A root of an unknown format, so that earlier releases reject the partly deleted database. */
const MARKER = Uint8Array.from('SNOWGLOB\xff\xff\0\0', (character) => character.charCodeAt(0));

/** How long a marker may precede the tombstone of its batch. It covers the retries of the adapters for R2 and S3. */
const BATCH_SKEW_MS = 3_000;

const keysOf = (storage: StorageAdapter, database: string) => storedKeys(storage, database, `${database}/`);

const latestTerm = (database: string, keys: readonly string[]): number =>
  latestOf(keys.filter((key) => key.startsWith(termPrefix(database))).map((key) => termOf(database, key)));

const tombstoneOf = (database: string, term: number) => ({ key: tombstoneKey(database, term), value: new Uint8Array(1) });

const claimsOf = (database: string, keys: readonly string[]): string[] =>
  keys.filter((key) => key.startsWith(termPrefix(database)) && !isTombstone(key));

/** Whether a database has claimed an epoch after the latest deletion. */
export const hasSuccessor = (database: string, keys: readonly string[]): boolean =>
  keys.some(isTombstone) && latestTerm(database, keys) > deletedTerm(database, keys);

const isKeyMaterial = (database: string, key: string): boolean =>
  key === cipherKey(database) || key === nextCipherKey(database) || key.startsWith(ballotPrefix(database));

/** Whether the keys are those of a database that no tombstone has fenced yet, or whose removal is incomplete. */
const isPending = (database: string, keys: readonly string[]): boolean =>
  !keys.some(isTombstone) || (claimsOf(database, keys).length > 0 && !hasSuccessor(database, keys));

/** Whether a marker and a tombstone have already committed the deletion of all these keys. */
function isCommitted(database: string, keys: readonly string[]): boolean {
  if (!keys.includes(deletionKey(database)) || !keys.some(isTombstone)) return false;
  const successor = keyVersionPrefix(database, deletedTerm(database, keys));
  return keys.length === 2 || (isPending(database, keys) && !keys.some((key) => key.startsWith(successor)));
}

/** `mayHaveOwners`: whether the storage has no lock, and another process may still have the database open. */
export async function deleteStored(storage: StorageAdapter, database: string, mayHaveOwners: boolean): Promise<void> {
  const before = await keysOf(storage, database);
  if (before.every(isTombstone)) return;
  const marker = deletionKey(database);
  // Another process may complete this deletion, and a further tombstone would then void the next database.
  if (isCommitted(database, before)) return removeKeys(storage, database, before, true);
  const term = latestTerm(database, before) + 1;
  const needsTombstone = mayHaveOwners || before.some(isTombstone);
  const claim = claimsOf(database, before).length === 0 ? [{ key: termKey(database, term, 0), value: new Uint8Array(1) }] : [];
  const commit = () =>
    storage.batch([{ key: marker, value: MARKER }, ...(needsTombstone ? [tombstoneOf(database, term), ...claim] : [])]);
  try {
    await commit();
  } catch (error) {
    if (!isFull(error)) throw error;
    await new Reserve(storage, database).resize(0);
    await commit();
  }
  const keys = await keysOf(storage, database);
  if (!claimsOf(database, keys).some((key) => termOf(database, key) <= term)) {
    // Another process has completed it, and the keys may be those of a new database.
    if (!keys.includes(marker)) return;
    // A single owner may have replaced the claims, but those of a shared database end only with a deletion. So this batch was late.
    if (needsTombstone && before.includes(sharedMarkerKey(database))) return completeDeletion(storage, database);
  }
  // The marker was taken for a late one because it overtook the tombstone, or a late request has deleted it.
  if (!keys.includes(marker)) await storage.put(marker, MARKER);
  await removeKeys(storage, database, keys, keys.some(isTombstone));
}

/** Removes the keys of a database whose deletion is committed, or only the marker if that is late. It is idempotent. */
export async function completeDeletion(storage: StorageAdapter, database: string): Promise<void> {
  const marker = deletionKey(database);
  const isLocked = storage.isExclusive === true;
  let keys = await keysOf(storage, database);
  // The marker may instead be ahead of its tombstone. If it is removed, an earlier release takes its deletion for complete.
  if (keys.includes(marker) && !isLocked && hasSuccessor(database, keys)) {
    await delay(BATCH_SKEW_MS);
    keys = await keysOf(storage, database);
  }
  if (!keys.includes(marker)) return;
  if (isLocked || isPending(database, keys)) await removeKeys(storage, database, keys, !isLocked);
  else await storage.delete(marker);
}

async function removeKeys(
  storage: StorageAdapter,
  database: string,
  keys: readonly string[],
  needsTombstone: boolean,
): Promise<void> {
  const marker = deletionKey(database);
  // An owner may have claimed an epoch just before the deletion was committed. A missing tombstone may still arrive.
  const term = latestTerm(database, keys) + (keys.some(isTombstone) ? 0 : 1);
  const tombstone = needsTombstone ? tombstoneOf(database, term) : undefined;
  if (tombstone !== undefined && !keys.includes(tombstone.key)) await storage.put(tombstone.key, tombstone.value);
  // A successor has a data key before it claims an epoch.
  const isRetained = (key: string): boolean =>
    key === marker || (tombstone !== undefined && (key === tombstone.key || key.startsWith(keyVersionPrefix(database, term))));
  const removed = keys.filter((key) => !isRetained(key));
  const dataKeys = removed.filter((key) => isKeyMaterial(database, key));
  const claims = claimsOf(database, removed);
  const data = removed.filter((key) => !dataKeys.includes(key) && !claims.includes(key));
  // The data key goes first: without it the rest is unreadable.
  for (const stage of [dataKeys, data, claims]) await deleteKeys(storage, stage);
  await storage.delete(marker);
  if (storage.isExclusive === true) await storage.sync?.();
}
