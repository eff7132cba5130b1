// The rules of a disposable server's lease. They use no clock. See "The lease" in docs/internals/archive.md.

import { StorageError } from '../../base/storage-error.js';
import type { ArchiveBucket } from './bucket.js';
import { archiveTaken } from './errors.js';
import { type History, historiesOf } from './histories.js';
import type { LeaseLog, LeaseRecord } from './lease-log.js';
import { withoutSuperseded } from './rivals.js';

/** The holder looks for a challenge at this interval, and a challenger for the response at that. */
export const RENEWAL_MS = 10_000;
export const POLL_MS = 1_000;
/** Only polls that succeed count, so neither an outage of the bucket nor a frozen challenger ends a lease. */
const SILENT_POLLS = 30;
/** The time for a follower to continue with the lease that its owner has released. */
const HANDOVER_POLLS = 3;
/** Each race that it loses takes a round. */
const ROUNDS_MAX = 8;
/** A bucket may reject every deletion, so a server tries only a few. */
const TRIMMED_MAX = 6;

/** `silent`: another server has it, and has not responded yet. `occupied`: it has responded. `lost`: it has taken over from this one. */
export type Standing = 'held' | 'silent' | 'occupied' | 'lost';

/** Whether `other` is that history, or an unchanged copy of one of its states. */
function contains(own: History, other: History): boolean {
  const start = other.isUnchanged ? other.origin!.start : undefined;
  if (other === own || start?.incarnation === own.incarnation) return true;
  const origin = own.origin?.start;
  return start !== undefined && start.incarnation === origin?.incarnation && start.log <= origin.log;
}

export class Lease {
  /** Set from this opening's first claim, which a late release by the previous opening cannot follow. */
  #hasClaimed = false;
  /** The last record that was known to be this opening's. */
  #heldNumber: number | undefined;
  #challenge: { readonly number: number; polls: number } | undefined;
  #handover: { readonly number: number; polls: number } | undefined;
  #hasGarbage = false;

  /** `incarnation` returns that of the directory, if it has uploaded. */
  constructor(
    private readonly source: string,
    private readonly holder: string,
    private readonly incarnation: () => string | undefined,
    readonly log: LeaseLog,
  ) {}

  /** Whether the last record that was read names another server, which may have released it. */
  get isForeign(): boolean {
    return this.log.last !== undefined && this.log.last.holder !== this.holder;
  }

  /** Whether the challenged server has had its time to respond, or to release the lease. */
  get isOverdue(): boolean {
    return this.#challenge !== undefined && this.#challenge.polls > SILENT_POLLS;
  }

  /**
   * Takes the lease, keeps it, or challenges its holder. While it is not held, calls must be {@link POLL_MS} apart.
   *
   * @throws StorageError `taken` if another server has left this directory behind; the bucket's
   */
  async poll(bucket: ArchiveBucket): Promise<Standing> {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const last = await this.log.read(bucket);
      if (last?.holder === this.holder && last.state === 'held' && this.#hasClaimed) {
        [this.#heldNumber, this.#challenge] = [last.number, undefined];
        return 'held';
      }
      if (last?.hasFollowers && this.isForeign) {
        if (this.#handover?.number !== last.number) this.#handover = { number: last.number, polls: 0 };
        if (this.#handover.polls++ < HANDOVER_POLLS) return 'silent';
      }
      if (last === undefined || this.#mayClaim(last)) await this.#claim(bucket);
      else if (last.holder !== undefined && last.number > (this.#heldNumber ?? last.number)) return 'lost';
      else if (this.#challenge !== undefined) {
        this.#challenge.polls += 1;
        return last.number === this.#challenge.number ? 'silent' : 'occupied';
      } else if (last.state === 'challenged') this.#challenge = { number: last.number, polls: 0 };
      else if (await this.log.append(bucket, { state: 'challenged', holder: last.holder }))
        this.#challenge = { number: last.number + 1, polls: 0 };
    }
    throw new StorageError('failed', 'the archive does not list the lease that was written to it');
  }

  #mayClaim({ number, state, holder }: LeaseRecord): boolean {
    const hasExpired = this.#challenge?.number === number && this.#challenge.polls >= SILENT_POLLS;
    return holder === this.holder || state === 'released' || hasExpired;
  }

  async #claim(bucket: ArchiveBucket): Promise<void> {
    if (this.isForeign) await this.#rejectIfOutdated(bucket);
    await this.log.append(bucket, { state: 'held', holder: this.holder });
    this.#hasClaimed = this.#hasGarbage = true;
  }

  /** A free lease does not make a directory current: another server may have come and gone. */
  async #rejectIfOutdated(bucket: ArchiveBucket): Promise<void> {
    const incarnation = this.incarnation();
    if (incarnation === undefined) return;
    const all = await historiesOf(bucket, this.source);
    const own = all.find((history) => history.incarnation === incarnation);
    // An interrupted restore starts over from the latest state.
    if (own?.isComplete === false) return;
    const live = (await withoutSuperseded(all)).filter(({ ending, hasItems }) => ending === undefined && hasItems);
    if (live.every((other) => own !== undefined && contains(own, other))) return;
    const choice = ` To continue from this directory instead, run 'snowglobe archive choose --incarnation ${incarnation} --archive URL'`;
    throw archiveTaken(
      `this directory's copy of the database "${this.source}" is outdated: its archive has writes of another server. ` +
        `Move it aside, because it may have writes that it never uploaded, and start with an empty directory to restore the others.${own === undefined ? '' : choice}`,
    );
  }

  /** Deletes some earlier records, once after each claim. */
  async trim(bucket: ArchiveBucket): Promise<void> {
    if (!this.#hasGarbage) return;
    this.#hasGarbage = false;
    await this.log.trim(bucket, TRIMMED_MAX).catch(() => {});
  }

  /** Does nothing if another server has it. */
  async release(bucket: ArchiveBucket, hasFollowers: boolean): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const last = await this.log.read(bucket);
      if (last?.holder !== this.holder || last.state === 'released') return;
      if (await this.log.append(bucket, { state: 'released', holder: this.holder, ...(hasFollowers && { hasFollowers }) }))
        return;
    }
  }
}
