// The package's own storages in Node against the tests that it has for storages of others.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { DirectoryStorage, MemoryStorage, Snowglobe } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';
import { isFullScale } from '../../support/scale.mjs';

describe('MemoryStorage', () => {
  const storage = new MemoryStorage();
  for (const { name, run } of storageTests(() => storage)) test(name, run);
});

describe('DirectoryStorage', async () => {
  // On a disk in memory, where there is one: thousands of files are flushed.
  const directory = await mkdtemp(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'snowglobe-own-'));
  after(() => rm(directory, { recursive: true, force: true }));
  // A directory is listed without pagination, so a few keys take the same path as thousands.
  for (const { name, run } of storageTests(() => DirectoryStorage.open(directory)))
    if (isFullScale || !name.endsWith('thousands')) test(name, run);

  test('list returns the keys of a prefix in order', async (t) => {
    const storage = await DirectoryStorage.open(directory);
    t.after(() => storage.close());
    for (const key of ['a/many/2', 'a/many/11', 'a/many/10', 'b/man/1', 'b/many2/1', 'b/many', 'b/Many/1'])
      await storage.put(key, Uint8Array.of(1));
    assert.deepEqual(await storage.list('a/many/'), ['a/many/10', 'a/many/11', 'a/many/2']);
    assert.deepEqual(await storage.list('a/many/1'), ['a/many/10', 'a/many/11']);
    assert.deepEqual(await storage.list('b/many/'), []);
    assert.deepEqual(await storage.list('b/many'), ['b/many', 'b/many2/1']);
  });
});

describe('a proxy', () => {
  const bound = (target, name) => (typeof target[name] === 'function' ? target[name].bind(target) : target[name]);

  test('of an adapter may log the names of its members, which fails for a symbol', async () => {
    const log = [];
    const get = (target, name) => log.push(`get ${name}`) && bound(target, name);
    await (await Snowglobe.open({ storage: new Proxy(new MemoryStorage(), { get }) })).close();
    assert.ok(log.includes('get list'));
  });

  test('of a directory supports an archive', async (t) => {
    const parent = await mkdtemp(join(tmpdir(), 'snowglobe-proxy-'));
    t.after(() => rm(parent, { recursive: true, force: true }));
    const storage = new Proxy(await DirectoryStorage.open(join(parent, 'data')), { get: bound });
    await using db = await Snowglobe.open({ storage, archive: { storage: { directory: join(parent, 'archive') } } });
    await db.flushArchive();
    assert.ok(existsSync(join(parent, 'archive')));
  });
});
