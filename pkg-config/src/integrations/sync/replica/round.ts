// A round: push, pull and install, until every write and partition is synchronized or has failed. Each step keeps its progress.
import { type Envelope, isOutOfSpace, MESSAGE_BYTES_MAX, syncError } from '../protocol.js';
import type { Exchange } from './exchange.js';
import type { Failures } from './failures.js';
import { type Installation, type Installer, InstallFailure } from './installer.js';
import type { Subscription } from './outbox.js';
import { continues, isDamage, type Pulled } from './pages.js';
import { Puller, type Response } from './puller.js';
import { Pusher } from './pusher.js';
import { dropAccepted } from './rebase.js';
import type { ReplicaStore } from './store.js';
import { canHoldBack, holdBack, isLoad, isTied } from './ties.js';

/** Consecutive responses that bring a round no closer to its end. */
const SETBACKS_MAX = 8;
/** The pages that stay in memory, so that a small change needs no download. A crash repeats them. */
const BUFFERED_BYTES_MAX = MESSAGE_BYTES_MAX / 4;
/** An outbox takes about this many times its size in the storage. */
const OUTBOX_OVERHEAD = 10;

export interface RoundContext {
  readonly store: ReplicaStore;
  readonly installer: Installer;
  readonly failures: Failures;
  readonly envelope: () => Envelope;
  readonly exchange: Exchange;
  /** Receives the time of each complete pull. */
  onPull(time: number): void;
  /** Called after a part of an ordered load is installed. */
  onPart(): void;
}

export class Round {
  readonly #pusher: Pusher;
  readonly #puller: Puller;
  /** The partitions that have filled a message and are not current, in the order of their next turn. */
  readonly #backlog = new Set<string>();
  /** The partitions that the next request omits, so that the others can complete. */
  readonly #deferred = new Set<string>();
  /** Those with pages that the next round would otherwise repeat. */
  readonly #unfinished = new Set<string>();
  /** Those that the last installation has held back. */
  #held: ReadonlyMap<string, string> = new Map();
  #setbacks = 0;

  constructor(private readonly context: RoundContext) {
    const { store, envelope, exchange, failures } = context;
    this.#pusher = new Pusher(store, envelope, exchange, failures);
    this.#puller = new Puller(store.outbox, exchange, failures);
  }

  /** Failures of single writes and partitions are in `failures`. @throws any other error */
  async run(): Promise<void> {
    const { store, installer } = this.context;
    try {
      await this.#withSpace(() => installer.resume());
      await this.#releaseLoads();
      for (let isDone = false; !isDone;) {
        if (this.#setbacks >= SETBACKS_MAX)
          throw syncError('PartitionBusyException', 'A subscribed partition changes faster than it can be read');
        isDone = await this.#step();
      }
      await this.#authorizePaused();
    } finally {
      for (const id of this.#unfinished) await this.#store(id).catch(() => {});
      await store.exclusive(() => installer.pages.collectGarbage()).catch(() => {});
      this.#forgetResolved();
    }
    if (this.#pusher.lostResponse) throw this.#pusher.lostResponse;
  }

  #forgetResolved(): void {
    const { store, failures } = this.context;
    if (failures.size === 0) return;
    const { open } = store.outbox.classify();
    for (const id of failures.keys()) if (!open.has(id) && !store.outbox.subscriptions.has(id)) failures.delete(id);
  }

  #isPaused(id: string): boolean {
    const { failures } = this.context;
    return failures.isWaiting(id) && isOutOfSpace(failures.get(id)!.error);
  }

  /** Whether it is held back by a failing partition. Until that one recovers, further pages would only fill the storage. */
  #isBlocked(id: string): boolean {
    const { failures, store } = this.context;
    const chain = failures.blockersOf(id);
    return (
      chain.some((one) => failures.isFailing(one)) && chain.every((one) => canHoldBack(store.outbox.subscriptions.get(one)))
    );
  }

