// Sends the requests of one store, and owns its connection, its queues and its watchers.
import { outsideKvContext } from '../../base/kv-context.js';
import { untrackedTimeout } from '../../base/zones.js';
import type { DocumentClient } from '../../database/client/document-client.js';
import { callQueues } from './call-queues.js';
import { ATTEMPTS, backOff, hasReason, isConflict } from './conflicts.js';
import type { Connection } from './connection.js';
import { type Item, type ItemKey, itemKey, liveEntry } from './items.js';
import { type KeyQueue, PIPELINED } from './key-queue.js';
import type { KvEntry } from './types.js';

interface Output {
  Item?: Item;
  Attributes?: Item;
  Items?: Item[];
  LastEvaluatedKey?: ItemKey;
  Responses?: { Item?: Item }[];
}

type Method = 'get' | 'put' | 'update' | 'delete' | 'query' | 'scan' | 'transactGet' | 'transactWrite';

/** Timers do not follow the date across a suspension or a clock correction. */
const EXPIRY_CHECK_MS = 1_000;

function explained(error: Error, table: string): Error {
  if (error?.name === 'ResourceNotFoundException' && !error.message.includes('kvTable')) {
    const { message, stack } = error;
    error.message += `. The store needs the table '${table}'. Create the table from kvTable, or add it to the template of the database or KvObject`;
    error.stack = stack?.replace(message, () => error.message);
  }
  return error;
}

export type TableClient = ReturnType<typeof tableClient>;

export function tableClient(TableName: string, open: () => Connection | Promise<Connection>, ClosedError: new () => Error) {
  const watchers = new Set<() => void>();
  const queues = callQueues();
  let opened: Connection | Promise<Connection> | undefined;
  /** While it is closing, only the calls that preceded `close()` send requests. */
  let state: 'open' | 'closing' | 'closed' = 'open';

  function check(): void {
    if (state !== 'open') throw new ClosedError();
  }

  /** Whether concurrent requests execute in call order. Those of the AWS SDK do not, and only other sources open asynchronously. */
  const keepsOrder = (): boolean => opened === undefined || opened instanceof Promise || opened.doc['native'] !== undefined;

  function queueOf(Key: ItemKey): KeyQueue {
    check();
    return queues.queueOf(Key.sk);
  }

  /** Runs a call of one request after the earlier calls on its key. */
  function enqueue<Result>(Key: ItemKey, access: 'read' | 'write', work: () => Promise<Result>): Promise<Result> {
    const unorderedKind = access === 'read' ? access : undefined;
    return queueOf(Key).run(Key.sk, work, keepsOrder() ? PIPELINED : unorderedKind);
  }

  /**
   * Sends a request, or calls a function with the client. It does so synchronously if it can, so that concurrent calls share an RPC, and
   * `db.close()` finds them in flight.
   */
  async function use(
    work: Method | ((doc: DocumentClient) => undefined),
    input?: object,
    onCancelled?: () => void,
  ): Promise<Output | undefined> {
    if (state === 'closed') throw new ClosedError();
    opened ??= open();
    let connection = opened;
    try {
      if (connection instanceof Promise) connection = await connection;
      const { doc } = connection;
      return await (typeof work === 'string' ? (doc[work](input as never) as Promise<Output>) : work(doc));
    } catch (error) {
      if (connection instanceof Promise) opened = undefined;
      else if (isConflict(error as Error)) {
        if (!hasReason(error as Error, 'ConditionalCheckFailed')) onCancelled?.();
        return undefined;
      }
      throw explained(error as Error, TableName);
    }
  }

  /** Resolves to `undefined` if the request's condition fails. */
  function send(method: Method, input: object, attempt = 1): Promise<Output | undefined> {
    const sent = use(method, { TableName, ...input });
    // A write that meets a transaction has no effect. A pipelined one cannot be resent, because later calls have overtaken it.
    if (keepsOrder() || attempt === ATTEMPTS) return sent;
    return sent.catch(async (error) => {
      if (error?.name !== 'TransactionConflictException') throw error;
      await backOff(attempt);
      return send(method, input, attempt + 1);
    });
  }

  /** Resolves to `undefined` after a conflict. It calls `onCancelled` if no condition has failed, so only an item's lock was in the way. */
  const transact = (method: Method, actions: (readonly [kind: string, input: object])[], onCancelled?: () => void) =>
    use(method, { TransactItems: actions.map(([kind, input]) => ({ [kind]: { TableName, ...input } })) }, onCancelled);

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
      outsideKvContext(onError, explained(error, TableName));
    };
    const expireAt = (expiresMs: number) => {
      const recheck = () => (Date.now() < expiresMs ? expireAt(expiresMs) : deliver({}));
      timer = untrackedTimeout(setTimeout, recheck, Math.max(0, Math.min(expiresMs - Date.now(), EXPIRY_CHECK_MS)));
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
    const subscribe = (doc: DocumentClient): undefined => {
      if (!doc.live) throw new TypeError('watch() needs a database with live queries');
      if (watchers.has(stop)) unsubscribe = doc.live<Item>({ TableName, Key, ConsistentRead: true }, deliver, fail);
    };
    const start = async () => enqueue(Key, 'read', () => use(subscribe));
    watchers.add(stop);
    start().catch(fail);
    return stop;
  }

  async function close(): Promise<void> {
    if (state === 'open') state = 'closing';
    for (const stop of watchers) stop();
    const earlier = queues.pending(undefined, (key) => send('get', { Key: itemKey(key), ConsistentRead: true }));
    // Calls that the caller's critical section holds back must still send their requests after it.
    const hasHeldCalls = earlier.length > 0 && (await Promise.all(earlier)).includes(true);
    if (!hasHeldCalls) state = 'closed';
    // Only borrowed sources open asynchronously.
    await (opened as Connection | undefined)?.owned?.close();
  }

  // Captures the caller's options. An error recurs at the first call.
  use(() => {}).catch(() => {});
  return { check, keepsOrder, queueOf, enqueue, pending: queues.pending, send, transact, watch, close };
}
