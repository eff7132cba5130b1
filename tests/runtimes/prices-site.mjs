// Runs the application of doubled-prices.mjs in a tab: on IndexedDB in its page, and on OPFS in its worker.

import { readFileSync } from 'node:fs';
import { serveSite } from '../support/browsers.mjs';

export const ENTRIES = { snowglobe: '/dist/entries/browser.js', 'snowglobe/core': '/dist/core/entries/browser.js' };

/** Runs where the database is. */
async function application(entry, options) {
  const [{ Snowglobe }, prices] = await Promise.all([import(entry), import('/doubled-prices.mjs')]);
  const open = (more) => Snowglobe.open({ name: 'shop', template: prices.template, ...options, ...more });
  const released = Promise.withResolvers();
  let opening;
  let attempt;
  let runs = 0;
  const counted = (upgrade) => (db) => {
    runs += 1;
    attempt = db;
    return upgrade(db);
  };
  return {
    async fill(data) {
      const db = await open({ version: 1 });
      await prices.fill(db, data);
      await db.close();
    },
    start: (version, page) =>
      new Promise((reached, fail) => {
        opening = open({ version, upgrade: counted(prices.reportingUpgrade(page ?? undefined, reached, released.promise)) });
        opening.catch(fail);
      }),
    open(version) {
      opening = open(version && { version, upgrade: counted(prices.doublePrices) });
      opening.catch(() => {});
    },
    release: () => released.resolve(),
    closeAttempt: () => attempt.close(),
    census: () => opening.then(prices.census),
    runs: () => runs,
    close: async () => (await opening).close(),
  };
}

const WORKER = `
  let methods;
  onmessage = async ({ data: [setup, method, args], ports: [port] }) => {
    try {
      methods ??= (${application})(...setup);
      port.postMessage({ value: await (await methods)[method](...args) });
    } catch ({ name, message }) {
      port.postMessage({ error: { name, message } });
    }
  };`;

/** Runs in the page. */
async function callInPage(setup, method, args) {
  if (setup[1].storage !== 'opfs') {
    globalThis.methods ??= (await import('/application.js')).default(...setup);
    return (await methods)[method](...args);
  }
  globalThis.worker ??= new Worker('/worker.js', { type: 'module' });
  const { port1, port2 } = new MessageChannel();
  worker.postMessage([setup, method, args], [port2]);
  const { data } = await new Promise((resolve) => (port1.onmessage = resolve));
  if (data.error !== undefined) throw data.error;
  return data.value;
}

const script = (body) => ({ body, headers: { 'content-type': 'text/javascript' } });
const support = (file) => script(readFileSync(new URL(`../support/${file}`, import.meta.url)));

/** Returns the function that opens a tab. Its `call(method, ...args)` calls a method of the application. */
export async function pricesSite(t, browser, entry, options) {
  const { address } = await serveSite(t, {
    '/doubled-prices.mjs': support('doubled-prices.mjs'),
    '/incompressible.mjs': support('incompressible.mjs'),
    '/application.js': script(`export default ${application}`),
    '/worker.js': script(WORKER),
  });
  return async () => {
    const tab = await browser.open(address);
    return Object.assign(tab, { call: (method, ...args) => tab.step(method, callInPage, [entry, options], method, args) });
  };
}
