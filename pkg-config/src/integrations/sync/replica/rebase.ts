// Moves partitions to the server's state of a pull, and replays the newer writes on them, in one commit.
import type { Outbox, Subscription, Target } from './outbox.js';
import type { Commit, ReplicaStore, Row } from './store.js';

/** The change of one partition in a rebase. */
export interface Change {
  /** Undefined if the partition leaves the replica. */
  readonly fields: Partial<Subscription> | undefined;
  /** Whether it now reflects all accepted writes. */
  readonly isPulled?: boolean;
  /** Whether the server has only the items of `rows`. */
  readonly isReset?: boolean;
  /** By item id. For a reset, they include the deletions of the local items. */
  readonly rows?: ReadonlyMap<string, Row>;
}

/** The ids of the accepted writes that write a partition. */
export const acceptedIn = (outbox: Outbox, partition: string): string[] =>
  [...outbox.classify().accepted]
    .filter(([, { actions }]) => outbox.targets(actions).some((target) => target.isWritten && target.partition === partition))
    .map(([id]) => id);

/** `changes` is by partition id. */
export function rebase(store: ReplicaStore, changes: ReadonlyMap<string, Change>): Commit {
  const { outbox } = store;
  const { accepted, rejected } = outbox.classify();
  const rows = new Map<string, Row>();
  const { pending } = outbox;
  for (const [, { actions }] of pending) {
    for (const { id, partition, table, key } of outbox.targets(actions))
      rows.set(id, { table, key, item: changes.get(partition)?.isReset ? null : outbox.images.get(id)! });
  }
  for (const change of changes.values()) for (const [id, row] of change.rows ?? []) rows.set(id, row);

  const included = new Map([...outbox.subscriptions].map(([id, { includes }]) => [id, new Set(includes)]));
  const awaited = [...outbox.subscriptions].flatMap(([id, old]) => {
    const { fields } = changes.get(id) ?? { fields: {} };
    return (fields && { ...old, ...fields }.awaited) ?? [];
  });
  // A download that was installed early has brought its items before their ids were listed.
  const absent = new Set(awaited.filter((id) => !rows.get(id)?.item));
  const isReflected = (write: string, { id, partition, isWritten }: Target): boolean => {
    const [isPulled, isIncluded] = [changes.get(partition)?.isPulled, included.get(partition)?.has(write)];
    if (!isWritten) return accepted.has(write);
    if (absent.has(id)) return false;
    // A write that a restore has lost is open again, but the items from before the restore still reflect it.
    return accepted.has(write) ? isPulled || isIncluded !== false : !isPulled && isIncluded === true;
  };
  const settled: string[] = [];
  const includes = new Map<string, Set<string>>();
  const images = new Map<string, Row['item']>();
  for (const [write, { actions }] of pending) {
    if (rejected.has(write)) continue;
    const targets = outbox.targets(actions);
    // An accepted write is replayed only on the partitions that were not pulled since.
    const replayed = [...targets.keys()].filter((at) => !isReflected(write, targets[at]!));
    if (replayed.length === 0 && accepted.has(write)) {
      settled.push(write);
      continue;
    }
    for (const [at, { id, partition, isWritten }] of targets.entries()) {
      if (!images.has(id)) images.set(id, rows.get(id)!.item);
      if (isWritten && !replayed.includes(at)) includes.set(partition, (includes.get(partition) ?? new Set()).add(write));
    }
    const results = replayed.map((at) => store.evaluate(actions[at]!, rows.get(targets[at]!.id)!));
    // Otherwise it stays pending without effect: only the server rejects.
    if (results.every(Boolean)) for (const [index, at] of replayed.entries()) rows.set(targets[at]!.id, results[index]!);
  }
  const apply = (): void => {
    for (const id of settled) for (const section of [outbox.writes, outbox.outcomes]) section.delete(id);
    for (const [id, error] of rejected) {
      outbox.outcomes.delete(id);
      outbox.rejections.set(id, error);
    }
    for (const [id, old] of outbox.images) {
      const image = images.get(id);
      if (image === undefined) outbox.images.delete(id);
      else if (image !== old) outbox.images.set(id, image);
    }
    for (const [id, { TableName, names }] of [...outbox.subscriptions]) {
      const { fields } = changes.get(id) ?? { fields: {} };
      if (fields) outbox.update(id, { ...fields, includes: includes.get(id) && [...includes.get(id)!] });
      else {
        outbox.subscriptions.delete(id);
        if (images.size > 0) outbox.formerKeyNames.set(TableName, names);
      }
    }
  };
  return { rows: rows.values(), apply };
}

/**
 * If the outbox has filled the storage or the memory, the rebase that would empty it may never fit. So this drops the accepted writes alone. Their items
 * stay as they are, and a reload replaces them.
 */
export function dropAccepted(store: ReplicaStore): Promise<void> {
  const { outbox } = store;
  const { writes, outcomes, images } = outbox;
  const { accepted } = outbox.classify();
  return store.commit(() => {
    for (const id of outbox.partitionsOf(accepted))
      outbox.update(id, { cursor: undefined, download: undefined, isStale: true });
    for (const id of accepted.keys()) for (const section of [writes, outcomes]) section.delete(id);
    const inUse = new Set(outbox.pending.flatMap(([, { actions }]) => outbox.targets(actions).map(({ id }) => id)));
    for (const id of images.keys()) if (!inUse.has(id)) images.delete(id);
  });
}
