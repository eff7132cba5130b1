// The only way to write to the database. The undo history creates one writer for each action, so no write can bypass it.
import type { AutoscaleOptions } from 'snowglobe';
import { type Backend, type Document, type SavedScaling, ServiceError } from '../backend/backend.js';
import { sentenceOf } from './notices.js';
import { isRead, send, withDeadline } from './requests.js';

export class Writer {
  /** True once a write has succeeded. */
  hasWritten = false;
  /** True once a write has failed in a way that leaves open whether it was applied. */
  isUncertain = false;
  /** True once the user has asked to undo the action. A long action should then end early. */
  isCancelled = false;
  /** Why the writes are not in storage yet. They are applied all the same, so they must not be repeated. */
  storageProblem: string | undefined;

  constructor(
    readonly region: Backend,
    /** Shows how far a long action is. */
    readonly report: (progress: string) => void,
  ) {}

  /** Sends one of many requests. Writes reach storage by the end of the action. */
  call(operation: string, input: Document): Promise<Document> {
    const response = send(operation, input, this.region);
    return isRead(operation, input) ? response : this.#track(response);
  }

  /** Sends a write, and resolves once it would survive a reload. */
  async change(operation: string, input: Document): Promise<Document> {
    const output = await this.call(operation, input);
    await this.flush();
    return output;
  }

  async autoscale(options: AutoscaleOptions): Promise<void> {
    await this.#track(withDeadline(this.region, () => this.region.autoscale(options)));
  }

  async restoreScaling(saved: SavedScaling): Promise<void> {
    await this.#track(withDeadline(this.region, async () => this.region.restoreScaling?.(saved)));
  }

  async flush(): Promise<void> {
    this.storageProblem = await withDeadline(this.region, () => this.region.settle()).then(() => undefined, sentenceOf);
  }

  async #track<Output>(write: Promise<Output>): Promise<Output> {
    try {
      const output = await write;
      this.hasWritten = true;
      return output;
    } catch (error) {
      if (!isRejection(error)) this.isUncertain = true;
      throw error;
    }
  }
}

/** True if the database has certainly not applied the request. */
export function isRejection(error: unknown): boolean {
  return error instanceof ServiceError && error.status < 500;
}
