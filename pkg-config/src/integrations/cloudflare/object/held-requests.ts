// The requests that wait for an upgrade of the template. One that exceeds a limit here is executed, and fails as it does on AWS during a backfill.
import { elapsedMs } from '../../../base/host-timers.js';
import type { EncodedRequest } from '../../../database/engine/backend.js';
import type { Session } from '../../../database/engine/session.js';
import { FlatView, inputOf, operationOf, tableNameOf } from '../request-view.js';
import { StatementView } from '../statement-view.js';
import type { SharedAlarm } from './alarm.js';
import { identityOf } from './spread/engine.js';

const INDEX_READS = /^(?:Query|Scan|SearchVectors|ExecuteStatement)$/;
const TABLE_OPERATIONS = /^(?:UpdateTable|DeleteTable|UpdateTimeToLive|UpdateContinuousBackups|CreateBackup)$/;

const WAIT_MS_MAX = 5 * 60_000;
/** An object does not learn that a caller has given up, so requests accumulate. */
const BYTES_MAX = 8 * 2 ** 20;
const OVERHEAD_BYTES = 2_048;
const POLL_MS = 20;
/** In a split database, whose backfills do not depend on these polls. */
const SPLIT_POLL_MS = 250;
/** Each response may have 1 MB. */
const RELEASES_PER_POLL = 16;
/** Each incoming request renews the object's 30 seconds of CPU time. There may be none but the alarm, and `onAlarm()` may be waiting here. */
const POLLS_PER_ALARM = 25;

/** The index that a request reads. Without one, the request changes or copies the table's definition. */
export interface Dependency {
  readonly table: string;
  readonly index: string | undefined;
}

export function dependencyOf({ operation = '', bytes }: EncodedRequest): Dependency | undefined {
  try {
    const request = new FlatView(bytes);
    const name = operationOf(operation, request);
    const isRead = INDEX_READS.test(name);
    if (!isRead && !TABLE_OPERATIONS.test(name)) return undefined;
    const input = inputOf(operation, request);
    const { table, index } =
      name === 'ExecuteStatement'
        ? new StatementView(input)
        : { table: input.member('TableName')?.text(), index: input.member('IndexName')?.text() };
    return table === undefined || (isRead && index === undefined) ? undefined : { table: tableNameOf(table), index };
  } catch {
    // The engine reports what is wrong with it.
    return undefined;
  }
}

interface Upgrade {
  blocks(dependency: Dependency): boolean;
  advance(): void;
}

interface Held {
  readonly request: EncodedRequest;
  readonly dependency: Dependency;
  /** A live query has no limits: it takes no more memory than an open one, and its client would not retry the error. */
  readonly isLive: boolean;
  resume(): void;
}

const sizeOf = ({ request, isLive }: Held): number => (isLive ? 0 : request.bytes.length + OVERHEAD_BYTES);

export class HeldRequests {
  readonly #session: Session;
  readonly #alarm: SharedAlarm;
  readonly #upgrade: Upgrade;
  readonly #deadlines = new Map<Held, number>();
  readonly #released = new WeakSet<EncodedRequest>();
  #bytes = 0;
  #isPolling = false;

  constructor(session: Session, alarm: SharedAlarm, upgrade: Upgrade) {
    this.#session = session;
    this.#alarm = alarm;
    this.#upgrade = upgrade;
  }

  /** Returns the function that cancels the wait, or undefined if the request is to be executed now. */
  add(held: Held): (() => void) | undefined {
    const session = this.#session;
    const mayWait = session.isOpen && !this.#released.has(held.request) && this.#bytes + sizeOf(held) <= BYTES_MAX;
    if (!mayWait || !this.#upgrade.blocks(held.dependency)) return undefined;
    this.#deadlines.set(held, elapsedMs() + WAIT_MS_MAX);
    this.#bytes += sizeOf(held);
    // It replaces the clock's timer: inside `blockConcurrencyWhile()`, one that was set outside never fires.
    if (this.#isPolling) void session.sleepUntil(session.monotonicTime() + POLL_MS);
    else void session.track(this.#poll());
    return () => this.#remove(held);
  }

  #remove(held: Held): void {
    if (this.#deadlines.delete(held)) this.#bytes -= sizeOf(held);
  }

  /** While it sleeps, the session runs the backfill on timers, which is faster than the alarm and does not depend on it. */
  async #poll(): Promise<void> {
    const session = this.#session;
    this.#isPolling = true;
    for (let polls = 1, isBusy = true; this.#deadlines.size > 0; polls += 1) {
      if (session.isOpen) await session.sleepUntil(session.monotonicTime() + (isBusy ? POLL_MS : SPLIT_POLL_MS));
      this.#upgrade.advance();
      isBusy = this.#release() > 0 || !session.isOpen || identityOf(session) === undefined;
      if (polls % POLLS_PER_ALARM === 0 && session.isOpen) void this.#alarm.nextRun();
    }
    this.#isPolling = false;
  }

  /** Returns the number of requests that it has released. Once the session has ended, all return to the backend, which reloads the database or fails them. */
  #release(): number {
    const verdicts = new Map<string, boolean>();
    const isBlocked = ({ dependency }: Held): boolean => {
      const key = `${dependency.table}/${dependency.index ?? ''}`;
      if (!verdicts.has(key)) verdicts.set(key, this.#upgrade.blocks(dependency));
      return verdicts.get(key)!;
    };
    let releases = 0;
    for (const [held, deadline] of this.#deadlines) {
      if (this.#session.isOpen) {
        if ((held.isLive || elapsedMs() < deadline) && isBlocked(held)) continue;
        if (releases === RELEASES_PER_POLL) break;
      }
      releases += 1;
      this.#remove(held);
      this.#released.add(held.request);
      held.resume();
    }
    return releases;
  }
}
