// Input past a limit is rejected with the line and the limit, after a bounded part of it was read.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { load } from '../support/compiled.mjs';
import { readAll, tableWith, writeAll } from '../support/item-files.mjs';

const { readItems } = await load('base/formats/read-items.js');
const { decompress } = await load('base/formats/compression.js');

const table = tableWith({ id: 'S' });

async function* repeat(start, bytes) {
  yield Buffer.from(start);
  for (;;) yield bytes;
}

for (const [what, start, filler, message] of [
  ['a CSV cell', 'id,x\na,', 'x', /^line 2: this row exceeds the limit of 16,777,216 characters/],
  ['a quoted cell', 'id,x\na,"', 'x\n', /^line 2: a quote in this row is not closed, or the row exceeds the limit/],
  ['a CSV row', 'id,x\na,', ',', /^line 2: this row exceeds the limit of 100,000 columns/],
  ['a header', 'id,', 'x', /^line 1: the first row exceeds the limit of 4,194,304 characters/],
  ['a JSON string', '\n{"x":["', 'a\\"', /^line 2: the value that starts here exceeds the limit of 16,777,216 characters/],
  ['nesting', '\n{"id":"a","x":', '[', /^line 2: values are nested more than 500 levels deep; an item can have at most 32/],
]) {
  test(`${what} without an end is rejected`, async () => {
    const source = () => repeat(start, Buffer.from(filler.repeat(2 ** 15)));
    await assert.rejects(readItems(source, table).next(), { name: 'FileError', message });
  });
}

test('a value that cannot be an item is rejected before it is parsed', async () => {
  const list = `[${'1,'.repeat(600_000)}1]`;
  const size = /^line 2: (x: )?the value exceeds the item size limit of 400 KB/;
  await assert.rejects(readAll(`\n{"id":"a","x":${list}}`, table), { message: size });
  await assert.rejects(readAll(`id,x\na,"${'\r\n'.repeat(4_200_000)}"`, table), { message: size });
  await assert.rejects(readAll(`id,x\na,"${list}"`, table), { message: size });
  await assert.rejects(readAll(`id,x\na,${'['.repeat(10_000)}${']'.repeat(10_000)}`, table), {
    message: /^line 2: x: .* nested/,
  });
});

test('large items and many empty lines are read', async () => {
  const items = [
    { id: { S: 'digits' }, x: { S: `${'1, '.repeat(130_000)}e` } },
    { id: { S: 'escapes' }, x: { S: '\0'.repeat(400_000) } },
  ];
  for (const format of ['csv', 'jsonl']) assert.deepEqual(await readAll(writeAll(format, [items], table), table), items);
  const gap = '\r\n'.repeat(200_000);
  await assert.rejects(readAll(`${gap}id\n${gap}a,b`, table), { message: /^line 400002: the row has 2 cells/ });
});

const MAGIC = [0x28, 0xb5, 0x2f, 0xfd];
/** A Zstandard frame header, and a block that repeats the letter x. */
const frame = (windowLog) => [...MAGIC, 0, (windowLog - 10) << 3];
const run = (length, isLast = false) => [((length << 3) & 0xff) | 2 | Number(isLast), (length >> 5) & 0xff, length >> 13, 0x78];

async function* chunksOf(...chunks) {
  for (const chunk of chunks) yield Uint8Array.from(chunk);
}

async function inflate(compression, ...chunks) {
  const output = [];
  for await (const chunk of decompress(chunksOf(...chunks), compression)) output.push(chunk);
  return Buffer.concat(output).toString();
}

test('Zstandard is expanded one block at a time', async () => {
  // 13 GB, which would not fit into memory.
  const bomb = Buffer.concat([Buffer.from(frame(21)), Buffer.alloc(400_000, Buffer.from(run(2 ** 17)))]);
  const output = decompress(chunksOf(bomb), 'ZSTD');
  assert.equal((await output.next()).value.length, 2 ** 17);
  await output.return();
});

