// Marks or erases the archives of a destroyed database. It follows the deletion of the data: otherwise a crash could leave a database in
// use whose archive expires. Until the bucket has confirmed it, the otherwise empty object keeps one record and its alarm.

import { timeUntil } from '../../../../base/clock.js';
import { Archive } from '../../../../database/archive/archive.js';
import { listArchives, readHistories } from '../../../../database/archive/histories.js';
import { erase } from '../../../../database/archive/retention.js';
import { type Job as BackgroundJob, NEVER } from '../../../../database/jobs/job.js';
import { openObjectBucket } from '../../../../deployments/archive/bucket.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import { RECOVERY_MS, RETRY_MS_MAX, retryTime } from '../alarm.js';
import type { ServiceHost } from '../service.js';
import { SLICE_DELETES } from './upkeep.js';
import type { Uploads } from './uploads.js';

export const DISPOSAL_KEY = 'snowglobe-archive:disposal';
/** Set while `destroy({ archive: 'delete' })` deletes the shards, which the alarm may have to complete. */
const DELETES_KEY = 'snowglobe-archive:deletes';

/** Stored, so fields can only be added. */
interface Job {
  readonly deletes: boolean;
  /** Undefined if the database could not be loaded. The bucket lists it only after its first upload. */
  readonly incarnation: string | undefined;
  readonly destroyedAt: number;
  readonly retryAt: number;
  readonly failures: number;
}

export class Disposal {
  #job: Job | undefined;
  #deletes = false;
  readonly #background: BackgroundJob;
  #slice: Promise<void> | undefined;

  constructor(
    private readonly host: ServiceHost,
    private readonly uploads: Uploads,
  ) {
    this.#background = host.waker.jobs.add(
      { name: 'disposal', isStored: true },
      {
        waitMs: () => timeUntil(this.#job?.retryAt ?? NEVER, RETRY_MS_MAX),
        step: () => this.#step(),
        failures: () => this.#job?.failures ?? 0,
      },
    );
  }

  /** Reads the stored state. Returns whether there is a job. */
  async load(): Promise<boolean> {
    const { settings, ctx } = this.host;
    if (settings.archive === undefined) return false;
    this.#job = (await ctx.storage.get(DISPOSAL_KEY)) as Job | undefined;
    return this.#job !== undefined;
  }

  /** Records the choice of a `destroy()` that has not begun. */
  async choose(deletes: boolean): Promise<void> {
    const { storage } = this.host.ctx;
    this.#deletes = deletes;
    if (this.host.identity() === undefined) return;
    // A full object must be deletable. After a crash, its archive then expires instead.
    await (deletes ? putRecord(storage, DELETES_KEY, true).catch(() => {}) : storage.delete(DELETES_KEY));
  }

  /** Runs the deletion of all stored values, and stores the job. */
  async begin(incarnation: string | undefined, deleteAll: () => Promise<unknown>): Promise<void> {
    const deletes = this.#deletes || (await this.host.ctx.storage.get(DELETES_KEY)) === true;
    await deleteAll();
    await this.#store({ deletes, incarnation, destroyedAt: Date.now(), retryAt: Date.now() + RECOVERY_MS, failures: 0 });
  }

  async #store(job: Job | undefined): Promise<void> {
    const { ctx } = this.host;
    this.#job = job;
    this.#background.update();
    await (job === undefined ? ctx.storage.delete(DISPOSAL_KEY) : putRecord(ctx.storage, DISPOSAL_KEY, job));
  }

  async finish(): Promise<void> {
    while (this.#job !== undefined) await this.#nextSlice();
  }

  async #step(): Promise<void> {
    try {
      await this.#nextSlice();
    } catch (error) {
      const job = this.#job;
      if (job === undefined) throw error;
      console.warn('snowglobe: the archive of a destroyed database could not be updated, and will be retried', error);
      await this.#store({ ...job, retryAt: retryTime(RECOVERY_MS, job.failures), failures: job.failures + 1 });
      throw error;
    }
  }

  #nextSlice(): Promise<void> {
    this.#slice ??= this.#dispose(this.#job!).finally(() => {
      this.#slice = undefined;
    });
    return this.#slice;
  }

  /** Only an erasure covers unrelated incarnations with items, such as one whose storage was lost. */
  async #dispose(job: Job): Promise<void> {
    const { host } = this;
    const bucket = openObjectBucket(host.settings.archive!.storage);
    const ids = await listArchives(bucket, host.ctx.id.toString());
    const successor = host.isEmpty() ? undefined : await this.uploads.incarnation();
    const incarnations = new Set([...ids.map(({ incarnation }) => incarnation), job.incarnation]);
    for (const incarnation of incarnations) {
      if (incarnation === undefined || incarnation === successor) continue;
      const archive = new Archive(bucket, { source: host.ctx.id.toString(), incarnation });
      // Nothing could restore or prune an archive that is not listed.
      if (job.deletes || !ids.some((id) => id.incarnation === incarnation)) {
        if (!(await erase(archive, SLICE_DELETES)).isDone) return;
      }
    }
    for (const history of job.deletes ? [] : await readHistories(bucket, ids)) {
      const { archive, incarnation, hasItems, ending } = history;
      const expires = incarnation !== successor && (incarnation === job.incarnation || !hasItems);
      if (expires && ending?.kind !== 'destroyed')
        await archive.markDestroyed(job.destroyedAt, await history.extent(), { withAncestors: true });
    }
    if (successor !== undefined) await this.uploads.withShipper(async (shipper) => shipper.recheck());
    if (job !== this.#job) return;
    await this.#store(undefined);
    if (host.isEmpty()) await host.alarm.reschedule();
  }
}
