// A directory on a volume that two machines share. The package's own file and lock code runs on the host of fake-machine.mjs.

import { Machine } from '../../../support/fake-machine.mjs';
import { systemError, Volume } from '../../../support/fake-volume.mjs';
import { scaled } from '../../../support/scale.mjs';
import { load } from '../../support/compiled.mjs';
import { capabilitiesOf } from '../config.mjs';
import { checkCopyBack } from '../copy-back.mjs';
import { Deployment } from '../deployment.mjs';
import { host } from '../host.mjs';
import { switches } from '../patches.mjs';
import { clientOf, STEPS, traffic } from '../steps.mjs';
import { VolumeFaults } from '../volume-faults.mjs';

const ROOT = '/data';
const NEEDS_SPACE = ['write', 'writeFile', 'mkdir'];

export default class Directory extends Deployment {
  static seeds = scaled([0, 2, 3, 4, 7, 8], 12);
  static upgradeSeeds = [0, 6];
  static scenarioCoverage = [...Deployment.scenarioCoverage, 'torn writes', 'failed flushes', 'rejected copies'];
  static capabilities = capabilitiesOf('directory');
  static features = { takeovers: 0.8, powerFailures: 0.6, regions: 0.15, relaxed: 0.15, checkpoints: 0.1, manyItems: 0.02 };

  static async load() {
    await Deployment.load();
    Directory.modules = {
      ...(await load('entries/node.js')),
      ...(await load('hosts/directory/folder.js')),
      ...(await load('database/storage/revocable-lock.js')),
    };
  }

