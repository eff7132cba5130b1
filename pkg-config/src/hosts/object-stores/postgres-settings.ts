// Conditions that are always true, and replace an unsafe setting until their transaction ends. They need no round trip, and leave any other
// value as it is.

/** A slot waits for the transaction that has inserted the same key, whose client may be cut off before its commit. */
const LOCK_WAIT_MS = 1_000;
/** Longer than the wait for a turn, the turn and a long upload together. */
export const TRANSACTION_MS = 5_000;

export class LocalSettings {
  /** An administrator may have revoked `set_config()`. A statement then fails even if it would not call it. */
  areAllowed = true;

  /** Otherwise a crash of the server could lose an acknowledged write. */
  get flushCommit(): string {
    return this.#replace('synchronous_commit', 'off', 'local');
  }

  get limitLockWait(): string {
    return this.#replace('lock_timeout', '0', LOCK_WAIT_MS);
  }

  /** From PostgreSQL 17, the server ends a session that is cut off within a batch, even if no other writer may. */
  get limitTransaction(): string {
    return this.#replace('transaction_timeout', '0', TRANSACTION_MS);
  }

  #replace(name: string, unsafe: string, value: string | number): string {
    if (!this.areAllowed) return 'true';
    return `CASE current_setting('${name}', true) WHEN '${unsafe}' THEN set_config('${name}', '${value}', true) IS NOT NULL ELSE true END`;
  }
}
