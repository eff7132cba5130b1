// The public types of the sync server.
import type { Attributes, TransactWriteInput } from '../../../base/types/document.js';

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

/** TypeScript widens the result of a rule to `string` if the rule is declared on its own. */
type Access = 'read' | 'write' | (string & {}) | false | null | undefined;

/** Rules get plain values and may run repeatedly. If one throws, the request fails and its writes stay pending. */
export interface SyncServerOptions<User extends SyncUser = SyncUser & Attributes> {
  /** A Snowglobe database, a connection to one, or the AWS SDK's `DynamoDB`. */
  db: Record<'query' | 'transactGetItems' | 'transactWriteItems', (input: never) => PromiseLike<unknown>>;
  /** The CreateTable requests of the only tables that clients can reach. */
  template: readonly object[];
  /** Anything but `'read'` and `'write'` denies access. */
  authorize(request: { user: User } & SyncPartition): Access | PromiseLike<Access>;
  /** Only `true` accepts the write. A string is the message of its rejection. */
  validate?: ((write: { user: User; version: number; changes: SyncChange[] }) => unknown) | undefined;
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
  /** Reports the partitions of each commit of this instance, until the returned function is called. */
  onChange(handler: (partitions: SyncPartition[]) => unknown): () => void;
}
