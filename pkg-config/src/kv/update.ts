// `update()`: a read and a conditional write, which are retried after a conflict.
import { ATTEMPTS, backOff, conflictError } from './conflicts.js';
import { hasMethod } from './connection.js';
import { expect } from './expect.js';
import { expiryAfter, type ItemKey, liveEntry, valueAttribute } from './items.js';
import { read, write } from './requests.js';
import type { TableClient } from './table-client.js';

export function update<Value>(
  client: TableClient,
  Key: ItemKey,
  fn: (value: Value | undefined) => Value | PromiseLike<Value>,
  ttlMs: number | undefined,
): Promise<Value> {
  return client.queueOf(Key).run(Key.sk, async (leaveQueue, isEarly) => {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      // An update that overtakes others is known to be in a critical section.
      if (attempt > 0 && !isEarly) await backOff(attempt);
      const entry = liveEntry<Value>(await read(client, Key));
      let value = fn(entry?.value) as Value;
      if (hasMethod(value, 'then')) {
        // The promise may wait for a later call on this key, or for ever. If it is already fulfilled, the write still precedes the next call.
        Promise.resolve().then(leaveQueue);
        value = await value;
      }
      expect(value !== undefined, "The value that update()'s function returns", 'defined: use delete() to remove a key');
      const expiresMs = expiryAfter(ttlMs) ?? entry?.expiresMs;
      if (await write(client, Key, valueAttribute(value), expiresMs, entry?.version ?? null)) return value;
    }
    throw conflictError(`update the key '${Key.sk}'`);
  });
}
