// The Worker of aging.test.mjs. A request calls one of `commandsOf()`, and its response also has the date and what the tenant has observed.

import '../releases/clock.mjs';
import { connect } from 'snowglobe/cloudflare';
import { defineTable, expressions } from 'snowglobe/schema';
import { ARCHIVE_DAYS, PARTITION, SYNC_OPTIONS, TEMPLATE, USER } from '../../js/budgets/aging/tables.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { advanceTo } from '../releases/clock.mjs';
import { Tenant as ShiftedTenant } from '../releases/deployment.mjs';
import { aroundAlarm } from '../workerd/host-alarm.mjs';

const NAME = 'acme';
/** The host evicts an object that has been idle for at most so long. */
const EVICTION_MS = 140_000;

const bucket = new MemoryBucket();
/** `{ week, version }`. Each week's template adds a table. */
let release;
/** The calls of the test's observer, as `[method, argument]`. */
const observed = [];
let alarms = 0;
let isRunning = false;
/** The alarm of the evicted object. Reading it would wake the object, which renews a lost alarm. */
let storedAlarm = null;
/** The same for its values. */
let storedValues = [];

console.warn = console.error = (...parts) => observed.push(['noteLog', parts.join(' ')]);

/** Adds each item's `extension` to its lifetime. It throws at one that is not a number. */
async function upgrade(db, fromVersion) {
  if (fromVersion >= 2) return;
  const [doc, { TableName }] = [db.documentClient(), PARTITION];
  const { Items } = await doc.scan({ TableName, ...expressions({ FilterExpression: 'attribute_exists(extension)' }) });
  const update = expressions({ UpdateExpression: 'SET expires = expires + extension REMOVE extension' });
  for (const { list, id } of Items) await doc.update({ TableName, Key: { list, id }, ...update });
}

export class Tenant extends ShiftedTenant {
  static stream = { onGap: (gap) => void observed.push(['onGap', gap]) };

  static get template() {
    return [...TEMPLATE, ...Array.from({ length: release.week }, (_, week) => defineTable(`Feature${week}`, { key: ['id'] }))];
  }

  options() {
    const { version } = release;
    return { archive: { storage: bucket, days: ARCHIVE_DAYS }, ...(version && { version, upgrade }) };
  }

  syncOptions() {
    return SYNC_OPTIONS;
  }

  onStream(event) {
    observed.push(['onStream', event]);
  }

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, (run) => {
      alarms += 1;
      return run();
    });
  }

  fetch(request) {
    return this.acceptSync(request, USER);
  }

  async storedValues() {
    const { storage } = this.ctx;
    const rows = storage.sql.exec('SELECT value FROM snowglobe_values').toArray();
    return [...(await storage.list()).values(), ...rows.map(({ value }) => new Uint8Array(value))];
  }
}

const toBase64 = (bytes) => bytes.toBase64();

function commandsOf({ TENANT }) {
  const stub = () => {
    isRunning = true;
    return TENANT.getByName(NAME);
  };
  const db = () => {
    isRunning = true;
    return connect(TENANT, NAME);
  };
  return {
    doc: (method, input) => db().documentClient()[method](input),
    id: async () => String(TENANT.idFromName(NAME)),
    status: () => db().status(),
    flushArchive: () => db().flushArchive(),

    async sync(body) {
      const headers = { 'content-type': 'application/json' };
      return (await stub().fetch('http://localhost/sync', { method: 'POST', headers, body })).text();
    },

    drain: () => stub().runAlarms(Date.now()),

    async evict() {
      if (!isRunning) return;
      const object = stub();
      await object.runAlarms(Date.now() + EVICTION_MS);
      storedAlarm = await object.storedAlarm();
      storedValues = await object.storedValues();
      await object.evict().catch(() => {});
      isRunning = false;
    },

    async deploy(next) {
      await this.evict();
      release = next;
    },

    async passTime(until) {
      for (await this.evict(); storedAlarm !== null && storedAlarm <= until; await this.evict()) {
        advanceTo(storedAlarm);
        isRunning = true;
      }
      advanceTo(until);
    },

    async storedValues() {
      const values = isRunning ? await stub().storedValues() : storedValues;
      return values.filter((value) => value instanceof Uint8Array).map(toBase64);
    },

    archive: async () => [...bucket.values].map(([key, value]) => [key, toBase64(value)]),
  };
}

export default {
  async fetch(request, env) {
    const [command, ...args] = await request.json();
    const outcome = await commandsOf(env)
      [command](...args)
      .then(
        (result) => ({ result }),
        ({ name, message }) => ({ error: { name, message } }),
      );
    return Response.json({ ...outcome, now: Date.now(), alarms, observed: observed.splice(0) });
  },
};