  steps = {
    anotherInstance: { weight: 3, needs: 'takeovers', run: (_, owner) => this.#contend(owner) },
    suspend: { weight: 6, needs: 'takeovers', run: (_, owner) => this.#suspend(owner) },
    suspendNewOwner: { weight: 2, needs: 'takeovers', run: () => this.#suspendNewOwner() },
    deleteLock: { weight: 3, needs: 'takeovers', run: (_, owner) => this.#deleteLock(owner) },
    replaceByCopy: { weight: 2, needs: 'takeovers', run: () => this.#replaceByCopy() },
    copyBack: { weight: 3, needs: 'restarts', run: (world) => checkCopyBack(world, this.#volume, ROOT, Directory.modules) },
    powerFailure: { weight: 4, needs: 'powerFailures', run: () => this.#losePower() },
  };
  #volume;
  #machines;
  #faults;
  #processes = new Map();
  #locks = new Map();
  #outages = new Set();
  /** `{ instance, name, calls }`: suspends the instance after so many more calls of that name. */
  #breakpoint;

  constructor(world) {
    super(world);
    const { has, config, random } = world;
    config.platform = random.pick(['linux', 'linux', 'darwin', 'win32']);
    config.callMs = random.pick([0.02, 0.02, 1]);
    switches.alwaysBlocks = config.alwaysBlocks = world.seed % 2 === 1;
    // The machines are then containers on one kernel.
    config.isLocal = world.chance(0.5);
    // With relaxed durability a former owner acknowledges writes that it cannot store. Two processes would each have a witness of their own.
    has.takeovers &&= !has.relaxed && !has.strong;
    if (has.takeovers) this.maxInstances = 2;
    const wait = () => host.sleep((0.5 + random.next()) * config.callMs);
    const { platform, isLocal } = config;
    const isWindows = platform === 'win32';
    // A brief lock is no disturbance: it must fail no request.
    config.scannedShare = isWindows ? random.pick([0, 0.1, 0.5]) : 0;
    config.delaysDeletions = isWindows && world.chance(0.6);
    this.#volume = new Volume({
      ignoresCase: platform !== 'linux',
      reservesNames: isWindows,
      delaysDeletions: config.delaysDeletions,
      scanMs: () => (isWindows && world.chance(config.scannedShare) ? random.pick([1, 5, 60]) : 0),
    });
    this.#machines = ['a', 'b'].map((name) => new Machine(this.#volume, { name, platform, isLocal, wait }));
    this.#faults = new VolumeFaults(world, this.#volume, this.#machines);
    Object.assign(this.steps, this.#faults.steps('powerFailures'));
  }

  async open(instance, { region, ...options }, regions) {
    const { world } = this;
    const { DirectoryStorage, Folder, lockOf, Snowglobe } = Directory.modules;
    const machine = world.random.pick(this.#machines);
    // An unrelated process, which may get the id of a dead owner.
    if (world.chance(0.4)) machine.spawn();
    const process = machine.spawn(world.random.pick([{}, {}, { isDeno: true }, { thread: 1 }]));
    process.onCall = (name, path) => this.#onCall(instance, name, path);
    process.onBlockingCall = (name, path) => path.includes('/entries/') && this.#onCall(instance, name, path);
    process.onFlush = (path) => this.#faults.onFlush(path, this.#outageKinds.includes('flaky'));
    this.#processes.set(instance, process);
    world.detail(`${instance.name} is ${JSON.stringify(process.identity)}${process.deno ? ' in Deno' : ''}`);
    // As for the option `{ directory }`, or as by `DirectoryStorage.open()`.
    const isOption = world.chance(0.7);
    const folder = await Folder.open(ROOT, isOption, process);
    this.#locks.set(instance, lockOf(folder));
    const all = { ...options, storage: isOption ? folder : new DirectoryStorage(folder) };
    return world.has.regions ? Snowglobe.openRegions(regions, all) : Snowglobe.open({ ...all, region });
  }

  crash(instance) {
    this.#processes.get(instance).kill();
  }

  inject(kind) {
    const outage = { kind };
    this.#outages.add(outage);
    return () => this.#outages.delete(outage);
  }

  limitSpace(freeBytes) {
    this.#volume.quotaBytes = this.#volume.usedBytes + freeBytes;
  }

  storedValues() {
    return this.#volume.copy(ROOT).values();
  }

  get #outageKinds() {
    return [...this.#outages].map(({ kind }) => kind);
  }

  #onCall(instance, name, path) {
    const { world } = this;
    // Heartbeats would fill the trace, and attract most crashes.
    if (!/\/(LOCK|entries)$/.test(path)) {
      world.detail(`${instance.name} ${name} ${path}`);
      const point = this.#breakpoint;
      if (point?.instance === instance && point.name === name && point.calls-- === 0) this.#pause(instance);
      if (world.chance(0.3)) world.noteStorageCall(`${name} ${path}`);
    }
    const kinds = this.#outageKinds;
    if (kinds.includes('down') || (kinds.includes('flaky') && world.chance(0.05))) throw systemError('EIO', path);
    if (kinds.includes('full') && NEEDS_SPACE.includes(name)) throw systemError('ENOSPC', path);
    return kinds.includes('slow') ? host.sleep(world.random.next() * 50) : undefined;
  }

  async #contend(owner) {
    const { world } = this;
    if (world.instances.length > 1) return;
    // An owner that found no room for the lock file excludes nobody, and is fenced instead.
    const isHealthy = !owner.isDisturbed && this.#locks.get(owner).isAcquired !== false;
    const other = await world.open();
    world.check(!(other && isHealthy && owner.isAlive), 'a second process has taken the lock of a running owner');
  }

  /** Until its first write, an owner has the same writer epoch as its successor, and so the same file names. */
  async #suspendNewOwner() {
    await this.world.closeAll();
    const owner = await this.world.open();
    if (owner) await this.#suspend(owner);
  }

  /** Suspends a process in the middle of its work, and resumes it once another one has had time to take over and write. */
  async #suspend(instance) {
    const { world } = this;
    const { random } = world;
    for (const other of world.instances) if (other !== instance) world.crash(other);
    world.disturb();
    this.#breakpoint = {
      instance,
      name: random.pick(['write', 'rename', 'rename', 'open']),
      calls: random.below(random.pick([2, 8])),
    };
    this.#work(instance);
    await host.sleep(200);
    this.#breakpoint = undefined;
    this.#pause(instance);
    const successor = await world.open();
    if (successor) this.#work(successor);
    await host.sleep(random.pick([1, 20, 1_000]));
    world.log(`resume ${instance.name}`);
    instance.isPaused = false;
    this.#processes.get(instance).resume();
    await this.#send(instance, 'get');
    traffic(world);
  }

  #send(instance, method) {
    const client = clientOf(this.world, instance, this.world.table('Orders'));
    return Promise.all(Array.from({ length: 6 }, () => client?.isConnected && client[method]()));
  }

  #work(instance) {
    if (this.world.has.compactions && this.world.chance(0.4)) STEPS.compact.run(this.world, instance);
    traffic(this.world);
  }

  #pause(instance) {
    if (!instance.isPaused) this.world.detail(`${instance.name} is suspended`);
    instance.isPaused = true;
    this.#processes.get(instance).suspend();
  }

  removeLockFile() {
    if (this.#volume.find(`${ROOT}/LOCK`)) this.#volume.remove(`${ROOT}/LOCK`);
  }

  async #deleteLock(owner) {
    const { world } = this;
    this.#dispossess();
    this.removeLockFile();
    if (world.instances.length > 1) world.crash(world.instances[0]);
    await this.#send(await world.open(), 'put');
    await this.#send(owner, world.random.pick(['get', 'put']));
  }

  /** The copy is current, so it has every acknowledged write, and also the owner's lock. */
  #replaceByCopy() {
    // It would not fit beside the files that are open.
    if (this.world.quota) return;
    this.#dispossess();
    const copy = this.#volume.copy(ROOT);
    this.#volume.remove(ROOT);
    this.#volume.restore(copy);
    traffic(this.world);
  }

  #dispossess() {
    this.world.disturb();
    for (const instance of this.world.instances) instance.needsReopening = true;
  }

  async #losePower() {
    const { world } = this;
    traffic(world);
    await host.sleep(world.random.next() * 30 * world.config.callMs);
    this.#faults.losePower();
  }
}
