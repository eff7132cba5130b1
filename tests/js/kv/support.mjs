// Stores for the tests of `snowglobe/kv`.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { inspect, isDeepStrictEqual } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';

export const { TableName } = kvTable;
const METHODS = ['get', 'put', 'update', 'delete', 'query', 'scan', 'transactGet', 'transactWrite'];

/** A store in memory, with the operations that it has sent. The database's clock stands still, so TTL deletes nothing. */
export async function memoryKv(t) {
  const db = await Snowglobe.open({ storage: 'memory', template: kvTable, clock: { virtual: 0 } });
  t.after(() => db.close());
  const [doc, counted] = [db.documentClient(), db.documentClient()];
  const sent = [];
  counted.middlewareStack.add((next, { commandName }) => (args) => {
    sent.push(commandName.replace('Command', ''));
    return next(args);
  });
  const plant = (key, attributes) => doc.put({ TableName, Item: { pk: key, sk: key, ...attributes } });
  return { db, doc, counted, kv: openKv(counted), sent, plant };
}

/** A client on which every third single write meets a transaction, as it can on AWS. */
export function conflicting(doc) {
  let writes = 0;
  const conflict = Object.assign(new Error(), { name: 'TransactionConflictException' });
  const send = (method) => async (input) => {
    if (['put', 'update', 'delete'].includes(method) && ++writes % 3 === 0) throw conflict;
    return doc[method](input);
  };
  return Object.fromEntries(METHODS.map((method) => [method, send(method)]));
}

/** A client whose concurrent requests overtake each other, as those of the AWS SDK do. */
export function reordering(doc) {
  let requests = 0;
  const delayed = (method) => async (input) => {
    for (let turns = 3 - (requests++ % 4); turns > 0; turns--) await nextTurn();
    return doc[method](input);
  };
  return Object.fromEntries(METHODS.map((method) => [method, delayed(method)]));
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

/** `deepEqual()` would take minutes to describe a difference between large values. */
export function assertSame(actual, expected, label = 'the value') {
  assert.ok(
    isDeepStrictEqual(actual, expected),
    `${label} differs: ${inspect(actual, { maxStringLength: 40, maxArrayLength: 4 })}`,
  );
}
