// Sends the outbox in order, and learns the outcomes of its writes from responses and receipts.
import {
  byteLength,
  type Envelope,
  LOST_WRITE,
  MESSAGE_BYTES_MAX,
  type PullResult,
  type Push,
  type PushResult,
  RECEIPTS_MAX,
  type ReceiptRequest,
  type SyncError,
  VERDICTS,
  WRITER_WRITES_MAX,
} from '../protocol.js';
import { check, type Exchange } from './exchange.js';
import type { Failures } from './failures.js';
import type { Outcome, Write } from './outbox.js';
import type { ReplicaStore } from './store.js';

const WITHDRAWN: SyncError = { name: 'WithdrawnException', message: 'The application has withdrawn the write' };

/** By writer. */
export type Receipts = ReadonlyMap<string, PushResult>;
type Entry = [id: string, write: Write];

function checkResult({ through, rejected }: PushResult): void {
  check(Number.isInteger(through) && through >= 0);
  check(rejected.every(({ seq, name, message }) => seq <= through && VERDICTS.includes(name) && typeof message === 'string'));
}

export function receiptsOf(writers: readonly ReceiptRequest[], { receipts }: PullResult): Receipts {
  receipts.forEach(checkResult);
  return new Map(receipts.map((receipt, at) => [writers[at]!.writer, receipt]));
}

/** Looks up the outcomes of writes that a result has passed. */
function outcomesOf({ rejected }: PushResult): (write: Write) => Outcome {
  const errors = new Map(rejected.map(({ seq, name, message }) => [seq, { name, message }]));
  return ({ seq, isWithdrawn }) => (errors.has(seq) && isWithdrawn ? WITHDRAWN : (errors.get(seq) ?? null));
}

/** The pushes of one round. */
export class Pusher {
  /** Whether a write is stuck, so that the server may have it without the replica knowing. */
  isStuck = false;
  /** The error of a request that the server has processed. */
  lostResponse: unknown;
  #bytesMax = MESSAGE_BYTES_MAX;
  #hasLostWrites = false;
  /** The last accepted write that is pending. */
  #accepted: Write | undefined;
  /** The id of the last write that has failed in a message of its own. */
  #suspect: string | undefined;

  constructor(
    private readonly store: ReplicaStore,
    private readonly envelope: () => Envelope,
    private readonly exchange: Exchange,
    private readonly failures: Failures,
  ) {}

  /** Gets an outcome for every write that exists now, and so for every write that was ever sent, unless one is stuck. */
  async push(): Promise<void> {
    const { store, failures } = this;
    const { outbox, session } = store;
    await session.whenExecuted();
    const { accepted, open } = outbox.classify();
    let due = [...open.keys()];
    const known = new Set([...accepted.keys(), ...due]);
    this.#accepted = [...accepted.values()].at(-1);
    const refresh = (): string[] => {
      const { accepted, open } = outbox.classify();
      this.#accepted = [...accepted.values()].at(-1);
      return [...open.keys()].filter((id) => known.has(id));
    };
    // The server must not apply a write that a crash could still remove here.
    await session.flush();
    while (due.length > 0 && !failures.isWaiting(due[0]!)) {
      const sent = this.#nextMessage(due);
      let outcomes: Outcome[];
      try {
        outcomes = await this.#send(sent);
      } catch (error) {
        await this.#diagnose(sent, error);
        due = refresh();
        continue;
      }
      await store.exclusive(() =>
        store.commit(() => outcomes.map((outcome, at) => outbox.outcomes.set(sent[at]![0], outcome))),
      );
      failures.delete(due[0]!);
      this.#accepted = sent[outcomes.length - 1]![1];
      due = outcomes.some(Boolean) ? refresh() : due.slice(outcomes.length);
    }
    this.isStuck = due.length > 0;
  }

