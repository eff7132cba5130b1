// Directories and archive directories on a fake volume, which loses unflushed sectors and names.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Machine } from '../../support/fake-machine.mjs';
import { SECTOR_BYTES } from '../../support/fake-sectors.mjs';
import { systemError, Volume } from '../../support/fake-volume.mjs';
import { scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preloadPlatform } from '../support/platform.mjs';
import { generator } from '../support/random.mjs';

// Imported after the virtual timers are installed.
const { ID_TABLE } = await import('../../support/storage.mjs');
const { incompressibleString } = await import('../../support/incompressible.mjs');
const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');
const { ArchiveFolder } = await load('hosts/directory/archive-folder.js');
// Virtual time would not wait for an import.
await (await load('database/engine/engine.js')).engineModule();
await preloadPlatform();

const ROOT = '/srv/data';
const { TableName } = ID_TABLE;
const LOSE_ALL = { below: () => 0 };
const bytes = (byte, length = 3) => new Uint8Array(length).fill(byte);
const fail = () => {
  throw systemError('EIO');
};

class Site {
  volume = new Volume();

  constructor(platform) {
    this.machine = new Machine(this.volume, { name: 'a', platform, isLocal: true, wait: () => host.sleep(0.1) });
  }

  /** Starts a process with these hooks. */
  spawn(hooks) {
    this.process = Object.assign(this.machine.spawn(), hooks);
    return this.process;
  }

  mount(hooks) {
    return Folder.open(ROOT, true, this.spawn(hooks));
  }

  async open(options, hooks) {
    const db = await Snowglobe.open({ storage: await this.mount(hooks), template: ID_TABLE, ...options });
    db.on('storage', () => {});
    return db;
  }

  losePower(random) {
    this.machine.reboot();
    this.volume.losePower(random);
  }
}

function simulate(scenario, platform = 'linux') {
  host.reset(0);
  return host.until(scenario(new Site(platform)));
}

/** Runs a scenario with a power failure at each of its flushes in turn, and with several outcomes of each. */
async function atEachFlush(outcomes, scenario, platform) {
  for (let flush = 0, hasFailed = true; hasFailed; flush += 1) {
    for (let outcome = 0; outcome < outcomes; outcome += 1) {
      hasFailed = false;
      await simulate((site) => {
        let left = flush;
        const onFlush = () => {
          if (left-- !== 0) return;
          hasFailed = true;
          site.losePower(generator(100 * flush + outcome));
        };
        const untilFailure = (work) => work().catch((error) => assert.ok(hasFailed, error));
        return scenario(site, { onFlush }, untilFailure, `flush ${flush}, outcome ${outcome}`);
      }, platform);
    }
  }
}

const put = (db, id) => db.documentClient().put({ TableName, Item: { id, text: incompressibleString(700, id) } });
const count = async (db) => (await db.scan({ TableName })).Count;

test('the volume extends a file without its data, reorders sectors and names, and drops the data of a failed flush', () => {
  const outcomes = new Set();
  for (let seed = 0; seed < 300; seed += 1) {
    const volume = new Volume();
    for (const folder of ['/a', '/b']) volume.mkdir(folder);
    volume.flush(volume.get(''));
    volume.create('/a/unflushed');
    const [torn, dropped] = [volume.create('/b/torn'), volume.create('/b/dropped')];
    volume.flush(volume.get('/b'));
    for (const file of [torn, dropped]) file.write(bytes(1, 2 * SECTOR_BYTES), 0);
    dropped.failFlush();
    volume.flush(dropped);
    assert.ok(dropped.bytes.every(Boolean));
    volume.losePower(generator(seed));
    assert.deepEqual(dropped.bytes, Buffer.alloc(2 * SECTOR_BYTES));
    outcomes.add(`sectors ${torn.bytes.filter((_, at) => at % SECTOR_BYTES === 0).join('')}`);
    outcomes.add(volume.find('/a/unflushed') ? 'named' : 'unnamed');
  }
  const sectors = ['', '0', '00', '01', '1', '10', '11'].map((kept) => `sectors ${kept}`);
  assert.deepEqual([...outcomes].sort(), ['named', ...sectors, 'unnamed']);
});