test('Zstandard frames are concatenated, skipped and checked', async () => {
  const skippable = [0x5e, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9];
  const bytes = [...skippable, ...frame(10), ...run(3), ...run(2, true), ...MAGIC, 0x20, 1, ...run(1, true)];
  assert.equal(await inflate('ZSTD', ...bytes.map((byte) => [byte])), 'xxxxxx');
  await assert.rejects(inflate('ZSTD', bytes.slice(0, -1)), /invalid Zstandard data: unexpected end of file/);
  await assert.rejects(inflate('ZSTD', [...bytes, ...frame(30)]), /window exceeds the limit of 128 MB/);
  await assert.rejects(inflate('ZSTD', [...frame(21), ...run(2 ** 20, true)]), /a block exceeds 128 KB/);
});

test('the checksum and the declared size of a Zstandard frame are verified', async () => {
  const raw = (bytes, isLast) => [((bytes.length << 3) & 0xff) | Number(isLast), bytes.length >> 5, 0, ...bytes];
  // The last four bytes that the `zstd` command writes for each length.
  const sums = {
    0: '99e9d851',
    1: '3ef6c8cb',
    4: '46829e7e',
    8: '9a1d3dd5',
    31: 'fba0fb45',
    32: 'ecf5fbc5',
    45: '1ff22d9f',
    300: '36f3f807',
  };
  for (const [length, sum] of Object.entries(sums)) {
    const content = Buffer.from(Array.from({ length }, (_, n) => (n * 37 + 200) % 256));
    const frameOf = (bytes) => [
      ...MAGIC,
      4,
      0,
      ...raw(bytes.subarray(0, 7), false),
      ...raw(bytes.subarray(7), true),
      ...Buffer.from(sum, 'hex'),
    ];
    assert.equal(await inflate('ZSTD', frameOf(content), frameOf(content)), Buffer.concat([content, content]).toString());
    const damaged = Buffer.from([(content[0] ?? 0) ^ 1, ...content.subarray(1)]);
    await assert.rejects(inflate('ZSTD', frameOf(damaged)), /invalid Zstandard data: the checksum does not match/);
  }
  assert.equal((await inflate('ZSTD', [...MAGIC, 0x60, 4, 0, ...run(260, true)])).length, 260);
  await assert.rejects(inflate('ZSTD', [...MAGIC, 0x20, 9, ...run(5, true)]), /does not have its declared size/);
});

test('gzip input is read only as its output is consumed', async () => {
  const bytes = gzipSync(Buffer.alloc(2 ** 20), { level: 0 });
  let [read, isClosed] = [0, false];
  async function* chunks() {
    try {
      for (; read < bytes.length; read += 4_096) yield bytes.subarray(read, read + 4_096);
    } finally {
      isClosed = true;
    }
  }
  const output = decompress(chunks(), 'GZIP');
  await output.next();
  for (let turn = 0; turn < 500; turn += 1) await new Promise(setImmediate);
  await output.return();
  assert.ok(read < 2 ** 17 && isClosed, `${read} bytes`);
  assert.equal((await inflate('GZIP', bytes)).length, 2 ** 20);
  await assert.rejects(inflate('GZIP', bytes.subarray(0, -9)), /unexpected end of file/);
});

test('gzip members are concatenated, and zeros may pad the last one', async () => {
  const bytes = Buffer.concat([gzipSync('first,'), gzipSync('second'), Buffer.alloc(20)]);
  assert.equal(Buffer.from(await inflate('GZIP', bytes)).toString(), 'first,second');
  await assert.rejects(inflate('GZIP', Buffer.from('no gzip at all')), /incorrect header check/);
  for (const zeros of [1, 8, 2 ** 20]) {
    const padded = Buffer.concat([gzipSync('first,'), Buffer.alloc(zeros)]);
    assert.equal(Buffer.from(await inflate('GZIP', padded)).toString(), 'first,');
    await assert.rejects(inflate('GZIP', Buffer.concat([padded, gzipSync('second')])), /continues after zero padding/);
  }
});
