// Bounds the memory of the requests that an instance has accepted. It keeps each until its commit, because it may have to execute it again.
import type { Task } from '../engine/switching-backend.js';
import { memoryLimitOf, type Settings } from '../options/options.js';

/** The memory of a task, apart from its request. */
const TASK_BYTES = 512;
const BACKLOG_SHARE = 4;
const BATCH_SHARE = 32;
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** Requests up to this size may exceed the limit by a quarter, so that a burst of large writes does not fail reads and deletes. */
const SMALL_BYTES = 1024;

/** A batch of deletions rarely exceeds this. */
const DELETION_BYTES_MAX = 16 * 1024;

/** An estimate for a request that no engine has parsed. */
export const mayNeedNoSpace = (task: Task): boolean =>
  task.kind === 'request' &&
  task.request.bytes.length <= DELETION_BYTES_MAX &&
  !/^(Put|Update)Item$/.test(task.request.operation ?? '');

/** The memory of the writes in one slot. */
export const batchBytesOf = (settings: Settings): number => Math.min(memoryLimitOf(settings) / BATCH_SHARE, BATCH_BYTES_MAX);

const bytesOf = (task: Task): number => (task.kind === 'request' ? TASK_BYTES + task.request.bytes.length : 0);

export class Backlog {
  readonly limitBytes: number;
  readonly #windowBytes: number;
  #accepted = 0;
  #started = 0;

  constructor(settings: Settings) {
    this.limitBytes = memoryLimitOf(settings);
    this.#windowBytes = batchBytesOf(settings);
  }

  /** Whether the engine takes another task. Each lost slot repeats all that have started. */
  get mayStart(): boolean {
    return this.#started < this.#windowBytes;
  }

  /** Counts a task until it is settled. Returns false if there is no room for it. */
  accept(task: Task): boolean {
    const bytes = bytesOf(task);
    const room = (this.limitBytes / BACKLOG_SHARE) * (bytes <= TASK_BYTES + SMALL_BYTES ? 1.25 : 1);
    if (bytes > 0 && this.#accepted > 0 && this.#accepted + bytes > room) return false;
    const { onSettled } = task.pending;
    this.#accepted += bytes;
    task.pending.onSettled = () => {
      this.#accepted -= bytes;
      onSettled?.();
    };
    return true;
  }

  /** A terminated Worker request may have left the counts wrong. */
  recount(queued: Iterable<Task>, running: Iterable<Task>): void {
    const sum = (tasks: Iterable<Task>): number => [...tasks].reduce((bytes, task) => bytes + bytesOf(task), 0);
    this.#started = sum(running);
    this.#accepted = this.#started + sum(queued);
  }

  noteStart(task: Task): void {
    this.#started += bytesOf(task);
  }

  noteEnd(task: Task): void {
    this.#started -= bytesOf(task);
  }
}
