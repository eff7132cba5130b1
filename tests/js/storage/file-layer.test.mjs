// The file layer under brief locks, pending deletions and case folding, on a simulated machine in virtual time.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Machine } from '../../support/fake-machine.mjs';
import { systemError, Volume } from '../../support/fake-volume.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';

const { ArchiveFolder } = await load('hosts/directory/archive-folder.js');
const { Folder } = await load('hosts/directory/folder.js');
const { FolderBucket } = await load('hosts/directory/folder-bucket.js');
const { FolderReader } = await load('hosts/directory/folder-reader.js');

const ROOT = '/data';
const bytes = (text) => new TextEncoder().encode(text);

async function read(store, key) {
  const value = await store.get(key);
  return value && Buffer.concat(value instanceof Uint8Array ? [value] : await value.toArray()).toString();
}

function simulate({ platform = 'win32', ...options }, scenario) {
  host.reset(0);
  const isWindows = platform === 'win32';
  const volume = new Volume({ ignoresCase: isWindows, reservesNames: isWindows, ...options });
  const machine = new Machine(volume, { name: 'a', platform, isLocal: true, wait: () => host.sleep(0.1) });
  const open = (process = machine.spawn()) => Folder.open(ROOT, true, process);
  return host.until(scenario({ volume, machine, open, owner: machine.spawn() }));
}

async function durationOf(work) {
  const start = host.elapsed;
  await work();
  return host.elapsed - start;
}

const STORES = {
  storage: (process) => Folder.open(ROOT, true, process),
  archive: (process) => new ArchiveFolder(ROOT, process),
  bucket: (process) => FolderBucket.open(ROOT, process),
};

for (const [name, openStore] of Object.entries(STORES)) {
  for (const platform of ['win32', 'linux']) {
    test(`${name}: every operation waits for a scanner that holds each written file, on ${platform}`, () =>
      simulate({ platform, scanMs: () => 300 }, async ({ owner, volume }) => {
        const store = await openStore(owner);
        const holdAll = () => {
          for (const [path, content] of volume.copy(ROOT)) if (content) volume.get(path).heldUntil = performance.now() + 300;
        };
        await store.put('db/a', bytes('old'));
        await store.put('db/a', bytes('new'));
        holdAll();
        assert.equal(await read(store, 'db/a'), 'new');
        if (name === 'bucket') return;
        holdAll();
        assert.deepEqual(await store.getRange('db/a', 1, 9), bytes('ew'));
        await (store.append ?? store.create).call(store, 'db/log', bytes('1'));
        await store.batch([{ key: 'db/b', value: bytes('2') }]);
        holdAll();
        await store.delete('db/a');
        assert.deepEqual(await store.list(''), ['db/b', 'db/log']);
        await store.close?.();
        assert.equal(await read(await openStore(owner), 'db/log'), '1');
      }));
  }

  test(`${name}: a lasting lock fails after 1.5 seconds, also if the date is set back`, (t) =>
    simulate({}, async ({ owner, volume }) => {
      const store = await openStore(owner);
      volume.scanMs = () => 60_000;
      let date = Date.now();
      t.mock.method(Date, 'now', () => (date -= 3_600_000));
      const ms = await durationOf(() => assert.rejects(store.put('a', bytes('1')), /EPERM|EBUSY/));
      assert.ok(ms >= 1_500 && ms < 1_600, `${ms} ms`);
    }));

  for (const [code, calls] of [
    ['EACCES', /^(rename|writeFile|access)$/],
    ['EPERM', /^(open|writeFile|mkdir)$/],
  ]) {
    test(`${name}: a missing permission fails immediately with ${code}`, () =>
      simulate({}, async ({ owner }) => {
        const store = await openStore(owner);
        owner.onCall = (call) => calls.test(call) && Promise.reject(systemError(code));
        assert.ok((await durationOf(() => assert.rejects(store.put('db/a', bytes('1')), new RegExp(code)))) < 5);
      }));
  }
}

for (const name of ['storage', 'archive']) {
  test(`${name}: a write that does not fit frees its space, although a scanner holds the file`, () =>
    simulate({ scanMs: () => 50 }, async ({ owner, volume }) => {
      const store = await STORES[name](owner);
      await store.put('a', bytes('1'));
      const { usedBytes } = volume;
      volume.quotaBytes = usedBytes + 10_000;
      await assert.rejects(store.put('b', new Uint8Array(20_000)), /ENOSPC/);
      assert.equal(volume.usedBytes, usedBytes);
    }));

  test(`${name}: a folder's flush may be unsupported, but must not fail otherwise`, () =>
    simulate({ platform: 'darwin' }, async ({ owner, volume }) => {
      const store = await STORES[name](owner);
      const put = (code) => {
        owner.onCall = (call, path) => call === 'sync' && volume.find(path).children && Promise.reject(systemError(code));
        return store.put('db/a', bytes(code));
      };
      for (const code of ['ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EINVAL', 'EBADF', 'EISDIR', 'EPERM', 'EACCES']) {
        await put(code);
        assert.equal(await read(store, 'db/a'), code);
      }
      await assert.rejects(put('EIO'), /EIO/);
    }));
}

test('of two writers that wait for a scanner, one creates an archive value', () =>
  simulate({ scanMs: () => 50 }, async ({ machine }) => {
    const archives = [0, 1].map(() => new ArchiveFolder(ROOT, machine.spawn()));
    const results = await Promise.all(archives.map((archive, at) => archive.create('db/a', bytes(`${at}`))));
    assert.deepEqual([results.toSorted(), await read(archives[0], 'db/a')], [[false, true], `${results.indexOf(true)}`]);
  }));

