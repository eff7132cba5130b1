// The feature `keptEngines`: an object wakes in one of two isolates, each of which may still have an engine of it.

import { ID_TABLE } from '../../../support/storage.mjs';
import { placement } from '../../cloudflare/simulated-placement.mjs';
import { recover } from '../audit.mjs';
import { host } from '../host.mjs';

const TableName = 'Wakes';

export class Wakes {
  #world;
  #object;
  /** Set while a step chooses the isolate. */
  #forced;
  #isolate = 'A';
  #writes = 100;

  steps = {
    evictObject: { weight: 12, needs: 'keptEngines', run: () => this.#evict() },
    rewriteHistory: { weight: 4, needs: 'keptEngines', once: true, run: () => this.#rewriteHistory() },
  };

  constructor(world, object) {
    [this.#world, this.#object] = [world, object];
    let placed;
    placement.choose = () => {
      if (world.has.keptEngines && placed !== object.instance) this.#isolate = this.#forced ?? world.random.pick([...'AAAB']);
      placed = object.instance;
      return this.#isolate;
    };
    placement.onContinued = () => {
      world.detail(`the engine in isolate ${this.#isolate} continues`);
      world.count('continued engines');
    };
  }

  async #evict() {
    await host.sleep(1_000);
    const object = this.#object;
    if (object.isIdle && object.timers === 0) object.reset();
  }

  #wakeIn(isolate, use) {
    this.#forced = isolate;
    this.#object.reset();
    return this.#object.callUntilReset(({ instance }) => use(instance));
  }

  /** A point-in-time recovery undoes only the writes of this step, so the other tables' oracles still hold. */
  async #rewriteHistory() {
    const world = this.#world;
    // Its requests must not fail.
    if (world.config.scenario || world.has.readFaults) return;
    await recover(world);
    world.disturb();
    await this.#wakeIn('B', ({ db }) => db.createTable({ ...ID_TABLE, TableName }));
    for (let round = 0; round < 3; round += 1) await this.#repeatWrite(world.chance(0.4));
    this.#forced = undefined;
  }

  /** Both isolates write a new item of the same length to the same state, which gives their values the same key. */
  async #repeatWrite(compacts) {
    const id = this.#writes++;
    const write = (isolate) =>
      this.#wakeIn(isolate, ({ db, doc }) =>
        doc.put({ TableName, Item: { id, isolate } }).then(() => compacts && db.compact()),
      );
    const read = () => this.#wakeIn('A', ({ doc }) => doc.get({ TableName, Key: { id } }));
    await this.#wakeIn('C', ({ doc }) => doc.put({ TableName, Item: { id: -id } }));
    const bookmark = this.#object.bookmark();
    await write('A');
    await read();
    this.#object.restore(bookmark);
    await write('B');
    const { Item } = await read();
    this.#world.check(Item?.isolate === 'B', `a wake reads ${JSON.stringify(Item)}, which a restore has undone`);
  }
}
