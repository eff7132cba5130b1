// Stores for tests: one in memory that keeps what a crash would leave.

/** The failure that the machine's loss of power looks like to whoever writes. */
export class PowerLoss extends Error {
  name = 'PowerLoss';
}

/**
 * A store in memory whose power fails at its n-th change. `tear` says what the change under way leaves behind: nothing of it, a part of
 * its value (for a put), or the whole of it without an answer. After that every call fails until `recover` gives a store with what is left.
 */
export class CrashingStorage {
  #entries;
  #changes = 0;
  #dead = false;

  constructor({
    maxValueBytes = 8 * 1024 * 1024,
    failAt = Number.POSITIVE_INFINITY,
    tear = 'nothing',
    entries = new Map(),
  } = {}) {
    this.maxValueBytes = maxValueBytes;
    this.failAt = failAt;
    this.tear = tear;
    this.#entries = entries;
  }

  /** How many changes were asked for. */
  get changes() {
    return this.#changes;
  }

  /** Whether the power has failed. */
  get dead() {
    return this.#dead;
  }

  get entries() {
    return new Map(this.#entries);
  }

  /** What is found when the power is back. */
  recover(options = {}) {
    return new this.constructor({ maxValueBytes: this.maxValueBytes, ...options, entries: new Map(this.#entries) });
  }

  #alive() {
    if (this.#dead) throw new PowerLoss('the power is gone');
  }

  #change(apply, torn) {
    this.#alive();
    this.#changes += 1;
    if (this.#changes < this.failAt) return apply();
    this.#dead = true;
    if (this.tear === 'all') apply();
    else if (this.tear === 'part') torn?.();
    throw new PowerLoss(`the power failed at change ${this.#changes}`);
  }

  async get(key) {
    this.#alive();
    return this.#entries.get(key)?.slice();
  }

  async put(key, value) {
    if (value.length > this.maxValueBytes) throw new Error(`a value of ${value.length} bytes is above ${this.maxValueBytes}`);
    const kept = value.slice();
    this.#change(
      () => void this.#entries.set(key, kept),
      () => void this.#entries.set(key, kept.slice(0, Math.floor(kept.length / 2))),
    );
  }

  /** What `append` does in {@link AppendingStorage}. */
  extend(key, bytes) {
    const before = this.#entries.get(key) ?? new Uint8Array(0);
    const added = (length) => () => void this.#entries.set(key, Buffer.concat([before, bytes.subarray(0, length)]));
    this.#change(added(bytes.length), added(bytes.length >> 1));
  }

  async delete(key) {
    this.#change(() => void this.#entries.delete(key));
  }

  async list(prefix) {
    this.#alive();
    return [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  async batch(operations) {
    // All or none, so that only the whole batch is one change.
    this.#change(() => {
      for (const { key, value } of operations) {
        if (value === undefined) this.#entries.delete(key);
        else this.#entries.set(key, value.slice());
      }
    });
  }
}

/** The same with one owner at a time, whose values grow: as a folder. */
export class AppendingStorage extends CrashingStorage {
  isExclusive = true;

  async append(key, bytes) {
    this.extend(key, bytes);
  }
}

/** A clean close stores one beside the roots. Only its key has information. */
export const isCloseMarker = (key) => key.includes('/manifest/00000000-');
export const isRoot = (key) => key.includes('/manifest/') && !isCloseMarker(key);

/** Makes a closed database look as if its owner had crashed after its last write. */
export async function removeCloseMarkers(storage) {
  for (const key of (await storage.list('')).filter(isCloseMarker)) await storage.delete(key);
}

/** A table whose key is the number `id`. */
export const ID_TABLE = {
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

/** Resolves once a condition holds. */
export async function until(holds) {
  const deadline = Date.now() + 60_000;
  while (!(await holds())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${holds}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

/** A view of `storage` whose calls take effect and return after seeded delays, so that several views interleave. */
export function jittery(storage, seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  const delay = async () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    // Mostly short, and sometimes long enough for another process to do several steps.
    for (let turns = (state / 2 ** 32) ** 6 * 60; turns > 1; turns -= 1) await new Promise(setImmediate);
  };
  const delayed =
    (method) =>
    async (...given) => {
      await delay();
      const result = await storage[method](...given);
      await delay();
      return result;
    };
  return Object.fromEntries(['get', 'put', 'delete', 'list', 'batch'].map((method) => [method, delayed(method)]));
}
