// `Snowglobe.lazy()` and `snowglobe/connect`: handles that open on first use.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import * as full from 'snowglobe';
import * as client from 'snowglobe/connect';
import * as core from 'snowglobe/core';
import { deferred } from '../../../target/js/base/deferred.js';
import { operationNames } from '../../../target/js/database/client/operations.js';
import { attribute, key } from '../../support/definitions.mjs';
import { Store } from '../shared/store.mjs';

const { Snowglobe, MemoryStorage } = full;
const TableName = 'Note';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};
const put = (db, id, options) => db.documentClient().put({ TableName, Item: { id } }, options);
const ids = async (db) => (await db.documentClient().scan({ TableName })).Items.map(({ id }) => id).sort();
const firstResult = (db) => new Promise((resolve, reject) => db.live({ TableName }, resolve, reject));

function closing(t, db) {
  t.after(() => db.close());
  return db;
}

const lazy = (t, options, entry = full) => closing(t, entry.Snowglobe.lazy({ storage: 'memory', template, ...options }));

function connected(t, options) {
  const db = client.connect(() => {
    const { port1, port2 } = new MessageChannel();
    lazy(t, options).serve(port1);
    t.after(() => port1.close());
    return port2;
  });
  return closing(t, db);
}

/** An upgrade that lasts until `finish()`. */
function heldUpgrade() {
  const [started, finished] = [deferred(), deferred()];
  const upgrade = async (db) => {
    started.resolve();
    await finished.promise;
    await put(db, 'upgraded');
  };
  return { options: { version: 1, upgrade }, started: started.promise, finish: finished.resolve };
}

for (const [name, entry, owner, handle] of [
  ['snowglobe', full, full, lazy],
  ['snowglobe/core', core, core, (t, options) => lazy(t, options, core)],
  ['snowglobe/connect', client, full, connected],
]) {
  describe(`the handle of ${name}`, () => {
    test('queues every kind of call until the upgrade has ended', async (t) => {
      const { options, started, finish } = heldUpgrade();
      const db = handle(t, options);
      const early = ids(db);
      await started;
      const counts = [
        firstResult(db),
        new DynamoDB(db.clientConfig()).scan({ TableName }),
        entry
          .paginateScan({ client: db.documentClient() }, { TableName })
          .next()
          .then(({ value }) => value),
      ];
      const version = db.version();
      await turn();
      finish();
      assert.deepEqual([await early, await version], [['upgraded'], 1]);
      for (const result of counts) assert.equal((await result).Count, 1);
      assert.equal(await db.ready(), db);
      assert.equal(db.ready(), db.ready());
      assert.deepEqual(await db.verify(), []);
      assert.deepEqual((await db.status()).problems, []);
      await assert.rejects(db.scan({ TableName: 'Missing' }), entry.ResourceNotFoundException);
    });

    test('keeps the order and the arguments of calls, also while a long queue is drained', async (t) => {
      const doc = handle(t).documentClient();
      const request = { TableName, Item: { id: 'a', count: 0 }, ReturnValues: 'ALL_OLD' };
      const write = async () => {
        const previous = request.Item.count++;
        assert.equal((await doc.put(request)).Attributes?.count ?? 0, previous);
      };
      const writes = Array.from({ length: 1_500 }, write);
      await Promise.all([...writes, writes[0].then(write)]);
    });

    test('drops aborted requests and closed live queries', async (t) => {
      const db = handle(t);
      const controller = new AbortController();
      const aborted = put(db, 'aborted', { abortSignal: controller.signal });
      db.live({ TableName }, assert.fail, assert.fail)();
      controller.abort();
      await assert.rejects(aborted, entry.AbortError);
      assert.deepEqual(await ids(db), []);
    });

    test('rejects queued and later calls with the opening error', async (t) => {
      const storage = new owner.MemoryStorage();
      await (await owner.Snowglobe.open({ storage, version: 2 })).close();
      const db = handle(t, { storage, version: 1 });
      const calls = () =>
        Promise.allSettled([
          put(db, 'a'),
          firstResult(db),
          db.status(),
          db.ready(),
          new DynamoDB(db.clientConfig()).listTables({}),
        ]);
      const [error, ...others] = new Set([...(await calls()), ...(await calls())].map(({ reason }) => reason));
      assert.ok(error instanceof entry.StorageError);
      assert.deepEqual([error.reason, others], ['newer', []]);
    });

    test('opens again after a transient error, without the rejected requests', async (t) => {
      let attempts = 0;
      const upgrade = () => ++attempts === 1 && Promise.reject(new owner.StorageError('busy', 'in use'));
      const db = handle(t, { version: 1, upgrade });
      const retried = new Promise((resolve) => db.live({ TableName }, assert.fail, () => resolve(db.ready())));
      await Promise.all([db.ready(), put(db, 'lost')].map((call) => assert.rejects(call, { reason: 'busy' })));
      await Promise.all([retried, put(db, 'kept')]);
      assert.deepEqual([await ids(db), attempts], [['kept'], 2]);
    });

    test('opens again after an operator has granted access or freed space', async (t) => {
      for (const reason of ['denied', 'full']) {
        let attempts = 0;
        const upgrade = () => ++attempts === 1 && Promise.reject(new owner.StorageError(reason, reason));
        const db = handle(t, { version: 1, upgrade });
        await assert.rejects(db.ready(), { reason });
        assert.deepEqual(await ids(db), []);
      }
    });

    test('close() does not open an unused handle', async (t) => {
      const upgrade = t.mock.fn();
      const db = handle(t, { version: 1, upgrade });
      db.on('storage', assert.fail);
      assert.throws(() => db.on('nope', assert.fail), TypeError);
      await db[Symbol.asyncDispose]();
      for (const call of [put(db, 'a'), db.ready(), db.flush()]) await assert.rejects(call, entry.DatabaseClosedError);
      assert.equal(upgrade.mock.callCount(), 0);
    });

    test('close() during the opening completes queued requests, and ends live queries silently', async (t) => {
      const { options, started, finish } = heldUpgrade();
      const db = handle(t, options);
      const calls = [put(db, 'a'), ids(db)];
      db.live({ TableName }, assert.fail, assert.fail);
      void db.ready();
      await started;
      const closed = db.close();
      await assert.rejects(put(db, 'late'), entry.DatabaseClosedError);
      finish();
      await closed;
      assert.deepEqual((await Promise.all(calls))[1], ['a', 'upgraded']);
    });

    test('a deletion closes it only if it is open', async (t) => {
      const storage = new owner.MemoryStorage();
      const db = handle(t, { storage, version: 1 });
      const event = new Promise((resolve) => db.on('versionchange', resolve));
      db.on('versionchange', assert.fail)();
      await owner.Snowglobe.delete({ storage });
      await put(db, 'a');
      await owner.Snowglobe.delete({ storage });
      assert.deepEqual(await event, { oldVersion: 1, newVersion: null });
      await assert.rejects(put(db, 'b'), entry.DatabaseClosedError);
    });
  });
}

