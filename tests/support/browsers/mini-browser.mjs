// WebKitGTK's MiniBrowser without WebDriver, whose session and in-memory storage end with the network process. Each tab polls its server
// for scripts instead.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { findBrowser } from '../../../scripts/setup/browser.mjs';
import { servePages } from '../page-server.mjs';
import { startSink } from './sink.mjs';
import { Tab } from './tab.mjs';
import { startOnDisplay } from './webkit.mjs';

const POLL_MS = 20;

/** The driver has the path of the browser that it starts. Undefined if WebKitGTK is not installed. */
export function findMiniBrowser() {
  const programs = findBrowser('WebKit');
  const [path] = (programs && /\/[\w./-]+\/MiniBrowser/.exec(readFileSync(programs.WEBKIT_DRIVER, 'latin1'))) ?? [];
  return path && existsSync(path) ? { ...programs, MINI_BROWSER: path } : undefined;
}

/** Runs in each page. A report is repeated until the server has responded with the next script. */
async function runScripts() {
  let report = { page: Math.random() };
  for (;;) {
    const next = await fetch(`/scripts${location.search}`, { method: 'POST', body: JSON.stringify(report) })
      .then((response) => response.json())
      .catch(() => new Promise((resolve) => setTimeout(resolve, 100)));
    if (next) report = { page: report.page, id: next.id, result: await new Function(`return ${next.expression}`)() };
  }
}

/** The server's end of one tab. It runs one script at a time. */
class PolledPage {
  /** Identifies the current document. */
  #page;
  #script;
  #count = 0;

  async serve(request, response) {
    const { page, id, result } = await json(request);
    // A reload ends the script that has caused it.
    const isOver = page === this.#page ? id === this.#script?.id : this.#page !== undefined;
    this.#page = page;
    if (isOver) {
      this.#script?.resolve(result);
      this.#script = undefined;
    }
    while (this.#script === undefined && !response.destroyed) await sleep(POLL_MS);
    response.end(JSON.stringify(this.#script));
  }

  run(expression) {
    return new Promise((resolve) => {
      this.#script = { id: ++this.#count, expression, resolve };
    });
  }
}

class PolledTab extends Tab {
  constructor(page) {
    super(page);
    this.reload = () => page.run('new Promise(() => location.reload())');
  }
}

function descendantsOf(pid) {
  const processes = readdirSync('/proc').flatMap((id) => {
    try {
      const [, name, parent] = /^\d+ \((.*)\) [^Z] (\d+)/.exec(readFileSync(`/proc/${id}/stat`, 'utf8'));
      return [{ pid: Number(id), name, parent: Number(parent) }];
    } catch {
      // It is not a process, or has ended.
      return [];
    }
  });
  const below = (ancestor) => processes.filter(({ parent }) => parent === ancestor).flatMap((one) => [one, ...below(one.pid)]);
  return below(pid);
}

/** Serves `root` and `pages`, and opens `count` empty tabs of that site, until the test ends. */
export async function launchMiniBrowser(t, root, pages, count) {
  const polled = Array.from({ length: count }, () => new PolledPage());
  const site = await servePages(root, {
    ...pages,
    '/': `<!doctype html><link rel="icon" href="data:,"><script type="module">(${runScripts})()</script>`,
    '/scripts': (request, response) => polled[request.url.split('?')[1]].serve(request, response),
  });
  const [programs, sink] = [findMiniBrowser(), await startSink()];
  const urls = polled.map((_, at) => `${site.address}/?${at}`);
  const browser = await startOnDisplay(programs, sink.address().port, programs.MINI_BROWSER, urls);
  t.after(async () => {
    await browser.stop();
    site.stop();
    sink.closeAllConnections();
    sink.close();
  });
  return {
    tabs: polled.map((page) => new PolledTab(page)),
    /** The ids of the processes that run pages. */
    webProcesses: () => descendantsOf(browser.pid).flatMap(({ name, pid }) => (name === 'WebKitWebProces' ? [pid] : [])),
    killNetworkProcess() {
      // Linux keeps 15 characters of a name.
      const found = descendantsOf(browser.pid).filter(({ name }) => name === 'WebKitNetworkPr');
      assert.equal(found.length, 1, 'the browser has one network process');
      process.kill(found[0].pid, 'SIGKILL');
    },
  };
}
