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
  readonly id: string;
}

/** `Key` has the partition key only. A number that JavaScript would round is a bigint or a NumberValue. */
export interface SyncPartition {
  TableName: string;
  Key: Attributes;
}

/** An image is undefined if the item does not exist. */
export interface SyncChange {
  TableName: string;
  oldItem: Attributes | undefined;
  newItem: Attributes | undefined;
}

/** Strongly consistent reads of any table, in plain values. They see the user's earlier writes, also those of the same push. */
export interface SyncDocumentClient {
  get(input: GetInput): Promise<Pick<GetOutput, 'Item'>>;
  /** A global secondary index needs `ConsistentRead: false`. */
  query(
    input: Omit<QueryInput, 'KeyConditions' | 'QueryFilter'>,
  ): Promise<{ Items: Attributes[] } & Pick<QueryOutput, 'Count' | 'ScannedCount' | 'LastEvaluatedKey'>>;
}

/** An element of `TransactItems`, in plain values. */
export type SyncAction = NonNullable<TransactWriteInput['TransactItems']>[number];

/** A condition on one item, in the form of a ConditionCheck. */
export type SyncCondition = NonNullable<SyncAction['ConditionCheck']>;

// biome-ignore lint/suspicious/noConfusingVoidType: a rule may have no return statement.
type Transformation = readonly SyncAction[] | { actions: readonly SyncAction[]; conditions?: readonly SyncCondition[] } | void;

/** TypeScript widens the result of a rule to `string` if the rule is declared on its own. */
type Access = 'read' | 'write' | (string & {}) | false | null | undefined;

/** Rules get plain values and may run repeatedly. If one throws, its write stays pending, or its partition is not pulled. */
export interface SyncServerOptions<User extends SyncUser = SyncUser & Attributes> {
  /** A Snowglobe database, a connection to one, or the AWS SDK's `DynamoDB`. Only `onGap()` needs `scan`. */
  db: Record<'query' | 'transactGetItems' | 'transactWriteItems', (input: never) => PromiseLike<unknown>> & {
    scan?: (input: never) => PromiseLike<unknown>;
  };
  /** The CreateTable requests of the only tables that clients can reach. */
  template: readonly object[];
  /** Anything but `'read'` and `'write'` denies access. */
  authorize(request: { user: User; doc: SyncDocumentClient } & SyncPartition): Access | PromiseLike<Access>;
  /**
   * Returns the trusted actions to commit instead of an authorized write, or nothing to keep it. `actions` lacks the client's
   * `conditions`, which still apply unless the result replaces them. If a condition of a returned action fails, the rule runs again.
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
  /** Only `true` accepts the write. A string is the message of its rejection. */
  validate?: ((write: { user: User; version: number; changes: SyncChange[]; doc: SyncDocumentClient }) => unknown) | undefined;
  /** Changing it makes all replicas reload. Default: `''`. */
  epoch?: string | undefined;
  /** The oldest schema version that may synchronize. Default: 0. */
  minVersion?: number | undefined;
  /** The commits that each partition's log keeps. A replica that is further behind reloads. Default: 4,096. */
  logLength?: number | undefined;
}

export interface SyncServer<User extends SyncUser = SyncUser & Attributes> {
  /** Resolves to the response to a replica's message, also on errors. `user` is undefined if nobody is signed in. */
  handle(text: string, user: User | null | undefined): Promise<string>;
  /** The same for a POST request with `application/json`. */
  fetch(request: Global<'Request'>, user: User | null | undefined): Promise<Global<'Response'>>;
  /** A write in plain values that bypasses the rules. Replicas see it atomically. */
  transactWrite(input: Pick<TransactWriteInput, 'TransactItems'>): Promise<void>;
  /** Logs the direct writes in a Lambda stream event. If it rejects, deliver the event again. */
  onStream(event: {
    Records: readonly { eventSourceARN?: string | undefined; dynamodb?: { Keys?: object | undefined } | undefined }[];
  }): Promise<void>;
  /** Makes replicas reload a table whose stream has lost records. It scans `SnowglobeSync`. If it rejects, call it again. */
  onGap(gap: { TableName: string }): Promise<void>;
  /** Reports the partitions of each commit of this instance, until the returned function is called. */
  onChange(handler: (partitions: SyncPartition[]) => unknown): () => void;
}
