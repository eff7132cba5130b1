// The state of a live query, shared by the components that show it. It reopens the query after an error that can go away.
import type { LiveErrorHandler } from 'snowglobe';
import { backoffMs } from '../../base/backoff.js';
import { isTransient } from '../../base/transient.js';

export interface LiveSource {
  live(query: object, handler: (result: object) => void, failed: LiveErrorHandler): () => void;
}

export interface Store {
  readonly subscribe: (changed: () => void) => () => void;
  readonly state: () => object;
}

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 2_000;

/** The active stores, by client and query key. */
const stores = new WeakMap<LiveSource, Map<string, Store>>();

/** `loading` is the state before the first result. */
export function storeOf(client: LiveSource, query: object, key: string, loading: object): Store {
  // Not every render is committed, and none is on a server. So a query starts with its first subscriber.
  const begin = (): Store => {
    const known = stores.get(client) ?? new Map<string, Store>();
    stores.set(client, known);
    const store = newStore(client, query, loading, () => known.delete(key));
    known.set(key, store);
    return store;
  };
  const shown = (): Store | undefined => stores.get(client)?.get(key);
  return {
    subscribe: (changed) => (shown() ?? begin()).subscribe(changed),
    state: () => shown()?.state() ?? loading,
  };
}

/** A missing table or index. A deleted Durable Object has another message: reconnecting would create it again. */
const isMissing = ({ message }: Error): boolean =>
  /^Requested resource not found|^The table does not have the specified index|^Cannot read from backfilling/.test(message);

const isServerError = (error: Error): boolean => (error as { $fault?: string }).$fault === 'server';

function newStore(client: LiveSource, query: object, loading: object, ended: () => void): Store {
  const subscribers = new Set<() => void>();
  const empty = { ...loading, loading: false };
  let state: { error?: Error } = loading;
  let stop: (() => void) | undefined;
  let retries = 0;
  const show = (next: object): void => {
    state = next;
    for (const changed of subscribers) changed();
  };
  const onResult = (result: object): void => {
    retries = 0;
    show({ ...empty, ...result });
  };
  const onError = (error: Error): void => {
    if (isMissing(error) || isServerError(error) || isTransient(error)) {
      const timer = setTimeout(start, backoffMs({ first: RETRY_MS_MIN, max: RETRY_MS_MAX }, retries++));
      stop = () => clearTimeout(timer);
    }
    if (error.message !== state.error?.message) show({ ...(isMissing(error) ? empty : state), loading: false, error });
  };
  const start = (): void => {
    stop = client.live(query, onResult, onError);
  };
  const subscribe = (changed: () => void): (() => void) => {
    const subscriber = (): void => changed();
    subscribers.add(subscriber);
    if (stop === undefined) start();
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
