// Withholds the results of a live GetItem while its item is unknown. Updates are differences, so the query then has to be reopened.
import { hostMicrotask } from '../../../base/host-timers.js';
import type { News } from '../../../database/client/live-query.js';
import type { Subscriber } from '../../../database/engine/backend.js';
import type { Session } from '../../../database/engine/session.js';
import { usesOf } from './item-uses.js';
import type { Knowledge } from './knowledge.js';

export class LiveGets {
  /** For each query with a withheld result, the function that reopens it if its item is known. */
  readonly #withheld = new Set<() => void>();

  constructor(
    private readonly session: Session,
    private readonly knowledge: Knowledge,
  ) {}

  open(request: unknown, subscriber: Subscriber, open: (subscriber: Subscriber) => () => void): () => void {
    const { knowledge } = this;
    const use = usesOf('GetItem', request)[0]!;
    let [isPresent, showsItem] = [false, false];
    const mayShow = (): boolean => {
      const address = knowledge.addressOf(use);
      // A revocation must take the item off the screen.
      const isRevoked = showsItem && !isPresent && knowledge.subscriptionOf(address)?.cursor === null;
      return isRevoked || knowledge.isKnown(address, isPresent);
    };
    const reopen = (): void => {
      if (!mayShow() || !this.#withheld.delete(reopen)) return;
      close();
      try {
        close = open(filter);
      } catch (error) {
        subscriber.fail(error);
      }
    };
    const filter: Subscriber = {
      read: (update, isFirst) => {
        isPresent = (this.session.decode(update) as News).Count > 0;
        if (isFirst) this.#withheld.delete(reopen);
        if (!this.#withheld.has(reopen) && mayShow()) {
          showsItem = isPresent;
          return subscriber.read(update, isFirst);
        }
        this.#withheld.add(reopen);
        hostMicrotask(reopen);
        return () => {};
      },
      fail: (error) => {
        this.#withheld.delete(reopen);
        subscriber.fail(error);
      },
    };
    let close = open(filter);
    return () => {
      this.#withheld.delete(reopen);
      close();
    };
  }

  /** It may be called within the engine. */
  review(): void {
    for (const reopen of this.#withheld) hostMicrotask(reopen);
  }

  stop(): void {
    this.#withheld.clear();
  }
}
