// `GET /_snowglobe/live?query=...` of `snowglobe serve`: a live query as server-sent events. Each one has the whole result in DynamoDB JSON.
//
// Equal queries share one subscription to the database, and one encoded copy of each result. Every client is authorized separately.

import type { Snowglobe } from '../../api/snowglobe.js';
import { isRecord } from '../../base/checks.js';
import { fromBase64, toBase64 } from '../../base/codec/base64-json.js';
import type { AccessCheck } from '../../database/client/http.js';
import { liveOperation } from '../../database/client/live-query.js';
import type { Authorizer, Denial } from './access.js';
import { type EventSink, eventText, json, type Reply, type ServerRequest } from './messages.js';

export const livePath = '/_snowglobe/live';

export type LiveDatabase = Pick<Snowglobe, 'live' | 'httpEndpoint'>;

/** The live queries that HTTP clients have open on a database. */
export class LiveQueries {
  readonly #database: LiveDatabase;
  readonly #onError: ((error: Error) => void) | undefined;
  /** By canonical JSON. */
  readonly #queries = new Map<string, SharedQuery>();

  constructor(database: LiveDatabase, onError?: (error: Error) => void) {
    this.#database = database;
    this.#onError = onError;
  }

  answer({ path }: ServerRequest, authorize: Authorizer): Reply {
    const parsed = parseQuery(new URL(path, 'http://local').searchParams.get('query') ?? '');
    if (parsed === undefined) {
      return json(400, { message: 'query must be a GetItem, Query or Scan request in JSON, such as {"TableName":"Movie"}' });
    }
    const check: AccessCheck = { operation: liveOperation(parsed.query), input: parsed.canonical };
    return { subscribe: (sink) => this.#subscribe(parsed, new Subscriber(sink, () => authorize(check))) };
  }

  #subscribe({ query, canonical }: ParsedQuery, subscriber: Subscriber): () => void {
    const shared =
      this.#queries.get(canonical) ??
      new SharedQuery(this.#database, query, (error) => {
        this.#queries.delete(canonical);
        if (error !== undefined) this.#onError?.(error);
      });
    this.#queries.set(canonical, shared);
    return shared.add(subscriber);
  }
}

/** One subscription to the database, for as long as it has subscribers. */
class SharedQuery {
  readonly #subscribers = new Set<Subscriber>();
  readonly #onClose: (error?: Error) => void;
  readonly #stops: (() => void)[];
  /** Unchanged items keep their identity from one result to the next, so each is serialized once. */
  readonly #itemJson = new WeakMap<object, string>();
  #latest: LazyEvent | undefined;

  constructor(database: LiveDatabase, query: object, onClose: (error?: Error) => void) {
    this.#onClose = onClose;
    this.#stops = [
      database.live(
        query as { TableName: string },
        (result) => this.#publish(result),
        (error) => this.#fail(error),
      ),
      // A policy or a tag may have changed.
      database.httpEndpoint().onCatalogChange(() => {
        for (const subscriber of this.#subscribers) subscriber.reauthorize();
      }),
    ];
  }

  /** Returns the function that unsubscribes. */
  add(subscriber: Subscriber): () => void {
    this.#subscribers.add(subscriber);
    if (this.#latest !== undefined) subscriber.offer(this.#latest);
    return () => {
      if (this.#subscribers.delete(subscriber) && this.#subscribers.size === 0) this.#close();
    };
  }

  #publish(result: LiveResult): void {
    let event: Uint8Array | undefined;
    this.#latest = () => {
      event ??= new TextEncoder().encode(eventText(this.#serialize(result)));
      return event;
    };
    for (const subscriber of this.#subscribers) subscriber.offer(this.#latest);
  }

  #serialize(result: LiveResult): string {
    if (result.Items === undefined) return JSON.stringify(result, toBase64);
    const items = result.Items.map((item) => {
      if (!this.#itemJson.has(item)) this.#itemJson.set(item, JSON.stringify(item, toBase64));
      return this.#itemJson.get(item);
    });
    return `{"Items":[${items.join(',')}],"Count":${result.Count}}`;
  }

  #fail(error: Error): void {
    for (const subscriber of this.#subscribers) subscriber.fail(error);
    this.#subscribers.clear();
    this.#close(error);
  }

  #close(error?: Error): void {
    for (const stop of this.#stops) stop();
    this.#onClose(error);
  }
}

interface LiveResult {
  readonly Items?: readonly object[];
  readonly Count?: number;
}

/** A result that is encoded when the first client is ready for it. */
type LazyEvent = () => Uint8Array;

/** One client. It has at most one event in flight, and skips the results that are superseded meanwhile. */
class Subscriber {
  readonly #sink: EventSink;
  readonly #authorize: () => Promise<Denial | undefined>;
  #next: LazyEvent | undefined;
  #isSending = false;
  #queue = Promise.resolve();

  constructor(sink: EventSink, authorize: () => Promise<Denial | undefined>) {
    this.#sink = sink;
    this.#authorize = authorize;
  }

  offer(event: LazyEvent): void {
    this.#next = event;
    if (!this.#isSending) this.#sendNext();
  }

  reauthorize(): void {
    this.#ifAllowed(() => {});
  }

  /** A client that is denied gets its denial instead, because the error may describe the table. */
  fail(error: Error): void {
    this.#ifAllowed(() => this.#end(error));
  }

  #sendNext(): void {
    const event = this.#next;
    this.#next = undefined;
    this.#isSending = event !== undefined;
    // Policy conditions can depend on the time, so each event is authorized.
    if (event !== undefined) this.#ifAllowed(() => this.#sink.sendShared(event(), () => this.#sendNext()));
  }

  #ifAllowed(action: () => void): void {
    this.#queue = this.#queue
      .then(this.#authorize)
      .then((denial) => (denial === undefined ? action() : this.#end(denial)))
      .catch((error: Error) => this.#end(error));
  }

  #end({ name, message }: Denial): void {
    this.#sink.send(JSON.stringify({ name, message }), 'failed');
    this.#sink.end();
  }
}

interface ParsedQuery {
  readonly query: object;
  /** Its JSON with sorted names and no white space. */
  readonly canonical: string;
}

function parseQuery(text: string): ParsedQuery | undefined {
  try {
    const query: unknown = JSON.parse(text, fromBase64);
    if (!isRecord(query)) return undefined;
    return { query, canonical: JSON.stringify(query, (name, value) => withSortedNames(toBase64(name, value))) };
  } catch {
    return undefined;
  }
}

function withSortedNames(value: unknown): unknown {
  return isRecord(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
}