  /** The same, also for a pull that is not complete yet. */
  #awaitsFailure(id: string): boolean {
    const { failures, store } = this.context;
    const pages = this.#puller.hasTies && this.#puller.pulled.get(id);
    const holds = ([other, subscription]: [string, Subscription]) =>
      pages && other !== id && failures.hasFailedNow(other) && canHoldBack(subscription) && isTied(store.outbox, pages, other);
    return this.#isBlocked(id) || [...store.outbox.subscriptions].some(holds);
  }

  #isCurrent(id: string): boolean {
    const { cursor, isStale } = this.context.store.outbox.subscriptions.get(id) ?? {};
    return typeof cursor === 'string' && !isStale;
  }

  /** The server fills a message in this order. */
  #partitions(): string[] {
    const { outbox } = this.context.store;
    const inUse = outbox.partitionsOf(outbox.classify().open);
    const ids = [...outbox.subscriptions].flatMap(([id, { isLeaving }]) => (isLeaving && !inUse.has(id) ? [] : id));
    // Under throttling, a long pull uses up the capacity.
    const storedBytes = (id: string) => outbox.downloadOf(outbox.subscriptions.get(id))?.bytes ?? 0;
    const bytesOf = (id: string) => storedBytes(id) + (this.#puller.pulled.get(id)?.bytes ?? 0);
    ids.sort((a, b) => bytesOf(a) - bytesOf(b));
    const ordered = new Set([
      ...ids.filter((id) => this.#isCurrent(id)),
      ...ids.filter((id) => !this.#backlog.has(id)),
      ...this.#backlog,
    ]);
    return [...ordered].filter((id) => ids.includes(id) && !this.#deferred.has(id) && !this.#isPaused(id));
  }

  /** Pushes, and pulls one message. Returns whether the round is over. */
  async #step(): Promise<boolean> {
    const { failures } = this.context;
    const [pusher, puller] = [this.#pusher, this.#puller];
    await pusher.push();
    const requested = this.#partitions();
    const blocked = requested.filter((id) => this.#isBlocked(id));
    puller.paused = new Set(blocked);
    const response = await puller.pull(requested, pusher.writers());
    const hasResult = (id: string) =>
      puller.pulled.has(id) && (!blocked.includes(id) || puller.pulled.get(id)!.cursor === null);
    const ids = requested.filter((id) => !failures.hasFailedNow(id) && hasResult(id));
    const hasLostWrites = await pusher.apply(response.receipts);
    if (response.state !== 'complete' || hasLostWrites) {
      if (response.state !== 'more' || response.advanced.length === 0) this.#setbacks += 1;
      for (const id of response.advanced) this.#unfinished.add(id);
      await this.#installDenied(ids);
      if (response.state === 'more') this.#planNext(ids, response);
      await this.#limitBuffers();
      return false;
    }
    const uncertain = pusher.uncertainPartitions(response.receipts);
    const certain = ids.filter((id) => !uncertain.has(id) || puller.pulled.get(id)!.cursor === null);
    for (const id of ids) if (uncertain.has(id)) failures.delete(id);
    const time = Date.now();
    await this.#compareLoads(certain);
    const loads = certain.filter((id) => puller.pulled.get(id)!.isUnfinished);
    const isInstalled = await this.#install(certain, { time, isReadOnly: puller.isReadOnly });
    const isReleased = blocked.some((id) => failures.get(id)?.blocker && !this.#isBlocked(id));
    if (!isInstalled) {
      if (loads.length > 0 && response.advanced.length === 0) this.#setbacks += 1;
      await this.#limitBuffers();
      return false;
    }
    const isLast = this.#deferred.size === 0 && !isReleased && !this.#hasUnsentWrites && !this.#hasReturned(requested);
    this.#deferred.clear();
    if (loads.some((id) => !this.#held.has(id))) {
      // The setbacks stay, or a load that keeps starting over would never end the round.
      if (response.advanced.length === 0) this.#setbacks += 1;
      this.context.onPart();
      return false;
    }
    this.context.onPull(time);
    this.#setbacks = 0;
    return isLast;
  }

  /** A load counts as tied to all partitions. Before a failure holds it back, the server checks the logs of those that would stay behind. */
  async #compareLoads(ids: readonly string[]): Promise<void> {
    const { store, failures } = this.context;
    const { outbox } = store;
    const puller = this.#puller;
    if (!puller.hasTies || failures.size === 0) return;
    const state = new Map(ids.map((id) => [id, puller.pulled.get(id)!]));
    for (const pages of state.values()) pages.untied = undefined;
    const { pulled, held } = holdBack(outbox, state);
    const loads = [...state].filter(([id, pages]) => held.has(id) && outbox.subscriptions.has(id) && isLoad(outbox, pages));
    const behind = [...outbox.subscriptions].flatMap(([id, one]) => (canHoldBack(one) && !pulled.has(id) ? id : []));
    if (loads.length === 0 || !behind.some((id) => failures.isFailing(id))) return;
    for (const [id] of loads) this.#unfinished.add(id);
    const untied = await puller.compare(
      loads.map(([id, { cursor }]) => [id, cursor]),
      behind,
    );
    for (const [at, [, pages]] of loads.entries()) pages.untied = untied[at];
  }

  /** A comparison may have failed, so it is repeated for the loads that are held back, after their backoff. */
  async #releaseLoads(): Promise<void> {
    const { store, failures } = this.context;
    const downloadOf = (id: string) => store.outbox.downloadOf(store.outbox.subscriptions.get(id));
    const loads = [...failures.keys()].filter(
      (id) => this.#isBlocked(id) && !failures.isWaiting(id) && downloadOf(id)?.isReset,
    );
    if (loads.length === 0) return;
    const held = new Map(loads.map((id) => [id, failures.get(id)!.blocker!]));
    const untied = await this.#puller.compare(
      loads.map((id) => [id, downloadOf(id)!.cursor]),
      [...new Set(held.values())],
    );
    failures.holdBack(held);
    for (const [at, id] of loads.entries()) if (untied[at]!.includes(held.get(id)!)) failures.delete(id);
  }

  /** Whether a partition that was leaving was subscribed again during the request, and has items or writes that need a pull. */
  #hasReturned(requested: readonly string[]): boolean {
    const { outbox } = this.context.store;
    const written = outbox.partitionsOf(outbox.classify().accepted);
    return this.#partitions().some(
      (id) => !requested.includes(id) && (written.has(id) || outbox.subscriptions.get(id)!.isStale),
    );
  }

  /** A receipt, or a withdrawal, has released a stuck write. */
  get #hasUnsentWrites(): boolean {
    const [first] = this.#pusher.isStuck ? this.context.store.outbox.classify().open.keys() : [];
    return first !== undefined && !this.context.failures.isWaiting(first);
  }

  /** The partitions before the one that has filled the message are probably complete. If they have changes, the next request has only them. */
  #planNext(ids: readonly string[], { advanced }: Response): void {
    const { outbox } = this.context.store;
    const last = ids.findLastIndex((id) => advanced.includes(id));
    const rest = ids.slice(Math.max(last, 0)).filter((id) => !this.#isCurrent(id));
    for (const id of [...rest.slice(1), ...rest.slice(0, 1)]) {
      this.#backlog.delete(id);
      this.#backlog.add(id);
    }
    const hasChanges = (id: string): boolean => {
      const { cursor, isStale } = outbox.subscriptions.get(id) ?? {};
      const pulled = this.#puller.pulled.get(id);
      return pulled !== undefined && !this.#held.has(id) && (pulled.cursor !== cursor || isStale === true);
    };
    const hasRejections = [...outbox.outcomes.values()].some(Boolean);
    if (hasRejections || ids.some((id) => !rest.includes(id) && hasChanges(id))) for (const id of rest) this.#deferred.add(id);
    else this.#deferred.clear();
  }

  /** A revocation does not wait for the other partitions. */
  async #installDenied(ids: readonly string[]): Promise<void> {
    const { subscriptions } = this.context.store.outbox;
    const denied = ids.filter((id) => this.#puller.pulled.get(id)?.cursor === null && subscriptions.get(id)?.cursor !== null);
    if (denied.length > 0) await this.#install(denied, {});
  }

  async #authorizePaused(): Promise<void> {
    const { store, failures } = this.context;
    const paused = [...store.outbox.subscriptions.keys()].filter((id) => this.#isPaused(id) && !failures.hasFailedNow(id));
    if (paused.length === 0 || !this.#puller.isReachable) return;
    await this.#puller.authorize(paused);
    await this.#installDenied(paused);
  }

  /** Returns false if the pull has to continue. */
  async #install(ids: readonly string[], more: Omit<Installation, 'pulled'>): Promise<boolean> {
    const { store, installer, failures } = this.context;
    const { pulled: all, hasTies } = this.#puller;
    const state = new Map(ids.map((id) => [id, all.get(id)!]));
    const install = async () => {
      const { pulled, held } = hasTies ? holdBack(store.outbox, state) : { pulled: state, held: new Map<string, string>() };
      // Recorded first, so that the status that shows them as stale also has the reason.
      failures.holdBack(held);
      for (const id of held.keys()) this.#unfinished.add(id);
      if (more.time) this.#held = held;
      return (await installer.install({ pulled, ...more })) && ids.filter((id) => !held.has(id));
    };
    const installed = await this.#withSpace(install, ids);
    if (!installed) return false;
    for (const id of installed)
      for (const collection of [all, failures, this.#backlog, this.#unfinished]) collection.delete(id);
    return true;
  }

  async #limitBuffers(): Promise<void> {
    const buffers = [...this.#puller.pulled].sort(([, a], [, b]) => a.bytes - b.bytes);
    let bytes = 0;
    for (const [id, pulled] of buffers) {
      bytes += pulled.bytes;
      if (bytes > BUFFERED_BYTES_MAX) await this.#store(id);
    }
  }

  /** Moves a partition's pages to its download. */
  async #store(id: string): Promise<void> {
    const { store, installer } = this.context;
    const { outbox } = store;
    const append = async (pulled = this.#puller.pulled.get(id)): Promise<true> => {
      const subscription = outbox.subscriptions.get(id);
      const { cursor } = outbox.downloadOf(subscription) ?? subscription ?? {};
      if (pulled && continues(pulled, subscription) && typeof pulled.cursor === 'string' && pulled.cursor !== cursor)
        await installer.pages.append(id, pulled);
      return true;
    };
    while (!(await this.#withSpace(append, [id])));
  }

  /** Runs a change of the replica. If it does not fit, this frees space or fails the partition that is to blame, and returns undefined. */
  #withSpace<Result>(change: () => Promise<Result>, ids: readonly string[] = []): Promise<Result | undefined> {
    const { store, installer, failures } = this.context;
    return store.exclusive(async () => {
      try {
        return await change();
      } catch (error) {
        if (error instanceof InstallFailure) {
          const [id, { bytes }] = error.downloads.reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a));
          if (!(await this.#dropAccepted(error.cause, bytes))) failures.add(id, error.cause, bytes);
        } else if (isOutOfSpace(error) || isDamage(error)) await this.#relieve(error, ids);
        else throw error;
        await installer.pages.collectGarbage();
        return undefined;
      }
    });
  }

  /** Returns false unless the accepted writes take more space than a pull of `bytes`. */
  async #dropAccepted(error: unknown, bytes: number): Promise<boolean> {
    const { store } = this.context;
    const { outbox } = store;
    const accepted = [...outbox.classify().accepted.keys()];
    const acceptedBytes = accepted.reduce((sum, id) => sum + outbox.writes.bytesOf(id), 0);
    if (!isOutOfSpace(error) || OUTBOX_OVERHEAD * acceptedBytes <= bytes) return false;
    await dropAccepted(store);
    return true;
  }

  async #relieve(error: unknown, ids: readonly string[]): Promise<void> {
    const { store, installer, failures } = this.context;
    const { outbox } = store;
    const all = this.#puller.pulled;
    const storedBytes = (id: string) => outbox.downloadOf(outbox.subscriptions.get(id))?.bytes ?? 0;
    const bytesOf = (id: string) => storedBytes(id) + (all.get(id)?.bytes ?? 0);
    // The download of another partition may have taken the space.
    const candidates = new Set([...ids, ...(isOutOfSpace(error) ? outbox.activeDownloads.map(([id]) => id) : [])]);
    const [id] = [...candidates].sort((a, b) => bytesOf(b) - bytesOf(a));
    const bytes = id === undefined ? 0 : bytesOf(id);
    if (await this.#dropAccepted(error, bytes)) return;
    if (id === undefined || (bytes === 0 && failures.hasFailedNow(id))) throw error;
    const pulled: Pulled | undefined = all.get(id);
    const isContinued = pulled && continues(pulled, outbox.subscriptions.get(id));
    if (
      isOutOfSpace(error) &&
      !this.#awaitsFailure(id) &&
      (await installer.installEarly(id).catch((cause) => (isOutOfSpace(cause) ? false : Promise.reject(cause))))
    ) {
      if (isContinued) pulled.base = outbox.subscriptions.get(id)!;
      return;
    }
    failures.add(id, error, bytes);
    all.delete(id);
    if (outbox.subscriptions.get(id)?.download) await store.commit(() => outbox.update(id, { download: undefined }));
  }
}
