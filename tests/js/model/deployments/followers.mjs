// Processes that share a directory with `followers`, in half of the seeds with an archive. The package's own lock, handshake and frames
// run on fake-machine.mjs and fake-sockets.mjs.

import { Machine } from '../../../support/fake-machine.mjs';
import { Network } from '../../../support/fake-sockets.mjs';
import { systemError, Volume } from '../../../support/fake-volume.mjs';
import { scaled } from '../../../support/scale.mjs';
import { simulateFollowers } from '../../support/platform.mjs';
import { ArchiveModel } from '../archive.mjs';
import { capabilitiesOf } from '../config.mjs';
import { Deployment } from '../deployment.mjs';
import { host } from '../host.mjs';
import { switches } from '../patches.mjs';
import { STEPS, traffic } from '../steps.mjs';
import { VolumeFaults } from '../volume-faults.mjs';

const ROOT = '/data';
const NEEDS_SPACE = ['write', 'writeFile', 'mkdir'];
/** Long enough for a takeover after a failed one. */
const SETTLE_MS = 15_000;

/** Each opening names a path of its own, which stands for its process. Openings of one path in one thread would wait for each other. */
const hosts = new Map();

export default class Followers extends Deployment {
  static seeds = scaled([1, 2], 7);
  static upgradeSeeds = [0, 7];
  /** In 13, owners commit within their calls. */
  static regressionSeeds = [13, 72];
  /** In 3800545, a process that has once waited for an owner has to wait for another. */
  static smallSegmentRegressionSeeds = [3800545];
  static scenarioCoverage = ['killed owners', 'displaced owners', 'restores', 'torn writes', 'failed flushes'];
  static optInScenarios = ['longSleeps', 'hotRows', 'bursts'];
  static capabilities = capabilitiesOf('followers', {
    untested: ['cluster', 'keyChanges', 'clockChanges', 'backups', 'namedSubscriptions'],
  });
  static features = {
    archive: 0.5,
    suspensions: 0.8,
    outages: 0.3,
    fatalOutages: 0.1,
    upgrades: 0.3,
    checkpoints: 0.05,
    manyItems: 0.01,
  };

  static async load() {
    await Deployment.load();
    await ArchiveModel.load();
    await simulateFollowers((openWithFollowers, settings, seed) =>
      openWithFollowers({ ...settings, storage: { directory: ROOT } }, seed, hosts.get(settings.storage.directory)),
    );
  }

