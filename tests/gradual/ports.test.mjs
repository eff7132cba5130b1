// An owner of one release, and a client of the other on a port.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { ID_TABLE, until } from '../support/storage.mjs';
import { importRelease, ORDERS, open } from './releases.mjs';

for (const [owning, connecting] of ORDERS) {
  test(`a client (${connecting}) follows the storage of its owner (${owning})`, async (t) => {
    const storage = new (await importRelease(owning)).MemoryStorage();
    const db = await open(t, owning, { storage, template: ID_TABLE });
    const { port1, port2 } = new MessageChannel();
    db.serve(port1);
    const client = await (await importRelease(connecting)).Snowglobe.connect(port2);
    t.after(() => client.close().finally(() => port1.close()));
    const states = [];
    client.on('storage', ({ state }) => states.push(state));
    const put = (id) => client.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id } });
    const untilReady = (status) => until(async () => (await client.fetch('http://localhost/ready')).status === status);
    let failing = /\/segment\//;
    const store = storage.put.bind(storage);
    storage.put = (key, value) => (failing?.test(key) ? Promise.reject(new Error('it has failed')) : store(key, value));

    await put(1);
    await assert.rejects(db.compact());
    await untilReady(200);
    failing = /./;
    await assert.rejects(put(2));
    await untilReady(503);
    failing = undefined;
    await db.flush();
    await untilReady(200);
    await until(() => states.length === 3);
    assert.deepEqual(states, ['growing', 'failing', 'saved']);
  });
}
