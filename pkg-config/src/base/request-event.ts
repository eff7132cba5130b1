// The event of the option `onRequest`. The client of an endpoint may send any text, which must not reach the operator's metrics.

import { isCore } from './edition.js';
import { outsideKvContext } from './kv-context.js';
import { sourceOf, tokensOf } from './statement-tokens.js';

/** A completed request. It has no keys and no attribute values. */
export interface RequestEvent {
  /** The name of the operation, such as `'PutItem'`. */
  readonly operation: string;
  /** The first table that the request names. Undefined for an HTTP request above 1 MB. */
  readonly table: string | undefined;
  /** The database's name. With Cloudflare's `connect()`, that of the object that owns the first key, or else of the one that was called. */
  readonly shard: string;
  /** The name of its error, such as `'ConditionalCheckFailedException'`. */
  readonly error: string | undefined;
  /** The consumed capacity units, including those of indexes. Undefined in `snowglobe/core`, in a follower, and for some failures. */
  readonly units: number | undefined;
  /** In milliseconds, including the waits for the opening and the storage, and a connection's retries. */
  readonly duration: number;
}

/**
 * Receives an event for each request of a handle: from its methods, its document clients, an AWS SDK and `fetch()`. Each retry of an SDK is a
 * separate request. The handler runs before the caller gets the result, in the caller's asynchronous context. It is not awaited, and its
 * errors are only logged.
 *
 * There are no events for live queries, subscriptions, forks, the requests of other tabs, processes and ports, or calls that fail before they
 * are sent, as on a closed database.
 */
export type RequestEventHandler = (event: RequestEvent) => unknown;

/** A larger body is not parsed, which bounds the memory that a stranger's JSON can take. */
export const JSON_BYTES_MAX = 2 ** 20;

/** Returns the string at a path in a request, or the first name of the map there. */
export type FieldReader = (...path: (string | number)[]) => string | undefined;

/** The first table that a request names. */
export function firstTable(read: FieldReader): string | undefined {
  const names = [
    ...['TableName', 'TableArn', 'ResourceArn', 'RequestItems'].map((name) => read(name)),
    ...['Get', 'Put', 'Update', 'Delete', 'ConditionCheck'].map((name) => read('TransactItems', 0, name, 'TableName')),
  ];
  const name = names.find(Boolean) ?? (isCore ? '' : tableOfStatement(read));
  // An ARN has `table/NAME`, and names have no slashes.
  return /^[\w.-]{1,255}(?=\/|$)/.exec(name.slice(name.indexOf('/') + 1))?.[0];
}

function tableOfStatement(read: FieldReader): string {
  const text = read('Statements', 0, 'Statement') ?? read('TransactStatements', 0, 'Statement') ?? read('Statement');
  return sourceOf(tokensOf(text))[0] ?? '';
}

/** Calls `handler` synchronously, and only logs its failure. */
export async function reportRequest(handler: RequestEventHandler, event: RequestEvent): Promise<void> {
  try {
    // Health checks and preflights name no operation.
    if (/^\w{1,64}$/.test(event.operation)) await outsideKvContext(handler, event);
  } catch (error) {
    console.error('snowglobe: onRequest() failed', error);
  }
}
