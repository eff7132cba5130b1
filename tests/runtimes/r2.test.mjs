// Two Workers, each in an isolate of its own, share a database in an R2 bucket. A third has an encrypted one.

import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { incompressibleString } from '../support/incompressible.mjs';
import { packedProject } from '../support/packed.mjs';
import { scaled } from '../support/scale.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { startWorkerd } from './connect/workers.mjs';

let packed;
let options;
let workerd;
before(async () => {
  packed = await packedProject();
  const entry = join(packed.project, 'r2-worker.mjs');
  await copyFile(new URL('workerd/r2-worker.mjs', import.meta.url), entry);
  const modules = await bundleWorker(entry, packed.project);
  const worker = (name, compatibilityDate) => ({
    name,
    modules,
    compatibilityDate,
    r2Buckets: ['BUCKET'],
    routes: [`${name}/*`],
  });
  // Before October 2024, a promise of another request continued in the wrong one.
  options = {
    resourcePersistencePath: join(packed.project, 'r2'),
    workers: [
      worker('a', '2026-12-08'),
      { ...worker('b', '2024-06-01'), compatibilityFlags: ['enable_weak_ref'] },
      { ...worker('c', '2026-12-08'), bindings: { KEY: Array(32).fill(7) } },
    ],
  };
  workerd = startWorkerd(options);
});
after(async () => {
  await workerd?.dispose();
  await packed.remove();
});

async function send(worker, ...command) {
  const response = await workerd.dispatchFetch(`http://${worker}/`, { method: 'POST', body: JSON.stringify(command) });
  assert.equal(response.status, 200, await response.clone().text());
  const { value, error } = await response.json();
  if (error !== undefined) throw Object.assign(new Error(), error);
  return value;
}

const either = (n) => (n % 2 === 0 ? 'a' : 'b');
const times = (length, call) => Promise.all(Array.from({ length }, (_, n) => call(n)));
const get = async (worker, id) => (await send(worker, 'doc', 'get', { Key: { id }, ConsistentRead: true })).Item;
const INCREMENT = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'ALL_NEW' };

test('concurrent requests of both Workers, from their first on, lose no increment', async () => {
  const increments = scaled(4, 10);
  const seen = await times(16, async (n) => {
    const values = [];
    while (values.length < increments)
      values.push((await send(either(n), 'doc', 'update', { Key: { id: 'counter' }, ...INCREMENT })).Attributes.n);
    return values;
  });
  assert.equal(new Set(seen.flat()).size, 16 * increments);
  assert.equal((await get('a', 'counter')).n, 16 * increments);
});

test('concurrent requests share an opening', async () => {
  for (const worker of ['a', 'b']) assert.deepEqual(await times(4, () => send(worker, 'openJointly', worker, 4)), [1, 1, 1, 1]);
});

test('checkpoints, cache misses and a backfill need no background work, and survive a restart', async () => {
  // A checkpoint follows 512 KB.
  const items = scaled(40, 80);
  const itemOf = (n) => ({ id: `item ${n}`, group: `group ${n % 4}`, text: incompressibleString(30_000, n) });
  await times(8, async (client) => {
    for (let n = client; n < items; n += 8) await send(either(n), 'doc', 'put', { Item: itemOf(n) });
  });
  const KeySchema = [{ AttributeName: 'group', KeyType: 'HASH' }];
  await send('a', 'db', 'updateTable', {
    TableName: 'Things',
    AttributeDefinitions: [{ AttributeName: 'group', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create: { IndexName: 'byGroup', KeySchema, Projection: { ProjectionType: 'KEYS_ONLY' } } }],
  });
  const status = async () =>
    (await send('b', 'db', 'describeTable', { TableName: 'Things' })).Table.GlobalSecondaryIndexes[0].IndexStatus;
  while ((await status()) !== 'ACTIVE');

  await workerd.setOptions(options);
  await times(8, async (client) => {
    for (let n = client; n < items; n += 8) assert.deepEqual(await get(either(n + 1), `item ${n}`), itemOf(n));
  });
  assert.equal((await send('a', 'doc', 'scan', { IndexName: 'byGroup' })).Count, items);
  await send('b', 'db', 'compact');
  assert.deepEqual(await send('a', 'db', 'verify'), []);
  await times(8, async (n) => assert.deepEqual(await send(either(n), 'getReadOnly', 'item 1'), itemOf(1)));
});

