// Makes pulled pages visible in one step: with one commit if they are few, and otherwise with many, behind a gate.
import { isOutOfSpace, MESSAGE_BYTES_MAX, type WireItem } from '../protocol.js';
import { Gate } from './gate.js';
import { awaitedAfter, omitsUpdatedItem } from './ordered-load.js';
import type { Download, Subscription } from './outbox.js';
import { continues, emptied, isDamage, PAGES_TABLE, Pages, type Pulled } from './pages.js';
import { acceptedIn, type Change, rebase } from './rebase.js';
import { deletionsOf, Steps } from './steps.js';
import { type Commit, type ReplicaStore, type Row, STEP_ROWS_MAX } from './store.js';
import { companionsOf } from './ties.js';

/** An idle replica stores the time of its last pull only this often. */
const PULL_TIME_MS = 600_000;
/** A deletion counts as this share of a row. A full storage has no space to store a pull that would free it. */
const DELETION_WEIGHT = 0.1;

/** A state of the server for some partitions. */
export interface Installation {
  /** By partition id. */
  readonly pulled: ReadonlyMap<string, Pulled>;
  /** Set if the pull was complete, so that the other partitions become stale. Only a denied one can be installed without it. */
  readonly time?: number;
  /** By partition id, if the server reports it. */
  readonly isReadOnly?: ReadonlyMap<string, boolean>;
}

/** An installation has failed for good, and its pages are discarded. */
export class InstallFailure {
  constructor(
    readonly cause: unknown,
    readonly downloads: readonly [partition: string, download: Download][],
  ) {}
}

/** All methods except `stop` run within `store.exclusive()`. */
export class Installer {
  readonly pages: Pages;
  /** The subscriptions behind the gate, as they were before. */
  readonly hidden = new Map<string, Subscription>();
  #gate: Gate | undefined;

  /** `retry` calls {@link resume} soon. `onChange` reports the end of an installation. */
  constructor(
    private readonly store: ReplicaStore,
    private readonly setGate: (gate: Gate | undefined) => void,
    private readonly retry: () => void,
    private readonly onChange: () => void,
  ) {
    this.pages = new Pages(store);
    for (const [id] of this.#installing) this.#hide(id, store.outbox.subscriptions.get(id)!);
  }

  get #installing(): [string, Download][] {
    return this.store.outbox.activeDownloads.filter(([, { isInstalling }]) => isInstalling);
  }

  #hide(id: string, subscription: Subscription): void {
    this.hidden.set(id, subscription);
    this.#gate ??= new Gate(PAGES_TABLE, this.retry);
    this.#gate.hide(subscription);
    this.setGate(this.#gate);
  }

