// Uploads the last writes of a process that ends without `close()`, and warns if the archive lacks any.

import { deadlineTimer, elapsedMs } from '../../base/host-timers.js';
import type { ExitWatcher } from '../../base/process-exit.js';
import { StorageError } from '../../base/storage-error.js';
import type { Backlog } from './backlog.js';
import type { ArchiveBucket } from './bucket.js';
import type { Primary } from './primary.js';

/** How long closing or exiting waits for the bucket. */
export const CLOSE_MS = 5_000;

/** The database stays open, because the application's own `beforeExit` listeners may still use it. */
export class LastUpload implements ExitWatcher {
  /** All attempts share it, so a background writer cannot keep the process alive. */
  #remainingMs = CLOSE_MS;
  #isRunning = false;

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly bucket: ArchiveBucket,
    private readonly drain: () => Promise<void>,
    /** Whether acknowledged writes may not be in the database's own storage yet. */
    private readonly isRelaxed: boolean,
  ) {}

  get #isBehind(): boolean {
    return !this.backlog.isEmpty || (this.isRelaxed && this.primary.use((engine) => engine.isSaved()) === false);
  }

  onIdle(): void {
    if (!this.#isRunning && this.#remainingMs > 0 && (this.#isBehind || this.backlog.isCreationPending)) void this.#attempt();
  }

  onExit(): void {
    if (this.#isBehind) this.#warn('the process exits', 'await db.close() before process.exit()');
  }

  onClosed(): void {
    if (!this.backlog.isEmpty)
      this.#warn('close() has ended', `the upload takes over ${CLOSE_MS} ms: await db.flushArchive() first`);
  }

  async #attempt(): Promise<void> {
    const { bucket } = this;
    const began = elapsedMs();
    const cancel = deadlineTimer(() => {
      const timeout = new StorageError('failed', `the last upload did not finish within ${CLOSE_MS} ms`);
      bucket.pace = () => Promise.reject(timeout);
      bucket.abort(timeout);
    }, this.#remainingMs);
    this.#isRunning = true;
    try {
      // What is stored can be uploaded even if the storage rejects the rest.
      await this.primary.database.persistence.save().finally(this.drain);
      this.#remainingMs -= elapsedMs() - began;
    } catch {
      this.#remainingMs = 0;
    } finally {
      cancel();
      bucket.pace = undefined;
      this.#isRunning = false;
    }
  }

  #warn(event: string, advice: string): void {
    const { conflict, failure } = this.backlog.state;
    console.warn(
      `snowglobe: ${event} before the last writes of the database "${this.primary.label}" are archived (${conflict ?? failure?.message ?? advice}). ` +
        'Keep its directory, and open it again to upload them',
    );
  }
}
