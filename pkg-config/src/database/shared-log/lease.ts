// Excludes the other instances of a shared store. A lease is a record in the database, so the log orders its changes with all writes. It is
// renewed only while it has users. See "Leases" in docs/internals/shared-storage.md.
// biome-ignore lint/style/noRestrictedImports: the heartbeat of a lease ends with its holder.
import { backgroundTimeout, clearHostTimeout, elapsedMs } from '../../base/host-timers.js';
import { ageMs, currentMoment, type Moment } from '../../base/moment.js';
import type { Engine } from '../engine/engine.js';
import type { Mutex } from '../streams/mutex.js';
import type { SharedBackend } from './backend.js';
import { randomId } from './keys.js';

const LEASE_MS = 15_000;
const RENEWAL_MS = LEASE_MS / 3;
const CHECK_MS = 1_000;

export class Lease implements Mutex {
  /** Wraps each change of the record. */
  aroundChange = (_engine: Engine, change: () => void): void => change();
  /** The record is the name of a subscription to this source, which is no table name or ARN. */
  readonly #source: string;
  readonly #holder = randomId();
  #renewals = 0;
  #tenures = 0;
  /** The last committed renewal. */
  #renewedAt: Moment | undefined;
  /** The record of another holder, and when this instance first saw it. */
  #observed: { readonly record: string; readonly since: number } | undefined;
  #claiming: Promise<void> | undefined;
  #timer: ReturnType<typeof backgroundTimeout> | undefined;
  #users = 0;
  #isClosed = false;

  constructor(
    private readonly backend: SharedBackend,
    name: string,
  ) {
    this.#source = `#lease/${name}`;
  }

  /** NaN, which equals no tenure, unless the lease is held. */
  get tenure(): number {
    return this.#age < LEASE_MS ? this.#tenures : Number.NaN;
  }

  /** Whether the last claim has succeeded, however long ago. */
  get isClaimed(): boolean {
    return this.#renewedAt !== undefined;
  }

  get #age(): number {
    return ageMs(this.#renewedAt);
  }

  /** Whether no other instance has taken over in an engine's state. */
  isOwnIn(engine: Engine): boolean {
    return this.#read(engine)?.startsWith(`${this.#holder}-`) === true;
  }

  /** @throws if the storage fails */
  async acquire(): Promise<boolean> {
    if (this.#users++ === 0) this.#keepAlive();
    await this.#claim();
    return this.#age < LEASE_MS;
  }

  async release(): Promise<void> {
    if (--this.#users > 0) return;
    clearHostTimeout(this.#timer);
    if (this.#isClosed) await this.close();
  }

  /** Removes the record after its last user. If that fails, the lease expires. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#users > 0 || this.#renewals === 0) return;
    const remove = (engine: Engine) => this.isOwnIn(engine) && this.#write(engine, undefined);
    // A Worker request must not end during a renewal.
    await Promise.allSettled([this.#claiming, this.backend.commit(remove)]);
  }

  #keepAlive(): void {
    this.#timer = backgroundTimeout(() => {
      if (!this.backend.isOpen) return;
      this.#keepAlive();
      if (this.#renewedAt !== undefined) this.#claim().catch(() => {});
    }, CHECK_MS);
  }

  /** Takes or renews the lease, unless that was done recently. */
  async #claim(): Promise<void> {
    if (this.#age < RENEWAL_MS) return;
    this.#claiming ??= this.#commitClaim().finally(() => {
      this.#claiming = undefined;
    });
    await this.#claiming;
  }

  async #commitClaim(): Promise<void> {
    const claim = (engine: Engine): Moment | undefined => {
      if (!this.isOwnIn(engine)) {
        this.#tenures += 1;
        if (!this.#isFree(this.#read(engine))) return undefined;
      }
      const now = currentMoment();
      this.#write(engine, `${this.#holder}-${++this.#renewals}-${now.date + LEASE_MS}`);
      return now;
    };
    // Queued writes can wait for merges for longer than a lease lasts.
    this.#renewedAt = await this.backend.commit(claim, { skipsQueue: this.isClaimed });
  }

  /** The expiry time serves instances that cannot wait for a whole lease. The observation covers a holder whose clock was ahead. */
  #isFree(record: string | undefined): boolean {
    if (record === undefined) return true;
    if (this.#observed?.record !== record) this.#observed = { record, since: elapsedMs() };
    return Date.now() > Number(record.split('-')[2]) || elapsedMs() - this.#observed.since > LEASE_MS;
  }

  #read(engine: Engine): string | undefined {
    return engine.subscriptions('list', this.#source, '', [], [])[0];
  }

  #write(engine: Engine, record: string | undefined): void {
    const previous = this.#read(engine);
    this.aroundChange(engine, () => {
      if (previous !== undefined) engine.subscriptions('remove', this.#source, previous, [], []);
      if (record !== undefined) engine.subscriptions('open', this.#source, record, [], []);
    });
  }
}
