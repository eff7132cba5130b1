// One seeded history of an object. Each step sends a few concurrent requests, which write different items, so a `Map` predicts the results.

import { connect } from 'snowglobe/cloudflare';
import { crossingOf } from './crossings.mjs';
import { configure, REQUESTS, restart, world } from './objects.mjs';
import { randomOf } from './random.mjs';
import { StoreRounds } from './store-rounds.mjs';
import { restoreBookmark, takeBookmark } from './wakes.mjs';

const STORE_STEPS = 12;
const LANES = 3;
const ITEMS = 900;
const BATCH = 25;
/** A cleanup is due 20 hours after an overwrite. */
const DAY_MS = 21 * 3_600_000;
/** The host resets an object that is blocked for 30 seconds. This catches the other hangs. */
const HANG_MS = 120_000;
/** It exceeds the backoff of a history's failed upgrades. */
const UPGRADE_RETRY_MS = 300_000;
const UPGRADE_FAILED = /The upgrade to version \d+ has failed/;
const EVENTS =
  'none none none day day day wake wake wake reset reset alarm compare delete restore restore upgrade upgrade upgrade';

function check(holds, message) {
  if (!holds) throw new Error(message);
}

async function unlessHung(work) {
  let timer;
  const hung = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error('a request hangs')), HANG_MS);
  });
  return Promise.race([work, hung]).finally(() => clearTimeout(timer));
}

export class History {
  log = [];
  /** The kinds of wakes and of upgrades that have occurred. */
  reached = [];
  /** By id, the versions that an item may have; 0 is none. Only an interrupted write leaves more than one. */
  #items = new Map();
  /** The same for the application's own rows, with 1 for a stored one. */
  #notes = new Map();
  #version = 0;
  #wasDeleted = false;
  #wasRestored = false;
  /** The storage at an earlier wake, with the state that was expected then. */
  #bookmark;
  /** `versions` has the writes of each version's upgrade. See `upgrade()` in objects.mjs for the other fields. */
  #upgrades = { versions: [], report: (state) => this.reached.push(state) };

  /** With `hasTerminations`, its requests and those of other tenants are terminated. */
  constructor(env, seed, hasTerminations = false) {
    this.hasTerminations = hasTerminations;
    const random = randomOf(seed);
    const binding = random.pick('SHOP', 'SHOP', 'SHOP', 'SHOP', 'SHOP', 'PLAIN', 'PLAIN', 'LEGACY');
    Object.assign(this, { random, binding, namespace: env[binding], name: `${seed}-${crypto.randomUUID()}` });
    this.settings = {
      layout: random.pick('table', 'key-value'),
      isEncrypted: random.chance(0.3),
      hasArchive: binding !== 'PLAIN' && random.chance(0.25),
      cacheBytes: random.pick(64 * 1024, 2 ** 20, undefined),
      store: this.name,
    };
    this.store = new StoreRounds(env, this.name, seed);
    for (const name of [this.name, `${this.name}-copy`]) configure(this.namespace, name, this.settings);
    this.log.push(`${binding} ${JSON.stringify(this.settings)}`);
    Object.assign(this.settings, { isolate: 0, upgrades: this.#upgrades, onWake: (kind) => this.#noteWake(kind) });
  }

  #noteWake(kind) {
    this.log.push(`  (${kind})`);
    if (this.binding !== 'SHOP') return;
    this.reached.push(kind);
    if (this.settings.hasArchive) this.reached.push(`${kind} with an archive`);
    if (this.settings.isEncrypted) this.reached.push(`${kind} with encryption`);
  }

  /** A stub breaks at a reset. */
  get #object() {
    return this.namespace.getByName(this.name);
  }

