// `watch()` and `watchList()`: live queries, whose items also leave at their expiry.
import { outsideKvContext } from '../base/kv-context.js';
import { untrackedTimeout } from '../base/zones.js';
import { entryOf, type Item, type ItemKey, isLive } from './items.js';
import { iterate, selection } from './listing.js';
import type { TableClient } from './table-client.js';
import type { KvEntry, WatchListOptions } from './types.js';

/** Timers do not follow the date across a suspension or a clock correction. */
const EXPIRY_CHECK_MS = 1_000;
/** Each change decodes the whole list. It has room for the largest value. */
const LIST_ENTRIES_MAX = 10_000;
const LIST_SIZE_MAX = 4 * 2 ** 20;

type Subscribe = (request: object) => Promise<unknown>;

interface Source {
  start(subscribe: Subscribe): Promise<unknown>;
  /** Chooses among the live items of a result of `count` items. It returns nothing if it has subscribed to another request. */
  select(live: Item[], count: number, subscribe: Subscribe): Item[] | undefined;
}

function isEqual(one: unknown, other: unknown): boolean {
  if (one === other || typeof one !== 'object' || typeof other !== 'object') return one === other;
  const [bytes, otherBytes] = [one, other] as [Uint8Array, Uint8Array];
  if (!ArrayBuffer.isView(one)) return `${one}` === `${other}`;
  return bytes.length === otherBytes?.length && bytes.every((byte, at) => byte === otherBytes[at]);
}

/** A write that bypasses the store may keep the version. */
const COMPARED = ['sk', 'version', 'expiresMs', 'val', 'doc', 'snowglobeBytes'] as (keyof Item)[];

const isSameList = (list: Item[], other: Item[]) =>
  list.length === other.length && list.every((item, at) => COMPARED.every((name) => isEqual(item[name], other[at]![name])));

function follow<Value>(
  client: TableClient,
  source: Source,
  handler: (entries: KvEntry<Value>[]) => void,
  onError: ((error: Error) => void) | undefined,
): () => void {
  let unsubscribe: (() => void) | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let delivered: Item[] | undefined;
  function pause(): void {
    clearTimeout(timer);
    unsubscribe?.();
  }
  function stop(): void {
    client.watchers.delete(stop);
    pause();
  }
  function fail(error: Error): void {
    if (!client.watchers.has(stop)) return;
    stop();
    if (!onError) throw error;
    outsideKvContext(onError, client.explained(error));
  }
  function expireAt(expiresMs: number, items: readonly Item[]): void {
    const recheck = () => (Date.now() < expiresMs ? expireAt(expiresMs, items) : deliver(items));
    timer = untrackedTimeout(setTimeout, recheck, Math.max(0, Math.min(expiresMs - Date.now(), EXPIRY_CHECK_MS)));
    if (timer.unref) timer.unref();
    else Object(globalThis).Deno?.unrefTimer(timer);
  }
  function deliver(items: readonly Item[]): void {
    clearTimeout(timer);
    let live: Item[] | undefined;
    let entries: KvEntry<Value>[];
    try {
      live = source.select(items.filter(isLive), items.length, resubscribe);
      if (!live) return;
      entries = live.map(entryOf<Value>);
    } catch (error) {
      fail(error as Error);
      return;
    }
    const expiresMs = entries.reduce((first, { expiresMs = Infinity }) => Math.min(first, expiresMs), Infinity);
    if (expiresMs < Infinity) expireAt(expiresMs, items);
    // A failover repeats the result, and TTL deletes an item after its expiry was delivered.
    if (delivered && isSameList(live, delivered)) return;
    delivered = live;
    handler(entries);
  }
  const subscribe: Subscribe = (request) =>
    client.use((doc) => {
      if (!doc.live) throw new TypeError('watch() and watchList() need a database with live queries');
      if (!client.watchers.has(stop)) return;
      const take = ({ Item, Items }: { Item?: Item; Items?: readonly Item[] }) => deliver(Items ?? (Item ? [Item] : []));
      unsubscribe = doc.live<Item>(request as never, take, fail);
    });
  function resubscribe(request: object) {
    pause();
    return subscribe(request).catch(fail);
  }
  const start = async () => source.start(subscribe);
  client.watchers.add(stop);
  start().catch(fail);
  return stop;
}

export function watchKey<Value>(
  client: TableClient,
  Key: ItemKey,
  handler: (value: Value | undefined) => void,
  onError?: (error: Error) => void,
): () => void {
  const request = { TableName: client.TableName, Key, ConsistentRead: true };
  const source: Source = {
    start: (subscribe) => client.enqueue(Key, 'read', () => subscribe(request)),
    select: (live) => live,
  };
  return follow<Value>(client, source, ([entry]) => handler(entry?.value), onError);
}

/** Returns the function that adds an item to a list, and throws once that is too large. */
function sizeCheck(prefix: string) {
  let [entries, size] = [0, 0];
  return (item: Item) => {
    for (const name of COMPARED) if (name !== 'version') size += (item[name] as string | undefined)?.length ?? 0;
    if (++entries > LIST_ENTRIES_MAX || size > LIST_SIZE_MAX)
      throw new RangeError(
        `Cannot watch the list '${prefix}': it exceeds 10,000 entries or 4 MB. Pass a limit, or keep large values under another prefix`,
      );
  };
}

export function watchList<Value>(
  client: TableClient,
  prefix: string,
  handler: (entries: KvEntry<Value>[]) => void,
  { limit, reverse, onError }: WatchListOptions,
): () => void {
  const wanted = limit ?? Infinity;
  let requested = wanted;
  const request = () => selection(client.TableName, prefix, requested, reverse);
  const source: Source = {
    async start(subscribe) {
      // A live query would load a list of any size at once.
      for await (const _ of iterate(client, prefix, sizeCheck(prefix), { limit, reverse }));
      await subscribe(request());
    },
    select(live, count, subscribe) {
      // Expired items count towards `Limit` until TTL deletes them.
      if (live.length < wanted && count >= requested) {
        requested *= 2;
        return void subscribe(request());
      }
      const listed = live.slice(0, wanted);
      listed.forEach(sizeCheck(prefix));
      return listed;
    },
  };
  return follow(client, source, handler, onError);
}
