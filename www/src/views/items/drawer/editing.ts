// One item while it is edited: what was read, what is wanted, and what stands between them.
import { batch, computed, effect, type ReadonlySignal, signal } from '@preact/signals';
import type { Backend, Item } from '../../../backend/backend.js';
import { clashesIn, type Difference, differences, isSame, isSameItem, withDifferences } from '../../../data/changes.js';
import { faultOf, faultWords } from '../../../data/faults.js';
import type { TextForm } from '../../../data/item-text.js';
import { isKvTable, kvDefect, kvItem, pathLabel, storedKey, withEdits } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { Action } from '../../../state/action.js';
import { sentenceOf } from '../../../state/notices.js';
import { keep } from './drafts.js';

/** A text that is no item yet, as it was typed. */
export interface Unread {
  readonly form: TextForm;
  readonly text: string;
  readonly problem: string;
  readonly line: number | undefined;
}

/** Why nothing was written. */
export interface Clash {
  /** The item as somebody else has left it; undefined if it is gone. */
  readonly now: Item | undefined;
  readonly over: readonly Difference[];
}

const PAUSE_MS = 250;

export function misnamedWords(name: string): string {
  return name === '' ? 'Attribute name is required' : visible(`Attribute ${name} already exists`);
}

export class Editing {
  /** What its draft is kept by. */
  readonly name: string;
  readonly region: Backend | undefined;
  readonly table: TableDescription;
  /** What the table has, as far as this page knows; undefined for an item that is to be made. */
  readonly read;
  readonly item;
  readonly unread = signal<Unread | undefined>(undefined);
  /** Names that were typed in the tree and cannot be given, each by the place of its attribute. */
  readonly misnamed = signal<ReadonlyMap<string, string>>(new Map());
  readonly clash = signal<Clash | undefined>(undefined);
  readonly action = new Action('inline');
  /** Why the service, or the table's content, refused the last write. */
  readonly refusal = this.action.problem;
  readonly isBusy = this.action.isBusy;
  readonly wanted: ReadonlySignal<readonly Difference[]>;
  /** What is wrong with what was typed. */
  readonly fault: ReadonlySignal<string | undefined>;
  /** True if saving makes an item, and leaves the one that was opened as it is. */
  readonly makesItem: ReadonlySignal<boolean>;
  readonly isChanged: ReadonlySignal<boolean>;
  /** Why a key-value store cannot return the item that was read. Saving repairs it, even without an edit. */
  readonly defect: ReadonlySignal<string | undefined>;
  /** True if saving moves a key-value item to the partition of its key. */
  readonly movesItem: ReadonlySignal<boolean>;
  readonly needsSave: ReadonlySignal<boolean>;
  /** True once somebody wants to make an item again that was deleted meanwhile. */
  readonly #isGone = signal(false);
  /** What it began with. */
  #origin: Item;
  #typing: ReturnType<typeof setTimeout> | undefined;
  #read: (() => void) | undefined;

