// The life cycle of one run: a scenario executes once, on its own fork of the database.
import type { Snowglobe } from 'snowglobe';
import type { Clock } from '../../base/clock.js';
import { clearHostTimeout, elapsedMs, hostIdle, hostTimeout } from '../../base/host-timers.js';
import type { HttpRequest } from '../../database/client/http.js';
import { type Engine, Status } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import { type Around, worldOf } from '../../database/engine/test-hook.js';
import { currentRun, inRun, outsideRun, type RunContext } from './context.js';
import { advanceFakeTimers, hasFakeTimers } from './fake-timers.js';
import {
  databasesOf,
  type FaultOptions,
  type Injector,
  injectFaults,
  type LoggedRequest,
  linksIn,
  type Subject,
} from './injector.js';
import { keysOf, type RawInput } from './inputs.js';
import { captureOrigin, type Origin, type Place, placesOn, startTracing } from './places.js';
import { invocationOf, isLastAttempt, isRetryQuotaLow, LostResponses, skipBackoff, trackRetryQuota } from './retries.js';
import { type Pauses, Waits } from './waits.js';

/** A program that uses a database. It fails if it throws. */
export type Scenario<Database = Snowglobe> = (db: Database) => unknown;

/** The database that runs start from. */
export interface RunSource {
  readonly db: Subject;
  /** Routes the application's own clients to a run's fork, until the returned function is called. */
  readonly show?: (db: Snowglobe) => () => void;
}

/** The settings of one run. */
export interface RunOptions extends FaultOptions {
  /** How origins are recorded: from the stack at the database, or `exact`, which slows the run. */
  readonly tracing: 'none' | 'cheap' | 'exact';
  /** The pauses of a run without faults, which determine how long a late request waits. */
  readonly pauses: Pauses;
  /** The longest time without a request. If undefined, it is the default, which a pending backoff extends. */
  readonly timeoutMs: number | undefined;
  /** A run that exceeds both of these is polling for something that will not happen. */
  readonly pollingMax: { readonly requests: number; readonly ms: number };
  /** Whether to count clients as not retrying while their retry quota is low. */
  readonly sparesRetries?: boolean;
  /** Whether the scenario runs in another process. */
  readonly isRemote: boolean;
  /** Whether the result is no longer wanted. */
  readonly isCancelled: () => boolean;
}

/** The result of a run. Requests are numbered from 1. */
export interface Run {
  /** What the scenario threw; absent if it passed. */
  readonly failure?: { readonly error: unknown };
  /** Why the run was abandoned. */
  readonly endless?: string;
  /** Whether it was abandoned because a fault left it waiting for a fake timer. That is no failure of the application. */
  readonly isInconclusive?: boolean;
  readonly requests: readonly LoggedRequest[];
  /** For each batch of stream records, keyed by the last request before it: where its handler was subscribed. */
  readonly batches: ReadonlyMap<number, readonly Place[]>;
  /** Undefined if it was not recorded. */
  originOf(request: number): Origin | undefined;
  readonly inputs: readonly RawInput[];
  /** The item keys of single-item requests. Only for traced runs, and for those with late requests. */
  readonly keys: ReadonlyMap<number, string>;
  /** The requests whose client would not retry them. */
  readonly unretried: ReadonlySet<number>;
  /** How long the scenario had waited before each request, and last at its end. */
  readonly waitedMs: readonly number[];
  /** The part of that time that real timers took, by their nominal delays. */
  readonly timerMs: number;
  readonly pauses: Pauses;
  readonly durationMs: number;
}

type Outcome = Pick<Run, 'failure' | 'endless' | 'isInconclusive'>;

export const hasFailed = ({ failure, endless }: Outcome): boolean => failure !== undefined || endless !== undefined;

/** The longest time for which a read can miss a write. */
export const STALENESS_MS = 1_000;
const TIMEOUT_MS = 3_000;
/** The period of the checks for a timeout, and the shorter one under fake timers. */
const CHECK_MS = { real: 25, fake: 2 };
/** Bounds the memory of a scenario that does not terminate. */
const RECORDS_MAX = 2_000;
/** How many turns of the event loop the requests get that a scenario has not awaited. */
const DRAIN_TURNS_MAX = 10;

/** Runs a scenario on a fork of a database. */
export function run(source: RunSource, scenario: Scenario<Subject>, options: RunOptions): Promise<Run> {
  return outsideRun(() => new Execution(source, options).execute(scenario));
}