  isConcurrent = true;
  maxInstances = 4;
  canLimitMemory = false;
  steps = {
    anotherInstance: { weight: 14, run: STEPS.anotherInstance.run },
    // Followers poll the lock, which makes long waits expensive.
    wait: { weight: 4, run: (world) => host.sleep(world.random.below(9_000)) },
    suspend: this.#fault(10, 'suspensions', (instance) => this.#suspend(instance)),
    deleteLock: this.#fault(2, 'suspensions', () => this.#volume.find(`${ROOT}/LOCK`) && this.#volume.remove(`${ROOT}/LOCK`)),
    disconnect: this.#fault(3, 'suspensions', (instance) => this.network.disconnect(this.#peers.get(instance).process)),
    kill: this.#fault(8, 'crashes', (instance) => {
      if (instance === this.#owner) this.world.count('killed owners');
      this.world.crash(instance);
    }),
    powerFailure: this.#fault(1, 'crashes', () => this.#faults.losePower()),
  };
  #volume = new Volume({});
  #machine;
  #faults;
  #archive;
  /** By instance: `{ process, version, db, wasSuspended }`. */
  #peers = new Map();
  #outages = new Set();
  #ownerSuspensions = [];
  #requestedVersion = 0;

  constructor(world) {
    super(world);
    const { config, has, random } = world;
    config.platform = random.pick(['linux', 'linux', 'darwin']);
    config.callMs = random.pick([0.02, 1]);
    switches.alwaysBlocks = config.alwaysBlocks = world.seed % 5 === 3;
    const wait = () => host.sleep((0.5 + random.next()) * config.callMs);
    this.#machine = new Machine(this.#volume, { name: 'a', platform: config.platform, isLocal: true, wait });
    this.network = new Network({ wait, cut: (length) => (world.chance(0.2) ? random.below(length) : 0) });
    if (has.archive && !has.callOrder) this.#archive = new ArchiveModel(world);
    this.#faults = new VolumeFaults(world, this.#volume, [this.#machine]);
    Object.assign(this.steps, this.#archive?.steps, this.#faults.steps('crashes'));
  }

  async open(instance, options) {
    const { world } = this;
    const process = this.#machine.spawn(world.random.pick([{}, {}, { isDeno: true }, { thread: 1 }]));
    process.net = this.network.netOf(process);
    process.onCall = (name, path) => this.#onCall(instance, name, path);
    process.onBlockingCall = (name, path) => path.includes('/entries/') && this.#onCall(instance, name, path);
    process.onFlush = (path) => this.#faults.onFlush(path, this.#outageKinds.includes('flaky'));
    const peer = { process, version: options.version ?? 0 };
    this.#peers.set(instance, peer);
    this.#requestedVersion = Math.max(this.#requestedVersion, peer.version);
    const directory = `/process/${hosts.size}`;
    hosts.set(directory, process);
    const archive = this.#archive && { archive: this.#archive.optionFor(instance) };
    const opening = Deployment.entry.Snowglobe.open({ ...options, ...archive, storage: { directory, followers: true } });
    const db = await opening.finally(() => hosts.set(directory, undefined));
    // If an outage keeps all processes from opening the database, their live queries end.
    const { setUnavailable } = db.backend;
    db.backend.setUnavailable = (reason) => {
      instance.needsReopening ||= instance.isDisturbed;
      setUnavailable.call(db.backend, reason);
    };
    db.on('versionchange', ({ newVersion }) => {
      if (!instance.isAlive) return;
      if ((newVersion ?? Infinity) > this.#requestedVersion)
        world.report(`${instance.name} is closed for version ${newVersion}`);
      world.crash(instance, `at the change to version ${newVersion}`);
    });
    peer.db = db;
    return db;
  }

  get #owner() {
    return this.world.instances.find((instance) => instance.isReady && this.#peers.get(instance).db.backend.session);
  }

  tabOf(instance) {
    return { kill: () => this.crash(instance) };
  }

  crash(instance) {
    const { process } = this.#peers.get(instance);
    process.kill();
    this.network.disconnect(process);
  }

  inject(kind) {
    const outage = { kind };
    this.#archive?.noteOutage(kind);
    this.#outages.add(outage);
    return () => this.#outages.delete(outage);
  }

  limitSpace(freeBytes) {
    this.#volume.quotaBytes = this.#volume.usedBytes + freeBytes;
  }

  storedValues() {
    return this.#volume.copy(ROOT).values();
  }

  /** A failover alone fails no request, except as docs/reference/guarantees.md says. The timers of a suspended process keep running here. */
  outcomeOf(error, instance, { sentMs }) {
    const { version, wasSuspended } = this.#peers.get(instance);
    const isEnding = instance.isClosing || version < this.#requestedVersion;
    // One takeover fits into the ten seconds that a follower waits for an owner, but two do not.
    const hasMetTwo = this.#ownerSuspensions.filter(({ endMs }) => endMs > sentMs - 10_000).length >= 2;
    const hasTimedOut = (wasSuspended || hasMetTwo) && error.cause?.reason === 'busy';
    const isExcused = {
      InternalServerError: isEnding || hasTimedOut,
      ServiceUnavailable: hasTimedOut,
      DatabaseClosedError: isEnding,
    };
    return isExcused[error.name] ? 'unknown' : super.outcomeOf(error, instance);
  }

  async heal() {
    for (const instance of this.world.instances) this.#resume(instance);
    await host.sleep(SETTLE_MS);
  }

  audit(_instance, isLast) {
    const { world, network } = this;
    const expected = 2 * (world.instances.length - 1);
    world.check(network.sockets.size === expected, `${world.instances.length} processes have ${network.sockets.size} sockets`);
    return this.#archive?.audit(this.#owner, isLast);
  }

  finish(instance) {
    return this.audit(instance, true);
  }

  get #outageKinds() {
    return [...this.#outages].map(({ kind }) => kind);
  }

  #onCall(instance, name, path) {
    const { world } = this;
    // Heartbeats and polls would fill the trace, and attract most crashes.
    if (!/\/(LOCK|entries)$/.test(path)) {
      world.detail(`${instance.name} ${name} ${path}`);
      if (world.chance(0.3)) world.noteStorageCall(`${name} ${path}`);
    }
    const kinds = this.#outageKinds;
    if (kinds.includes('down') || (kinds.includes('flaky') && world.chance(0.05))) throw systemError('EIO', path);
    if (kinds.includes('full') && NEEDS_SPACE.includes(name)) throw systemError('ENOSPC', path);
    return kinds.includes('slow') ? host.sleep(world.random.next() * 50) : undefined;
  }

  /** A step whose fault hits requests in flight, mostly in the owner. */
  #fault(weight, needs, inject) {
    const run = async (world) => {
      world.random.pick([traffic, STEPS.ledgerTraffic.run])(world);
      await host.sleep(world.random.next() * 8 * world.config.callMs);
      const instance = (world.chance(0.7) && this.#owner) || world.pickInstance();
      if (instance) await inject(instance);
    };
    return { weight, needs, run };
  }

  async #suspend(instance) {
    const { world } = this;
    const [peer, wasOwner] = [this.#peers.get(instance), instance === this.#owner];
    world.log(`suspend ${instance.name}`);
    instance.isPaused = peer.wasSuspended = true;
    peer.process.suspend();
    STEPS.ledgerTraffic.run(world);
    const ms = world.random.pick([500, 6_500, 9_000, 9_000]);
    if (wasOwner && ms > 500) this.#ownerSuspensions.push({ endMs: host.elapsed + ms });
    await host.sleep(ms);
    if (wasOwner && this.#owner) world.count('displaced owners');
    this.#resume(instance);
  }

  /** Its first request comes before any event that it has missed. */
  #resume(instance) {
    const { world } = this;
    if (!instance.isPaused || !instance.isAlive) return;
    world.detail(`${instance.name} resumes`);
    instance.isPaused = false;
    world.spawn(() => world.ledger[world.random.pick(['read', 'append'])](instance));
    this.#peers.get(instance).process.resume();
  }
}
