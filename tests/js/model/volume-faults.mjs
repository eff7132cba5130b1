// Power failures and failed flushes of a fake volume. The deployments `directory` and `followers` share them.

import { systemError } from '../../support/fake-volume.mjs';
import { host } from './host.mjs';
import { STEPS, traffic } from './steps.mjs';

/** Long enough for a commit, and for a retry of it. */
const COMMIT_MS = [30, 300, 3_000];

export class VolumeFaults {
  /** `{ pattern, skipped, count, strike }`: what happens at the next flushes of matching paths. */
  #aim;

  constructor(world, volume, machines) {
    Object.assign(this, { world, volume, machines });
  }

  /** `needs` is the feature that enables power failures. */
  steps(needs) {
    return {
      tornWrite: { weight: 6, needs, run: () => this.#tearWrite() },
      failedFlush: { weight: 3, needs, run: () => this.#failFlushes() },
    };
  }

  /** For `process.onFlush`. */
  onFlush(path, isFlaky) {
    const aim = this.#aim;
    if (aim?.pattern.test(path) && aim.skipped-- <= 0 && aim.count-- > 0) aim.strike(path);
    else if (isFlaky && this.world.chance(0.05)) this.#failFlush(path);
  }

  losePower(where) {
    this.world.crashAll(where);
    this.world.detail('the power fails');
    for (const machine of this.machines) machine.reboot();
    this.volume.losePower(this.world.random);
  }

  #failFlush(path) {
    this.world.detail(`the flush of ${path} fails`);
    this.world.count('failed flushes');
    throw systemError('EIO', path);
  }

  /** The power fails between a write and its flush. */
  async #tearWrite() {
    await this.#aimAtFlushes(1, (path) => {
      this.world.count('torn writes');
      this.losePower(`at the flush of ${path}`);
    });
  }

  /** The dropped data stays readable until the power fails, so this owner or the next one may build on it. */
  async #failFlushes() {
    const { world } = this;
    await this.#aimAtFlushes(world.random.pick([1, 1, 2, Number.POSITIVE_INFINITY]), (path) => {
      world.disturb();
      this.#failFlush(path);
    });
    await world.interrupt();
    if (world.instances.length === 0) await world.open();
    await this.#work();
    this.losePower();
  }

  async #aimAtFlushes(count, strike) {
    const { world } = this;
    const { random } = world;
    // The first commit of an owner begins a file.
    if (world.chance(0.5)) {
      await world.closeAll();
      await world.open();
    }
    const isCommit = world.chance(0.6);
    const skipped = random.below(isCommit ? 2 : 20);
    this.#aim = { pattern: isCommit ? /\/journal\/./ : /\/entries|^\/data$/, skipped, count, strike };
    const instance = world.pickInstance();
    if (!isCommit && instance && world.has.compactions) STEPS.compact.run(world, instance);
    await this.#work();
    this.#aim = undefined;
  }

  #work() {
    traffic(this.world);
    return host.sleep(this.world.random.pick(COMMIT_MS));
  }
}
