// The messages between the owner of a database, which has its engine, and its clients: other tabs, or the other end of a port.
//
// Releases must recognize each other, so `who`, `opening`, `welcome`, `leave`, `bye` and the field `to` never change incompatibly.
import { isRecord } from '../../base/checks.js';
import type { ErrorSummary, SerializedError } from '../../base/serialized-error.js';
import type { StorageErrorReason } from '../../base/storage-error.js';
import type { ClusterDescription } from '../../base/types/cluster.js';
import type { Feed } from '../../base/types/feed.js';
import type { EventLog, RequestId } from '../../database/engine/backend.js';
import type { HandleSchema } from '../../database/engine/schema-version.js';
import type { Progress } from '../../database/options/options.js';
import type { StorageEvent } from '../../database/owner/storage-events.js';
import type { VersionChangeEvent } from '../../database/owner/version-change.js';
import type { ClusterNetwork, ClusterView } from '../../emulator/cluster/watch.js';
import type { OpeningError } from './opening-error.js';

/** The protocol version. A client sends no requests to an owner with another one. */
export const PROTOCOL = 3;

/** The options of a database that its clients need to know. */
export type SharedOptions = Readonly<Record<string, unknown>>;

/** Asks who the owner is. A tab that is opening the database adds its option `version`. */
export type Hello = {
  readonly kind: 'who';
  readonly from: number;
  readonly protocol: number;
  readonly version?: number;
  /** With `version`: the user, if the sender opens a replica. */
  readonly replica?: unknown;
  /** The highest leader id that the sender knows. It accepts no lower one. */
  readonly latest?: number;
  /** In every hello of a tab, because the leader runs TTL for all. Releases up to 0.8.0 omit and ignore it. */
  readonly schema?: HandleSchema;
};

export type ClientMessage = Readonly<
  (
    | Hello
    /** `operation` is undefined for an HTTP exchange. */
    | ({ kind: 'request'; operation: string | undefined; bytes: Uint8Array } & RequestId)
    | { kind: 'control'; number: number; name: string; args: readonly unknown[] }
    | { kind: 'subscribe'; number: number; operation: string; bytes: Uint8Array; acceptsParts?: boolean | undefined }
    /** It also aborts the request of that number. Earlier releases ignore that. */
    | { kind: 'unsubscribe'; number: number }
    /** On a port, it is the first message after `welcome`, and registers the client. */
    | { kind: 'observe'; from: number; isObserved: boolean }
    | { kind: 'bye'; from: number }
    /** The page is about to be frozen, and its worker with it. It says hello when it resumes. */
    | { kind: 'freeze' }
    /** The page has terminated its previous worker while that had unsaved writes. */
    | { kind: 'lost' }
  ) & {
    /** The intended owner. One that was frozen may wake up beside its successor, and receive the same messages. */
    to?: number | undefined;
  }
>;

export interface Fault {
  readonly reason: StorageErrorReason;
  readonly message: string;
}

/** The lasting faults of the owner's storage. They may overlap. */
export type Faults = Readonly<Partial<Record<'write' | 'read' | 'space' | 'checkpoint', Fault>>>;

/** The state that a client must be able to report synchronously. Optional fields are sent only when they may have changed. */
export interface Status {
  /** How far the database's time is ahead of the host's. */
  readonly aheadMs: number;
  readonly recordCount: number;
  readonly eventCount: number;
  readonly catalogVersion: number;
  /** Set if the owner uses `snowglobe/core`. It then sends no events, cluster, network or view. */
  readonly isCore?: true;
  /** Whether terminating the worker would lose acknowledged writes. Set only with {@link Welcome.stored}. */
  readonly isUnsaved?: boolean;
  /** Set with failover: see retry-guard.ts. */
  readonly writers?: number | undefined;
  readonly feeds?: readonly Feed[];
  /** The events since the previous status. */
  readonly events?: EventLog;
  readonly cluster?: ClusterDescription;
  readonly network?: ClusterNetwork;
  readonly view?: ClusterView;
  /** The latest storage event. A welcome has it only while the storage fails. */
  readonly storage?: Omit<StorageEvent, 'error'> & Partial<Pick<ErrorSummary, 'message' | 'cause'>>;
  /** Sent whole, in each welcome and after each change. */
  readonly faults?: Faults;
}

/** It changes when the database is deleted or upgraded. */
export interface StoredIdentity {
  readonly instance: string | undefined;
  readonly version: number;
}

export interface Welcome {
  readonly kind: 'welcome';
  readonly owner: number;
  readonly protocol: number;
  readonly options: SharedOptions;
  readonly status: Status;
  /** Changes when the owner has dropped the client and serves it again: messages in between were lost. */
  readonly link: number;
  /** Whether a `presence` message follows. */
  readonly hasPresence: boolean;
  /** Set if the owner must release its storage before it is frozen. */
  readonly needsFreeze?: true;
  /** Set on a port if the database is in WebKit's IndexedDB, so that a new worker can continue with it. */
  readonly stored?: StoredIdentity | undefined;
  /** Set on a port if the database's tabs exclude each other's subscriptions by Web Locks: see mutex.ts. */
  readonly mutexScope?: string;
}

