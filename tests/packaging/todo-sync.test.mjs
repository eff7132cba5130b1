// The walkthrough in the README of examples/todo: two browser profiles, and the Worker under `wrangler dev`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, describe } from 'node:test';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { inEachBrowser } from '../support/browsers.mjs';
import { cloudflareEnvironment } from '../support/cloudflare-project.mjs';
import { serve } from '../support/example-server.mjs';
import { todoProject } from '../support/todo-project.mjs';
import { VITE } from '../support/tool-project.mjs';

const WRANGLER = inRoot('tests', 'stacks', 'node_modules', '.bin', 'wrangler');

/** One profile's network: a TCP proxy, so that an outage also affects the service worker and the WebSocket in every browser. */
async function startNetwork(t, origin) {
  const sockets = new Set();
  let isOnline = true;
  const proxy = createServer((socket) => {
    if (!isOnline) return socket.destroy();
    sockets.add(socket);
    pipeline(socket, connect(new URL(origin).port, '127.0.0.1'), socket, () => sockets.delete(socket));
  });
  const setOnline = (value) => {
    isOnline = value;
    if (!isOnline) for (const socket of sockets) socket.destroy();
  };
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    setOnline(false);
    proxy.close();
  });
  return { address: `http://127.0.0.1:${proxy.address().port}`, setOnline };
}

/** Runs in the page. The error is the cause of a timeout, so a failure shows what the page had. */
function pageShows(...expected) {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const actual = JSON.stringify([
    // A network error's message depends on the browser.
    document.querySelector('[data-state]').textContent.split(' · ', 2).join(' · '),
    all('li:has(.edit) label').map((label) => label.textContent + (label.control.checked ? ' ✓' : '')),
    all('[role=alert]').map((alert) => alert.textContent),
  ]);
  if (actual !== JSON.stringify(expected)) throw new Error(`The page shows ${actual}, not ${JSON.stringify(expected)}`);
  return true;
}

/** Runs in the page. The response with the task "Dust" becomes the first page of a long pull, whose other requests fail. */
function interruptNextDownload() {
  const { fetch } = globalThis;
  let isInterrupted = false;
  globalThis.fetch = async (...request) => {
    if (isInterrupted) throw new TypeError('Interrupted');
    const text = await (await fetch(...request)).text();
    isInterrupted = text.includes('Dust');
    return new Response(isInterrupted ? text.replace('"complete"', '"more"') : text);
  };
}

async function signIn(t, browser, origin, user) {
  const network = await startNetwork(t, origin);
  const tab = await browser.open(`${network.address}/?user=${user}`);
  const click = (selector) => tab.waitFor((selector) => document.querySelector(selector).click() ?? true, selector);
  const submit = async (label, text) => {
    const selector = `[aria-label="${label}"]`;
    const type = (selector, text) => {
      const input = document.querySelector(selector);
      // React ignores a value that is assigned through its own setter.
      Reflect.set(HTMLInputElement.prototype, 'value', text, input);
      return input.dispatchEvent(new Event('input', { bubbles: true }));
    };
    await tab.waitFor(type, selector, text);
    await click(`${selector} + [type=submit]`);
  };
  return {
    ...network,
    tab,
    click,
    shows: (status, tasks, alerts = []) => tab.waitFor(pageShows, status, tasks, alerts),
    add: (text) => submit('New task', text),
    check: (text) => click(`li:has([aria-label="Edit ${text}"]) input`),
    async rename(text, newText) {
      await click(`[aria-label="Edit ${text}"]`);
      await submit('Task text', newText);
      await tab.waitFor(() => !document.querySelector('.editor'));
    },
  };
}

