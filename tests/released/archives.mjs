// The scenarios of the fixtures archive-*.json, which spread.mjs writes.

import assert from 'node:assert/strict';
import { ArchivedShop, SimulatedBucket } from '../js/cloudflare/archive-support.mjs';
import { time } from '../js/cloudflare/simulated-object.mjs';
import { itemOf, PLAIN, range, TableName } from '../js/cloudflare/spread-support.mjs';
import { load } from '../js/support/compiled.mjs';

const { engineModule } = await load('database/engine/engine.js');
const { openBucket } = await load('deployments/archive/bucket.js');
const { CutReader } = await load('database/archive/cut-reader.js');
const { findRestorePoint } = await load('database/archive/discovery.js');

export const KEY = new Uint8Array(32).fill(7);
export const IDS = range(0, 12);
const { StreamSpecification: _, ...template } = PLAIN;
const DOWN = () => 'lose request';

export const newShop = (members) => new ArchivedShop({ template, splitBytes: 2_000, ...members });
export const restorePoint = ({ bucket }, keys) =>
  findRestorePoint(openBucket(new SimulatedBucket(bucket.values)), 'shop', { keys });

/** The pieces of the latest cut, from a cursor on. Each has the labels of its items. */
export async function piecesOf(shop, cursor) {
  const { archive, cut } = await restorePoint(shop);
  const [reader, pieces] = [await CutReader.open(await engineModule(), archive, cut), []];
  for (let piece = await reader.next(cursor); piece !== undefined; piece = await reader.next(piece.cursor))
    pieces.push({
      cursor: piece.cursor,
      labels:
        Buffer.from(piece.rows)
          .toString('latin1')
          .match(/<\w+ \d+>/g) ?? [],
    });
  return pieces;
}

const compact = (shop) => shop.inside(shop.root, ({ instance }) => instance.db.compact());
const withShipper = (shop, use) => shop.inside(shop.root, ({ instance }) => use(instance.db.session.persistence.shipper));

/** Returns a time at which all items have that version. */
async function putAll(shop, version) {
  await shop.put(IDS, { version });
  const { now } = time;
  await shop.untilAsleep();
  return now;
}

/** Writes without the option `archive`, so that the next chain starts with segments. */
async function unarchived(shop, write) {
  const { options } = shop.members;
  await shop.deploy({ options: { ...options, archive: undefined } });
  const result = await write();
  await compact(shop);
  await shop.deploy({ options });
  await shop.wait(shop.db.flushArchive());
  return result;
}

/** The items have version 1 in the bases, and version 2 in the logs. */
async function withBaseAndLog(members) {
  const shop = newShop(members);
  await unarchived(shop, () => putAll(shop, 1));
  return Object.assign(shop, { notes: { early: await putAll(shop, 2) } });
}

/** A destroyed spread database, with a gap, a base within a chain, and a transaction across shards. */
async function wholeBucket(encryptionKey) {
  const shop = await withBaseAndLog({ options: { encryptionKey } });
  shop.notes.inGap = await unarchived(shop, () => putAll(shop, 3));
  await shop.put(IDS, { version: 4 });
  await withShipper(shop, (shipper) => shipper.flush({ base: true }));
  const TransactItems = IDS.slice(6).map((id) => ({ Delete: { TableName, Key: { id } } }));
  await shop.wait(shop.doc.transactWrite({ TransactItems }));
  await shop.inside(shop.root, (host) => host.destroy());
  return shop;
}

/** A spread database without items, whose bucket has the archive of another and rejects uploads. */
async function emptyTarget() {
  const shop = newShop({ splitBytes: 1_000 });
  shop.bucket.values = (await withBaseAndLog({ splitBytes: 1_500 })).bucket.values;
  await shop.deploy({ options: {} });
  await putAll(shop, 0);
  for (const id of IDS) await shop.wait(shop.doc.delete({ TableName, Key: { id } }));
  await compact(shop);
  await shop.deploy({ splitBytes: 100_000, options: { archive: { storage: shop.bucket } } });
  shop.bucket.fault = (method) => (method === 'put' ? DOWN() : undefined);
  return shop;
}

/** An unfinished restore into a spread database, and a message with rows that it has since overwritten. */
async function restoring() {
  const shop = await emptyTarget();
  shop.bucket.latencyMs = () => 50;
  const [get, sent] = [shop.get.bind(shop), []];
  shop.get = (id) => ({
    snowglobe(frame, hint) {
      if (Buffer.from(frame).includes(itemOf(0).text)) sent.push({ to: `${id}`, frame: Buffer.from(frame).toString('base64') });
      return get(id).snowglobe(frame, hint);
    },
  });
  await shop.wait(shop.build.connect(shop, 'shop').restore());
  while (sent.filter(({ to }) => to === sent[0].to).length < 2) await shop.root.advance(10);
  shop.bucket.fault = DOWN;
  await shop.root.advance(5_000);
  return Object.assign(shop, { notes: sent[0] });
}