  #reveal(): void {
    const gate = this.#gate;
    if (!gate) return;
    this.#gate = undefined;
    this.hidden.clear();
    this.setGate(undefined);
    gate.release();
    this.onChange();
  }

  stop(reason: Error): void {
    this.#gate?.release(reason);
  }

  /** Completes an installation that a crash or the storage has interrupted. The other partitions have not moved with it, so it ends stale. */
  async resume(): Promise<void> {
    if (this.#gate) await this.#guarded(() => this.#complete(new Map(), { isStale: true }));
  }

  /**
   * It also removes the partitions that are leaving, and undoes rejected writes. Returns false, and changes nothing, if a subscription has changed
   * since its pages were requested, or if a load needs further pages.
   *
   * @throws InstallFailure
   */
  async install({ pulled, time, isReadOnly }: Installation): Promise<boolean> {
    await this.resume();
    const { store } = this;
    const { outbox } = store;
    const { accepted, rejected, open } = outbox.classify();
    const [written, inUse] = [outbox.partitionsOf(accepted), outbox.partitionsOf(open)];
    const changes = new Map<string, Change>();
    const [large, small] = [new Map<string, Pulled>(), new Map<string, Pulled>()];
    const budget = { rows: STEP_ROWS_MAX, bytes: 2 * MESSAGE_BYTES_MAX };
    for (const [id, subscription] of outbox.subscriptions) {
      const isRemoved = subscription.isLeaving && !inUse.has(id);
      const pages = isRemoved ? emptied(subscription) : pulled.get(id);
      if (!pages) {
        if (time && typeof subscription.cursor === 'string' && !subscription.isStale)
          changes.set(id, { fields: { isStale: true } });
        continue;
      }
      if (!continues(pages, subscription)) return false;
      const { cursor, isReset } = pages;
      const own = { cursor, download: undefined, isStale: undefined, awaited: awaitedAfter(outbox, id, pages) };
      const fields = { ...own, isReadOnly: (isReadOnly?.get(id) ?? subscription.isReadOnly) || undefined };
      const isSame = JSON.stringify({ ...subscription, ...fields }) === JSON.stringify(subscription);
      if (isSame && !isRemoved && pages.rows.size === 0 && !(isReset && cursor !== null) && !written.has(id)) continue;
      const rows = await this.#rowsIfFew(pages, budget);
      (rows ? small : large).set(id, pages);
      changes.set(id, { fields: isRemoved ? undefined : fields, isPulled: true, ...(rows && { rows, isReset }) });
    }
    // Only downloads survive an interruption.
    for (const id of companionsOf(outbox, large, small)) {
      large.set(id, small.get(id)!);
      changes.set(id, { fields: changes.get(id)!.fields, isPulled: true });
    }
    const pulledAt = [...pulled.values()].some(({ isUnfinished }) => isUnfinished) ? undefined : time;
    const isTimeDue = pulledAt && !(Math.abs(pulledAt - outbox.times.get('pull')!) < PULL_TIME_MS);
    if (changes.size + rejected.size + this.#countUnwritten() === 0) {
      if (isTimeDue) await store.commit(() => outbox.times.set('pull', pulledAt));
      return true;
    }
    // A failure up to here leaves everything as it was.
    for (const [id, pages] of large) await this.pages.append(id, pages);
    // The application may have written during the steps above.
    if ([...pulled].some(([id, pages]) => omitsUpdatedItem(outbox, id, pages))) return false;
    const finish = () => this.#complete(changes, {}, pulledAt);
    if (large.size === 0) await finish();
    else {
      for (const [id, { base }] of large) this.#hide(id, base);
      await this.#guarded(async () => {
        await store.commit(() => {
          for (const id of large.keys()) {
            this.#begin(id, { isInstalling: true }, acceptedIn(outbox, id));
            // From here on, the steps maintain it.
            const { fields, ...change } = changes.get(id)!;
            const { awaited, ...rest } = fields ?? {};
            outbox.update(id, { awaited });
            changes.set(id, { ...change, fields: fields && rest });
          }
        });
        await finish();
      });
    }
    return true;
  }

  /** The accepted writes that only check conditions, which no pull would settle. */
  #countUnwritten(): number {
    const { outbox } = this.store;
    const accepted = [...outbox.classify().accepted.values()];
    return accepted.filter(({ actions }) => !outbox.targets(actions).some(({ isWritten }) => isWritten)).length;
  }

  /** The rows that take a partition to its pages, if they fit the rest of one commit. */
  async #rowsIfFew(pages: Pulled, budget: { rows: number; bytes: number }): Promise<Map<string, Row> | undefined> {
    const { base, isReset } = pages;
    const download = this.store.outbox.downloadOf(base);
    if (download && !isReset) return undefined;
    const local = isReset ? await this.store.keysOf(base) : undefined;
    if (local?.hasMore) return undefined;
    const rows = new Map([...deletionsOf(base, local?.keys ?? []), ...pages.rows]);
    let weight = 0;
    for (const { item } of rows.values()) weight += item ? 1 : DELETION_WEIGHT;
    const bytes = pages.bytes + (local?.keys.length ? local.bytes : 0);
    if (weight > budget.rows || (bytes > budget.bytes && rows.size > 1)) return undefined;
    budget.rows -= weight;
    budget.bytes -= bytes;
    return rows;
  }

  /** From here on, the partition's items are no state of the server. So it has no cursor, which also makes an earlier release reload it. */
  #begin(id: string, fields: Partial<Download>, includes?: string[]): void {
    const { outbox } = this.store;
    const download = outbox.downloadOf(outbox.subscriptions.get(id))!;
    outbox.downloads.set(download.id, { ...download, base: undefined, isStarted: true, ties: undefined, ...fields });
    outbox.update(id, { cursor: undefined, isStale: true, includes });
  }

  /** Installs the complete downloads, and commits them with `changes`. */
  async #complete(changes: Map<string, Change>, fields: Partial<Subscription>, time?: number): Promise<void> {
    const { store } = this;
    const { outbox } = store;
    const installing = this.#installing;
    for (const [id, { cursor }] of installing) {
      await new Steps(store, this.pages, id).run();
      if (!changes.has(id)) changes.set(id, { fields: { cursor, download: undefined, ...fields } });
    }
    // The rebase and the waiting writes may need the space of the pages.
    if (installing.length > 0) await this.pages.dropIfUnused();
    const prepare = (): Commit => {
      const commit = rebase(store, changes);
      return { ...commit, apply: () => [commit.apply(), time && outbox.times.set('pull', time)] };
    };
    await this.pages.withSpace(() => store.commitRows(prepare));
    this.#reveal();
  }

  /** After a fault of the storage, the gate stays, and the next call that needs it retries. */
  async #guarded(work: () => Promise<void>): Promise<void> {
    try {
      await work().catch(async (error) => {
        if (!isOutOfSpace(error) && !isDamage(error)) throw error;
        throw new InstallFailure(error, await this.#abandon());
      });
    } catch (error) {
      this.#gate?.release(error);
      throw error;
    }
  }

  /** Gives up the complete downloads. A reload leaves no items, and a catch-up those that it has reached. */
  async #abandon(): Promise<[string, Download][]> {
    const { store } = this;
    const { outbox } = store;
    const abandoned = this.#installing;
    await store.commit(() => {
      for (const [id, { isReset }] of abandoned) {
        // It is durable, so that no crash reveals a part of the reload.
        const rest = { id: `${outbox.subscriptions.get(id)!.download}-`, base: undefined, cursor: undefined, isReset };
        outbox.downloads.set(rest.id, { ...rest, first: 0, end: 0, items: 0, bytes: 0, isInstalling: true });
        outbox.update(id, { download: rest.id, includes: undefined });
      }
    });
    await this.pages.collectGarbage();
    try {
      for (const [id] of abandoned) await new Steps(store, this.pages, id).runInPlace();
    } catch (error) {
      if (!isOutOfSpace(error) && !isDamage(error)) throw error;
    }
    await store.commit(() =>
      abandoned.map(([id, { isReset }]) => outbox.update(id, { download: undefined, isStale: !isReset || undefined })),
    );
    this.#reveal();
    return abandoned;
  }

  /**
   * Installs an incomplete download without a gate, if it may only replace items. Without space for both versions of a partition, that is the
   * only way forward. Returns whether it did.
   */
  async installEarly(id: string): Promise<boolean> {
    const { store } = this;
    const subscription = store.outbox.subscriptions.get(id);
    const download = store.outbox.downloadOf(subscription);
    if (!download || download.first === download.end) return false;
    let after: WireItem | undefined;
    for (let count = 0; !download.isStarted && count < download.items;) {
      const { keys, hasMore } = await store.keysOf(subscription!, after);
      count += keys.length;
      after = keys.at(-1);
      if (!hasMore && count < download.items) return false;
    }
    await store.commit(() => this.#begin(id, {}));
    await new Steps(store, this.pages, id).runInPlace();
    return true;
  }
}
