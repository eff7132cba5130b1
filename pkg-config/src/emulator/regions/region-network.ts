// The network between regions: messages take time, arrive in order, and wait where the way is cut.
import { type Random, splitmix32 } from '../../base/random.js';
import type { JointClock } from './joint-clock.js';
import { MessageQueue } from './message-queue.js';

/** The network between regions. */
export interface RegionNetworkOptions {
  /** The minimum and maximum one-way latency, in milliseconds. Initially `[0, 0]`. */
  latencyMs?: [min: number, max: number];
}

interface Way {
  readonly messages: MessageQueue;
  isCut: boolean;
  /** Nothing arrives before any of these times. */
  readonly holds: Set<{ readonly until: number }>;
}

/** When the first message of a link arrives. */
function firstDue({ messages, holds }: Way): number {
  let { due } = messages.first!;
  for (const { until } of holds) due = Math.max(due, until);
  return due;
}

export class RegionNetwork {
  readonly #clock: JointClock;
  readonly #ways = new Map<string, Way>();
  #latencyMs: readonly [number, number] = [0, 0];
  readonly #random: Random;

  constructor(clock: JointClock, seed: number) {
    this.#clock = clock;
    this.#random = splitmix32(seed);
  }

  setLatency(latencyMs: readonly [number, number]): void {
    this.#latencyMs = latencyMs;
  }

  /** Whether nothing is on its way, but for what is cut off. */
  get isQuiet(): boolean {
    return [...this.#ways.values()].every(({ messages, isCut }) => isCut || messages.first === undefined);
  }

  /** The lowest `oldest` among the messages in flight, also on links that are cut; infinite without any. */
  get oldest(): number {
    return Math.min(...[...this.#ways.values()].map(({ messages }) => messages.oldest));
  }

  send(from: string, to: string, oldest: number, deliver: () => void): void {
    const way = this.#way(from, to);
    const [least, most] = this.#latencyMs;
    const due = this.#clock.now() + least + (this.#random() / 2 ** 32) * (most - least);
    // No message overtakes another one.
    way.messages.push({ due: Math.max(due, way.messages.last?.due ?? 0), oldest, deliver });
    this.#arrive(way, false);
  }

  cut(from: string, to: string): void {
    this.#way(from, to).isCut = true;
  }

  /** Delays the messages of a link until `ms` from now, or until the returned function is called. */
  hold(from: string, to: string, ms: number): () => void {
    const way = this.#way(from, to);
    const hold = { until: this.#clock.now() + ms };
    way.holds.add(hold);
    return () => {
      way.holds.delete(hold);
      this.#arrive(way, false);
    };
  }

  heal(): void {
    for (const way of this.#ways.values()) {
      way.isCut = false;
      this.#arrive(way, false);
    }
  }

  /** Delivers the messages that are due, without waiting for the clock's timer. */
  deliverDue(): void {
    for (const way of this.#ways.values()) this.#arrive(way, false);
  }

  /** Resolves when everything has arrived that is not cut off. A virtual clock moves as far as that takes. */
  async quiet(): Promise<void> {
    while (!this.isQuiet) {
      for (const way of this.#ways.values()) this.#arrive(way, true);
      await new Promise<void>((resolve) => {
        const [next] = [...this.#ways.values()]
          .filter(({ isCut, messages }) => !isCut && messages.first !== undefined)
          .map(firstDue)
          .sort((one, other) => one - other);
        if (next === undefined) resolve();
        else this.#clock.meet({}, next, true, resolve);
      });
    }
  }

  #way(from: string, to: string): Way {
    const name = `${from} ${to}`;
    const known = this.#ways.get(name) ?? { messages: new MessageQueue(), isCut: false, holds: new Set() };
    this.#ways.set(name, known);
    return known;
  }

  /** Delivers what is due, and comes back for the next message. */
  #arrive(way: Way, needed: boolean): void {
    const { messages } = way;
    while (!way.isCut && messages.first !== undefined && firstDue(way) <= this.#clock.now()) messages.shift()!.deliver();
    if (way.isCut || messages.first === undefined) this.#clock.cancel(way);
    else this.#clock.meet(way, firstDue(way), needed, () => this.#arrive(way, needed));
  }
}
