// `storage: 'opfs'` through the life cycle of pages and workers. WebKitGTK has no OPFS, so it tests only the error.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { compiled } from '../../scripts/lib/paths.mjs';
import { Tab } from '../support/browsers/tab.mjs';
import { inAllEngines, ONLY_CHROMIUM, serveSite } from '../support/browsers.mjs';
import { launchShell } from '../support/chromium.mjs';
import { attribute, key } from '../support/definitions.mjs';
import { isFullScale, scaled } from '../support/scale.mjs';

const NOTES = {
  TableName: 'Notes',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
};

/** Runs in a worker, and executes the functions that it receives. */
function workerMain(notes) {
  // The lock timeout reads this clock, so a worker waits for a file until the test advances it.
  globalThis.now = 0;
  performance.now = () => now;
  Object.assign(globalThis, {
    async open(options) {
      const { Snowglobe } = await import('/dist/entries/browser.js');
      globalThis.db = await Snowglobe.open({ storage: 'opfs', ...options });
      if ((await db.listTables()).TableNames.length === 0) await db.createTable(notes);
    },
    put(id, bytes = 0) {
      const incompressible = new Uint8Array(bytes).map(() => Math.random() * 256);
      return db.documentClient().put({ TableName: 'Notes', Item: { id, incompressible } });
    },
    ids: async () => (await db.documentClient().scan({ TableName: 'Notes' })).Items.map(({ id }) => id).sort(),
    directory: async () => (await navigator.storage.getDirectory()).getDirectoryHandle('snowglobe'),
    file: async (name = 'snowglobe') => (await directory()).getFileHandle(name),
    pause: () => new Promise((resolve) => setTimeout(resolve, 20)),
  });
  addEventListener('message', async ({ data: { source, args }, ports: [port] }) => {
    if (source === undefined) return;
    globalThis.reply = (value) => port.postMessage({ value });
    try {
      // biome-ignore lint/security/noGlobalEval: the test sends the code
      port.postMessage({ value: await eval(`(${source})`)(...args) });
    } catch ({ name, message, reason }) {
      port.postMessage({ error: { name, message, reason } });
    }
  });
}

/** Runs in a page. It starts the worker if there is none. */
async function callWorker(source, args) {
  globalThis.worker ??= new Worker('/worker.js', { type: 'module' });
  const { port1, port2 } = new MessageChannel();
  worker.postMessage({ source, args }, [port2]);
  const { data } = await new Promise((resolve) => {
    port1.onmessage = resolve;
  });
  if (data.error !== undefined) throw data.error;
  return data.value;
}

const inWorker = (tab, run, ...args) => tab.evaluate(callWorker, String(run), args);
const open = (tab, options = {}) => inWorker(tab, (options) => open(options), options);
const put = (tab, id) => inWorker(tab, (id) => put(id).then(() => {}), id);
const ids = (tab) => inWorker(tab, () => ids());
const close = (tab) => inWorker(tab, () => db.close());

const terminate = (tab) =>
  tab.evaluate(() => {
    worker.terminate();
    globalThis.worker = undefined;
  });

async function siteOf(t, root) {
  const worker = { body: `(${workerMain})(${JSON.stringify(NOTES)})`, headers: { 'content-type': 'text/javascript' } };
  return (await serveSite(t, { '/worker.js': worker }, root)).address;
}

