// Sends the requests of one store, and owns its connection, its queues and its watchers.
import type { DocumentClient } from '../database/client/document-client.js';
import { callQueues } from './call-queues.js';
import { ATTEMPTS, backOff, hasReason, isConflict } from './conflicts.js';
import type { Connection } from './connection.js';
import { type Item, type ItemKey, itemKey } from './items.js';
import { type KeyQueue, PIPELINED } from './key-queue.js';
import { pace } from './large-writes.js';

interface Output {
  Item?: Item;
  Attributes?: Item;
  Items?: Item[];
  LastEvaluatedKey?: ItemKey;
  Responses?: { Item?: Item }[];
}

/** Takes a call's result from a response. A further promise for that would cost a read a twentieth more. */
type Picker<Result> = (output: Output) => Result;

/** Takes a call's result from a conflict. */
type Fallback<Result> = (error: Error & { Item?: object }) => Promise<Result | undefined> | undefined;

type Method = 'get' | 'put' | 'update' | 'delete' | 'query' | 'scan' | 'transactGet' | 'transactWrite';

function remedyOf({ name, message }: Error, table: string): string | undefined {
  if (name === 'ResourceNotFoundException')
    return `. The store needs the table '${table}'. Create the table from kvTable, or add it to the template of the database or KvObject`;
  return /^Item size has/.test(message)
    ? '. A value above 400,000 bytes needs Snowglobe 0.9 or later, and a table without LSIs'
    : undefined;
}

function explained(error: Error, table: string): Error {
  const remedy = remedyOf(Object(error), table);
  if (remedy && !error.message.includes(remedy)) {
    const { message, stack } = error;
    error.message += remedy;
    error.stack = stack?.replace(message, () => error.message);
  }
  return error;
}

export type TableClient = ReturnType<typeof tableClient>;

export function tableClient(TableName: string, open: () => Connection | Promise<Connection>, ClosedError: new () => Error) {
  /** The functions that stop them. */
  const watchers = new Set<() => void>();
  /** They get the key of each call before it is queued. */
  const beforeCalls = new Set<(Key: ItemKey) => unknown>();
  const queues = callQueues();
  let opened: Connection | Promise<Connection> | undefined;
  /** While it is closing, only the calls that preceded `close()` send requests. */
  let state: 'open' | 'closing' | 'closed' = 'open';

  function check(): void {
    if (state !== 'open') throw new ClosedError();
  }

  /** Whether concurrent requests execute in call order. Those of the AWS SDK do not, and only other sources open asynchronously. */
  const keepsOrder = (): boolean => opened === undefined || opened instanceof Promise || opened.doc['native'] !== undefined;

  /** Whether each request may cross a network. */
  function isDistant(): boolean {
    const channel = (opened as Connection | undefined)?.doc?.['native']?.['backend'];
    return !channel || channel.isDistant === true;
  }

  function queueOf(Key: ItemKey): KeyQueue {
    check();
    if (beforeCalls.size > 0) for (const listener of beforeCalls) listener(Key);
    return queues.queueOf(Key.sk);
  }

  /** Runs a call of one request after the earlier calls on its key. */
  function enqueue<Result>(Key: ItemKey, access: 'read' | 'write', work: () => Promise<Result>): Promise<Result> {
    const queue = queueOf(Key);
    if (!keepsOrder()) return queue.run(Key.sk, work, access === 'read' && access);
    return queue.canPass(Key.sk) ? queue.pass(work) : queue.run(Key.sk, work, PIPELINED);
  }

  /**
   * Sends a request, or calls a function with the client. It does so synchronously if it can, so that concurrent calls share an RPC, and
   * `db.close()` finds them in flight.
   */
  async function use<Result = Output>(
    work: Method | ((doc: DocumentClient) => undefined),
    input?: object,
    pick?: Picker<Result>,
    onConflict?: Fallback<Result>,
  ): Promise<Result | undefined> {
    if (state === 'closed') throw new ClosedError();
    opened ??= open();
    let connection = opened;
    try {
      if (connection instanceof Promise) connection = await connection;
      const { doc } = connection;
      const output = await (typeof work === 'string' ? (doc[work](input as never) as Promise<Output>) : work(doc));
      return pick ? pick(output!) : (output as Result);
    } catch (error) {
      if (connection instanceof Promise) opened = undefined;
      else if (isConflict(error as Error)) return onConflict?.(error as Error);
      throw explained(error as Error, TableName);
    }
  }

  /** Resolves to `undefined` if the request's condition fails. The input has the `TableName`, because a copy with it would be slow. */
  function send<Result = Output>(
    method: Method,
    input: object,
    pick?: Picker<Result>,
    onConflict?: Fallback<Result>,
    attempt = 1,
  ): Promise<Result | undefined> {
    const sent = use(method, input, pick, onConflict);
    // A write that meets a transaction has no effect. A pipelined one cannot be resent, because later calls have overtaken it.
    if (keepsOrder() || attempt === ATTEMPTS) return sent;
    return sent.catch(async (error) => {
      if (error?.name !== 'TransactionConflictException') throw error;
      await backOff(attempt);
      return send(method, input, pick, onConflict, attempt + 1);
    });
  }

  /** Resolves to `undefined` after a conflict. It calls `onCancelled` if no condition has failed, so only an item's lock was in the way. */
  const transact = (method: Method, TransactItems: object[], onCancelled?: () => void) =>
    use(method, { TransactItems }, undefined, (error) => void (hasReason(error, 'ConditionalCheckFailed') || onCancelled?.()));

  async function close(): Promise<void> {
    if (state === 'open') state = 'closing';
    for (const stop of watchers) stop();
    const earlier = queues.pending(undefined, (key) => send('get', { TableName, Key: itemKey(key), ConsistentRead: true }));
    // Calls that the caller's critical section holds back must still send their requests after it.
    const hasHeldCalls = earlier.length > 0 && (await Promise.all(earlier)).includes(true);
    if (!hasHeldCalls) state = 'closed';
    // Only borrowed sources open asynchronously.
    await (opened as Connection | undefined)?.owned?.close();
  }

  // Captures the caller's options. An error recurs at the first call.
  use(() => {}).catch(() => {});
  return {
    TableName,
    watchers,
    beforeCalls,
    check,
    keepsOrder,
    isDistant,
    queueOf,
    enqueue,
    pending: queues.pending,
    pace: <Result>(write: () => Promise<Result>) => pace(queues, write),
    use,
    send,
    transact,
    explained: (error: Error) => explained(error, TableName),
    close,
  };
}
