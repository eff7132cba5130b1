// Makes the calls of a Durable Object's storage fail as they do beyond a daily quota. It runs in Node and in workerd.

const WRITE = /put|delete|setAlarm|INSERT|DELETE|CREATE/;

/** Which calls fail, by their name and their distance from the first faulty one. */
export const OUTAGES = {
  'one call': (_, distance) => distance === 0,
  'all calls': (_, distance) => distance >= 0,
  'all writes': (name, distance) => distance >= 0 && WRITE.test(name),
};

export class Quota {
  /** The names of the calls since {@link begin}. */
  calls = [];
  message = 'Exceeded allowed rows read in Durable Objects free tier.';
  fails = () => false;

  /** Begins an outage after `at` calls. */
  begin(outage, at) {
    this.calls = [];
    this.fails = (name) => OUTAGES[outage](name, this.calls.length - 1 - at);
  }

  /** Returns the calls since {@link begin}. */
  end() {
    this.fails = () => false;
    return this.calls.splice(0);
  }

  #charge(name) {
    this.calls.push(name);
    if (this.fails(name)) throw new Error(this.message);
  }

  /** Changes `ctx.storage` in place. */
  applyTo(storage) {
    const define = (name, value) => Object.defineProperty(storage, name, { value, configurable: true, writable: true });
    const charged = (api, name, label) => {
      const method = api[name].bind(api);
      return (...args) => {
        this.#charge(label ?? args[0]);
        return method(...args);
      };
    };
    for (const name of ['get', 'put', 'delete', 'list', 'getAlarm', 'setAlarm', 'deleteAlarm']) {
      const method = charged(storage, name, name);
      define(name, async (...args) => method(...args));
    }
    const { kv, sql } = storage;
    define('kv', Object.fromEntries(['get', 'put', 'delete', 'list'].map((name) => [name, charged(kv, name, `kv.${name}`)])));
    const size = charged({ read: () => sql.databaseSize }, 'read', 'databaseSize');
    define('sql', Object.create(sql, { exec: { value: charged(sql, 'exec') }, databaseSize: { get: size } }));
  }
}
