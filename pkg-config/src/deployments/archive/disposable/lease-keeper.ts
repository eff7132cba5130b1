// Takes, renews and releases the lease of one opening. `database/archive/lease.ts` has the rules.

import { deadlineTimer, delay } from '../../../base/host-timers.js';
import { StorageError } from '../../../base/storage-error.js';
import type { ArchiveBucket } from '../../../database/archive/bucket.js';
import { archiveTaken } from '../../../database/archive/errors.js';
import { Lease, POLL_MS, RENEWAL_MS } from '../../../database/archive/lease.js';
import type { LeaseLog } from '../../../database/archive/lease-log.js';
import type { Shipper } from '../../../database/archive/shipper.js';
import { homeOf, readState } from '../../../database/archive/shipping-state.js';
import type { Session } from '../../../database/engine/session.js';
import type { JobKind } from '../../../database/jobs/job.js';
import type { Settings } from '../../../database/options/options.js';
import type { StoredDatabase } from '../../../database/owner/local-database.js';
import type { StorageAdapter } from '../../../database/storage/adapter.js';
import { openBucket } from '../bucket.js';
import { withBucket } from '../lookup.js';

/** The most that a directory with the database waits for the bucket. */
const GLANCE_MS = 1_000;
/** With the last upload, it fits into the 30 seconds that a container gets to stop. */
const RELEASE_MS = 3_000;
const LEASE: JobKind = { name: 'lease', backoff: { first: 1_000, max: RENEWAL_MS / 2 }, isUrgent: true };

const withFollowers = new WeakSet<object>();

const isTaken = (error: unknown): error is StorageError => error instanceof StorageError && error.reason === 'taken';

export class LeaseKeeper {
  readonly #lease: Lease;
  #incarnation: () => string | undefined;
  #isHeld = false;
  #isEnded = false;
  /** That of the call in flight. */
  #bucket: ArchiveBucket | undefined;

  private constructor(
    private readonly settings: Settings,
    /** Stored in the directory, so that a restart recognizes its own lease. */
    private readonly token: string,
    home: string | undefined,
    incarnation: string | undefined,
    private readonly wasDisplaced: boolean,
    log: LeaseLog,
  ) {
    this.#incarnation = () => incarnation;
    // A copy of the directory has the same token.
    this.#lease = new Lease(settings.name, `${token}-${home}`, () => this.#incarnation(), log);
  }

  /** It neither calls the bucket nor writes. */
  static async open(settings: Settings, storage: StorageAdapter, isEmpty: boolean, log: LeaseLog): Promise<LeaseKeeper> {
    const state = isEmpty ? undefined : await readState(storage, settings.name);
    const { token = crypto.randomUUID(), isLost = false } = state?.lease ?? {};
    return new LeaseKeeper(settings, token, await homeOf(storage), state?.progress && state.incarnation, isLost, log);
  }

  /** @throws StorageError `busy` if another server keeps it; `taken` if this directory is outdated; the bucket's */
  async acquire(): Promise<void> {
    const { name } = this.settings;
    for (let isFirst = true; !this.#isHeld; isFirst = false) {
      if (!isFirst) await delay(POLL_MS);
      const standing = await withBucket(this.settings, (bucket) => this.#lease.poll(bucket));
      this.#isHeld = standing === 'held';
      if (standing === 'lost' || (standing === 'occupied' && this.#lease.isOverdue)) {
        throw new StorageError(
          'busy',
          `another server is using the archive of the database "${name}". Stop it before you start this one. Rolling deployments need a shared store`,
        );
      }
      if (isFirst && !this.#isHeld)
        console.warn(`snowglobe: another server has the lease of the database "${name}": waiting up to 30 seconds for it`);
    }
  }

  /** For a directory that has the database. It waits only if it knows of another server, and otherwise leaves the rest to the job. */
  async resume(): Promise<void> {
    const lease = this.#lease;
    if (!this.wasDisplaced) {
      await this.#within(GLANCE_MS, async (bucket) => {
        await lease.log.read(bucket);
        if (!lease.isForeign) this.#isHeld = (await lease.poll(bucket)) === 'held';
      }).catch(() => {});
    }
    if (this.wasDisplaced || lease.isForeign) await this.acquire();
  }

  /** Keeps it until the database closes. */
  async attach(session: Session): Promise<void> {
    const persistence = session.persistence as StoredDatabase['persistence'];
    const shipper = persistence.shipper as Shipper;
    this.#incarnation = () => shipper.uploadedIncarnation;
    const step = async (): Promise<void> => {
      const error = await this.#renew();
      if (this.#isEnded) return;
      if (error === undefined) return job.pause(this.#isHeld ? RENEWAL_MS : POLL_MS);
      job.close();
      shipper.onDrained = undefined;
      // The next opening must not serve just because the bucket is slow.
      await persistence.revoke(error, shipper.storeLease({ token: this.token, isLost: true }));
    };
    const job = persistence.jobs.add(LEASE, { waitMs: () => 0, step });
    job.pause(this.#isHeld ? POLL_MS : 0);
    shipper.onDrained = () => {
      job.close();
      return this.release(withFollowers.has(shipper));
    };
    await shipper.storeLease({ token: this.token });
  }

  /** Resolves with an error if this server must stop. @throws the bucket's */
  #renew(): Promise<StorageError | undefined> {
    // A call that hangs must not use up the time of a challenge.
    return this.#within(RENEWAL_MS, async (bucket) => {
      const standing = await this.#lease.poll(bucket);
      this.#isHeld = standing === 'held';
      if (this.#isHeld) await this.#lease.trim(bucket);
      if (this.#isHeld || standing === 'silent') return undefined;
      return archiveTaken(`another server has taken over the archive of the database "${this.settings.name}"`);
    }).catch((error) => (isTaken(error) ? error : Promise.reject(error)));
  }

  /** If it fails, the next server waits as it does after a crash. */
  async release(hasFollowers = false): Promise<void> {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#bucket?.close(new StorageError('failed', 'the lease is being released'));
    await this.#within(RELEASE_MS, (bucket) => this.#lease.release(bucket, hasFollowers)).catch(() => {});
  }

  #within<Result>(ms: number, work: (bucket: ArchiveBucket) => Promise<Result>): Promise<Result> {
    const bucket = openBucket(this.settings.archive!.storage);
    this.#bucket = bucket;
    const cancel = deadlineTimer(
      () => bucket.close(new StorageError('failed', `the archive did not respond within ${ms} ms`)),
      ms,
    );
    return work(bucket).finally(cancel);
  }
}

/** To be called before an owner closes, if one of its followers may continue. */
export function passLeaseOn(session: Session): void {
  withFollowers.add(session.persistence!.shipper!);
}
