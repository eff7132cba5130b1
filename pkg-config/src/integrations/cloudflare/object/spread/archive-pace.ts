// Slows a split or a backfill down while it outruns the uploads of a shard that it writes to, which would leave a gap in the archive.
import type { Session } from '../../../../database/engine/session.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';
import type { SharedAlarm } from '../alarm.js';
import { NO_BYTES, type Peers } from './peers.js';

/** The wait after a slice is bounded, so that a slow bucket does not stop a split. */
const WAIT = { pollMs: 100, polls: 20 };
/** Another shard is asked once it has received this much. */
const ASKED_AFTER_BYTES = 512 * 1024;

export class ArchivePace {
  readonly #session: Session;
  readonly #peers: Peers;
  readonly #alarm: SharedAlarm;
  /** By shard, since it was last asked. */
  readonly #sentBytes = new Map<number, number>();

  constructor(session: Session, peers: Peers, alarm: SharedAlarm) {
    this.#session = session;
    this.#peers = peers;
    this.#alarm = alarm;
  }

  countSent(shard: number, bytes: number): void {
    this.#sentBytes.set(shard, (this.#sentBytes.get(shard) ?? 0) + bytes);
  }

  async awaitUploads(): Promise<void> {
    for (let polls = 0; polls < WAIT.polls && this.#session.persistence?.shipper?.isBehind; polls += 1)
      await this.#alarm.pauses.delay(WAIT.pollMs);
  }

  /** Calls {@link awaitUploads} in other shards. A failure ends the wait, as with a shard of 0.8.0, which lacks the call. */
  async awaitReceivers(identity: ShardIdentity | undefined): Promise<void> {
    const shards = [...this.#sentBytes].filter(([, bytes]) => bytes >= ASKED_AFTER_BYTES).map(([shard]) => shard);
    for (const shard of shards) this.#sentBytes.delete(shard);
    await Promise.allSettled(shards.map((shard) => this.#peers.call(identity!, shard, 'pace', NO_BYTES)));
  }
}
