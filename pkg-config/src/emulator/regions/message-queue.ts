// The messages in flight from one region to another. All operations take constant time on average, however long the link has been cut.

export interface Message {
  readonly due: number;
  /** Its part of the replication backlog. */
  readonly oldest: number;
  deliver(): void;
}

export class MessageQueue {
  /** The newer messages, in order, and the lowest `oldest` among them. */
  #back: Message[] = [];
  #backOldest = Number.POSITIVE_INFINITY;
  /** The older messages in reverse order, each with the lowest `oldest` among itself and the later ones here. */
  readonly #front: { readonly message: Message; readonly oldest: number }[] = [];

  get first(): Message | undefined {
    return this.#front.at(-1)?.message ?? this.#back[0];
  }

  get last(): Message | undefined {
    return this.#back.at(-1) ?? this.#front[0]?.message;
  }

  /** The lowest `oldest` of all messages; infinite without any. */
  get oldest(): number {
    return Math.min(this.#backOldest, this.#front.at(-1)?.oldest ?? Number.POSITIVE_INFINITY);
  }

  push(message: Message): void {
    this.#back.push(message);
    this.#backOldest = Math.min(this.#backOldest, message.oldest);
  }

  shift(): Message | undefined {
    if (this.#front.length === 0) {
      let oldest = Number.POSITIVE_INFINITY;
      for (const message of this.#back.reverse()) {
        oldest = Math.min(oldest, message.oldest);
        this.#front.push({ message, oldest });
      }
      this.#back = [];
      this.#backOldest = Number.POSITIVE_INFINITY;
    }
    return this.#front.pop()?.message;
  }
}
