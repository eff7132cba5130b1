// A replica in the thread that has its engine: runs the rounds and the methods of `db.sync`, and reports the status. Arguments and results
// are wire values, because they may come from another tab.
import { hostMicrotask } from '../../../base/host-timers.js';
import type { Operations } from '../../../database/client/operations.js';
import type { EncodedResponse, Subscriber } from '../../../database/engine/backend.js';
import type { ReplicaOwner } from '../../../database/engine/replica-hooks.js';
import type { Session } from '../../../database/engine/session.js';
import { partitionId } from '../keys.js';
import { type Envelope, SUBSCRIPTIONS_MAX, type SyncError, syncError, type WirePartition } from '../protocol.js';
import type { Subscription } from './outbox.js';
import { deletionsOf } from './rebase.js';
import { Rounds } from './round.js';
import { Scheduler } from './scheduler.js';
import { ReplicaStore, settledOrTimedOut } from './store.js';
import type { Link } from './transport.js';

export interface OwnerOptions {
  readonly auto: boolean;
  readonly pollMs: number;
  readonly link: Link;
  readonly envelope: () => Envelope;
}

export type Methods = Owner['methods'];

export class Owner implements ReplicaOwner {
  readonly #store: ReplicaStore;
  readonly #rounds: Rounds;
  readonly #stopped = new AbortController();
  /** Each with the last status that it has received. */
  readonly #subscribers = new Map<Subscriber, string>();
  #scheduler: Scheduler | undefined;
  #error: SyncError | undefined;
  #isReportDue = false;

  constructor(
    session: Session,
    private readonly db: Operations,
    private readonly options: OwnerOptions,
  ) {
    this.#store = new ReplicaStore(session, db, options.envelope(), (isWrite) => {
      if (isWrite) this.#scheduler?.wake();
      else this.#watch();
      this.#reportSoon();
    });
    this.#rounds = new Rounds(this.#store, options.envelope, (text) => options.link.send(text, this.#stopped.signal));
  }

  /** Ends the opening. */
  start(): void {
    if (this.#stopped.signal.aborted) return;
    this.#store.capture.isOpening = false;
    this.#scheduler ??= new Scheduler({ ...this.options, round: () => this.#round() });
    this.#watch();
  }

  stop(reason: Error): void {
    this.#stopped.abort(reason);
    this.#scheduler?.stop();
    this.#subscribers.clear();
  }

  #watch(): void {
    this.#scheduler?.watch(this.#store.outbox.activeSubscriptions);
  }

  async #round(): Promise<void> {
    try {
      await this.#rounds.run();
      this.#error = undefined;
    } catch (error) {
      const { name = 'Error', message = error } = Object(error);
      this.#error = { name: String(name), message: String(message) };
      throw error;
    } finally {
      this.#reportSoon();
    }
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
    subscribe: (partition: WirePartition) => this.#store.exclusive(() => this.#subscribe(partition)),
    unsubscribe: (partition: WirePartition) => this.#store.exclusive(() => this.#unsubscribe(partition)),
    now: () => this.#scheduler?.now() ?? Promise.reject(new TypeError('sync.now() cannot run during an upgrade')),
    status: () => {
      const { writes, rejections, activeSubscriptions } = this.#store.outbox;
      const subscriptions = activeSubscriptions.map(({ TableName, Key, cursor }) => {
        const state = cursor === undefined ? 'loading' : cursor === null ? 'denied' : 'loaded';
        return { TableName, Key, state } as const;
      });
      return { pending: writes.size - rejections.size, rejected: rejections.size, error: this.#error, subscriptions };
    },
    writes: async (isRejected: boolean) => {
      await this.#store.session.whenExecuted();
      const { writes, rejections } = this.#store.outbox;
      const listed = [...writes].filter(([id]) => rejections.has(id) === isRejected);
      return listed.map(([id, { actions }]) => ({ id, actions, error: rejections.get(id) }));
    },
    dismiss: (id: string) => {
      const { writes, rejections } = this.#store.outbox;
      return this.#store.exclusive(() => this.#store.commit(() => rejections.delete(id) && writes.delete(id)));
    },
  };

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

  async #subscribe(partition: WirePartition): Promise<void> {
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
      subscriptions.set(id, { ...subscription, cursor: known?.cursor });
    };
    await store.commit(apply);
  }

  async #unsubscribe(partition: WirePartition): Promise<void> {
    const store = this.#store;
    const { outbox } = store;
    const [id] = await this.#identify(partition);
    const known = outbox.subscriptions.get(id);
    if (!known) return store.session.flush();
    const deletions = await deletionsOf(store, known);
    await store.commitRows(() =>
      outbox.partitionsOf(outbox.pending).has(id)
        ? { apply: () => outbox.subscriptions.set(id, { ...known, isLeaving: true }) }
        : { rows: deletions.values(), apply: () => outbox.subscriptions.delete(id) },
    );
  }

  subscribe(subscriber: Subscriber): () => void {
    this.#subscribers.set(subscriber, '');
    this.#report();
    return () => void this.#subscribers.delete(subscriber);
  }

  #reportSoon(): void {
    if (this.#isReportDue || this.#subscribers.size === 0) return;
    this.#isReportDue = true;
    hostMicrotask(() => this.#report());
  }

  #report(): void {
    this.#isReportDue = false;
    const json = JSON.stringify(this.methods.status());
    const bytes = new TextEncoder().encode(json);
    const update = { window: { current: (): Uint8Array => bytes }, address: 0, length: bytes.length } as EncodedResponse;
    for (const [subscriber, last] of this.#subscribers) {
      this.#subscribers.set(subscriber, json);
      if (json !== last) subscriber.read(update)();
    }
  }
}
