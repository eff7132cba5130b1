// Serves live queries on hibernating WebSockets. A socket's attachment holds its query and a digest of the last result that it was sent. A
// wake reopens the queries, and sends a whole result only where the digest differs. Sockets with the same query share its evaluation.

import { toBase64 } from '../../../base/codec/base64-json.js';
import { Decoder } from '../../../base/codec/decoder.js';
import { DocumentEncoder } from '../../../base/codec/encoder.js';
import { requestShape } from '../../../base/codec/request-shapes.js';
import { DynamoDBServiceException } from '../../../base/errors.js';
import { type Failure, failureOf } from '../../../base/serialized-error.js';
import { liveOperation, type News } from '../../../database/client/live-query.js';
import type { Backend } from '../../../database/engine/backend.js';
import { type LiveMessage, type ResultShape, spliced } from '../../../database/live/messages.js';
import { type HibernatingSocket, type ObjectState, runtime } from '../platform.js';

const TAG = 'snowglobe:live';
/** An attachment has at most 16,384 bytes. */
const QUERY_BYTES_MAX = 16_000;
/** A result is held in the isolate's memory several times over. Exhausting that would reset all its objects, again at each reconnection. */
const RESULT_BYTES_MAX = 4 * 2 ** 20;

const RESULT_TOO_LARGE: Failure = {
  name: 'ValidationException',
  status: 400,
  message: 'The result of the live query exceeds 4 MB. Use Limit or ProjectionExpression',
};

/** Not a server error: clients that reconnected would create a new database. */
export const DELETED: Failure = { name: 'ResourceNotFoundException', status: 400, message: 'The database was deleted' };

export interface Query {
  readonly operation: string;
  readonly shape: ResultShape;
  readonly bytes: Uint8Array;
}

interface Attachment extends Query {
  readonly digest: string | undefined;
}

interface Row {
  readonly text: string;
  readonly hash: readonly [number, number];
}

/** The sockets that follow one query. */
interface Group {
  readonly query: Query;
  /** Each with the digest of its last result. */
  readonly sockets: Map<HibernatingSocket, string | undefined>;
  rows: readonly Row[];
  count: number;
  /** Undefined until the first result. */
  digest: string | undefined;
  close(): void;
}

/** A 64-bit hash in two lanes. It detects changes, and need not resist an attacker, who could only hide a write of their own. */
function mix([low, high]: Row['hash'], value: number): Row['hash'] {
  const [a, b] = [Math.imul(low ^ value, 0x9e37_79b1), Math.imul(high ^ value, 0x85eb_ca77)];
  return [a ^ (b >>> 15), b ^ (a >>> 13)];
}

export function hashOf(text: string): Row['hash'] {
  let hash: Row['hash'] = [1, 2];
  for (let at = 0; at < text.length; at += 1) hash = mix(hash, text.charCodeAt(at));
  return hash;
}

function rowOf(item: unknown): Row {
  const text = JSON.stringify(item, toBase64);
  return { text, hash: hashOf(text) };
}

const listOf = (rows: readonly Row[]): string => `[${rows.map(({ text }) => text).join()}]`;

/** A message whose last field is JSON text already. */
const messageWith = (fields: object, name: string, json: string): string =>
  `${JSON.stringify({ snowglobe: 1, ...fields }).slice(0, -1)},"${name}":${json}}`;

/** The part of a spread database that serves the queries of other shards' keys. */
export interface LiveRouter {
  /** The shard that owns a query's key; undefined if it is this one, or is not known. */
  ownerOf(query: Query): number | undefined;
  /** Whether `destroy()` has stopped this shard. */
  readonly isRetired: boolean;
  /** Returns the client's end of a socket that `shard` serves. */
  forward(query: Query, shard: number): unknown;
}

export const upgradeResponse = (webSocket: unknown): Response => new Response(null, { status: 101, webSocket } as ResponseInit);

