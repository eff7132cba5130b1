// Calls `onStream` with the changes of all tables. It is one named subscription, so its position is stored with the data. The alarm covers
// crashes and retries: whenever a stored record may be undelivered, an alarm is stored too.

import { backoffMs } from '../../../base/backoff.js';
import type { Feed, FeedShard } from '../../../base/types/feed.js';
import type { ChangeRecord, StreamEvent } from '../../../base/types/streams.js';
import { jsonCaller, type Operation } from '../../../database/client/caller.js';
import type { Backend } from '../../../database/engine/backend.js';
import type { Session } from '../../../database/engine/session.js';
import { NEVER } from '../../../database/jobs/job.js';
import type { Retry } from '../../../database/streams/delivery.js';
import { type Position, Positions } from '../../../database/streams/positions.js';
import {
  type HandlerAnswer,
  lambdaDelivery,
  type StreamHandler,
  type SubscribeOptions,
} from '../../../database/streams/streams.js';
import { type Activity, type Reach, StreamSubscription } from '../../../database/streams/subscription.js';
import { putRecord } from '../../../hosts/durable-object/durable-object.js';
import type { ReloadingBackend } from '../../../hosts/durable-object/reloading-backend.js';
import { withinDepth } from '../call-depth.js';
import type { ObjectStorage } from '../platform.js';
import { RECOVERY_MS, type SharedAlarm } from './alarm.js';
import type { AlarmWaker, ContinuousWork } from './alarm-waker.js';
import { FailedReads } from './failed-reads.js';
import { outsideTransactions } from './removals.js';

/** No table has this name. */
const SOURCE = '*';
const RETRIES_KEY = 'snowglobe/stream-retries';
/** The entry of the retries that counts failed reads. No stream shard has this id. */
const READS = 'reads';
const RETRY_MS = { first: 500, max: 60_000 };
/** As on AWS Lambda. A handler that never returns would block its shard for as long as the object lives. */
const TIMEOUT_MS = 15 * 60_000;
/** Calls between shards can use up the depth that a handler's own calls need. So many such failures in a row do not count as an attempt. */
const DEPTH_RETRIES_MAX = 10;

interface Invocation {
  readonly startedAt: number;
  readonly done: Promise<unknown>;
  reject(error: Error): void;
}

/** Separates the triggers of one object. */
interface Scope {
  readonly retriesKey?: string;
  readonly functionName?: string;
  skipsTable?(table: string): boolean;
  skipsRecord?(record: ChangeRecord, feed: Feed): boolean;
}

const tableStreams = (feeds: readonly Feed[]): Feed[] => feeds.filter(({ kinesis }) => kinesis === undefined);

export class StreamTrigger implements ContinuousWork {
  /** Its reads load one. */
  readonly needsEngine = false;
  /** While it returns true, no record is read. Call {@link wake} when that changes. */
  isHeld = (): boolean => false;
  /** Precedes each delivery. If it rejects, the subscription ends without counting an attempt, and the alarm starts it again. */
  admit = (): Promise<void> | undefined => undefined;
  /** The earliest time, in epoch ms, at which the alarm starts a closed subscription again, as while {@link admit} would reject. */
  restartTime = (): number => 0;
  /** While it returns true, an upgrade holds its reads back, and no alarm can advance them. */
  isSuspended = (): boolean => false;
  readonly #storage: ObjectStorage;
  readonly #alarm: SharedAlarm;
  readonly #handler: StreamHandler;
  readonly #options: SubscribeOptions;
  readonly #scope: Scope;
  readonly #retriesKey: string;
  readonly #delivery: ReturnType<typeof lambdaDelivery>;
  /** By shard, the failed batch. It is stored, because the object is evicted during a long backoff. */
  #retries = new Map<string, Retry>();
  readonly #parked = new Set<{ readonly until: number; resume(): void }>();
  readonly #failedReads: FailedReads;
  readonly #invocations = new Set<Invocation>();
  #subscription: StreamSubscription | undefined;
  /** By shard, the last record that this subscription has handled. */
  readonly #handled = new Map<string, string>();
  #activity: Activity | undefined;
  /** Set when a load finds no stored position, as after `deleteAll()`. */
  #isNewDatabase = false;
  /** Resolves when the current subscription may call the handler. */
  #gate: Promise<unknown>;

  /** @throws TypeError for invalid options */
  constructor(
    storage: ObjectStorage,
    waker: AlarmWaker,
    handler: StreamHandler,
    options: SubscribeOptions,
    gate: Promise<unknown>,
    scope: Scope,
  ) {
    this.#scope = scope;
    this.#retriesKey = scope.retriesKey ?? RETRIES_KEY;
    this.#delivery = lambdaDelivery(handler, options);
    this.#storage = storage;
    this.#alarm = waker.alarm;
    this.#failedReads = new FailedReads(waker.alarm, () => this.#countFailedRead());
    waker.add('stream', this);
    this.#handler = handler;
    this.#options = options;
    // If the handler resets the object each time, the wake must have renewed the alarm before the host drops it.
    this.#gate = gate.then(() => storage.sync()).catch(() => {});
  }

