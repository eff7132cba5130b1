// The browser's IndexedDB as a store, in a page: the sources as they are compiled, one by one.

import assert from 'node:assert/strict';
import { storageTests } from 'snowglobe/testing';
import { compiled } from '../../scripts/lib/paths.mjs';
import { BOTH_BACKENDS, inAllEngines, serveSite } from '../support/browsers.mjs';

/** Runs in a page: opens `store`, and notes its `connections`. */
async function openStore() {
  const { IndexedDbStorage } = await import('/hosts/browser/indexeddb.js');
  const open = IDBFactory.prototype.open;
  const connections = [];
  IDBFactory.prototype.open = function (...given) {
    const request = open.apply(this, given);
    request.addEventListener('success', () => connections.push(request.result));
    return request;
  };
  Object.assign(globalThis, {
    IndexedDbStorage,
    connections,
    async reopen() {
      await globalThis.store?.close();
      globalThis.store = await IndexedDbStorage.open('test');
    },
    /** Opens the store beside `store`, as after a lock was released without notice. */
    takeOver: () => IndexedDbStorage.open('test', { release() {}, lost: new Promise(() => {}) }),
    /** One transaction past the fence. Returns all keys and values after it. */
    raw: (work = () => {}) =>
      new Promise((resolve) => {
        const entries = plain.transaction('entries', 'readwrite').objectStore('entries');
        work(entries);
        const [keys, values] = [entries.getAllKeys(), entries.getAll()];
        entries.transaction.oncomplete = () =>
          resolve(Object.fromEntries(keys.result.map((key, at) => [key, [...values.result[at]]])));
      }),
    bytes: (text) => new TextEncoder().encode(text),
    text: async (key) => new TextDecoder().decode(await store.get(key)),
    failure: (promise) =>
      promise.then(
        () => 'none',
        (error) => [error instanceof Error || error instanceof DOMException, error.name, error.reason],
      ),
  });
  await reopen();
  globalThis.plain = await new Promise((resolve) => {
    open.call(indexedDB, 'snowglobe:test').onsuccess = ({ target }) => resolve(target.result);
  });
  plain.onversionchange = () => plain.close();
}

const TAKEN = [true, 'StorageError', 'taken'];

