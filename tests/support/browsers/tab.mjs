// A tab with the same behaviour in every browser, on top of a driver's page: `run(expression)`, `close()`, and
// `traverse(expression)` for an expression that moves through the history.

import { setTimeout as sleep } from 'node:timers/promises';

const WAIT_MS = 120_000;
const POLL_MS = 50;
/** When a navigation changes the process, Firefox first shows a complete about:blank. */
const IS_LOADED = "location.href !== 'about:blank' && document.readyState === 'complete'";

/** Runs in the page. Drivers differ in how they serialize values and errors, so both travel as JSON. */
async function outcomeOf(run, args) {
  try {
    return JSON.stringify({ value: await run(...args) });
  } catch (error) {
    const { name, message = String(error), reason, stack } = error ?? {};
    return JSON.stringify({ error: { name, message, reason, pageStack: stack } });
  }
}

export class Tab {
  #page;
  #isClosed = false;

  constructor(page) {
    this.#page = page;
  }

  /** Calls a function in the page and awaits it. Arguments and result are JSON. An error keeps its `name`, `message` and `reason`. */
  async evaluate(run, ...args) {
    const { value, error } = JSON.parse(await this.#page.run(`(${outcomeOf})(${run}, ${JSON.stringify(args)})`));
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }

  /** Polls a function in the loaded page, also across navigations, and returns its first truthy result. */
  async waitFor(condition, ...args) {
    const deadline = Date.now() + WAIT_MS;
    let cause;
    while (Date.now() < deadline && !this.#isClosed) {
      try {
        const value = await this.evaluate(`(...args) => ${IS_LOADED} && (${condition})(...args)`, ...args);
        if (value) return value;
      } catch (error) {
        cause = error;
      }
      await sleep(POLL_MS);
    }
    throw new Error(`Timed out waiting for ${condition}`, { cause });
  }

  reload() {
    return this.#navigate(this.#page.run, () => location.reload());
  }

  /** Navigates as a link does, so that the page may enter the back/forward cache. */
  goto(url) {
    return this.#navigate(this.#page.run, (to) => location.assign(to), url);
  }

  back() {
    return this.#navigate(this.#page.traverse, () => history.back());
  }

  /** The page navigates by itself: the drivers' own commands lose track of pages in the back/forward cache. */
  async #navigate(run, start, url) {
    const mark = Math.random();
    await run(`(globalThis.navigationMark = ${mark}, setTimeout(${start}, 0, ${JSON.stringify(url)}), '')`);
    await this.waitFor((left) => globalThis.navigationMark !== left, mark);
  }

  /** `'frozen'` or `'active'`. Only Chromium supports it. */
  setLifecycle(state) {
    return this.#page.setLifecycle(state);
  }

  async close() {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#page.close();
  }
}
