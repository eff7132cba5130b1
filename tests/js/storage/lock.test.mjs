// The lock of a directory on simulated machines, in virtual time. lost-lock.test.mjs uses the real file system.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Machine } from '../../support/fake-machine.mjs';
import { systemError, Volume } from '../../support/fake-volume.mjs';
import { scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';

// Imported after the virtual timers are installed.
const { Folder } = await load('hosts/directory/folder.js');
const { FolderLock } = await load('hosts/directory/folder-lock.js');
const { lockOf } = await load('database/storage/revocable-lock.js');

const [ROOT, LOCK] = ['/data', '/data/LOCK'];
const [BUSY, TAKEN] = [{ reason: 'busy' }, { reason: 'taken' }];
const of = (...bytes) => Uint8Array.from(bytes);
const open = (process) => Folder.open(ROOT, false, process);
const take = (process) => FolderLock.take(process, ROOT);

/** Runs a scenario with the machines `a` and `b` on one volume. */
function simulate(scenario, { platform, seed = 0 } = {}) {
  host.reset(seed);
  const [volume, random] = [new Volume(), generator(seed)];
  volume.mkdir(`${ROOT}/entries`);
  const wait = () => host.sleep(0.002 + random.next() * 0.02);
  const [a, b] = ['a', 'b'].map((name) => new Machine(volume, { name, platform, wait }));
  return host.until(scenario({ volume, random, a, b }));
}

test('contenders that are killed at any step leave one owner at a time, and no permanent lock', async () => {
  const seeds = scaled(150, 500);
  let owners = 0;
  const race = async ({ volume, random, a }) => {
    const [dead, ...contenders] = Array.from({ length: 5 }, () => a.spawn());
    await take(dead);
    dead.kill();
    let owner;
    const contend = async (process) => {
      process.onCall = () => random.next() < 0.02 && process.kill();
      await host.sleep(random.next() * 0.5);
      const lock = await take(process).catch((error) => {
        if (process.isAlive) assert.equal(error.reason, 'busy', error.stack);
      });
      if (lock === undefined) return;
      assert.ok(!owner?.isAlive, 'two processes have the lock');
      owner = process;
      owners += 1;
      await host.sleep(0.1);
      owner = undefined;
      await lock.release().catch((error) => assert.ok(!process.isAlive, error));
    };
    await Promise.all(contenders.map(contend));
    await (await take(a.spawn())).release();
    assert.equal(volume.find(LOCK), undefined);
  };
  for (let seed = 0; seed < seeds; seed += 1) await simulate(race, { seed });
  assert.ok(owners > seeds, `${owners} owners`);
});

const RUNTIMES = { Node: {}, 'a worker thread': { thread: 1 }, Deno: { isDeno: true } };

for (const platform of ['linux', 'darwin', 'win32']) {
  for (const [runtime, options] of Object.entries(RUNTIMES)) {
    test(`${platform}, ${runtime}: the lock holds while its owner runs, and clears although its id is reused`, () =>
      simulate(
        async ({ a, b }) => {
          for (const end of [(owner) => owner.kill(), () => a.reboot()]) {
            a.reboot();
            const owner = a.spawn(options);
            await take(owner);
            for (const machine of [a, b]) await assert.rejects(take(machine.spawn(options)), BUSY);
            end(owner);
            assert.equal(a.spawn().identity.pid, owner.identity.pid);
            await (await open(a.spawn(options))).close();
          }
        },
        { platform },
      ));

    test(`${platform}, ${runtime}: the lock of a crashed 0.3.0 clears although its id is reused`, () =>
      simulate(
        async ({ volume, a }) => {
          const owner = a.spawn(options);
          // It has no descriptor, token or counter.
          const holder = { ...owner.identity, beats: true, isSystemLocked: options.isDeno };
          volume.restore([[LOCK, Buffer.from(JSON.stringify(holder))]]);
          owner.kill();
          assert.equal(a.spawn().identity.pid, holder.pid);
          await (await open(a.spawn(options))).close();
          assert.equal(volume.find(LOCK), undefined);
        },
        { platform },
      ));
  }
}

test('the lock file has the content of its fixture, which a later owner can take over', () =>
  simulate(async ({ volume, a, b }) => {
    const fixture = readFileSync(new URL('../../released/lock/fixtures/LOCK', import.meta.url));
    const lock = await take(a.spawn());
    assert.equal(`${volume.get(LOCK).bytes}`.replace(lock.token, JSON.parse(fixture).token), `${fixture}`);
    await lock.release();
    volume.restore([[LOCK, fixture]]);
    await take(b.spawn());
    assert.ok(host.elapsed > 6_000);
  }));

test('on Linux, a blocked owner keeps its lock against its own system', () =>
  simulate(async ({ a }) => {
    const owner = a.spawn();
    await take(owner);
    owner.suspend();
    await assert.rejects(take(a.spawn()), {
      message: /^the database directory \/data is in use by process 1\. .*followers: true/,
    });
  }));

test('a restored copy of a lock clears although its process is running', () =>
  simulate(async ({ volume, a }) => {
    const owner = a.spawn();
    const storage = await open(owner);
    const copy = volume.copy(ROOT);
    await storage.close();
    for (const process of [owner, a.spawn()]) {
      volume.restore(copy);
      await (await open(process)).close();
      assert.equal(process.descriptors.size, 0);
    }
  }));

test('an idle owner notices by its next heartbeat that an earlier copy was written over its files', () =>
  simulate(async ({ volume, a }) => {
    const reasons = [];
    (await take(a.spawn())).onLost(({ reason }) => reasons.push(reason));
    const copy = volume.copy(ROOT);
    await host.sleep(2_100);
    volume.restore(copy);
    await host.sleep(2_100);
    assert.deepEqual(reasons, ['taken']);
  }));

const WRITES = {
  put: (storage) => storage.put('db/old', of(2)),
  delete: (storage) => storage.delete('db/old'),
  append: (storage) => storage.append('db/log', of(2)),
  'first append': (storage) => storage.append('db/new', of(2)),
  batch: (storage) => storage.batch([{ key: 'db/new', value: of(2) }, { key: 'db/old' }]),
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`an owner that is suspended at any call of a ${name} neither acknowledges it nor changes its successor's data`, async () => {
    const contents = async (storage) => Promise.all((await storage.list('')).map(async (key) => [key, await storage.get(key)]));
    for (let step = 0, isComplete = false; !isComplete; step += 1) {
      await simulate(async ({ volume, a, b }) => {
        const owner = a.spawn();
        const former = await open(owner);
        await former.put('db/old', of(1));
        await former.append('db/log', of(1));
        let calls = 0;
        owner.onCall = () => calls++ === step && owner.suspend();
        const late = write(former);
        isComplete = await Promise.race([late.then(() => true), host.sleep(100)]);
        if (isComplete) return assert.ok(step > 0);
        const successor = await open(b.spawn());
        await successor.put('db/old', of(3));
        for (const key of ['db/log', 'db/new']) await successor.append(key, of(3));
        const expected = await contents(successor);
        owner.resume();
        await assert.rejects(late, TAKEN);
        await former.close();
        await lockOf(successor).confirm();
        await successor.close();
        assert.equal(volume.get(`${ROOT}/entries.tmp`).children.size, 0);
        assert.deepEqual(await contents(await open(b.spawn())), expected, `call ${step}`);
      });
    }
  });
}

