// A stored session's part in the memory budget of its process: it frees memory for other databases, and retries the writes that lack some.

import { addTenant, memoryPause, type Tenant } from '../options/memory-budget.js';
import { Flag, Register } from './engine.js';
import type { Session } from './session.js';

export class SessionTenant implements Tenant {
  readonly #session: Session;
  #isPaused = false;

  constructor(session: Session) {
    this.#session = session;
    addTenant(this);
  }

  /** An engine that can be unloaded is relieved that way instead. */
  relieve(isUrgent: boolean): number {
    const session = this.#session;
    const persistence = session.persistence!;
    if (session.rejection !== undefined || session.revalidate !== undefined) return 0;
    try {
      const buffers = session.releaseBuffers();
      const overlays = session.engine.relieve(isUrgent, persistence.mayWriteUnasked);
      if (overlays > 0) persistence.touch((session.register(Register.Timed) & Flag.NeedsCheckpoint) !== 0);
      // Every request allocates buffers, so they are no reason for a write to keep waiting.
      return isUrgent ? overlays : overlays + buffers;
    } catch (error) {
      session.fail(error);
      return 0;
    }
  }

  /** No event tells a waiting write that another database has freed memory. */
  async retryAfterPause(): Promise<void> {
    if (this.#isPaused) return;
    this.#isPaused = true;
    await memoryPause(this.#session.loader?.pauses);
    this.#isPaused = false;
    this.#session.persistence!.hooks.onResume();
  }
}