  /** Begins with `item`. `read` is what the table has; undefined for a new item. */
  constructor(name: string, region: Backend | undefined, table: TableDescription, read: Item | undefined, item: Item) {
    this.name = name;
    this.region = region;
    this.table = table;
    this.read = signal(read);
    this.item = signal(item);
    this.#origin = item;
    this.wanted = computed(() => differences(this.read.value ?? this.#origin, this.item.value));
    this.fault = computed(() => {
      const unread = this.unread.value;
      // Nobody has typed anything wrong into fields that nobody has touched.
      if (!this.needsSave.value) return undefined;
      const [name] = this.misnamed.value.values();
      if (name !== undefined) return misnamedWords(name);
      if (unread === undefined) {
        const fault = faultOf({ M: this.item.value });
        return fault === undefined
          ? this.#storeFault()
          : faultWords({ ...fault, path: fault.path.length === 0 ? [] : [pathLabel(table, fault.path)] });
      }
      return unread.line === undefined ? unread.problem : `Line ${unread.line}: ${unread.problem}`;
    });
    this.makesItem = computed(() => {
      const before = this.read.value;
      return before === undefined || !isSameItem(keyOf(table, before), storedKey(table, this.item.value));
    });
    this.defect = computed(() => (isKvTable(table) && this.read.value ? kvDefect(this.read.value)?.message : undefined));
    this.movesItem = computed(
      () => this.defect.value !== undefined && this.makesItem.value && isSame(this.read.value?.['sk'], this.item.value['sk']),
    );
    this.needsSave = computed(() => this.isChanged.value || this.defect.value !== undefined);
    this.isChanged = computed(
      () =>
        this.#isGone.value || this.unread.value !== undefined || this.misnamed.value.size > 0 || this.wanted.value.length > 0,
    );
    effect(() => keep(name, this, this.isChanged.value));
  }

  /** The item that saving writes. @throws Error if a key-value store cannot hold the draft */
  toStore(): Item {
    return isKvTable(this.table) ? kvItem(this.item.value, this.read.value ?? this.#origin) : this.item.value;
  }

  #storeFault(): string | undefined {
    try {
      this.toStore();
      return undefined;
    } catch (error) {
      return sentenceOf(error);
    }
  }

  /** Takes over what a person has typed. What was told of the last attempt to save is no longer about it. */
  edit(item: Item, misnamed: ReadonlyMap<string, string> = new Map()): void {
    this.unread.value = undefined;
    this.misnamed.value = misnamed;
    this.item.value = item;
    this.#quieten();
  }

  /** Reads what is typed once that pauses, or when somebody asks: to read a large text after each letter would take too long. */
  readLater(read: () => void): void {
    clearTimeout(this.#typing);
    this.#read = read;
    this.#typing = setTimeout(() => this.readNow(), PAUSE_MS);
  }

  readNow(): void {
    clearTimeout(this.#typing);
    const read = this.#read;
    this.#read = undefined;
    read?.();
  }

  cannotRead(unread: Unread): void {
    this.unread.value = unread;
    this.#quieten();
  }

  /** Goes on with what the table has, now that `sent` is written. What was typed since stays wanted. */
  accept(written: Item, sent: Item): void {
    this.readNow();
    this.#isGone.value = false;
    this.#origin = written;
    if (this.unread.value === undefined) {
      this.rebase(written, differences(sent, this.item.value));
      return;
    }
    this.read.value = written;
    this.#quieten();
  }

  reset(): void {
    // What was typed a moment ago is not read any more.
    clearTimeout(this.#typing);
    this.#read = undefined;
    this.edit(this.read.value ?? this.#origin);
  }

  /** Puts what is wanted on top of what the table has now. False, with a clash, if that would overwrite what nobody here has seen. */
  follow(now: Item | undefined): boolean {
    this.readNow();
    const over = now === undefined ? [] : clashesIn(now, this.wanted.value);
    if (now === undefined || over.length > 0) {
      this.clash.value = { now, over };
      return false;
    }
    this.rebase(now, this.wanted.value);
    return true;
  }

  /** Takes over another writer's changes, unless there is a draft. Other fields keep their order, and their text: `1.0` may be half typed. */
  refresh(now: Item): void {
    this.readNow();
    const read = this.read.value;
    if (read === undefined || this.isChanged.value) return;
    batch(() => {
      this.item.value = withDifferences(this.item.value, differences(read, now));
      this.read.value = withDifferences(read, differences(read, now));
    });
  }

  /** Wants these differences from `now`, whatever was read before. */
  rebase(now: Item, wanted: readonly Difference[]): void {
    this.read.value = now;
    this.edit(withEdits(this.table, now, wanted), this.misnamed.peek());
  }

  /** Holds the item that was opened for gone: saving makes it again. */
  forget(): void {
    this.#isGone.value = true;
    this.read.value = undefined;
    this.#quieten();
  }

  #quieten(): void {
    this.clash.value = undefined;
    this.refusal.value = undefined;
  }
}