for (const [platform, options] of Object.entries({ linux: {}, darwin: { encryptionKey: bytes(1, 32) } })) {
  test(`a power failure at any flush loses no acknowledged write: ${platform}`, (t) => {
    t.mock.method(console, 'warn', () => {});
    const scenario = async (site, hooks, untilFailure, title) => {
      let acknowledged = 0;
      await untilFailure(async () => {
        for (let round = 0; round < 2; round += 1) {
          const db = await site.open(options, hooks);
          try {
            for (const id of [acknowledged, acknowledged + 1]) await put(db, id).then(() => (acknowledged += 1));
          } finally {
            await db.close();
          }
        }
      });
      const db = await site.open(options);
      assert.ok([0, 1].includes((await count(db)) - acknowledged), title);
      await db.close();
    };
    return atEachFlush(scaled(2, 3), scenario, platform);
  });

  for (const end of ['closes', 'is killed', 'is killed, and the copy fails']) {
    test(`a successor does not build on the dropped data of failed flushes, if the owner ${end}: ${platform}`, () =>
      simulate(async (site) => {
        const first = await site.open(options);
        await put(first, 0);
        // The last attempt writes nothing, so only the earlier ones have the batch.
        let attempts = 0;
        site.process.onFlush = (path) => path.includes('/journal/') && ++attempts && fail();
        site.process.onCall = (name, path) => attempts > 1 && name === 'write' && path.includes('/journal/') && fail();
        await assert.rejects(put(first, 1));
        await host.sleep(20_000);
        if (end !== 'closes') site.process.kill();
        await first.close().catch(() => {});
        const isCopy = (name, path) => name === 'rename' && path.endsWith('~') && !site.isOpen;
        const second = await site.open(options, end.endsWith('fails') && { onCall: (...call) => isCopy(...call) && fail() });
        site.isOpen = true;
        await put(second, 2);
        assert.equal(await count(second), 3);
        site.losePower(LOSE_ALL);
        await second.close().catch(() => {});
        const third = await site.open(options);
        assert.equal(await count(third), 3);
        await third.close();
      }, platform));
  }
}

test('the files that a stored announcement lists are sealed', () =>
  simulate(async (site) => {
    const keys = ['db/open', 'db/failed', 'db/stale'];
    const first = await site.mount();
    for (const key of keys) await first.put(key, bytes(1));
    await first.close();
    const former = `${ROOT}/entries.tmp/${'0'.repeat(32)}-0`;
    const announcement = readFileSync(new URL('../../released/lock/fixtures/appending', import.meta.url));
    site.volume.restore([[former], [`${former}/appending`, announcement]]);
    const files = () => keys.map((key) => site.volume.get(`${ROOT}/entries/${key}`));
    const before = files();
    await site.mount();
    assert.deepEqual(
      files().map((file, at) => file === before[at]),
      [false, false, true],
    );
  }));

for (const end of ['fails', 'is killed']) {
  test(`a value that a successor has read survives, if the flush of its folder ${end}`, () =>
    simulate(async (site) => {
      const first = await site.mount({
        onFlush: (path) => path.endsWith('/db/a') && (end === 'fails' ? fail() : site.process.kill()),
      });
      await assert.rejects(first.put('db/a/key', bytes(1)));
      await first.close().catch(() => {});
      assert.deepEqual(await (await site.mount()).get('db/a/key'), bytes(1));
      site.losePower(LOSE_ALL);
      assert.deepEqual(await (await site.mount()).get('db/a/key'), bytes(1));
    }));
}

test('a temporary file whose deletion has failed does not keep a disk full', () =>
  simulate(async (site) => {
    const storage = await site.mount();
    await storage.put('db/small', bytes(1));
    site.volume.quotaBytes = site.volume.usedBytes + 20_000;
    site.process.onCall = (name) => name === 'unlink' && fail();
    await assert.rejects(storage.put('db/large', bytes(1, 30_000)), { reason: 'full' });
    site.process.onCall = () => {};
    await storage.put('db/small', bytes(2));
    assert.deepEqual(await storage.get('db/small'), bytes(2));
  }));

test('a batch over several folders is atomic, and durable when it resolves', () =>
  atEachFlush(scaled(3, 6), async (site, hooks, untilFailure, title) => {
    const storage = await site.mount();
    for (const key of ['a/old', 'a/stays', 'b/old']) await storage.put(key, bytes(1));
    Object.assign(site.process, hooks);
    const operations = [{ key: 'a/old' }, { key: 'b/old' }, ...['c/new', 'd/new'].map((key) => ({ key, value: bytes(2) }))];
    let isDone = false;
    await untilFailure(() => storage.batch(operations).then(() => (isDone = true)));
    if (isDone) site.losePower(LOSE_ALL);
    const keys = (await (await site.mount()).list('')).join();
    assert.ok(keys === 'a/stays,c/new,d/new' || (!isDone && keys === 'a/old,a/stays,b/old'), `${title}: ${keys}`);
  }));

test("an archive's objects are whole, and durable when their calls resolve", () =>
  atEachFlush(scaled(2, 4), async (site, hooks, untilFailure, title) => {
    const archive = new ArchiveFolder(ROOT, site.spawn(hooks));
    const value = bytes(1, 3 * SECTOR_BYTES);
    const stored = new Map();
    const store = (method, key) => archive[method](key, value).then(() => stored.set(key, true));
    await untilFailure(async () => {
      await archive.claim('shop', '_id-shop');
      await store('put', 'shop/note');
      // The second finds the folder that the first has created.
      await Promise.all([store('create', 'shop/log/1'), host.sleep(0.5).then(() => store('create', 'shop/log/2'))]);
      stored.delete('shop/log/1');
      await archive.delete('shop/log/1').then(() => stored.set('shop/log/1', false));
      site.losePower(LOSE_ALL);
    });
    const reader = new ArchiveFolder(ROOT, site.spawn());
    const keys = await reader.list('');
    for (const key of keys) assert.deepEqual(new Uint8Array(await reader.get(key)), value, title);
    for (const [key, isStored] of stored) assert.equal(keys.includes(key), isStored, `${title}: ${key}`);
  }));
