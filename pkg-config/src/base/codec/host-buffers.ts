// Requests and responses outside wasm memory, for databases whose engine is elsewhere.
import { MemoryWindow } from './memory.js';

/** A larger buffer is released after use: an isolate may have hundreds of databases. */
export const BUFFER_BYTES_KEPT = 256 * 1024;

/** The engine's limit. */
export const REQUEST_BYTES_MAX = 256 * 1024 * 1024;

/** A request area at address 0. */
export class RequestBuffer {
  readonly #memory = { buffer: new ArrayBuffer(0) };
  readonly window = new MemoryWindow(this.#memory);

  /** Discards the contents. If it is terminated, the capacity is unknown until the next call. */
  resize(capacity: number): void {
    const old = this.window.bytes.buffer;
    // The window has views of 32-bit words.
    this.#memory.buffer = new ArrayBuffer(Math.ceil(capacity / 4) * 4);
    // A window renews its views when they are empty, as they are once their buffer is detached.
    if (old.byteLength > 0) structuredClone(old, { transfer: [old] });
  }
}

/** Responses that fit are decoded here. A window of their own would cost more than decoding them. */
let smallResponses: MemoryWindow | undefined;

/** Copies a response to address 0 of a padded window, because decoders read whole words. It is valid until the next call. */
export function responseWindow(bytes: Uint8Array): MemoryWindow {
  smallResponses ??= new MemoryWindow(new Uint8Array(16 * 1024));
  const padded = Math.ceil(bytes.length / 8) * 8 + 8;
  const window = padded <= smallResponses.bytes.length ? smallResponses : new MemoryWindow(new Uint8Array(padded));
  window.bytes.set(bytes);
  return window;
}
