// What the deployments on a custom storage adapter have in common: processes that open the simulated disk.

import { capabilitiesOf } from './config.mjs';
import { Deployment } from './deployment.mjs';
import { Disk } from './disk.mjs';
import { GROWTH_STEPS } from './growth.mjs';
import { host } from './host.mjs';
import { interruptionSteps } from './interruptions.mjs';

const STRONG_TIMEOUT_MS = 2_000;
/** An open database looks at the clock every ten minutes. */
const WAKE_MS = 11 * 60_000;

export class DiskDeployment extends Deployment {
  static capabilities = capabilitiesOf('directory');
  static features = { steadyWrites: 0.05, shortOpenings: 0.05, interruptions: 0.4, manyInterruptions: 0.1 };

  #connections = new Map();

  constructor(world, { hasLock }) {
    super(world);
    const { has, config, random } = world;
    const isLarge =
      has.checkpoints ||
      has.manyItems ||
      has.steadyWrites ||
      has.shortOpenings ||
      has.callOrder ||
      has.quotas ||
      has.bursts ||
      has.hotRows;
    Object.assign(config, {
      hasLock,
      hasAppend: world.chance(0.6),
      maxValueBytes: random.pick([undefined, 60_000, isLarge ? 127_000 : random.pick([300, 2_000])]),
      storageMs: random.pick([0, 0, 1, 8]),
      supportsGetRange: has.callOrder && world.chance(0.7),
    });
    has.readers = has.salvage = !has.regions;
    // History keeps every replaced item, so storage grows with what is written.
    has.history &&= !has.steadyWrites && !has.shortOpenings;
    // Compression would hide any growth.
    has.compressible &&= !has.steadyWrites && !has.shortOpenings;
    // With relaxed durability a former owner acknowledges writes that it cannot store. Two processes would each have a witness of their own.
    if (!hasLock && !has.relaxed && !has.strong) this.maxInstances = 3;
    this.steps = { ...GROWTH_STEPS, ...interruptionSteps(has, this.maxInstances > 1) };
    this.disk = new Disk(world);
  }

  open(instance, { region, ...options }, regions) {
    const { Snowglobe } = this.constructor.entry;
    const connection = this.disk.connect(instance.name);
    this.#connections.set(instance, connection);
    const all = { ...options, storage: this.adapterOf(connection) };
    return this.world.has.regions ? Snowglobe.openRegions(regions, all) : this.openDatabase({ ...all, region }, instance);
  }

  openDatabase(options, _instance) {
    return this.constructor.entry.Snowglobe.open(options);
  }

  /** Without `getRange`, concurrent requests mostly share the read of one part. */
  adapterOf({ adapter }) {
    if (!this.world.config.supportsGetRange) return adapter;
    const getRange = async (key, offset, length) => (await adapter.get(key))?.subarray(offset, offset + length);
    return { ...adapter, supportsGetRange: true, getRange };
  }

  crash(instance) {
    this.#connections.get(instance).kill();
  }

  /** An outage hits one region, or all. */
  inject(kind) {
    const { world, disk } = this;
    const prefix = world.has.regions && world.chance(0.8) ? `db@${world.random.pick(world.config.regions)}/` : 'db';
    const outage = { prefix, kind };
    world.detail(`the outage hits ${prefix}`);
    disk.outages.add(outage);
    return () => disk.outages.delete(outage);
  }

  /** Requests for one item of a STRONG table take turns, so between distant regions a few of them exceed the timeout. */
  outcomeOf(error, instance, { what, sentMs }) {
    const isOverdue = instance.hasDistantRegions && what.includes(' Stock ') && host.elapsed - sentMs >= STRONG_TIMEOUT_MS - 1;
    return isOverdue && error.name === 'InternalServerError' ? 'unknown' : super.outcomeOf(error, instance);
  }

  limitSpace(freeBytes) {
    this.disk.quotaBytes = this.disk.bytes + freeBytes;
  }

  storedValues() {
    return this.disk.chunks;
  }

  async passTime(ms) {
    await super.passTime(ms);
    await host.sleep(WAKE_MS);
    return this.world.instances.length > 0;
  }

  /** For the features `readers` and `salvage`. */
  newAdapter() {
    return this.adapterOf(this.disk.connect('a reader'));
  }
}
