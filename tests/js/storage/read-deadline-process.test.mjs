// The deadlines of storage calls on Node's real timers and sockets. A process that does not exit fails its test by the timeout.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { MemoryStorage, S3Storage, Snowglobe } from 'snowglobe';
import { ID_TABLE } from '../../support/storage.mjs';

const PROGRAM = `
  import { MemoryStorage, Snowglobe } from '${import.meta.resolve('snowglobe')}';
  const storage = new MemoryStorage();
  const open = (readTimeoutMs) => Snowglobe.open({ storage, readTimeoutMs, template: ${JSON.stringify(ID_TABLE)} });
  const input = { TableName: 'Things', Key: { id: 1 } };
  const writer = await open();
  await writer.documentClient().put({ TableName: 'Things', Item: input.Key });
  await writer.compact();
  await writer.close();

  const [hasty, patient] = [await open(20), await open(3_600_000)];
  const controller = new AbortController();
  storage.get = storage.getRange = () => new Promise(() => controller.abort());
  await patient.documentClient().get(input, { abortSignal: controller.signal }).catch(({ name }) => console.log(name));
  await patient.close();
  await hasty.documentClient().get(input).catch(({ cause }) => console.log(cause.cause.name));`;

test('a process stays alive for the error of a read that hangs, and not after close()', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', PROGRAM], { timeout: 120_000 });
  assert.equal(stdout, 'AbortError\nTimeoutError\n');
});

test('neither a suspended process nor fake timers expire a read', async (t) => {
  const storage = new MemoryStorage();
  const { setTimeout } = globalThis;
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(
    storage,
    'list',
    async () => {
      await undefined;
      t.mock.timers.tick(60_000);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
      return new Promise((resolve) => setTimeout(resolve, 1, []));
    },
    { times: 1 },
  );
  const db = await Snowglobe.open({ storage, readTimeoutMs: 40 });
  assert.deepEqual((await db.listTables()).TableNames, []);
  await db.close();
});

test('a read from S3 that times out is aborted, and not retried', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const send = t.mock.fn(fetch);
  const storage = new S3Storage({ url: `http://127.0.0.1:${server.address().port}/bucket`, fetch: send });
  const list = t.mock.method(storage, 'list');
  await assert.rejects(Snowglobe.delete({ storage, readTimeoutMs: 5 }), /timed out/);
  await assert.rejects(list.mock.calls[0].result, ({ cause }) => cause.name === 'AbortError');
  assert.equal(send.mock.callCount(), 1);
});

test('a process stays alive for the error of a write that hangs, and not for the idle timer of writes', async () => {
  const program = `
    import { MemoryStorage, Snowglobe } from '${import.meta.resolve('snowglobe')}';
    for (const readTimeoutMs of [3_600_000, 200]) {
      const storage = new MemoryStorage();
      const put = storage.put.bind(storage);
      storage.put = (...args) => put(...args).then(() => new Promise(setImmediate));
      const db = await Snowglobe.open({ storage, readTimeoutMs, template: ${JSON.stringify(ID_TABLE)} });
      if (readTimeoutMs > 200) continue;
      storage.put = () => new Promise(() => {});
      await db.deleteTable({ TableName: 'Things' }).catch(({ cause }) => console.log(cause.cause.name));
    }`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { timeout: 120_000 });
  assert.equal(stdout, 'TimeoutError\n');
});
