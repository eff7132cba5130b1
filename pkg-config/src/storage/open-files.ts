type SyncFiles = typeof import('node:fs');

/** Far below the usual limit of 1,024 descriptors per process, which the application and other databases share. */
const OPEN_MAX = 64;
/** A longer read first checks the file's size, so that it allocates no more than it returns. */
const UNCHECKED_BYTES_MAX = 256 * 1024;

/**
 * An LRU cache of read-only file descriptors, by key. Reads are synchronous: from the page cache they take a tenth of a round trip
 * through the thread pool, and no descriptor can be closed during one.
 */
export class OpenFiles {
  readonly #descriptors = new Map<string, number>();
  #isClosed = false;

  constructor(
    private readonly files: SyncFiles,
    private readonly pathOf: (key: string) => string,
  ) {}

  /** Reads `length` bytes, or fewer at the end of the file. @throws the system's error, also for a missing file */
  read(key: string, offset: number, length: number): Uint8Array {
    const descriptor = this.#descriptors.get(key) ?? this.files.openSync(this.pathOf(key), 'r');
    // A map iterates in insertion order, so its first key is the least recently used.
    this.#descriptors.delete(key);
    this.#descriptors.set(key, descriptor);
    try {
      return this.#readFrom(descriptor, offset, length);
    } finally {
      if (this.#isClosed || this.#descriptors.size > OPEN_MAX) this.evict(this.#descriptors.keys().next().value!);
    }
  }

  /** Closes the descriptor of a key, if it has one. */
  evict(key: string): void {
    const descriptor = this.#descriptors.get(key);
    if (descriptor === undefined) return;
    this.#descriptors.delete(key);
    this.files.closeSync(descriptor);
  }

  /** Closes all descriptors. Later reads still work, but keep none open. */
  close(): void {
    this.#isClosed = true;
    for (const key of this.#descriptors.keys()) this.evict(key);
  }

  #readFrom(descriptor: number, offset: number, length: number): Uint8Array {
    const available = length > UNCHECKED_BYTES_MAX ? Math.max(this.files.fstatSync(descriptor).size - offset, 0) : length;
    const bytes = new Uint8Array(Math.min(length, available));
    for (let at = 0; at < bytes.length; ) {
      const count = this.files.readSync(descriptor, bytes, at, bytes.length - at, offset + at);
      if (count === 0) return bytes.subarray(0, at);
      at += count;
    }
    return bytes;
  }
}
