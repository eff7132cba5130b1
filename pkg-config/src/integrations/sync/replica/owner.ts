// A replica in the thread that has its engine: runs the rounds and the methods of `db.sync`, and reports the status. Arguments and results
// are wire values, because they may come from another tab.
import { backgroundTimeout, clearHostTimeout, hostMicrotask } from '../../../base/host-timers.js';
import type { Operations } from '../../../database/client/operations.js';
import type { EncodedResponse, Subscriber } from '../../../database/engine/backend.js';
import type { ReplicaOwner } from '../../../database/engine/replica-hooks.js';
import type { Session } from '../../../database/engine/session.js';
import { partitionId } from '../keys.js';
import { type Envelope, SUBSCRIPTIONS_MAX, type SyncError, syncError, type WirePartition } from '../protocol.js';
import { exchangeOf, plainError } from './exchange.js';
import { Failures } from './failures.js';
import { Installer, InstallFailure } from './installer.js';
import { Knowledge } from './knowledge.js';
import { LiveGets } from './live-gets.js';
import { LoadGate } from './load-gate.js';
import type { Subscription } from './outbox.js';
import { Round, type RoundContext } from './round.js';
import { Scheduler } from './scheduler.js';
import { ReplicaStore, settledOrTimedOut } from './store.js';
import type { Link } from './transport.js';

/** If the tab that signs out has not deleted the replica by then, the owner does. */
const SIGN_OUT_MS = 10_000;
const SIGN_OUT_ROUNDS_MAX = 3;

export interface OwnerOptions {
  readonly auto: boolean;
  readonly pollMs: number;
  readonly link: Link;
  readonly envelope: () => Envelope;
  readonly deleteReplica: () => Promise<void>;
}

type Requested = WirePartition & Pick<Subscription, 'loadOrder'>;

export type Methods = Owner['methods'];

export class Owner implements ReplicaOwner {
  readonly #store: ReplicaStore;
  readonly #installer: Installer;
  readonly #gate: LoadGate;
  readonly #liveGets: LiveGets;
  readonly #failures = new Failures();
  readonly #context: RoundContext;
  readonly #stopped = new AbortController();
  /** Each with the last status that it has received. */
  readonly #subscribers = new Map<Subscriber, string>();
  #scheduler: Scheduler | undefined;
  #error: SyncError | undefined;
  #pulledAt: number | undefined;
  #isReportDue = false;
  #hasDroppedFailure = false;
  /** Called after each commit and write, within the engine. */
  readonly #watchers = new Set<() => void>();
  #signOutTimer: ReturnType<typeof backgroundTimeout> | undefined;

