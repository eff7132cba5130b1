// `snowglobe/core` opens plain databases of earlier formats. Every released fixture has a vector index, so these are converted from the
// current format, whose definitions and rows are encoded alike. The full entry, which the fixtures cover, confirms each conversion.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe as Full, MemoryStorage } from 'snowglobe';
import { Snowglobe } from 'snowglobe/core';
import { NOTES } from './support.mjs';

const { TableName } = NOTES;
const OPTIONS = { name: 'old', clock: 'virtual' };
const VALUE_HEADER_BYTES = 12;
const BATCH_HEADER_BYTES = 20;
const STREAM = 6;
/** The ID of a stream's table, which its event IDs include. Earlier formats lack it. */
const STREAM_FIELD_BYTES = 18;

const concat = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const u32 = (value) => Buffer.from(Uint32Array.of(value).buffer);
const u64 = (value) => Buffer.from(BigUint64Array.of(BigInt(value)).buffer);
const varint = (value) => (value < 128 ? [value] : [(value % 128) | 128, ...varint(Math.floor(value / 128))]);

function crc32c(...parts) {
  let crc = ~0;
  for (const byte of concat(...parts)) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

/** Format 2: a snapshot in one chunk, and its manifest. */
function format2({ snapshot }) {
  const chunk = concat(u64(1), u32(0), snapshot);
  const manifest = [1, 1, ...varint(snapshot.length), ...varint(crc32c(snapshot))];
  const length = u32(manifest.length);
  return [
    ['old/chunk/0000000000000001/00000000', concat(u32(crc32c(chunk)), chunk)],
    ['old/manifest/0000000000000001', concat('SNOWGLOB', [2, 0], length, u32(crc32c(length, manifest)), manifest)],
  ];
}

/** Formats 3 to 9 have a byte for a record's kind, in place of its tag and length. */
function positional(content) {
  const records = [];
  let at = 0;
  const number = () => (content[at] < 128 ? content[at++] : content[at++] - 128 + 128 * number());
  while (at < content.length) {
    const [kind, length] = [(number() - 1) / 2, number()];
    assert.ok(kind <= 12, `format 3 has no record ${kind}`);
    records.push([kind], content.subarray(at, at + length - (kind === STREAM ? STREAM_FIELD_BYTES : 0)));
    at += length;
  }
  return concat(...records);
}

/** Format 3: the journal, without a checkpoint. */
function format3({ journal }) {
  return journal.map(([key, value]) => {
    const term = u64(Number.parseInt(key.split('/').at(-1), 16));
    const parts = ['SNOWGLOB', [3, 0], value.subarray(10, VALUE_HEADER_BYTES)];
    for (let at = VALUE_HEADER_BYTES; at < value.length;) {
      const end = at + BATCH_HEADER_BYTES + value.readUInt32LE(at);
      const content = positional(value.subarray(at + BATCH_HEADER_BYTES, end));
      const head = concat(u32(content.length), value.subarray(at + 4, at + 12));
      const checksum = u32(crc32c(term, head));
      parts.push(head, checksum, u32(crc32c(checksum, content)), content);
      at = end;
    }
    return [key, concat(...parts)];
  });
}

async function state(db) {
  const { Table } = await db.describeTable({ TableName });
  const [{ ShardId }] = (await db.describeStream({ StreamArn: Table.LatestStreamArn })).StreamDescription.Shards;
  const start = { StreamArn: Table.LatestStreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' };
  const { Records } = await db.getRecords({ ShardIterator: (await db.getShardIterator(start)).ShardIterator });
  return [Table.TableId, (await db.scan({ TableName })).Items, Records.map(({ eventID: _, ...record }) => record)];
}

async function written() {
  const storage = new MemoryStorage();
  const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
  const db = await Full.open({ ...OPTIONS, storage, template });
  for (const id of 'abc') await db.documentClient().put({ TableName, Item: { id, tags: new Set([id]) } });
  const keys = await storage.list('old/journal/');
  const journal = await Promise.all(keys.map(async (key) => [key, Buffer.from(await storage.get(key))]));
  return Promise.all([state(db), db.snapshot()])
    .then(([expected, snapshot]) => ({ journal, expected, snapshot }))
    .finally(() => db.close());
}

for (const convert of [format2, format3]) {
  test(`a plain database in ${convert.name} opens whole, and is migrated`, async () => {
    const source = await written();
    for (const Class of [Full, Snowglobe]) {
      const storage = new MemoryStorage();
      for (const [key, value] of convert(source)) await storage.put(key, value);
      for (let life = 0; life < 2; life += 1) {
        const db = await Class.open({ ...OPTIONS, storage });
        assert.deepEqual(await state(db), source.expected);
        await db.compact();
        await db.close();
      }
      assert.notDeepEqual(await storage.list('old/segment/'), []);
    }
  });
}