export type OwnerMessage =
  /** The database is being opened, and `welcome` or `failed` will follow. `lock` is that of `presence`. Without fields, it requests a hello on a port. */
  | { readonly kind: 'opening'; readonly progress?: Progress; readonly lock?: string }
  /** Responds to a client's hello on a port: the database could not be opened. */
  | { readonly kind: 'failed'; readonly owner?: never; readonly client: number; readonly error: OpeningError }
  | Welcome
  | Readonly<
      { owner: number } & (
        | { kind: 'status'; status: Status }
        /** The response to a request, as bytes, or the result of a control method. */
        | { kind: 'result'; number: number; value: unknown }
        /** An update of a live query, as bytes, or the progress of a control method. */
        | { kind: 'update'; number: number; value: unknown }
        /** Ends a request, a control method or a live query. */
        | { kind: 'error'; number: number; error: SerializedError }
        /** The Web Lock that a worker holds while it serves; undefined if it could not get one. */
        | { kind: 'presence'; lock: string | undefined }
        /** The owner stops serving. Another tab may take over. */
        | { kind: 'leave'; versionChange?: VersionChangeEvent | undefined }
      )
    >;

type Check = (value: unknown) => boolean;
type Shape = Readonly<Record<string, Check>>;

const number: Check = Number.isFinite;
const string: Check = (value) => typeof value === 'string';
const boolean: Check = (value) => typeof value === 'boolean';
const bytes: Check = (value) => Object.prototype.toString.call(value) === '[object Uint8Array]';
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const object =
  (shape: Shape): Check =>
  (value) => {
    if (!isRecord(value)) return false;
    for (const field in shape) if (!shape[field]!(value[field])) return false;
    return true;
  };
const listOf =
  (shape: Shape): Check =>
  (value) =>
    Array.isArray(value) && [...value].every(object(shape));
/** The checks are built on first use, because most processes never receive a message. */
const oneOf = <Message extends { kind: string }>(shapes: () => Record<Message['kind'], Shape>) => {
  let checks: Map<unknown, Check> | undefined;
  return (value: unknown): value is Message => {
    checks ??= new Map(Object.entries<Shape>(shapes()).map(([kind, shape]) => [kind, object(shape)]));
    return isRecord(value) && checks.get(value['kind'])?.(value) === true;
  };
};

const faultsShape = (): Shape => {
  const fault = optional(object({ reason: string, message: string }));
  return { write: fault, read: fault, space: fault, checkpoint: fault };
};

const statusShape = (): Shape => ({
  aheadMs: number,
  recordCount: number,
  eventCount: number,
  catalogVersion: number,
  feeds: optional(listOf({ shards: listOf({}) })),
  events: optional(object({ noted: number, notes: listOf({}) })),
  cluster: optional(object({ partitions: listOf({}) })),
  view: optional(object({ events: listOf({}), messages: listOf({}), traffic: listOf({}) })),
  storage: optional(object({ state: string, message: optional(string) })),
  faults: optional(object(faultsShape())),
});

export const isStatus: Check = (value) => object(statusShape())(value);

export const isClientMessage = oneOf<ClientMessage>(() => ({
  who: {
    from: number,
    protocol: number,
    version: optional(number),
    latest: optional(number),
    schema: optional(
      object({ version: optional(number), declaredTtl: optional(listOf({ table: string, attribute: string })) }),
    ),
  },
  request: { number, client: number, acknowledged: number, isRetry: boolean, operation: optional(string), bytes },
  control: { number, name: string, args: Array.isArray },
  subscribe: { number, operation: string, bytes, acceptsParts: optional(boolean) },
  unsubscribe: { number },
  observe: { from: number, isObserved: boolean },
  bye: {},
  freeze: {},
  lost: {},
}));

const errorShape = (): Shape => ({ name: string, message: string, status: optional(number) });

export const isOwnerMessage = oneOf<OwnerMessage>(() => ({
  opening: { progress: optional(object({ done: number, total: number })), lock: optional(string) },
  failed: { client: number, error: object(errorShape()) },
  // The other fields depend on the version.
  welcome: { owner: number, protocol: number },
  status: { status: object(statusShape()) },
  result: { number },
  update: { number },
  error: { number, error: object({ ...errorShape(), cause: optional(object(errorShape())) }) },
  presence: { lock: optional(string) },
  leave: { versionChange: optional(object({ oldVersion: number })) },
}));

export const randomId = (): number => Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);

/** The id of a new owner. No client returns to a lower one. The date stands in for predecessors that it does not know. */
export const nextOwnerId = (previous = 0): number =>
  Math.max(previous + 1, Date.now() * 1_024) + Math.floor(Math.random() * 1_024);
