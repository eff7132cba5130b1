// The format of an encrypted snapshot, and what a restore does with one that was changed.

import assert from 'node:assert/strict';
import { createDecipheriv } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { ENCRYPTED_SNAPSHOT, ITEMS, KEY, VERSION } from '../../released/encrypted-snapshot.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { AppendingStorage, ID_TABLE } from '../../support/storage.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { load } from '../support/compiled.mjs';
import { range, TableName } from '../support/layouts.mjs';
import { generator } from '../support/random.mjs';
import { keyOf, WRONG_KEY } from '../support/snapshots.mjs';

const { decryptSnapshot, encryptSnapshot } = await load('database/storage/encryption/snapshot-cipher.js');

const [HEADER, HEAD, CHUNK, TAG] = [12, 85, 65_536, 16];
const SEALED = CHUNK + TAG;
const DAMAGED = { name: 'SnapshotError', isNewer: false };
const fixture = await readFile(ENCRYPTED_SNAPSHOT);

const restore = (bytes, options) => Snowglobe.restore(bytes, { storage: 'memory', encryptionKey: KEY, ...options });
const collect = async (chunks) => Buffer.concat(await Array.fromAsync(chunks));
const partsOf = (bytes) => [
  bytes.subarray(0, HEAD),
  ...range(Math.ceil((bytes.length - HEAD) / SEALED)).map((at) => bytes.subarray(HEAD + at * SEALED).subarray(0, SEALED)),
];

function flipped(bytes, at, bit = 0) {
  const copy = Buffer.from(bytes);
  copy[at] ^= 1 << bit;
  return copy;
}

async function filled(count, bytes) {
  const db = await Snowglobe.open({ storage: new MemoryStorage(), encryptionKey: KEY, template: ID_TABLE, cacheBytes: 0 });
  const put = (id) => db.documentClient().put({ TableName, Item: { id, text: incompressibleString(bytes, id) } });
  await Promise.all(range(count).map(put));
  return db;
}

async function assertFixture(db) {
  const { Items } = await db.documentClient().scan({ TableName });
  assert.deepEqual([await db.version(), Items.sort((a, b) => a.id - b.id)], [VERSION, ITEMS]);
}

test('the fixture restores', async () => {
  await using db = await restore(fixture);
  await assertFixture(db);
});

test('the fixture and a new snapshot have the documented format', async () => {
  const open = (key, nonce, context, sealed) => {
    const decipher = createDecipheriv('aes-256-gcm', key, nonce).setAAD(context).setAuthTag(sealed.subarray(-TAG));
    return Buffer.concat([decipher.update(sealed.subarray(0, -TAG)), decipher.final()]);
  };
  await using db = await restore(fixture);
  const keys = new Set();
  for (const bytes of [fixture, await db.snapshot(), await db.snapshot()]) {
    const [head, ...chunks] = partsOf(Buffer.from(bytes));
    assert.equal(head.toString('latin1', 0, 25), 'SNOWGLOB\x0d\0\x06\x01SNOWGLOB\x05\0\x01\x01\x01');
    const key = open(KEY, head.subarray(25, 37), head.subarray(HEADER, 25), head.subarray(37));
    keys.add(key.toString('hex'));
    assert.equal(chunks.length, 2);
    const nonces = ['000000000000000000000000', '010000000000000001000000'].map((hex) => Buffer.from(hex, 'hex'));
    const plain = chunks.map((chunk, at) => open(key, nonces[at], head.subarray(0, HEADER), chunk));
    await using restored = await restore(Buffer.concat(plain), { encryptionKey: undefined });
    await assertFixture(restored);
  }
  assert.equal(keys.size, 3);
});

test('a changed snapshot is rejected, and creates no directory', async (t) => {
  await using db = await filled(10, 20_000);
  const bytes = await db.snapshot();
  const [head, a, b, c, last] = partsOf(bytes);
  const other = partsOf(await db.snapshot());
  assert.ok(last.length < SEALED);
  const cuts = [HEADER, HEAD - 1, HEAD, HEAD + 1, HEAD + TAG, HEAD + SEALED, HEAD + SEALED + TAG, -last.length, -TAG, -1];
  const flips = [HEADER, 24, 25, HEAD - 1, HEAD, HEAD + CHUNK, HEAD + 2 * SEALED + 7, bytes.length - 1];
  const changes = {
    ...Object.fromEntries(cuts.map((end) => [`cut at ${end}`, [bytes.subarray(0, end)]])),
    ...Object.fromEntries(flips.map((at) => [`flipped at ${at}`, [flipped(bytes, at)]])),
    reordered: [head, a, c, b, last],
    'the last chunk moved': [head, a, b, last, c],
    'a chunk dropped': [head, a, c, last],
    'a chunk duplicated': [head, a, b, b, c, last],
    'the last chunk duplicated': [bytes, last],
    'a byte appended': [bytes, Buffer.of(0)],
    'a chunk appended': [bytes, a],
    'two snapshots': [bytes, ...other],
    'a chunk of another snapshot': [head, a, other[2], c, last],
    'the key of another snapshot': [other[0], a, b, c, last],
  };
  const { directory } = sharedDirectory(t);
  const into = { storage: { directory } };
  for (const [name, parts] of Object.entries(changes)) await assert.rejects(restore(Buffer.concat(parts), into), DAMAGED, name);
  for (const bit of range(8 * HEADER))
    await assert.rejects(restore(flipped(bytes, bit >> 3, bit & 7), into), { name: 'SnapshotError' });
  await assert.rejects(restore(bytes, { ...into, encryptionKey: undefined }), {
    ...WRONG_KEY,
    message: /is encrypted: restore it/,
  });
  await assert.rejects(restore(bytes, { ...into, encryptionKey: [keyOf(1), keyOf(2)] }), {
    ...WRONG_KEY,
    message: /different key/,
  });
  assert.equal(existsSync(directory), false);
});

