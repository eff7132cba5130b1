// One storage may hold several databases, all open through the same object. It is closed with the last of them.
import { isStorageAdapter, type StorageAdapter } from '../storage/adapter.js';

const users = new WeakMap<StorageAdapter, number>();

export const isInUse = (storage: StorageAdapter): boolean => (users.get(storage) ?? 0) > 0;

/** Notes that a database uses a storage. */
export function share(storage: StorageAdapter): StorageAdapter {
  users.set(storage, (users.get(storage) ?? 0) + 1);
  return storage;
}

/** Notes that a database uses it no more, and closes it if none does. */
export async function release(storage: StorageAdapter): Promise<void> {
  const left = (users.get(storage) ?? 1) - 1;
  users.set(storage, left);
  if (left === 0) await storage.close?.();
}

/** If `storage` is an adapter, keeps it open between the databases that `work` opens and closes. */
export function withShared<Result>(storage: unknown, work: () => Promise<Result>): Promise<Result> {
  if (!isStorageAdapter(storage)) return work();
  share(storage);
  return work().finally(() => release(storage));
}

/** Keeps a storage open during `work` and afterwards, even if its last database is closed meanwhile. */
export async function borrow(storage: StorageAdapter, work: () => Promise<void>): Promise<void> {
  share(storage);
  await work().finally(() => users.set(storage, users.get(storage)! - 1));
}
