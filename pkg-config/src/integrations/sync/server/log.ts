// The change log of each partition: a head, and a ring of entries that are chained by their tokens.
import { randomId } from '../keys.js';
import type { Action } from '../protocol.js';
import { toWire } from '../values.js';
import { isConditionFailure, isConflict, isThrottling, reasonsOf, retryConflicts, retryThrottled } from './errors.js';
import { Locks } from './locks.js';
import {
  type Entry,
  entryOf,
  type Head,
  headKey,
  headOf,
  putEntry,
  putHead,
  renewToken,
  scanHeads,
  slotKey,
} from './records.js';
import { type Store, shrinking, TRANSACTION_ITEMS_MAX } from './store.js';
import { distinct, type ItemKey, type Partition } from './tables.js';
import { tiesOf } from './ties.js';

export type Heads = ReadonlyMap<string, Head | undefined>;

const COMMITTED_TOKENS_MAX = 4096;
const ALLOWANCE_MAX = 2 ** 20;

const partitionsOf = (keys: readonly ItemKey[]) => distinct(keys.map(({ partition }) => partition));

export class Log {
  /** Passes a head on to the next commit in the queue, which saves it a read. A stale one causes a conflict. */
  readonly #recent = new Map<string, Head>();
  /** By the token of an entry, how many of its keys its transaction is known to have reached. */
  readonly #committed = new Map<string, number>();
  /** The entries that one pull may read. */
  allowance = ALLOWANCE_MAX;
  readonly locks = new Locks((id) => this.#recent.delete(id));

  constructor(
    readonly store: Store,
    readonly length: number,
    private readonly onAppend: (partitions: Partition[]) => void,
  ) {}

  /** A pull is lost if its entries leave no read capacity for its last read of the heads. */
  adaptAllowance(entriesRead: number, wasLost: boolean): void {
    if (wasLost && entriesRead > 0) this.allowance = Math.ceil(entriesRead / 4);
    else if (entriesRead >= this.allowance) this.allowance = Math.min(2 * this.allowance, ALLOWANCE_MAX);
  }

  async heads(partitions: readonly Partition[]): Promise<(Head | undefined)[]> {
    return (await this.store.get(partitions.map(headKey))).map(headOf);
  }

  /** Creates the missing heads, so that the stream logs these partitions from here on. */
  ensureHeads(partitions: readonly Partition[]): Promise<Head[]> {
    return retryConflicts(async () => {
      const stored = await this.heads(partitions);
      const heads = stored.map((head) => head ?? { number: 0, token: randomId() });
      const puts = partitions.flatMap((partition, index) => (stored[index] ? [] : putHead(partition, heads[index]!)));
      return puts.length === 0 || (await this.#write([], puts)) ? heads : undefined;
    });
  }

  /** Whatever the slots of these commits hold. */
  async slots(partition: Partition, numbers: readonly number[]): Promise<Entry[]> {
    const items = await this.store.get(numbers.map((number) => slotKey(partition, number % this.length)));
    return items.flatMap((item) => (item ? entryOf(item) : []));
  }

  /** Whether a commit is `head`, or one before it that the ring still links. */
  async isInHistory(partition: Partition, { number, token }: Head, head: Head): Promise<boolean> {
    return token === head.token || (await this.slots(partition, [number + 1]))[0]?.previous === token;
  }

  /** Reads the entries' items in transactions, but only once: that can take all the read capacity, and leave none for the reload. */
  async awaitCommitted(partition: Partition, entries: readonly Entry[]): Promise<void> {
    if (this.#committed.size > COMMITTED_TOKENS_MAX) this.#committed.clear();
    const pending = entries.flatMap(({ token, keys }) =>
      keys
        .map((sortKey, index) => ({ token, index, key: partition.table.keyIn(partition, sortKey) }))
        .slice(this.#committed.get(token)),
    );
    const keys = distinct(pending.flatMap(({ key }) => key ?? []));
    const read = new Set<string>();
    for await (const images of this.store.read(keys)) {
      for (const { id } of keys.slice(read.size, read.size + images.length)) read.add(id);
      for (const { token, index, key } of pending) {
        if (index === (this.#committed.get(token) ?? 0) && (!key || read.has(key.id))) this.#committed.set(token, index + 1);
      }
    }
  }

  /** The entries after `from`, up to `head`, the allowance or about 1 MB. Undefined if there is a gap or a foreign token. */
  async since(partition: Partition, from: Head, head: Head): Promise<Entry[] | undefined> {
    if (head.number - from.number > this.length) return undefined;
    const entries: Entry[] = [];
    let last = from;
    const follow = (entry: Entry) => {
      if (entry.number !== last.number + 1 || entry.previous !== last.token) return false;
      last = entry;
      entries.push(entry);
      return true;
    };
    while (last.number < head.number) {
      const first = (last.number + 1) % this.length;
      const count = Math.min(head.number - last.number, this.length - first);
      const end = last.number + count;
      const { TableName, Key } = headKey(partition);
      const values = toWire({ ':pk': Key.pk.S, ':first': first, ':last': first + count - 1 });
      const query = { TableName, KeyConditionExpression: 'pk = :pk AND sk BETWEEN :first AND :last' };
      const page = await shrinking(Math.min(count, this.allowance), (Limit) => this.store.query({ ...query, Limit }, values));
      if (page.items.map(entryOf).every(follow) && page.last && page.items.length > 0 && last.number < end) return entries;
      // Query can miss the entry of a transaction that is still committing.
      if (last.number < end && !(await this.slots(partition, [last.number + 1])).some(follow)) return undefined;
    }
    return last.number === head.number && last.token === head.token ? entries : undefined;
  }

  /** Locks the partitions of `keys`, and repeats `attempt` with their heads while it resolves to undefined. */
  transact<Result>(keys: readonly ItemKey[], attempt: (heads: Heads) => Promise<Result | undefined>): Promise<Result> {
    const partitions = partitionsOf(keys);
    return this.locks.hold(partitions, 'write', () =>
      retryConflicts(async () => {
        const recent = partitions.map(({ id }) => this.#recent.get(id));
        const heads = recent.every(Boolean) ? recent : await this.heads(partitions);
        return attempt(new Map(partitions.map(({ id }, index) => [id, heads[index]])));
      }),
    );
  }

  /**
   * Commits `actions` together with the entries for `keys`. Resolves to undefined after a conflict.
   *
   * @param transactions the keys that each transaction of the application among `actions` writes
   */
  async append(
    heads: Heads,
    keys: readonly ItemKey[],
    actions: readonly Action[],
    transactions: readonly (readonly ItemKey[])[] = [],
    requestToken?: string,
  ): Promise<true | undefined> {
    const partitions = partitionsOf(keys);
    const ties = tiesOf(transactions);
    const next = partitions.map(({ id }) => ({ number: (heads.get(id)?.number ?? 0) + 1, token: randomId() }));
    const puts = partitions.flatMap((partition, index) => {
      const previous = heads.get(partition.id);
      const sortKeys = keys.filter((key) => key.partition.id === partition.id).map(({ Key }) => partition.table.sortKeyOf(Key));
      const entry = { ...next[index]!, previous: previous?.token ?? '', keys: sortKeys, ties: ties.get(partition.id) };
      this.#recent.delete(partition.id);
      return [putHead(partition, entry, previous), putEntry(partition, entry.number % this.length, entry)];
    });
    if (!(await this.#write(actions, puts, requestToken))) return undefined;
    for (const [index, { id }] of partitions.entries()) this.#recent.set(id, next[index]!);
    if (partitions.length > 0) this.onAppend(partitions);
    return true;
  }

  /** Gives the head of each of a table's logs a token to which no cursor leads. */
  async invalidate(table: string): Promise<void> {
    const renewals: Action[] = [];
    for await (const { pk, sk } of this.store.scan(scanHeads(table))) {
      renewals.push(renewToken({ pk: pk!, sk: sk! }, randomId()));
      if (renewals.length === TRANSACTION_ITEMS_MAX) await this.#renew(renewals.splice(0));
    }
    await this.#renew(renewals);
  }

  /** Pulls wait for it, and a Worker's subrequests are limited. So it tries one transaction, which a busy table may never admit. */
  async #renew(renewals: readonly Action[]): Promise<void> {
    const orFalse = (error: unknown) => (isThrottling(error) ? false : Promise.reject(error));
    if (renewals.length > 1 && (await this.#write([], renewals).catch(orFalse))) return;
    for (const renewal of renewals)
      await retryThrottled(() => retryConflicts(async () => (await this.#write([], [renewal])) || undefined));
  }

  async #write(actions: readonly Action[], puts: readonly Action[], requestToken?: string): Promise<boolean> {
    try {
      await this.store.write([...actions, ...puts], requestToken);
      return true;
    } catch (error) {
      if (isConflict(error) || reasonsOf(error).slice(actions.length).some(isConditionFailure)) return false;
      throw error;
    }
  }
}
