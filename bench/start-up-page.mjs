// One start in a new browser: imports a database, opens it, creates a table, and writes one item.

import { item } from './documents.mjs';
import { TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

const snowglobe = (entry) => async () => {
  const { Snowglobe } = await import(entry);
  const db = await Snowglobe.open({ template: TABLE_DEFINITION });
  await db.documentClient().put({ TableName: TABLE, Item: item(1) });
};

const OPFS_WORKER = 'sqlite-on-opfs';
const CREATE = 'CREATE TABLE orders (pk text, sk text, item text, PRIMARY KEY (pk, sk))';
const row = () => [item(1).pk, item(1).sk, JSON.stringify(item(1))];

export const SUBJECTS = {
  'snowglobe/core': snowglobe('/pkg/dist/core/entries/browser.js'),
  snowglobe: snowglobe('/pkg/dist/entries/browser.js'),
  async Dexie() {
    const { Dexie } = await import('./node_modules/dexie/dist/modern/dexie.mjs');
    const db = new Dexie('dexie', { chromeTransactionDurability: 'strict' });
    db.version(1).stores({ orders: '[pk+sk]' });
    await db.orders.put(item(1));
  },
  async 'sqlite-wasm (in memory)'() {
    const { default: open } = await import('@sqlite.org/sqlite-wasm');
    const db = new (await open()).oo1.DB(':memory:');
    db.exec(CREATE);
    db.exec({ sql: 'INSERT INTO orders VALUES (?, ?, ?)', bind: row() });
  },
  // Only dedicated workers have synchronous access to OPFS. Its requests are not in the page's timeline.
  'sqlite-wasm (opfs-sahpool)': () =>
    new Promise((resolve, reject) => {
      const worker = new Worker(import.meta.url, { type: 'module', name: OPFS_WORKER });
      worker.onmessage = ({ data }) => resolve(data);
      worker.onerror = ({ message }) => reject(new Error(message ?? 'the worker did not load'));
    }),
  async PGlite() {
    const { PGlite } = await import('@electric-sql/pglite');
    const db = await PGlite.create('idb://pglite');
    await db.exec(CREATE);
    await db.query('INSERT INTO orders VALUES ($1, $2, $3)', row());
  },
};

async function sqliteOnOpfs() {
  // Workers have no import map.
  const { default: open } = await import('./node_modules/@sqlite.org/sqlite-wasm/dist/index.mjs');
  const { OpfsSAHPoolDb } = await (await open()).installOpfsSAHPoolVfs({});
  const db = new OpfsSAHPoolDb('/orders.db');
  db.exec(CREATE);
  db.exec({ sql: 'INSERT INTO orders VALUES (?, ?, ?)', bind: row() });
}

const requestedPaths = () => performance.getEntriesByType('resource').map(({ name }) => new URL(name).pathname);

if (globalThis.name === OPFS_WORKER) sqliteOnOpfs().then(() => postMessage(requestedPaths()), reportError);

export async function run({ subject }) {
  const began = performance.now();
  const workerPaths = (await SUBJECTS[subject]()) ?? [];
  const ms = performance.now() - began;
  const paths = [...requestedPaths(), ...workerPaths];
  return { ms, paths: [...new Set(paths.filter((path) => /^\/(pkg|bench\/node_modules)\//.test(path)))] };
}