/** A restored object with a journal that only the archive needs. */
async function restored() {
  const shop = newShop({ splitBytes: undefined });
  shop.bucket.values = (await withBaseAndLog({ splitBytes: undefined })).bucket.values;
  await shop.wait(shop.build.connect(shop, 'shop').restore());
  await shop.untilAsleep();
  shop.bucket.fault = DOWN;
  await shop.put(IDS, { version: 3 });
  shop.notes = { held: time.now + 1_000 };
  await shop.root.advance(2_000);
  await shop.put(IDS, { version: 4 });
  // Only a journal of megabytes is skipped.
  await withShipper(shop, ({ backlog }) => (backlog.state.heldBytes += 2 ** 24));
  await compact(shop);
  await shop.root.advance(1_000);
  return shop;
}

/** A failed and an unfinished restore of a backup. */
async function tables() {
  const shop = await withBaseAndLog({ splitBytes: undefined });
  const { BackupArn } = (await shop.wait(shop.db.createBackup({ TableName, BackupName: 'first' }))).BackupDetails;
  const [, segment] = [...shop.bucket.values].find(([key]) => key.includes('/segment/'));
  segment[100] ^= 1;
  await shop.wait(shop.db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Failed' }));
  await shop.untilAsleep();
  segment[100] ^= 1;
  shop.bucket.latencyMs = () => 500;
  await shop.wait(shop.db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' }));
  return Object.assign(shop, { notes: BackupArn });
}

/** An interrupted `destroy({ archive: 'delete' })`. */
async function deleting() {
  const shop = newShop();
  await putAll(shop, 1);
  shop.fault = DOWN;
  await assert.rejects(shop.inside(shop.root, (host) => host.destroy({ archive: 'delete' })));
  return shop;
}

/** Cursors within a base and within a log. */
async function cursors() {
  const shop = newShop({ splitBytes: undefined });
  const write = async (place) => {
    for (const id of range(0, 4)) await shop.put([id], { label: `<${place} ${id}>`, text: 'x'.repeat(360_000) });
  };
  await unarchived(shop, () => write('base'));
  await write('log');
  await shop.inside(shop.root, (host) => host.destroy());
  return Object.assign(shop, { notes: await shop.wait(piecesOf(shop)) });
}

/** Just above a chunk. */
export const LONG_ITEM = itemOf(0, { text: '0123456789'.repeat(6_600) });

/** A log value of two chunks. */
async function chunks(encryptionKey) {
  const shop = newShop({ splitBytes: undefined, options: { encryptionKey, compression: false } });
  await shop.put([0], LONG_ITEM);
  await shop.inside(shop.root, (host) => host.destroy());
  return shop;
}

/** Cursors within a committed transaction, of which one shard has only the locks. The fixture has no objects. */
async function lockedCursors() {
  const shop = newShop({ splitBytes: 2_400 });
  await putAll(shop, 1);
  await shop.deploy({ splitBytes: 100_000_000 });
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  const large = Items.slice(-4).map(({ id }) => itemOf(id, { label: `<image ${id}>`, text: 'x'.repeat(360_000) }));
  let calls = 0;
  shop.fault = (_, __, caller) => (caller && calls++ > 0 ? DOWN() : undefined);
  shop.doc.transactWrite({ TransactItems: [Items[0], ...large].map((Item) => ({ Put: { TableName, Item } })) }).catch(() => {});
  await shop.root.advance(300_000);
  return { stored: [], bucket: shop.bucket, notes: await shop.wait(piecesOf(shop)) };
}

/** A restore whose root has marked the existing table, to check that it stays empty. */
async function checking() {
  const shop = await emptyTarget();
  const before = new Set(shop.root.disk.values.keys());
  const isMark = ([key, value]) => !before.has(key) && key.includes('/journal/') && Buffer.from(value).includes(TableName);
  shop.fault = () => ([...shop.root.disk.values].some(isMark) ? 'hang' : undefined);
  shop.build
    .connect(shop, 'shop')
    .restore()
    .catch(() => {});
  await shop.root.advance(1_000);
  return shop;
}

export const SCENARIOS = {
  'archive-plain': () => wholeBucket(),
  'archive-encrypted': () => wholeBucket(KEY),
  'archive-restoring': restoring,
  'archive-restored': restored,
  'archive-tables': tables,
  'archive-deleting': deleting,
  'archive-cursors': cursors,
  // The build of 16f3d10e wrote these.
  'archive-chunks': () => chunks(),
  'archive-chunks-encrypted': () => chunks(KEY),
  'archive-locked-cursors': lockedCursors,
  'archive-checking': checking,
};
