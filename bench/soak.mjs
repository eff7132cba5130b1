// `npm run bench -- soak`: a simulated year without close() or compact(). It fails if a resource grows between month 2 and month 12.

import { setImmediate } from 'node:timers/promises';
// The modules that the package is bundled from, because they expose the wasm instance.
import { engineModule } from '../target/js/database/engine/engine.js';
import { Snowglobe } from '../target/js/entries/node.js';
import { mix } from './clients.mjs';
import { printTable, printTarget, ratio } from './report.mjs';
import { jobQueue, ledger, sessionStore } from './soak-workloads.mjs';

const START_MS = Date.UTC(2030, 0, 1);
const HOUR_MS = 3_600_000;
const MONTH_HOURS = 730;
/** At full scale. */
const STEPS_PER_HOUR = 50;
/** Counted from 0. */
const [EARLY_MONTH, LATE_MONTH] = [1, 11];
/** The mean time between evictions. The journal's length is a sawtooth, so the compared months need many openings for a stable mean. */
const lifeHours = (month) => (month === EARLY_MONTH || month === LATE_MONTH ? 4 : 48);
const CACHE_BYTES = 2 ** 20;
const GROWTH_MAX = 1.2;

const SCENARIOS = [
  { name: 'Session store', workloads: [sessionStore], isEvicted: true },
  { name: 'Job queue', workloads: [jobQueue], isEvicted: true },
  { name: 'Ledger', workloads: [ledger], isEvicted: true },
  // Evictions would hide a memory leak.
  { name: 'All three, never evicted', workloads: [sessionStore, jobQueue, ledger], isEvicted: false },
];

/** Counts calls and bytes. A new adapter cuts off the previous one, whose calls then never settle. */
class CountingStore {
  calls = 0;
  readBytes = 0;
  storedBytes = 0;
  #values = new Map();
  #owner = 0;

  adapter() {
    const owner = ++this.#owner;
    const call = async (perform) => {
      if (owner !== this.#owner) return new Promise(() => {});
      this.calls += 1;
      return perform();
    };
    return {
      isExclusive: true,
      supportsGetRange: true,
      get: (key) => call(() => this.#read(key)),
      getRange: (key, offset, length) => call(() => this.#read(key, offset, offset + length)),
      list: (prefix) => call(() => [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort()),
      put: (key, value) => call(() => this.#write([{ key, value }])),
      delete: (key) => call(() => this.#write([{ key }])),
      batch: (operations) => call(() => this.#write(operations)),
    };
  }

  #read(key, start, end) {
    const value = this.#values.get(key)?.slice(start, end);
    this.readBytes += value?.length ?? 0;
    return value;
  }

  #write(operations) {
    for (const { key, value } of operations) {
      this.storedBytes += (value?.length ?? 0) - (this.#values.get(key)?.length ?? 0);
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, value.slice());
    }
  }
}

/** Runs one database at a time on a store. */
class Host {
  store = new CountingStore();
  requests = 0;
  time = { ms: START_MS };

  /** Abandons the database, and opens it in a new wasm instance. Returns the bytes read. */
  async restart() {
    const storage = this.store.adapter();
    // The abandoned database's clock stops.
    const time = { ...this.time };
    (await engineModule()).traps.noteTrap();
    const { readBytes, calls } = this.store;
    const db = await Snowglobe.open({
      storage,
      clock: () => time.ms,
      cacheBytes: CACHE_BYTES,
      seed: 1,
      readTimeoutMs: Number.POSITIVE_INFINITY,
    });
    const doc = new Proxy(db.documentClient(), {
      get: (client, method) => (input) => {
        this.requests += 1;
        return client[method](input);
      },
    });
    Object.assign(this, { time, db, doc });
    // An opening's calls would outweigh those of requests.
    this.store.calls = calls;
    return this.store.readBytes - readBytes;
  }
}

const meanKilobytes = (samples) => samples.reduce((sum, bytes) => sum + bytes, 0) / samples.length / 1024;

async function runMonth(host, workloads, { month, rate, isEvicted }) {
  const { store, requests } = host;
  const { calls } = store;
  const [stored, memory, opening] = [[], [], []];
  for (let hour = month * MONTH_HOURS; hour < (month + 1) * MONTH_HOURS; hour += 1) {
    for (let n = hour * rate; n < (hour + 1) * rate; n += 1) {
      // Background work gets a turn, but may be unfinished at an eviction.
      await setImmediate();
      host.time.ms = START_MS + Math.floor((n * HOUR_MS) / rate);
      for (const workload of workloads) await workload.step(host.doc, n, host.time.ms);
    }
    stored.push(store.storedBytes);
    memory.push((await engineModule()).memory.buffer.byteLength);
    // The compared months have the same evictions, and so the same number of cold caches.
    if (isEvicted && mix(hour % MONTH_HOURS) < 2 ** 32 / lifeHours(month)) opening.push(await host.restart());
  }
  for (const workload of workloads) await workload.check(host.db);
  return {
    'stored KB': meanKilobytes(stored),
    'wasm memory, KB': meanKilobytes(memory),
    ...(isEvicted ? { 'KB read at opening': meanKilobytes(opening) } : { 'JavaScript heap, KB': heapBytes() / 1024 }),
    'storage calls per request': (store.calls - calls) / (host.requests - requests),
  };
}

function heapBytes() {
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

async function runYear({ workloads: factories, isEvicted }, rate) {
  const [host, workloads] = [new Host(), factories.map((create) => create(rate))];
  await host.restart();
  for (const workload of workloads) await workload.create(host.db);
  const months = [];
  for (let month = 0; month < 12; month += 1) months.push(await runMonth(host, workloads, { month, rate, isEvicted }));
  await host.db.close();
  return months;
}

const figure = (value) => value.toFixed(value < 10 ? 2 : 0);

export async function measureSoak({ scale }) {
  const rate = Math.ceil(STEPS_PER_HOUR * scale);
  const series = [];
  for (const scenario of SCENARIOS) {
    const months = await runYear(scenario, rate);
    for (const metric of Object.keys(months[0])) {
      const values = months.map((month) => month[metric]);
      series.push({ name: `${scenario.name}: ${metric}`, values, growth: values[LATE_MONTH] / values[EARLY_MONTH] });
    }
  }
  printTable('A simulated year', [
    [`${rate} steps per hour`, 'Month 2', 'Month 12', 'Ratio'],
    ...series.map(({ name, values, growth }) => [name, figure(values[EARLY_MONTH]), figure(values[LATE_MONTH]), ratio(growth)]),
  ]);
  const grown = series.filter(({ growth }) => !(growth <= GROWTH_MAX));
  printTarget(grown.length === 0, `month 12 is within ${GROWTH_MAX}× of month 2`);
  for (const { name, values } of grown) console.log(`          ${name}, by month: ${values.map(figure).join(' ')}`);
  if (grown.length > 0) process.exitCode = 1;
}
