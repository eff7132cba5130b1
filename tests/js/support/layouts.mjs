// The three stored layouts on a map of values, and helpers for a table of numbered items.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, isCloseMarker } from '../../support/storage.mjs';

export const { TableName } = ID_TABLE;
export const encryptionKey = new Uint8Array(32).fill(3);

/** Each returns a new adapter for a `Store`. */
export const LAYOUTS = {
  locked: (store) => {
    const adapter = store.adapter();
    const append = (key, bytes) =>
      adapter.put(key, new Uint8Array(Buffer.concat([store.values.get(key) ?? Buffer.of(), bytes])));
    return Object.assign(adapter, { create: undefined, isExclusive: true, append });
  },
  fenced: (store) => Object.assign(store.adapter(), { create: undefined }),
  shared: (store) => store.adapter(),
};

/** The title, the adapter and the options of each layout, without and with encryption. */
export const VARIANTS = Object.entries(LAYOUTS).flatMap(([name, adapterOf]) => [
  [name, adapterOf, {}],
  [`${name}, encrypted`, adapterOf, { encryptionKey }],
]);

export const range = (length) => Array.from({ length }, (_, id) => id);
export const textOf = (id) => incompressibleString(1_000, id);

const clients = new WeakMap();

/** One document client for each database, because creating one takes longer than a request. */
export function clientOf(db) {
  if (!clients.has(db)) clients.set(db, db.documentClient());
  return clients.get(db);
}

export const put = (db, id, rest) => clientOf(db).put({ TableName, Item: { id, text: textOf(id), ...rest } });

export async function ids(db, IndexName) {
  const { Items } = await db.documentClient().scan({ TableName, IndexName });
  return Items.map(({ id }) => id).sort((a, b) => a - b);
}

export async function withDatabase(options, use) {
  const db = await Snowglobe.open(options);
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** Stores `compacted` items in segments, and then `journaled` more, each in a commit batch of its own. */
export function fill(options, compacted, journaled) {
  return withDatabase({ template: ID_TABLE, ...options }, async (db) => {
    await Promise.all(range(compacted).map((id) => put(db, id)));
    if (compacted > 0) await db.compact();
    for (const at of range(journaled)) await put(db, compacted + at);
  });
}

export const keysIn = (store, kind) =>
  [...store.values.keys()].filter((key) => key.startsWith(`snowglobe/${kind}/`) && !isCloseMarker(key)).sort();

export function flipBit(store, key, at = store.values.get(key).length >> 1, bit = 0) {
  const value = store.values.get(key).slice();
  value[at] ^= 1 << bit;
  store.values.set(key, value);
}

/** Damage that salvage cannot correct. */
export function corrupt(store, key) {
  for (const bit of [0, 1]) flipBit(store, key, undefined, bit);
}

export async function temporaryDirectory(t) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** The input of an UpdateTable that adds the index `byId`. */
export const ADD_INDEX = {
  TableName,
  AttributeDefinitions: ID_TABLE.AttributeDefinitions,
  GlobalSecondaryIndexUpdates: [
    { Create: { IndexName: 'byId', KeySchema: ID_TABLE.KeySchema, Projection: { ProjectionType: 'ALL' } } },
  ],
};