describe('examples/todo with sync', () => {
  let app;
  before(async () => {
    app = await todoProject();
    await app.run(VITE, ['build', '--mode', 'sync', '--outDir', 'dist-sync']);
  });
  after(() => app?.remove());

  inEachBrowser('two profiles', (browser) => {
    browser.test('edit offline, reload, reconnect, converge and show rejections', async (t) => {
      const flags = ['--port', '0', '--inspector-port', '0', '--persist-to', `.wrangler/${browser.name}`];
      const { origin, stop } = await serve(WRANGLER, ['dev', ...flags], app.project, cloudflareEnvironment(app.project));
      t.after(stop);
      assert.equal(new URL(origin).hostname, '127.0.0.1');
      const users = await Promise.all([signIn(t, browser, origin, 'alice'), signIn(t, browser.newProfile(t), origin, 'bob')]);
      const [alice, bob] = users;
      const both = (act) => Promise.all(users.map(act));

      await alice.add('Buy figs');
      await bob.shows('Synced', ['Buy figs']);
      await bob.add('Cook');
      await both((user) => user.shows('Synced', ['Cook', 'Buy figs']));
      await both(({ tab }) =>
        tab.waitFor(async () => (await navigator.serviceWorker.getRegistration()).active.state === 'activated'),
      );

      await both((user) => user.setOnline(false));
      await alice.rename('Buy figs', 'Buy dates');
      await alice.rename('Cook', 'Cook rice');
      await bob.rename('Buy figs', 'Buy <b>plums</b>');
      await bob.check('Buy <b>plums</b>');
      await bob.check('Cook');
      const showOwnEdits = async () => {
        await alice.shows('Not synced · 2 pending changes', ['Cook rice', 'Buy dates']);
        await bob.shows('Not synced · 3 pending changes', ['Cook ✓', 'Buy <b>plums</b> ✓']);
      };
      await showOwnEdits();
      await both(({ tab }) => tab.reload());
      await showOwnEdits();

      alice.setOnline(true);
      await alice.shows('Synced', ['Cook rice', 'Buy dates']);
      bob.setOnline(true);
      // "Retry now", unless an automatic retry came first.
      await bob.tab.evaluate(() => document.querySelector('header button')?.click());
      const merged = ['Cook rice ✓', 'Buy dates'];
      const rejections = [
        'Rejected: rename “Buy figs” to “Buy <b>plums</b>”. Someone else changed or removed this task first. ConditionalCheckFailedException',
        'Rejected: complete “Buy dates”. It depends on an earlier change that was rejected. DependencyRejectedException',
      ];
      await alice.shows('Synced', merged);
      await bob.shows('Synced', merged, rejections);

      // Both a dismissal and a rejection survive a reload.
      await bob.click('.rejection button');
      await bob.shows('Synced', merged, rejections.slice(1));
      await bob.tab.reload();
      await bob.shows('Synced', merged, rejections.slice(1));
      await bob.click('.rejection button');

      // The page's own offline switch, and the Worker's rules.
      const long = 'x'.repeat(81);
      await alice.click('[role=switch]');
      await alice.add(long);
      await alice.click('[aria-label="Remove Buy dates"]');
      await alice.shows('Not synced · 2 pending changes', [long, 'Cook rice ✓']);
      await bob.shows('Synced', merged);
      await alice.click('[role=switch]');
      await alice.shows(
        'Synced',
        ['Cook rice ✓'],
        [`Rejected: add “${long}”. A task must have 1 to 80 characters. ValidationException`],
      );
      await bob.shows('Synced', ['Cook rice ✓']);
      await alice.click('.rejection button');

      // A stuck write stops the later ones, but no pull.
      await alice.add('stuck');
      await alice.check('Cook rice');
      await alice.tab.waitFor(() => document.querySelector('.stuck strong').textContent === 'Stuck: add “stuck”.');
      await bob.add('Sweep');
      await alice.tab.waitFor(() => document.querySelector('[aria-label="Edit Sweep"]') !== null);
      await bob.shows('Synced', ['Sweep', 'Cook rice ✓']);
      await alice.click('.stuck button');
      await alice.shows(
        'Synced',
        ['Sweep', 'Cook rice'],
        ['Rejected: add “stuck”. You withdrew this change. WithdrawnException'],
      );
      await bob.shows('Synced', ['Sweep', 'Cook rice']);

      await bob.tab.evaluate(interruptNextDownload);
      await alice.add('Dust');
      await bob.tab.waitFor(() => document.querySelector('[data-state]').textContent.includes('1 task received'));
      await bob.shows('Not synced · 0 pending changes', ['Sweep', 'Cook rice']);
      await bob.tab.reload();
      await bob.shows('Synced', ['Dust', 'Sweep', 'Cook rice']);

      await bob.tab.goto(`${bob.address}/?user=carol`);
      await bob.shows('You have no access to this list', []);
    });
  });
});
