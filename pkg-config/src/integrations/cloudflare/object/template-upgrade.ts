// Completes `static template` while the database serves. The alarm advances it, and only the requests that depend on it wait.

import { backoffMs } from '../../../base/backoff.js';
import { ResourceNotFoundException } from '../../../base/errors.js';
import type { EncodedRequest } from '../../../database/engine/backend.js';
import type { Session } from '../../../database/engine/session.js';
import { type Job, NEVER } from '../../../database/jobs/job.js';
import type { SharedAlarm } from './alarm.js';
import type { AlarmWaker, ContinuousWork } from './alarm-waker.js';
import { type Dependency, dependencyOf, HeldRequests } from './held-requests.js';
import { isServerError, type Schema } from './schema.js';
import { identityOf } from './spread/engine.js';

/** The time between alarms, each of which does a slice of the backfill. */
const SLICE_MS = 1_000;
/** The waits between attempts while no index becomes readable. Each attempt reaches every shard. */
const RETRY_MS = { first: 250, max: 30_000 };

/** The upgrade that one loaded engine needs. */
export class TemplateUpgrade implements ContinuousWork {
  readonly job: Job;
  failures = 0;
  readonly #schema: Schema;
  readonly #alarm: SharedAlarm;
  readonly #askRoot: ((session: Session) => Promise<boolean>) | undefined;
  #session: Session | undefined;
  #held: HeldRequests | undefined;
  #attempt: Promise<void> | undefined;
  #attempts = 0;
  #retryTime = 0;
  /** As of the last attempt. */
  #readableIndexes = 0;

  /** @param askRoot set in a child, which leaves the work to the root. It returns whether the root has finished. */
  constructor(schema: Schema, waker: AlarmWaker, askRoot?: (session: Session) => Promise<boolean>) {
    this.#schema = schema;
    this.#alarm = waker.alarm;
    this.job = waker.add('template', this);
    this.#askRoot = askRoot;
  }

  get isFinished(): boolean {
    return this.#retryTime === NEVER;
  }

  /** Whether this object is changing the tables, as opposed to waiting for the root or for a retry. */
  get #isApplying(): boolean {
    return this.#askRoot === undefined && this.failures === 0;
  }

  get nextTime(): number {
    if (this.isFinished || this.#session === undefined) return NEVER;
    if (this.#isApplying) return Date.now() + SLICE_MS;
    return this.#attempt === undefined ? this.#retryTime : Date.now() + RETRY_MS.max;
  }

  get needsEngine(): boolean {
    return this.nextTime !== NEVER;
  }

  /** Begins on the session that serves requests. */
  attach(session: Session): void {
    if (this.#session !== undefined) return;
    this.#session = session;
    this.#held = new HeldRequests(session, this.#alarm, {
      blocks: (dependency) => this.#blocks(session, dependency),
      advance: () => void this.run(),
    });
    if (this.#askRoot === undefined) this.#alarm.require(this.nextTime);
  }

  /** To be called when an atomic upgrade is committed. Without the digest, the next load only applies the template again. */
  markCommitted(): Promise<void> {
    return this.#schema.markCommitted().catch(() => {});
  }

  /** Pauses it after a failure. */
  postpone(ms = RETRY_MS.max): void {
    if (this.isFinished) return;
    this.failures += 1;
    this.#retryTime = Math.max(this.#retryTime, Date.now() + ms);
  }

  /** See `ReloadingBackend.hold`. */
  hold(request: EncodedRequest, resume: () => void, isLive: boolean): (() => void) | undefined {
    // The storage may have rejected the alarm too.
    if (this.failures > 0) this.#alarm.require(this.nextTime);
    const dependency = this.isFinished ? undefined : dependencyOf(request);
    return dependency && this.#held?.add({ request, dependency, resume, isLive });
  }

  #blocks(session: Session, { table, index }: Dependency): boolean {
    const indexes = this.#schema.indexes.get(table);
    if (this.isFinished || indexes === undefined) return false;
    // A backfill would reject the change, or the next attempt would undo it.
    if (index === undefined) return this.#isApplying;
    // A lost message only delays a backfill, but a full object stops it.
    if (this.failures > 0 && identityOf(session) === undefined) return false;
    return indexes.includes(index) && !isReadable(session, table, index);
  }

  /** Makes the next attempt if that is due, and resolves when none is running. It never rejects. */
  async run(): Promise<void> {
    const session = this.#session;
    if (session?.isOpen !== true || this.isFinished || this.#attempt !== undefined) return this.#attempt;
    const { length } = [...this.#schema.indexes].flatMap(([table, all]) =>
      all.filter((one) => isReadable(session, table, one)),
    );
    if (length !== this.#readableIndexes && this.failures === 0) this.#attempts = this.#retryTime = 0;
    if (this.#retryTime > Date.now()) return;
    this.#readableIndexes = length;
    this.#attempt = session.track(this.#apply(session)).then(() => {
      this.#attempt = undefined;
      if (session.isOpen) this.#alarm.require(this.nextTime);
    });
    return this.#attempt;
  }

  async #apply(session: Session): Promise<void> {
    try {
      const isFinished = await (this.#askRoot?.(session) ?? this.#schema.apply(session));
      this.failures = 0;
      this.#retryTime = isFinished ? NEVER : Date.now() + backoffMs(RETRY_MS, this.#attempts++);
    } catch (error) {
      if (session.isOpen) console.error('snowglobe: the template could not be applied', error);
      // A table that was DELETING may disappear between two requests.
      const isTransient = isServerError(error) || error instanceof ResourceNotFoundException;
      // An invalid template needs a deployment, and so a new load.
      const isInvalid = this.#askRoot === undefined && session.isOpen && !isTransient;
      this.postpone(isInvalid ? NEVER : RETRY_MS.max);
    }
  }
}

const isReadable = (session: Session, table: string, index: string): boolean =>
  session.use((engine) => engine.isIndexReadable(table, index));
