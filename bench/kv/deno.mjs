// Measures Deno KV on a file, and prints the results as JSON.

import { collect, measureStores } from './workload.mjs';

const [path, rounds] = Deno.args;
const kv = await Deno.openKv(path);
const store = {
  get: async (id) => (await kv.get(['users', id])).value,
  set: (id, value) => kv.set(['users', id], value),
  increment: () => kv.atomic().sum(['count'], 1n).commit(),
  list: () => collect(kv.list({ prefix: ['users'] }, { batchSize: 500 })),
};
console.log(JSON.stringify(await measureStores({ 'Deno KV': store }, Number(rounds))));
kv.close();
