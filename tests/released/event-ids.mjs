// A database and its snapshot with two streams: one that 0.8.0 has created, and one whose event IDs include the ID of its table.
// `node tests/released/event-ids.mjs` wrote event-ids.json, which is never written again.

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';

export const EVENT_IDS = fileURLToPath(new URL('event-ids.json', import.meta.url));
export const OPTIONS = { clock: { virtual: Date.UTC(2031, 0, 1) } };
export const streaming = (TableName) => ({
  ...ID_TABLE,
  TableName,
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
});

export const write = (db, TableName, id) => db.documentClient().put({ TableName, Item: { id } });

export async function eventIds(db, TableName) {
  const [{ StreamArn }] = (await db.listStreams({ TableName })).Streams;
  const ids = [];
  for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
    const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    ids.push(...(await db.getRecords({ ShardIterator })).Records.map(({ eventID }) => eventID));
  }
  return ids;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { importRelease } = await import('../gradual/releases.mjs');
  const store = new Store();
  const options = { ...OPTIONS, storage: LAYOUTS.locked(store) };
  const old = await (await importRelease('old')).Snowglobe.open({ ...options, template: streaming('Old') });
  await write(old, 'Old', 1);
  const ids = { Old: await eventIds(old, 'Old') };
  await old.close();
  const base64 = (bytes) => Buffer.from(bytes).toString('base64');
  const snapshot = await withDatabase({ ...options, template: streaming('Catalog') }, async (db) => {
    await db.compact();
    await db.createTable(streaming('Journal'));
    for (const table of ['Catalog', 'Journal']) {
      await write(db, table, 1);
      ids[table] = await eventIds(db, table);
    }
    return base64(await db.snapshot());
  });
  const values = Object.fromEntries([...store.values].sort().map(([key, value]) => [key, base64(value)]));
  await writeFile(EVENT_IDS, `${JSON.stringify({ ids, snapshot, values }, undefined, 2)}\n`, { flag: 'wx' });
}
