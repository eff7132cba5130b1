// `db.live()` and `doc.live()`: deliver the result of a query initially and after every change.

import { hostMicrotask } from '../../base/host-timers.js';
import { outsideKvContext } from '../../base/kv-context.js';
import type { Caller, Operation } from './caller.js';

/** The result of a live Query or Scan. */
export interface LiveItems<Item> {
  /**
   * All items, without pagination. Each result has a new array, in which unchanged items keep their identity. Absent with
   * `Select: 'COUNT'`.
   */
  readonly Items: readonly Item[];
  /** The number of items. */
  readonly Count: number;
}

/** The result of a live GetItem. `Item` is absent if the item does not exist. */
export interface LiveItem<Item> {
  /** The current item. */
  readonly Item?: Item;
}

/** Receives each result of a live query. */
export type LiveHandler<Result> = (result: Result) => void;

/** Receives the error that ended a live query. */
export type LiveErrorHandler = (error: Error) => void;

/** An update of the engine: the whole result, or changes to the previous one. */
export interface News {
  readonly IsWhole: boolean;
  /** Set if another part of the same update follows. */
  readonly IsPartial?: true;
  readonly Count: number;
  readonly Changes: readonly { readonly At: number; readonly Removed: number; readonly Items: readonly unknown[] }[];
}

/** Infers the operation from the request: GetItem has a `Key`, Query has key conditions, and anything else is a Scan. */
export function liveOperation(request: unknown): 'GetItem' | 'Query' | 'Scan' {
  const members = (typeof request === 'object' && request !== null ? request : {}) as Record<string, unknown>;
  if (members['Key'] !== undefined) return 'GetItem';
  const isQuery = members['KeyConditionExpression'] !== undefined || members['KeyConditions'] !== undefined;
  return isQuery ? 'Query' : 'Scan';
}

/**
 * Subscribes to a query. Returns a function that unsubscribes.
 *
 * @throws TypeError if a handler is not a function
 */
export function openLive(
  caller: Caller,
  request: unknown,
  handler: (result: never) => void,
  failed: LiveErrorHandler | undefined,
): () => void {
  if (typeof handler !== 'function') throw new TypeError('live() expects a handler function');
  if (failed !== undefined && typeof failed !== 'function') {
    throw new TypeError('The third argument of live() must be an error handler function');
  }
  const operation: Operation = caller.operation(liveOperation(request));
  const isCount = (request as { Select?: unknown } | undefined)?.Select === 'COUNT';
  // Changes apply by position, so the application gets only copies of this list.
  let items: unknown[] = [];
  const resultOf = (count: number): object => {
    if (operation.name !== 'GetItem') return isCount ? { Count: count } : { Items: items.slice(), Count: count };
    return items.length === 0 ? {} : { Item: items[0] };
  };
  const take = ({ IsWhole, IsPartial, Count, Changes }: News): void => {
    if (IsWhole) items = [];
    for (const { At, Removed, Items } of Changes) {
      if (Items.length < 2) items.splice(At, Removed, ...Items);
      else replace(items, At, Removed, Items);
    }
    if (!IsPartial) tell(handler as (result: object) => void, resultOf(Count));
  };
  return caller.follow(operation, request, take, (error) => {
    if (failed !== undefined) tell(failed, error);
    else {
      hostMicrotask(() => {
        throw error;
      });
    }
  });
}

/** Like `splice`, for item counts that may exceed the argument limit of a call. */
function replace(list: unknown[], at: number, removed: number, items: readonly unknown[]): void {
  const rest = list.splice(at);
  for (const item of items) list.push(item);
  for (let next = removed; next < rest.length; next += 1) list.push(rest[next]);
}

/** Calls a handler. Its exceptions are reported as uncaught, and do not end the query. */
function tell<Told>(handler: (told: Told) => void, told: Told): void {
  try {
    outsideKvContext(handler, told);
  } catch (error) {
    hostMicrotask(() => {
      throw error;
    });
  }
}