function defineTests(browser) {
  browser.test('a page is told to use a worker', ONLY_CHROMIUM, async (t) => {
    const tab = await browser.open(await siteOf(t));
    const opening = tab.evaluate(async () => (await import('snowglobe')).Snowglobe.open({ storage: 'opfs' }));
    await assert.rejects(opening, { name: 'StorageError', reason: 'failed', message: /only in a browser's dedicated worker/ });
  });

  browser.test('a worker without OPFS is told so', ONLY_CHROMIUM, async (t) => {
    const tab = await browser.open(await siteOf(t));
    await inWorker(tab, () => delete WorkerNavigator.prototype.storage);
    await assert.rejects(open(tab), { name: 'StorageError', reason: 'failed', message: /^OPFS is not available/ });
  });

  if (browser.name === 'WebKit') return;

  browser.test('a released file with an instance key opens, and fails over', ONLY_CHROMIUM, async (t) => {
    const site = await siteOf(t);
    const [owner, follower] = [await browser.open(site), await browser.open(site)];
    const released = readFileSync(new URL('../released/opfs-instance.bin', import.meta.url));
    assert.ok(released.includes('\0instance'));
    const install = async (bytes) => {
      const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('snowglobe', { create: true });
      const handle = await (await folder.getFileHandle('snowglobe', { create: true })).createSyncAccessHandle();
      handle.write(Uint8Array.from(bytes, (character) => character.charCodeAt(0)));
      handle.close();
    };
    await inWorker(owner, install, released.toString('latin1'));
    for (const tab of [owner, follower]) await open(tab);
    await close(owner);
    await put(follower, 'new');
    assert.deepEqual(await ids(follower), ['new', 'released']);
  });

  browser.test('workers queue for the Web Lock of earlier releases', ONLY_CHROMIUM, async (t) => {
    const site = await siteOf(t);
    const [owner, released, follower] = [await browser.open(site), await browser.open(site), await browser.open(site)];
    const { name } = JSON.parse(readFileSync(new URL('../released/opfs-lock.json', import.meta.url)));
    const untilQueued = (count) =>
      released.waitFor(
        async (name, count) => (await navigator.locks.query()).pending.filter((lock) => lock.name === name).length === count,
        name,
        count,
      );
    await open(owner);
    await put(owner, 'first');
    // It stands for a candidate that exits when its turn comes.
    await released.evaluate((name) => void navigator.locks.request(name, () => {}), name);
    await untilQueued(1);
    await open(follower);
    await untilQueued(2);
    await close(owner);
    await put(follower, 'second');
    assert.deepEqual(await ids(follower), ['first', 'second']);
  });

  browser.test('the adapter passes the conformance suite, and shrinks its file in the background', async (t) => {
    const tab = await browser.open(await siteOf(t, compiled));
    const passed = await inWorker(tab, async () => {
      const { provideModule } = await import('/base/module-source.js');
      const { instantiate } = await import('/database/engine/wasm.js');
      const { OpfsStorage } = await import('/hosts/browser/opfs.js');
      const { storageTests } = await import('/tools/testing/storage-tests.js');
      provideModule(() => '/snowglobe_wasm_bg.wasm');
      const tests = storageTests(() => OpfsStorage.open('own', instantiate));
      for (const { run } of tests) await run();

      const storage = await OpfsStorage.open('shrinking', instantiate);
      await storage.put('large', new Uint8Array(4_000_000));
      await storage.put('last', Uint8Array.of(1, 2, 3));
      await storage.delete('large');
      while ((await (await file('shrinking')).getFile()).size > 200_000) await pause();
      return { count: tests.length, last: [...(await storage.getRange('last', 1, 2 ** 40))] };
    });
    assert.ok(passed.count >= 15);
    assert.deepEqual(passed.last, [2, 3]);
  });

  browser.test('a worker serves a page, and a reload keeps every acknowledged write', async (t) => {
    const tab = await browser.open(await siteOf(t));
    const expected = [];
    for (const id of scaled(['a', 'b'], ['a', 'b', 'c'])) {
      await open(tab);
      await inWorker(tab, () => void db.serve(globalThis));
      const found = await tab.evaluate(async (id) => {
        const doc = (await (await import('snowglobe')).Snowglobe.connect(worker)).documentClient();
        await doc.put({ TableName: 'Notes', Item: { id } });
        return (await doc.scan({ TableName: 'Notes' })).Items.map(({ id }) => id).sort();
      }, id);
      expected.push(id);
      assert.deepEqual(found, expected);
      await tab.reload();
    }
  });

  browser.test('a worker that is terminated in the middle of a commit loses only that commit', async (t) => {
    const tab = await browser.open(await siteOf(t));
    const expected = [];
    // A commit writes its data, and then its record.
    for (const tornWrite of [1, 2]) {
      await open(tab);
      assert.deepEqual(await ids(tab), expected);
      expected.push(`acknowledged ${tornWrite}`);
      await put(tab, expected.at(-1));
      const tear = async (remaining) => {
        const { write } = FileSystemSyncAccessHandle.prototype;
        FileSystemSyncAccessHandle.prototype.write = function (bytes, options) {
          remaining -= 1;
          if (remaining > 0) return write.call(this, bytes, options);
          write.call(this, bytes.subarray(0, bytes.length >> 1), options);
          reply('torn');
          for (;;);
        };
        await put('interrupted');
      };
      assert.equal(await inWorker(tab, tear, tornWrite), 'torn');
      await terminate(tab);
    }
    await open(tab);
    assert.deepEqual(await ids(tab), expected);
  });

  browser.test('a worker that does not share the file is waited for, and reported after the timeout', async (t) => {
    const site = await siteOf(t);
    const [first, second] = [await browser.open(site), await browser.open(site)];
    await open(first);
    await put(first, 'first');
    await close(first);
    // Like an earlier release, it takes no part in the election.
    await inWorker(first, async () => void Object.assign(globalThis, { held: await (await file()).createSyncAccessHandle() }));
    const startOpening = async () => {
      const { createSyncAccessHandle } = FileSystemFileHandle.prototype;
      await new Promise((refused) => {
        FileSystemFileHandle.prototype.createSyncAccessHandle = function () {
          const handle = createSyncAccessHandle.call(this);
          handle.catch(refused);
          return handle;
        };
        globalThis.opening = open();
      });
    };
    // The timeout takes ten seconds, and does not depend on the engine.
    if (isFullScale || browser.name === 'Chromium') {
      await inWorker(second, startOpening);
      const timedOut = inWorker(second, () => opening);
      await assert.rejects(timedOut, {
        name: 'StorageError',
        reason: 'busy',
        message: /"snowglobe" is already open.*older release/,
      });
    }

    await inWorker(second, startOpening);
    await first.close();
    assert.deepEqual(await inWorker(second, () => opening.then(ids)), ['first']);
  });

  browser.test('an encrypted database has no plaintext in its file, and needs its key', ONLY_CHROMIUM, async (t) => {
    const tab = await browser.open(await siteOf(t));
    const openWith = (byte) => inWorker(tab, (byte) => open({ encryptionKey: new Uint8Array(32).fill(byte) }), byte);
    await openWith(1);
    await put(tab, 'a secret');
    await inWorker(tab, () => db.changeKey(new Uint8Array(32).fill(2)));
    await close(tab);
    const text = await inWorker(tab, async () => (await (await (await file()).getFile()).text()).replace(/[^ -~]/g, ''));
    assert.ok(text.startsWith('SNOWOPFS') && !text.includes('a secret'));
    await assert.rejects(openWith(1), { reason: 'key' });
    await openWith(2);
    assert.deepEqual(await ids(tab), ['a secret']);
  });

  browser.test('databases have a file each, which can be restored into, damaged and deleted', ONLY_CHROMIUM, async (t) => {
    const tab = await browser.open(await siteOf(t));
    await open(tab);
    await put(tab, 'a');
    const names = await inWorker(tab, async () => {
      await (await db.constructor.restore(await db.snapshot(), { name: 'My/copy', storage: 'opfs' })).close();
      await (await db.constructor.openRegions(['eu-west-1', 'us-east-1'], { name: 'r', storage: 'opfs' })).close();
      const hiding = await db.constructor.openRegions(['eu-west-1'], { storage: 'opfs' }).catch((error) => error);
      if (!/has no regions/.test(hiding.message)) throw new Error(`regions hide the database: ${hiding}`);
      await db.close();
      return (await Array.fromAsync((await directory()).keys())).sort();
    });
    assert.deepEqual(names, ['%4Dy%2Fcopy', 'r%40eu-west-1', 'r%40us-east-1', 'snowglobe']);

    const report = await inWorker(tab, async () => {
      const handle = await (await file()).createSyncAccessHandle();
      const [header, byte] = [new Uint32Array(6), new Uint8Array(1)];
      handle.read(header, { at: 0 });
      // In the first record of the directory log.
      const at = header[5] * 4_096 + 16;
      handle.read(byte, { at });
      handle.write(Uint8Array.of(byte[0] ^ 1), { at });
      handle.close();
      return db.constructor.salvage({ storage: 'opfs' }, { name: 'corrected' });
    });
    assert.deepEqual(report, { losses: [], skipped: [], repaired: ['snowglobe'] });

    await inWorker(tab, async () => {
      const handle = await (await file()).createSyncAccessHandle();
      handle.truncate(10_000);
      handle.close();
    });
    await assert.rejects(open(tab), { name: 'StorageError', reason: 'damaged', message: /the file is truncated/ });
    await inWorker(tab, async () => (await directory()).removeEntry('snowglobe'));
    await open(tab);
    assert.deepEqual(await ids(tab), []);
    await open(tab, { name: 'My/copy' });
    assert.deepEqual(await ids(tab), ['a']);
  });
}

inAllEngines('OPFS', defineTests, { prefersShell: true });

/** Only Chromium lets a test set the quota and clear a site's data. */
async function controlledTab(t) {
  const origin = await siteOf(t);
  const browser = await launchShell();
  t.after(() => browser.close());
  const session = await browser.context.newCDPSession(await browser.context.newPage());
  await session.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 2_000_000 });
  const newTab = async () => {
    const page = await browser.context.newPage();
    await page.goto(origin);
    return new Tab({ run: (expression) => page.evaluate(expression) });
  };
  const clear = () => session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
  return { tab: await newTab(), newTab, clear };
}