const ITEM = { id: 'stored', text: incompressibleString(30_000) };
const READ = { Key: { id: ITEM.id }, ConsistentRead: true };
/** Where a request ends, and its command. */
const CANCELLATIONS = {
  'a block read': [{ call: 1 }, 'doc', 'get', READ],
  'a write that reads a block': [{ call: 1 }, 'doc', 'put', { Item: ITEM }],
  'a retry': [{ call: 1, fails: true }, 'doc', 'get', READ],
  'a commit': [{ call: 2 }, 'doc', 'update', { Key: { id: 'closing' }, ...INCREMENT }],
  'a catch-up': [{ call: 2 }, 'db', 'listTables', {}],
  'a checkpoint': [{ call: 5 }, 'db', 'compact'],
  'a snapshot': [{ call: 4 }, 'db', 'snapshot'],
  'an opening': [{ call: 6 }, 'open'],
};

test('a cancelled request blocks no other', async (t) => {
  for (const worker of ['a', 'c']) {
    await send(worker, 'doc', 'put', { Item: ITEM });
    await send(worker, 'db', 'compact');
  }
  const all = ['a', 'b', 'c'];
  let cases = 0;
  const afterCancelling = (name, cancel) =>
    t.test(name, async () => {
      const workers = scaled([all[cases++ % all.length]], all);
      for (const worker of workers) {
        await send(worker, 'close');
        await cancel(worker);
      }
      await times(workers.length, async (at) => {
        const worker = workers[at];
        const Key = { id: `${name} in ${worker}` };
        const [item] = await Promise.all([
          get(worker, ITEM.id),
          times(2, () => send(worker, 'doc', 'update', { Key, ...INCREMENT })),
        ]);
        assert.deepEqual([item, (await get(worker, Key.id)).n], [ITEM, 2]);
      });
    });
  for (const [name, command] of Object.entries(CANCELLATIONS)) {
    await afterCancelling(name, async (worker) => assert.equal(await send(worker, 'cancel', ...command), 'cancelled'));
  }
  await afterCancelling('an AbortSignal', (worker) => assert.rejects(send(worker, 'abort', READ), { name: 'AbortError' }));
  await afterCancelling('close()', async (worker) => {
    assert.equal(await send(worker, 'cancel', { call: 1 }, 'close'), 'cancelled');
    await send(worker, 'close');
  });
});

test('a request that waits for a block delays no other', async () => {
  for (const worker of ['a', 'b']) {
    const Key = { id: `beside a miss in ${worker}` };
    await send(worker, 'db', 'compact');
    await send(worker, 'doc', 'put', { Item: Key });
    await send(worker, 'close');
    await get(worker, Key.id);
    const held = send(worker, 'hold', 'doc', 'get', READ);
    while (!(await send(worker, 'isHeld')));
    await send(worker, 'doc', 'update', { Key, ...INCREMENT });
    assert.equal((await get(worker, Key.id)).n, 1);
    await send(worker, 'release');
    assert.deepEqual((await held).Item, ITEM);
  }
});

test('a read times out, and readiness checks detect the recovery', async () => {
  assert.deepEqual(await send('a', 'timeOut'), ['unreadable', 'TimeoutError', 503, 'saved']);
});

test('instances that serve one request delete expired items', async () => {
  const write = (n, expires) =>
    send(
      either(n),
      'expire',
      Array.from({ length: 20 }, (_, at) => `${n} ${at}`),
      expires,
    );
  const expires = Math.floor(Date.now() / 1000) + 1;
  for (const n of [0, 1]) await write(n, expires);
  await setTimeout(Math.max((expires + 1) * 1000 + 10 - Date.now(), 0));
  await times(2, (n) => write(2 + n, expires + 3_600));
  assert.equal(await send('a', 'expire', []), 40);
});

test('one request completes a small cleanup', async () => {
  const text = incompressibleString(30);
  assert.equal(await send('a', 'visit', 0, text, [{ id: 'secret', text }]), true);
  assert.equal(await send('b', 'visit', 1, text, [{ id: 'secret' }]), true);
  assert.equal(await send('a', 'visit', 22, text, []), true);
  assert.equal(await send('b', 'visit', 22, text, [{ id: 'other' }]), false);
});

test('the data key is replaced', async () => {
  await send('a', 'rotate', 1, 2);
  await send('b', 'rotate', 2, 3);
  await assert.rejects(send('a', 'rotate', 2, 4), /different key/);
});

test('the adapter conforms', async () => {
  assert.deepEqual(await send('a', 'conform'), []);
});
