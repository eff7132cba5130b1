// Range reads: which adapters the database may use them with, and the descriptors that a directory keeps open for them.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { DirectoryStorage, MemoryStorage } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';
import { rangeReader } from '../../../target/js/database/storage/values.js';

const of = (...bytes) => Uint8Array.of(...bytes);

/** An adapter object with only the required methods, and `members`. */
function plain(members) {
  const inner = new MemoryStorage();
  const methods = ['get', 'put', 'delete', 'list', 'batch'].map((name) => [name, inner[name].bind(inner)]);
  return { ...Object.fromEntries(methods), ...members };
}

describe('rangeReader', () => {
  test('binds the method of an adapter that opts in, also in a subclass', async () => {
    for (const storage of [new MemoryStorage(), new (class extends MemoryStorage {})()]) {
      await storage.put('a', of(1, 2, 3));
      assert.deepEqual(await rangeReader(storage)('a', 1, 5), of(2, 3));
    }
  });

  test('ignores an unrelated getRange, and so do the conformance tests', async () => {
    const storage = plain({ isExclusive: true, getRange: () => assert.fail('called') });
    assert.equal(rangeReader(storage), undefined);
    for (const { name, run } of storageTests(() => storage)) if (name.startsWith('getRange')) await run();
  });

  test('ignores an inherited getRange that would bypass an overridden get', () => {
    const get = async () => of(9);
    class Decoding extends MemoryStorage {
      get() {
        return get();
      }
    }
    const proxy = new Proxy(new MemoryStorage(), { get: (target, name) => (name === 'get' ? get : target[name]) });
    for (const storage of [new Decoding(), Object.assign(new MemoryStorage(), { get }), proxy]) {
      assert.equal(rangeReader(storage), undefined);
    }
  });

  test('validates the result', async () => {
    const read = (result) => rangeReader(plain({ supportsGetRange: true, getRange: async () => result }))('a', 0, 1);
    assert.equal(await read(null), undefined);
    assert.deepEqual(await read(of(1).buffer), of(1));
    await assert.rejects(read('text'), { name: 'TypeError', message: /getRange\(\) returned a value of type string for a/ });
  });
});

test('the conformance tests reject a getRange that takes an end instead of a length', async () => {
  const storage = plain({
    supportsGetRange: true,
    getRange: async (key, from, to) => (await storage.get(key))?.slice(from, to),
  });
  const { run } = storageTests(() => storage).find(({ name }) => name.startsWith('getRange'));
  await assert.rejects(run(), /getRange\('.*', \d+, 1\) returned 0 bytes; expected 1 bytes/);
});

describe('a directory', () => {
  async function open(context) {
    const directory = await realpath(await mkdtemp(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'snowglobe-ranges-')));
    const storage = await DirectoryStorage.open(directory);
    context.after(() => storage.close().then(() => rm(directory, { recursive: true })));
    return { directory, storage };
  }

  test('rejects an invalid range, as memory does', async (context) => {
    for (const storage of [(await open(context)).storage, new MemoryStorage()]) {
      await storage.put('a', of(1));
      for (const bad of [-1, 0.5, Number.NaN, '1', undefined]) {
        await assert.rejects(storage.getRange('a', bad, 1), RangeError);
        await assert.rejects(storage.getRange('a', 0, bad), RangeError);
      }
      assert.deepEqual(await storage.getRange('a', 0, Number.MAX_SAFE_INTEGER), of(1));
    }
  });

  test('returns the new value after a put, although reads ran throughout it', async (context) => {
    const { storage } = await open(context);
    for (let version = 0; version < 20; version += 1) {
      let isStored = false;
      const put = storage.put('a', of(version)).finally(() => (isStored = true));
      while (!isStored) await storage.getRange('a', 0, 1).then(() => new Promise(setImmediate));
      await put;
      assert.deepEqual(await storage.getRange('a', 0, 1), of(version));
    }
  });

  const skip = !existsSync('/proc/self/fd') && 'not applicable: this system does not list descriptors';
  test("keeps an eighth of the process's descriptors or 64, and closes them on delete, overwrite and close", {
    skip,
  }, async (context) => {
    const { directory, storage } = await open(context);
    const target = (descriptor) => {
      try {
        return readlinkSync(`/proc/self/fd/${descriptor}`);
      } catch {
        // The descriptor of the listing itself.
        return '';
      }
    };
    const count = () =>
      readdirSync('/proc/self/fd').filter((descriptor) => target(descriptor).startsWith(`${directory}/entries/`)).length;
    for (let number = 0; number < 100; number += 1) {
      await storage.put(`${number}`, of(number));
      assert.deepEqual(await storage.getRange(`${number}`, 0, 1), of(number));
    }
    const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? 0);
    const kept = Math.min(Math.max(Math.floor(limit / 8), 64), 100);
    assert.equal(count(), kept);
    await storage.delete('99');
    await storage.put('98', of(0));
    await storage.batch([{ key: '97' }, { key: '96', value: of(0) }]);
    assert.equal(count(), kept - 4);
    await storage.close();
    assert.deepEqual(await storage.getRange('1', 0, 1), of(1));
    assert.equal(count(), 0);
  });
});
