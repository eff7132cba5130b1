// An owner that stops during a transaction blocks IndexedDB for all tabs. Their calls fail with `busy`, and continue when it resumes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browsersAreRequired } from '../../scripts/setup/browser.mjs';
import { findMiniBrowser, launchMiniBrowser } from '../support/browsers/mini-browser.mjs';
import { inAllEngines, serveSite } from '../support/browsers.mjs';
import { NOTES } from '../support/life-cycle.mjs';
import { packageRoot } from '../support/package.mjs';

const ENTRY = '/dist/core/entries/browser.js';
const OPTIONS = { name: 'shop', storage: 'indexeddb', template: NOTES };

/** Runs in a page or a worker. */
async function open(entry, options) {
  const { Snowglobe } = await import(entry);
  const db = await Snowglobe.open(options);
  const doc = db.documentClient();
  const state = { events: [], live: [] };
  db.on('storage', (event) => state.events.push(event.reason ?? event.state));
  db.on('versionchange', () => state.events.push('versionchange'));
  const show = ({ Items }) => (state.live = Items.map(({ id }) => id));
  doc.live({ TableName: 'Notes' }, show, (error) => state.events.push(error.name));
  const outcome = (promise) =>
    promise.then(
      () => 'done',
      (error) => `${error.name} ${error.reason ?? error.cause?.reason}`,
    );
  Object.assign(globalThis, {
    Snowglobe,
    db,
    state,
    outcome,
    put: (id) => outcome(doc.put({ TableName: 'Notes', Item: { id } })),
  });
}

/** Runs in the owner. It writes, and blocks on the server: right after `commit()`, or else at the first result of that transaction. */
function stopDuringWrite(isCommitted) {
  const block = () => {
    const request = new XMLHttpRequest();
    request.open('POST', '/stop', false);
    request.send();
  };
  const { transaction: begin } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function (store, mode, options) {
    const transaction = begin.call(this, store, mode, options);
    if (mode !== 'readwrite') return transaction;
    IDBDatabase.prototype.transaction = begin;
    const commit = transaction.commit.bind(transaction);
    transaction.commit = () => {
      if (!isCommitted) return;
      commit();
      block();
    };
    if (!isCommitted) transaction.objectStore(store).get('').onsuccess = block;
    return transaction;
  };
  setTimeout(() => put('in flight'));
}

/** `stop` resolves once the owner has stopped. */
async function checkStall(follower, stop, resume) {
  await follower.evaluate(open, ENTRY, { ...OPTIONS, readTimeoutMs: 8_000 });
  assert.equal(await follower.evaluate(() => put('before')), 'done');
  await stop();
  // WebDriver limits the time of one script.
  await follower.evaluate(
    (options) => {
      const calls = [
        put('in doubt'),
        outcome(Snowglobe.open(options)),
        outcome(Snowglobe.delete({ name: 'shop', readTimeoutMs: 500 })),
      ];
      Promise.all(calls).then((outcomes) => (state.outcomes = outcomes));
    },
    { ...OPTIONS, readTimeoutMs: 500 },
  );
  await follower.waitFor(() => state.outcomes !== undefined);
  const { outcomes, events } = await follower.evaluate(() => state);
  assert.deepEqual([outcomes, events], [['InternalServerError busy', 'StorageError busy', 'StorageError busy'], ['busy']]);

  resume();
  await follower.waitFor(async () => (await put('after')) === 'done');
  await follower.waitFor(() => state.live.includes('after'));
  assert.deepEqual(await follower.evaluate(() => state.events), ['busy', 'saved']);
  // The last write has passed the fence, so the failed deletion has erased nothing.
  const stored = await follower.evaluate(() => state.live);
  assert.deepEqual(stored.filter((id) => !id.startsWith('in ')).sort(), ['after', 'before']);
}

/** The handler of `/stop`, and a promise of its response. */
function stopRoute() {
  let handle;
  const requested = new Promise((resolve) => (handle = (_, response) => resolve(response)));
  return { handle, requested };
}

inAllEngines(
  'a stalled owner',
  (browser) => {
    browser.test('a worker that blocks during a transaction', async (t) => {
      const { handle, requested } = stopRoute();
      const body = `(${open})('${ENTRY}', ${JSON.stringify(OPTIONS)}).then(() => postMessage('open'));
        onmessage = () => (${stopDuringWrite})(false);`;
      const site = await serveSite(t, {
        '/stop': handle,
        '/worker.js': { body, headers: { 'content-type': 'text/javascript' } },
      });
      const tab = await browser.open(site.address);
      await tab.evaluate(async () => {
        globalThis.worker = new Worker('/worker.js', { type: 'module' });
        await new Promise((resolve) => (worker.onmessage = resolve));
      });
      const stop = () => tab.evaluate(() => worker.postMessage('stop')).then(() => requested);
      await checkStall(tab, stop, () => requested.then((response) => response.end()));
    });
  },
  { prefersShell: true },
);

const isMissing = findMiniBrowser() === undefined && !browsersAreRequired();

test('in WebKitGTK, a page whose process is stopped after commit()', {
  timeout: 300_000,
  skip: isMissing && 'WebKit is not installed',
}, async (t) => {
  const { handle, requested } = stopRoute();
  const { tabs, webProcesses } = await launchMiniBrowser(t, packageRoot, { '/stop': handle }, 2);
  for (const tab of tabs) await tab.evaluate(() => true);
  const [pid, ...others] = webProcesses();
  assert.equal(others.length, 1, 'each tab has one process');
  const resume = () => process.kill(pid, 'SIGCONT');
  try {
    // The tab that responds is in the other process.
    process.kill(pid, 'SIGSTOP');
    const responses = tabs.map((tab) => tab.evaluate(() => true).then(() => tab));
    const follower = await Promise.race(responses);
    const owner = tabs.find((tab) => tab !== follower);
    resume();
    await Promise.all(responses);

    await owner.evaluate(open, ENTRY, OPTIONS);
    const stop = async () => {
      void owner.evaluate(stopDuringWrite, true);
      const response = await requested;
      process.kill(pid, 'SIGSTOP');
      response.end();
    };
    await checkStall(follower, stop, resume);
  } finally {
    resume();
  }
});