  get #after(): Push['after'] {
    return this.#accepted && { writer: this.#accepted.writer, seq: this.#accepted.seq };
  }

  #nextMessage(due: readonly string[]): Entry[] {
    const { writes } = this.store.outbox;
    const sent: Entry[] = [];
    const { writer } = writes.get(due[0]!)!;
    let bytes = byteLength(JSON.stringify({ ...this.envelope(), push: { writer, writes: [], after: this.#after } }));
    for (const id of due) {
      const write = writes.get(id)!;
      const [last, { isWithdrawn }] = sent.at(-1) ?? ['', write];
      bytes += writes.bytesOf(id);
      // The server does not know the items of a withdrawn write, so it could not reject the dependants.
      const isApart = write.writer !== writer || (isWithdrawn && !write.isWithdrawn) || this.failures.has(last);
      if (last && (isApart || bytes > this.#bytesMax)) break;
      sent.push([id, write]);
    }
    return sent;
  }

  /** The outcomes of the first writes. */
  #send(sent: readonly Entry[]): Promise<Outcome[]> {
    const writes = sent.map(([, { seq, version, actions, isWithdrawn }]) => ({
      seq,
      version,
      actions: isWithdrawn ? [] : actions,
    }));
    return this.exchange({ push: { writer: sent[0]![1].writer, writes, after: this.#after } }, ({ push }) => {
      checkResult(push);
      const count = sent.findIndex(([, { seq }]) => seq === push.through) + 1;
      const outcomeOf = outcomesOf(push);
      const outcomes = sent.slice(0, count).map(([, write]) => outcomeOf(write));
      check(count > 0 && outcomes.filter(Boolean).length === push.rejected.length);
      return outcomes;
    });
  }

  /** If a small request passes, the message was refused: it is halved, down to the write that is stuck. @throws `error` otherwise */
  async #diagnose(sent: readonly Entry[], error: unknown): Promise<void> {
    if (['UnauthorizedException', 'UpgradeRequiredException'].includes(Object(error).name)) throw error;
    const writers = this.writers(true);
    const probe = this.exchange({ pull: [], writers }, ({ pull }) => receiptsOf(writers, pull));
    const receipts = await probe.catch(() => Promise.reject(error));
    if ((await this.apply(receipts)) || Object(error).name === LOST_WRITE) {
      // A server that keeps losing writes must not keep the round busy.
      if (this.#hasLostWrites) throw error;
      this.#hasLostWrites = true;
      return;
    }
    const { outbox } = this.store;
    const { open } = outbox.classify();
    const [[first], [last]] = [sent[0]!, sent.at(-1)!];
    if (!open.has(first)) {
      this.failures.delete(first);
      if (!open.has(last)) this.lostResponse ??= error;
    } else if (sent.length === 1) {
      // One failure may be transient, so the write is resent before it counts as stuck.
      if (this.#suspect === first || this.failures.has(first)) this.failures.add(first, error);
      this.#suspect = first;
    } else this.#bytesMax = sent.reduce((sum, [id]) => sum + outbox.writes.bytesOf(id), 0) / 2;
  }

  /** The receipts to request: for the writes that may have been sent, and to confirm the accepted ones. */
  writers(isInDoubt = this.isStuck): ReceiptRequest[] {
    const { accepted, open } = this.store.outbox.classify();
    const from = new Map<string, number>();
    // A writer is sent only after the earlier ones have their outcomes.
    for (const { writer, seq } of isInDoubt ? open.values() : [])
      if (!from.has(writer) && from.size < RECEIPTS_MAX / 2) from.set(writer, seq);
    // A receipt without the rejections of a writer's open writes would accept them.
    const firstOpen = new Map([...open.values()].reverse().map(({ writer, seq }) => [writer, seq]));
    for (const { writer } of [...accepted.values()].reverse())
      if (!from.has(writer)) from.set(writer, firstOpen.get(writer) ?? WRITER_WRITES_MAX);
    return [...from].slice(0, RECEIPTS_MAX).map(([writer, from]) => ({ writer, from }));
  }

  /** Stores what receipts say. Returns whether the server has lost an accepted write, which is then sent again. */
  async apply(receipts: Receipts | undefined): Promise<boolean> {
    const { store } = this;
    const { outbox } = store;
    if (!receipts?.size) return false;
    const lookups = new Map([...receipts].map(([writer, receipt]) => [writer, outcomesOf(receipt)]));
    return store.exclusive(async () => {
      const learned = new Map<string, Outcome>();
      const { accepted } = outbox.classify((write, id) => {
        if (write.seq <= (receipts.get(write.writer)?.through ?? 0)) learned.set(id, lookups.get(write.writer)!(write));
        return learned.get(id);
      });
      const lost = [...accepted]
        .filter(([, { writer, seq }]) => seq > (receipts.get(writer)?.through ?? seq))
        .map(([id]) => id);
      if (learned.size + lost.length === 0) return false;
      await store.commit(() => {
        for (const [id, outcome] of learned) outbox.outcomes.set(id, outcome);
        for (const id of lost) outbox.outcomes.delete(id);
      });
      return lost.length > 0;
    });
  }

  /** The partitions of which a pull with these receipts may or may not reflect a stuck write, or one behind it. */
  uncertainPartitions(receipts: Receipts | undefined): Set<string> {
    const { outbox } = this.store;
    const { open } = outbox.classify();
    const [first] = open.values();
    return outbox.partitionsOf(this.isStuck && first && !receipts?.has(first.writer) ? open : []);
  }
}
