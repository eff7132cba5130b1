// Executes one writer's writes exactly once, in order.
import { elapsedMs } from '../../../base/host-timers.js';
import {
  type Action,
  DEPENDENCY_REJECTED,
  LOST_WRITE,
  type PushResult,
  type SyncError,
  WRITE_ACTIONS_MAX,
} from '../protocol.js';
import { isConditionFailure, isConflict, RequestError, reasonsOf, retryConflicts, verdictOf } from './errors.js';
import type { Heads, Log } from './log.js';
import type { readPush, Write } from './reader.js';
import { receiptKey, receiptOf, rejectionOf, updateReceipt } from './records.js';
import type { Decision, Rules } from './rules.js';
import type { Image } from './store.js';
import type { ItemKey } from './tables.js';
import { type Failure, failureOf, type Transformed } from './transform.js';

/** A longer push responds with its progress, before the client's timeout. */
const DURATION_MS_MAX = 5000;

/** The receipt's condition failed: a repeat of the push or of one of its transactions has committed. */
class StaleReceipt extends Error {}

/** The items that a write changes, and their tables: what {@link Rules.readsOf} may overlap with. */
const changesOf = ({ written, foreign }: Transformed): string[] => [
  ...written.flatMap(({ id, TableName }) => [id, TableName]),
  ...(foreign?.tables ?? []),
];

