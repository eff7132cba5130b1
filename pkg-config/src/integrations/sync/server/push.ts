// Executes one writer's writes exactly once, in order.
import { elapsedMs } from '../../../base/host-timers.js';
import { DEPENDENCY_REJECTED, type PushResult, type SyncError, WRITE_ACTIONS_MAX } from '../protocol.js';
import { isConditionFailure, reasonsOf, verdictOf } from './errors.js';
import type { Heads, Log } from './log.js';
import type { Write } from './reader.js';
import { type receiptKey, receiptOf, rejectionOf, updateReceipt } from './records.js';
import type { Rules } from './rules.js';
import type { Image } from './store.js';
import type { ItemKey } from './tables.js';

/** A longer push responds with its progress, before the client's timeout. */
const DURATION_MS_MAX = 5000;

/** The receipt's condition failed: a repeat of the push or of one of its transactions has committed. */
class StaleReceipt extends Error {}

export async function push(log: Log, rules: Rules, key: ReturnType<typeof receiptKey>, writes: Write[]): Promise<PushResult> {
  const deadline = elapsedMs() + DURATION_MS_MAX;
  for (let attempt = 0; ; attempt++) {
    try {
      const [receipt] = await log.store.get([key]);
      return await new Push(log, rules, key, receiptOf(receipt)).run(writes, deadline);
    } catch (error) {
      if (!(error instanceof StaleReceipt) || attempt > writes.length) throw error;
    }
  }
}

class Push {
  /** The stored receipt, plus the rejections that follow it. */
  #receipt: PushResult;
  /** The items that rejected writes would have changed. */
  readonly #tainted = new Set<string>();
  /** It shrinks after a failure, so that many rejections do not take quadratic time. */
  #batchLength = WRITE_ACTIONS_MAX;

  constructor(
    private readonly log: Log,
    private readonly rules: Rules,
    private readonly key: ReturnType<typeof receiptKey>,
    private stored: PushResult,
  ) {
    this.#receipt = stored;
  }

  async run(writes: Write[], deadline: number): Promise<PushResult> {
    const rejected: PushResult['rejected'][number][] = [];
    let through = 0;
    for (const [index, write] of writes.entries()) {
      if (write.seq > this.#receipt.through && through > 0 && elapsedMs() > deadline) break;
      while (write.seq > this.#receipt.through) {
        const error = this.#dependencyError(write) ?? write.error;
        if (error) this.#reject(write, error);
        else await this.#execute(this.#batch(writes.slice(index, index + this.#batchLength)));
      }
      // The receipt lacks a dependant that a clone of the replica has rejected without sending it.
      const error = this.#receipt.rejected.find(({ seq }) => seq === write.seq) ?? this.#dependencyError(write);
      through = write.seq;
      if (!error) continue;
      rejected.push({ seq: write.seq, ...error });
      for (const { id } of write.written) this.#tainted.add(id);
    }
    await this.#storeRejections();
    return { through, rejected };
  }

  #dependencyError({ used }: Write): SyncError | undefined {
    return used.some(({ id }) => this.#tainted.has(id)) ? DEPENDENCY_REJECTED : undefined;
  }

  #reject({ seq }: Write, error: SyncError): true {
    this.#receipt = { through: seq, rejected: [...this.#receipt.rejected, rejectionOf(seq, error)] };
    this.#batchLength = 1;
    return true;
  }

  /** The leading writes of distinct items that fit one transaction. */
  #batch(writes: Write[]): Write[] {
    const [items, partitions] = [new Set<string>(), new Set<string>()];
    const end = writes.findIndex((write) => {
      if (write.error || this.#dependencyError(write) || write.used.some(({ id }) => items.has(id))) return true;
      for (const { id } of write.used) items.add(id);
      for (const { partition } of write.written) partitions.add(partition.id);
      return items.size + 2 * partitions.size > WRITE_ACTIONS_MAX;
    });
    return end < 0 ? writes : writes.slice(0, end);
  }

  /** Commits leading writes of the batch, rejects the first one, or shortens the next batch. */
  async #execute(batch: Write[]): Promise<true> {
    let decision = await this.rules.authorize(batch);
    let validated: string[] = [];
    const validate = async () => {
      if (!this.rules.options.validate || !Array.isArray(decision)) return;
      const [writes, images] = await this.#readImages(decision);
      const serialized = images.map((image) => JSON.stringify(image ?? null));
      decision = serialized.every((text, index) => text === validated[index])
        ? writes
        : await this.rules.validate(writes, serialized);
      validated = serialized;
    };
    // A slow rule holds the lock only if its items have changed meanwhile.
    await validate();
    if (!Array.isArray(decision)) return this.#reject(batch[0]!, decision);
    const keys = decision.flatMap(({ written }) => written);
    return this.log.transact(keys, async (heads) => {
      await validate();
      return Array.isArray(decision) ? this.#commit(heads, decision) : this.#reject(batch[0]!, decision);
    });
  }

  /** The leading writes whose items one transaction can read, but at least one. That bounds the memory of a batch. */
  async #readImages(batch: Write[]): Promise<[Write[], Image[]]> {
    const images: Image[] = [];
    for await (const part of this.log.store.read(batch.flatMap(({ used }) => used))) {
      if (images.push(...part) >= batch[0]!.used.length) break;
    }
    const owners = batch.flatMap(({ used }, index) => used.map(() => index));
    return [batch.slice(0, owners[images.length]), images];
  }

  async #commit(heads: Heads, batch: Write[]): Promise<true | undefined> {
    const keys = batch.flatMap(({ written }) => written);
    try {
      this.#batchLength = Math.min(2 * this.#batchLength, WRITE_ACTIONS_MAX);
      return await this.#append(heads, keys, batch);
    } catch (error) {
      const verdict = verdictOf(error, batch.flatMap(({ actions }) => actions).length);
      if (!verdict) throw error;
      this.#batchLength = Math.ceil(batch.length / 2);
      if (batch.length > 1) return true;
      if (reasonsOf(error).length > 0) return this.#reject(batch[0]!, verdict);
      // The error names no action. It is the write's only if unstored rejections did not add to its size, and the server's own actions
      // succeed without it.
      if (this.#receipt !== this.stored) return this.#append(heads, [], []);
      this.#reject(batch[0]!, verdict);
      const isStored = await this.#append(heads, keys, []);
      this.#receipt = this.stored;
      return isStored;
    }
  }

  async #storeRejections(): Promise<void> {
    if (this.#receipt !== this.stored) await this.log.transact([], (heads) => this.#append(heads, [], []));
  }

  async #append(heads: Heads, keys: readonly ItemKey[], batch: Write[]): Promise<true | undefined> {
    const receipt = { ...this.#receipt, through: batch.at(-1)?.seq ?? this.#receipt.through };
    const actions = batch.flatMap((write) => write.actions);
    try {
      const isCommitted = await this.log.append(heads, keys, [...actions, updateReceipt(this.key, receipt, this.stored)]);
      if (isCommitted) this.stored = this.#receipt = receipt;
      return isCommitted;
    } catch (error) {
      throw isConditionFailure(reasonsOf(error)[actions.length]) ? new StaleReceipt() : error;
    }
  }
}
