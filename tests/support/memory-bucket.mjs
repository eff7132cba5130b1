// An archive's bucket in memory. A copy stands for its state at a crash.

export class MemoryBucket {
  constructor(values) {
    this.values = new Map(values);
  }

  get = async (key) => this.values.get(key)?.slice();
  list = async (prefix) => [...this.values.keys()].filter((key) => key.startsWith(prefix));
  put = async (key, value) => void this.values.set(key, value.slice());
  create = async (key, value) => !this.values.has(key) && Boolean(this.values.set(key, value.slice()));
  delete = async (key) => void this.values.delete(key);
  batch = async (deletions) => {
    for (const { key } of deletions) this.values.delete(key);
  };
  copy = () => new MemoryBucket(this.values);
}
