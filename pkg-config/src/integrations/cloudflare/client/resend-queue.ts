// Resends the batches that an object has rejected in the order in which they were sent, because rejections can arrive in any order.
import { isWorkerd } from '../../../base/workerd.js';
import { Turn } from '../../../kv/turn.js';

/** A batch that the object may not have executed. */
export interface Unconfirmed {
  /** In workerd, the turn in which it was sent. */
  readonly turn: Turn | undefined;
  /** Set once it is rejected. */
  resend: (() => void) | undefined;
}

export class ResendQueue {
  readonly #batches: Unconfirmed[] = [];
  #turn: Turn | undefined;

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  add(): Unconfirmed {
    if (isWorkerd && !this.#turn?.isCurrent) this.#turn = new Turn();
    this.#turn?.retain();
    const batch = { turn: this.#turn, resend: undefined };
    this.#batches.push(batch);
    return batch;
  }

  /** @param resend undefined unless the batch was rejected */
  settle(batch: Unconfirmed, resend: (() => void) | undefined): void {
    batch.resend = resend;
    if (resend === undefined || this.#batches[0] === batch) this.#remove(batch);
    else this.#overtakeIfHeld(this.#batches.indexOf(batch));
  }

  #remove(batch: Unconfirmed): void {
    const at = this.#batches.indexOf(batch);
    if (at < 0) return;
    do {
      const { turn, resend } = this.#batches.splice(at, 1)[0]!;
      turn?.release();
      resend?.();
    } while (at === 0 && this.#batches[0]?.resend !== undefined);
    this.#overtakeIfHeld(at);
  }

  /**
   * A batch inside a critical section would wait for ever for one from outside. If the section holds back its predecessor, it holds back all
   * earlier batches too. Call this only after an event of the batch or its predecessor, or it could detect a section that began after both.
   */
  #overtakeIfHeld(at: number): void {
    const [previous, batch] = [this.#batches[at - 1], this.#batches[at]];
    if (batch?.resend === undefined || previous?.turn === undefined || previous.turn === batch.turn) return;
    void batch.turn!.holdsBack(previous.turn).then((isHeld) => isHeld && this.#remove(batch));
  }
}
