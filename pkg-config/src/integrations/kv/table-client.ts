// Sends the requests of one store in call order, and owns its connection and its watchers.
import type { DocumentClient } from '../../database/client/document-client.js';
import type { Connection } from './connection.js';
import { type Item, type ItemKey, liveEntry } from './items.js';
import type { KvEntry } from './types.js';

interface Output {
  Item?: Item;
  Attributes?: Item;
  Items?: Item[];
  LastEvaluatedKey?: ItemKey;
}

/** Timers do not follow the date across a suspension or a clock correction. */
const EXPIRY_CHECK_MS = 1_000;

function explained(error: Error): Error {
  if (error?.name === 'ResourceNotFoundException' && !error.message.includes('kvTable')) {
    const { message, stack } = error;
    error.message += '. Create the table from kvTable';
    error.stack = stack?.replace(message, error.message);
  }
  return error;
}

export type TableClient = ReturnType<typeof tableClient>;

export function tableClient(TableName: string, open: () => Connection | Promise<Connection>, ClosedError: new () => Error) {
  const watchers = new Set<() => void>();
  let opened: Connection | Promise<Connection> | undefined;
  let isClosed = false;

  function check(): void {
    if (isClosed) throw new ClosedError();
  }

  /** Calls `work` synchronously if it can, so that a `close()` in the same turn finds the request in flight. */
  async function use<Result>(work: (doc: DocumentClient) => Result): Promise<Awaited<Result> | undefined> {
    check();
    opened ??= open();
    let connection = opened;
    try {
      if (connection instanceof Promise) connection = await connection;
      return await work(connection.doc);
    } catch (error) {
      if (connection instanceof Promise) opened = undefined;
      else if ((error as Error)?.name === 'ConditionalCheckFailedException') return undefined;
      throw explained(error as Error);
    }
  }

  /** Resolves to `undefined` if the request's condition fails. */
  function send(method: 'get' | 'put' | 'update' | 'delete' | 'query' | 'scan', input: object): Promise<Output | undefined> {
    return use((doc) => doc[method]({ TableName, ...input } as never) as Promise<Output>);
  }

  function watch<Value>(
    Key: ItemKey,
    handler: (value: Value | undefined) => void,
    onError?: (error: Error) => void,
  ): () => void {
    let unsubscribe: (() => void) | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let delivered: string | undefined;
    const stop = () => {
      watchers.delete(stop);
      clearTimeout(timer);
      unsubscribe?.();
    };
    const fail = (error: Error) => {
      if (!watchers.has(stop)) return;
      stop();
      if (!onError) throw error;
      onError(explained(error));
    };
    const expireAt = (expiresMs: number) => {
      const recheck = () => (Date.now() < expiresMs ? expireAt(expiresMs) : deliver({}));
      timer = setTimeout(recheck, Math.max(0, Math.min(expiresMs - Date.now(), EXPIRY_CHECK_MS)));
      if (timer.unref) timer.unref();
      else Object(globalThis).Deno?.unrefTimer(timer);
    };
    const deliver = ({ Item }: Output) => {
      clearTimeout(timer);
      let entry: KvEntry<Value> | undefined;
      try {
        entry = liveEntry(Item);
      } catch (error) {
        return fail(error as Error);
      }
      if (entry?.expiresMs !== undefined) expireAt(entry.expiresMs);
      // A write that bypasses the store may keep the version.
      const state = entry ? `${entry.version} ${typeof Item!.val} ${Item!.val ?? Item!.doc}` : '';
      // A failover repeats the result, and TTL deletes an item after its expiry was delivered.
      if (state === delivered) return;
      delivered = state;
      handler(entry?.value);
    };
    watchers.add(stop);
    use((doc) => {
      if (!doc.live) throw new TypeError('watch() needs a database with live queries');
      if (watchers.has(stop)) unsubscribe = doc.live<Item>({ TableName, Key, ConsistentRead: true }, deliver, fail);
    }).catch(fail);
    return stop;
  }

  async function close(): Promise<void> {
    isClosed = true;
    for (const stop of watchers) stop();
    // Only borrowed sources open asynchronously.
    await (opened as Connection | undefined)?.owned?.close();
  }

  // Captures the caller's options. An error recurs at the first call.
  use(() => {}).catch(() => {});
  return { check, send, watch, close };
}
