// Stored writes in a page: the floor, Snowglobe and other libraries over IndexedDB, each in strict transactions.

import { Snowglobe } from '/pkg/dist/entries/browser.js';
import { item, workload } from './documents.mjs';
import { Dexie } from './node_modules/dexie/dist/modern/dexie.mjs';
import { openDB } from './node_modules/idb/build/index.js';
import { measure } from './rounds.mjs';
import { snowglobeSubject } from './snowglobe-subject.mjs';

export async function run({ count, recordBytes, operations, ...plan }) {
  const subjects = [
    await indexedDbSubject(recordBytes),
    await snowglobeSubject(Snowglobe, count, { storage: 'indexeddb' }),
    await snowglobeSubject(Snowglobe, count, {
      name: 'snowglobe, encrypted',
      storage: 'indexeddb',
      encryptionKey: crypto.getRandomValues(new Uint8Array(32)),
    }),
    await idbSubject(count),
    await dexieSubject(count),
  ];
  return measure(subjects, operations, plan);
}

/** The floor: as many bytes as one value, in one strict transaction. */
async function indexedDbSubject(recordBytes) {
  const database = await new Promise((resolve, reject) => {
    const request = indexedDB.open('floor');
    request.onupgradeneeded = () => request.result.createObjectStore('records');
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
  let records = 0;
  const put = (bytes) =>
    new Promise((resolve, reject) => {
      const transaction = database.transaction('records', 'readwrite', { durability: 'strict' });
      transaction.oncomplete = () => resolve();
      transaction.onabort = () => reject(transaction.error);
      transaction.objectStore('records').put(bytes, records++);
      transaction.commit();
    });
  const [one, many] = [1, 25].map((length) => new Uint8Array(length * recordBytes).fill(1));
  return {
    name: 'floor: one strict transaction',
    operations: { put: () => put(one), '25 puts': () => put(many) },
  };
}

async function idbSubject(count) {
  const database = await openDB('idb', 1, {
    upgrade: (opened) => opened.createObjectStore('orders', { keyPath: ['pk', 'sk'] }),
  });
  const putMany = async (documents) => {
    const transaction = database.transaction('orders', 'readwrite', { durability: 'strict' });
    await Promise.all([...documents.map((document) => transaction.store.put(document)), transaction.done]);
  };
  await putMany(Array.from({ length: count }, (_, n) => item(n)));
  const next = workload(count);
  return { name: 'idb', operations: { put: () => putMany([next.item()]), '25 puts': () => putMany(next.batch()) } };
}

async function dexieSubject(count) {
  const database = new Dexie('dexie', { chromeTransactionDurability: 'strict' });
  database.version(1).stores({ orders: '[pk+sk]' });
  await database.orders.bulkPut(Array.from({ length: count }, (_, n) => item(n)));
  const next = workload(count);
  return {
    name: 'Dexie',
    operations: { put: () => database.orders.put(next.item()), '25 puts': () => database.orders.bulkPut(next.batch()) },
  };
}
