// Measures Deno KV on a file, and `snowglobe/kv` in a directory and on Deno KV. Prints the results as JSON.

import assert from 'node:assert/strict';
import { DenoKvStorage } from 'snowglobe';
import { openKv } from 'snowglobe/kv';
import { collect, kvStore, measureCallers, measureHotKey, measureStores, moved } from './workload.mjs';

const [folder, rounds, workload] = Deno.args;
const [kv, shared] = [await Deno.openKv(`${folder}/plain.kv`), await Deno.openKv(`${folder}/shared.kv`)];
const stores = {
  'Deno KV': {
    get: async (id) => (await kv.get(['users', id])).value,
    set: (id, value) => kv.set(['users', id], value),
    increment: () => kv.atomic().sum(['count'], 1n).commit(),
    async transaction(...ids) {
      const [source, target] = await kv.getMany(ids.map((id) => ['users', id]));
      const checked = kv.atomic().check(source, target);
      assert.ok((await checked.set(source.key, moved(source.value, -1)).set(target.key, moved(target.value, 1)).commit()).ok);
    },
    async addOne() {
      for (let isCommitted = false; !isCommitted;) {
        const entry = await kv.get(['hot']);
        isCommitted = (
          await kv
            .atomic()
            .check(entry)
            .set(entry.key, (entry.value ?? 0) + 1)
            .commit()
        ).ok;
      }
    },
    total: async () => (await kv.get(['hot'])).value,
    list: () => collect(kv.list({ prefix: ['users'] }, { batchSize: 500 })),
    close: () => kv.close(),
  },
  'snowglobe/kv in a directory': kvStore(openKv({ storage: { directory: `${folder}/in-deno`, followers: false } })),
  'snowglobe/kv on Deno KV': kvStore(openKv({ storage: new DenoKvStorage(shared) })),
};
const measure = { calls: measureStores, 'hot-key': measureHotKey, callers: measureCallers }[workload];
console.log(JSON.stringify(await measure(stores, Number(rounds))));
for (const store of Object.values(stores)) await store.close();
shared.close();
