// A tenant in a simulated Durable Object. Its ID differs in each namespace.

import { ID_TABLE } from '../../../../support/storage.mjs';
import { running } from '../../../cloudflare/simulated-isolate.mjs';
import { ROOT_NAME, SimulatedNamespace } from '../../../cloudflare/simulated-namespace.mjs';
import { host } from '../../../model/host.mjs';
import { freeAllEngines } from '../../../model/objects/engines.mjs';
import { TENANT } from '../world.mjs';

class Server extends SimulatedNamespace {
  constructor(world, id, splitBytes, days, files = []) {
    super({ template: ID_TABLE, splitBytes, id });
    this.world = world;
    this.days = days;
    this.root.id.name = TENANT;
    this.#configure();
    for (const [name, bookmark] of files) this.object(name).restore(bookmark);
  }

  object(name) {
    return super.object(name === ROOT_NAME || name === TENANT ? this.members.id : name);
  }

  #configure() {
    const storage = this.world.bucket.adapter(() => running.getStore().outputGate());
    this.members.options = { archive: { storage, days: this.world.daysOf(this) }, encryptionKey: this.world.keys };
  }

  /** Also restarts it. */
  async start() {
    this.#configure();
    this.crash();
    await host.sleep(1);
    await this.db.listTables({});
  }

  async restore(point) {
    const binding = { idFromName: (name) => (name === TENANT ? this.root.id : `id-of-${name}`), get: (id) => this.get(id) };
    await this.build.connect(binding, TENANT).restore(point);
    for (let polls = 0; polls < 20; polls += 1) {
      await host.sleep(5_000);
      const { restore, shards } = await this.db.status();
      if (restore?.state === 'failed') throw new Error(restore.error);
      if (restore === undefined && shards.every(({ isReachable }) => isReachable)) return;
    }
    throw new Error('the restore has not finished');
  }

  crash() {
    for (const object of this.objects) object.reset();
  }

  recover() {}

  lose() {
    this.fault = () => 'hang';
    for (const object of this.objects) object.restore({ values: new Map() });
  }

  destroy(options) {
    return this.root.callUntilReset((object) => object.destroy(options));
  }

  snapshot() {
    return this.objects.map((object) => [`${object.id}`, object.bookmark()]);
  }
}

export default class SingleObject {
  /** The first one runs twice. Its runs differ if the second finds an engine of the first. */
  static seeds = [635205, 0, 1];
  static regressionSeeds = [278634, 275928, 86961, 87032];
  sitesMax = 1;
  splitBytes;
  #namespace = 0;

  constructor(world) {
    freeAllEngines();
    this.world = world;
  }

  get id() {
    return `id-${this.#namespace}`;
  }

  replaceNamespace() {
    this.#namespace += 1;
  }

  server(days, files) {
    return new Server(this.world, this.id, this.splitBytes, days, files);
  }
}
