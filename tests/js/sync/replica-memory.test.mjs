// A replica at its memory limit. All databases of a process share that, so this file has one test.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openClient, partition, startSite } from './support.mjs';

test('an outbox that has filled the memory drains', async (t) => {
  const site = await startSite(t, { hasStream: false });
  const client = await openClient(t, site, { memoryLimitBytes: 2 ** 26 });
  let count = 0;
  await assert.rejects(
    async () => {
      for (; ; count++) await client.put(`${count}`, { text: 'x'.repeat(100_000) });
    },
    { message: /Not enough memory/, failureCode: 'memoryFull' },
  );
  await client.sync.now();
  assert.deepEqual([await client.sync.pending(), (await site.ids()).length, (await client.ids()).length], [[], count, count]);
  await client.sync.unsubscribe(partition());
  await client.sync.now();
  assert.deepEqual(await client.ids(), []);
});