/** Runs in a worker: writes until a write fails. */
async function writeUntilFailure(bytes) {
  db.on('storage', () => {});
  const acknowledged = [];
  for (let id = 1_000; ; id += 1) {
    const error = await put(String(id), bytes).then(pause, (error) => error);
    if (error !== undefined) return { acknowledged, reason: error.cause?.reason };
    acknowledged.push(String(id));
  }
}

test('OPFS: an exceeded quota is reported as full, and the data stays valid', { timeout: 300_000 }, async (t) => {
  const { tab } = await controlledTab(t);
  await open(tab);
  const { acknowledged, reason } = await inWorker(tab, writeUntilFailure, 300_000);
  assert.equal(reason, 'full');
  assert.ok(acknowledged.length > 0);
  await terminate(tab);
  await open(tab);
  const stored = await inWorker(
    tab,
    async (ids) => {
      const get = (id) => db.documentClient().get({ TableName: 'Notes', Key: { id } });
      return (await Promise.all(ids.map(get))).map(({ Item }) => Item.id);
    },
    acknowledged,
  );
  assert.deepEqual(stored, acknowledged);
});

test('OPFS: deletes free a full storage', { timeout: 300_000 }, async (t) => {
  const { tab } = await controlledTab(t);
  await open(tab);
  const { acknowledged, reason } = await inWorker(tab, writeUntilFailure, 20_000);
  assert.equal(reason, 'full');
  const remove = async (ids) => {
    for (const id of ids) await db.documentClient().delete({ TableName: 'Notes', Key: { id } });
  };
  await inWorker(tab, remove, acknowledged.slice(1));
  await inWorker(tab, () => db.compact());
  await put(tab, 'new');
  await terminate(tab);
  await open(tab);
  assert.deepEqual(await ids(tab), [acknowledged[0], 'new']);
});

