// The content of a file on a fake volume: what the page cache shows, and what is on the disk.
//
// A flush writes the dirty sectors and the length. Until then they reach the disk independently, in any order, and a sector that has not
// arrived reads as it did before, or as zeros. A failed flush marks its sectors clean without writing them, so a later flush succeeds and
// reads still return them (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).

export const SECTOR_BYTES = 512;

/** Bytes that are followed by zeros. */
class Content {
  size = 0;
  #buffer = Buffer.alloc(0);

  get bytes() {
    return this.#buffer.subarray(0, this.size);
  }

  resize(size) {
    if (size > this.#buffer.length) this.#buffer = Buffer.concat([this.bytes], Math.max(size, 2 * this.size));
    else if (size < this.size) this.#buffer.fill(0, size, this.size);
    this.size = size;
  }
}

export class Sectors {
  #cache = new Content();
  #disk = new Content();
  /** The ranges of sectors that were written since the last flush, as `[first, end]`. */
  #dirty = [];
  /** The lengths that the file has had since then. */
  #sizes = [];

  get bytes() {
    return this.#cache.bytes;
  }

  get size() {
    return this.#cache.size;
  }

  write(bytes, position) {
    const end = position + bytes.length;
    if (end > this.size) this.truncate(end);
    this.bytes.set(bytes, position);
    this.#dirty.push([Math.floor(position / SECTOR_BYTES), Math.ceil(end / SECTOR_BYTES)]);
  }

  truncate(size) {
    this.#cache.resize(size);
    this.#sizes.push(size);
  }

  flush() {
    const dirty = this.#dirty;
    this.failFlush();
    for (const [first, end] of dirty) this.#store(first, end);
  }

  /** The length is metadata, which the file system's journal still commits. */
  failFlush() {
    for (const size of this.#sizes.splice(0)) this.#disk.resize(size);
    this.#dirty = [];
  }

  /** Keeps none of the dirty sectors, all, the first ones, or any. If `below` returns 0, all that was not flushed is lost. */
  losePower(below) {
    if (this.#dirty.length + this.#sizes.length > 0) {
      const flushedSize = this.#disk.size;
      const sizes = this.#sizes.slice(0, below(3) === 2 ? undefined : below(this.#sizes.length + 1));
      for (const size of sizes) this.#disk.resize(size);
      // The length may also grow with each sector that is written back.
      const added = Math.floor((this.#disk.size - flushedSize) / SECTOR_BYTES);
      if (added > 0 && below(4) === 3) this.#disk.resize((Math.ceil(flushedSize / SECTOR_BYTES) + below(added)) * SECTOR_BYTES);
      const sectors = new Set(
        this.#dirty.flatMap(([first, end]) => Array.from({ length: end - first }, (_, at) => first + at)),
      );
      const count = below(sectors.size + 1);
      const isWritten = [() => false, () => true, (at) => at < count, () => below(2) === 1][below(4)];
      for (const [at, sector] of [...sectors].entries()) if (isWritten(at)) this.#store(sector, sector + 1);
    }
    [this.#dirty, this.#sizes] = [[], []];
    this.#cache.resize(this.#disk.size);
    this.bytes.set(this.#disk.bytes);
  }

  #store(first, end) {
    const [start, limit] = [first * SECTOR_BYTES, Math.min(end * SECTOR_BYTES, this.size, this.#disk.size)];
    if (start < limit) this.#disk.bytes.set(this.bytes.subarray(start, limit), start);
  }
}