function defineTests(browser) {
  const inPage = (title, body, options = {}) =>
    browser.test(title, options, async (t) => {
      const page = await browser.open((await serveSite(t, {}, compiled)).address);
      await page.evaluate(openStore);
      await body(page, t);
    });
  const onBothBackends = (title, body) => inPage(title, body, BOTH_BACKENDS);

  inPage('entries survive closing and opening again', async (page) => {
    const seen = await page.evaluate(async () => {
      await store.put('db/a', bytes('one'));
      await store.put('db/a', bytes('two'));
      await store.put('db/b', bytes(''));
      await reopen();
      const read = [await text('db/a'), await text('db/b'), await store.get('db/c')];
      await store.delete('db/a');
      await store.delete('db/absent');
      return [...read, await store.list('')];
    });
    assert.deepEqual(seen, ['two', '', null, ['db/b']]);
  });

  inPage('it behaves as every storage', async (page, t) => {
    const run = async (wanted) => {
      const { storageTests } = await import('/tools/testing/storage-tests.js');
      const tests = storageTests(() => IndexedDbStorage.open('own'));
      await tests.find(({ name }) => name === wanted).run();
    };
    for (const { name } of storageTests()) await t.test(name, () => page.evaluate(run, name));
  });

  onBothBackends('a list has the keys of its prefix in order', async (page) => {
    const seen = await page.evaluate(async () => {
      for (const key of ['shop/manifest/2', 'shop/chunk/1', 'shop/manifest/10', 'shop2/manifest/1', 'a'])
        await store.put(key, bytes('x'));
      return [await store.list('shop/manifest/'), await store.list('none/')];
    });
    assert.deepEqual(seen, [['shop/manifest/10', 'shop/manifest/2'], []]);
  });

  onBothBackends('a batch is applied whole or not at all, and its failure is an error', async (page) => {
    const seen = await page.evaluate(async () => {
      await store.put('old', bytes('1'));
      await store.batch([{ key: 'new', value: bytes('2') }, { key: 'old' }]);
      const unstorable = { byteLength: 0, buffer: { byteLength: 0 }, method() {} };
      const failed = await failure(
        store.batch([
          { key: 'half', value: bytes('3') },
          { key: 'bad', value: unstorable },
        ]),
      );
      return [failed, await store.list('')];
    });
    assert.deepEqual(seen, [[true, 'DataCloneError', null], ['new']]);
  });

  inPage('a connection that the browser has closed is opened again', async (page) => {
    const seen = await page.evaluate(async () => {
      await store.put('a', bytes('1'));
      connections.at(-1).close();
      await Promise.all([store.put('b', bytes('2')), store.put('c', bytes('3')), store.get('a')]);
      connections.at(-1).close();
      return [await text('a'), await store.list(''), connections.length];
    });
    assert.deepEqual(seen, ['1', ['a', 'b', 'c'], 3]);
  });

  onBothBackends('data that were deleted are not written back', async (page) => {
    const seen = await page.evaluate(async () => {
      await store.put('a', bytes('1'));
      const { name } = connections.at(-1);
      await new Promise((resolve) => {
        indexedDB.deleteDatabase(name).onsuccess = resolve;
      });
      const failed = [await failure(store.put('a', bytes('2'))), await failure(store.list(''))];
      // WebKit lists a database whose creation was aborted, with version 0.
      const exists = (await indexedDB.databases()).some((database) => database.name === name && database.version > 0);
      await reopen();
      return [...failed, exists, await store.list('')];
    });
    const emptied = [true, 'StorageError', 'emptied'];
    assert.deepEqual(seen, [emptied, emptied, false, []]);
  });

  onBothBackends('a former owner changes nothing, whichever write it tries first', async (page) => {
    const attempts = await page.evaluate(async () => {
      const errors = [];
      addEventListener('error', ({ message }) => errors.push(message));
      const writes = [
        (former) => former.put('kept', bytes('changed')),
        (former) => former.delete('kept'),
        (former) => former.append('kept', bytes('more')),
        (former) => former.append('new', bytes('more')),
        (former) => former.batch([{ key: 'new', value: bytes('1') }, { key: 'kept' }]),
        (former) => Promise.all([former.put('a', bytes('1')), former.put('b', bytes('1')), former.delete('kept')]),
        (former) => former.list(''),
      ];
      const attempts = [];
      for (const [at, write] of writes.entries()) {
        const former = await takeOver();
        // Writes alternate between two guards.
        for (let n = 0; n <= at; n += 1) await former.put('kept', bytes('old'));
        await takeOver();
        const [before, { writes: count }] = [await raw(), former.ownership];
        const failed = await failure(write(former));
        attempts.push({ failed, before, after: await raw(), isProven: former.ownership.storedNothingAfter(count), errors });
      }
      return attempts;
    });
    for (const { before, ...attempt } of attempts) {
      assert.deepEqual(attempt, { failed: TAKEN, after: before, isProven: true, errors: [] });
    }
  });

  onBothBackends('a store with an owner key of release 0.2.0 opens, and its marks stay bounded', async (page) => {
    const seen = await page.evaluate(async () => {
      await store.put('kept', bytes('old'));
      await raw((entries) => entries.put(new Uint8Array(1), '\0owner/123'));
      const counts = [];
      for (let n = 0; n < 14; n += 1) {
        await reopen();
        counts.push(Object.keys(await raw()).length);
      }
      return { kept: await text('kept'), hasOwner: '\0owner/123' in (await raw()), growth: counts.at(-1) - counts.at(-4) };
    });
    assert.deepEqual(seen, { kept: 'old', hasOwner: false, growth: 0 });
  });

  inPage('a connection that Safari has lost is opened again', async (page) => {
    const seen = await page.evaluate(async () => {
      connections.at(-1).transaction = () => {
        throw new DOMException('Connection to Indexed Database server lost. Refresh the page to try again', 'UnknownError');
      };
      await store.put('a', bytes('1'));
      return [await text('a'), connections.length];
    });
    assert.deepEqual(seen, ['1', 2]);
  });
}

inAllEngines('IndexedDB', defineTests, { prefersShell: true });
