// Decides whether a replica's table has the server's version of an item, with the pending writes applied.
import { actionParts, itemId, keyOf, partitionId } from '../keys.js';
import type { ActionKind, WireItem } from '../protocol.js';
import { asWire, type ItemUse } from './item-uses.js';
import type { Subscription } from './outbox.js';
import type { ReplicaStore } from './store.js';

export interface Address {
  readonly id: string;
  readonly partition: string;
  readonly table: string;
  /** Only the key attributes. */
  readonly key: WireItem;
}

const isComplete = (subscription: Subscription | undefined): boolean =>
  typeof subscription?.cursor === 'string' && !subscription.awaited;

export class Knowledge {
  /** The partitions that are loaded in the stored state too. While the storage fails, reads see that state. */
  #stored = new Set<string>();

  constructor(private readonly store: ReplicaStore) {
    this.noteStored();
  }

  noteStored(): void {
    this.#stored = new Set([...this.store.outbox.subscriptions].flatMap(([id, one]) => (isComplete(one) ? id : [])));
  }

  /** Undefined for a malformed key, and for a table without subscriptions. */
  addressOf({ table, key: item }: Pick<ItemUse, 'table' | 'key'>): Address | undefined {
    const names = this.store.outbox.keyNames.get(table);
    if (!names) return undefined;
    try {
      const key = asWire(keyOf(names, item));
      return { id: itemId(table, names, key), partition: partitionId(table, names, key), table, key };
    } catch {
      return undefined;
    }
  }

  /** Undefined if it is leaving. */
  subscriptionOf(address: Pick<Address, 'partition'> | undefined): Subscription | undefined {
    const subscription = address && this.store.outbox.subscriptions.get(address.partition);
    return subscription?.isLeaving ? undefined : subscription;
  }

  /** Whether all items of its partition are known. */
  isLoaded(address: Pick<Address, 'partition'> | undefined): boolean {
    return isComplete(this.subscriptionOf(address)) && this.#stored.has(address!.partition);
  }

  get isAllLoaded(): boolean {
    return [...this.store.outbox.subscriptions.keys()].every((partition) => this.isLoaded({ partition }));
  }

  /** `isPresent` is whether a read has just found the item. */
  isKnown(address: Address | undefined, isPresent: boolean): boolean {
    const subscription = this.subscriptionOf(address);
    if (!address || !subscription) return false;
    const isFailing = this.store.session.isStorageFailing;
    if (isFailing ? this.isLoaded(address) : isComplete(subscription)) return true;
    if (!isPresent) return !isFailing && this.#pendingKinds(address).has('Delete');
    if (this.store.outbox.images.get(address.id) !== null) return true;
    // An update without the server's item leaves a fragment.
    const kinds = this.#pendingKinds(address);
    return kinds.has('Put') || kinds.has('Delete');
  }

  #pendingKinds({ id }: Address): Set<ActionKind> {
    const { outbox } = this.store;
    const kinds = new Set<ActionKind>();
    if (!outbox.images.has(id)) return kinds;
    for (const [, { actions }] of outbox.pending)
      for (const [at, target] of outbox.targets(actions).entries())
        if (target.id === id) kinds.add(actionParts(actions[at]!)[0]);
    return kinds;
  }
}