describe('Snowglobe.lazy()', () => {
  test('replaces every public method that needs the state of an open database', (t) => {
    const db = lazy(t);
    assert.ok(db instanceof Snowglobe);
    const inherited = Object.entries(Object.getOwnPropertyDescriptors(Snowglobe.prototype))
      .filter(
        ([name, { value }]) => value && db[name] === value && !operationNames.includes(name[0].toUpperCase() + name.slice(1)),
      )
      .map(([name]) => name);
    const privateMethods = ['config', 'dropClosedStreams', 'forkForTests', 'openCopy', 'run', 'served', 'shutDown'];
    assert.deepEqual(inherited.sort(), privateMethods);
  });

  test('copies and subscriptions take their place in the call order', async (t) => {
    const db = lazy(t);
    const seen = [];
    void put(db, 'before');
    const copies = [
      db.fork(),
      db.snapshot().then((bytes) => Snowglobe.restore(bytes, { storage: 'memory' })),
      Snowglobe.restore(db.snapshotStream(), { storage: 'memory' }),
    ];
    const subscription = db.streams.subscribe(TableName, ({ Records }) => void seen.push(...Records));
    const invalid = db.streams.subscribe('Missing', assert.fail);
    void put(db, 'after');
    await assert.rejects(invalid.drained(), /does not exist/);
    await subscription.drained();
    assert.deepEqual(
      seen.map(({ dynamodb }) => dynamodb.Keys.id.S),
      ['after'],
    );
    for (const copy of copies) assert.deepEqual(await ids(closing(t, await copy)), ['before']);
    await db.close();
    assert.ok(subscription.isClosed && invalid.isClosed);
  });

  test('synchronous controls need ready()', async (t) => {
    const db = lazy(t);
    const { faults } = db;
    assert.throws(() => db.cluster.describe(), /cluster\.describe\(\) requires an open database/);
    assert.equal((await db.fetch('http://localhost/ready')).status, 200);
    assert.ok(db.cluster instanceof full.Cluster);
    faults.next({ error: 'InternalServerError' });
    await assert.rejects(put(db, 'a'), full.InternalServerError);
  });

  test('flush() and ready() reject once close() was called', async (t) => {
    const db = lazy(t, { storage: new MemoryStorage(), durability: 'relaxed' });
    await put(db, 'a');
    await db.ready();
    await Promise.all([db.close(), assert.rejects(db.flush(), full.DatabaseClosedError)]);
    await assert.rejects(db.ready(), full.DatabaseClosedError);
  });

  test('invalid options fail the opening', async () => {
    for (const options of [{ nope: 1 }, null, 'name', { encryptionKey: 'short' }]) {
      const db = Snowglobe.lazy(options);
      db.clientConfig();
      await assert.rejects(db.snapshotStream().getReader().read(), TypeError);
      assert.equal((await db.fetch('http://localhost/ready')).status, 503);
    }
  });

  test('keys can be erased as soon as the call returns', async (t) => {
    const storage = new MemoryStorage();
    await (await Snowglobe.open({ storage, encryptionKey: Buffer.alloc(32, 1) })).close();
    const keys = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
    const db = lazy(t, { storage, encryptionKey: keys[0] });
    const changed = db.changeKey(keys[1]);
    for (const bytes of keys) bytes.fill(0);
    await changed;
    await db.close();
    assert.deepEqual(await ids(lazy(t, { storage, encryptionKey: Buffer.alloc(32, 2) })), []);
  });

  test('an upgrade that starts with a call on the handle fails, and a later call causes a warning', async (t) => {
    for (const call of [(db) => put(db, 'a'), (db) => db.ready()]) {
      const first = lazy(t, { version: 1, upgrade: () => call(first) });
      await assert.rejects(first.ready(), /Inside upgrade, use its first argument/);
    }
    const warning = new Promise((resolve) => t.mock.method(console, 'warn', resolve));
    const second = lazy(t, { version: 1, upgrade: () => turn().then(() => Promise.race([put(second, 'a'), warning])) });
    await second.ready();
    assert.match(await warning, /Inside upgrade/);
  });

  test('the queue is bounded, and an abort makes room', async (t) => {
    const db = lazy(t);
    const doc = db.documentClient();
    const Item = { id: 'a', data: new Uint8Array(4_000_000) };
    const requests = Array.from({ length: 68 }, () => doc.put({ TableName, Item }));
    requests[0].abort();
    requests.push(doc.put({ TableName, Item }));
    const names = await Promise.all(requests.map((request) => request.abort().catch(({ name }) => name)));
    assert.deepEqual(names.slice(66), ['AbortError', 'ServiceUnavailable', 'AbortError']);
  });
});

