// The field `faults` of an owner's status. tests/released/status-faults.json has its format.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { host } from '../model/host.mjs';
import { ITEMS, isBlockRead, itemOf, openCold, simulate } from '../support/cold-database.mjs';
import { linkedPorts } from '../support/linked-ports.mjs';

const { Snowglobe, StorageError } = await import('snowglobe');

const fixture = JSON.parse(readFileSync(new URL('../../released/status-faults.json', import.meta.url), 'utf8'));
const pick = (...kinds) => Object.fromEntries(kinds.map((kind) => [kind, fixture.faults[kind]]));
const fail = (kind) => Promise.reject(new Error(fixture.faults[kind].message));
const readiness = async (db) => (await db.fetch('http://localhost/ready')).status;

/** `sent` gets the field of the first welcome, and of each later status that has it. */
async function connect(db, sent = []) {
  const [ownerPort, port] = linkedPorts((data) => {
    for (const { kind, status } of [data.snowglobe].flat())
      if (status?.faults && (kind === 'status' || sent.length === 0)) sent.push(status.faults);
    return data;
  });
  db.serve(ownerPort);
  return Snowglobe.connect(port);
}

for (const deployment of ['locked', 'shared']) {
  simulate(`${deployment}: a client is not ready while the reads of a full storage fail`, async () => {
    const { db, doc, hooks, store, get } = await openCold(deployment, { cacheBytes: 0 });
    const early = await connect(db);
    early.on('storage', () => {});
    store.quota = store.bytes;
    await assert.rejects(async () => {
      for (let id = ITEMS; ; id += 1) await doc.put({ Item: itemOf(id) });
    }, /full/);
    const all = [db, early];
    const expect = async (status) => {
      await host.sleep(6_000);
      for (const one of all) assert.equal(await readiness(one), status);
    };
    await expect(200);
    hooks.before = (method, key) => isBlockRead(method, key) && fail('read');
    await assert.rejects(get(1));
    const sent = [];
    all.push(await connect(db, sent));
    assert.deepEqual(Object.keys(sent[0]), ['read', 'space']);
    await expect(503);
    hooks.before = undefined;
    await expect(200);
    if (deployment === 'locked') assert.deepEqual(sent, [pick('read', 'space'), pick('space')]);
    for (const one of all.reverse()) await one.close();
  });
}

simulate('an owner sends all its faults after each change', async () => {
  const { db, doc, hooks } = await openCold('locked');
  const sent = [];
  const client = await connect(db, sent);
  client.on('storage', () => {});
  const failSegments = (method, key) => method === 'put' && key.includes('/segment/') && fail('checkpoint');
  hooks.before = failSegments;
  await assert.rejects(db.compact());
  await host.sleep(100);
  hooks.before = (method, key) => (key.includes?.('/journal/') ? fail('write') : failSegments(method, key));
  await assert.rejects(doc.put({ Item: { id: 1 } }));
  await host.sleep(100);
  hooks.before = failSegments;
  await host.sleep(6_000);
  hooks.before = undefined;
  await host.sleep(60_000);
  assert.deepEqual(sent, [{}, pick('checkpoint'), pick('write', 'checkpoint'), pick('checkpoint'), {}]);
  await client.close();
  await db.close();
});

simulate('a client follows the reason of an outage, although no event reports a change', async () => {
  const { db, doc, hooks } = await openCold('locked');
  const client = await connect(db);
  client.on('storage', () => {});
  let reason = 'failed';
  hooks.before = (method) => method === 'put' && Promise.reject(new StorageError(reason, 'it has failed'));
  await assert.rejects(doc.put({ Item: { id: 1 } }));
  for (const [next, status] of Object.entries({ full: 200, failed: 503 })) {
    reason = next;
    await host.sleep(6_000);
    assert.deepEqual([await readiness(client), await readiness(db)], [status, status]);
  }
  hooks.before = undefined;
  await client.close();
  await db.close();
});

simulate('a client understands the statuses of the fixture, and ignores other faults', async () => {
  const changes = [
    [{ faults: pick('read', 'space') }, 503],
    [{ storage: { state: 'failing', ...fixture.faults.space } }, 503],
    [{ faults: pick('write', 'space') }, 503],
    [{ faults: { read: 'malformed' } }, 503],
    [{ faults: { later: fixture.faults.write } }, 200],
  ];
  const [ownerPort, port] = linkedPorts();
  const send = (message, fields) =>
    ownerPort.postMessage({ snowglobe: { ...message, status: { ...fixture.status, ...fields } } });
  ownerPort.addEventListener('message', () => send(fixture.welcome, { faults: pick('space', 'checkpoint') }), { once: true });
  const client = await Snowglobe.connect(port);
  client.on('storage', () => {});
  assert.equal(await readiness(client), 200);
  for (const [fields, status] of changes) {
    send({ kind: 'status', owner: fixture.welcome.owner }, fields);
    await host.sleep(10);
    assert.equal(await readiness(client), status, JSON.stringify(fields));
  }
  ownerPort.postMessage({ snowglobe: { kind: 'leave', owner: fixture.welcome.owner } });
  await client.close();
});
