// Once WebKit has lost its network process, every later `indexedDB.open()` of a document fails. That of a new iframe works.
// Pages reconnect by themselves from Safari 26.5, so this file can go with the support for earlier versions.
// See "A lost network process" in docs/internals/ownership.md.

import { isPage } from '../../base/page-lifecycle.js';
import { isServerLost } from '../../base/webkit.js';

/** At most one for each document. */
const frames = new WeakMap<Document, Frame>();

/** Calls `use` with this thread's IndexedDB. If a page has lost that, it calls it again with an iframe's. */
export async function withIndexedDb<T>(use: (factory: IDBFactory, frame?: Frame) => Promise<T>): Promise<T> {
  try {
    return await use(indexedDB);
  } catch (error) {
    if (!isPage() || !isServerLost(error)) throw error;
    let frame = frames.get(document);
    if (frame === undefined || frame.isRemoved) {
      frame = new Frame(error);
      frames.set(document, frame);
    }
    try {
      return await frame.run(() => use(frame.factory, frame));
    } catch (cause) {
      // The process has ended again, so the next attempt needs another iframe.
      if (isServerLost(cause)) frame.remove();
      throw cause;
    }
  }
}

/** A hidden iframe. The application may remove it at any time, after which its requests and transactions fire no events. */
export class Frame {
  readonly #element = document.createElement('iframe');
  readonly #content: Document | null;
  readonly #observer = new MutationObserver(() => this.isRemoved && this.remove());
  readonly #listeners = new Set<() => void>();
  /** The document's own error, with which calls fail once the iframe is removed. */
  readonly #error: unknown;

  constructor(error: unknown) {
    this.#error = error;
    const root = document.documentElement;
    this.#element.style.setProperty('display', 'none', 'important');
    // Frameworks replace the contents of the body.
    root.append(this.#element);
    this.#content = this.#element.contentDocument;
    for (const parent of [document, root]) this.#observer.observe(parent, { childList: true });
  }

  get factory(): IDBFactory {
    return this.#element.contentWindow!.indexedDB;
  }

  /** An iframe that was moved has a new document. */
  get isRemoved(): boolean {
    return this.#content === null || this.#element.contentDocument !== this.#content;
  }

  /** Returns a function that removes the listener. */
  onRemoved(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Runs work on the iframe's IndexedDB. Its result or error is copied into this realm, so that `instanceof` works on it. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.isRemoved) throw this.#error;
    let ignoreRemoval!: () => void;
    try {
      const result = await new Promise((resolve, reject) => {
        ignoreRemoval = this.onRemoved(() => reject(this.#error));
        work().then(resolve, reject);
      });
      return localValue(result) as T;
    } catch (error) {
      const { message, name } = Object(error);
      throw error instanceof Error ? error : new DOMException(message, name);
    } finally {
      ignoreRemoval();
    }
  }

  remove(): void {
    this.#observer.disconnect();
    this.#element.remove();
    for (const listener of [...this.#listeners]) listener();
  }
}

function localValue(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, localValue);
  return ArrayBuffer.isView(value) ? new Uint8Array(value as Uint8Array) : value;
}
