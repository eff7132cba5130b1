// A process that keeps a database in Deno KV or in a folder, and runs the commands that it reads from its standard input, one JSON line each.
// Usage: storage-process.mjs kv|folder PATH

import process from 'node:process';
import { createInterface } from 'node:readline';
import { DenoKvStorage, Snowglobe } from 'snowglobe';
import { runMovies, verifyMovies } from './movie-workload.mjs';

const [kind, path] = process.argv.slice(2);
const storage = kind === 'kv' ? new DenoKvStorage(await Deno.openKv(path)) : { directory: path };
const send = (message) => console.log(JSON.stringify(message));
let db;

const commands = {
  async ready() {},
  async open(key) {
    await db?.close().catch(() => {});
    db = await Snowglobe.open({ storage, ...(key && { encryptionKey: Uint8Array.from(key) }) });
    db.on('storage', () => {});
  },
  createTable: (input) => db.createTable(input),
  doc: (method, input) => db.documentClient()[method](input),
  runMovies: (sample, from, to) => runMovies(db, sample, from, to, (acknowledged) => send({ acknowledged })),
  verifyMovies: (sample, done) => verifyMovies(db, sample, done),

  /** Adds 1 to a shared counter `times` times, and reopens after `taken`. Returns the counter's values that were acknowledged. */
  async count(TableName, own, times) {
    const seen = [];
    let reopenings = 0;
    for (let done = 0; done < times; ) {
      try {
        // A write that failed may have been stored, so the process's own count makes its retry idempotent.
        const { Attributes } = await commands.doc('update', {
          TableName,
          Key: { id: 'counter' },
          UpdateExpression: 'ADD n :one, #own :one',
          ConditionExpression: 'attribute_not_exists(#own) OR #own = :done',
          ExpressionAttributeNames: { '#own': own },
          ExpressionAttributeValues: { ':one': 1, ':done': done },
          ReturnValues: 'ALL_NEW',
        });
        seen.push(Attributes.n);
        done += 1;
      } catch (error) {
        if (error.name === 'ConditionalCheckFailedException') done += 1;
        else if (error.cause?.reason !== 'taken') throw error;
        else {
          reopenings += 1;
          await new Promise((resolve) => setTimeout(resolve, Math.random() * 20));
          await commands.open();
        }
      }
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 10));
    }
    return { seen, reopenings };
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...given] = JSON.parse(line);
  await commands[command](...given).then(
    (value) => send({ value }),
    ({ name, message, cause }) => send({ error: { name, message, reason: cause?.reason } }),
  );
}
