// The pieces of one shard. The spread simulator covers cuts across shards.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { ADD_INDEX, range, TableName, temporaryDirectory } from '../support/layouts.mjs';

const { Snowglobe } = await load('entries/node.js');
const { engineModule } = await load('database/engine/engine.js');
const { openBucket } = await load('deployments/archive/bucket.js');
const { CutReader } = await load('database/archive/cut-reader.js');
const { findRestorePoint } = await load('database/archive/discovery.js');

const TEXT = incompressibleString(4_000, 1);
const PITR = { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };
const between = (first, end) => range(end).slice(first);

/** A directory, and the expected label of each item. */
class Source {
  store = new Store();
  bucket = this.store.adapter();
  now = (Math.floor(Date.now() / 1_000) - 3_600) * 1_000;
  labels = new Map();
  /** The number of the module's readers that were not freed. */
  readers = 0;

  static async create(t, options) {
    const source = new Source();
    t.after(() => source.db.close());
    source.options = { storage: { directory: await temporaryDirectory(t) }, clock: () => source.now, ...options };
    source.db = await Snowglobe.open({ ...source.options, template: ID_TABLE });
    return source;
  }

  async enableArchive() {
    await this.db.close();
    this.db = await Snowglobe.open({ ...this.options, archive: { storage: this.store.adapter() } });
    await this.db.flushArchive();
  }

  /** Puts and deletes items in a second of their own. Returns that second and all labels. */
  async write(puts, deletes = [], text = TEXT) {
    this.now += 2_000;
    const [doc, second] = [this.db.documentClient(), this.now / 1_000];
    for (const id of puts) this.labels.set(id, `<${id}@${second}>`);
    for (const id of deletes) this.labels.delete(id);
    await Promise.all([
      ...puts.map((id) => doc.put({ TableName, Item: { id, label: this.labels.get(id), text } })),
      ...deletes.map((id) => doc.delete({ TableName, Key: { id } })),
    ]);
    return { second, labels: [...this.labels.values()].sort() };
  }

  async reader(selector, at) {
    const { archive, cut } = await findRestorePoint(openBucket(this.bucket), 'snowglobe', { at });
    const module = await engineModule();
    const count = (change) => (this.readers += change);
    class ShardReader extends module.archive.ShardReader {
      constructor(...args) {
        super(...args);
        count(1);
      }
      free() {
        count(-1);
        super.free();
      }
    }
    return CutReader.open({ archive: { ShardReader } }, archive, cut, selector);
  }

  /** All pieces. Each must equal the one that a new reader gets from the stored cursor. */
  async pieces(selector, at) {
    const [reader, pieces] = [await this.reader(selector, at), []];
    for (let cursor; ; cursor = JSON.parse(JSON.stringify(pieces.at(-1).cursor))) {
      const [piece, other] = [await reader.next(cursor), await this.reader(selector, at)];
      assert.deepEqual(await other.next(cursor), piece);
      other.close();
      if (piece === undefined) break;
      assert.ok(piece.rows.length < 1_200_000 && piece.progress >= (pieces.at(-1)?.progress ?? 0));
      pieces.push(piece);
    }
    assert.deepEqual([pieces.at(-1).progress, this.readers], [1, 0]);
    return pieces;
  }
}

/** Applies pieces to an empty target, and returns the labels of its items. */
function labelsOf(pieces) {
  const target = new Map();
  for (const { rows, count, isBase } of pieces) {
    let at = 0;
    const varint = () => (rows[at] < 128 ? rows[at++] : rows[at++] - 128 + 128 * varint());
    const bytes = (length = varint()) => {
      at += length;
      return Buffer.from(rows.subarray(at - length, at)).toString('latin1');
    };
    assert.equal(varint(), count);
    while (at < rows.length) {
      const [key, isPut] = [`${varint()} ${bytes()}`, varint() === 1];
      assert.ok(!isBase || (isPut && !target.has(key)));
      if (isPut) target.set(key, /<\d+@\d+>/.exec(bytes())[0]);
      else target.delete(key);
    }
  }
  return [...target.values()].sort();
}

async function withBaseAndLog(t, options) {
  const source = await Source.create(t, options);
  await source.write(range(600));
  await source.db.compact();
  await source.enableArchive();
  const middle = await source.write(between(400, 700), range(50));
  const last = await source.write(range(10), between(650, 700));
  await source.db.flushArchive();
  return { source, middle, last };
}

for (const compression of scaled([true], [true, false])) {
  test(`a new reader continues after any piece of a base and a log, compression ${compression}`, async (t) => {
    const { source, middle, last } = await withBaseAndLog(t, { compression });
    const pieces = await source.pieces();
    assert.deepEqual(labelsOf(pieces), last.labels);
    assert.deepEqual(
      pieces.map(({ isBase }) => isBase),
      [true, true, true, false, false],
    );
    assert.deepEqual(labelsOf(await source.pieces({}, middle.second * 1_000)), middle.labels);
  });
}