/** @param report gets an error that ends the push after some progress */
export async function push(
  log: Log,
  rules: Rules,
  { writer, writes, after }: ReturnType<typeof readPush>,
  report: (error: unknown) => void,
): Promise<PushResult> {
  const deadline = elapsedMs() + DURATION_MS_MAX;
  const key = receiptKey(rules.user.id, writer);
  const keys = after && after.writer !== writer ? [key, receiptKey(rules.user.id, after.writer)] : [key];
  for (let attempt = 0; ; attempt++) {
    try {
      const receipts = (await log.store.get(keys)).map(receiptOf);
      if (after && receipts.at(-1)!.through < after.seq)
        throw new RequestError(409, LOST_WRITE, 'The server has lost an earlier write of the replica');
      return await new Push(log, rules, key, receipts[0]!).run(writes, deadline, report);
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
  #batchLength: number;

  constructor(
    private readonly log: Log,
    private readonly rules: Rules,
    private readonly key: ReturnType<typeof receiptKey>,
    private stored: PushResult,
  ) {
    this.#receipt = stored;
    // Reads for a long batch could use up the capacity before the first write commits.
    this.#batchLength = rules.context.hasRead ? 1 : WRITE_ACTIONS_MAX;
  }

  async run(writes: Write[], deadline: number, report: (error: unknown) => void): Promise<PushResult> {
    const rejected: PushResult['rejected'][number][] = [];
    const failures: unknown[] = [];
    const fail = (error: unknown) => {
      if (error instanceof StaleReceipt) throw error;
      failures.push(error);
    };
    let count = 0;
    for (const write of writes) {
      if (write.seq > this.#receipt.through && count > 0 && elapsedMs() > deadline) break;
      while (write.seq > this.#receipt.through && failures.length === 0) {
        const error = this.#dependencyError(write) ?? write.error;
        if (error) this.#reject(write, error);
        else await this.#advance(writes.slice(count, count + this.#batchLength)).catch(fail);
      }
      if (write.seq > this.#receipt.through) break;
      count++;
      // The receipt lacks a dependant that a clone of the replica has rejected without sending it.
      const error = this.#receipt.rejected.find(({ seq }) => seq === write.seq) ?? this.#dependencyError(write);
      if (!error) continue;
      rejected.push({ seq: write.seq, ...error });
      for (const { id } of write.written) this.#tainted.add(id);
    }
    await this.#storeRejections().catch(fail);
    const last = writes
      .slice(0, count)
      .filter(({ seq }) => seq <= this.stored.through)
      .at(-1);
    if (!last) throw failures[0];
    if (failures.length > 0) report(failures[0]);
    return { through: last.seq, rejected: rejected.filter(({ seq }) => seq <= last.seq) };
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
  #batch(writes: Transformed[]): Transformed[] {
    const [items, partitions] = [new Set<string>(), new Set<string>()];
    let actions = 0;
    const end = writes.findIndex((write, index) => {
      const ids = write.used.map(({ id }) => id).concat(write.foreign?.items ?? []);
      if (index > 0 && ids.some((id) => items.has(id))) return true;
      for (const id of ids) items.add(id);
      for (const { partition } of write.written) partitions.add(partition.id);
      actions += write.actions.length;
      return actions + 2 * partitions.size > WRITE_ACTIONS_MAX;
    });
    return end < 0 ? writes : writes.slice(0, end);
  }

  /** The leading writes whose rules have read nothing that an earlier one changes. Alone, they would get the same decisions. */
  #independent(decision: Decision): Decision {
    if (!this.rules.context.hasRead || !Array.isArray(decision)) return decision;
    const changed = new Set<string>();
    const end = decision.findIndex((write) => {
      if (this.rules.readsOf(write).some((id) => changed.has(id))) return true;
      for (const id of changesOf(write)) changed.add(id);
      return false;
    });
    return end < 0 ? decision : decision.slice(0, end);
  }

  /** Commits leading writes, rejects the first one, or shortens the next batch. */
  async #advance(writes: Write[]): Promise<void> {
    const end = writes.findIndex((write) => write.error || this.#dependencyError(write));
    const batch = this.#batch(end < 0 ? writes : writes.slice(0, end));
    try {
      await retryConflicts(async () => {
        const outcome = await this.#execute(batch);
        return outcome === true || this.#attribute(batch[0]!, outcome);
      });
    } catch (error) {
      if (batch.length === 1 || error instanceof StaleReceipt || error instanceof RequestError) throw error;
      // The cause may be a later write, or a transaction that exceeds the capacity.
      this.#batchLength = Math.ceil(batch.length / 4);
    }
  }

  /** Resolves to the failure of the first write, if it has one. */
  async #execute(batch: Write[]): Promise<true | Failure> {
    let decision = await this.rules.authorize(batch);
    if (Array.isArray(decision) && this.rules.context.options.transform) {
      decision = await this.rules.transform(decision);
      if (Array.isArray(decision)) decision = this.#batch(decision);
    }
    let validated: string[] | undefined;
    const validate = async () => {
      decision = this.#independent(decision);
      if (!this.rules.context.options.validate || !Array.isArray(decision)) return;
      const [writes, images] = await this.#readImages(decision);
      const serialized = images.map((image) => JSON.stringify(image ?? null));
      const isUnchanged = validated && serialized.every((text, index) => text === validated![index]);
      decision = isUnchanged ? writes : this.#independent(await this.rules.validate(writes, serialized));
      validated = serialized;
    };
    // A slow rule holds the lock only if its items have changed meanwhile.
    await validate();
    if (!Array.isArray(decision)) return decision;
    const keys = decision.flatMap(({ written }) => written);
    return this.log.transact(keys, async (heads) => {
      await validate();
      return Array.isArray(decision) ? this.#commit(heads, decision, batch.length) : decision;
    });
  }

  /** Rejects the write if the failure is the client's. Resolves to undefined if `transform` must run again, because its condition has failed. */
  async #attribute(write: Write, { probe, ...error }: Failure): Promise<true | undefined> {
    const verdict = probe ? await this.#dryRun(probe) : error;
    if (verdict?.name === error.name) return this.#reject(write, verdict);
    if (error.name === 'ValidationException') throw new Error(`transform returned invalid actions: ${error.message}`);
    return undefined;
  }

  /** The verdict on actions, from a transaction whose last condition is always false. */
  async #dryRun(actions: readonly Action[]): Promise<SyncError | undefined> {
    if (actions.length === 0) return undefined;
    const never = { ...this.key, ConditionExpression: 'attribute_exists(seq) AND attribute_not_exists(seq)' };
    const error = await retryConflicts(() =>
      this.log.store.write([...actions, { ConditionCheck: never }]).catch((cause) => (isConflict(cause) ? undefined : cause)),
    );
    const CancellationReasons = reasonsOf(error).slice(0, actions.length);
    if (CancellationReasons.length > 0 && CancellationReasons.every(({ Code }) => Code === 'None')) return undefined;
    const verdict = verdictOf(
      CancellationReasons.length > 0 ? { message: error.message, CancellationReasons } : error,
      actions.length,
    );
    return verdict ?? Promise.reject(error);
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

  /** @param judged the number of writes that the rules were called for */
  async #commit(heads: Heads, batch: Transformed[], judged: number): Promise<true | Failure | undefined> {
    const keys = batch.flatMap(({ written }) => written);
    const first = batch[0]!;
    try {
      // A rule that reads what its write changes will probably do so for the next write too.
      const isSerial = this.rules.readsOf(first).some((id) => changesOf(first).includes(id));
      const length = batch.length < judged ? batch.length : this.#batchLength;
      this.#batchLength = isSerial ? 1 : Math.min(2 * length, WRITE_ACTIONS_MAX);
      return await this.#append(heads, keys, batch);
    } catch (error) {
      const verdict = verdictOf(error, batch.flatMap(({ actions }) => actions).length);
      if (!verdict) throw error;
      this.#batchLength = Math.ceil(batch.length / 2);
      if (batch.length > 1) return true;
      if (reasonsOf(error).length > 0) return failureOf(first, verdict);
      // The error names no action. It is the write's only if unstored rejections did not add to its size, and the server's own actions
      // succeed without it.
      if (this.#receipt !== this.stored) return this.#append(heads, [], []);
      if (first.probes) return failureOf(first, verdict);
      this.#reject(first, verdict);
      try {
        return await this.#append(heads, keys, []);
      } finally {
        this.#receipt = this.stored;
      }
    }
  }

  async #storeRejections(): Promise<void> {
    if (this.#receipt !== this.stored) await this.log.transact([], (heads) => this.#append(heads, [], []));
  }

  async #append(heads: Heads, keys: readonly ItemKey[], batch: Write[]): Promise<true | undefined> {
    const receipt = { ...this.#receipt, through: batch.at(-1)?.seq ?? this.#receipt.through };
    const actions = batch.flatMap((write) => write.actions);
    const transactions = batch.map(({ written }) => written);
    try {
      const all = [...actions, updateReceipt(this.key, receipt, this.stored)];
      const isCommitted = await this.log.append(heads, keys, all, transactions);
      if (isCommitted) this.stored = this.#receipt = receipt;
      return isCommitted;
    } catch (error) {
      throw isConditionFailure(reasonsOf(error)[actions.length]) ? new StaleReceipt() : error;
    }
  }
}
