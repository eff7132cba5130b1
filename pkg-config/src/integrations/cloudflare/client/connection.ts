// `connect()`: the clients of a database in a Durable Object, for the Worker that calls it.

import type { DatabaseStatus } from '../../../api/status/types.js';
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { DynamoDBServiceException, ResourceNotFoundException } from '../../../base/errors.js';
import type { RequestEventHandler } from '../../../base/request-event.js';
import { RESTORE_POINT_OPTIONS, type RestorePointOptions, restorePointOf } from '../../../base/restore-point.js';
import { SHARD_MAP } from '../../../base/shard-map-probe.js';
import { type AbortSignalLike, type Caller, jsonCaller } from '../../../database/client/caller.js';
import type { DocumentClientOptions } from '../../../database/client/client-options.js';
import { DocumentClient } from '../../../database/client/document-client.js';
import {
  answerFetch,
  errorResponse,
  HttpChannel,
  type HttpRequest,
  type HttpResponse,
  type SdkRequestHandler,
  sdkRequestHandler,
} from '../../../database/client/http.js';
import { defineOperations, type Operations } from '../../../database/client/operations.js';
import { isReadinessCheck, readinessResponse } from '../../../database/client/readiness.js';
import { type SdkClientConfig, sdkClientConfig } from '../../../database/client/sdk-config.js';
import { withStatusRoute } from '../../../database/client/status-route.js';
import type { TableTypes, TypedDocumentClient } from '../../../database/client/typed-client.js';
import { wrongBinding } from '../../../kv/wrong-binding.js';
import type { ObjectNamespace } from '../object-ids.js';
import {
  FLUSH_ARCHIVE,
  isUnknownOperation,
  MIGRATE_LAYOUT,
  READY,
  RESTART_ARCHIVE,
  RESTORE,
  SHARDS,
  STORED_BYTES,
  WITH_STORED_BYTES,
} from '../protocol.js';
import { FIRST_HASH, LAST_HASH, SHARD_PREFIX } from '../shard-map.js';
import { ObjectChannel } from './channel.js';
import { httpOutcome } from './outcome.js';
import { Router } from './router.js';
import { connectionStatus } from './status-client.js';

export type { ObjectNamespace };

/** The options of {@link connect}, besides those of `namespace.get()`. */
export interface ConnectionOptions {
  /** Called after each request of the connection's clients. An error that it throws is logged, and does not fail the request. */
  readonly onRequest?: RequestEventHandler | undefined;
  /**
   * If true, `fetch()` gives every request full access without a signature, whether or not the object has `credentials`. Set it only if
   * your Worker has authenticated the caller. Default: false.
   */
  readonly trustFetch?: boolean | undefined;
}

/** A Durable Object that stores a range of partition key hashes. */
export interface Shard {
  /** The object's name in its namespace. Shards other than the root are named `snowglobe-shard:ID:NUMBER`. */
  readonly name: string;
  /** The first hash of the range, in hexadecimal. */
  readonly from: string;
  /** The last hash of the range, in hexadecimal. */
  readonly to: string;
  /** The size of its items and index entries, in bytes. */
  readonly bytes: number;
  /** All that the object stores, including stream records and obsolete data. An object of an earlier release reports `bytes`. */
  readonly storedBytes: number;
}

type ListedShard = Pick<Shard, 'from' | 'to' | 'bytes'> & { name?: string; storedBytes?: number | undefined };

/** AWS's clients require a region. It does not reach the object, because their requests are not signed. */
const REGION = 'local-1';

const ALLOWED: HttpResponse = { status: 200, headers: {}, body: /* @__PURE__ */ new Uint8Array(0) };

/** A connection to the database in a Durable Object. Every operation of the API is a method that takes and returns DynamoDB JSON. */
export interface ObjectConnection extends Operations {}

// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the methods of the operations are generated.
export class ObjectConnection {
  readonly #name: string;
  readonly #router: Router;
  readonly #channel: ObjectChannel;
  readonly #trustsFetch: boolean;
  #json: Caller | undefined;
  #http: HttpChannel | undefined;

  /** Use {@link connect}. */
  constructor(name: string, router: Router, onRequest?: RequestEventHandler, trustsFetch = false) {
    this.#trustsFetch = trustsFetch;
    this.#name = name;
    this.#router = router;
    Object.defineProperty(this, SHARD_MAP, { value: () => router.map });
    this.#channel = new ObjectChannel(router, onRequest);
  }

