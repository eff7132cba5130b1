// The host of rules.mjs for `Snowglobe.open()`, with a clock that only the test advances.
import { put } from '../../support/life-cycle.mjs';

export class ProcessHost {
  now = Date.UTC(2027, 0, 1);
  #opened = [];

  /** `open` gets the options of a test, and adds the storage. */
  constructor(t, open, options) {
    this.openDatabase = open;
    this.options = options;
    t.after(() => Promise.allSettled(this.#opened.map((db) => db.close())));
  }

  async open(options) {
    const db = await this.openDatabase({ clock: () => this.now, ...options });
    this.#opened.push(db);
    const close = async () => {
      await db.close();
      this.#opened.splice(this.#opened.indexOf(db), 1);
      // An owner hears that a follower has left before it has welcomed the next one.
      if (this.#opened.length > 0) await (await this.openDatabase({ clock: () => this.now })).close();
    };
    return { run: async (work) => work(db), close };
  }

  skip(ms) {
    this.now += ms;
  }

  /** A write runs the timers that are due, and a slice of the sweep on a shared store. */
  async pass(ms, handle) {
    for (const step of [0, 0, ms, 10_000]) {
      this.now += step;
      await handle.run((db) => put(db, 'tick'));
    }
  }
}
