// The tabs and workers of one site on IndexedDB, in the fake browser. Each seed ends with a sign-out.

import { browserOf, install } from '../../../support/fake-browser.mjs';
import { scaled } from '../../../support/scale.mjs';
import { load } from '../../support/compiled.mjs';
import { capabilitiesOf } from '../config.mjs';
import { Deployment } from '../deployment.mjs';
import { host } from '../host.mjs';
import { handOver, killNetworkProcess, reloadCutOffWorkers } from '../network-process.mjs';
import { stallOwner } from '../stalls.mjs';
import { STEPS, traffic } from '../steps.mjs';
import { TABS_STEPS, whileHidden } from '../tabs-steps.mjs';
import { UPGRADE_FAILURE } from '../upgrades.mjs';

install();
const { Snowglobe } = await load('entries/node.js');

/** Long enough for a failover after a failed opening, and for a worker to notice that it was away. */
const SETTLE_MS = 15_000;
const READ_TIMEOUT_MS = 30_000;
/** How long a tab is away. No user leaves a page and returns faster. */
const PAUSES_MS = [500, 1_500, 9_000, 20_000];
const LEASE_MS = 2_000;

export default class Tabs extends Deployment {
  static seeds = scaled([0, 2, 3, 4, 7, 8], 30);
  static upgradeSeeds = [6, 7];
  static capabilities = capabilitiesOf('browser', { untested: ['regions', 'cluster', 'keyChanges', 'clockChanges'] });
  static features = {
    webLocks: 0.8,
    freezes: 0.8,
    pageCache: 0.6,
    lostConnections: 0.5,
    outages: 0.3,
    fatalOutages: 0.1,
    relaxed: 0.1,
    upgrades: 0.3,
    checkpoints: 0.05,
    manyItems: 0.01,
  };
  static optInFeatures = ['staleLeaders', 'idleClearing', 'onlyPages', 'handovers'];

