// An LRU cache of segment reads. An engine's own cache ends with the engine, which is replaced whenever another instance has written.
// Segments are immutable and their names are never reused, so no entry becomes stale.
import type { SegmentSource } from '../engine/loader.js';

/** Longer reads, such as those of merges, must not displace the working set. */
const ENTRY_SHARE_MAX = 1 / 16;

export class ReadCache {
  readonly #entries = new Map<string, Uint8Array>();
  #bytes = 0;

  constructor(private readonly capacity: number) {}

  around(source: SegmentSource): SegmentSource {
    return {
      read: async (read) => {
        const key = read.join();
        // The copy lets go of the larger part that the bytes may be a view of.
        const bytes = this.#entries.get(key) ?? (await source.read(read)).slice();
        this.#insert(key, bytes);
        return bytes;
      },
      damage: (read) => {
        this.#remove(read.join());
        return source.damage(read);
      },
    };
  }

  #insert(key: string, bytes: Uint8Array): void {
    if (bytes.length > this.capacity * ENTRY_SHARE_MAX) return;
    this.#remove(key);
    this.#entries.set(key, bytes);
    this.#bytes += bytes.length;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.capacity) return;
      this.#remove(oldest);
    }
  }

  #remove(key: string): void {
    this.#bytes -= this.#entries.get(key)?.length ?? 0;
    this.#entries.delete(key);
  }
}
