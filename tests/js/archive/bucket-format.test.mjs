// The bucket layer without an engine: a batch is one byte, so seeds can cover long logs, many shards and every damaged value.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { crc32 } from '../../../target/js/base/checksum.js';
import { Archive } from '../../../target/js/database/archive/archive.js';
import { findRestorePoint } from '../../../target/js/database/archive/discovery.js';
import { listArchives } from '../../../target/js/database/archive/histories.js';
import { logKey, newIncarnation } from '../../../target/js/database/archive/layout.js';
import { erase, prune } from '../../../target/js/database/archive/retention.js';
import { ShardWriter } from '../../../target/js/database/archive/shard-writer.js';
import { ArchiveValue, encodeValue } from '../../../target/js/database/archive/value.js';
import { verifyArchive } from '../../../target/js/database/archive/verification.js';
import { wrapKey } from '../../../target/js/database/storage/encryption/wrapped-key.js';
import { openBucket } from '../../../target/js/deployments/archive/bucket.js';
import { scaled } from '../../support/scale.mjs';
import { generator } from '../support/random.mjs';

const DAY = 86_400_000;

function memoryBucket() {
  const values = new Map();
  const counts = { reads: 0 };
  const bucket = openBucket({
    async get(key) {
      counts.reads += 1;
      return values.get(key);
    },
    put: async (key, value) => void values.set(key, value),
    create: async (key, value) => !values.has(key) && Boolean(values.set(key, value)),
    delete: async (key) => void values.delete(key),
    list: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
    batch: async (operations) => void operations.map(({ key }) => values.delete(key)),
  });
  return { bucket, values, counts };
}

/** Batch 0 is in its first base. */
class Shard {
  segments = [];

  constructor(bucket, id, time, dataKey) {
    Object.assign(this, { bucket, id, dataKey, changes: [{ time }] });
    this.restart();
  }

  restart(progress) {
    const options = { days: () => 1, dataKey: this.dataKey, storedGroup: () => this.changes.length - 1 };
    this.writer = new ShardWriter(this.bucket, this.id, options, progress);
    return this.writer.check();
  }

  commit(time, more) {
    this.changes.push({ time, hasRows: true, revision: this.changes.length, ...more });
  }

  async upload(salt = 0) {
    const first = this.writer.progress.group + 1;
    const changes = this.changes.slice(first);
    const body = Uint8Array.from(changes, (_, at) => first + at + salt);
    if (changes.length > 0) await this.writer.appendLog(body, changes);
  }

  /** It shares one segment with the previous one. */
  async checkpoint() {
    const group = this.changes.length - 1;
    this.segments = [...this.segments.slice(-1), [group, 1, 0, 3, 0]];
    for (const location of await this.writer.missingSegments(this.segments))
      await this.writer.putSegment(location, Uint8Array.of(1, 2, 3));
    const change = { ...this.changes.at(-1), needs: Object.assign({}, ...this.changes.map(({ needs }) => needs)) };
    const catalog = Buffer.from(JSON.stringify(this.segments));
    return { group, generation: 1, root: Uint8Array.of(group), catalog, change, segments: this.segments };
  }

  async startChain() {
    await this.writer.startChain(await this.checkpoint());
    return this;
  }

  async addBase() {
    await this.upload();
    await this.writer.putBase(await this.checkpoint());
  }
}

const rootOf = (bucket, time, { source = 'shop', dataKey } = {}) =>
  new Shard(bucket, { source, incarnation: newIncarnation(time), shard: 0 }, time, dataKey).startChain();

/** Reads all that a restore would, and returns the last batch of each shard. */
async function read(archive, cut) {
  const groups = {};
  for (const position of cut.positions) {
    const history = await archive.history(position);
    for (const location of JSON.parse(Buffer.from(history.base.catalog)))
      assert.deepEqual([...(await history.segments.read(Float64Array.of(...location, 1, 2)))], [2, 3]);
    let { group } = history.base;
    for await (const { first, last, body } of history.logs(history.firstLog)) {
      assert.ok(first <= group + 1 && body[0] === first % 256);
      group = Math.min(last, position.group);
    }
    groups[position.shard] = group;
  }
  return groups;
}

async function restore(bucket, query) {
  const { archive, cut } = await findRestorePoint(bucket, 'shop', query);
  return read(archive, cut).catch(async (error) => Promise.reject(await archive.explain(error)));
}

