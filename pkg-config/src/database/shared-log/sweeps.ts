// Makes writes delete a slice of the expired items, because an engine may not live until its TTL timer. See "TTL" in
// docs/internals/shared-storage.md.
import { isVirtual } from '../../base/clock.js';
import { updateSweeps } from '../engine/schema-version.js';
import type { Session } from '../engine/session.js';
import type { Settings } from '../options/options.js';
import type { LoadedEngine } from './engines.js';
import { jobsOf, limit, OTHER_TABLES, type Rows, SweepSlice } from './sweep-slice.js';

/** The interval of an engine's own sweeps. */
const INTERVAL_MS = 5_000;
/** Each row may take a storage call. */
const ROWS = {
  perTable: 6,
  perWrite: 2,
  inFullStore: 256,
  /** For an engine's own sweeps in one Worker request. */
  perRequest: 100,
  /** For those of a process, until a commit. It doubles each time, because only a short life needs small steps. */
  perCommit: { first: 128, last: 1_024 },
};
/** A slice makes a commit more likely to lose its slot. This is half of the losses at which a write is throttled. */
const LOSSES_MAX = 8;

const add = (rows: Rows, table: string, count: number) => rows.set(table, (rows.get(table) ?? 0) + count);

export class Sweeps {
  #session!: Session;
  #loadedAt = 0;
  /** The tables that may have expired items, and when that was determined. */
  #due = new Set<string>();
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** Whether that rests on an engine that no commit has confirmed since. */
  #isTentative = false;
  /** The items that the current round writes, if a request has written. */
  #written: Rows | undefined;
  /** The items of earlier commits whose slice is not committed yet. */
  #owed: Rows | undefined;
  #losses = 0;
  /** The limit of the engine's own sweeps. */
  #ownRows: number | undefined;
  private readonly isEnabled: boolean;
  #isMakingRoom = false;
  /** Whether the engine waits for a schema version, and whether one has had this instance's. */
  #isPaused = false;
  #wasCurrent = false;

  /** In a Worker, a slice follows the commit of its writes, because it could use up the request's storage calls. */
  constructor(
    private readonly isRequestScoped: boolean,
    clock: Settings['clock'],
    private readonly committer: { readonly isBackfillDue: boolean },
  ) {
    // On a virtual clock, items expire only when it advances.
    this.isEnabled = !isVirtual(clock);
    if (isRequestScoped && this.isEnabled) this.#ownRows = ROWS.perRequest;
    // Any other clock may never reach the next step.
    else if (clock === 'real') this.#ownRows = ROWS.perCommit.first;
  }

  /** Whether a slice needs a round. */
  get isOwed(): boolean {
    return this.#owed !== undefined;
  }

  /** Continues on another engine. */
  use(session: Session): void {
    this.#session = session;
    this.#loadedAt = session.engine.now();
    if (this.#isTentative) this.#checkedAt = Number.NEGATIVE_INFINITY;
    this.renewLimit();
    this.#followVersion();
  }

  #followVersion(): void {
    if (!this.#session.isOpen) return;
    const policy = this.#session.use((engine) => updateSweeps(engine, this.#wasCurrent));
    this.#isPaused = policy?.maySweep === false;
    this.#wasCurrent ||= policy?.stored === 'current';
  }

  /** To be called when a Worker request starts to work. */
  renewLimit(): void {
    limit(this.#session, OTHER_TABLES, this.#ownRows);
  }

  /** After a commit in a process: continues the engine's own sweeps if they have used up their limit. */
  #continueSweeps(rows: number): void {
    if (!this.#session.isOpen || limit(this.#session, OTHER_TABLES, rows) > 0) return;
    this.#ownRows = rows < ROWS.perCommit.last ? 2 * rows : undefined;
    this.renewLimit();
    this.#session.resumeTtl();
  }

  /** Before a full store is reclaimed: whether a slice goes first. The two alternate. */
  makesRoom(): boolean {
    this.#isMakingRoom = !this.#isMakingRoom && this.#hasDue();
    if (this.#isMakingRoom) this.#owed ??= new Map();
    return this.#isMakingRoom;
  }

  /** To be called once before each commit. Starts the slice that belongs into it, if there is one. */
  beginRound(hasWrites: boolean): Promise<void> | undefined {
    this.#written = hasWrites ? this.#takeWritten() : undefined;
    const written = this.#owed ?? (this.isRequestScoped ? undefined : this.#written);
    if (written === undefined || this.#losses >= LOSSES_MAX || !this.#hasDue()) return undefined;
    const base = this.#isMakingRoom ? ROWS.inFullStore : ROWS.perTable;
    const limits: Rows = new Map();
    for (const [table, count] of written) if (this.#due.has(table)) limits.set(table, base + ROWS.perWrite * count);
    // Instances share no position, so they take the other tables at random.
    const others = [...this.#due].filter((table) => !limits.has(table));
    if (others.length > 0) limits.set(others[Math.floor(Math.random() * others.length)]!, base);
    this.#isTentative = true;
    return this.#slice(limits);
  }

  /** A round is `done` if it has committed, or had nothing to commit. */
  endRound(outcome: 'done' | 'lost' | 'failed', loaded?: LoadedEngine): void {
    const written = this.#written;
    this.#written = undefined;
    this.#losses = outcome === 'lost' ? this.#losses + 1 : 0;
    if (loaded?.slice === 'tooLarge') this.#losses = LOSSES_MAX;
    if (outcome !== 'lost') this.#owed = undefined;
    if (outcome !== 'done') return;
    if (this.#isPaused) this.#followVersion();
    if (loaded !== undefined && !this.isRequestScoped && this.#ownRows !== undefined) this.#continueSweeps(this.#ownRows);
    if (this.isRequestScoped && written !== undefined && this.#hasDue()) this.#owed = written;
    this.#isTentative = false;
  }

  #takeWritten(): Rows {
    const written: Rows = new Map();
    const lines = this.#session.useStored((engine) => engine.takeTtlWrites());
    for (const [, table, count] of lines.matchAll(/(\S+) (\d+)/g)) add(written, table!, Number(count));
    return written;
  }

  #hasDue(): boolean {
    const session = this.#session;
    if (!this.isEnabled || this.#isPaused || !session.isOpen) return false;
    const now = session.engine.now();
    // Such an engine sweeps in the background.
    if (!this.isRequestScoped && now - this.#loadedAt > INTERVAL_MS) return false;
    if (Math.abs(now - this.#checkedAt) >= INTERVAL_MS) {
      this.#due = new Set(jobsOf(session, 'ttl').map(({ table }) => table));
      [this.#checkedAt, this.#isTentative] = [now, true];
    }
    return this.#due.size > 0;
  }

  async #slice(limits: Rows): Promise<void> {
    try {
      const behind = await new SweepSlice(this.#session).run(limits, this.committer);
      for (const table of limits.keys()) if (!behind.includes(table)) this.#due.delete(table);
    } finally {
      this.renewLimit();
    }
  }
}
