// Moves a replica to the server's state of a pull, and replays the newer writes on it, in one commit.
import { itemId } from '../keys.js';
import type { Subscription } from './outbox.js';
import type { Commit, ReplicaStore, Row } from './store.js';

/** The pages of one partition. */
export interface Staged {
  readonly subscription: Subscription;
  cursor: Subscription['cursor'];
  /** Whether `rows` is the whole partition. */
  isReset: boolean;
  /** By item id. */
  readonly rows: Map<string, Row>;
}

/** The deletions that empty a partition, by item id. */
export async function deletionsOf(store: ReplicaStore, subscription: Subscription): Promise<Map<string, Row>> {
  const { TableName: table, names } = subscription;
  return new Map((await store.keysOf(subscription)).map((key) => [itemId(table, names, key), { table, key, item: null }]));
}

/** `pulled` is by partition id. Returns false, and changes nothing, if the subscriptions have changed so that it lacks a partition. */
export async function rebase(store: ReplicaStore, pulled: Map<string, Staged>): Promise<boolean> {
  const { outbox } = store;
  const { accepted, open } = outbox.classify();
  const [written, inUse] = [outbox.partitionsOf(accepted), outbox.partitionsOf(open)];
  const changed = new Map<string, Staged | undefined>();
  const rows = new Map<string, Row>();
  for (const [id, subscription] of outbox.subscriptions) {
    const staged = pulled.get(id);
    if (subscription.isLeaving && !inUse.has(id)) changed.set(id, undefined);
    else if (!staged || staged.subscription.cursor !== subscription.cursor) {
      // It was subscribed again during the pull.
      if (written.has(id) || typeof subscription.cursor === 'string') return false;
    } else if (staged.cursor !== subscription.cursor || staged.rows.size > 0 || (staged.isReset && staged.cursor !== null))
      changed.set(id, staged);
    if (isEmptied(changed, id)) for (const [key, row] of await deletionsOf(store, subscription)) rows.set(key, row);
  }
  if (changed.size + outbox.outcomes.size > 0) await store.commitRows(() => prepare(store, changed, rows));
  return true;
}

/** By partition id. One without pages leaves the replica. */
type Changed = ReadonlyMap<string, Staged | undefined>;

const isEmptied = (changed: Changed, id: string): boolean => changed.has(id) && changed.get(id)?.isReset !== false;

/** `rows` starts with the deletions of the partitions that are emptied. */
function prepare(store: ReplicaStore, changed: Changed, rows: Map<string, Row>): Commit {
  const { outbox } = store;
  const { accepted, rejected, open } = outbox.classify();
  for (const [, { actions }] of outbox.pending) {
    for (const { id, partition, table, key } of outbox.targets(actions))
      rows.set(id, { table, key, item: isEmptied(changed, partition) ? null : outbox.images.get(id)! });
  }
  for (const staged of changed.values()) for (const [id, row] of staged?.rows ?? []) rows.set(id, row);
  const images = new Map<string, Row['item']>();
  for (const { actions } of open.values()) {
    const ids = outbox.targets(actions).map(({ id }) => id);
    for (const id of ids) if (!images.has(id)) images.set(id, rows.get(id)!.item);
    const results = actions.map((action, at) => store.evaluate(action, rows.get(ids[at]!)!));
    // Otherwise it stays pending without effect: only the server rejects.
    if (results.every(Boolean)) for (const [at, id] of ids.entries()) rows.set(id, results[at]!);
  }
  const apply = (): void => {
    for (const id of accepted.keys()) outbox.writes.delete(id);
    for (const id of outbox.outcomes.keys()) outbox.outcomes.delete(id);
    for (const [id, error] of rejected) outbox.rejections.set(id, error);
    for (const [id, old] of outbox.images) {
      const image = images.get(id);
      if (image === undefined) outbox.images.delete(id);
      else if (image !== old) outbox.images.set(id, image);
    }
    for (const [id, staged] of changed) {
      if (staged) outbox.subscriptions.set(id, { ...outbox.subscriptions.get(id)!, cursor: staged.cursor });
      else outbox.subscriptions.delete(id);
    }
  };
  return { rows: rows.values(), apply };
}

/**
 * If the outbox has filled the storage or the memory, the rebase that would empty it may never fit. So this drops the accepted writes alone. Their items
 * stay as they are, and a reload replaces them. Returns false if there are none.
 */
export async function dropAccepted(store: ReplicaStore): Promise<boolean> {
  const { outbox } = store;
  const { writes, outcomes, images, subscriptions } = outbox;
  const { accepted } = outbox.classify();
  const apply = (): void => {
    for (const id of outbox.partitionsOf(accepted)) subscriptions.set(id, { ...subscriptions.get(id)!, cursor: undefined });
    for (const id of accepted.keys()) for (const section of [writes, outcomes]) section.delete(id);
    const inUse = new Set(outbox.pending.flatMap(([, { actions }]) => outbox.targets(actions).map(({ id }) => id)));
    for (const id of images.keys()) if (!inUse.has(id)) images.delete(id);
  };
  if (accepted.size > 0) await store.commit(apply);
  return accepted.size > 0;
}
