// Executes one call of the model, or a `sequence` of calls that do not await each other, on a store, on any host. Calls and results are JSON.

export const realNow = Date.now;
let offsetMs = 0;
Date.now = () => realNow() + offsetMs;

export async function perform(kv, { method, key, value, options, isAsync, sequence, aheadMs }) {
  if (sequence) return Promise.all(sequence.map((call) => perform(kv, { ...call, aheadMs })));
  const append = (old) => (Array.isArray(old) ? [...old, value] : [value]);
  offsetMs = aheadMs;
  try {
    if (method === 'set') return (await kv.set(key, value, options)) ?? null;
    if (method === 'update') return await kv.update(key, isAsync ? async (old) => append(await old) : append, options);
    if (method !== 'list' && method !== 'scan') return (await kv[method](key, options)) ?? null;
    const entries = [];
    for await (const entry of kv[method](key, options)) entries.push([entry.key, entry.value, entry.version]);
    return entries;
  } catch (error) {
    if (!error.message.startsWith('Cannot increment')) throw error;
    return error.name;
  }
}
