// Bounds the memory of the large request bodies of a server. A body reserves its whole length before it is read further, so one that has
// been admitted never waits again, and partly read bodies cannot wait for each other.

const BUDGET_BYTES = 48 * 1024 * 1024;
/** The limit for what the waiting bodies have read before they were paused. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024;
/** What a waiting body costs at least: its connection has buffers too. */
const QUEUED_BYTES_MIN = 64 * 1024;

/** Stalls are counted in ticks, so that the time for which the server itself is blocked does not count. */
const TICK_MS = 500;
const STALLED_TICKS = 4;
/** The part of its reservation that a body must receive in those ticks. At a lower rate, it would miss the request timeout. */
const PROGRESS_MIN = 1 / 32;

const STALLED = 'The request body arrived too slowly while other large requests were waiting. Retry the request';
const OVERLOADED = 'Too many large requests are waiting. Retry the request, or send fewer at once';

/** A body that is paused until it has its reservation. */
export interface Upload {
  /** The bytes that it holds while it waits. */
  readonly buffered: number;
  /** The bytes received so far; infinite once the client has sent all. */
  received(): number;
  resume(): void;
  /** Ends the upload, which has lost its claim. */
  reject(reason: string): void;
}

export interface Claim {
  /** Ends the upload, and keeps at most this much of the reservation. */
  keep(bytes: number): void;
  release(): void;
}

interface Entry {
  readonly upload: Upload;
  readonly bytes: number;
  reserved: number;
  /** What it had received when it last made progress, and the ticks since then. */
  mark: number;
  idleTicks: number;
}

export class BodyBudget {
  #free = BUDGET_BYTES;
  #queuedBytes = 0;
  /** In the order of arrival. */
  readonly #waiting: Entry[] = [];
  readonly #uploading = new Set<Entry>();
  #admitsNewest = false;
  #timer: ReturnType<typeof setInterval> | undefined;

  /** Resumes the upload once `bytes` are reserved for it, or rejects it. Either may happen before this returns. */
  claim(bytes: number, upload: Upload): Claim {
    const entry: Entry = { upload, bytes, reserved: 0, mark: 0, idleTicks: 0 };
    if (this.#queuedBytes >= QUEUED_BYTES_MAX) {
      upload.reject(OVERLOADED);
    } else {
      this.#waiting.push(entry);
      this.#queuedBytes += queuedBytesOf(entry);
      this.#admit();
    }
    return { keep: (kept) => this.#keep(entry, kept), release: () => this.#keep(entry, 0) };
  }

  #keep(entry: Entry, bytes: number): void {
    this.#dequeue(entry);
    this.#uploading.delete(entry);
    const freed = Math.max(entry.reserved - bytes, 0);
    entry.reserved -= freed;
    this.#free += freed;
    this.#admit();
  }

  #dequeue(entry: Entry): void {
    const at = this.#waiting.indexOf(entry);
    if (at < 0) return;
    this.#waiting.splice(at, 1);
    this.#queuedBytes -= queuedBytesOf(entry);
  }

  /**
   * Alternates between the oldest and the newest. A stall shows only after admission, so in the order of arrival a request would wait
   * for every stalled one before it. In the reverse order, old ones would starve.
   */
  #admit(): void {
    for (;;) {
      const entry = this.#waiting.at(this.#admitsNewest ? -1 : 0);
      if (entry === undefined || entry.bytes > this.#free) break;
      this.#admitsNewest = !this.#admitsNewest;
      this.#dequeue(entry);
      this.#free -= entry.bytes;
      entry.reserved = entry.bytes;
      entry.mark = entry.upload.buffered;
      this.#uploading.add(entry);
      entry.upload.resume();
    }
    if (this.#waiting.length > 0) {
      this.#timer ??= setInterval(() => this.#rejectStalled(), TICK_MS);
    } else {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }

  /** Runs only while a body waits: a slow upload that is in nobody's way has the whole request timeout. */
  #rejectStalled(): void {
    for (const entry of [...this.#uploading]) {
      const received = entry.upload.received();
      if (received >= entry.mark + entry.bytes * PROGRESS_MIN) {
        entry.mark = received;
        entry.idleTicks = 0;
      } else if (++entry.idleTicks >= STALLED_TICKS && this.#waiting.length > 0) {
        entry.upload.reject(STALLED);
        this.#keep(entry, 0);
      }
    }
  }
}

const queuedBytesOf = ({ upload }: Entry): number => Math.max(upload.buffered, QUEUED_BYTES_MIN);