test('a burst of reads shares checks, but none is confirmed once a successor is open', (t) =>
  simulate(async ({ volume, a, b }) => {
    const owner = a.spawn();
    const lock = lockOf(await open(owner));
    const { mock } = t.mock.method(owner.syncFiles, 'openSync');
    for (let read = 0; read < 100; read += 1) await lock.confirmRead();
    assert.ok(mock.callCount() <= 3);
    volume.remove(LOCK);
    await open(b.spawn());
    await assert.rejects(async () => lock.confirmRead(), TAKEN);
  }));

test('a failed check or heartbeat does not end the ownership', (t) =>
  simulate(async ({ a, b }) => {
    const owner = a.spawn();
    const storage = await open(owner);
    const exhausted = () => {
      throw systemError('EMFILE');
    };
    const { mock } = t.mock.method(owner.syncFiles, 'openSync', exhausted);
    owner.onCall = exhausted;
    await assert.rejects(storage.put('key', of(1)), { reason: 'failed' });
    await host.sleep(10_000);
    mock.restore();
    owner.onCall = (name, path) => name === 'write' && path === LOCK && Promise.reject(systemError('ENOSPC'));
    await assert.rejects(take(b.spawn()), BUSY);
    await storage.put('key', of(1));
  }));

test('a short write of the lock is continued, and does not end the ownership if the rest fails', (t) =>
  simulate(async ({ volume, a, b }) => {
    const { mock } = t.mock.method(volume, 'fitting', (_, __, requested) => Math.min(requested, 10));
    const storage = await open(a.spawn());
    await host.sleep(10_000);
    await storage.put('key', of(1));
    mock.mockImplementation((_, start, requested) => {
      if (start >= 10) throw systemError('EFBIG');
      return Math.min(requested, 10 - start);
    });
    await host.sleep(10_000);
    mock.restore();
    await assert.rejects(take(b.spawn()), BUSY);
    await storage.put('key', of(2));
  }));

test('a process that has no descriptors left removes its lock, but not that of a successor', (t) =>
  simulate(async ({ volume, a, b }) => {
    const openAtLimit = async () => {
      const owner = a.spawn();
      const storage = await open(owner);
      const [limit, { openSync }] = [owner.descriptors.size, owner.syncFiles];
      t.mock.method(owner.syncFiles, 'openSync', (...args) => {
        if (owner.descriptors.size >= limit) throw systemError('EMFILE');
        return openSync(...args);
      });
      return storage;
    };
    await (await openAtLimit()).close();
    await assert.rejects(b.spawn().files.stat(LOCK), { code: 'ENOENT' });
    const former = await openAtLimit();
    volume.remove(LOCK);
    const successor = await open(b.spawn());
    await former.close();
    await successor.put('key', of(1));
  }));

test('a disk without room for a staging folder opens, reads and deletes, and writes once it has room', () =>
  simulate(async ({ a }) => {
    const owner = a.spawn();
    const first = await open(owner);
    await first.put('key', of(1));
    await first.close();
    owner.onCall = (name, path) => name === 'mkdir' && path.includes('entries.tmp') && Promise.reject(systemError('ENOSPC'));
    const storage = await open(owner);
    assert.deepEqual(await storage.get('key'), of(1));
    await assert.rejects(storage.put('other', of(2)), { reason: 'full' });
    await storage.delete('key');
    owner.onCall = () => {};
    await storage.put('other', of(2));
    assert.deepEqual(await storage.list(''), ['other']);
  }));
