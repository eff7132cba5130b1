// A tab with the same behaviour in every browser, on top of a driver's page: `run(expression)`, `close()`, `log()` for its
// console output and errors, and `traverse(expression)` for an expression that moves through the history.

import { setTimeout as sleep } from 'node:timers/promises';
import { labelOf, PendingCalls, section, withinDeadline } from './evidence.mjs';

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

/** Runs in the page. */
async function locksOf() {
  const { held, pending } = (await navigator.locks?.query()) ?? { held: [], pending: [] };
  const lines = (state, locks) => locks.map(({ name, mode, clientId }) => `${state}: ${name} (${mode}, client ${clientId})`);
  return [...lines('held', held), ...lines('requested', pending)];
}

export class Tab {
  #page;
  #pending = new PendingCalls();
  #isClosed = false;

  constructor(page) {
    this.#page = page;
  }

  /** Calls a function in the page and awaits it. Arguments and result are JSON. An error keeps its `name`, `message` and `reason`. */
  evaluate(run, ...args) {
    return this.step(labelOf(run), run, ...args);
  }

  /** Like `evaluate`, with a label that identifies the wait if the test fails during it. */
  step(label, run, ...args) {
    return this.#pending.track(label, this.#call(run, args));
  }

  async #call(run, args) {
    const { value, error } = JSON.parse(await this.#page.run(`(${outcomeOf})(${run}, ${JSON.stringify(args)})`));
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }

  /** Polls a function in the loaded page, also across navigations, and returns its first truthy result. */
  waitFor(condition, ...args) {
    return this.#pending.track(`waitFor ${labelOf(condition)}`, this.#poll(condition, args));
  }

  async #poll(condition, args) {
    const deadline = Date.now() + WAIT_MS;
    let cause;
    while (Date.now() < deadline && !this.#isClosed) {
      try {
        const value = await this.#call(`(...args) => ${IS_LOADED} && (${condition})(...args)`, args);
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
    const navigation = async () => {
      await run(`(globalThis.navigationMark = ${mark}, setTimeout(${start}, 0, ${JSON.stringify(url)}), '')`);
      await this.#poll((left) => globalThis.navigationMark !== left, [mark]);
    };
    await this.#pending.track(`navigation ${labelOf(start)}`, navigation());
  }

  /** `'frozen'` or `'active'`. Only Chromium supports it. */
  setLifecycle(state) {
    return this.#page.setLifecycle(state);
  }

  /** Ends the page's process without an event. Only Chromium supports it. */
  crash() {
    return this.#pending.track('crash', this.#page.crash());
  }

  /** The tab's state as lines of text. It resolves within `deadlineMs`, even if the page does not respond. */
  async evidence(deadlineMs) {
    const pending = this.#pending.lines();
    const [log, locks] = await Promise.all([
      withinDeadline(this.#page.log(), deadlineMs),
      this.#isClosed ? ['unknown: the tab is closed'] : withinDeadline(this.#call(locksOf, []), deadlineMs),
    ]);
    return [...section('Pending calls', pending), ...section('Console and page errors', log), ...section('Web Locks', locks)];
  }

  async close() {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#page.close();
  }
}