test('a cursor stays valid after a later base is uploaded', async (t) => {
  const { source, last } = await withBaseAndLog(t);
  const pieces = (await source.pieces()).slice(0, 4);
  await source.db.session.persistence.shipper.flush({ base: true });
  const reader = await source.reader();
  while (pieces.at(-1).progress < 1) pieces.push(await reader.next(pieces.at(-1).cursor));
  assert.deepEqual(labelsOf(pieces), last.labels);
});

test('many short logs make few pieces, and a recreated table has only its own rows', async (t) => {
  const source = await Source.create(t);
  await source.enableArchive();
  const before = await source.write(between(100, 110));
  source.now += 2_000;
  await source.db.deleteTable({ TableName });
  await source.db.createTable(ID_TABLE);
  source.labels.clear();
  let last;
  for (const id of range(70)) {
    last = await source.write([id]);
    await source.db.flushArchive();
  }
  const pieces = await source.pieces();
  assert.deepEqual([pieces.length, labelsOf(pieces)], [2, last.labels]);
  assert.deepEqual(labelsOf(await source.pieces({}, before.second * 1_000)), before.labels);
});

test('reads a backup and an earlier second from a base', async (t) => {
  const source = await Source.create(t);
  await source.db.updateContinuousBackups(PITR);
  const first = await source.write(range(500));
  const second = await source.write(between(100, 600), range(50));
  await source.db.createBackup({ TableName, BackupName: 'second' });
  for (const _ of range(2)) await source.write(between(0, 550), between(550, 600));
  await source.db.compact();
  await source.enableArchive();
  const [{ id }] = (await source.reader()).tables;
  assert.deepEqual(labelsOf(await source.pieces({ table: id, second: first.second })), first.labels);
  assert.deepEqual(labelsOf(await source.pieces({ table: id + 1 })), second.labels);
  const withoutHistory = await source.reader({ table: id + 1, second: first.second });
  await assert.rejects(withoutHistory.next(), { name: 'InvalidRestoreTimeException' });
});

test('reads a base with an unfinished point-in-time restore', async (t) => {
  const source = await Source.create(t);
  await source.db.updateContinuousBackups(PITR);
  const first = await source.write(range(6_000), [], TEXT.slice(0, 1_000));
  await source.write(between(200, 6_100), range(100), '');
  await source.db.compact();
  // On a real clock, a backfill of this size waits for a checkpoint.
  source.options.clock = undefined;
  await source.enableArchive();
  const RestoreDateTime = new Date(first.second * 1_000);
  await source.db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'Copy', RestoreDateTime });
  await source.db.flushArchive();
  const pieces = await source.pieces({ table: (await source.reader()).tables.find(({ name }) => name === 'Copy').id });
  assert.ok(
    pieces.some(({ isBase, count }) => !isBase && count > 0),
    'the base has the undo log',
  );
  assert.deepEqual(labelsOf(pieces), first.labels);
});

test('the segments of indexes are not uploaded', async (t) => {
  const source = await Source.create(t, { compression: false });
  await source.db.updateTable(ADD_INDEX);
  const { labels } = await source.write(range(100));
  await source.db.compact();
  await source.enableArchive();
  assert.ok(source.store.bytes < 110 * TEXT.length, `${source.store.bytes} bytes`);
  assert.deepEqual(labelsOf(await source.pieces()), labels);
});

test('a failure or close() during any call to the bucket frees the reader, and a retry gives the same piece', async (t) => {
  const { source } = await withBaseAndLog(t);
  const pieces = await source.pieces();
  for (const [index, closes] of [
    [1, false],
    [1, true],
    [4, false],
    [4, true],
  ]) {
    for (let [step, left] = [0, -1]; left < 0; step += 1) {
      const reader = await source.reader();
      left = step;
      source.bucket.before = () => left-- === 0 && (closes ? reader.close() : Promise.reject(new Error('the bucket is down')));
      const result = await reader.next(pieces[index - 1].cursor).catch((error) => error);
      source.bucket.before = undefined;
      // A failed read ahead is repeated when its blocks are needed.
      if (!(result instanceof Error)) assert.deepEqual([result, closes && left < 0], [pieces[index], false]);
      else {
        assert.match(result.message, closes ? /is closed/ : /is down/);
        assert.equal(source.readers, 0);
        if (!closes) assert.deepEqual(await reader.next(pieces[index - 1].cursor), pieces[index]);
      }
      reader.close();
    }
  }
});
