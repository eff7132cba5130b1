// Stores for the tests of `snowglobe/kv`.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';

export const { TableName } = kvTable;

/** A store in memory, with the operations that it has sent. The database's clock stands still, so TTL deletes nothing. */
export async function memoryKv(t) {
  const db = await Snowglobe.open({ template: kvTable, clock: { virtual: 0 } });
  t.after(() => db.close());
  const [doc, counted] = [db.documentClient(), db.documentClient()];
  const sent = [];
  counted.middlewareStack.add((next, { commandName }) => (args) => {
    sent.push(commandName.replace('Command', ''));
    return next(args);
  });
  const plant = (key, attributes) => doc.put({ TableName, Item: { pk: key, sk: key, ...attributes } });
  return { db, doc, kv: openKv(counted), sent, plant };
}

export function temporaryDirectory() {
  const directory = mkdtempSync(join(tmpdir(), 'snowglobe-kv-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export async function collect(iterable) {
  const all = [];
  for await (const each of iterable) all.push(each);
  return all;
}

export const keysOf = async (entries) => (await collect(entries)).map(({ key }) => key);