  get #name(): string {
    return this.#options.name ?? 'onStream';
  }

  #position(backend: Backend): Position {
    return new Positions(backend).of(SOURCE, this.#name);
  }

  /** Registers the subscription if it is new, before any request can write. */
  async prepare(session: Session): Promise<void> {
    // The session's steps may delete expired items.
    session.onRecord(() => this.#expectDelivery());
    this.#retries = ((await this.#storage.get(this.#retriesKey)) as Map<string, Retry> | undefined) ?? new Map();
    this.#isNewDatabase ||= !(await new Positions(session).run({ action: 'list', source: SOURCE })).includes(this.#name);
    const skipped = this.#options.startingPosition === 'TRIM_HORIZON' ? [] : tableStreams(session.feeds());
    await this.#position(session).open(new Map(skipped.flatMap(({ shards }) => shards.map(({ id, newest }) => [id, newest]))));
  }

  /** Follows a new engine. The subscription has read only committed records, so it continues unless the database was deleted. */
  attach(backend: ReloadingBackend, session: Session): void {
    this.#failedReads.attach(backend, session);
    session.onRecord(() => this.#expectDelivery());
    if (this.#isNewDatabase || this.#subscription?.isClosed !== false) this.#subscribe(backend);
    this.#isNewDatabase = false;
  }

  /** Stores the subscription's positions again, because a reload after a failed commit drops the latest ones from the engine. */
  async storePositions(session: Session): Promise<void> {
    await new Positions(session).runStored({ action: 'advance', source: SOURCE, name: this.#name, places: [...this.#handled] });
  }

  #expectDelivery(): void {
    this.#alarm.require(Date.now() + RECOVERY_MS);
  }

  #subscribe(backend: Backend): void {
    this.stop();
    this.#handled.clear();
    // A batch of the previous subscription must not run beside the same records.
    this.#gate = Promise.allSettled([this.#gate, ...[...this.#invocations].map(({ done }) => done)]).then(() => {});
    // A new database reuses the sequence numbers, so a closed subscription must not advance. The
    // reload that closes it may be caused by this very call.
    const advance: Position['advance'] = async (shard, sequenceNumber) => {
      if (subscription.isClosed) return;
      this.#handled.set(shard, sequenceNumber);
      await backend.control('database.position', [], async (session) => {
        if (subscription.isClosed) return;
        const advanced = this.#position(session).advance(shard, sequenceNumber);
        await Promise.all([advanced, this.#retries.delete(shard) && this.#storeRetries()]);
      });
    };
    const { onGap } = this.#options;
    const subscription = new StreamSubscription(
      { backend, caller: this.#committedReader(backend, () => subscription.isClosed) },
      {
        ...this.#delivery,
        delivery: {
          ...this.#delivery.delivery,
          functionName: this.#scope.functionName ?? 'onStream',
          invoke: async (Records) => {
            await this.#gate;
            const admitted = subscription.isClosed ? undefined : this.admit();
            if (admitted !== undefined) await admitted.catch(() => subscription.close());
            const invoke = () => (subscription.isClosed ? undefined : this.#invoke({ Records }));
            return withinDepth(this.#alarm, invoke, (retries) => retries < DEPTH_RETRIES_MAX);
          },
        },
        // Its requests would repeat a failing upgrade, and its retries would keep the object awake.
        onGap:
          onGap &&
          (async (gap): Promise<void> => {
            await this.#gate;
            if (!subscription.isClosed) await this.admit()?.catch(() => subscription.close());
            if (!subscription.isClosed) await onGap(gap);
          }),
        select: (feeds) => (this.isHeld() ? [] : tableStreams(feeds).filter(({ table }) => !this.#scope.skipsTable?.(table))),
        render: (record, feed) => (this.#scope.skipsRecord?.(record, feed) ? undefined : this.#delivery.render(record, feed)),
        isReadFromOldest: () => true,
        position: { open: this.#position(backend).open, advance },
        backoff: {
          retries: (shard, sequenceNumber) => {
            const retry = this.#retries.get(shard);
            return retry?.sequenceNumber === sequenceNumber ? retry.count : 0;
          },
          wait: (shard, retry) => this.#park(shard, retry),
          waitToRead: () => this.#failedReads.wait(),
          attach: (activity) => {
            this.#activity = activity;
          },
        },
      },
      () => this.#alarm.require(this.nextTime),
    );
    this.#subscription = subscription;
  }

  /**
   * Reads records again if a rollback of `ctx.storage.transaction()` has removed them. Later records would reuse their ids, and a handler
   * that deduplicates would drop those.
   */
  #committedReader(backend: Backend, isClosed: () => boolean): Reach['caller'] {
    const caller = jsonCaller(backend);
    const call = async <Output>(operation: Operation, request: unknown): Promise<Output> => {
      for (;;) {
        const { session } = backend;
        const response = await caller.call<Output>(operation, request);
        // A control method checks the storage, and runs on a new session if anything is missing.
        const isCommitted = () => isClosed() || backend.control('database.position', [], (current) => current === session);
        if ((await outsideTransactions(this.#storage, isCommitted)) || isClosed()) return response;
      }
    };
    return { operation: (name) => caller.operation(name), call };
  }

  async #invoke(event: StreamEvent): Promise<HandlerAnswer> {
    this.#expectDelivery();
    const { promise: done, resolve, reject } = Promise.withResolvers<HandlerAnswer>();
    Promise.try(() => this.#handler(event)).then(resolve, reject);
    const invocation = { startedAt: Date.now(), done, reject };
    this.#invocations.add(invocation);
    return done.finally(() => this.#invocations.delete(invocation));
  }

  #park(shard: string, retry: Retry): Promise<void> {
    const until = Date.now() + backoffMs(RETRY_MS, retry.count - 1);
    this.#retries.set(shard, retry);
    this.#alarm.require(until);
    void this.#storeRetries();
    return new Promise((resume) => this.#parked.add({ until, resume }));
  }

  #countFailedRead(): number {
    const earlier = this.#retries.get(READS)?.count ?? 0;
    this.#retries.set(READS, { sequenceNumber: '', count: earlier + 1 });
    void this.#storeRetries();
    return earlier;
  }

  /** A failure only causes additional retries. */
  async #storeRetries(): Promise<void> {
    const retries = this.#retries;
    const stored =
      retries.size === 0 ? this.#storage.delete(this.#retriesKey) : putRecord(this.#storage, this.#retriesKey, retries);
    await stored.catch(() => {});
  }

  get failures(): number {
    // The count of failed reads stays until the next alarm.
    const current = [...this.#retries].filter(([key]) => key !== READS || this.#failedReads.isWaiting);
    return current.reduce((most, [, { count }]) => Math.max(most, count), 0);
  }

  get nextTime(): number {
    const subscription = this.#subscription;
    if (subscription === undefined) return NEVER;
    // It has failed, for example in `onFailure`.
    if (subscription.isClosed) return Math.max(Date.now() + RETRY_MS.max, this.restartTime());
    const retry = [...this.#parked].reduce((first, { until }) => Math.min(first, until), this.#failedReads.nextTime);
    const time = Math.min(retry, this.#activity!.isBusy() ? Date.now() + RECOVERY_MS : NEVER);
    return this.isSuspended() ? Math.max(time, this.restartTime()) : time;
  }

  /** Starts the retries that are due. Resolves when every batch is handled or waits for a retry. */
  async run(backend: Backend): Promise<void> {
    const now = Date.now();
    for (const { startedAt, reject } of this.#invocations) {
      if (now - startedAt >= TIMEOUT_MS) reject(new Error('onStream() did not return within 15 minutes'));
    }
    if (this.isSuspended()) return;
    this.restart(backend);
    const due = [...this.#parked].filter(({ until }) => until <= now);
    for (const parked of due) {
      this.#parked.delete(parked);
      parked.resume();
    }
    this.#failedReads.retry();
    // The subscription notices that in a microtask.
    await undefined;
    await this.#activity?.settled();
    if (this.#subscription !== undefined && !this.#failedReads.isWaiting) {
      this.#failedReads.reset();
      if (this.#retries.delete(READS)) await this.#storeRetries();
    }
    if (this.#retries.size === 0 || this.#subscription === undefined || this.nextTime !== NEVER) return;
    // Their records have been trimmed.
    this.#retries.clear();
    await this.#storeRetries();
  }

  /** Replaces a subscription that has ended. */
  restart(backend: Backend): void {
    if (this.#subscription?.isClosed === true) this.#subscribe(backend);
  }

  wake(): void {
    if (this.#subscription !== undefined) this.#activity?.wake();
  }

  /** Whether every closed stream shard has been handled to its end, or has expired and been reported as a gap. */
  hasHandledClosedShards(backend: Backend): boolean {
    if (this.#subscription?.isClosed !== false || this.isHeld() || this.#activity!.mayOweGap()) return false;
    const isHandled = ({ id, newest }: FeedShard): boolean => newest !== undefined || this.#activity!.isFinished(id);
    return tableStreams(backend.feeds()).every(({ shards }) => shards.every(isHandled));
  }

  stop(): void {
    const subscription = this.#subscription;
    this.#subscription = undefined;
    this.#parked.clear();
    subscription?.close();
    this.#failedReads.reset();
  }
}
