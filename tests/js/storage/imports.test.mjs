// An import that ends with merges leaves their inputs in the previous checkpoint. An idle database must not keep them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, isRoot } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { assertCompact, importItems, importsEndingAt, TableName } from '../support/imports.mjs';
import { preload } from '../support/preload.mjs';
import { TenantStorage } from '../support/tenant-storage.mjs';

host.installImmediates();
const snowglobe = await import('snowglobe');
await preload(snowglobe);

/** `close()` does not wait for a long merge, whose inputs keep the part of a segment that it has copied. */
const CLOSED_RATIO_MAX = 1.2;

const open = (storage, template) => snowglobe.Snowglobe.open({ storage, template, compression: false });

async function compactedValues(storage) {
  const db = await open(storage);
  await db.compact();
  await db.close();
  return storage.values;
}

/** With its newest root damaged, the database still has every item. */
async function assertFallback(storage, count) {
  const root = [...storage.values.keys()].filter(isRoot).sort().at(-1);
  const damaged = storage.values.get(root).slice();
  damaged[damaged.length - 1] ^= 1;
  storage.values.set(root, damaged);
  const db = await open(storage);
  assert.deepEqual([(await db.describeTable({ TableName })).Table.ItemCount, await db.verify()], [count, []]);
  await db.close();
}

for (const { name, template, count } of importsEndingAt([300, 500], [350])) {
  for (const [state, end] of Object.entries({ idle: () => host.sleep(10_000), closed: (db) => db.close() })) {
    test(`${name}: the ${state} database keeps no merged segments, but a previous checkpoint`, (t) => {
      const warn = t.mock.method(console, 'warn', () => {});
      const run = async () => {
        const storage = new TenantStorage();
        const db = await open(storage, template);
        await importItems(db.documentClient(), count);
        await end(db);
        const stored = storage.copy();
        await db.close();
        assertCompact(stored.values, await compactedValues(storage), state === 'closed' ? CLOSED_RATIO_MAX : undefined);
        await assertFallback(stored, count);
        assert.match(warn.mock.calls[0].arguments[0], /latest checkpoint .* cannot be read/);
      };
      return host.until(run());
    });
  }
}

test('the previous catalog is no reason for another checkpoint, however large it is', () => {
  const run = async () => {
    const storage = new TenantStorage();
    const db = await open(storage);
    const Tags = Array.from({ length: 30 }, (_, at) => ({ Key: `k${at}`, Value: incompressibleString(200, at) }));
    const create = (_, at) => db.createTable({ ...ID_TABLE, TableName: `Table${at}`, Tags });
    const [{ TableDescription }] = await Promise.all(Array.from({ length: 60 }, create));
    // A catalog that is no larger than the previous one follows each removal.
    for (const TagKeys of [['k0'], ['k1'], ['k2']]) {
      await db.untagResource({ ResourceArn: TableDescription.TableArn, TagKeys });
      const put = (id) => ({ Put: { TableName: 'Table0', Item: { id, text: incompressibleString(270_000) } } });
      await db.documentClient().transactWrite({ TransactItems: [0, 1, 2].map(put) });
      await host.sleep(3_000);
    }
    const { writes } = storage;
    await host.sleep(3_000);
    assert.equal(storage.writes, writes);
    await db.close();
  };
  return host.until(run());
});