export class LiveSockets {
  readonly #ctx: ObjectState;
  readonly #backend: Backend;
  readonly #router: LiveRouter | undefined;
  readonly #groups = new Map<string, Group>();
  readonly #keys = new Map<HibernatingSocket, string>();

  /** Reopens the queries of the sockets that an earlier instance has accepted. */
  constructor(ctx: ObjectState, backend: Backend, router?: LiveRouter) {
    this.#ctx = ctx;
    this.#router = router;
    this.#backend = backend;
    for (const socket of ctx.getWebSockets(TAG)) {
      const attachment = socket.deserializeAttachment() as Attachment | null;
      if (attachment !== null) this.#join(socket, attachment);
    }
  }

  /** Errors are sent on the socket, because a browser cannot read the response to a failed upgrade. */
  accept(request: unknown): Response {
    let query: Query;
    try {
      query = this.#encode(request);
    } catch (error) {
      return this.#acceptWith((socket) => this.#rejectQuery(socket, error));
    }
    const owner = this.#router?.ownerOf(query);
    return owner === undefined ? this.serve(query) : upgradeResponse(this.#router!.forward(query, owner));
  }

  /** Serves a query from this object's data. */
  serve(query: Query): Response {
    return this.#acceptWith((socket) => {
      try {
        const attachment = { ...query, digest: undefined };
        socket.serializeAttachment(attachment);
        this.#join(socket, attachment);
      } catch (error) {
        this.#rejectQuery(socket, error);
      }
    });
  }

  #acceptWith(use: (socket: HibernatingSocket) => void): Response {
    const { 0: client, 1: socket } = new runtime.WebSocketPair();
    this.#ctx.acceptWebSocket(socket, [TAG]);
    use(socket);
    return upgradeResponse(client);
  }

  #rejectQuery(socket: HibernatingSocket, error: unknown): void {
    const invalid = { name: 'ValidationException', status: 400, message: (error as Error).message };
    this.#reject(socket, error instanceof DynamoDBServiceException ? failureOf(error) : invalid);
  }

  #encode(request: unknown): Query {
    const backend = this.#backend;
    const operation = liveOperation(request);
    const length = new DocumentEncoder(backend.window, backend, {}).encode(request, requestShape(operation));
    if (length === 0) throw new Error('A live query cannot contain a Blob: use a Uint8Array');
    const bytes = backend.copyRequest(length);
    if (length > QUERY_BYTES_MAX) throw new Error(`The live query has ${length} bytes; the limit is ${QUERY_BYTES_MAX}`);
    const isCount = (request as { Select?: unknown }).Select === 'COUNT';
    return { operation, bytes, shape: operation === 'GetItem' ? 'item' : isCount ? 'count' : 'items' };
  }

  #join(socket: HibernatingSocket, { digest, ...query }: Attachment): void {
    const key = `${query.operation} ${String.fromCharCode(...query.bytes)}`;
    const group = this.#groups.get(key) ?? this.#open(query);
    this.#groups.set(key, group);
    this.#keys.set(socket, key);
    group.sockets.set(socket, digest);
    if (group.digest !== undefined && group.digest !== digest) this.#send(group, socket, this.#resultMessage(group));
  }

  #open(query: Query): Group {
    const decoder = new Decoder(this.#backend.window, 'json');
    const group: Group = { query, sockets: new Map(), rows: [], count: 0, digest: undefined, close: () => {} };
    group.close = this.#backend.subscribe(query.operation, query.bytes, {
      read: ({ address, length, window }) => {
        if (length > RESULT_BYTES_MAX) return () => this.#rejectAll(group, RESULT_TOO_LARGE);
        const news = decoder.decode(address, {}, window) as News;
        return () => this.#update(group, news);
      },
      fail: (error) => {
        const failure = this.#router?.isRetired === true ? DELETED : failureOf(error);
        const hasMoved = failure.status === 503 && this.#router?.ownerOf(query) !== undefined;
        if (failure.status >= 500 && !hasMoved) console.error('snowglobe: a live query failed', error);
        this.#rejectAll(group, failure);
      },
    });
    return group;
  }

  #update(group: Group, { IsWhole, Count, Changes }: News): void {
    const previous = IsWhole ? undefined : group.digest;
    const changes = Changes.map(({ At, Removed, Items }) => [At, Removed, Items.map(rowOf)] as const);
    group.rows = changes.reduce<readonly Row[]>((rows, change) => spliced(rows, ...change), IsWhole ? [] : group.rows);
    // One large entry of a key-value store can exceed the limit as JSON, and neither remedy would help its reader.
    if (group.rows.length > 1 && group.rows.reduce((sum, { text }) => sum + text.length, 0) > RESULT_BYTES_MAX) {
      this.#rejectAll(group, RESULT_TOO_LARGE);
      return;
    }
    group.count = Count;
    group.digest = group.rows.reduce<Row['hash']>((sum, { hash }) => mix(mix(sum, hash[0]), hash[1]), [Count, 0]).join();

    let result: string | undefined;
    let difference: string | undefined;
    for (const [socket, digest] of [...group.sockets]) {
      if (digest === group.digest) continue;
      if (previous !== undefined && digest === previous) {
        const list = (): string => changes.map(([at, removed, rows]) => `[${at},${removed},${listOf(rows)}]`).join();
        difference ??= messageWith({ kind: 'changes', count: Count }, 'changes', `[${list()}]`);
        this.#send(group, socket, difference);
      } else {
        result ??= this.#resultMessage(group);
        this.#send(group, socket, result);
      }
    }
  }

  #resultMessage({ query, count, rows }: Group): string {
    // An object has one automatic response, which the application may have set. Ours must not intercept a `ping` on its sockets.
    let response = this.#ctx.getWebSocketAutoResponse();
    if (response === null) {
      response = new runtime.WebSocketRequestResponsePair('snowglobe:ping', 'snowglobe:pong');
      this.#ctx.setWebSocketAutoResponse(response);
    }
    return messageWith({ kind: 'result', shape: query.shape, count, ping: response.request }, 'items', listOf(rows));
  }

  #send(group: Group, socket: HibernatingSocket, message: string): void {
    const { query, digest } = group;
    try {
      socket.send(message);
      socket.serializeAttachment({ ...query, digest } satisfies Attachment);
      group.sockets.set(socket, digest);
    } catch {
      // The client has gone.
      this.close(socket, 1011);
    }
  }

  #reject(socket: HibernatingSocket, { name, message: details = '', status }: Failure): void {
    // The details of an internal error are for the operator, and the client may be anybody.
    const message = status >= 500 ? 'Internal server error' : details;
    try {
      socket.send(JSON.stringify({ snowglobe: 1, kind: 'error', name, message, status } satisfies LiveMessage));
    } catch {
      // The client has gone.
    }
    this.close(socket, status >= 500 ? 1011 : 1008);
  }

  #rejectAll(group: Group, failure: Failure): void {
    for (const socket of [...group.sockets.keys()]) this.#reject(socket, failure);
  }

  /** Closes any socket of the object, and its query if no other socket follows that. */
  close(socket: HibernatingSocket, code: number): void {
    const key = this.#keys.get(socket);
    const group = key === undefined ? undefined : this.#groups.get(key);
    this.#keys.delete(socket);
    if (group?.sockets.delete(socket) === true && group.sockets.size === 0) {
      this.#groups.delete(key!);
      group.close();
    }
    try {
      // The host may list a socket for a while after it was closed.
      if (group !== undefined) socket.serializeAttachment(null);
      socket.close(code);
    } catch {
      // It is closed already.
    }
  }

  closeAll(failure: Failure): void {
    for (const socket of [...this.#keys.keys()]) this.#reject(socket, failure);
  }
}
