// A random id that distinguishes a browser's database from an earlier one of the same name. A tab that has missed a deletion, because it
// was frozen or in the back/forward cache, finds out by it.
import { ended, type IndexedDbConnection, settled } from './indexeddb-connection.js';

/** Reserved, like the keys of the fence. */
export const INSTANCE_KEY = '\0instance';

export const randomInstance = (): Uint8Array => Uint8Array.from({ length: 8 }, () => Math.random() * 256);

export async function readInstance(connection: IndexedDbConnection): Promise<string | undefined> {
  const id: Uint8Array | undefined = await connection.transact('readonly', (entries, transaction) => {
    const value = settled(entries.get(INSTANCE_KEY));
    transaction.commit();
    return value;
  });
  return id?.join();
}

/** Stores an id unless there is one. Returns undefined if the storage is full. */
export async function createInstance(connection: IndexedDbConnection): Promise<string | undefined> {
  const add = (entries: IDBObjectStore, transaction: IDBTransaction): Promise<boolean> => {
    entries.add(randomInstance(), INSTANCE_KEY);
    transaction.commit();
    return ended(transaction);
  };
  await connection.transact('readwrite', add, 'relaxed');
  return readInstance(connection);
}
