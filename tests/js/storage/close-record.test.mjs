// The close record of a directory raises no false alarm, whatever interrupts its writing and its removal. The volume is simulated.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Machine } from '../../support/fake-machine.mjs';
import { systemError, Volume } from '../../support/fake-volume.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preloadPlatform } from '../support/platform.mjs';

// Imported after the virtual timers are installed.
const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');
// Virtual time would not wait for an import.
await (await load('database/engine/engine.js')).engineModule();
await preloadPlatform();

const [ROOT, RECORD] = ['/data', '/data/JOURNAL.new'];
const MIXED = { reason: 'damaged', message: /not those that it was closed with/ };

class Site {
  volume = new Volume();
  machine = new Machine(this.volume, { name: 'a', isLocal: true, wait: () => host.sleep(0.1) });

  async open(options, process = this.machine.spawn()) {
    const db = await Snowglobe.open({ storage: await Folder.open(ROOT, true, process), ...options });
    db.on('storage', () => {});
    return db;
  }

  async use(work, options, process) {
    const db = await this.open(options, process);
    return work(db).finally(() => db.close());
  }

  write(id, options) {
    return this.use((db) => put(db, id), { template: NOTES, ...options });
  }

  get recorded() {
    const file = this.volume.find(RECORD);
    return file ? Object.keys(JSON.parse(Buffer.from(file.bytes)).closed) : [];
  }
}

function simulate(scenario) {
  host.reset(0);
  return host.until(scenario(new Site()));
}

const INTERRUPTIONS = {
  'a kill': (_, process) => process.kill(),
  'a power failure': ({ machine, volume }) => {
    machine.reboot();
    volume.losePower({ below: () => 0 });
  },
  'an I/O error': () => {
    throw systemError('EIO');
  },
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`${name} at any call of an owner leaves a database that opens`, async () => {
    let isDone = false;
    for (let at = 0; !isDone; at += 1) {
      await simulate(async (site) => {
        await site.write('a');
        const process = site.machine.spawn();
        let calls = 0;
        process.onCall = (_, path) => void (!/\/(LOCK|entries)$/.test(path) && calls++ === at && interrupt(site, process));
        let isAcknowledged = false;
        const work = async (db) => {
          await put(db, 'b');
          isAcknowledged = true;
          await db.compact();
        };
        await site.use(work, {}, process).catch(() => {});
        process.kill();
        isDone = calls <= at;
        const found = await site.use(ids);
        assert.deepEqual(found, isAcknowledged || found.length > 1 ? ['a', 'b'] : ['a'], `call ${at}`);
        await site.write('c');
        assert.deepEqual(site.recorded, ['snowglobe'], `call ${at}`);
      });
    }
  });
}

test('an owner that is killed leaves the states of the databases that it has not changed', () =>
  simulate(async (site) => {
    for (const name of ['shop', 'other']) {
      const storage = new (await load('entries/node.js')).DirectoryStorage(await Folder.open(ROOT, true, site.machine.spawn()));
      const db = await Snowglobe.open({ name, storage, template: NOTES });
      await db.close();
    }
    const backup = site.volume.copy(ROOT);
    await site.write('bad', { name: 'shop' });
    site.volume.restore(backup);
    const process = site.machine.spawn();
    await put(await site.open({ name: 'other' }, process), 'a');
    process.kill();
    await assert.rejects(site.open({ name: 'shop' }), MIXED);
    assert.deepEqual(await site.use(ids, { name: 'other' }), ['a']);
  }));

test('a close after a write of unknown outcome records nothing', async () => {
  for (const [folder, work] of [
    ['/journal', (db) => put(db, 'b')],
    ['/manifest', (db) => db.compact()],
  ]) {
    await simulate(async (site) => {
      await site.write('a');
      const process = site.machine.spawn();
      const db = await site.open({}, process);
      await put(db, 'first');
      process.onFlush = (path) => {
        if (path.includes(folder)) throw systemError('EIO');
      };
      await assert.rejects(work(db));
      await db.close().catch(() => {});
      assert.deepEqual(site.recorded, []);
      assert.ok((await site.use(ids)).includes('first'));
    });
  }
});

test('a record that could not be read is removed before the first write', () =>
  simulate(async (site) => {
    await site.write('a');
    const process = site.machine.spawn();
    process.onCall = (name, path) => {
      if (name === 'readFile' && path === RECORD) throw systemError('EIO');
    };
    await put(await site.open({}, process), 'b');
    process.kill();
    assert.deepEqual(await site.use(ids), ['a', 'b']);
  }));

test('a full disk neither fails a close, nor keeps the record, nor ends a failure', () =>
  simulate(async (site) => {
    const { volume } = site;
    const limit = (bytes) => Object.assign(volume, { quotaBytes: bytes });
    await site.write('a');
    const backup = volume.copy(ROOT);
    await site.use(async (db) => {
      await put(db, 'b');
      limit(0);
    });
    assert.deepEqual(site.recorded, []);
    assert.deepEqual(await site.use(ids), ['a', 'b']);

    limit(Number.POSITIVE_INFINITY);
    volume.restore(backup);
    limit(0);
    for (let attempt = 0; attempt < 2; attempt += 1) await assert.rejects(site.open(), MIXED);
    const storage = await Folder.open(ROOT, true, site.machine.spawn());
    await storage.batch((await storage.list('')).map((key) => ({ key })));
    await storage.close();
    assert.deepEqual(site.recorded, []);
  }));

test('a former owner that closes late records nothing', () =>
  simulate(async (site) => {
    await site.write('a');
    const process = site.machine.spawn();
    const former = await site.open({}, process);
    await put(former, 'b');
    let renames = 0;
    const isSuspended = new Promise((resolve) => {
      // The close marker comes first.
      process.onCall = (name) => name === 'rename' && ++renames === 2 && resolve(process.suspend());
    });
    const closing = former.close();
    await isSuspended;
    site.volume.remove(`${ROOT}/LOCK`);
    await site.write('c');
    process.resume();
    await closing;
    assert.deepEqual(await site.use(ids), ['a', 'b', 'c']);
  }));

test('a reader accepts the state of a writer that starts after it has read the record', async () => {
  for (const closes of [false, true]) {
    await simulate(async (site) => {
      await site.write('a');
      const process = site.machine.spawn();
      const storage = await Folder.open(ROOT, true, process);
      await storage.close();
      let writing;
      process.onCall = (name) => {
        if (name !== 'readdir') return undefined;
        writing ??= closes ? site.write('b') : site.open().then((db) => put(db, 'b'));
        return writing;
      };
      const reader = await Snowglobe.open({ storage, readOnly: true });
      assert.deepEqual(await ids(reader), ['a', 'b']);
    });
  }
});
