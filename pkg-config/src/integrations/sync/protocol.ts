// The messages between a replica and its server. Releases exchange them, so fields can only be added. See docs/internals/sync.md.
import { failureCodeOf } from '../../base/failure-code.js';

export const PROTOCOL = 1;
export const SUBSCRIPTIONS_MAX = 100;
export const RECEIPTS_MAX = 16;
/** In UTF-8. Only a message with a single write or item may be larger. */
export const MESSAGE_BYTES_MAX = 1024 * 1024;
/** It bounds the rejections in a receipt. */
export const WRITER_WRITES_MAX = 1000;
/** A write's actions, plus a head and a log entry for each partition that it writes. The receipt is the transaction's hundredth action. */
export const WRITE_ACTIONS_MAX = 99;

/** DynamoDB JSON as text has it: binary values are in base64. */
export type WireValue = Readonly<Record<string, unknown>>;
export type WireItem = Readonly<Record<string, WireValue>>;

export interface ActionInput {
  /** Never an ARN. */
  readonly TableName: string;
  readonly Item?: WireItem;
  readonly Key?: WireItem;
  readonly UpdateExpression?: string;
  readonly ConditionExpression?: string;
  readonly ExpressionAttributeNames?: Readonly<Record<string, string>>;
  readonly ExpressionAttributeValues?: WireItem;
}

export type ActionKind = 'Put' | 'Update' | 'Delete' | 'ConditionCheck';
/** It has exactly one member. */
export type Action = { readonly [Kind in ActionKind]?: ActionInput };

export interface WirePartition {
  readonly TableName: string;
  /** The partition key only. */
  readonly Key: WireItem;
}

export interface SyncError {
  readonly name: string;
  readonly message: string;
}

/** The only errors that reject a write. */
export const VERDICTS = [
  'ConditionalCheckFailedException',
  'ValidationException',
  'AccessDeniedException',
  'DependencyRejectedException',
];

export const DEPENDENCY_REJECTED: SyncError = {
  name: 'DependencyRejectedException',
  message: 'An earlier write to one of its items was rejected',
};

export interface Envelope {
  readonly protocol: number;
  /** The application's schema version, or 0. */
  readonly version: number;
  readonly user: string;
  /** The response repeats it, so that a transport cannot substitute an older one. At most 64 characters. */
  readonly id: string;
}

export interface Push {
  /** Random, with at most 64 characters. */
  readonly writer: string;
  /**
   * In ascending order of `seq`, which is from 1 to {@link WRITER_WRITES_MAX}. `version` is that of the replica that made the write.
   * One without actions is a withdrawal: every release rejects it, unless the receipt already has an outcome for that `seq`.
   */
  readonly writes: readonly { readonly seq: number; readonly version: number; readonly actions: readonly Action[] }[];
  /** The last accepted write that is still pending. If a restore has lost it, the push fails, so that it can be sent again in order. */
  readonly after?: { readonly writer: string; readonly seq: number } | undefined;
}

export interface PushResult {
  /** The `seq` of one of the request's writes. It and the earlier ones are accepted, unless they are in `rejected`. */
  readonly through: number;
  readonly rejected: readonly (SyncError & { readonly seq: number })[];
}

/** Only the server reads a cursor. Without one, it reloads the partition. */
export type Pull = readonly (WirePartition & {
  readonly cursor?: string | undefined;
  /** The replica has no space for its pages, or could not install them, and only needs to know whether it is denied. */
  readonly isPaused?: boolean;
  /** A load may stop after so many further items, and still be part of a `complete` state. Earlier servers ignore it. */
  readonly limit?: number;
  /** The direction of a load that starts with this request. A later page follows its cursor. */
  readonly isDescending?: boolean;
})[];

/** The changes of a partition. No key is in both lists, and a later page replaces what an earlier one has for a key. */
export interface Page {
  /** For the next request. Null if the user may not read the partition. */
  readonly cursor: string | null;
  /** Whether the replica's items and the earlier pages are discarded first. */
  readonly isReset?: boolean;
  readonly items?: readonly WireItem[];
  readonly deleted?: readonly WireItem[];
}

/** Requests a writer's receipt, with its rejections from this `seq` on. */
export interface ReceiptRequest {
  readonly writer: string;
  readonly from: number;
}

export interface PullRequest {
  readonly pull: Pull;
  /** At most {@link RECEIPTS_MAX}. */
  readonly writers: readonly ReceiptRequest[];
  /** A lower limit for the response, after one was refused. */
  readonly bytesMax?: number | undefined;
  /**
   * Requests `ties`, and names the replica's partitions that `pull` omits. Each is a {@link WirePartition} as JSON in base64, so that a
   * proxy that refuses one key does not refuse the pulls of the others.
   */
  readonly others?: readonly string[];
  /** Set if the replica has more partitions than `pull` and `others` name. */
  readonly isPartial?: boolean;
  /** Requests `untied`. Earlier servers ignore it. */
  readonly compare?: Comparison;
}

/** Each element is a {@link WirePartition} with its `cursor`, encoded like those of `others`. */
export interface Comparison {
  /** First loads and reloads, with the cursors of their last pages. */
  readonly loads: readonly string[];
  /** The partitions that would stay behind them, with their installed cursors. */
  readonly behind: readonly string[];
}

/** In `ties`, it stands for any partition that a partial request does not name. */
export const UNNAMED = -1;

export interface PullResult {
  /** In the order of the request. Null if neither the items nor the cursor have changed. A failed partition has made no progress. */
  readonly pages: readonly (Page | { readonly error: SyncError } | null)[];
  /**
   * It ignores the failed partitions. `complete`: the pages so far are one state of the server. `more`: the message was full, or the database
   * allowed only a part. `busy`: a head has changed meanwhile.
   */
  readonly state: 'complete' | 'more' | 'busy';
  /** For the first of `writers`, as many as fit; `through` is 0 without a receipt. A `complete` state has exactly the writes that they accept. */
  readonly receipts: readonly PushResult[];
  /** The positions of the partitions that the user may read but not write, if there are any. */
  readonly readOnly?: readonly number[];
  /** The positions of the partitions with a `limit` that have further items to load, if there are any. */
  readonly unfinished?: readonly number[];
  /**
   * By the position of a page: the partitions that its transactions have also written, as positions in `pull` followed by `others`.
   * Earlier servers omit it.
   */
  readonly ties?: Readonly<Record<number, readonly number[]>>;
  /** For each of `compare.loads`: the positions in `behind` whose logs prove that it has no transaction that they lack. */
  readonly untied?: readonly (readonly number[])[];
}

export type SyncRequest = Envelope & ({ readonly push: Push } | PullRequest);

/** An error of a request that could not be read has no `id`. */
export type SyncResponse = { readonly id?: string | undefined } & (
  | { readonly push: PushResult }
  | { readonly pull: PullResult }
  | { readonly error: SyncError }
);

/** On the WebSocket, it replaces the watched partitions. The server confirms it with a first {@link HINT}. */
export type WatchRequest = Envelope & { readonly watch: readonly WirePartition[] };

/** The error of a push whose `after` the server lacks. */
export const LOST_WRITE = 'LostWriteException';

export const HINT = 'wake';

export const syncError = (name: string, message: string): Error => Object.assign(new Error(message), { name });

/** Whether a replica's storage or memory is full. */
export function isOutOfSpace(error: unknown): boolean {
  return Object(error).cause?.reason === 'full' || failureCodeOf(error) === 'memoryFull';
}

/** In UTF-8. */
export const byteLength = (text: string): number => (/[^ -~]/.test(text) ? new TextEncoder().encode(text) : text).length;
