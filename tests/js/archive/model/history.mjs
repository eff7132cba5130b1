// What the operator knows about one incarnation, from its own actions alone.

import { DAY_MS, STEP_MS } from './world.mjs';

export class History {
  /** From `status()`. */
  incarnation;
  /** The uploaded states, oldest first: `{ items, began, acknowledged }`. */
  states = [];
  /** `{ arn, items }` */
  backups = [];
  /** `live`, `replaced`, `continued`, `destroyed` or `erased`. */
  fate = 'live';
  /** Set if its database has run since its ending. Background work may then have uploaded, which cancels that. */
  mayBeLive = false;
  /** It must be kept for `days` from this time. */
  expiresFrom = Number.POSITIVE_INFINITY;
  destroyedAt;
  /** Whether the bucket may have lost values of it. */
  isDamaged = false;
  /** Whether a copy of its storage has run. */
  isShared = false;
  /** The histories that were restored or forked from it. */
  heirs = [];
  isFork = false;
  /** The server on which it began. */
  home;
  /** The copies that have diverged from it, and were not deleted. */
  stoppedCopies = 0;
  since = Date.now();

  constructor(id, days) {
    this.id = id;
    this.days = days;
  }

  get items() {
    return this.states.at(-1).items;
  }

  get windowStart() {
    return Date.now() - this.days * DAY_MS;
  }

  /** Whether its latest state and its backups must be restorable. */
  get isKept() {
    return !this.isDamaged && this.fate !== 'erased' && this.states.length > 0 && this.expiryStart > this.windowStart + STEP_MS;
  }

  /** An abandoned ancestor may expire with an heir. */
  get expiryStart() {
    return Math.min(
      this.fate === 'continued' && this.backups.length > 0 ? Number.POSITIVE_INFINITY : this.expiresFrom,
      this.#destroyedAt,
    );
  }

  get #destroyedAt() {
    const isForked = this.heirs.some(({ isFork, fate }) => isFork && fate !== 'erased');
    if (this.destroyedAt !== undefined && !isForked) return this.destroyedAt;
    const heirs = this.heirs.filter(({ fate, heirs, destroyedAt }) => fate !== 'erased' || heirs.length > 0 || destroyedAt);
    return heirs.length === 0 || this.fate === 'live'
      ? Number.POSITIVE_INFINITY
      : Math.max(...heirs.map((heir) => heir.#destroyedAt));
  }

  /** The times that its own retention period covers, one for each state. */
  get times() {
    const start = Math.max(this.since, this.windowStart + STEP_MS);
    return this.states.map(({ acknowledged }) => acknowledged + 1_000).filter((time) => time > start);
  }

  end(fate, time = Date.now()) {
    if (this.fate === 'erased') return;
    if (this.fate !== 'destroyed' || fate === 'erased')
      this.fate = this.fate === 'continued' && fate === 'replaced' ? this.fate : fate;
    if (fate === 'destroyed') this.destroyedAt ??= time;
    if (fate === 'continued') this.expiresFrom = time;
    this.mayBeLive = false;
  }

  revive() {
    this.isDamaged ||= this.states.length > 0 && !this.isKept;
    Object.assign(this, { fate: 'live', mayBeLive: false, expiresFrom: Number.POSITIVE_INFINITY, destroyedAt: undefined });
  }
}

/** The states that a restore to a time may return. There are two during a write. */
export const statesAt = (states, time) =>
  states.filter(({ began }, at) => began <= time && !(states[at + 1]?.acknowledged < time));