test('the checksum is that of gzip', () => {
  for (const length of [0, 1, 7, 8, 9, 1000]) {
    const bytes = randomBytes(length);
    assert.equal(crc32(bytes.subarray(3), crc32(bytes.subarray(0, 3))), gzipSync(bytes).subarray(-8).readUInt32LE());
  }
});

test('every flipped bit, truncation and other key of a value is damage', async () => {
  const { bucket, values } = memoryBucket();
  for (const dataKey of [undefined, randomBytes(32)]) {
    const open = async (key, value) => {
      values.set(key, value);
      return Buffer.from(await (await ArchiveValue.open(bucket, key)).body(async () => dataKey));
    };
    const long = randomBytes(200_000);
    assert.deepEqual(await open('moved/b', await encodeValue('a/b', { long: 'x'.repeat(20_000) }, long, dataKey)), long);
    const value = await encodeValue('a/b', { n: 1 }, Buffer.from('secret'), dataKey);
    assert.equal(Buffer.from(value).includes('secret'), dataKey === undefined);
    await assert.rejects(open('a/c', value), { reason: 'damaged', key: 'a/c' });
    for (let bit = 0; bit < 8 * value.length; bit += 1) {
      await assert.rejects(open('a/b', value.with(bit >> 3, value[bit >> 3] ^ (1 << (bit & 7)))), { reason: 'damaged' });
      if (bit < value.length) await assert.rejects(open('a/b', value.subarray(0, bit)), { reason: 'damaged' });
    }
  }
});

/** The rule of docs/internals/archive.md, on the complete histories. */
function expectedCut(shards, at) {
  const ends = shards.map(({ changes, writer }) =>
    Math.min(
      changes.findLastIndex(({ time }) => time <= at),
      writer.progress.group,
    ),
  );
  const needsOf = (shard) => shards[shard].changes.slice(0, ends[shard] + 1).flatMap(({ needs = {} }) => Object.entries(needs));
  const isAhead = (_, shard) => needsOf(shard).some(([other, revision]) => ends[other] < revision);
  while (ends.some(isAhead)) ends[ends.findIndex(isAhead)] -= 1;
  const members = new Set(['0']);
  for (const member of members) for (const [other] of needsOf(member)) members.add(other);
  return Object.fromEntries([...members].map((shard) => [shard, ends[shard]]));
}

test('cuts are the latest consistent ones, and retention keeps them and the backups', async () => {
  const seeds = scaled(3, 32);
  let [retreats, deleted] = [0, 0];
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { below, pick } = generator(seed);
    const { bucket } = memoryBucket();
    const shards = [await rootOf(bucket, 0)];
    const archive = new Archive(bucket, shards[0].id);
    const backups = [];
    // Runs are a day apart, so each deletes what the previous one has moved out of the window.
    let [start, days] = [0, 0];
    for (let now = 10; now < 3000; now += 10) {
      const shard = pick(shards);
      let sender = pick(shards);
      if (below(40) === 0) {
        sender = await new Shard(bucket, { ...archive.id, shard: shards.length }, now).startChain();
        shards.push(sender);
      }
      // Clocks differ by shard.
      shard.commit(now + 23 * shard.id.shard, sender !== shard && { needs: { [sender.id.shard]: sender.changes.length - 1 } });
      if (below(4) === 0) await (below(3) === 0 ? shard.addBase() : shard.upload());
      if (below(10) === 0) await shard.restart(shard.writer.progress);
      if (below(60) === 0) {
        await archive.putBackup(`${backups.length}`, { cut: await archive.chooseCut(), description: Uint8Array.of(1) });
        backups.push(expectedCut(shards, DAY));
      }
      if (below(40) === 0) {
        start = Math.max(now - 500, 0);
        deleted += (await prune(bucket, 'shop', { now: start + ++days * DAY, days, deletesMax: pick([3, 1000]) })).deleted;
      }
      if (below(10) > 0) continue;
      const at = start + below(now + 200 - start);
      const groups = await restore(bucket, { at });
      assert.deepEqual(groups, expectedCut(shards, at), `seed ${seed}`);
      retreats += Number(groups[0] < shards[0].writer.progress.group && shards[0].changes[groups[0] + 1].time <= at);
    }
    for (const [name, groups] of backups.entries())
      assert.deepEqual(await read(archive, (await archive.backup(`${name}`)).cut), groups);
    assert.deepEqual((await verifyArchive(archive)).problems, [], `seed ${seed}`);
    await restore(bucket, { at: (await archive.window()).earliest });
  }
  assert.ok(retreats > (100 * seeds) / 32 && deleted > (1000 * seeds) / 32, `${retreats} retreats, ${deleted} deletions`);
});

