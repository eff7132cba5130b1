// TTL and the reserve advance although their instances are killed. The model's workload `budgets` has checkpoints and cleanups.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { EdgeIsolate, KILLED } from './hosts/edge-function.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter } from './hosts/services.mjs';

host.installImmediates();
const snowglobe = await load('entries/node.js');
await preload(snowglobe);

const MB = 2 ** 20;
const { TableName } = ID_TABLE;
const template = { ...ID_TABLE, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } };

const range = (length) => Array.from({ length }, (_, at) => at);
const compact = (db) => db.compact();

function put(count, bytes, attributesOf = () => ({})) {
  const itemOf = (id) => ({ id, text: incompressibleString(bytes), ...attributesOf(id) });
  return (db) => Promise.all(range(count).map((id) => db.documentClient().put({ TableName, Item: itemOf(id) })));
}

/** Runs an instance until its response, or until the storage call for which `kills` is true. That call is lost. */
async function visit(store, handler, kills = () => false) {
  const connection = store.connect();
  const storage = customAdapter(connection, { supportsGetRange: true });
  const isolate = new EdgeIsolate({
    connection,
    storage,
    open: () => snowglobe.Snowglobe.open({ name: 'db', storage, template }),
  });
  store.faultOf = (call) => {
    if (!kills(call)) return undefined;
    void isolate.end();
    return 'lost';
  };
  const result = await isolate.invoke(handler).finally(() => isolate.end());
  await store.settle();
  return result;
}

/** Lets `count` matching calls pass. */
function after(count, matches = () => true) {
  let calls = 0;
  return (call) => matches(call) && ++calls > count;
}

const testStore = (name, run) => test(name, () => host.until(run(new ObjectStore(generator(1)))));

testStore('each instance shrinks a TTL backlog within 300 storage calls', async (store) => {
  const random = generator(2);
  // The order of expiry is not that of the blocks, so each deletion needs a read.
  const expiry = () => ({ expires: Math.floor(Date.now() / 1000) + 600 + random.below(600) });
  let count = 3_000;
  await visit(store, (db) => put(count, 4_000, expiry)(db).then(() => db.compact()));
  host.moveClock(3_600_000);
  for (const _ of range(5)) {
    assert.equal(await visit(store, () => host.sleep(60_000), after(300)), KILLED);
    const { Table } = await visit(store, (db) => db.describeTable({ TableName }));
    assert.ok(Table.ItemCount <= count - 50, `${Table.ItemCount} of ${count} items are left`);
    count = Table.ItemCount;
  }
});

/** Number 0 is the marker. */
const isPiece = (key) => /^db\/reserve\/0*[1-9a-f]/.test(key);
const piecesOf = (store) => store.keys().filter(isPiece);
const reserveOf = (store) => piecesOf(store).reduce((sum, key) => sum + store.values.get(key).length, 0);
const pieceCall =
  (name) =>
  ({ method, key }) =>
    method === name && isPiece(key);

/** Its commit needs more reserve than an instance lives to write. */
const largeWrite = put(20, 300_000);

testStore('a reserve continues to grow after a kill', async (store) => {
  await visit(store, put(1, 10));
  let kills = 0;
  while ((await visit(store, largeWrite, after(9, pieceCall('put')))) === KILLED) assert.ok(++kills < 10, 'it starts over');
  assert.ok(kills > 0 && reserveOf(store) > 6 * MB, `${reserveOf(store)} bytes after ${kills} kills`);
});

testStore('a reserve reaches its size after a kill while it shrinks', async (store) => {
  await visit(store, put(30, 300_000));
  const [control, before] = [new ObjectStore(generator(1)), reserveOf(store)];
  control.values = new Map(store.values);
  await visit(control, compact);
  assert.ok(reserveOf(control) < before - 3 * MB, `from ${before} to ${reserveOf(control)} bytes`);

  assert.equal(await visit(store, compact, after(2, pieceCall('delete'))), KILLED);
  await visit(store, compact);
  assert.ok(
    Math.abs(reserveOf(store) - reserveOf(control)) <= MB,
    `${reserveOf(store)} bytes instead of ${reserveOf(control)}`,
  );
});
