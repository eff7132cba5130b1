// An adapter for tests with many databases. Its copies share their values, so they cost neither time nor memory.

export class TenantStorage {
  supportsGetRange = true;
  writes = 0;

  /** Each call awaits `latency`, which gets the name of its method. */
  constructor({ values = [], isExclusive = true, latency = () => {} } = {}) {
    Object.assign(this, { values: new Map(values), isExclusive, latency });
  }

  copy(options) {
    return new TenantStorage({ ...this, ...options });
  }

  get(key) {
    return this.getRange(key, 0, Number.POSITIVE_INFINITY);
  }

  async getRange(key, offset, length) {
    await this.latency('get');
    return this.values.get(key)?.slice(offset, offset + length);
  }

  put(key, value) {
    return this.batch([{ key, value }]);
  }

  delete(key) {
    return this.batch([{ key }]);
  }

  async batch(operations) {
    const changes = operations.map(({ key, value }) => [key, value?.slice()]);
    this.writes += 1;
    await this.latency('batch');
    for (const [key, value] of changes) {
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
    }
  }

  async list(prefix) {
    return [...this.values.keys()].filter((key) => key.startsWith(prefix)).sort();
  }
}