class Execution implements RunContext {
  /** The fork, or its first region. */
  readonly db: Snowglobe;
  hasEnded = false;
  private readonly injector: Injector;
  private readonly waits: Waits;
  /** One for each region. */
  private readonly sessions: Session[] = [];
  private readonly clock: Clock;
  private readonly hasFaults: boolean;
  private count = 0;
  private readonly origins: (() => Origin)[] = [];
  private readonly inputs: RawInput[] = [];
  private readonly waitedMs: number[] = [];
  private readonly lastAttempts: number[] = [];
  private readonly lost = new LostResponses();
  private readonly cleanups: ((() => void) | undefined)[] = [];
  /** The request that is on its way to the engine. */
  private arriving: { readonly input: RawInput; readonly http?: HttpRequest } | undefined;
  /** The part of the scenario's waits that the database's clock has been given. */
  private creditedMs = 0;
  private readonly startedAt = elapsedMs();
  private requestedAt = this.startedAt;
  private watchdog: ReturnType<typeof hostTimeout> | undefined;
  private settle: (outcome: Outcome) => void = () => undefined;

  constructor(
    private readonly source: RunSource,
    private readonly options: RunOptions,
  ) {
    this.hasFaults = options.plan.length > 0 || options.chance > 0;
    this.injector = injectFaults(source.db, options, {
      fork: (db, around) => this.fork(db, around),
      requests: () => this.count,
    });
    this.db = databasesOf(this.injector.db)[0]!;
    this.clock = linksIn(this.injector.db)?.clock ?? this.sessions[0]!.clock;
    this.clock.pause = () =>
      outsideRun(async () => {
        await this.waits.idle();
        this.creditWaits();
      });
    this.waits = new Waits(options.pauses, options.isRemote ? undefined : this);
  }

  async execute(scenario: Scenario<Subject>): Promise<Run> {
    const { tracing, isRemote, plan } = this.options;
    this.cleanups.push(this.source.show?.(this.db));
    if (tracing !== 'none' && !isRemote) this.cleanups.push(startTracing(tracing === 'exact'));
    const outcome = await new Promise<Outcome>((settle) => {
      this.settle = settle;
      this.watch();
      const attempt = async (): Promise<Outcome> => {
        await scenario(this.injector.db);
        return {};
      };
      (isRemote ? attempt() : inRun(this, attempt)).then(settle, (error) => settle({ failure: { error } }));
    });
    clearHostTimeout(this.watchdog);
    const durationMs = elapsedMs() - this.startedAt;
    this.waits.stop(hasFailed(outcome));
    await this.drain();
    this.hasEnded = true;
    for (const cleanup of this.cleanups) cleanup?.();

    const needsKeys = tracing !== 'none' || plan.some((event) => 'after' in event);
    const keys = needsKeys ? await keysOf(this.inputs, this.db) : new Map();
    const { batches, finish } = this.injector;
    return {
      ...outcome,
      requests: finish(),
      batches: new Map([...batches].map(([request, stack]) => [request, tracing === 'none' ? [] : placesOn(stack)])),
      originOf: (request) => this.origins[request - 1]?.(),
      inputs: this.inputs,
      keys,
      unretried: new Set([...this.lastAttempts, ...this.lost.unretried]),
      waitedMs: [...this.waitedMs, this.waits.waitedMs()],
      timerMs: this.waits.timerMs,
      pauses: this.waits.pauses,
      durationMs,
    };
  }

  private get inFlight(): number {
    return this.sessions.reduce((sum, session) => sum + session.unfinished, 0);
  }

  /** Completes the requests that the scenario has not awaited, so that they release the application's own locks and queues. */
  private async drain(): Promise<void> {
    for (let turn = 0; turn < DRAIN_TURNS_MAX && !this.hasEnded; turn += 1) {
      await hostIdle();
      if (this.inFlight === 0) return;
    }
  }

  /** Forks a database whose requests and clock this run controls. */
  private fork(origin: Subject, around: Around): Subject {
    const fork = origin[worldOf]((engine) => observed(around(engine), (now, call) => this.admit(now, call)));
    for (const db of databasesOf(fork)) this.control(db);
    return fork;
  }

  private control(db: Snowglobe): void {
    const session = db['session'];
    this.sessions.push(session);
    const prepare = (_operation: string, input: unknown): unknown => {
      this.arriving = { input };
      return input;
    };
    const { call } = session;
    Object.assign(session, {
      prepare,
      // Work left over from an earlier run may have been given this database. It gets the treatment of its own, ended one.
      call: (...args: Parameters<Session['call']>) => {
        const caller = currentRun();
        return call.apply(caller instanceof Execution && caller.hasEnded ? caller.sessions[0]! : session, args);
      },
    });
    this.watchExchanges(db, session.engine);
  }

