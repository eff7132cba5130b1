// A large table in a browser: beside Dexie on IndexedDB in the page, or beside sqlite-wasm on OPFS in a worker.

import { Snowglobe } from '/pkg/dist/entries/browser.js';
import { item, workload } from './documents.mjs';
import { sqliteWasmSubject } from './peers-sql.mjs';
import { measure } from './rounds.mjs';
import { CACHE_BYTES, SNOWGLOBE_OPTIONS } from './sizes.mjs';
import { snowglobeSubject } from './snowglobe-subject.mjs';

const LOADED_TOGETHER = 5_000;
const isWorker = typeof document === 'undefined';

export async function run(plan) {
  const { storage, count, operations, rounds, burst } = plan;
  if (storage === 'opfs' && !isWorker) return runInWorker(plan);
  const subjects = [
    await (storage === 'opfs' ? sqliteOnOpfs(count) : dexie(count)),
    await snowglobeSubject(Snowglobe, count, { ...SNOWGLOBE_OPTIONS, storage }),
  ];
  return measure(subjects, operations, { rounds, burst });
}

/** Only dedicated workers have synchronous access to OPFS. */
function runInWorker(plan) {
  const worker = new Worker(import.meta.url, { type: 'module' });
  worker.postMessage(plan);
  return new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => resolve(data);
    worker.onerror = ({ message }) => reject(new Error(message ?? 'the worker did not load'));
  }).finally(() => worker.terminate());
}

if (isWorker) self.onmessage = ({ data }) => run(data).then((results) => self.postMessage(results), reportError);

async function dexie(count) {
  const { Dexie } = await import('./node_modules/dexie/dist/modern/dexie.mjs');
  // Its cache serves live queries only, and would add work to each write.
  const database = new Dexie('dexie', { chromeTransactionDurability: 'strict', cache: 'disabled' });
  database.version(1).stores({ orders: '[pk+sk]' });
  const { orders } = database;
  for (let first = 0; first < count; first += LOADED_TOGETHER) {
    await orders.bulkPut(Array.from({ length: Math.min(LOADED_TOGETHER, count - first) }, (_, at) => item(first + at)));
  }
  const next = workload(count);
  return {
    name: 'Dexie',
    operations: {
      get() {
        const { pk, sk } = next.key();
        return orders.get([pk, sk]);
      },
      'query 20'() {
        const { pk } = next.key();
        return orders.where(':id').between([pk, Dexie.minKey], [pk, Dexie.maxKey]).limit(20).toArray();
      },
      'batch write 25': () => orders.bulkPut(next.batch()),
    },
  };
}

/** The VFS that needs no second worker. With it, WAL mode requires an exclusive lock. */
async function sqliteOnOpfs(count) {
  // Workers have no import map.
  const { default: open } = await import('./node_modules/@sqlite.org/sqlite-wasm/dist/index.mjs');
  const sqlite = await open({ print() {}, printErr() {} });
  const { OpfsSAHPoolDb } = await sqlite.installOpfsSAHPoolVfs({});
  const database = new OpfsSAHPoolDb('/orders.db');
  database.exec('PRAGMA locking_mode = EXCLUSIVE');
  if (database.selectValue('PRAGMA journal_mode = WAL') !== 'wal') throw new Error('sqlite-wasm did not enter WAL mode');
  database.exec(`PRAGMA synchronous = FULL; PRAGMA cache_size = -${CACHE_BYTES / 1024}`);
  return sqliteWasmSubject('sqlite-wasm (opfs-sahpool)', database, count);
}
