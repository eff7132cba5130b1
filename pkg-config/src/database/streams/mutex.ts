// Mutual exclusion between the instances of a database. The users within one instance do not exclude each other.

export interface Mutex {
  /** Changes if another instance may have taken over, even if this one has regained the mutex since. */
  readonly tenure: number;
  /** Resolves with false if the caller should retry later. Each call needs a {@link release}, whatever its result. */
  acquire(): Promise<boolean>;
  release(): unknown;
  /** Gives up what it would retain for the next user. */
  close?(): unknown;
}

/** @throws Error if this instance cannot exclude the others */
export type MutexFactory = (name: string) => Mutex;
