// `snowglobe/react`: hooks that return the result of a query, and re-render the component when it changes.
import { useEffect, useMemo, useRef, useSyncExternalStore } from 'react';
import type {
  Attributes,
  DocumentClient,
  GetInput,
  IndexOf,
  ItemOf,
  QueryInput,
  ScanInput,
  TypedDocumentClient,
  TypedGetInput,
  TypedQueryInput,
} from 'snowglobe';
import type { Checks } from '../../database/client/typed-client.js';
import { type LiveSource, type Store, storeOf } from './live-store.js';
import { keyOf } from './query-key.js';

/** The part of a document client that the hooks use. */
export type LiveClient = Pick<DocumentClient, 'live'>;

/**
 * A document client without table types. Excluding typed clients keeps their invalid queries from matching the untyped overloads.
 */
export type UntypedClient = LiveClient & { readonly '~tables'?: never };

/** The result of {@link useQuery}. */
export interface QueryState<Item> {
  /** All items; undefined until the first result. */
  readonly Items: readonly Item[] | undefined;
  /** The number of items; undefined until the first result. */
  readonly Count: number | undefined;
  /** The query's error, until a retry has a result. The previous items stay only after a server error. */
  readonly error: Error | undefined;
}

/** Options of {@link useQuery} and {@link useItem}. */
export interface LiveOptions {
  /**
   * Keeps the previous result while a changed query loads, so that a list does not disappear as the user types a search. Default:
   * false.
   */
  readonly keepLast?: boolean;
}

/** The result of {@link useItem}. */
export interface ItemState<Item> {
  /** The item; undefined until the first result, and if it does not exist. */
  readonly Item: Item | undefined;
  /** The query's error, until a retry has a result. */
  readonly error: Error | undefined;
}

/** The part of the hooks' results that distinguishes a missing item from one that has not arrived. */
export interface LoadingState {
  /**
   * True until the query has its first result or error, and again when the query changes. It is also true during server-side
   * rendering, and while the client is undefined. False without a query.
   */
  readonly loading: boolean;
}

/**
 * Subscribes a component to the items of a Query or a Scan. Equal queries share one subscription, and need no memoization. Pass
 * `undefined` as the client or the query to skip it, for example while the database is opening.
 *
 * The hook retries after a server error or a transient opening error, and while a table or index is missing or backfilling. It waits
 * at most two seconds between attempts.
 *
 * With a typed client, the table determines the type of the items. The compiler reports a mistake in the query at the client argument.
 */
export function useQuery<Tables, Name extends keyof Tables>(
  client: TypedDocumentClient<Tables> | undefined,
  query: (TypedQueryInput<Name, IndexOf<Tables, Name>> & Checks<Tables, Name>['attributes']) | undefined,
  options?: LiveOptions,
): QueryState<ItemOf<Tables, Name>> & LoadingState;
/** Subscribes a component to a Query or a Scan of an untyped client. `Item` is the type of the items. */
export function useQuery<Item = Attributes>(
  client: UntypedClient | undefined,
  query: QueryInput | ScanInput | undefined,
  options?: LiveOptions,
): QueryState<Item> & LoadingState;
export function useQuery(client: unknown, query: object | undefined, options?: LiveOptions): object {
  return useLive(client as LiveSource | undefined, query, NO_ITEMS, options);
}

/**
 * Subscribes a component to a single item, with the sharing and retries of {@link useQuery}. If it is not `loading`, and has neither
 * `Item` nor `error`, the item does not exist. With a typed client, the key is checked, and the table determines the type of the item.
 */
