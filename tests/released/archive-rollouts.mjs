// Writes archive-rollouts.json: buckets with unchanged successors that have one item, beside a database that has two.

import { writeFileSync } from 'node:fs';
import { Snowglobe } from 'snowglobe';
import { newDirectory } from '../js/archive/restore-support.mjs';
import { MemoryBucket } from '../support/memory-bucket.mjs';
import { ID_TABLE } from '../support/storage.mjs';

let day = 1;
Date.now = () => Date.UTC(2025, 0, day) + Math.floor(performance.now());
const bucket = new MemoryBucket();
const start = (restoreIfEmpty = true) =>
  Snowglobe.open({ storage: newDirectory(), archive: { storage: bucket, restoreIfEmpty }, template: ID_TABLE });
const put = (db, id) => db.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id } });
const values = () => Object.fromEntries([...bucket.values].map(([key, value]) => [key, Buffer.from(value).toString('base64')]));

const first = await start(false);
await put(first, 1);
await first.flushArchive();
for (let count = 0; count < 4; count += 1) await (await start()).close();
await put(first, 2);
await first.close();
const overlap = values();

for (day of [1, 40]) {
  const db = await start();
  await put(db, 2);
  await db.close();
}
writeFileSync(new URL('archive-rollouts.json', import.meta.url), `${JSON.stringify({ overlap, covers: values() }, null, 2)}\n`);
