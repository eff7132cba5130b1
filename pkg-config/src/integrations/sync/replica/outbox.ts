// A replica's stored state: subscriptions, writes, their outcomes, and the server's images of the items that they use.
// These types are a stored format: see docs/internals/storage-format.md.
import { actionParts, itemId, type KeyNames, partitionId } from '../keys.js';
import { type Action, DEPENDENCY_REJECTED, type SyncError, type WireItem, type WirePartition } from '../protocol.js';
import { Section, StoredState } from './state.js';

export interface Subscription extends WirePartition {
  readonly names: KeyNames;
  /** Undefined before the first pull, and null while the partition is denied. */
  readonly cursor?: string | null | undefined;
  /** Set if it has ended, and stays only for its pending writes. */
  readonly isLeaving?: boolean | undefined;
  /** Set if its items may be from another state of the server than those of the other partitions. */
  readonly isStale?: boolean | undefined;
  readonly isReadOnly?: boolean | undefined;
  /** The writes that its items reflect, and that stay pending for another partition or for an item in `awaited`. */
  readonly includes?: readonly string[] | undefined;
  /** The id of its {@link Download}. */
  readonly download?: string | undefined;
  /** Set if a load into the empty partition is installed response by response. */
  readonly loadOrder?: 'ascending' | 'descending' | undefined;
  /**
   * Set while such a load is unfinished. The log lacks the writes that were accepted before the load began, so these are the ids of their
   * items that have not arrived.
   */
  readonly awaited?: readonly string[] | undefined;
}

/** The stored pages of a partition that are not installed yet. One that no subscription names is garbage. */
export interface Download {
  readonly id: string;
  /** The subscription's cursor. An earlier release changes that without discarding the download. */
  readonly base: Subscription['cursor'];
  /** That of the last page. */
  readonly cursor: Subscription['cursor'];
  /** Whether the pages are the whole partition. */
  readonly isReset: boolean;
  /** Its parts that are not installed yet. Earlier ones may still be in the table of pages. */
  readonly first: number;
  readonly end: number;
  /** The items and deletions so far, and their bytes as JSON. */
  readonly items: number;
  readonly bytes: number;
  /** The ids of the partitions that the transactions in its pages have also written. Any may be tied to one without it. */
  readonly ties?: readonly string[] | undefined;
  /** Set once the partition's items have begun to change; `isEmptied` once the earlier ones of a reset are deleted. */
  readonly isStarted?: boolean;
  readonly isEmptied?: boolean;
  /** Set if it is complete, and the partition is hidden until all of it is installed. */
  readonly isInstalling?: boolean;
}

export interface Write {
  readonly writer: string;
  readonly seq: number;
  readonly version: number;
  readonly actions: readonly Action[];
  /** Set if it is to be sent without its actions. */
  readonly isWithdrawn?: boolean;
}

/** Null accepts. */
export type Outcome = SyncError | null;

/** The item of an action. */
export interface Target {
  readonly id: string;
  readonly partition: string;
  readonly table: string;
  /** It has at least the key attributes. */
  readonly key: WireItem;
  readonly isWritten: boolean;
}

export class Outbox {
  readonly state = new StoredState();
  /** By partition id. */
  readonly subscriptions: Section<Subscription>;
  /** The pending and the rejected writes, oldest first. */
  readonly writes: Section<Write>;
  /** The server's verdicts on pending writes. The next rebase applies them. */
  readonly outcomes: Section<Outcome>;
  readonly rejections: Section<SyncError>;
  /** By item id, for every item that a pending write uses. Null if the server has none. */
  readonly images: Section<WireItem | null>;
  readonly downloads: Section<Download>;
  /** In epoch milliseconds: `pull`, the last complete one; `signOut`, after which no write is admitted. */
  readonly times: Section<number>;
  /** By table, once a subscription has left while writes were pending. One that also writes a stale partition may still use the table. */
  readonly formerKeyNames: Section<KeyNames>;
  /** By table, for every table with a subscription or a pending write. */
  readonly keyNames = new Map<string, KeyNames>();
  readonly #targets = new WeakMap<object, Target[]>();

  constructor(text: string, user: string) {
    const lines = this.state.load(text);
    const section = <Value>(letter: string) => new Section<Value>(this.state, letter, lines);
    // `checkReplica` reads it from the first slot.
    if (lines.length === 0) this.state.set('h', { user });
    this.subscriptions = section('s');
    this.writes = section('w');
    this.outcomes = section('o');
    this.rejections = section('r');
    this.images = section('i');
    this.downloads = section('d');
    this.times = section('t');
    this.formerKeyNames = section('k');
    for (const [table, names] of this.formerKeyNames) this.keyNames.set(table, names);
    for (const { TableName, names } of this.subscriptions.values()) this.keyNames.set(TableName, names);
  }

  get pending(): [id: string, write: Write][] {
    return [...this.writes].filter(([id]) => !this.rejections.has(id));
  }

  get activeSubscriptions(): Subscription[] {
    return [...this.subscriptions.values()].filter(({ isLeaving }) => !isLeaving);
  }

  downloadOf(subscription: Subscription | undefined): Download | undefined {
    const download = this.downloads.get(subscription?.download ?? '');
    return download?.base === subscription?.cursor ? download : undefined;
  }

  /** The downloads that are not garbage, by partition id. */
  get activeDownloads(): [partition: string, download: Download][] {
    return [...this.subscriptions].flatMap(([id, subscription]) => {
      const download = this.downloadOf(subscription);
      return download ? [[id, download]] : [];
    });
  }

  /** Whether a download has parts that are not installed yet. */
  get needsPages(): boolean {
    return this.activeDownloads.some(([, { first, end }]) => first < end);
  }

  /** Stores a subscription if these fields change it. */
  update(id: string, fields: Partial<Subscription>): void {
    const old = this.subscriptions.get(id);
    const next = { ...old!, ...fields };
    if (old && JSON.stringify(next) !== JSON.stringify(old)) this.subscriptions.set(id, next);
  }

  targets(actions: readonly Action[]): Target[] {
    const targetOf = (action: Action): Target => {
      const [kind, { TableName: table, Item, Key: key = Item! }] = actionParts(action);
      const names = this.keyNames.get(table) ?? [];
      const isWritten = kind !== 'ConditionCheck';
      return { id: itemId(table, names, key), partition: partitionId(table, names, key), table, key, isWritten };
    };
    if (!this.#targets.has(actions)) this.#targets.set(actions, actions.map(targetOf));
    return this.#targets.get(actions)!;
  }

  partitionsOf(writes: Iterable<readonly [string, Write]>): Set<string> {
    return new Set([...writes].flatMap(([, { actions }]) => this.targets(actions).map(({ partition }) => partition)));
  }

  /** Divides the pending writes by their outcomes. One without an outcome is rejected if it uses an item that a rejected one wrote. */
  classify(otherwise?: (write: Write, id: string) => Outcome | undefined) {
    const [accepted, open] = [new Map<string, Write>(), new Map<string, Write>()];
    const rejected = new Map<string, SyncError>();
    const tainted = new Set<string>();
    for (const [id, write] of this.pending) {
      const targets = this.targets(write.actions);
      let outcome = this.outcomes.get(id);
      if (outcome === undefined && targets.some((target) => tainted.has(target.id))) outcome = DEPENDENCY_REJECTED;
      if (outcome === undefined) outcome = otherwise?.(write, id);
      if (outcome) {
        rejected.set(id, outcome);
        for (const target of targets) if (target.isWritten) tainted.add(target.id);
      } else (outcome === null ? accepted : open).set(id, write);
    }
    return { accepted, rejected, open };
  }
}
