// The interface between an `ObjectHost` and the features that add RPC operations or jobs to it.
import type { StatusSource } from '../../../api/status/status.js';
import type { Session } from '../../../database/engine/session.js';
import type { ShardIdentity } from '../../../database/engine/shard.js';
import type { Settings } from '../../../database/options/options.js';
import type { ObjectState } from '../platform.js';
import type { SharedAlarm } from './alarm.js';
import type { AlarmWaker } from './alarm-waker.js';
import type { Instance } from './host.js';
import type { StorageLayout } from './layout.js';
import type { TemplateGuard } from './template-guard.js';

/** Takes the body of a request, and returns that of its response. */
export type OperationHandler = (body: Uint8Array) => Promise<Uint8Array>;

/** It lives as long as the object's instance, and so outlives engines. */
export interface ObjectService {
  /** By name, such as `#status`. `connect()` sends them to the root. HTTP requests and the clients cannot name them. */
  readonly operations?: Readonly<Record<`#${string}`, OperationHandler>>;
  /** The operations of {@link ServiceHost.callShard}, by a name of letters. They run only in the shard that was addressed. */
  readonly shardOperations?: Readonly<Record<string, OperationHandler>>;
  /** Follows a new engine, before any request. It must not wait for requests or for other shards. */
  attach?(session: Session): void | Promise<void>;
  /** Called before the stored data is deleted. */
  reset?(): void;
}

export interface ServiceHost {
  readonly ctx: ObjectState;
  readonly alarm: SharedAlarm;
  readonly waker: AlarmWaker;
  readonly settings: Settings;
  /** `static storageLayout`. */
  readonly layout: StorageLayout;
  instance(): Instance;
  /** Undefined without `syncOptions()`. */
  syncStream(): StatusSource['syncStream'];
  /** Whether no database is stored, so that a load would create one. */
  isEmpty(): boolean;
  /** Calls `use` while an engine is loaded. Unlike a request, it does not wait for the template, and is never retried. */
  loaded<Result>(use: (session: Session) => Result): Promise<Awaited<Result>>;
  readonly templateGuard: TemplateGuard;
  /** Runs a change that replaces the tables, and then adds what `static template` has and they lack. */
  reapplyTemplate(session: Session, change: () => Promise<void>): Promise<void>;
  /** That of the last engine. Undefined without `spread`, and before the first split. */
  identity(): ShardIdentity | undefined;
  /** False in a child, also while it begins and after its erasure. */
  isRoot(): boolean;
  /** The active shards in hash order; `[0]` for a single object. It fails if one is unreachable. */
  shardNumbers(): Promise<number[]>;
  /** Executes a shard operation at most once: here, or in another shard with a timeout of 30 seconds. */
  callShard(shard: number, operation: string, body: Uint8Array): Promise<Uint8Array>;
}
