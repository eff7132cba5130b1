// Two processes that share a directory, on a machine that is suspended between the visits. The follower gets the requests.

import { Machine } from '../../../../support/fake-machine.mjs';
import { Network } from '../../../../support/fake-sockets.mjs';
import { Volume } from '../../../../support/fake-volume.mjs';
import { host } from '../../../model/host.mjs';
import { load } from '../../../support/compiled.mjs';
import { simulateFollowers } from '../../../support/platform.mjs';
import { drainAll, FREEZE_MS, SimulatedDeployment } from '../simulated.mjs';
import { TEMPLATE } from '../tables.mjs';

const ROOT = '/data';
/** The owner's heartbeat and the follower's polls, which never end. */
const HEARTBEAT = /\/(LOCK[\w.]*|entries)$/;

/** Each opening names a path of its own, which stands for its process. Openings of one path in one thread would wait for each other. */
const processes = new Map();
// The entry provides the real followers, which this module then replaces.
await load('entries/node.js');
await simulateFollowers((openWithFollowers, settings, seed) =>
  openWithFollowers({ ...settings, storage: { directory: ROOT } }, seed, processes.get(settings.storage.directory)),
);

const wait = () => host.sleep(0.1);

class CountingVolume extends Volume {
  constructor(costs) {
    super();
    this.costs = costs;
  }

  fitting(inode, position, length) {
    if (inode !== this.find(`${ROOT}/LOCK`)) this.costs.writtenBytes += length;
    return super.fitting(inode, position, length);
  }
}

export default class Followers extends SimulatedDeployment {
  #volume = new CountingVolume(this.costs);
  #machine = new Machine(this.#volume, { name: 'a', isLocal: true, wait });
  #network = new Network({ wait, cut: () => 0 });
  /** `{ process, db }` of the owner, and of the follower. */
  #instances = [];
  #subscriptions;

  async #start() {
    const process = this.#machine.spawn();
    process.net = this.#network.netOf(process);
    process.onCall = process.onBlockingCall = (_, path) => {
      if (!HEARTBEAT.test(path)) this.costs.calls += 1;
    };
    const directory = `/process/${processes.size}`;
    processes.set(directory, process);
    const db = await this.Snowglobe.open({ storage: { directory, followers: true }, template: TEMPLATE });
    this.#instances.push({ process, db });
  }

  /** A rolling restart, with a failover for each process. */
  async deploy() {
    for (const old of [this.#instances[0], this.#instances[1]]) {
      await this.#start();
      if (old === undefined) continue;
      await old.db.close();
      old.process.kill();
      this.#instances.shift();
    }
    this.#subscriptions = this.subscribe(this.#instances[1].db);
  }

  async visit(work) {
    const databases = this.#instances.map(({ db }) => db);
    await work({ doc: databases[1].documentClient(), databases, drain: () => drainAll(this.#subscriptions) });
    await host.sleep(FREEZE_MS);
  }

  storedValues() {
    return this.#volume.copy(ROOT).values();
  }
}
