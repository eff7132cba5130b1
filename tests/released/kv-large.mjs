// A database with a large value of `snowglobe/kv` in each form, in a segment and in the journal.
// `node tests/released/kv-large.mjs` wrote kv-large.json.gz, which is never written again.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gunzipSync, gzipSync } from 'node:zlib';
import { kvTable, openKv } from 'snowglobe/kv';
import { assertSame } from '../js/kv/support.mjs';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, withDatabase } from '../js/support/layouts.mjs';

const FIXTURE = new URL('kv-large.json.gz', import.meta.url);
const bytes = (length) => new Uint8Array(length).fill(7).fill(9, length / 2);

/** Blocks and records above 2 MB are stored without compression. */
const COMPACTED = {
  'large/text': 'é'.repeat(2_000_000),
  'large/bytes': bytes(500_000),
  'large/json': { at: new Date(7), text: 'x'.repeat(500_000) },
  'large/controls': `\ufeffé${'\0'.repeat(500_000)}`,
  'large/unmarked': { image: bytes(350_000) },
};
const JOURNALED = { 'large/nested': [bytes(2_200_000), new Map([[Uint8Array.of(1, 2), new Uint8Array()]])] };

const withStore = (store, use) =>
  withDatabase({ storage: LAYOUTS.fenced(store), template: kvTable }, (db) => use(openKv(db), db));

export async function checkReleased() {
  const entries = JSON.parse(gunzipSync(readFileSync(FIXTURE)));
  const store = new Store(new Map(entries.map(([key, value]) => [key, Uint8Array.fromBase64(value)])));
  await withStore(store, async (kv, db) => {
    async function itemOf(sk) {
      const { Item } = await db
        .documentClient()
        .get({ TableName: kvTable.TableName, Key: { pk: 'large/', sk }, ConsistentRead: true });
      assert.ok(Item.version);
      return { ...Item, version: undefined };
    }
    for (const [key, value] of Object.entries({ ...COMPACTED, ...JOURNALED })) {
      assertSame(await kv.get(key), value, key);
      const released = await itemOf(key);
      await kv.set(key, value);
      assertSame(await itemOf(key), released, key);
    }
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  let entries;
  await withStore(store, async (kv, db) => {
    for (const entry of Object.entries(COMPACTED)) await kv.set(...entry);
    await db.compact();
    for (const entry of Object.entries(JOURNALED)) await kv.set(...entry);
    // Before a checkpoint can empty the journal. The reserve is random, and may be missing.
    entries = [...store.values]
      .filter(([key]) => !key.includes('/reserve/'))
      .sort()
      .map(([key, value]) => [key, value.toBase64()]);
  });
  writeFileSync(FIXTURE, gzipSync(JSON.stringify(entries), { level: 9 }), { flag: 'wx' });
}
