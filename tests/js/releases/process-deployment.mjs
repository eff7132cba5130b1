// The base of the deployments in which a process or a tab calls `Snowglobe.open()`. world.mjs describes the interface.
// A subclass has `spawn(name, isRestore)`, which starts a process and returns `{ options, run(work), kill() }`.

import { host } from '../model/host.mjs';
import { DEFECT, readAll, templateOf, versioningOf } from './application.mjs';

/** An open database sweeps every five seconds. */
const SWEEP_MS = 7_000;

export class ProcessDeployment {
  #instances = [];

  constructor({ Snowglobe, openKv }) {
    this.Snowglobe = Snowglobe;
    this.openKv = openKv;
  }

  setClock(ms) {
    host.freeze(ms - host.now);
  }

  async open(turn, backup) {
    const count = turn.hasTwin && this.isConcurrent ? 2 : 1;
    const openings = Array.from({ length: count }, () => this.#start(turn, backup));
    const [first] = await Promise.allSettled(openings);
    if (first.status === 'rejected') throw first.reason;
    if (count > 1) await first.value.use((db) => db.close());
    return openings.at(-1);
  }

  async #start(turn, backup) {
    const { options: location, run, kill } = await this.spawn(turn.name, backup !== undefined);
    const db = await new Promise((resolve, reject) => {
      const crash = () => {
        kill();
        reject(new Error(DEFECT));
      };
      const versioning = versioningOf(turn, () => host.sleep(SWEEP_MS), turn.crashes ? crash : undefined);
      const options = { ...location, template: templateOf(turn.release), ...versioning };
      run(() => (backup ? this.Snowglobe.restore(backup, options) : this.Snowglobe.open(options))).then(resolve, reject);
    });
    const instance = { use: (work) => run(() => work(db)) };
    this.#instances.push(instance);
    return instance;
  }

  async useKv({ name }) {
    const { options, run } = await this.spawn(name);
    await run(async () => {
      const kv = this.openKv(options);
      await kv.set('repaired', true);
      await this.settle();
      await kv.close();
    });
  }

  readFork(instance) {
    return instance.use(async (db) => {
      const fork = await db.fork();
      await fork.listTables({});
      await this.settle();
      return readAll(fork).finally(() => fork.close());
    });
  }

  settle() {
    return host.sleep(2 * SWEEP_MS);
  }

  backUp(instance) {
    return instance.use((db) => db.snapshot());
  }

  async end() {
    for (const [at, instance] of this.#instances.splice(0).entries()) {
      // It takes over, and then its template decides alone.
      if (at > 0) await this.settle();
      await instance.use((db) => db.close());
    }
  }
}
