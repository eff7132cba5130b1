// Counts the bytes of requests that the objects of an isolate hold in JavaScript. They share its 128 MB with wasm memory.
import { elapsedMs } from '../../base/host-timers.js';

const MB = 2 ** 20;
const REQUEST_BYTES_MAX = 22 * MB;
/** Small requests, as reads and deletes are, may exceed that by so much. */
const SMALL_EXTRA_BYTES = 2 * MB;
export const SMALL_REQUEST_BYTES = 4096;
/** An object may be reset without notice. A share that is not updated for so long stops counting, until its next update. */
const STALE_MS = 5_000;

/** One object's part of a {@link Meter}. It holds plain data, so that it keeps no evicted object alive. */
export class Share {
  bytes = 0;
  updatedAtMs = 0;
}

/** A sum over the objects of the isolate. */
export class Meter {
  readonly #shares = new Set<Share>();

  add(share: Share, bytes: number): void {
    share.bytes += bytes;
    if (share.bytes <= 0) return void this.#shares.delete(share);
    share.updatedAtMs = elapsedMs();
    this.#shares.add(share);
  }

  /** `own` is the caller's share, which is not stale. */
  total(own: Share): number {
    let total = own.bytes;
    for (const share of this.#shares) {
      if (share === own) continue;
      if (elapsedMs() - share.updatedAtMs > STALE_MS) this.#shares.delete(share);
      else total += share.bytes;
    }
    return total;
  }
}

/** The requests that wait or are being executed. */
export const requestMeter = /* @__PURE__ */ new Meter();

/** Whether the isolate can hold another request. The engine limits the size of a single one. */
export function hasRoomFor(own: Share, bytes: number): boolean {
  const total = requestMeter.total(own);
  return total === 0 || total + bytes <= REQUEST_BYTES_MAX + (bytes <= SMALL_REQUEST_BYTES ? SMALL_EXTRA_BYTES : 0);
}

export const OVERLOADED = {
  name: 'ServiceUnavailable',
  status: 503,
  failureCode: 'memoryFull',
  message: 'Not enough memory for this request: the isolate has too many requests in flight. Retry with backoff',
} as const;
