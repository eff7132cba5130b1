// `snowglobe/react`: hooks that return the result of a query, and re-render the component when it changes.
import { useEffect, useMemo, useRef, useSyncExternalStore } from 'react';
import type { Attributes, DocumentClient, GetInput, LiveErrorHandler, QueryInput, ScanInput } from 'snowglobe';

/** The part of a document client that the hooks use. */
export type LiveClient = Pick<DocumentClient, 'live'>;

/** The result of {@link useQuery}. */
export interface QueryState<Item> {
  /** All items; undefined until the first result. */
  readonly Items: readonly Item[] | undefined;
  readonly Count: number | undefined;
  /** The error that ended the query. */
  readonly error: Error | undefined;
}

/** Options of {@link useQuery} and {@link useItem}. */
export interface LiveOptions {
  /** Keeps the previous result while a changed query loads, so that a list does not disappear as the user types a search. */
  readonly keepLast?: boolean;
}

/** The result of {@link useItem}. */
export interface ItemState<Item> {
  /** The item; undefined until the first result, and if it does not exist. */
  readonly Item: Item | undefined;
  readonly error: Error | undefined;
}

/**
 * Subscribes a component to the items of a Query or a Scan. Components with equal queries share one subscription. Pass
 * `undefined` as the client or the query to skip it, for example while the database is opening.
 */
export function useQuery<Item = Attributes>(
  client: LiveClient | undefined,
  query: QueryInput | ScanInput | undefined,
  options?: LiveOptions,
): QueryState<Item> {
  return useLive(client, query, NO_ITEMS, options) as QueryState<Item>;
}

/** Subscribes a component to a single item. */
export function useItem<Item = Attributes>(
  client: LiveClient | undefined,
  query: GetInput | undefined,
  options?: LiveOptions,
): ItemState<Item> {
  return useLive(client, query, NO_ITEM, options) as ItemState<Item>;
}

type Query = QueryInput | ScanInput | GetInput;

const NO_ITEMS: QueryState<never> = { Items: undefined, Count: undefined, error: undefined };
const NO_ITEM: ItemState<never> = { Item: undefined, error: undefined };

function useLive(
  client: LiveClient | undefined,
  query: Query | undefined,
  empty: object,
  { keepLast = false }: LiveOptions = {},
): object {
  const key = query === undefined ? undefined : keyOf(query);
  // The query object is new on each render, so its key decides whether the query has changed.
  const store = useMemo(() => storeOf(client, query, key, empty), [client, key, empty]);
  const state = useSyncExternalStore(store.subscribe, store.state, () => empty);
  const last = useRef(empty);
  useEffect(() => {
    if (state !== empty) last.current = state;
  }, [state, empty]);
  return keepLast && state === empty && key !== undefined ? last.current : state;
}

/** The state of one query, shared by the components that subscribe to it. */
interface Store {
  readonly subscribe: (changed: () => void) => () => void;
  readonly state: () => object;
}

/** The active stores, by client and query key. */
const stores = new WeakMap<LiveClient, Map<string, Store>>();

function storeOf(client: LiveClient | undefined, query: Query | undefined, key: string | undefined, empty: object): Store {
  if (client === undefined || query === undefined || key === undefined)
    return { subscribe: () => () => undefined, state: () => empty };
  // Not every render is committed, and none is on a server. So a query starts with its first subscriber.
  const begin = (): Store => {
    const known = stores.get(client) ?? new Map<string, Store>();
    stores.set(client, known);
    const store = newStore(client, query, empty, () => known.delete(key));
    known.set(key, store);
    return store;
  };
  const shown = (): Store | undefined => stores.get(client)?.get(key);
  return {
    subscribe: (changed) => (shown() ?? begin()).subscribe(changed),
    state: () => shown()?.state() ?? empty,
  };
}

function newStore(client: LiveClient, query: Query, empty: object, ended: () => void): Store {
  const subscribers = new Set<() => void>();
  let state = empty;
  let stop: (() => void) | undefined;
  const show = (next: object): void => {
    state = next;
    for (const changed of subscribers) changed();
  };
  const start = (): (() => void) => {
    const live = client.live.bind(client) as (
      query: Query,
      told: (told: object) => void,
      failed: LiveErrorHandler,
    ) => () => void;
    return live(
      query,
      (result) => show({ ...empty, ...result }),
      (error) => show({ ...state, error }),
    );
  };
  const subscribe = (changed: () => void): (() => void) => {
    const subscriber = (): void => changed();
    subscribers.add(subscriber);
    stop ??= start();
    return () => {
      subscribers.delete(subscriber);
      // Deferred, because React's StrictMode and reordered lists resubscribe immediately.
      setTimeout(() => {
        if (subscribers.size > 0 || stop === undefined) return;
        stop();
        stop = undefined;
        ended();
      });
    };
  };
  return { subscribe, state: () => state };
}

/** A canonical string that is identical for equal queries. */
function keyOf(value: unknown): string {
  if (value instanceof Set) return `{${[...value].map(keyOf).sort().join()}}`;
  if (ArrayBuffer.isView(value)) return `<${new Uint8Array(value.buffer, value.byteOffset, value.byteLength).join()}>`;
  if (Array.isArray(value)) return `[${value.map(keyOf).join()}]`;
  if (typeof value !== 'object' || value === null)
    return typeof value === 'bigint' ? `${value}n` : String(JSON.stringify(value));
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, member]) => `${JSON.stringify(name)}:${keyOf(member)}`)
    .join()}}`;
}