describe('connect()', () => {
  test('close() stores relaxed writes and ends its worker', async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'snowglobe-'));
    const workerData = { template, storage: { directory }, durability: 'relaxed' };
    const source = `import { parentPort, workerData } from 'node:worker_threads';
      import { Snowglobe } from '${import.meta.resolve('snowglobe')}';
      Snowglobe.serve(Snowglobe.lazy(workerData), parentPort);`;
    const start = t.mock.fn(() => new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), { workerData }));
    const [first, second] = [
      closing(t, client.connect(start)),
      closing(t, Snowglobe.lazy({ storage: { directory }, readOnly: true })),
    ];
    t.after(() => rmSync(directory, { recursive: true }));
    await Promise.all([put(first, 'a'), first.close()]);
    assert.equal(start.mock.calls[0].result.threadId, -1);
    assert.deepEqual(await ids(second), ['a']);
  });

  test('close() does not wait for a port that nobody serves', async () => {
    const db = client.connect(new MessageChannel().port1);
    const ready = db.ready();
    await turn();
    await db.close();
    await assert.rejects(ready, client.DatabaseClosedError);
  });

  test('reports a worker that failed before the first request, and an invalid port', async () => {
    const worker = new Worker('throw new Error("broken")', { eval: true });
    const db = client.connect(worker);
    await new Promise((resolve) => worker.on('exit', resolve));
    await assert.rejects(db.listTables(), /broken/);
    await assert.rejects(client.connect(() => 'worker.js').ready(), TypeError);
  });
});

test('server rendering opens nothing, and lets the process exit', () => {
  const program = `import { createElement } from 'react';
    import { renderToString } from 'react-dom/server';
    import { Snowglobe } from 'snowglobe/core';
    import { connect } from 'snowglobe/connect';
    import { useQuery } from 'snowglobe/react';
    Snowglobe.open = () => console.log('opened');
    for (const db of [Snowglobe.lazy({ storage: 'opfs' }), connect(Snowglobe.open)]) {
      const doc = db.documentClient();
      db.clientConfig();
      db.on('versionchange', () => {});
      console.log(renderToString(createElement(() => String(useQuery(doc, { TableName: 'Note' }).loading))));
    }`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8' };
  assert.equal(execFileSync(process.execPath, ['--input-type=module', '-e', program], options), 'true\ntrue\n');
});

test('a handle opens again after the storage has failed a request of its template', async (t) => {
  t.mock.method(console, 'error', () => {});
  const storage = new Store().adapter();
  storage.before = (method, key) =>
    method === 'create' && key.includes('/slot/') && Promise.reject(new full.StorageError('denied', 'read-only'));
  const db = Snowglobe.lazy({ storage, template });
  t.after(() => db.close());
  await assert.rejects(db.ready(), /cannot be created/);
  storage.before = undefined;
  assert.deepEqual(await ids(db), []);
});
