// A custom adapter with a lock, which delays and counts its calls. It uses the global timers, so that a test can run it in virtual time.

export class MeteredStorage {
  isExclusive = true;
  supportsGetRange = true;
  /** With 0, a call takes one turn of the event loop. */
  delayMs = 0;
  /** `trips` is the longest chain of calls in which each began after the previous one had completed. */
  counts = { calls: 0, trips: 0, reads: 0, bytesRead: 0, bytesWritten: 0 };
  #values = new Map();

  get storedBytes() {
    return [...this.#values.values()].reduce((sum, value) => sum + value.length, 0);
  }

  /** Returns how much each count has grown during `work`. */
  async during(work) {
    const before = { ...this.counts };
    await work();
    return Object.fromEntries(Object.entries(this.counts).map(([name, value]) => [name, value - before[name]]));
  }

  get(key) {
    return this.getRange(key, 0, Number.POSITIVE_INFINITY);
  }

  async getRange(key, offset, length) {
    await this.#roundTrip();
    const value = this.#values.get(key)?.slice(offset, offset + length);
    this.counts.reads += 1;
    this.counts.bytesRead += value?.length ?? 0;
    return value;
  }

  async list(prefix) {
    await this.#roundTrip();
    return [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  put(key, value) {
    return this.batch([{ key, value }]);
  }

  delete(key) {
    return this.batch([{ key }]);
  }

  async batch(operations) {
    await this.#roundTrip();
    for (const { key, value } of operations) {
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, new Uint8Array(value));
      this.counts.bytesWritten += value?.length ?? 0;
    }
  }

  async #roundTrip() {
    const trip = this.counts.trips + 1;
    await new Promise((resolve) => (this.delayMs > 0 ? setTimeout(resolve, this.delayMs) : setImmediate(resolve)));
    this.counts.calls += 1;
    this.counts.trips = Math.max(this.counts.trips, trip);
  }
}
