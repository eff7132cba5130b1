// A stored database with an empty cache, on each kind of storage adapter and in simulated time. Hooks delay or fail its storage calls.

import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { preload } from './preload.mjs';

const { DurableObjectStorage, Snowglobe } = await import('snowglobe');
const { Store } = await import('../shared/store.mjs');

export const { TableName } = ID_TABLE;
export const ITEMS = 400;
export const itemOf = (id) => ({ id, text: incompressibleString(2_000, id) });
export const never = () => new Promise(() => {});
export const isBlockRead = (method, key) => method === 'get' && key.includes('/segment');
export const simulate = (name, run) => test(name, (t) => host.until(run(t)));

const encryptionKey = new Uint8Array(32);
await preload(await import('snowglobe'));

const withRanges = (adapter) => ({
  ...adapter,
  supportsGetRange: true,
  getRange: async (key, offset, length) => (await adapter.get(key))?.subarray(offset, offset + length),
});

function objectStorage({ get, put, delete: remove, list }, values) {
  const storage = {
    get,
    put,
    delete: remove,
    transaction: (work) => work(storage),
    async list({ prefix, startAfter = '', limit }) {
      const keys = (await list(prefix)).filter((key) => key > startAfter).slice(0, limit);
      return new Map(keys.map((key) => [key, values.get(key)]));
    },
  };
  return new DurableObjectStorage(storage);
}

export const DEPLOYMENTS = {
  locked: (adapter) => ({ storage: { ...withRanges(adapter), isExclusive: true } }),
  fenced: ({ create: _, ...storage }) => ({ storage: Object.freeze(storage) }),
  encrypted: (adapter) => ({ storage: { ...adapter, isExclusive: true }, encryptionKey }),
  shared: (adapter) => ({ storage: withRanges(adapter) }),
  object: (adapter, values) => ({ storage: objectStorage(adapter, values) }),
};

/** `hooks` are those of `Store.adapter()`. */
export async function openOn(store, deployment, options, hooks = store.adapter()) {
  const db = await Snowglobe.open({ ...DEPLOYMENTS[deployment](hooks, store.values), template: ID_TABLE, ...options });
  const doc = db.documentClient({ params: { TableName } });
  const states = [];
  db.on('storage', ({ state }) => states.push(state));
  const get = async (id, input, call) => (await doc.get({ Key: { id }, ...input }, call)).Item;
  const status = async (path) => (await db.fetch(`http://localhost${path}`)).status;
  return { store, hooks, db, doc, states, get, status };
}

const filled = new Map();

export async function filledStore(deployment) {
  if (!filled.has(deployment)) {
    const { store, db, doc } = await openOn(new Store(), deployment);
    await Promise.all(Array.from({ length: ITEMS }, (_, id) => doc.put({ Item: itemOf(id) })));
    await db.compact();
    await db.close();
    filled.set(deployment, store.values);
  }
  return new Store(new Map(filled.get(deployment)));
}

export const openCold = async (deployment, options) => openOn(await filledStore(deployment), deployment, options);

/** The simulated milliseconds that `work` takes. */
export async function durationOf(work) {
  const start = host.elapsed;
  await work();
  return Math.round(host.elapsed - start);
}
