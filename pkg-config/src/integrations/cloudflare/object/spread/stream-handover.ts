// Keeps `onStream` in order for each item across splits. A split closes the parent's stream shards, so the earlier changes of a child's items
// are all in closed stream shards of its ancestors. The child's handler starts once its parent has started and has handled those.

import { backoffMs } from '../../../../base/backoff.js';
import { delay } from '../../../../base/host-timers.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';
import { NEVER } from '../../../../database/jobs/job.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import type { StreamTrigger } from '../stream-trigger.js';
import { decodeJson, NO_BYTES, type Peers } from './peers.js';
import type { ShardObject } from './spread.js';

/** Stored in a child once its handler may run. */
const STARTED_KEY = 'snowglobe/stream-started';
const RETRY_MS = { first: 500, max: 60_000 };
/** The parent delays a negative response by this much, because its handler usually finishes within that time. */
const WAITS_MS = [0, 10, 40, 100, 250, 600, 1_000, 1_000];

export class StreamHandover {
  readonly #object: ShardObject;
  readonly #trigger: StreamTrigger;
  readonly #peers: Peers;
  #hasStarted = false;
  #isAsking = false;
  #attempts = 0;
  #retryTime = NEVER;

  constructor(object: ShardObject, trigger: StreamTrigger, peers: Peers, isChild: () => boolean) {
    this.#object = object;
    this.#trigger = trigger;
    this.#peers = peers;
    trigger.isHeld = () => !this.#hasStarted && isChild();
  }

  /** Call it in each load of a child. */
  async prepare(): Promise<void> {
    this.#hasStarted = (await this.#object.ctx.storage.get(STARTED_KEY)) === true;
    this.#retryTime = NEVER;
  }

  get nextTime(): number {
    return this.#isAsking ? Date.now() + RETRY_MS.max : this.#retryTime;
  }

  /** Asks the parent, if that is needed and due. It never rejects. */
  async run(identity: ShardIdentity | undefined): Promise<void> {
    const isWaiting = this.#retryTime !== NEVER && this.#retryTime > Date.now();
    if (identity?.isActive !== true || identity.parent === null || this.#hasStarted || this.#isAsking || isWaiting) return;
    const { ctx, alarm } = this.#object;
    const { database } = this.#object.instance();
    const { discards } = database;
    this.#isAsking = true;
    try {
      const mayStart = decodeJson<boolean>(await this.#peers.call(identity, identity.parent, 'handled', NO_BYTES));
      if (mayStart && database.discards === discards) {
        await putRecord(ctx.storage, STARTED_KEY, true);
        this.#hasStarted = true;
        this.#trigger.wake();
      }
    } catch (error) {
      if (this.#attempts % 10 === 9) console.warn('snowglobe: onStream() is waiting for a shard that fails', error);
    }
    this.#isAsking = false;
    const isOver = this.#hasStarted || database.discards !== discards;
    this.#retryTime = isOver ? NEVER : Date.now() + backoffMs(RETRY_MS, this.#attempts++);
    alarm.require(this.#retryTime);
  }

  /** On a parent: whether its children may start. */
  async mayChildrenStart(): Promise<boolean> {
    const { backend } = this.#object.instance().database;
    // Closing a stream shard adds no record that would wake its reader.
    this.#trigger.wake();
    for (const waitMs of WAITS_MS) {
      await delay(waitMs);
      const { session } = backend;
      if (session === undefined || !this.#trigger.hasHandledClosedShards(backend)) continue;
      // Otherwise a crash could redeliver these records after the child's.
      await this.#trigger.storePositions(session);
      return true;
    }
    return false;
  }
}