  location = { name: 'db' };
  isConcurrent = true;
  canLimitMemory = false;
  steps = {
    // Each new version closes the other tabs, so such openings do not overlap.
    anotherInstance: {
      weight: 14,
      run: (world) =>
        world.has.upgrades ? STEPS.anotherInstance.run(world) : world.spawn(async () => STEPS.anotherInstance.run(world)),
    },
    // Workers have a timer every second, which makes long waits expensive.
    wait: { weight: 6, run: (world) => host.sleep(world.random.below(9_000)) },
    // A frozen leader keeps its lock, so a follower steals it.
    freeze: this.#fault(10, 'freezes', (instance) => this.#pause(instance, 'freeze')),
    hide: this.#fault(6, 'pageCache', (instance) => this.#pause(instance, 'hide')),
    kill: this.#fault(5, 'crashes', (instance) => this.world.crash(instance)),
    powerLoss: this.#fault(1, 'crashes', () => {
      for (const instance of [...this.world.instances]) this.world.crash(instance);
      this.site.losePower();
    }),
    loseConnections: this.#fault(6, 'lostConnections', (instance) => {
      const page = this.#pages.get(instance);
      page.hasLostConnection = true;
      this.loseConnection(page.tab);
    }),
    killNetworkProcess: this.#fault(10, 'networkKills', () => killNetworkProcess(this.world)),
    removeFrames: this.#fault(10, 'networkKills', (instance) => this.tabOf(instance).document.removeFrames()),
    handOver: { weight: 40, needs: 'handovers', once: true, run: handOver },
    stallOwner: { weight: 40, needs: 'stalls', once: true, run: stallOwner },
    failUpgrade: { weight: 4, needs: 'upgrades', run: () => this.#failUpgrade() },
    ...TABS_STEPS,
  };
  #browser;
  /** By instance: its `tab`, its `options`, and what has happened to it. */
  #pages = new Map();
  #outages = new Set();
  /** The highest version that any tab has asked for, and the highest whose upgrade has written. Infinite for a sign-out. */
  #requested = 0;
  #required = 0;

  constructor(world) {
    super(world);
    const { has, config, random } = world;
    // A failover loses relaxed writes, and a named subscription runs in every tab.
    this.maxInstances = has.relaxed ? 1 : 5;
    has.namedSubscriptions &&= has.relaxed;
    config.abortRule = random.pick(['any', 'last', 'none']);
    const isOut = (kind) => [...this.#outages].some((outage) => outage.kind === kind);
    this.#browser = this.scheduler = Object.assign(browserOf(world.seed), {
      abortRule: config.abortRule,
      hasLocks: has.webLocks === true,
      commitNeedsTab: has.stalls === true,
      isFull: () => isOut('full'),
      isStorageDown: () => isOut('down') || (isOut('flaky') && world.chance(0.3)),
      onTransaction: (tab) => world.noteStorageCall(`a transaction of ${tab.name}`),
    });
  }

  /** All data of the site. */
  get site() {
    return this.#browser.databases;
  }

  get stored() {
    return this.site.get('snowglobe:db');
  }

  /** Each tab has the common channel and its own, and the leader has one for each follower. */
  channelCount(tabs) {
    return 3 * tabs - 1;
  }

  loseConnection(tab) {
    tab[this.world.random.pick(['loseConnections', 'closeConnections'])]();
  }

  pauseTab(instance, how) {
    return this.tabOf(instance)[how]();
  }

  deleteDatabase() {
    return Snowglobe.delete(this.location);
  }

  async open(instance, given) {
    const options = { ...given, ...this.location };
    const { world } = this;
    const { version = 0 } = options;
    const { staleLeaders, handovers, onlyPages } = world.has;
    const isWorker = options.storage === 'opfs' || staleLeaders || handovers || (!onlyPages && world.chance(0.25));
    const tab = Object.assign(this.#browser.tab(instance.name), { isWorker });
    this.#pages.set(instance, { tab, options, version });
    this.#requested = Math.max(this.#requested, version);
    // IndexedDB is not compressed by default.
    const db = await tab.run(() => Snowglobe.open({ ...(world.has.compressible && { compression: true }), ...options }));
    this.#required = Math.max(this.#required, version);
    // If an outage keeps all tabs from opening the database, their live queries end.
    const { setUnavailable } = db.backend;
    db.backend.setUnavailable = (reason) => {
      instance.needsReopening ||= instance.isDisturbed;
      setUnavailable.call(db.backend, reason);
    };
    db.on('versionchange', ({ newVersion }) => {
      if ((newVersion ?? Infinity) > this.#requested) world.report(`${tab.name} is closed for version ${newVersion}`);
      // The handler reloads the page.
      if (instance.isAlive) world.crash(instance, `at the change to version ${newVersion}`);
    });
    return db;
  }

  send(instance, call, request) {
    const { tab, version } = this.#pages.get(instance);
    const result = tab.run(call);
    if (version < this.#required && request !== undefined && !['close', 'flush'].includes(request.what)) {
      const report = () => this.world.report(`${tab.name} has outlived its database, and responds to ${request.what}`);
      result.then(report, () => {});
    }
    return result;
  }

  tabOf(instance) {
    return this.#pages.get(instance).tab;
  }

  crash(instance) {
    this.tabOf(instance).kill();
  }

  /** A killed tab runs no more code. The garbage collector frees its engine. */
  release() {}

  inject(kind) {
    const outage = { kind };
    const update = () => {
      this.#browser.isStorageBusy = [...this.#outages].some((one) => one.kind === 'slow');
    };
    update(this.#outages.add(outage));
    return () => update(this.#outages.delete(outage));
  }

  limitSpace(freeBytes) {
    this.#browser.quotaBytes = this.site.usedBytes + freeBytes;
  }

  storedValues() {
    return this.stored.values();
  }

  get lacksLock() {
    return !this.#browser.hasLocks;
  }

  async passTime(ms) {
    this.#browser.now += ms;
    await host.sleep(SETTLE_MS);
    return false;
  }

  /** A failover alone fails no request, except as docs/reference/guarantees.md says under "Failover". */
  outcomeOf(error, instance) {
    const { has } = this.world;
    const { version, hasLostConnection, wasPaused, tab } = this.#pages.get(instance);
    // A transaction that a lost connection has interrupted may have been stored, which a failover leaves in doubt.
    const isInDoubt = hasLostConnection || (tab.document.createdFrames > 0 && wasPaused);
    const mayCheckpoint =
      has.shortJournal ||
      has.checkpoints ||
      has.compactions ||
      has.manyItems ||
      has.indexChanges ||
      has.restores ||
      this.world.config.scenario;
    const isEnding = instance.isClosing || version < this.#requested;
    const isExcused = {
      InternalServerError: isEnding || isInDoubt || !has.webLocks || (wasPaused && mayCheckpoint),
      DatabaseClosedError: isEnding,
      StorageError: instance.isClosing && error.reason === 'taken',
    };
    return isExcused[error.name] ? 'unknown' : super.outcomeOf(error, instance);
  }

  async heal() {
    const { world } = this;
    await host.sleep(PAUSES_MS[0]);
    for (const instance of [...world.instances]) await this.#resume(instance);
    reloadCutOffWorkers(world);
    await host.sleep(SETTLE_MS);
    const findOutdated = () => world.instances.find((instance) => this.#pages.get(instance).version < this.#required);
    // A former leader rejoins after its last request has ended, which may wait for a read that hangs.
    if (world.has.readFaults && findOutdated() !== undefined) await host.sleep(READ_TIMEOUT_MS);
    const outdated = findOutdated();
    world.check(outdated === undefined, `${outdated?.name} has got no versionchange event`);
  }

  async audit() {
    const [{ world }, browser] = [this, this.#browser];
    world.check(browser.staleWrites.length === 0, `a former leader has written: ${browser.staleWrites}`);
    // A background event of the engine, such as an expiry, causes a status message.
    for (let attempt = 0, messages; messages !== browser.messages; attempt += 1) {
      world.check(attempt < 12, 'idle tabs keep sending messages');
      ({ messages } = browser);
      await host.sleep(10_000);
    }
    // Only a lock shows that a tab is gone.
    const isClean = browser.channels.size === this.channelCount(world.instances.length);
    world.check(isClean || !browser.hasLocks, `${world.instances.length} tabs have ${browser.channels.size} channels`);
  }

  /** Deletes or clears the database under traffic, while some tabs are away. The next user must find nothing of it. */
  async finish(leader) {
    const { world } = this;
    if (world.has.staleLeaders) return this.#replaceDatabase(leader);
    if (world.has.idleClearing) return this.#clearWhileIdle();
    while (world.instances.length < Math.min(3, this.maxInstances) && world.chance(0.8)) await world.open();
    const deleter = world.pickInstance();
    // The sign-out then goes through an iframe.
    if (world.has.networkKills && !world.instances.some((one) => this.tabOf(one).isWorker)) killNetworkProcess(world);
    await this.#startTraffic();
    for (const instance of world.instances.filter((one) => one !== deleter && world.chance(0.5))) {
      await this.#pause(instance, world.random.pick(['freeze', 'hide']));
    }
    this.#requested = Infinity;
    if (world.chance(0.5)) {
      world.log("the site's data is cleared");
      this.site.clearSiteData();
    } else await deleter.request('delete the database', () => this.deleteDatabase());
    if (world.chance(0.3)) {
      // The tabs find out by themselves. Within its lease, a leader that resumes may respond before it gets the `close` event.
      await host.sleep(LEASE_MS);
      this.#required = Infinity;
      await this.heal();
    }
    const tab = this.#browser.tab('the next user');
    for (let round = 0; round < 2; round += 1) {
      const db = await tab.run(() => Snowglobe.open(this.location));
      const { TableNames } = await tab.run(() => db.listTables());
      world.check(TableNames.length === 0, `the next user finds ${TableNames}`);
      this.#required = Infinity;
      await this.heal();
      await tab.run(() => db.close());
    }
    world.check(this.#browser.staleWrites.length === 0, `deleted data is written back: ${this.#browser.staleWrites}`);
  }

  /** No request reveals the loss, so only the end of the connection does. */
  async #clearWhileIdle() {
    this.#requested = Infinity;
    this.world.log("the site's data is cleared");
    this.#browser.databases.clearSiteData();
    await host.sleep(LEASE_MS);
    this.#required = Infinity;
    await this.heal();
  }

  /** Within its write lease, a leader reconnects to a new database, which has no mark for it. */
  async #replaceDatabase(leader) {
    const [{ world }, browser] = [this, this.#browser];
    this.#requested = Infinity;
    await whileHidden(world, leader, () => {
      world.log("the site's data is cleared");
      browser.databases.clearSiteData();
      return browser.tab('the next user').run(() => Snowglobe.open({ name: 'db' }));
    });
    await world.ledger.append(leader);
    this.#required = Infinity;
    await this.heal();
    world.check(browser.staleWrites.length === 0, `deleted data is written back: ${browser.staleWrites}`);
  }

  /** A step whose fault hits requests in flight, mostly in the leader. */
  #fault(weight, needs, inject) {
    const run = async (world) => {
      await this.#startTraffic();
      const owner = this.stored?.owner;
      const leader = world.instances.find((one) => one.isReady && this.#pages.get(one).tab === owner);
      const instance = (world.chance(0.6) && leader) || world.pickInstance();
      if (instance) await inject(instance);
    };
    return { weight, needs, run };
  }

  #startTraffic() {
    const { world } = this;
    world.random.pick([traffic, STEPS.ledgerTraffic.run])(world);
    return host.sleep(world.random.below(15));
  }

  async #pause(instance, wanted) {
    const { world } = this;
    const page = this.#pages.get(instance);
    // Such a worker cannot detect that it has missed messages: docs/reference/guarantees.md has this limit.
    const how = page.tab.isWorker && !world.has.webLocks ? 'freeze' : wanted;
    world.log(`${how} ${instance.name}`);
    instance.isPaused = page.wasPaused = true;
    await this.pauseTab(instance, how);
    page.pausedMs = host.elapsed;
    void host.sleep(world.random.pick(PAUSES_MS)).then(() => this.#resume(instance));
  }

  /** Its first request comes before any message that it has missed. */
  async #resume(instance) {
    const { world } = this;
    const { tab, pausedMs } = this.#pages.get(instance);
    if (!instance.isAlive || !tab.isFrozen || host.elapsed - pausedMs < PAUSES_MS[0]) return;
    world.detail(`${instance.name} resumes`);
    await (tab.isCached ? tab.show() : tab.thaw());
    instance.isPaused = false;
    world.spawn(() => world.ledger[world.random.pick(['read', 'append'])](instance));
  }

  /** An upgrade with `atomicUpgrade: false` writes, and then throws or is killed. The previous version must not open afterwards. */
  async #failUpgrade() {
    const { world } = this;
    if (world.isDisturbed || world.has.relaxed) return;
    const options = { ...this.#pages.get(world.pickInstance()).options, ...world.upgrades.options() };
    const { version, template } = options;
    if (version <= Math.max(1, this.#requested)) return;
    this.#requested = version;
    const [failing, old] = ['the failing upgrade', 'the old version'].map((name) => this.#browser.tab(name));
    const error = await new Promise((resolve) => {
      const upgrade = async (db) => {
        await db.documentClient().put({ TableName: template.TableName, Item: { id: -version } });
        this.#required = version;
        if (world.chance(0.5)) throw UPGRADE_FAILURE;
        await new Promise(() => resolve(UPGRADE_FAILURE));
      };
      failing.run(() => Snowglobe.open({ ...options, upgrade, atomicUpgrade: false })).then(resolve, resolve);
    });
    failing.kill();
    world.check(error === UPGRADE_FAILURE, `the upgrade to version ${version} ends with ${error}`);
    const outcome = await old
      .run(() => Snowglobe.open({ ...options, version: version - 1, upgrade: undefined }))
      .catch((cause) => cause);
    old.kill();
    world.check(
      outcome.reason === 'newer',
      `version ${version - 1} is not rejected after a failed upgrade: ${outcome.message}`,
    );
  }
}
