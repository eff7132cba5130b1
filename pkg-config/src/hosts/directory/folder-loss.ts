// The end of a directory's lock, and its listeners.
import { hostMicrotask } from '../../base/host-timers.js';
import type { StorageError } from '../../base/storage-error.js';

export class LosableLock {
  /** Set once the lock is lost or released. */
  protected ended: StorageError | undefined;
  protected readonly listeners = new Set<(error: StorageError) => void>();

  onLost(listener: (error: StorageError) => void): () => void {
    const { ended } = this;
    if (ended !== undefined) hostMicrotask(() => listener(ended));
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Returns the error of the first call. */
  protected end(error: StorageError): StorageError {
    if (this.ended === undefined) for (const listener of this.listeners) hostMicrotask(() => listener(error));
    this.ended ??= error;
    return this.ended;
  }
}