  /** Shows the lost responses to AWS SDK clients. */
  private watchExchanges(db: Snowglobe, engine: Engine): void {
    const endpoint = db.httpEndpoint();
    const exchange = endpoint.exchange.bind(endpoint);
    endpoint.exchange = async (http, signal) => {
      const invocation = invocationOf(http);
      const kept = invocation === undefined || this.hasEnded ? undefined : this.lost.take(invocation);
      if (kept !== undefined) {
        trackRetryQuota(kept, true);
        return kept;
      }
      const number = this.count + 1;
      this.arriving = { input: http.body, http };
      const pending = exchange(http, signal);
      if (invocation === undefined || this.count < number) return await pending;
      const isLast = isLastAttempt(http);
      const isSpared = this.options.sparesRetries === true && isRetryQuotaLow();
      if (isLast || isSpared) this.lastAttempts.push(number);
      const isLost =
        !isLast && !isSpared && this.mayHaveEvent(number) && (engine.asked() as LoggedRequest[]).at(-1)?.met === 'sentTwice';
      const response = isLost ? this.lost.lose(invocation, number, await pending) : await pending;
      trackRetryQuota(response, false);
      const isRetried = response.status >= 500 && !isLast && this.hasFaults && !this.hasEnded;
      if (isRetried && !this.options.isRemote) this.cleanups.push(skipBackoff());
      return response;
    };
  }

  private mayHaveEvent(number: number): boolean {
    return this.options.chance > 0 || this.options.plan.some(({ request }) => request === number);
  }

  /** Records a request, and passes it to the engine at the time that includes the scenario's waits. */
  private admit(now: number, call: (now: number) => number): number {
    const { tracing, requestsMax } = this.options;
    // After the end a request stays pending: an error could be retried forever, or be thrown where nobody expects it.
    if (this.hasEnded || this.stopIfCancelled()) return Status.Pending;
    const { arriving } = this;
    this.arriving = undefined;
    this.count += 1;
    this.requestedAt = elapsedMs();
    this.waits.onRequest(this.count);
    const advancedMs = this.creditWaits();
    if (this.count <= RECORDS_MAX) {
      this.inputs.push(arriving?.input);
      this.waitedMs.push(this.creditedMs);
      if (tracing !== 'none') this.origins.push(captureOrigin(arriving?.http !== undefined));
    }
    if (this.count > requestsMax) this.settle({ endless: `it made ${requestsMax} requests` });
    const status = call(now + advancedMs);
    if (status === Status.Pending && this.hasFaults) this.waits.onDelayed(this.inFlight === 0);
    return status;
  }

  /**
   * Advances the database's clock by the scenario's new waits, and returns the amount. It is capped at what ends staleness: a scenario
   * that advances both its fake timers and the database must not expire items twice as fast.
   */
  private creditWaits(): number {
    const waitedMs = this.waits.waitedMs();
    const ms = Math.min(waitedMs - this.creditedMs, STALENESS_MS);
    this.creditedMs = waitedMs;
    this.clock.advanceTo(this.clock.now() + ms);
    return ms;
  }

  private stopIfCancelled(): boolean {
    if (!this.options.isCancelled()) return false;
    this.hasEnded = true;
    this.settle({ endless: 'it was cancelled' });
    return true;
  }

  /** Ends a run that makes no progress. */
  private watch(): void {
    const usesFakeTimers = this.hasFaults && !this.options.isRemote && hasFakeTimers();
    const check = (): void => {
      this.watch();
      if (this.stopIfCancelled()) return;
      if (this.waits.isHolding) this.requestedAt = elapsedMs();
      else if (usesFakeTimers && this.inFlight === 0 && this.waits.isStalled) this.advanceFakeTime();
      else this.checkTimeouts();
    };
    this.watchdog = hostTimeout(check, usesFakeTimers ? CHECK_MS.fake : CHECK_MS.real);
  }

  private checkTimeouts(): void {
    const { timeoutMs, pollingMax, isRemote } = this.options;
    const now = elapsedMs();
    const deadline = this.requestedAt + (timeoutMs ?? TIMEOUT_MS);
    // Only the server knows when a remote client has begun a run.
    if (!isRemote && now >= deadline && (timeoutMs !== undefined || !this.waits.isBackingOff(deadline))) {
      this.settle({ endless: `it timed out after ${timeoutMs ?? TIMEOUT_MS} ms` });
    } else if (this.count > pollingMax.requests && now - this.startedAt > pollingMax.ms) {
      this.settle({ endless: `it was still making requests after ${Math.round(pollingMax.ms / 1000)} s` });
    }
  }

  /** A test advances its fake timers for a run without faults. It cannot know of the backoff or the delay that a fault adds. */
  private advanceFakeTime(): void {
    try {
      if (inRun(this, advanceFakeTimers)) this.checkTimeouts();
      else this.settle({ endless: 'it waits for a fake timer', isInconclusive: true });
    } catch (error) {
      this.settle({ failure: { error } });
    }
  }
}

/** An engine whose requests pass through `admit`. */
function observed(inner: Engine, admit: (now: number, call: (now: number) => number) => number): Engine {
  const overrides: Pick<Engine, 'call' | 'exchange' | 'free'> = {
    call: (operation, length, now) => admit(now, (time) => inner.call(operation, length, time)),
    exchange: (length, now, callersNow) => admit(now, (time) => inner.exchange(length, time, callersNow)),
    // The scenario may close its database, whose log is read afterwards.
    free: () => undefined,
  };
  return Object.create(inner, Object.getOwnPropertyDescriptors(overrides)) as Engine;
}
