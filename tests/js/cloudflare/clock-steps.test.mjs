// Restores of Durable Objects after their clock was corrected.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scanAll } from '../../support/ledger.mjs';
import { pitr } from '../archive/operations-support.mjs';
import { host } from '../model/host.mjs';
import { ArchivedShop, restore } from './archive-support.mjs';
import { itemOf, PLAIN, range, SPLIT_BYTES, TableName } from './spread-support.mjs';

const HOUR_MS = 3_600_000;
const IDS = range(0, 40);

for (const [name, members] of [
  ['one object', { splitBytes: undefined }],
  ['a spread database', {}],
]) {
  async function open() {
    const shop = new ArchivedShop(members);
    await shop.put(IDS, { version: 0 });
    await shop.untilAsleep();
    assert.equal(shop.archivedShards.length > 1, name !== 'one object');
    const write = async (ids, version) => {
      const TransactItems = ids.map((id) => ({ Put: { TableName, Item: itemOf(id, { version }) } }));
      await shop.wait(shop.doc.transactWrite({ TransactItems }));
      await shop.root.advance(4_000);
      return host.now - 2_000;
    };
    const versions = async (options) => {
      await shop.wait(shop.db.flushArchive());
      const items = await shop.wait(restore({ values: shop.bucket.values, ...options }, (doc) => scanAll(doc, TableName)));
      return items.map(({ version }) => version);
    };
    return { shop, write, versions };
  }

  test(`${name}: a write after a correction has its true time, although it depends on writes with later dates`, async () => {
    const { shop, write, versions } = await open();
    host.moveClock(HOUR_MS);
    await write(IDS, 1);
    host.moveClock(-HOUR_MS);
    const at = await write([0], 2);
    await write([0], 3);
    assert.deepEqual(
      await versions({ at }),
      IDS.map((id) => (id === 0 ? 2 : 1)),
    );
    assert.ok((await shop.wait(shop.db.status())).archive.to <= host.now);
  });

  test(`${name}: both occurrences of an ambiguous time can be restored`, async () => {
    const { shop, write, versions } = await open();
    await shop.root.advance(HOUR_MS);
    const at = await write(IDS, 1);
    await write(IDS, 2);
    host.moveClock(-HOUR_MS / 2);
    await write(IDS, 3);
    await shop.root.advance(HOUR_MS);
    await write(IDS, 4);
    await assert.rejects(versions({ at }), { name: 'InvalidRestoreTimeException', message: /clock jumped back/ });
    assert.deepEqual(new Set(await versions({ at, occurrence: 1 })), new Set([1]));
    assert.deepEqual(new Set(await versions({ at, occurrence: 2 })), new Set([3]));
  });
}

test('an ambiguous time before the first split names the jump', async () => {
  const shop = new ArchivedShop({ template: { ...PLAIN, ...pitr(true) }, splitBytes: undefined });
  await shop.put(IDS, { version: 0 });
  await shop.root.advance(HOUR_MS);
  await shop.put(IDS, { version: 1 });
  const RestoreDateTime = new Date(host.now + 2_000);
  await shop.root.advance(4_000);
  await shop.put(IDS, { version: 2 });
  host.moveClock(-HOUR_MS / 2);
  await shop.put(IDS, { version: 3 });
  await shop.root.advance(HOUR_MS);
  await shop.deploy({ splitBytes: SPLIT_BYTES });
  await shop.put(IDS, { version: 4 });
  assert.ok((await shop.settledShards()).length > 1);
  const restoring = shop.db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'Copy', RestoreDateTime });
  await assert.rejects(shop.wait(restoring), { name: 'InvalidRestoreTimeException', message: /clock jumped back/ });
});