  /** Returns a document client that is also an `instanceof` the given class, such as `DynamoDBDocument` of lib-dynamodb. */
  documentClient<Class extends object>(
    options: DocumentClientOptions & { instanceOf: { readonly prototype: Class } },
  ): DocumentClient & Class;
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  /** Returns a document client that checks table names, items and keys: `documentClient<TablesOf<typeof template>>()`. */
  documentClient<Tables extends TableTypes<Tables>>(options?: DocumentClientOptions): TypedDocumentClient<Tables>;
  // Repeated for `ReturnType`, which takes the last overload.
  /** Returns a document client, which takes and returns plain JavaScript values. */
  documentClient(options?: DocumentClientOptions): DocumentClient;
  documentClient(options?: DocumentClientOptions): object {
    return new DocumentClient(this.#channel, { region: async () => REGION, requestHandler: this.requestHandler() }, options);
  }

  /** Returns a request handler for an AWS SDK v3 client. The binding is its credential, so its requests need no signature. */
  requestHandler(): SdkRequestHandler {
    return sdkRequestHandler({ exchange: (request, signal) => this.#exchange({ ...request, isTrusted: true }, signal, true) });
  }

  /** Returns the options for an AWS SDK client: `new DynamoDBClient(connection.clientConfig())`. */
  clientConfig(): SdkClientConfig {
    return sdkClientConfig({ region: REGION, credentials: undefined }, this.requestHandler());
  }

  /**
   * Handles a web request in DynamoDB's protocol. It must be signed with one of the object's `credentials`: an object without any responds
   * with 403. With `trustFetch`, it has full access instead, unless its `Origin` is neither loopback nor its own.
   */
  async fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    const isTrusted = this.#trustsFetch;
    // An access check ignores `isTrusted`. It would demand a key for the status, and admit every origin if there are keys.
    const exchange = async (request: HttpRequest, signal?: AbortSignalLike) =>
      isTrusted && request.check ? ALLOWED : this.#exchange({ ...request, isTrusted }, signal);
    return answerFetch(withStatusRoute({ exchange }, this), input, init);
  }

  /**
   * Returns the health of the database and of each shard. A shard that is down is part of the result, so it never rejects. Each call wakes
   * every shard. Waking a destroyed object without `spread` creates its template's tables.
   */
  status(): Promise<DatabaseStatus> {
    return connectionStatus(this.#router);
  }

  /** Returns the objects that store the database, in hash order. Without `spread`, there is one. */
  async shards(): Promise<Shard[]> {
    const shards = (await this.#inquire<ListedShard[]>(SHARDS, Uint8Array.of(WITH_STORED_BYTES))) ?? [
      {
        from: FIRST_HASH,
        to: LAST_HASH,
        bytes: await this.#databaseBytes(),
        storedBytes: await this.#inquire<number>(STORED_BYTES),
      },
    ];
    return shards.map(({ name = this.#name, from, to, bytes, storedBytes = bytes }) => ({
      name,
      from,
      to,
      bytes,
      storedBytes,
    }));
  }

  /**
   * Restores all tables of the database named `from` from the archive, into this one, which must have no items. It resolves once the job is
   * stored. Requests get `ServiceUnavailable` until it ends, and `status()` shows its progress.
   *
   * `from` is a name in this namespace, or else a name or an ID in the bucket. It can read any of them, so never take `from` from an untrusted client.
   *
   * @throws TypeError for invalid options; ValidationException; ResourceNotFoundException; InvalidRestoreTimeException
   */
  async restore(options: RestorePointOptions = {}): Promise<void> {
    expect(isRecord(options), 'options', options, 'an object such as { from, at }');
    rejectUnknown('restore option', options, RESTORE_POINT_OPTIONS);
    const point = restorePointOf(options, this.#name);
    const request = { ...point, source: this.#router.idOf(point.from) };
    await this.#channel.inquire(RESTORE, new TextEncoder().encode(JSON.stringify(request)));
  }

  /**
   * Resolves when every write that was acknowledged before the call can be restored from the archive. It needs every shard.
   * `restart` first uploads a new archive beside the existing ones, and makes that the database's history.
   *
   * @throws TypeError without the option `archive`; InternalServerError if an upload fails, with a StorageError as its `cause`
   */
  async flushArchive(options?: { restart?: boolean }): Promise<void> {
    await this.#channel.inquire(options?.restart === true ? RESTART_ARCHIVE : FLUSH_ARCHIVE).catch((error) => {
      throw error.cause instanceof TypeError ? error.cause : error;
    });
  }

  /**
   * Moves the large values of every shard into a SQL table, as new databases have them. The database serves requests meanwhile. If it fails,
   * call it again. Once it has begun, earlier releases reject the database as `newer`.
   *
   * @throws ValidationException without SQLite, or with `static storageLayout = 'key-value'`
   */
  async migrateLayout(): Promise<void> {
    const step = async () => JSON.parse(new TextDecoder().decode(await this.#channel.inquire(MIGRATE_LAYOUT)));
    while ((await step()) !== true);
  }

  /** Undefined if the object does not know the operation, because it has no `spread` or is of an earlier release. */
  async #inquire<Result>(operation: string, body?: Uint8Array): Promise<Result | undefined> {
    try {
      return JSON.parse(new TextDecoder().decode(await this.#channel.inquire(operation, body)));
    } catch (error) {
      if (isUnknownOperation(error as Error)) return undefined;
      throw error;
    }
  }

  async #databaseBytes(): Promise<number> {
    let bytes = 0;
    let ExclusiveStartTableName: string | undefined;
    do {
      const page = await this.listTables({ ExclusiveStartTableName });
      for (const name of page.TableNames ?? []) bytes += await this.#tableBytes(name);
      ExclusiveStartTableName = page.LastEvaluatedTableName;
    } while (ExclusiveStartTableName !== undefined);
    return bytes;
  }

  async #tableBytes(TableName: string): Promise<number> {
    try {
      const { Table = {} } = await this.describeTable({ TableName });
      const indexes = [...(Table.GlobalSecondaryIndexes ?? []), ...(Table.LocalSecondaryIndexes ?? [])];
      return indexes.reduce((sum, { IndexSizeBytes = 0 }) => sum + IndexSizeBytes, Table.TableSizeBytes ?? 0);
    } catch (error) {
      // It was deleted after it was listed.
      if (error instanceof ResourceNotFoundException) return 0;
      throw error;
    }
  }

  async #exchange(request: HttpRequest, signal: AbortSignalLike | undefined, isOwn = false): Promise<HttpResponse> {
    if (isReadinessCheck(request))
      return readinessResponse(await this.#channel.inquire(READY).then(([flag]) => flag === 1, isUnknownOperation));
    return httpOutcome(request, await this.#attempt(request, signal, isOwn), this.#router.isSpread);
  }

  /** An error of the RPC becomes an HTTP response, which AWS's clients understand and retry. */
  async #attempt(request: HttpRequest, signal: AbortSignalLike | undefined, isOwn: boolean): Promise<HttpResponse> {
    this.#http ??= new HttpChannel(this.#channel, Date.now);
    try {
      return await this.#http.exchange(request, signal);
    } catch (error) {
      if (!(error instanceof DynamoDBServiceException)) throw error;
      const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amzn-requestid': error.requestId };
      // The details of an internal error are for the operator, and the client may be anybody.
      if (error.$fault === 'client' || isOwn) return errorResponse({ headers }, error);
      console.error('snowglobe: a request failed', error);
      return errorResponse({ headers }, { ...error, message: 'Internal server error' });
    }
  }

  static {
    defineOperations(ObjectConnection.prototype, (connection) => {
      connection.#json ??= jsonCaller(connection.#channel);
      return connection.#json;
    });
  }
}

/**
 * Connects to the database in the `SnowglobeObject` of that name. It returns immediately, and performs no I/O.
 *
 * @param options `onRequest`, `trustFetch`, and the options of `namespace.get()`, such as `locationHint`. Without `retry`, Cloudflare's automatic retries are off.
 * @throws TypeError if `namespace` is not a Durable Object namespace, or `name` is empty, not a string, or that of a shard
 */
export function connect<Id, StubOptions>(
  namespace: ObjectNamespace<Id, StubOptions>,
  name: string,
  options?: StubOptions & ConnectionOptions,
): ObjectConnection {
  const mistake = wrongBinding(namespace);
  if (mistake !== undefined || typeof (namespace as ObjectNamespace | undefined)?.idFromName !== 'function') {
    throw new TypeError(
      `connect() expects a Durable Object namespace, such as env.SHOP${mistake ? `, not ${mistake}` : ''}. Check the binding's name: ` +
        "durable_objects in Wrangler's configuration must bind it to a SnowglobeObject or a KvObject",
    );
  }
  // Otherwise all callers whose tenant is missing would share one database.
  expect(typeof name === 'string' && name !== '', 'name', name, 'a non-empty string');
  // A tenant that chooses its own name must not reach another's database through one of its shards.
  expect(!name.startsWith(SHARD_PREFIX), 'name', name, `that of a database: the prefix '${SHARD_PREFIX}' is reserved`);
  if (!('onRequest' in Object(options) || 'trustFetch' in Object(options)))
    return new ObjectConnection(name, new Router(namespace, name, options));
  const { onRequest, trustFetch = false, ...others } = options as ConnectionOptions;
  expect(onRequest === undefined || typeof onRequest === 'function', 'onRequest', onRequest, 'a function');
  expect(typeof trustFetch === 'boolean', 'trustFetch', trustFetch, 'a boolean');
  return new ObjectConnection(name, new Router(namespace, name, others), onRequest, trustFetch);
}
