// The stored lease of a disposable server: a numbered series of records, of which the last counts. See "The lease" in docs/internals/archive.md.

import type { ArchiveBucket } from './bucket.js';
import { isArchiveDamage } from './errors.js';
import { leasePrefix, numbered, numbersOf } from './layout.js';
import { ArchiveValue, encodeValue } from './value.js';

/** A stored format: members may be added, but never changed. An unknown state counts as `held`. */
export interface LeaseHeader {
  /** `challenged` is written by another server, and repeats the holder. */
  readonly state: 'held' | 'challenged' | 'released';
  /** Absent if the record, or the one that it challenges, is damaged. */
  readonly holder?: string | undefined;
  /** Set in a release if another process of the same directory may continue. */
  readonly hasFollowers?: true;
}

export interface LeaseRecord extends LeaseHeader {
  readonly number: number;
}

export class LeaseLog {
  /** As it was last read. Undefined if there was none. */
  last: LeaseRecord | undefined;
  readonly #prefix: string;
  #numbers: number[] = [];

  constructor(source: string) {
    this.#prefix = leasePrefix(source);
  }

  /** A listing, and a read if that has a new record. */
  async read(bucket: ArchiveBucket): Promise<LeaseRecord | undefined> {
    this.#numbers = numbersOf(await bucket.list(this.#prefix));
    const number = this.#numbers.at(-1);
    if (number === undefined) this.last = undefined;
    else if (number !== this.last?.number) this.last = { ...(await this.#header(bucket, number)), number };
    return this.last;
  }

  /** One that was deleted since the listing has a successor, so it too may count as held. */
  #header(bucket: ArchiveBucket, number: number): Promise<LeaseHeader> {
    return ArchiveValue.open<LeaseHeader>(bucket, numbered(this.#prefix, number)).then(
      ({ header }) => header,
      (error) => (isArchiveDamage(error) ? { state: 'held' } : Promise.reject(error)),
    );
  }

  /**
   * Adds a record unless the last one that was read has a successor. Only the next {@link read} tells who has won: a retried write may fail
   * because of its own first attempt, and a late one may reuse a deleted number.
   */
  async append(bucket: ArchiveBucket, header: LeaseHeader): Promise<boolean> {
    const key = numbered(this.#prefix, (this.last?.number ?? -1) + 1);
    return bucket.create(key, await encodeValue(key, header));
  }

  /** Deletes the oldest records of the last listing, but never its last one. */
  async trim(bucket: ArchiveBucket, countMax?: number): Promise<void> {
    const obsolete = this.#numbers.slice(0, -1).slice(0, countMax);
    await bucket.remove(obsolete.map((number) => numbered(this.#prefix, number)));
  }
}

/** For a bucket in which the server cannot delete. A lock may still protect the newest records, so a failure is no error. */
export async function pruneLease(bucket: ArchiveBucket, source: string): Promise<void> {
  const log = new LeaseLog(source);
  await log
    .read(bucket)
    .then(() => log.trim(bucket))
    .catch(() => {});
}