test('a missing or damaged value gives the right state, or its name and a restorable time', async () => {
  const { bucket, values } = memoryBucket();
  const [dataKey, keys] = [randomBytes(32), [randomBytes(32), randomBytes(32)]];
  const shards = [await rootOf(bucket, 0, { dataKey })];
  for (let step = 1; step <= 12; step += 1) {
    if (step === 4) shards.push(await new Shard(bucket, { ...shards[0].id, shard: 1 }, 35, dataKey).startChain());
    shards[1]?.commit(10 * step - 1);
    shards[0].commit(10 * step, shards[1] && { needs: { 1: shards[1].changes.length - 1 } });
    for (const shard of shards) await (step % 5 === 0 ? shard.addBase() : shard.upload());
  }
  for (const { writer } of shards)
    await Promise.all([writer.markHead(), writer.putKey(await wrapKey({ key: dataKey }, keys[1]))]);
  await assert.rejects(restore(bucket, { keys: [keys[0]] }), { reason: 'key' });
  let [failures, turn] = [0, 0];
  for (const [key, value] of [...values]) {
    for (const damaged of [undefined, value.with(40, ~value[40]), value.with(-1, ~value.at(-1))]) {
      if (damaged === undefined) values.delete(key);
      else values.set(key, damaged);
      for (const at of scaled([undefined, [25, 45, 75, 45][turn++ % 4]], [undefined, 25, 45, 75])) {
        const outcome = await restore(bucket, { at, keys }).catch((error) => error);
        const time = outcome.latestRestorableTime?.getTime();
        if (outcome instanceof Error) assert.ok(outcome.message.includes(`"${key}"`), outcome);
        else assert.deepEqual(outcome, expectedCut(shards, at ?? DAY), key);
        if (time !== undefined) assert.deepEqual(await restore(bucket, { at: time, keys }), expectedCut(shards, time), key);
        else if (outcome instanceof Error) assert.match(key, /\/0\/(key|\w+\/0+(-|$))/);
        failures += Number(outcome instanceof Error);
      }
      const isOptional = damaged === undefined && /\/head\/|\/base\/\w+-\w+$/.test(key);
      const { problems } = await verifyArchive(new Archive(bucket, shards[0].id));
      assert.deepEqual(
        problems.map((problem) => problem.key),
        isOptional ? [] : [key],
      );
    }
    values.set(key, value);
  }
  assert.ok(failures > scaled(50, 100), `${failures}`);
});

test('a time in a gap is rejected, and a base that adds one batch is no gap', async () => {
  const { bucket } = memoryBucket();
  const shard = await rootOf(bucket, 10);
  shard.commit(20);
  await shard.startChain();
  shard.commit(30);
  shard.commit(40);
  await shard.writer.startChain(await shard.checkpoint(), 30);
  assert.deepEqual(await new Archive(bucket, shard.id).window(), { earliest: 10, latest: 40, gaps: [{ from: 30, to: 40 }] });
  for (const at of [9, 30, 39]) await assert.rejects(restore(bucket, { at }), { name: 'InvalidRestoreTimeException' });
  for (const [at, group] of [
    [19, 0],
    [29, 1],
    [40, 3],
  ])
    assert.deepEqual(await restore(bucket, { at }), { 0: group });
});

test('an upload that is repeated continues, and other batches are a conflict', async () => {
  const { bucket } = memoryBucket();
  const shard = await rootOf(bucket, 0);
  const { progress } = shard.writer;
  for (const time of [1, 2]) shard.commit(time);
  await shard.upload();
  shard.commit(3);
  await shard.restart(progress);
  await assert.rejects(shard.upload(7), { reason: 'taken' });
  await shard.upload();
  assert.deepEqual(shard.writer.progress, { log: 1, group: 2 });
  shard.changes.length = 2;
  await shard.restart(progress);
  await assert.rejects(shard.upload(), { reason: 'taken' });
  await assert.rejects(shard.startChain(), { reason: 'taken' });
});

