// The public types of the sync server.
import type {
  Attributes,
  GetInput,
  GetOutput,
  QueryInput,
  QueryOutput,
  TransactWriteInput,
} from '../../../base/types/document.js';

/** A class of the host, so that these declarations compile without DOM types. */
type Global<Name extends string> = typeof globalThis extends Record<Name, { prototype: infer Instance }> ? Instance : never;

/** The authenticated user. Rules also get its other fields. */
export interface SyncUser {
  /** Must equal the option `user` of the replica. */
  readonly id: string;
}

/** The items of one partition key. */
export interface SyncPartition {
  /** The table's name. */
  TableName: string;
  /** The partition key only. A number that JavaScript would round is a bigint or a NumberValue. */
  Key: Attributes;
}

/** The effect of a write on one item, as `validate` receives it. */
export interface SyncChange {
  /** The table's name. */
  TableName: string;
  /** The item before the write, or undefined if it did not exist. */
  oldItem: Attributes | undefined;
  /** The item after the write, or undefined after a delete. */
  newItem: Attributes | undefined;
}

/**
 * The `doc` of a rule: strongly consistent reads of any table, in plain values. They are not part of the write's transaction.
 *
 * They see the replica's earlier writes, so a rule decides the same whether writes arrive singly or together. That does not hold for
 * reads through other clients, or of a GSI. If a write's rules get an item, or query a table, that an earlier write of the same push
 * changes, the write starts a new transaction.
 */
export interface SyncDocumentClient {
  /** Reads one item. */
  get(input: GetInput): Promise<Pick<GetOutput, 'Item'>>;
  /** Reads one page of a query. A global secondary index needs `ConsistentRead: false`. */
  query(
    input: Omit<QueryInput, 'KeyConditions' | 'QueryFilter'>,
  ): Promise<{ Items: Attributes[] } & Pick<QueryOutput, 'Count' | 'ScannedCount' | 'LastEvaluatedKey'>>;
}

/** An element of `TransactItems`, in plain values. */
export type SyncAction = NonNullable<TransactWriteInput['TransactItems']>[number];

/** A condition on one item, in the form of a ConditionCheck. */
export type SyncCondition = NonNullable<SyncAction['ConditionCheck']>;

/** The result of `transform`: the actions to commit, optionally with new conditions, or nothing to keep the write. */
// biome-ignore lint/suspicious/noConfusingVoidType: a rule may have no return statement.
type Transformation = readonly SyncAction[] | { actions: readonly SyncAction[]; conditions?: readonly SyncCondition[] } | void;

/**
 * The result of `authorize`. Only `'read'` and `'write'` grant access. The type allows any string, because TypeScript widens the
 * result of a function that is declared separately.
 */
type Access = 'read' | 'write' | (string & {}) | false | null | undefined;

/**
 * The options of `createSyncServer()`. A write passes the rules `authorize`, `transform` and `validate`, in that order.
 *
 * Rules may be asynchronous, and may run repeatedly. If one throws, the write stays pending, as do that replica's later writes. Rules
 * get plain values, in which a number that JavaScript would round is a bigint or a NumberValue. `version` is the schema version with
 * which the client made the write, and is untrusted.
 */
export interface SyncServerOptions<User extends SyncUser = SyncUser & Attributes> {
  /**
   * A Snowglobe database, the result of `connect()`, or the AWS SDK's `DynamoDB`, but not a document client. On AWS, only `onGap()`
   * needs `scan`.
   */
  db: Record<'query' | 'transactGetItems' | 'transactWriteItems', (input: never) => PromiseLike<unknown>> & {
    scan?: (input: never) => PromiseLike<unknown>;
  };
  /** The CreateTable requests of the only tables that clients can reach. */
  template: readonly object[];
  /**
   * Returns the user's access to a partition: `'read'` or `'write'`. Anything else denies access, even `true`. If it throws in a pull,
   * only that partition fails, but it may hold back others.
   */
  authorize(request: { user: User; doc: SyncDocumentClient } & SyncPartition): Access | PromiseLike<Access>;
  /**
   * Returns the trusted actions to commit instead of an authorized write, or nothing to keep it.
   *
   * `actions` lacks the client's `conditions`. Those apply even if you replace or drop their action, and reject the write if they fail.
   * To replace them, return `{ actions, conditions }`; an empty list drops them. To combine two rules, pass the `actions` and
   * `conditions` that the first returns to the second.
   *
   * If a condition of a returned action fails, the rules run again. After 16 attempts, the write stays pending. If the result is invalid
   * or has too many actions, the server logs an error, and the write stays pending, unless it is also invalid as it was sent. If the
   * write is rejected, the items that the client wrote determine which later writes depend on it.
   */
  transform?:
    | ((write: {
        user: User;
        version: number;
        actions: SyncAction[];
        conditions: SyncCondition[];
        doc: SyncDocumentClient;
      }) => Transformation | PromiseLike<Transformation>)
    | undefined;
  /**
   * Checks the changes that one write makes in the template's tables, after `transform`. Only `true` accepts the write. A string is the
   * message of its rejection.
   *
   * Unlike the other rules, it gets rounded fractions outside of keys. With this rule, an update that reads an attribute named
   * `__proto__` is rejected.
   */
  validate?: ((write: { user: User; version: number; changes: SyncChange[]; doc: SyncDocumentClient }) => unknown) | undefined;
  /** Changing it makes all replicas reload. Only AWS needs that, after a restore or a new stream. Default: `''`. */
  epoch?: string | undefined;
  /** The oldest schema version that may synchronize. Default: 0. */
  minVersion?: number | undefined;
  /**
   * The number of commits that each partition's log keeps. A replica that is further behind reloads the partition. The stream logs
   * pushed keys again, so a lone write takes two commits. Default: 4,096.
   */
  logLength?: number | undefined;
}

/** The result of `createSyncServer()`, which executes the writes of replicas and serves their pulls. */
export interface SyncServer<User extends SyncUser = SyncUser & Attributes> {
  /** Resolves to the response to a replica's message, also on errors. `user` is undefined if nobody is signed in. */
  handle(text: string, user: User | null | undefined): Promise<string>;
  /** Like `handle()`, for a POST request with `application/json`. It serves no WebSocket, and adds no CORS headers. */
  fetch(request: Global<'Request'>, user: User | null | undefined): Promise<Global<'Response'>>;
  /** Commits a trusted transaction in plain values. It bypasses the rules, and replicas see it atomically. */
  transactWrite(input: Pick<TransactWriteInput, 'TransactItems'>): Promise<void>;
  /**
   * For AWS: logs the writes in a Lambda stream event, so that replicas get those that bypassed the sync server, including TTL deletions.
   * It tolerates repeated records. If it rejects, deliver the event again.
   */
  onStream(event: {
    Records: readonly { eventSourceARN?: string | undefined; dynamodb?: { Keys?: object | undefined } | undefined }[];
  }): Promise<void>;
  /**
   * For AWS: makes replicas reload a table in their next round, after its stream has lost records. It scans `SnowglobeSync`. If it
   * rejects, call it again.
   */
  onGap(gap: { TableName: string }): Promise<void>;
  /** Reports the partitions of each commit of this instance, so that you can send hints. Returns a function that stops it. */
  onChange(handler: (partitions: SyncPartition[]) => unknown): () => void;
}
