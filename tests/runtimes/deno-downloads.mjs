// Prints the bytes that each step downloads from Deno KV, in listings and in all.
// Usage: deno run --unstable-kv --allow-read deno-downloads.mjs MEGABYTES

import { DenoKvStorage, Snowglobe } from 'snowglobe';

const kv = await Deno.openKv(':memory:');
const steps = {};
let step;
const counted = {
  set: (key, value) => kv.set(key, value),
  delete: (key) => kv.delete(key),
  atomic: () => kv.atomic(),
  async get(key) {
    const entry = await kv.get(key);
    step.total += entry.value?.length ?? 0;
    return entry;
  },
  async *list(...given) {
    for await (const entry of kv.list(...given)) {
      step.listed += entry.value.length;
      step.total += entry.value.length;
      yield entry;
    }
  },
};

function measure(name, work) {
  step = steps[name] = { listed: 0, total: 0 };
  return work();
}

const template = {
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const open = (options) => Snowglobe.open({ storage: new DenoKvStorage(counted), ...options });
const keysOf = async (kind) =>
  (await Array.fromAsync(kv.list({ prefix: ['snowglobe'] }), ({ key }) => key)).filter((key) => key[1].includes(`/${kind}/`));
let id = 0;
const put = (db, bytes) =>
  db.documentClient().put({ TableName: 'Things', Item: { id: ++id, data: crypto.getRandomValues(new Uint8Array(bytes)) } });

const first = await measure('creation', () => open({ template }));
await measure('load', async () => {
  for (let n = 0; n < Number(Deno.args[0]); n += 1) await Promise.all(Array.from({ length: 20 }, () => put(first, 50_000)));
  await first.compact();
});
await measure('300 writes', async () => {
  for (let n = 0; n < 300; n += 1) await put(first, 1_000);
  await first.close();
});
await measure('read-only opening', async () => (await open({ readOnly: true })).close());
const db = await measure('opening', open);
await measure('first write', () => put(db, 100));
await measure('status', () => db.status());
const slots = (await keysOf('slot')).map(String);
await measure('compaction', () => db.compact().then(() => db.close()));
const leftSlots = (await keysOf('slot')).filter((key) => slots.includes(String(key))).length;

for (const key of (await keysOf('reserve')).slice(1)) await kv.delete(key);
await measure('repair of the reserve', () => open().then((other) => put(other, 100).then(() => other.close())));
console.log(JSON.stringify({ steps, leftSlots, reserveKeys: (await keysOf('reserve')).length }));
kv.close();