test('OPFS: a blocked worker acknowledges no write after its file was cleared and created again', {
  timeout: 300_000,
}, async (t) => {
  const { tab, newTab, clear } = await controlledTab(t);
  const gate = createServer().listen(0, '127.0.0.1');
  t.after(() => gate.close());
  await once(gate, 'listening');
  await open(tab);
  await put(tab, 'a');
  const putAfterBlock = (url) => {
    db.on('storage', () => {});
    const request = new XMLHttpRequest();
    request.open('GET', url, false);
    request.send();
    globalThis.now += 10_000;
    return put('late').then(() => {});
  };
  const late = inWorker(tab, putAfterBlock, `http://127.0.0.1:${gate.address().port}/`);
  const rejected = assert.rejects(late, { name: /^(DatabaseClosedError|InternalServerError)$/ });
  const [, response] = await once(gate, 'request');
  await clear();
  const next = await newTab();
  await open(next);
  response.writeHead(204, { 'access-control-allow-origin': '*', connection: 'close' }).end();
  await rejected;
  assert.deepEqual(await ids(next), []);
});

test("OPFS: clearing the site's data closes the database, idle or not", { timeout: 300_000 }, async (t) => {
  const { tab, clear } = await controlledTab(t);
  await open(tab);
  await put(tab, 'a');
  await inWorker(tab, () => {
    globalThis.events = ['storage', 'versionchange'].map((type) => new Promise((resolve) => db.on(type, resolve)));
  });
  await clear();
  const [{ reason }, { newVersion }] = await inWorker(tab, () => Promise.all(events));
  assert.deepEqual([reason, newVersion], ['emptied', null]);
  await assert.rejects(ids(tab), { name: 'DatabaseClosedError' });
  await close(tab);
  await open(tab);
  assert.deepEqual(await ids(tab), []);

  await clear();
  // The lease of the last check expires.
  await inWorker(tab, () => void Object.assign(globalThis, { now: 20 }));
  await assert.rejects(ids(tab), { name: /^(DatabaseClosedError|ServiceUnavailable)$/ });
});
