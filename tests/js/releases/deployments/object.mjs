// Each database is a simulated Durable Object, with an archive.

import { scaled } from '../../../support/scale.mjs';
import { SimulatedNamespace } from '../../cloudflare/simulated-namespace.mjs';
import { sleep, time } from '../../cloudflare/simulated-object.mjs';
import { host } from '../../model/host.mjs';
import { freeAllEngines } from '../../model/objects/engines.mjs';
import { templateOf } from '../application.mjs';
import { ObjectDeployment, SETTLE_MS } from '../object-deployment.mjs';

const UPGRADE_MS = 7_000;

export default class SimulatedObjects extends ObjectDeployment {
  static seeds = scaled([0, 127, 154], 40);
  #namespace = new SimulatedNamespace({});
  /** The storage and the alarm of each object between its turns. */
  #disks = new Map();
  #running;

  constructor() {
    super();
    freeAllEngines();
  }

  setClock(ms) {
    time.now = ms;
  }

  connect(turn) {
    const [{ name, release }, namespace] = [turn, this.#namespace];
    namespace.members = { template: templateOf(release), options: this.optionsOf(turn, () => sleep(UPGRADE_MS)) };
    this.#running = namespace.object(name);
    if (this.#disks.has(name)) this.#running.restore(this.#disks.get(name));
    this.#running.followClock();
    return namespace.build.connect(namespace, name);
  }

  alarmOf(name) {
    return this.#disks.get(name).alarm?.time;
  }

  settle() {
    return host.sleep(SETTLE_MS);
  }

  async end({ name }) {
    const object = this.#running;
    if (object === undefined) return;
    while (!object.isIdle) await host.sleep(1_000);
    this.#disks.set(name, object.bookmark());
    object.restore({ values: new Map() });
    this.#running = undefined;
  }
}
