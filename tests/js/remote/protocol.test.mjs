// Invalid arguments, malformed messages and other protocol versions. The test runner fails on any uncaught error or unhandled rejection.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { Snowglobe } from 'snowglobe';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';

const { controlMethods } = await load('database/engine/control.js');
const { PROTOCOL } = await load('hosts/remote/protocol.js');
const { TableName } = ID_TABLE;

const cyclic = {};
cyclic.self = cyclic;
const ODD = [
  undefined,
  null,
  -1,
  1.5,
  999,
  Number.NaN,
  2n,
  '',
  'text',
  '\ud800',
  true,
  [],
  [[]],
  [null],
  {},
  cyclic,
  new Date(0),
];

async function served(t) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1 });
  await db.createTable(ID_TABLE);
  const { port1, port2 } = new MessageChannel();
  db.serve(port1);
  t.after(() => db.close().then(() => port1.close()));
  return { db, ownerPort: port1, port: port2 };
}

/** Returns a function that sends a raw message with the next number, and resolves with the reply. */
function rawClient(port) {
  const waiting = new Map();
  port.on('message', ({ snowglobe }) => {
    for (const message of [snowglobe].flat()) if (message.kind !== 'update') waiting.get(message.number)?.(message);
  });
  return (message) =>
    new Promise((resolve) => {
      const number = waiting.size + 1;
      waiting.set(number, resolve);
      port.postMessage({ snowglobe: { ...message, number } });
    });
}

async function assertWorks(db) {
  for (const method of ['restart', 'resume', 'heal']) await db.cluster[method]();
  await db.documentClient().put({ TableName, Item: { id: 1 } });
}

/** They take seconds if their arguments happen to be valid. */
const SLOW = ['cluster.shake', 'cluster.recovered', 'database.sleep'];

test('invalid arguments of every control method, as raw messages', async (t) => {
  const { db, port } = await served(t);
  const send = rawClient(port);
  const position = { action: 'open', source: TableName, name: 'n' };
  for (const [group, methods] of Object.entries(controlMethods)) {
    for (const name of methods.map((method) => `${group}.${method}`).filter((one) => !SLOW.includes(one))) {
      for (const odd of ODD) {
        const records = [{ table: odd, metric: odd }, { ...position, places: odd }, { ...position, name: odd }, [odd, odd]];
        for (const args of [[odd, odd, odd], [TableName, odd, odd], ...records.map((record) => [record])]) {
          const { error } = await send({ kind: 'control', name, args });
          assert.notEqual(error?.name, 'EngineFailedError', name);
        }
      }
    }
  }
  for (const [name, args] of [
    ['cluster.shake', [{ seed: 'text' }]],
    ['database.sleep', ['text']],
    ...['cluster.close', 'cluster.constructor', '__proto__.toString', 'free', ''].map((unknown) => [unknown, []]),
  ]) {
    assert.equal((await send({ kind: 'control', name, args })).error.name, 'TypeError', name);
  }
  await assertWorks(db);
});

test('invalid arguments of every method of a connected database, awaited or not', async (t) => {
  const { port } = await served(t);
  const far = await Snowglobe.connect(port);
  t.mock.method(console, 'error', () => {});
  for (const group of ['cluster', 'metrics', 'faults']) {
    const methods = controlMethods[group].filter((method) => method in far[group] && !SLOW.includes(`${group}.${method}`));
    for (const method of methods) {
      for (const odd of [...ODD, () => {}, Symbol('odd'), new Proxy({}, {})]) {
        try {
          far[group][method](odd, odd, odd);
          await far[group][method]('a', odd, odd);
        } catch (error) {
          assert.match(error.name, /^(TypeError|Error)$/, `${method}: ${error.stack}`);
        }
      }
    }
  }
  await assertWorks(far);
  await far.close();
});

test('malformed messages to the owner', async (t) => {
  const { db, port } = await served(t);
  const send = rawClient(port);
  for (const odd of ODD) {
    port.postMessage(odd);
    for (const snowglobe of [odd, [odd], { kind: odd }, { kind: 'who', from: odd }, { kind: 'observe', isObserved: odd }]) {
      port.postMessage({ snowglobe });
    }
    const request = { kind: 'request', client: 1, acknowledged: 0, isRetry: true, operation: 'GetItem' };
    for (const message of [
      { kind: odd },
      { ...request, bytes: odd },
      { ...request, operation: odd, bytes: Uint8Array.of(10, 255, 255) },
      { ...request, bytes: new Uint8Array(0) },
      { kind: 'subscribe', operation: odd, bytes: Uint8Array.of(1, 2, 3) },
      { kind: 'control', name: odd, args: odd },
    ]) {
      assert.equal((await send(message)).kind, 'error');
    }
  }
  // The messages of another owner on the same channel get no reply.
  const ignored = send({ kind: 'result', owner: 1 });
  assert.equal((await Promise.race([ignored, send({ kind: 'control', name: 'cluster.heal', args: [] })])).kind, 'result');
  await assertWorks(db);
});

test('malformed messages to a client', async (t) => {
  const { db, port, ownerPort } = await served(t);
  const welcome = new Promise((resolve) => port.once('message', ({ snowglobe }) => resolve(snowglobe)));
  const far = await Snowglobe.connect(port);
  const { owner, status } = await welcome;
  far.cluster.on('replicaDown', () => {});
  far.cluster.watch(() => {}, { everyMs: 0 });
  for (const odd of ODD) {
    for (const snowglobe of [
      odd,
      { kind: odd, owner },
      { kind: 'welcome', owner, protocol: PROTOCOL, link: 0, status: odd },
      ...['feeds', 'events', 'view', 'cluster'].map((field) => ({
        kind: 'status',
        owner,
        status: { ...status, [field]: odd },
      })),
      { kind: 'error', owner, number: 1e6, error: odd },
    ]) {
      ownerPort.postMessage({ snowglobe });
    }
  }
  await assertWorks(far);
  // A response that cannot be decoded fails its own request only.
  db.faults.next({ delayMs: 20 });
  ownerPort.once('message', ({ snowglobe: [{ number }] }) => {
    ownerPort.postMessage({ snowglobe: { kind: 'result', owner, number, value: 'text' } });
  });
  await assert.rejects(far.listTables(), /malformed response/);
  await assertWorks(far);
  await far.close();
});

test('an owner with another protocol version', async (t) => {
  for (const protocol of [PROTOCOL - 1, PROTOCOL + 1]) {
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    port1.postMessage({ snowglobe: { kind: 'welcome', owner: 1, protocol } });
    await assert.rejects(Snowglobe.connect(port2), new RegExp(`another release of Snowglobe: protocol version ${protocol},`));
  }
});

test('a client with another protocol version gets the fields that it needs to report that', async (t) => {
  const { port } = await served(t);
  port.postMessage({ snowglobe: { kind: 'who', from: 1, protocol: 2 } });
  const { kind, owner, protocol, options } = await new Promise((resolve) =>
    port.once('message', ({ snowglobe }) => resolve(snowglobe)),
  );
  assert.deepEqual([kind, typeof owner, protocol, options.region], ['welcome', 'number', PROTOCOL, 'local-1']);
});

test('a BroadcastChannel that the application closes ends the connection', async (t) => {
  const [near, opposite] = [new BroadcastChannel(t.name), new BroadcastChannel(t.name)];
  const db = await Snowglobe.open();
  t.after(() => db.close().then(() => near.close()));
  db.serve(near);
  const far = await Snowglobe.connect(opposite);
  opposite.close();
  await assert.rejects(far.listTables(), { name: 'ServiceUnavailable' });
  await far.close();
});