  #ids(lane, count) {
    const first = this.random.below(ITEMS / LANES);
    return Array.from({ length: count }, (_, at) => ((first + at) % (ITEMS / LANES)) * LANES + lane);
  }

  #writes(lane, batches, size, bytes) {
    const writes = this.#ids(lane, batches * size).map((id) => [id, this.random.chance(0.1) ? 0 : ++this.#version, bytes]);
    return Array.from({ length: batches }, (_, at) => ['write', writes.slice(at * size, (at + 1) * size)]);
  }

  /** The operations of one request. Its largest writes exceed the journal's limits of 512 KB and 256 values. */
  #operations(lane, isClient, sleeps) {
    const { random } = this;
    const requests = [
      () => this.#writes(lane, 1 + random.below(8), 1, 100),
      () => this.#writes(lane, 1 + random.below(3), BATCH, 300),
      () => this.#writes(lane, 2 + random.below(8), BATCH, random.pick(1_000, 3_000)),
      () => [['get', this.#ids(lane, random.pick(1, 10, isClient ? 20 : 100))]],
      () => [['scan']],
    ];
    const own = [
      () => this.#writes(lane, random.pick(10, 10, 140), 1, 2_100),
      () => [['note', ++this.#version]],
      () => [[random.pick('compact', 'verify', 'verify', 'flush', this.binding === 'LEGACY' ? 'compact' : 'migrate')]],
    ];
    const choices = isClient ? requests : [...requests, ...own];
    const operations = Array.from({ length: 1 + random.below(3) }, () => random.pick(...choices)()).flat();
    if (sleeps) operations.splice(random.below(operations.length + 1), 0, ['sleep', random.below(4)]);
    return operations;
  }

  /** The application's own timers are either inside critical sections or outside. The host would not survive both. */
  #request(lane, sleepsInside) {
    const { random } = this;
    const within = random.pick('transaction', 'transaction', 'transaction', 'block', 'method', 'client', 'client');
    const isInside = within === 'transaction' || within === 'block';
    const isClient = within === 'client' && this.binding !== 'PLAIN';
    const operations = this.#operations(lane, isClient, !isClient && isInside === sleepsInside && random.chance(0.5));
    if (within !== 'transaction') return { lane, within: isClient || isInside ? within : 'method', operations };
    // On Cloudflare, a rollback without SQLite undoes only the calls on its handle. Local workerd does not simulate that.
    const end = this.binding === 'LEGACY' ? 'commit' : random.pick('commit', 'throw', 'rollback');
    return { lane, within, operations, end, at: end !== 'commit' && random.chance(0.5) ? this.#moment() : undefined };
  }

  #moment() {
    return [1 + this.random.below(this.random.pick(4, 20, 60)), this.random.below(this.random.pick(3, 40))];
  }

  async #send(request) {
    if (request.isAlarm) {
      const id = `${this.name} ${++this.#version}`;
      await this.#object.runOnAlarm(id, request);
      while (!world.alarms.has(id)) await scheduler.wait(5);
      return world.alarms.get(id);
    }
    if (request.within !== 'client') return this.#object.run(request);
    const doc = connect(this.namespace, this.name).documentClient();
    const results = [];
    for (const [name, argument] of request.operations)
      results.push(
        await REQUESTS[name](doc, argument).then(
          (value) => ({ value }),
          (error) => ({ error: `${error.name}: ${error.message}` }),
        ),
      );
    return results;
  }

  #expect(known, id, version, what) {
    const possible = known.get(id) ?? [0];
    check(possible.includes(version), `${what} ${id} has version ${version}, expected ${possible.join(' or ')}`);
  }

  /** Checks the results of a request, and applies its writes. `results` is undefined if its outcome is unknown. */
  #apply({ lane, operations, end = 'commit' }, results, isDisturbed) {
    const isUndone = end !== 'commit';
    const views = isUndone ? [new Map(this.#items), new Map(this.#notes)] : [this.#items, this.#notes];
    for (const [at, [name, argument]] of operations.entries()) {
      const { value, error, isLate } = results === undefined ? { isLate: true } : (results[at] ?? {});
      if (results !== undefined && at >= results.length) break;
      if (this.#isRejected(error)) continue;
      // A compaction does not survive another request's rollback.
      const isExcused = isLate || isDisturbed || (name === 'compact' && /rolled back/.test(error));
      check(
        error === undefined || isExcused || (name === 'write' && this.#isInterrupted(error)),
        `${name} of lane ${lane} has failed: ${error}`,
      );
      const isUnknown = isLate || error !== undefined;
      const writes = name === 'write' ? argument : name === 'note' ? [[argument, 1]] : [];
      const [view, stored] = name === 'note' ? [views[1], this.#notes] : [views[0], this.#items];
      for (const [id, version] of writes) {
        if (isUnknown) stored.set(id, [...(stored.get(id) ?? [0]), version]);
        else view.set(id, [version]);
      }
      if (isUnknown) continue;
      if (name === 'verify') check(value.length === 0, `verify() has found ${JSON.stringify(value)}`);
      if (name !== 'get' && name !== 'scan') continue;
      const found = new Map(value);
      for (const id of name === 'get' ? argument : this.#allIds.filter((id) => id % LANES === lane))
        this.#expect(views[0], id, found.get(id) ?? 0, `in a ${name}, item`);
    }
  }

  /** A write that is in flight when another tenant is terminated has an unknown outcome. On SQLite, it ends within its turn. */
  #isInterrupted(error) {
    return this.hasTerminations && this.binding === 'LEGACY' && /^InternalServerError.*evicted/.test(error);
  }

  /** Whether a request was rejected unexecuted, after a failure of the upgrade that the history has caused. */
  #isRejected(error) {
    return this.#upgrades.mayFail && UPGRADE_FAILED.test(error);
  }

  get #allIds() {
    return Array.from({ length: ITEMS }, (_, id) => id);
  }

  async #alone(...operations) {
    const results = await this.#object.run({ operations });
    for (const { error } of results) check(error === undefined, `${operations.join(' ')} has failed: ${error}`);
    return results.map(({ value }) => value);
  }

  /** Compares everything, and settles the unknown outcomes. */
  async #compare() {
    const [items, notes] = await this.#alone(['scan'], ['notes']);
    const found = new Map(items);
    for (const id of this.#allIds) this.#expect(this.#items, id, found.get(id) ?? 0, 'item');
    for (const id of new Set([...notes, ...this.#notes.keys()]))
      this.#expect(this.#notes, id, Number(notes.includes(id)), 'note');
    this.#items = new Map(items.map(([id, version]) => [id, [version]]));
    this.#notes = new Map(notes.map((id) => [id, [1]]));
    return found;
  }

  /** Selects the isolate of the object's next wake. The one that it leaves keeps its engine. */
  #place(isolate = this.settings.isolate ^ Number(this.random.chance(0.4))) {
    this.settings.isolate = isolate;
    this.log.push(`  next isolate: ${isolate}`);
  }

  async #reset(isolate = undefined, beforeWake = undefined) {
    this.#place(isolate);
    this.settings.beforeWake = beforeWake;
    await this.#object.run({ within: 'reset', operations: [], at: [1, 0] }).catch(() => {});
    await restart(this.namespace, this.name);
    this.settings.beforeWake = undefined;
  }

  #put(id) {
    return this.#sendAll([{ lane: 0, within: 'method', operations: [['write', [[id, ++this.#version, 100]]]] }]);
  }

  /** A few wakes, with at most one small write after each. */
  async #wake() {
    const { random } = this;
    for (let left = 1 + random.below(4); left > 0; left -= 1) {
      await (this.binding !== 'LEGACY' && random.chance(0.15) ? this.#takeBookmark() : this.#reset());
      if (random.chance(0.7)) await this.#put(...this.#ids(0, 1));
    }
  }

  #takeBookmark() {
    this.log.push('  bookmark');
    this.#bookmark = { items: new Map(this.#items), notes: new Map(this.#notes), version: this.#upgrades.versions.length };
    return this.#reset(undefined, (storage) => (this.#bookmark.data = takeBookmark(storage)));
  }

  /** If both isolates restore the bookmark and write the same item, their journals have the same keys and lengths. */
  async #restore() {
    const { random } = this;
    const [id] = this.#ids(0, 1);
    if (this.#bookmark === undefined) await this.#takeBookmark().then(() => this.#put(id));
    const { items, notes, version, data } = this.#bookmark;
    const [own, other] = [this.settings.isolate, 1 - this.settings.isolate];
    for (const isolate of random.pick([own], [other], [own, other], [own, other])) {
      await this.#reset(isolate, (storage) => restoreBookmark(storage, data));
      [this.#items, this.#notes, this.#wasRestored] = [new Map(items), new Map(notes), true];
      this.#expectUpgrade(version);
      if (random.chance(0.8)) await this.#put(id);
      if (isolate === other) this.reached.push('a restore in another isolate');
    }
    await this.#reset(own);
    await this.#compare();
  }

  /** No request may see or overtake an incomplete upgrade, so its writes count from the moment at which it is due. */
  #expectUpgrade(fromVersion) {
    for (const [, writes] of this.#upgrades.versions.slice(fromVersion).flat())
      for (const [id, version] of writes) this.#items.set(id, [version]);
  }

  /** Deploys the next version. Its first attempts may fail or be interrupted, each among concurrent requests. */
  async #upgrade() {
    const [{ random }, upgrades] = [this, this.#upgrades];
    const bytes = random.pick(100, 100, 100, 6_000);
    const writes = Array.from({ length: LANES }, (_, lane) => this.#writes(lane, 2, random.pick(1, BATCH), bytes)).flat();
    this.#expectUpgrade(upgrades.versions.push(writes) - 1);
    // A block would wait forever for a timer that the upgrade has set outside it.
    Object.assign(upgrades, { hasReturned: false, sleepsAt: random.pick(undefined, random.below(writes.length)) });
    await this.#reset();
    const faults = [
      () => ({ failsAt: random.below(writes.length) }),
      () => ({ interruption: { at: [1 + random.below(writes.length + 4), random.below(40)] } }),
      ...(this.hasTerminations ? [() => ({ interruption: { crossing: crossingOf(random) } })] : []),
    ];
    for (let left = random.below(4); left > 0; left -= 1) await this.#attemptUpgrade(random.pick(...faults)());
    await this.#attemptUpgrade({});
    await this.#compare();
    upgrades.sleepsAt = undefined;
    const [version] = await this.#alone(['version']);
    check(version === upgrades.versions.length, `the version is ${version} after the upgrade`);
  }

  async #attemptUpgrade({ failsAt, interruption }) {
    const [{ random }, upgrades] = [this, this.#upgrades];
    this.log.push(`  attempt ${JSON.stringify({ failsAt, interruption, sleepsAt: upgrades.sleepsAt })}`);
    Object.assign(upgrades, { failsAt, interruption, mayFail: (failsAt ?? interruption) !== undefined });
    const requests = Array.from({ length: 1 + random.below(LANES) }, (_, lane) => this.#request(lane, undefined));
    for (const request of requests) {
      request.operations = [['get', this.#ids(request.lane, 1)], ...request.operations.slice(0, 3)];
      if (request.within === 'block' && upgrades.sleepsAt !== undefined) request.within = 'method';
    }
    await this.#sendAll(requests, interruption !== undefined);
    if (!upgrades.mayFail) return;
    upgrades.interruption = undefined;
    if (interruption !== undefined || random.chance(0.5)) await this.#reset();
    const codes = async () => (await this.#alone(['status']))[0].problems.map(({ code }) => code);
    if (failsAt !== undefined) {
      const isReported = (await codes()).includes('upgradeFailed');
      check(isReported || upgrades.hasReturned, 'status() does not report the failed upgrade');
      if (isReported) this.reached.push('a failed upgrade');
    }
    upgrades.failsAt = undefined;
    // A delivery to `onStream()` may have started another attempt.
    while ((await codes()).includes('upgrading')) await scheduler.wait(5);
    world.aheadMs += UPGRADE_RETRY_MS;
  }

  /** A first checkpoint and a cleanup retain no earlier state. So often, a rollback is to meet one of them. */
  #rollback(size, bytes) {
    const { random } = this;
    const operations = this.#writes(0, 8 + random.below(20), size, bytes);
    return { lane: 0, within: 'transaction', operations, end: random.pick('throw', 'rollback') };
  }

  async #step(isFirst) {
    const { random } = this;
    if (this.hasTerminations && !isFirst && random.chance(0.4)) return this.#terminate();
    const event = isFirst ? 'start' : random.pick(...EVENTS.split(' '));
    this.log.push(event);
    if (event === 'start') await this.#sendAll([{ lane: 0, within: 'method', operations: this.#writes(0, 3, 10, 300) }]);
    if (event === 'day') world.aheadMs += DAY_MS;
    if (event === 'wake') await this.#wake();
    if (event === 'reset') this.#place();
    if (event === 'restore' && this.binding !== 'LEGACY') return this.#restore();
    // Without SQLite, another tenant's termination can fail any attempt.
    const mayUpgrade = this.binding === 'SHOP' || (this.binding === 'LEGACY' && !this.hasTerminations);
    if (event === 'upgrade' && mayUpgrade) return this.#upgrade();
    if (event === 'compare') await this.#compare();
    if (event === 'delete' && random.chance(0.5)) return this.#deleteAll();
    const sleepsInside = random.chance(0.5);
    const requests = Array.from({ length: 1 + random.below(LANES) }, (_, lane) => this.#request(lane, sleepsInside));
    if (['start', 'day'].includes(event) && this.binding !== 'LEGACY' && random.chance(0.5))
      requests[0] = event === 'start' ? this.#rollback(10, 8_000) : this.#rollback(1, 100);
    const last = requests.at(-1);
    if (event === 'reset') Object.assign(last, { within: 'reset', end: undefined, at: this.#moment() });
    // A sleep that outlasts its transaction would be a timer outside.
    for (const request of requests)
      if (request.at) request.operations = request.operations.filter(([name]) => name !== 'sleep');
    last.isAlarm = event === 'alarm' && this.binding !== 'PLAIN' && last.within !== 'client';
    this.store.addTo(requests);
    await this.#sendAll(requests, event === 'reset');
    if (event === 'reset') await restart(this.namespace, this.name);
  }

  /** Terminates the object among concurrent requests, and sometimes again while it loads. */
  async #terminate() {
    const { random, settings } = this;
    this.log.push('terminate');
    this.#place();
    const requests = Array.from({ length: 1 + random.below(LANES) }, (_, lane) => this.#request(lane, undefined));
    Object.assign(requests.at(-1), { within: 'reset', end: undefined, at: [0, 0], crossing: crossingOf(random) });
    this.store.addTo(requests);
    await this.#sendAll(requests, true);
    await restart(this.namespace, this.name);
    if (random.chance(0.3)) {
      settings.loadCrossings = [crossingOf(random)];
      // The second one ends an object whose load had fewer crossings.
      while (settings.loadCrossings.length > 0) await this.#reset();
      await this.#reset();
    }
    await this.#compare();
  }

  async #sendAll(requests, isReset = false) {
    for (const { operations, earlierCalls, ...request } of requests)
      this.log.push(
        `  ${JSON.stringify(request)} ${operations
          .map(([name]) => name)
          .join(' ')
          .replace(/(write )(write )+/g, 'writes ')}`,
      );
    await this.store.during(() => this.#sendAndApply(requests, isReset));
  }

  async #sendAndApply(requests, isReset) {
    const outcomes = await Promise.allSettled(requests.map((request) => this.#send(request)));
    for (const [at, { status, value, reason }] of outcomes.entries()) {
      if (requests[at].within === 'transaction' && this.#isRejected(reason?.message)) continue;
      check(status === 'fulfilled' || (isReset && !/waited for too long/.test(reason)), `lane ${at} has failed: ${reason}`);
      this.#apply(requests[at], value, isReset);
    }
  }

  /** It follows a write within one request, so it can meet that write's checkpoint. */
  async #deleteAll() {
    const after = this.#writes(0, 2, BATCH, 300);
    const operations = [...this.#writes(0, this.random.below(10), BATCH, 3_000), ['deleteAll'], ...after];
    const within = this.random.pick('block', 'method');
    this.log.push(`  deleteAll ${within}`);
    const results = await this.#object.run({ within, operations });
    for (const { error } of results) check(error === undefined, `beside deleteAll(), a request has failed: ${error}`);
    [this.#items, this.#notes, this.#wasDeleted] = [new Map(), new Map(), true];
    this.#expectUpgrade(0);
    this.#apply({ lane: 0, operations: after }, results.slice(-after.length), false);
  }

  async #finish() {
    this.log.push('finish');
    await this.#compare();
    // An engine that has taken a checkpoint is not kept, so few wakes of a busy history continue. Among these, the later ones do.
    for (const id of [0, 3, 6]) await this.#put(id).then(() => this.#reset(this.settings.isolate));
    await this.#compare();
    await this.#reset(1 - this.settings.isolate);
    const items = await this.#compare();
    const [index, problems, status] = await this.#alone(['scanIndex'], ['verify'], ['status']);
    const isSame = (pairs) => pairs.length === items.size && pairs.every(([id, version]) => items.get(id) === version);
    check(isSame(index), 'the index differs from its table');
    check(problems.length === 0, `verify() has found ${JSON.stringify(problems)}`);
    // The archive of a deleted database is a second history, and the clock's steps delay uploads and stream records.
    const unexpected = status.problems.filter(({ code }) => !/^(archive|stream)/.test(code));
    check(unexpected.length === 0, `status() reports ${JSON.stringify(unexpected)}`);
    if (!this.settings.hasArchive || this.#wasDeleted) return;
    await connect(this.namespace, this.name).flushArchive({ restart: this.#wasRestored });
    const copy = connect(this.namespace, `${this.name}-copy`);
    await copy.restore({ from: this.name });
    while ((await copy.status()).restore !== undefined) await scheduler.wait(10);
    check(isSame(await REQUESTS.scan(copy.documentClient())), 'the restored archive differs from the database');
    await this.namespace.getByName(`${this.name}-copy`).destroy({ archive: 'delete' });
  }

  async #storeStep() {
    const isReset = this.random.chance(0.1);
    await this.#sendAll(this.store.requests(isReset), isReset);
    if (isReset) await restart(this.namespace, this.name);
  }

  /** A history of the store alone, which has many more calls and sections in the same time. */
  async runStore() {
    this.store.hasTimers = true;
    for (let step = 0; step < STORE_STEPS; step += 1) await unlessHung(this.#storeStep());
    await this.#destroy();
  }

  async run(steps) {
    for (let step = 0; step < steps; step += 1) await unlessHung(this.#step(step === 0));
    await unlessHung(this.#finish());
    await this.#destroy();
  }

  async #destroy() {
    await this.store.destroy();
    if (this.binding !== 'PLAIN') await this.#object.destroy(this.settings.hasArchive ? { archive: 'delete' } : undefined);
  }
}
