// The root's work on the archive of all shards: it starts the window, applies retention, and deletes the values of abandoned children.

import { dateOf, timeUntil } from '../../../../base/clock.js';
import { StorageError } from '../../../../base/storage-error.js';
import { Archive } from '../../../../database/archive/archive.js';
import { nextIncarnation } from '../../../../database/archive/layout.js';
import { eraseShard, prune } from '../../../../database/archive/retention.js';
import { type Job, NEVER } from '../../../../database/jobs/job.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import { ROOT } from '../../shard-map.js';
import { retryTime } from '../alarm.js';
import type { ObjectService, ServiceHost } from '../service.js';
import { decodeJson, isGoneShard, NO_BYTES } from '../spread/peers.js';
import { polled } from './calls.js';
import { flushAll, uploadRound } from './flush.js';
import { Slices } from './slices.js';
import type { Uploads } from './uploads.js';

const KEY = 'snowglobe-archive:upkeep';
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const RETRY_MS = 2_000;
/** Lets the last upload of an abandoned child arrive. */
const SWEEP_DELAY_MS = 10_000;
const ABANDONED_MAX = 100;
/** The deletions of one run of the alarm. */
export const SLICE_DELETES = 5_000;

/** Stored, so fields can only be added. Times are in epoch milliseconds. */
interface State {
  /** Set until the window has started, if the database had split before it got an archive. */
  readonly start?: { readonly time: number; readonly failures: number } | undefined;
  /** Set with it while the shards move to this new incarnation. */
  readonly incarnation?: string | undefined;
  /** Such an incarnation that a child cannot continue, because it was rolled back meanwhile. */
  readonly diverged?: string;
  /** The root has no name if it was woken by its id. */
  readonly name?: string | undefined;
  /** The first upload after this time causes a run of retention. */
  readonly pruneAfter: number;
  /** When that run begins or continues. */
  readonly pruneTime?: number | undefined;
  /** Children that have reported their erasure. One whose first upload is incomplete is not listed in the bucket. */
  readonly abandoned: readonly number[];
}