export function useItem<Tables, Name extends keyof Tables>(
  client: TypedDocumentClient<Tables> | undefined,
  query: (TypedGetInput<Tables, Name> & Checks<Tables, Name>['attributes']) | undefined,
  options?: LiveOptions,
): ItemState<ItemOf<Tables, Name>> & LoadingState;
/** Subscribes a component to a single item of an untyped client. `Item` is its type. */
export function useItem<Item = Attributes>(
  client: UntypedClient | undefined,
  query: GetInput | undefined,
  options?: LiveOptions,
): ItemState<Item> & LoadingState;
export function useItem(client: unknown, query: object | undefined, options?: LiveOptions): object {
  return useLive(client as LiveSource | undefined, query, NO_ITEM, options);
}

const NO_ITEMS = { Items: undefined, Count: undefined, error: undefined, loading: true };
const NO_ITEM = { Item: undefined, error: undefined, loading: true };

function useLive(
  client: LiveSource | undefined,
  query: object | undefined,
  loading: object,
  { keepLast = false }: LiveOptions = {},
): object {
  const key = query === undefined ? undefined : keyOf(query);
  // The query object is new on each render, so its key decides whether the query has changed.
  const store = useMemo(
    (): Store =>
      client === undefined || query === undefined
        ? { subscribe: () => () => undefined, state: () => loading }
        : storeOf(client, query, key!, loading),
    [client, key, loading],
  );
  const state = useStore(store, loading, Object(query).TableName);
  const last = useRef(loading);
  useEffect(() => {
    if (state !== loading) last.current = state;
  }, [state, loading]);
  const result: { Items?: readonly unknown[]; loading?: boolean } = useMemo(() => {
    if (key === undefined) return { ...loading, loading: false };
    return keepLast && state === loading ? { ...last.current, loading: true } : state;
  }, [key, keepLast, state, loading]);
  // Components with equal queries share a result, and one of them may sort its items in place.
  const Items = useMemo(() => result.Items?.slice(), [result.Items]);
  return useMemo(() => (Items === undefined ? result : { ...result, Items }), [result, Items]);
}

/** After this many consecutive results that were never rendered, a query is assumed to change at every render. */
const MISSED_RESULTS_MAX = 10;
/** The same after this many consecutive queries. A slow one misses no result, because that of another hook replaces it first. */
const UNLOADED_QUERIES_MAX = 50;

/** What a hook has counted since it last rendered a result. */
interface Misses {
  readonly results: number;
  readonly queries: number;
}

const NO_MISSES: Misses = { results: 0, queries: 0 };
const isUnstable = ({ results, queries }: Misses): boolean => results >= MISSED_RESULTS_MAX || queries >= UNLOADED_QUERIES_MAX;

/**
 * The render that a result causes can have a new query, for example one with the current time. React discards that render and its
 * subscription if the snapshot is unchanged, so each store has its own loading snapshot. A query that changes at every render would then
 * render forever, and falls back to the shared one.
 */
function useStore(store: Store, loading: object, table: string | undefined): object {
  const misses = useRef(NO_MISSES);
  const loadingStore = useRef<Store | undefined>(undefined);
  const [placeholder, getSnapshot] = useMemo(() => {
    const own = isUnstable(misses.current) ? loading : {};
    return [own, () => (store.state() === loading ? own : store.state())] as const;
  }, [store, loading]);
  const snapshot = useSyncExternalStore(store.subscribe, getSnapshot, () => placeholder);
  const isLoading = snapshot === placeholder;
  useEffect(() => {
    const previous = loadingStore.current;
    loadingStore.current = isLoading ? store : undefined;
    if (!isLoading) misses.current = NO_MISSES;
    if (!isLoading || previous === undefined || previous === store || isUnstable(misses.current)) return;
    const { results, queries } = misses.current;
    misses.current = { results: results + Number(previous.state() !== loading), queries: queries + 1 };
    // Without a missed result, the user may only be typing faster than the database responds.
    if (isUnstable(misses.current) && misses.current.results > 0) {
      console.warn(
        `snowglobe: a query of the table "${table}" never loads, because it or its client changes at each render. Keep values such as Date.now() in state.`,
      );
    }
  }, [store, isLoading, loading, table]);
  return isLoading ? loading : snapshot;
}