test('a large snapshot streams into a storage, which a failure leaves as it was', async () => {
  await using db = await filled(50, 200_000);
  const chunks = await Array.fromAsync(db.snapshotStream());
  assert.equal(Math.max(...chunks.map(({ length }) => length)), SEALED);
  const storage = new AppendingStorage();
  await (await restore(fixture, { storage, name: 'shop' })).close();
  const contents = async () => Promise.all((await storage.list('')).sort().map(async (key) => [key, await storage.get(key)]));
  const before = await contents();
  async function* endingWith(...end) {
    yield* chunks.slice(0, -1);
    assert.ok((await storage.list('snowglobe/segment/')).length > 0);
    yield* end;
  }
  const last = chunks.at(-1);
  for (const end of [[], [flipped(last, 0)], [last, Buffer.of(0)]])
    await assert.rejects(restore(endingWith(...end), { storage }), DAMAGED);
  await assert.rejects(restore(endingWith(last), { storage, name: 'shop' }), /already exists/);
  await assert.rejects(restore(endingWith(last), { storage, name: 'shop', encryptionKey: keyOf(1) }), WRONG_KEY);
  assert.deepEqual(await contents(), before);
  await using restored = await restore(endingWith(last), { storage });
  assert.equal((await restored.describeTable({ TableName })).Table.ItemCount, 50);
});

test('a rejected restore cancels its stream, which releases the data', async () => {
  await using db = await filled(10, 100_000);
  await db.compact();
  await assert.rejects(restore(db.snapshotStream(), { encryptionKey: keyOf(1) }), WRONG_KEY);
  const reader = db.snapshotStream().getReader();
  await db.deleteTable({ TableName });
  await db.compact();
  await reader.read();
  assert.ok((await db.storageStats()).storedBytes > 500_000);
  await reader.cancel();
  await db.compact();
  assert.ok((await db.storageStats()).storedBytes < 100_000);
});

/** Yields the bytes in chunks of any size, including none, from one buffer that it overwrites. */
async function* divided(bytes, { below, pick }, progress = {}) {
  const buffer = Buffer.alloc(2 * SEALED);
  for (progress.at = 0; progress.at < bytes.length;) {
    const size = pick([
      0,
      1,
      below(HEAD),
      below(buffer.length),
      CHUNK,
      SEALED,
      SEALED - ((progress.at + SEALED - HEAD) % SEALED),
    ]);
    const length = bytes.copy(buffer.fill(0), 0, progress.at, progress.at + size);
    progress.at += length;
    yield buffer.subarray(0, length);
  }
}

test('any bytes survive any chunk boundaries, and no change of them goes unnoticed', async () => {
  const decrypted = (bytes, random, progress) =>
    decryptSnapshot(bytes.subarray(0, HEADER), divided(bytes.subarray(HEADER), random, progress), [keyOf(1), KEY]);
  for (const seed of range(scaled(150, 3_000))) {
    const random = generator(seed);
    const { below, pick } = random;
    const length = Math.max(0, below(5) * CHUNK + pick([-TAG, -1, 0, 0, 1, TAG, below(CHUNK)]));
    const plain = Buffer.alloc(length, Buffer.from(range(251).map(() => below(256))));
    const bytes = await collect(encryptSnapshot(divided(plain, random), KEY));
    assert.equal(bytes.length, HEAD + length + TAG * (Math.floor(length / CHUNK) + 1), `seed ${seed}`);

    const progress = {};
    let at = 0;
    for await (const chunk of decrypted(bytes, random, progress)) {
      assert.ok(plain.subarray(at, at + CHUNK).equals(chunk), `seed ${seed}`);
      at += chunk.length;
      assert.ok(progress.at - at < 3 * SEALED, `seed ${seed}: it reads ahead`);
    }
    assert.equal(at, length, `seed ${seed}`);

    const place = HEAD + below(bytes.length - HEAD);
    const changed = pick([
      () => flipped(bytes, place, below(8)),
      () => bytes.subarray(0, place),
      () => bytes.subarray(0, place - ((place - HEAD) % SEALED)),
      () => Buffer.concat([bytes, bytes.subarray(place)]),
    ])();
    await assert.rejects(collect(decrypted(changed, random)), DAMAGED, `seed ${seed}`);
  }
});

test('a restore accepts any chunk boundaries', async () => {
  for (const seed of range(scaled(30, 500))) {
    await using db = await restore(divided(fixture, generator(seed)));
    await assertFixture(db);
  }
});
