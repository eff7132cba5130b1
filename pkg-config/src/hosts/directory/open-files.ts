type SyncFiles = typeof import('node:fs');

/** Far below the usual limit of 1,024 descriptors per process, which the application and other databases share. */
const OPEN_MIN = 64;
/** Where the process's limit is known, all databases together may use this share of it, up to `OPEN_MAX`. */
const LIMIT_SHARE = 8;
const OPEN_MAX = 8192;
/** A longer read first checks the file's size, so that it allocates no more than it returns. */
const UNCHECKED_BYTES_MAX = 256 * 1024;

let openCount = 0;
let sharedMax: number | undefined;

/** Deno would prompt for the permission to read the file. */
function descriptorLimit(files: SyncFiles): number {
  try {
    return 'Deno' in globalThis
      ? 0
      : Number(/^Max open files +(\d+)/m.exec(files.readFileSync('/proc/self/limits', 'utf8'))![1]);
  } catch {
    return 0;
  }
}

/**
 * An LRU cache of read-only file descriptors, by key. Reads are synchronous: from the page cache they take a tenth of a round trip
 * through the thread pool, and no descriptor can be closed during one.
 */
export class OpenFiles {
  readonly #descriptors = new Map<string, number>();
  #isClosed = false;
  #evicts = false;

  constructor(
    private readonly files: SyncFiles,
    private readonly pathOf: (key: string) => string,
    /** Whether descriptors stay until they are evicted by name. */
    private readonly isUnbounded = false,
  ) {}

  has(key: string): boolean {
    return this.#descriptors.has(key);
  }

  /** Reads `length` bytes, or fewer at the end of the file. @throws the system's error, also for a missing file */
  read(key: string, offset: number, length: number): Uint8Array {
    return this.#use(key, (descriptor) => {
      const available = length > UNCHECKED_BYTES_MAX ? Math.max(this.files.fstatSync(descriptor).size - offset, 0) : length;
      const bytes = new Uint8Array(Math.min(length, available));
      return bytes.subarray(0, this.#fill(descriptor, offset, bytes));
    });
  }

  /** The same into `target`. Returns the number of bytes. */
  readInto(key: string, offset: number, target: Uint8Array): number {
    return this.#use(key, (descriptor) => this.#fill(descriptor, offset, target));
  }

  /** Closes the descriptor of a key, if it has one. */
  evict(key: string): void {
    const descriptor = this.#descriptors.get(key);
    if (descriptor === undefined) return;
    this.#descriptors.delete(key);
    openCount -= 1;
    this.files.closeSync(descriptor);
  }

  /** Closes all descriptors. Later reads still work, but keep none open. */
  close(): void {
    this.#isClosed = true;
    for (const key of this.#descriptors.keys()) this.evict(key);
  }

  #use<Result>(key: string, read: (descriptor: number) => Result): Result {
    const known = this.#descriptors.get(key);
    // Reordering takes as long as half a read, and matters only once descriptors are evicted.
    if (known !== undefined && !this.#evicts) return read(known);
    const descriptor = known ?? this.files.openSync(this.pathOf(key), 'r');
    // A map iterates in insertion order, so its first key is the least recently used.
    if (!this.#descriptors.delete(key)) openCount += 1;
    this.#descriptors.set(key, descriptor);
    try {
      return read(descriptor);
    } finally {
      if (this.#isClosed || this.#isFull()) this.evict(this.#descriptors.keys().next().value!);
    }
  }

  #isFull(): boolean {
    if (this.#descriptors.size < OPEN_MIN || this.isUnbounded) return false;
    sharedMax ??= Math.min(descriptorLimit(this.files) / LIMIT_SHARE, OPEN_MAX);
    this.#evicts ||= openCount >= sharedMax;
    return openCount > sharedMax && this.#descriptors.size > OPEN_MIN;
  }

  #fill(descriptor: number, offset: number, target: Uint8Array): number {
    let at = 0;
    for (let count = 1; at < target.length && count > 0; at += count) {
      count = this.files.readSync(descriptor, target, at, target.length - at, offset + at);
    }
    return at;
  }
}
