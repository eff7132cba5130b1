// After a load that has replayed a long journal, the first write takes a checkpoint.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedNamespace } from './simulated-namespace.mjs';

const { ID_TABLE } = await import('../../support/storage.mjs');
const { TableName } = ID_TABLE;

/** With a seed, every wake is a load. */
class Tenant extends SimulatedNamespace {
  items = 0;
  text = 'x'.repeat(1_400);

  constructor() {
    super({ template: ID_TABLE, options: { seed: 1 } });
  }

  get roots() {
    return [...this.root.disk.values.keys()].filter((key) => /\/manifest\/0000/.test(key)).length;
  }

  /** Wakes the object, and makes so many commits. */
  visit(commits, prepare = () => {}) {
    this.root.reset();
    return this.inside(this.root, async (host, { ctx }) => {
      prepare(ctx.storage);
      const doc = host.instance.db.documentClient();
      assert.equal((await doc.scan({ TableName, Select: 'COUNT' })).Count, this.items);
      for (let left = commits; left > 0; left -= 1) await doc.put({ TableName, Item: { id: this.items++, text: this.text } });
    });
  }
}

test('reads after a long replay write nothing, and the first write takes one checkpoint', async () => {
  const tenant = new Tenant();
  await tenant.visit(200);
  const calls = new Set();
  tenant.storageFault = (name) => void calls.add(name);
  await tenant.visit(0);
  assert.deepEqual([[...calls].sort(), tenant.roots], [['get', 'getAlarm', 'list'], 0]);
  for (const commits of [1, 3]) {
    await tenant.visit(commits);
    assert.equal(tenant.roots, 1);
  }
});

test('small writes that each follow a load take a checkpoint after 32 values', async () => {
  const tenant = Object.assign(new Tenant(), { text: '' });
  while (tenant.roots === 0 && tenant.items < 40) await tenant.visit(1);
  assert.equal(tenant.items, 33);
});

test('a short journal, a few large commits and a kept engine are not worth its rows', async () => {
  for (const [commits, bytes, options] of [
    [200, 10, { seed: 1 }],
    [3, 100_000, { seed: 1 }],
    [200, 1_400, {}],
  ]) {
    const tenant = Object.assign(new Tenant(), { text: 'x'.repeat(bytes) });
    tenant.members.options = options;
    await tenant.visit(commits);
    await tenant.visit(1);
    assert.equal(tenant.roots, 0);
  }
});

for (const message of ['the disk fails', 'database or disk is full: SQLITE_FULL']) {
  test(`after "${message}", later loads back off`, async (t) => {
    for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
    const tenant = new Tenant();
    let attempts = 0;
    const failSegments = ({ sql }) => {
      const { exec } = sql;
      sql.exec = (query, ...bindings) => {
        if (!query.startsWith('INSERT') || !`${bindings[1]}`.includes('/segment/')) return exec(query, ...bindings);
        attempts += 1;
        throw new Error(message);
      };
    };
    await tenant.visit(200);
    const attempted = [];
    for (let wake = 1; wake < 16; wake += 1) {
      attempts = 0;
      await tenant.visit(1, failSegments);
      if (attempts > 0) attempted.push(wake);
    }
    assert.deepEqual([attempted, tenant.roots], [[1, 2, 4, 8], 0]);
    await tenant.visit(1);
    assert.equal(tenant.roots, 1);
  });
}

test('a crash at any call of that checkpoint loses no write', async () => {
  const tenant = new Tenant();
  await tenant.visit(200);
  const bookmark = tenant.root.bookmark();
  for (let crashAt = 1, writes = 1; writes >= crashAt - 1; crashAt += 1) {
    tenant.root.restore(bookmark);
    [tenant.items, writes] = [200, -1];
    // The first write is the commit.
    tenant.storageFault = (name) => (name === 'put' && ++writes === crashAt ? 'late crash' : undefined);
    await tenant.visit(1).catch(({ message }) => assert.match(message, /reset/));
    tenant.storageFault = () => undefined;
    await tenant.visit(1);
  }
  assert.equal(tenant.roots, 1);
});
