// Reads a database in IndexedDB without its lock or its fence. A missing or deleted one is empty, and is not created.
import type { StorageReader } from '../../database/storage/adapter.js';
import { hostLocks } from '../remote/web-lock.js';
import { IndexedDbConnection, isEmptied, keysOf, settled } from './indexeddb-connection.js';

export function indexedDbReader(name: string): StorageReader {
  const connection = new IndexedDbConnection(name, { mustExist: true });
  const read = <Result>(request: (entries: IDBObjectStore) => IDBRequest<Result>): Promise<Result | undefined> =>
    connection
      .transact('readonly', (entries, transaction) => {
        const result = settled(request(entries));
        // Otherwise a tab that is frozen now would block the owner's writes.
        transaction.commit();
        return result;
      })
      .catch((error) => (isEmptied(error) ? undefined : Promise.reject(error)));
  return {
    isExclusive: hostLocks() !== undefined,
    get: (key) => read((entries) => entries.get(key)),
    list: async (prefix) => (await read((entries) => keysOf(entries, prefix))) ?? [],
    close: () => connection.close(),
  };
}