test('an empty or half-restored incarnation does not hide an earlier one, and overlapping ones are ambiguous', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  let now = 0;
  t.mock.method(Date, 'now', () => ++now);
  const { bucket } = memoryBucket();
  const [lost, next] = [await rootOf(bucket, 0), await rootOf(bucket, 100)];
  const chosen = async (at, incarnation) =>
    (await findRestorePoint(bucket, 'shop', { at, incarnation })).archive.id.incarnation;
  lost.commit(10);
  await lost.upload();
  assert.equal(await chosen(), lost.id.incarnation);
  for (const [time, isRestoring] of [[110, true], [120], [130, false]]) {
    next.commit(time, { isRestoring });
    await next.upload();
  }
  for (const at of [5, 50, 105, 125]) assert.equal(await chosen(at), lost.id.incarnation);
  assert.equal(await chosen(), next.id.incarnation);
  assert.match(
    warn.mock.calls.at(-1).arguments[0],
    new RegExp(`Restoring ${next.id.incarnation}, and not ${lost.id.incarnation}`),
  );
  now = 140;
  lost.commit(140);
  await lost.upload();
  assert.equal(await chosen(125), lost.id.incarnation);
  for (const at of [135, 145, undefined]) await assert.rejects(chosen(at), /several histories/);
  lost.commit(150);
  await lost.upload();
  await bucket.put(logKey(lost.id, 3), Uint8Array.of(0));
  await assert.rejects(chosen(), /several histories/);
  await assert.rejects(chosen(undefined, lost.id.incarnation), {
    key: logKey(lost.id, 3),
    latestRestorableTime: new Date(140),
  });
  await assert.rejects(findRestorePoint(bucket, 'sho'), { name: 'ResourceNotFoundException' });
});

test('a long log is searched in few reads, and pruned in slices', async () => {
  const { bucket, values, counts } = memoryBucket();
  const shard = await rootOf(bucket, 0);
  for (let time = 1; time <= 8200; time += 1) {
    shard.commit(time);
    await (time === 8195 ? shard.addBase() : shard.upload());
  }
  counts.reads = 0;
  assert.equal((await findRestorePoint(bucket, 'shop', { at: 5000 })).cut.positions[0].group, 5000);
  assert.ok(counts.reads < 20, `${counts.reads}`);
  values.delete(logKey(shard.id, 4095));
  await assert.rejects(restore(bucket, { at: 5000 }), { latestRestorableTime: new Date(4094) });
  assert.equal((await prune(bucket, 'shop', { now: 8 * DAY })).deleted, 0);
  while (!(await prune(bucket, 'shop', { now: 9 * DAY, deletesMax: 1500 })).isDone);
  assert.ok(values.size < 15, `${values.size}`);
  assert.deepEqual(await restore(bucket), { 0: 8200 });
});

test('retention keeps the segments of a base that is being uploaded', async () => {
  const { bucket, values } = memoryBucket();
  const shard = await rootOf(bucket, 0);
  for (const time of [1, 2, 3]) {
    shard.commit(time);
    await shard.addBase();
  }
  await prune(bucket, 'shop', { now: 8 * DAY });
  shard.commit(8 * DAY);
  await shard.upload();
  const base = await shard.checkpoint();
  const countSegments = () => [...values.keys()].filter((key) => key.includes('/segment/')).length;
  const before = countSegments();
  await prune(bucket, 'shop', { now: 9 * DAY });
  assert.ok(countSegments() < before, 'no segment has expired');
  await shard.writer.putBase(base);
  assert.deepEqual((await verifyArchive(new Archive(bucket, shard.id))).problems, []);
  assert.deepEqual(await restore(bucket), { 0: 4 });
});

test('in a directory, names stay apart, and an erased or expired archive leaves nothing', async (t) => {
  const parent = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(parent, { recursive: true }));
  const bucket = openBucket({ directory: join(parent, 'archive') });
  const names = ['shop', 'shop/index', '..', '../x', '_databases', '%2f', 'é\\ ~0041'];
  for (const source of names) await rootOf(bucket, 1, { source });
  const ids = await listArchives(bucket);
  assert.deepEqual(ids.map(({ source }) => source).sort(), names.sort());
  for (const [at, id] of ids.entries()) {
    const archive = new Archive(bucket, id);
    await archive.markDestroyed(5, { 0: 0 });
    await prune(bucket, id.source, { now: 5 + DAY });
    assert.deepEqual(await read(archive, await archive.chooseCut()), { 0: 0 });
    if (at % 2 === 0) assert.equal((await erase(archive, 1)).isDone, false);
    await prune(bucket, id.source, { now: 5 + DAY + (at % 2) });
  }
  assert.deepEqual(await readdir(parent, { recursive: true }), ['archive', join('archive', '.staging')]);
});
