// A leader that has lost IndexedDB for good may have the only engine, so it resigns only when a follower has shown that its own storage works.
// Workers reconnect by themselves from Safari 27, so this file can go with the support for earlier versions.
// See "A lost network process" in docs/internals/ownership.md.
import { backgroundTimeout } from '../../base/host-timers.js';
import { isServerLost } from '../../base/webkit.js';
import type { FailoverBackend } from '../remote/failover.js';

/** The pause between offers. One may be lost, or declined, and a follower's own storage may recover. */
const OFFER_MS = 5_000;

/** A follower's offers to replace such a leader. */
export class Standby {
  /** Whether the latest check, which was recent, has ended with an offer. */
  hasOffered = false;
  #check: Promise<void> | undefined;

  /** `offer` rejects if this tab's storage fails too. */
  constructor(
    private readonly backend: FailoverBackend,
    private readonly offer: () => Promise<void>,
  ) {}

  /** Undefined unless the leader reports that error. Otherwise it resolves when this tab has made its offer, or cannot. */
  check(): Promise<void> | undefined {
    const { backend } = this;
    if (backend.events.state === 'saved' || !backend.hasOwner) return undefined;
    const { error, readError } = backend.storageState();
    if (![error, readError].some(isServerLost)) return undefined;
    this.#check ??= this.#attempt();
    return this.#check;
  }

  async #attempt(): Promise<void> {
    this.hasOffered = await this.offer().then(
      () => true,
      () => false,
    );
    backgroundTimeout(() => {
      this.#check = undefined;
      this.hasOffered = false;
    }, OFFER_MS);
  }
}
