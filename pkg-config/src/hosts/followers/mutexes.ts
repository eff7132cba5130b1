// The mutexes of exclusive subscriptions. The owner grants them per connection, so they end with their holder.
import { deadlineTimer, delay } from '../../base/host-timers.js';
import type { Mutex } from '../../database/streams/mutex.js';
import type { Message } from './link.js';

type Send = (message: Message) => void;

/** A new owner grants nothing for so long, so that handlers which are still running can reclaim their mutexes. */
const GRACE_MS = 250;
/** The subscription then retries, with a read that replaces an unresponsive owner. */
const GRANT_TIMEOUT_MS = 2_000;

/** The owner's side. A holder is identified by the function that responds to it. */
export class MutexTable {
  readonly #holders = new Map<unknown, Send>();
  #grace: Promise<void> | undefined;

  async receive({ kind, name, number }: Message, holder: Send): Promise<void> {
    if (kind !== 'reclaim') {
      this.#grace ??= delay(GRACE_MS);
      await this.#grace;
    }
    const isGranted = (this.#holders.get(name) ?? holder) === holder;
    if (isGranted && kind === 'release') this.#holders.delete(name);
    else if (isGranted) this.#holders.set(name, holder);
    if (kind === 'acquire') holder({ kind: 'grant', number, isGranted });
  }

  async releaseAll(holder: Send): Promise<void> {
    await this.#grace;
    for (const [name, other] of this.#holders) if (other === holder) this.#holders.delete(name);
  }
}

/** A handle's side, also in the owner. */
export class MutexClient {
  #send: Send | undefined;
  #tenure = 0;
  #lastNumber = 0;
  readonly #users = new Map<string, number>();
  readonly #held = new Set<string>();
  readonly #waiting = new Map<unknown, (isGranted: boolean) => void>();

  /** Switches to another owner, or to none. */
  connect(send: Send | undefined): void {
    this.#send = send;
    this.#tenure += 1;
    for (const settle of this.#waiting.values()) settle(false);
    for (const name of this.#held) send?.({ kind: 'reclaim', name });
  }

  readonly receive: Send = ({ number, isGranted }) => this.#waiting.get(number)?.(isGranted === true);

  mutex(name: string): Mutex {
    const tenure = () => this.#tenure;
    return {
      get tenure() {
        return tenure();
      },
      acquire: () => this.#acquire(name),
      release: () => this.#release(name),
    };
  }

  #acquire(name: string): Promise<boolean> {
    this.#users.set(name, (this.#users.get(name) ?? 0) + 1);
    const number = ++this.#lastNumber;
    return new Promise((resolve) => {
      const cancel = deadlineTimer(() => settle(false), GRANT_TIMEOUT_MS);
      const settle = (isGranted: boolean): void => {
        cancel();
        this.#waiting.delete(number);
        if (isGranted) this.#held.add(name);
        resolve(isGranted);
      };
      this.#waiting.set(number, settle);
      this.#send?.({ kind: 'acquire', name, number });
    });
  }

  #release(name: string): void {
    const users = this.#users.get(name)! - 1;
    if (users > 0) return void this.#users.set(name, users);
    this.#users.delete(name);
    this.#held.delete(name);
    this.#send?.({ kind: 'release', name });
  }
}