  constructor(
    session: Session,
    private readonly db: Operations,
    private readonly options: OwnerOptions,
  ) {
    const onChange = (isWrite: boolean): void => {
      if (isWrite) this.#scheduler?.wake();
      else this.#watch();
      for (const watcher of this.#watchers) watcher();
      this.#reportSoon();
      if (isWrite) this.#review();
    };
    this.#store = new ReplicaStore(session, db, options.envelope(), onChange, () => {
      knowledge.noteStored();
      this.#review();
    });
    const knowledge = new Knowledge(this.#store);
    this.#liveGets = new LiveGets(session, knowledge);
    this.#gate = new LoadGate(this.#store, knowledge, () => (options.auto ? this.#scheduler?.now(false) : undefined));
    session.setGate(this.#gate);
    const resume = () => hostMicrotask(() => this.#resume());
    this.#installer = new Installer(
      this.#store,
      (gate) => this.#gate.setInstallation(gate),
      resume,
      () => this.#reportSoon(),
    );
    this.#context = {
      store: this.#store,
      installer: this.#installer,
      failures: this.#failures,
      envelope: options.envelope,
      exchange: exchangeOf(options.envelope, (text) => options.link.send(text, this.#stopped.signal)),
      onPull: (time) => (this.#pulledAt = time),
      // The round lasts as long as the load, and a page would meanwhile still show that it is offline.
      onPart: () => {
        if (this.#error === undefined || this.#failures.size > 0) return;
        this.#error = undefined;
        this.#reportSoon();
      },
    };
  }

  /** Ends the opening. A sign-out that a crash has interrupted is cancelled by the next opening, and continued after a failover. */
  start(isFailover: boolean): void {
    if (this.#stopped.signal.aborted) return;
    const store = this.#store;
    store.capture.isOpening = false;
    if (store.outbox.times.has('signOut')) {
      if (isFailover) this.#deleteLater();
      else store.changeState(() => store.outbox.times.delete('signOut'));
    }
    const retryDelayMs = () => this.#failures.delayMs;
    this.#scheduler ??= new Scheduler({ ...this.options, round: (isForced) => this.#round(isForced), retryDelayMs });
    this.#watch();
    this.#resume();
  }

  stop(reason: Error): void {
    this.#stopped.abort(reason);
    this.#scheduler?.stop();
    this.#gate.stop(reason);
    this.#liveGets.stop();
    this.#installer.stop(reason);
    this.#subscribers.clear();
    clearHostTimeout(this.#signOutTimer);
  }

  /** An interrupted installation needs no network. Paused live queries make no call that would retry it. */
  #resume(): void {
    const store = this.#store;
    if (this.#installer.hidden.size === 0) return;
    store.exclusive(() => this.#installer.resume()).catch(async () => (await store.session.whenRecovered()) && this.#resume());
  }

  /** More items may be known. */
  #review(): void {
    this.#gate.review();
    this.#liveGets.review();
  }

  #watch(): void {
    this.#scheduler?.watch(this.#store.outbox.activeSubscriptions);
  }

  async #round(isForced: boolean): Promise<unknown> {
    try {
      do {
        this.#hasDroppedFailure = false;
        this.#failures.beginRound(isForced);
        await new Round(this.#context).run();
      } while (this.#hasDroppedFailure);
      const { error, size } = this.#failures;
      this.#error = size > 0 ? plainError(error) : undefined;
      return error;
    } catch (error) {
      this.#error = plainError(error);
      this.#gate.giveUp(error);
      void this.#store.session.whenRecovered().then((isRecovered) => isRecovered && this.#resume());
      throw error;
    } finally {
      this.#reportSoon();
    }
  }

  /** A round in progress has skipped what depends on the failure, and would end without reporting it. So it is repeated. */
  #dropFailure(id: string): void {
    if (this.#failures.delete(id)) this.#hasDroppedFailure = true;
  }

  #errorOf(id: string): { error?: SyncError } {
    const failure = this.#failures.get(id);
    return failure ? { error: plainError(failure.error) } : {};
  }

  async control(method: string, argument: unknown): Promise<unknown> {
    const { session } = this.#store;
    session.check();
    const result = await this.methods[method as keyof Methods](argument as never);
    // A tab that has been superseded must not report its outdated outbox. In an outage, the status is needed most.
    const stored = session.whenStored('state');
    if (stored) await settledOrTimedOut(stored);
    if (session.isSuperseded) session.check();
    return result;
  }

  readonly methods = {
    subscribe: (partition: Requested) => this.#store.exclusive(() => this.#subscribe(partition)),
    unsubscribe: (partition: WirePartition) => this.#store.exclusive(() => this.#unsubscribe(partition)),
    now: () => this.#scheduler?.now() ?? Promise.reject(new TypeError('sync.now() cannot run during an upgrade')),
    status: () => {
      const { outbox } = this.#store;
      const { writes, rejections, outcomes, times } = outbox;
      const subscriptions = [...outbox.subscriptions].flatMap(([id, stored]) => {
        const { TableName, Key, cursor, isStale, isReadOnly, awaited } = this.#installer.hidden.get(id) ?? stored;
        const { items, bytes } = outbox.downloadOf(stored) ?? {};
        const state =
          cursor === undefined || awaited ? ('loading' as const) : cursor === null ? ('denied' as const) : ('loaded' as const);
        const optional = {
          ...(isStale && cursor !== null && { isStale }),
          ...(isReadOnly && cursor !== null && { isReadOnly }),
          ...(items && bytes ? { progress: { items, bytes } } : {}),
          ...this.#errorOf(id),
        };
        return stored.isLeaving ? [] : [{ TableName, Key, state, ...optional }];
      });
      const isStuck = (id: string) => this.#failures.has(id) && !outcomes.has(id) && !rejections.has(id);
      const id = this.#failures.size > 0 ? [...writes.keys()].find(isStuck) : undefined;
      const pulledAt = this.#pulledAt ?? times.get('pull');
      return {
        pending: writes.size - rejections.size,
        rejected: rejections.size,
        error: this.#error,
        subscriptions,
        ...(id && { stuckWrite: { id, error: this.#errorOf(id).error! } }),
        ...(pulledAt && { pulledAt }),
      };
    },
    writes: async (isRejected: boolean) => {
      await this.#store.session.whenExecuted();
      const { writes, rejections } = this.#store.outbox;
      const listed = [...writes].filter(([id]) => rejections.has(id) === isRejected);
      return listed.map(([id, { actions, isWithdrawn }]) => ({
        id,
        actions,
        error: rejections.get(id),
        isWithdrawn: !isRejected && isWithdrawn,
      }));
    },
    withdraw: async (id: string) => {
      const { writes, outcomes, rejections } = this.#store.outbox;
      const isOpen = () => writes.has(id) && !outcomes.has(id) && !rejections.has(id);
      const mark = () => isOpen() && writes.set(id, { ...writes.get(id)!, isWithdrawn: true });
      await this.#store.exclusive(() => this.#store.commit(mark));
      this.#dropFailure(id);
      this.#scheduler?.wake();
      this.#reportSoon();
    },
    seal: () => this.#seal(),
    dismiss: (id: string) => {
      const { writes, rejections } = this.#store.outbox;
      return this.#store.exclusive(() => this.#store.commit(() => rejections.delete(id) && writes.delete(id)));
    },
  };

  /** Stops all writes for good. @throws UnsavedWritesException if the server lacks an acknowledged one */
  async #seal(): Promise<void> {
    const store = this.#store;
    const { outbox } = store;
    const isSaved = (): boolean => [...outbox.writes.keys()].every((id) => outbox.outcomes.get(id) === null);
    await store.session.whenExecuted();
    let cause: unknown;
    const mayBeSaved = (): boolean => !cause && outbox.rejections.size === 0;
    // Another tab may write during a round.
    for (let rounds = 0; !isSaved() && (rounds === 0 || (rounds < SIGN_OUT_ROUNDS_MAX && mayBeSaved())); rounds++) {
      let watcher!: () => void;
      // The pull may take long, and is not needed.
      cause = await new Promise<unknown>((resolve) => {
        watcher = () => isSaved() && resolve(undefined);
        this.#watchers.add(watcher);
        this.methods.now().then(resolve, resolve);
      });
      this.#watchers.delete(watcher);
    }
    await store.exclusive(() => store.commit(() => isSaved() && outbox.times.set('signOut', Date.now())));
    if (outbox.times.has('signOut')) return this.#deleteLater();
    const message = 'The replica has pending or rejected writes: synchronize and dismiss them, or pass { discard: true }';
    throw Object.assign(syncError('UnsavedWritesException', message), cause ? { cause } : {});
  }

  #deleteLater(): void {
    this.#signOutTimer ??= backgroundTimeout(() => void this.options.deleteReplica().catch(() => {}), SIGN_OUT_MS);
  }

  /** @throws ValidationException unless the key is a partition key of the table */
  async #identify({ TableName, Key }: WirePartition): Promise<[id: string, subscription: Subscription]> {
    const { KeySchema, AttributeDefinitions } = (await this.db.describeTable({ TableName })).Table!;
    const names = KeySchema!.map(({ AttributeName }) => AttributeName!);
    const type = AttributeDefinitions!.find(({ AttributeName }) => AttributeName === names[0])!.AttributeType!;
    if (Object.keys(Key).length !== 1 || !Key[names[0]!]?.[type])
      throw syncError(
        'ValidationException',
        `Key must have only the partition key: ${names[0]}, of type ${type} and not empty`,
      );
    return [partitionId(TableName, names, Key), { TableName, Key, names }];
  }

  async #subscribe({ loadOrder, ...partition }: Requested): Promise<void> {
    const store = this.#store;
    const { subscriptions, keyNames } = store.outbox;
    const [id, subscription] = await this.#identify(partition);
    const known = subscriptions.get(id);
    if (known && !known.isLeaving) return store.session.flush();
    if (!known) {
      if (subscriptions.size >= SUBSCRIPTIONS_MAX)
        throw syncError('LimitExceededException', `A replica has at most ${SUBSCRIPTIONS_MAX} subscriptions`);
      // The engine checks the key's size and precision.
      await store.keysOf(subscription);
    }
    const apply = (): void => {
      keyNames.set(subscription.TableName, subscription.names);
      subscriptions.set(id, { ...known, ...subscription, loadOrder, isLeaving: undefined });
    };
    await store.commit(apply);
  }

  async #unsubscribe(partition: WirePartition): Promise<void> {
    const store = this.#store;
    const { outbox } = store;
    const [id] = await this.#identify(partition);
    const known = outbox.subscriptions.get(id);
    if (!known) return store.session.flush();
    await store.commit(() => outbox.update(id, { isLeaving: true }));
    this.#dropFailure(id);
    // Its pages may be what has filled the storage.
    if (known.download && !outbox.downloadOf(known)?.isInstalling)
      await store.commit(() => outbox.update(id, { download: undefined }));
    await this.#installer.pages.collectGarbage();
    if (outbox.partitionsOf(outbox.pending).has(id)) return;
    await this.#installer
      .install({ pulled: new Map() })
      .catch((error) => Promise.reject(error instanceof InstallFailure ? error.cause : error));
    await this.#installer.pages.collectGarbage();
  }

  subscribe(subscriber: Subscriber): () => void {
    this.#subscribers.set(subscriber, '');
    this.#report();
    return () => void this.#subscribers.delete(subscriber);
  }

  openLiveGet(...query: Parameters<LiveGets['open']>): () => void {
    return this.#liveGets.open(...query);
  }

  #reportSoon(): void {
    if (this.#isReportDue || this.#subscribers.size === 0) return;
    this.#isReportDue = true;
    hostMicrotask(() => this.#report());
  }

  #report(): void {
    this.#isReportDue = false;
    const status = this.methods.status();
    const json = JSON.stringify(status);
    // A handler that starts a round would otherwise never stop.
    const key = JSON.stringify({ ...status, pulledAt: undefined });
    const bytes = new TextEncoder().encode(json);
    const update = { window: { current: (): Uint8Array => bytes }, address: 0, length: bytes.length } as EncodedResponse;
    for (const [subscriber, last] of this.#subscribers) {
      this.#subscribers.set(subscriber, key);
      if (key !== last) subscriber.read(update)();
    }
  }
}
