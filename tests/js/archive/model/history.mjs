// What the operator knows about one incarnation, from its own actions alone.

import { isDeepStrictEqual } from 'node:util';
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
  /** The number of its heirs when it was last live. */
  #outlivedHeirs = 0;
  /** The history from which it was restored or forked. */
  parent;
  /** Set once another history may have been live beside it. */
  hasOverlapped = false;
  isFork = false;
  /** Whether `restoreIfEmpty` has begun it. */
  isContinuation = false;
  /** Set if it was past its period before a deletion, a removal or a copy of its heir stopped its expiry. */
  mayBeErased = false;
  /** The server on which it began. */
  home;
  /** The copies that have diverged from it, and were not deleted. */
  stoppedCopies = 0;
  since = Date.now();

  constructor({ id, isDirectory }, days) {
    this.id = id;
    this.isDirectory = isDirectory;
    this.days = days;
  }

  get items() {
    return this.states.at(-1).items;
  }

  get #hasOnlyRestoredItems() {
    return this.parent !== undefined && !this.isFork && this.states.length <= 1;
  }

  /** Whether it has only what it was restored with. */
  get isUnchanged() {
    return this.#hasOnlyRestoredItems && this.backups.length === 0;
  }

  /** Whether it may lack later writes of its source. A backup does not supply those. */
  get mayBeBehind() {
    return this.#hasOnlyRestoredItems && (this.hasOverlapped || this.parent.mayBeBehind);
  }

  /** Whether nothing is lost if it is continued instead of another. */
  maySupersede(other) {
    return other.isUnchanged && this.#hasHad(other.items);
  }

  #hasHad(items) {
    return this.states.some((state) => isDeepStrictEqual(state.items, items)) || Boolean(this.parent?.#hasHad(items));
  }

  get windowStart() {
    return Date.now() - this.days * DAY_MS;
  }

  /** Whether its latest state and its backups must be restorable. */
  get isKept() {
    return !this.isDamaged && this.fate !== 'erased' && this.states.length > 0 && !this.mayHaveExpired;
  }

  get mayHaveExpired() {
    return this.mayBeErased || this.#expiryStart(this.heirs) <= this.windowStart + STEP_MS;
  }

  /** Whether retention must erase it in the end. An explicit restore need not stand in for a deleted continuation. */
  get mustExpire() {
    return Number.isFinite(
      this.#expiryStart(this.heirs.filter(({ isContinuation, mayBeBehind }) => isContinuation && !mayBeBehind)),
    );
  }

  /** It includes itself. */
  get descendants() {
    return [this, ...this.heirs.flatMap(({ descendants }) => descendants)];
  }

  get isDestroyed() {
    return Number.isFinite(this.#destroyedAt);
  }

  /** Whether it has certainly ended, as have all its descendants, and one of those was deleted. */
  get isLeftover() {
    const all = this.descendants;
    const hasEnded = all.every(({ fate, mayBeLive, isDamaged }) => fate !== 'live' && !mayBeLive && !isDamaged);
    return this.isKept && !this.isDestroyed && hasEnded && this.#hasDeletedHeir;
  }

  get #hasDeletedHeir() {
    return this.heirs.slice(this.#outlivedHeirs).some((heir) => heir.isDestroyed || heir.#hasDeletedHeir);
  }

  /** A continued history may expire only while another has its data. */
  #expiryStart(heirs) {
    const hasCopy = heirs.some(({ descendants }) => descendants.some((one) => one.fate !== 'erased' && !one.isDestroyed));
    const isPinned = !hasCopy || (this.fate === 'continued' && this.backups.length > 0);
    return Math.min(isPinned ? Number.POSITIVE_INFINITY : this.expiresFrom, this.#destroyedAt);
  }

  /** Only the ancestors of an object expire with it. */
  get #destroyedAt() {
    const isForked = this.heirs.some(({ isFork, fate }) => isFork && fate !== 'erased');
    if (this.destroyedAt !== undefined && !isForked) return this.destroyedAt;
    const heirs = this.heirs
      .slice(this.#outlivedHeirs)
      .filter(({ fate, heirs, destroyedAt }) => fate !== 'erased' || heirs.length > 0 || destroyedAt);
    return this.isDirectory || heirs.length === 0 || this.fate === 'live'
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

  /** Its database has checked the bucket. Long after a continuation, that cancels the expiry. */
  preserve() {
    if (this.fate !== 'continued' || Date.now() <= this.expiresFrom + STEP_MS) return;
    // If all successors are behind, the check has even made it live.
    this.#outlivedHeirs = this.heirs.length;
    Object.assign(this, { fate: 'replaced', expiresFrom: Number.POSITIVE_INFINITY });
  }

  revive() {
    this.#outlivedHeirs = this.heirs.length;
    this.isDamaged ||= this.states.length > 0 && !this.isKept;
    Object.assign(this, { fate: 'live', mayBeLive: false, expiresFrom: Number.POSITIVE_INFINITY, destroyedAt: undefined });
  }
}

/** The states that a restore to a time may return. There are two during a write. */
export const statesAt = (states, time) =>
  states.filter(({ began }, at) => began <= time && !(states[at + 1]?.acknowledged < time));