const CHANGES = {
  put: (storage) => storage.put('a', bytes('late')),
  delete: (storage) => storage.delete('a'),
  batch: (storage) => storage.batch([{ key: 'a', value: bytes('late') }]),
};

for (const [name, change] of Object.entries(CHANGES)) {
  test(`a ${name} is not retried once the directory's lock is lost`, () =>
    simulate({}, async ({ open, volume }) => {
      const storage = await open();
      await storage.put('a', bytes('kept'));
      volume.get(`${ROOT}/entries/a`).heldUntil = performance.now() + 500;
      const rejected = assert.rejects(change(storage), { reason: 'taken' });
      await host.sleep(100);
      volume.remove(`${ROOT}/LOCK`);
      await rejected;
      assert.equal(`${volume.get(`${ROOT}/entries/a`).bytes}`, 'kept');
    }));
}

for (const end of ['closes', 'is killed']) {
  test(`a directory reopens while a reader has a deleted file open, after its owner ${end}`, () =>
    simulate({ delaysDeletions: true }, async ({ machine, open, owner, volume }) => {
      const [storage, reader] = [await open(owner), await FolderReader.open(ROOT, machine.spawn())];
      await storage.put('db/a', bytes('old'));
      await reader.getRange('db/a', 0, 3);
      await storage.delete('db/a');
      await (end === 'closes' ? storage.close() : owner.kill());
      const next = machine.spawn();
      // As Windows does for a folder with an open file.
      next.onCall = (call, path) => call === 'rename' && volume.find(path)?.children && Promise.reject(systemError('EPERM'));
      const successor = await open(next);
      await successor.put('db/a', bytes('new'));
      assert.deepEqual([await reader.getRange('db/a', 0, 3), await read(successor, 'db/a')], [bytes('old'), 'new']);
      await Promise.all([reader.close(), successor.close()]);
      assert.equal(volume.get(`${ROOT}/entries.tmp`).children.size, 0);
    }));
}

test("a pending deletion in an earlier release's staging folder does not keep that folder usable", () =>
  simulate({ delaysDeletions: true }, async ({ open, owner, volume }) => {
    const former = `${ROOT}/entries.tmp/${'0'.repeat(32)}-0`;
    volume.mkdir(former);
    owner.syncFiles.openSync(`${former}/1~`, 'w');
    volume.unlink(`${former}/1~`);
    await (await open()).close();
    assert.equal(volume.find(former), undefined);
    owner.kill();
    await (await open()).close();
    assert.equal(volume.get(`${ROOT}/entries.tmp`).children.size, 0);
  }));

test('a suspended owner is fenced, although its open lock file cannot be deleted', () =>
  simulate({ delaysDeletions: true }, async ({ open, owner }) => {
    const storage = await open(owner);
    await storage.put('a', bytes('kept'));
    owner.onCall = (call) => call === 'rename' && owner.suspend();
    const rejected = assert.rejects(storage.delete('a'), { reason: 'taken' });
    const successor = await open();
    owner.resume();
    await rejected;
    assert.equal(await read(successor, 'a'), 'kept');
  }));

const KEYS = ['Shop/a', 'shop/a', 'shop/A', 'SHOP/a', 'aux/a', 'x/NUL.json', 'dot./a', 'dot/a', '12:30/a', 'shop~escaped/a'];

for (const name of ['storage', 'bucket']) {
  test(`${name}: keys stay apart on Windows`, () =>
    simulate({}, async ({ owner }) => {
      const store = await STORES[name](owner);
      await Promise.all(KEYS.map((key) => store.put(key, bytes(key))));
      for (const key of KEYS) assert.equal(await read(store, key), key);
      assert.equal(await store.get('sHop/a'), undefined);
      assert.deepEqual([await store.list(''), await store.list('shop/')], [KEYS.toSorted(), ['shop/A', 'shop/a']]);
      assert.equal(await read(store, 'shop/A'), 'shop/A');
    }));
}

test("a bucket's escaped paths are the released ones", () =>
  simulate({}, async ({ owner, volume }) => {
    const bucket = await STORES.bucket(owner);
    const paths = JSON.parse(readFileSync(new URL('../../released/bucket-paths.json', import.meta.url)));
    for (const [key, path] of Object.entries(paths)) {
      await bucket.put(key, bytes(key));
      assert.equal(`${volume.get(`${ROOT}/${path}`).bytes}`, key);
    }
    assert.deepEqual(await bucket.list(''), Object.keys(paths).sort());
  }));

test("on Linux, a bucket's keys are its paths", () =>
  simulate({ platform: 'linux' }, async ({ owner, volume }) => {
    const bucket = await STORES.bucket(owner);
    for (const key of KEYS.slice(0, -1)) {
      await bucket.put(key, bytes(key));
      assert.equal(`${volume.get(`${ROOT}/${key}`).bytes}`, key);
    }
  }));

test("a name that is too long to be escaped never reaches another's data", () =>
  simulate({}, async ({ open }) => {
    const storage = await open();
    const [upper, lower] = ['A', 'a'].map((letter) => `${letter.repeat(85)}/key`);
    await storage.put(upper, bytes('kept'));
    await assert.rejects(storage.get(lower), /only in case/);
    await assert.rejects(storage.put(lower, bytes('other')), /only in case/);
    assert.equal(await read(storage, upper), 'kept');
  }));