export class Upkeep implements ObjectService {
  readonly shardOperations = {
    archiveStart: polled(() => this.#startWindow()),
    archiveRestart: polled(() => this.#planRestart()),
    archiveAbandoned: async (body: Uint8Array) => {
      const abandoned = [...(this.#state?.abandoned ?? []), decodeJson<number>(body)].slice(-ABANDONED_MAX);
      await this.#update({ abandoned, pruneTime: this.#state?.pruneTime ?? Date.now() + SWEEP_DELAY_MS });
      return NO_BYTES;
    },
  };
  /** Undefined in a child, and without an archive. */
  #state: State | undefined;
  #starting: Promise<void> | undefined;
  /** Those of the work in flight. */
  readonly #archives = new Set<Archive>();
  readonly #job: Job;
  readonly #slices = new Slices();

  constructor(
    private readonly host: ServiceHost,
    private readonly uploads: Uploads,
  ) {
    this.#job = host.waker.jobs.add(
      { name: 'retention', isStored: true },
      {
        waitMs: () => timeUntil(this.#state?.start?.time ?? this.#state?.pruneTime ?? NEVER, HOUR_MS),
        step: () => this.#step(),
        failures: () => this.#state?.start?.failures ?? 0,
      },
    );
  }

  async attach(): Promise<void> {
    const { host } = this;
    if (!host.isRoot()) return;
    if (host.settings.archive === undefined) return host.identity() && this.#notePause();
    const start = host.identity() && { time: Date.now(), failures: 0 };
    const stored = (await host.ctx.storage.get(KEY)) as State | undefined;
    this.#state = stored ?? { start, pruneAfter: Date.now() + DAY_MS, abandoned: [] };
    this.#job.update();
    const name = host.ctx.id.name ?? stored?.name;
    if (stored === undefined || name !== stored.name) await this.#update({ name });
  }

  get name(): string | undefined {
    return this.#state?.name;
  }

  /** If the option returns, the root has to wake the shards that were written without it. */
  async #notePause(): Promise<void> {
    const { storage } = this.host.ctx;
    const stored = (await storage.get(KEY).catch(() => {})) as State | undefined;
    if (stored === undefined || stored.pruneTime !== undefined) return;
    await putRecord(storage, KEY, { ...stored, pruneTime: Date.now() }).catch(() => {});
  }

  reset(): void {
    this.#state = undefined;
    this.#job.succeed();
    for (const { bucket } of this.#archives) bucket.close(new Error('the database was deleted'));
    this.#slices.cancel();
  }

  afterUpload(): void {
    const state = this.#state;
    if (state === undefined || state.pruneTime !== undefined || timeUntil(state.pruneAfter, DAY_MS) > 0) return;
    void this.#update({ pruneTime: Date.now() });
  }

  /** A state that cannot be stored only repeats or postpones work. */
  async #update(changes: Partial<State>): Promise<void> {
    if (this.#state === undefined) return;
    this.#state = { ...this.#state, ...changes };
    this.#job.update();
    await putRecord(this.host.ctx.storage, KEY, this.#state).catch(() => {});
  }

  async #step(): Promise<void> {
    const { start } = this.#state!;
    try {
      await (start === undefined
        ? this.#slices.run(() => this.#withArchive((archive) => this.#prune(archive)))
        : this.#startWindow());
    } catch (error) {
      if (this.#state === undefined) return;
      console.warn(
        `snowglobe: the archive could not be ${start ? 'started in all shards' : 'pruned'}, and will be retried`,
        error,
      );
      // Retention waits for another upload, because damage would otherwise keep the alarm forever.
      if (start === undefined) await this.#update({ pruneTime: undefined, pruneAfter: Date.now() + HOUR_MS });
      else await this.#update({ start: { time: retryTime(RETRY_MS, start.failures), failures: start.failures + 1 } });
      throw error;
    }
  }

  async #withArchive(work: (archive: Archive) => Promise<void>): Promise<void> {
    const archive = await this.uploads.archive();
    this.#archives.add(archive);
    await work(archive).finally(() => this.#archives.delete(archive));
  }

  /** It is stored first, so that the alarm completes it. */
  async #planRestart(): Promise<void> {
    await this.#starting?.catch(() => {});
    const [current, planned = current] = [await this.uploads.incarnation(), this.#state?.incarnation];
    // An interrupted one continues. Otherwise what its children have uploaded would stay for good.
    const continues = planned > current && planned !== this.#state?.diverged;
    const now = dateOf(this.host.instance().database.backend.clock);
    const incarnation = continues ? planned : nextIncarnation(planned > current ? planned : current, now);
    await this.#update({ incarnation, start: { time: Date.now() + RETRY_MS, failures: 0 } });
  }

  async #moveChildren(archive: Archive): Promise<void> {
    try {
      await uploadRound(this.host, archive, (shard) => shard !== ROOT);
    } catch (error) {
      if (error instanceof StorageError && error.reason === 'taken') await this.#update({ diverged: archive.id.incarnation });
      throw error;
    }
  }

  /** Shards of earlier releases record no dependencies. The first round shows that none is left, so a cut after it is consistent. */
  async #startWindow(): Promise<void> {
    if (this.#state?.start === undefined) return;
    const [{ host }, { incarnation }] = [this, this.#state];
    this.#starting ??= this.#withArchive(async (current) => {
      const archive = incarnation === undefined ? current : new Archive(current.bucket, { ...current.id, incarnation });
      // The root comes last, because it records where the previous incarnation has ended.
      if (incarnation !== undefined) await this.#moveChildren(archive);
      // Only the state may have been lost.
      if ((await archive.windowStart()) === undefined) {
        await uploadRound(host, archive);
        await archive.startWindow((await flushAll(host, archive)).cut);
      }
      await this.uploads.withShipper(async (shipper) => shipper.recheck());
      if (incarnation === this.#state?.incarnation) await this.#update({ start: undefined, incarnation: undefined });
    }).finally(() => {
      this.#starting = undefined;
    });
    return this.#starting;
  }

  async #prune(archive: Archive): Promise<void> {
    const { host } = this;
    const now = dateOf(host.instance().database.backend.clock);
    // Each shard checks its values, even one that sleeps. A failure must not keep a full bucket from shrinking.
    archive.bucket.pace = this.#slices.pace;
    if (host.identity() !== undefined) await uploadRound(host, archive).catch(() => {});
    const days = await this.uploads.withShipper(async (shipper) => shipper.days);
    const options = { now, own: { ...archive.id, days }, deletesMax: SLICE_DELETES };
    if (!(await prune(archive.bucket, archive.id.source, options)).isDone) return;
    const reported = this.#state?.abandoned ?? [];
    for (const shard of await this.#abandonedShards(archive, reported)) await eraseShard(archive, shard);
    const abandoned = this.#state?.abandoned.filter((shard) => !reported.includes(shard)) ?? [];
    const pruneTime = abandoned.length === 0 ? undefined : Date.now() + SWEEP_DELAY_MS;
    await this.#update({ abandoned, pruneTime, pruneAfter: Date.now() + DAY_MS });
  }

  /** An erased child may also have lost its storage or its parent, and then its archive is the only copy. So the other shards decide. */
  async #abandonedShards(archive: Archive, reported: readonly number[]): Promise<number[]> {
    const { host } = this;
    if (host.identity() === undefined) return [];
    const members = (await archive.choose())?.points ?? new Map([[ROOT, undefined]]);
    const isErased = (shard: number) => host.callShard(shard, 'archiveIncarnation', NO_BYTES).then(() => false, isGoneShard);
    const erased: number[] = [];
    for (const shard of new Set([...reported, ...(await archive.shards())])) {
      if (!members.has(shard) && (reported.includes(shard) || (await isErased(shard)))) erased.push(shard);
    }
    if (erased.length === 0 || host.isEmpty()) return [];
    const owners = await host.shardNumbers();
    return erased.filter((shard) => !owners.includes(shard));
  }
}
