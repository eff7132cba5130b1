// WebKit suspends the worker of a page in the back/forward cache, and leaves its IndexedDB transaction open, which blocks all other pages.
// Only its termination ends the transaction. So this port stands for a worker that ends with each visit, and starts again with the next.
import { onPageLeft, onPageRestored } from '../../base/page-lifecycle.js';
import type { WorkerRestarts } from './connection.js';

export class RestartableWorker extends EventTarget implements WorkerRestarts {
  onSuspend = (): boolean => false;
  onRestart = (): void => {};
  #worker!: Worker;
  #isSuspended = false;
  /** Identifies the start in progress. */
  #visit = 0;
  readonly #listeners: (() => void)[];

  constructor(worker: Worker, start: () => unknown) {
    super();
    this.#attach(worker);
    this.#listeners = [
      onPageLeft((isCached) => isCached && this.onSuspend() && this.#suspend()),
      onPageRestored(() => this.#isSuspended && this.#restart(start)),
    ];
  }

  #attach(worker: Worker): void {
    if (worker === this.#worker) throw new TypeError('the function must return a new worker');
    this.#worker = worker;
    this.#isSuspended = false;
    const visit = this.#visit;
    const forward = (event: Event) => visit === this.#visit && this.#emit(event.type, event);
    worker.addEventListener('message', forward);
    worker.addEventListener('error', forward);
  }

  #emit(type: string, source: unknown): void {
    const { data, message } = Object(source);
    this.dispatchEvent(Object.assign(new Event(type), { data, message }));
  }

  #suspend(): void {
    this.#visit += 1;
    this.#isSuspended = true;
    this.#worker.terminate();
  }

  async #restart(start: () => unknown): Promise<void> {
    const visit = this.#visit;
    try {
      const worker = (await start()) as Worker;
      if (visit !== this.#visit) return worker.terminate();
      this.#attach(worker);
      this.onRestart();
    } catch (error) {
      if (visit === this.#visit) this.#emit('error', error);
    }
  }

  postMessage(message: unknown): void {
    this.#worker.postMessage(message);
  }

  terminate(): void {
    for (const remove of this.#listeners) remove();
    this.#suspend();
  }
}
