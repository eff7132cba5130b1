// Runs a test's scenario many times, each time with other faults that can occur on AWS, and finds the fewest that make it fail.
//
// Runs without faults come first: they must pass and repeat their requests. The engine reports which events were possible for each request.
// Each of these is then tried alone, and some in combination. Application state cannot be copied, so every run starts from the beginning.

import { type Regions, Snowglobe } from 'snowglobe';
import { brand } from '../../base/error-brand.js';
import { areEquivalent, differenceOf, hasSetup, isTimed, vanishedRequest, withOneTimeTables } from './baseline.js';
import { adviceOn, hasHappened, printable, requestsOf, saidBy, sentenceOf } from './cause.js';
import { databasesOf, isRegions, type Subject } from './injector.js';
import { stageOf } from './loaded.js';
import { libraryRequests, nameOf } from './naming.js';
import { type Settings, type ShakeOptions, settingsOf } from './options.js';
import { framesOn } from './places.js';
import { ALL_OTHERS, type FaultName, isDelay, kindsOf, programOf, type ShakeEvent, type ShakeFault } from './plan.js';
import { hasFailed, type Run, type RunOptions, type RunSource, run, type Scenario } from './run.js';
import { type IsOver, runningTest } from './runner.js';
import { Plans, planOf, plausiblePart, racesOf, slightest, smallest } from './search.js';
import { NO_PAUSES } from './waits.js';

/** A scenario failed. `cause` is its original error. */
export class ShakeError extends Error {
  override readonly name = 'ShakeError';
  /** The seed of the run. */
  readonly seed: number;
  /** The faults that caused the failure; empty if the scenario fails without any. */
  readonly plan: readonly ShakeEvent[];

  constructor(message: string, about: { seed: number; plan?: readonly ShakeEvent[]; cause?: unknown }) {
    super(message, 'cause' in about ? { cause: about.cause } : {});
    this.seed = about.seed;
    this.plan = about.plan ?? [];
  }

  /** Returns a summary for test runners, which would otherwise print the whole `cause`, including an AWS SDK's connection. */
  toJSON(): object {
    const { name, message, stack, seed, plan, cause } = this;
    return { name, message, stack, seed, plan, ...('cause' in this && { cause: printable(cause) }) };
  }

  static {
    brand(ShakeError, 'ShakeError');
  }
}

/** What {@link shake} has tried on a scenario that passed. */
export interface ShakeResult {
  /** How often the scenario ran, including the runs without faults. */
  readonly runs: number;
  /** The number of single faults that were possible but not tried. `shake` warns if there are any. */
  readonly untried: number;
}

type Plan = readonly ShakeEvent[];

/** The probability of each possible event in a random run, in millionths. The runs take turns. */
const CHANCES = [200_000, 400_000, 100_000];
const ALWAYS = 1_000_000;
/** The default of `seeds` for combinations: up to `runs` in all, but at least `runsMin`, until they have made `requests` requests. */
const BUDGET = { runs: 100, runsMin: 20, requests: 1_000 };
/** Waits count towards that budget by their nominal delays, so the machine's load does not change which runs are made. */
const WAITS = { requestsPerMs: 1, requestsMax: 50 };
/** How often a failure is repeated for its report. Exact tracing slows a run, which can change the order of its timers. */
const REPRODUCTIONS = ['exact', 'exact', 'exact', 'cheap'] as const;

/** A run without faults, whose limits have no earlier run to refer to. */
const UNDISTURBED = {
  plan: [],
  findsCandidates: false,
  chance: 0,
  tracing: 'none',
  pauses: NO_PAUSES,
  requestsMax: 10_000,
} as const;
/** How much a run may exceed the baseline before it counts as polling forever. */
const POLLING = { requests: 50, ms: 10_000, baselineMs: 60_000 };

/**
 * Runs a scenario repeatedly, each time on a fork of several regions, whose replication may lag.
 *
 * `staleRead` then includes replication lag, which lasts one second or until `regions.replicated()`. It affects even strongly
 * consistent reads and conditions, unless the table has multi-region strong consistency. Write expiring items before `shake`, or
 * `notExpired` may miss them in other regions.
 */
export function shake(
  scenario: Scenario<Regions>,
  options: ShakeOptions<Regions> & { from: Regions },
  // biome-ignore lint/suspicious/noConfusingVoidType: see below.
): Promise<ShakeResult & void>;
/**
 * Runs a scenario repeatedly, each time on a fresh database and with different faults that can occur on AWS. Rejects with a
 * minimal failure: the faults that cause it, and their source locations. It stops when its test is over.
 *
 * Faults that cannot change a response or the data are skipped. If a race fails the scenario without faults, `shake` searches for an
 * order that passes, and reports the two requests. Requests that are left over from a run never complete. The application may do
 * one-time setup, such as a first DescribeTable.
 *
 * Fake timers are advanced during a backoff. With those of `node:test`, call `shake` before the test's first `await`, or call `tick()`
 * in the scenario. Otherwise the fault stays untried.
 *
 * In Bun and Deno, pauses are measured in real time, and only callers that await a request are named. For AWS SDK clients that the
 * application creates itself, `late` finds fewer races there, and requests may be named by operation, table and sequence number
 * instead of source line.
 *
 * @throws ShakeError if the scenario fails; TypeError for invalid options; the reason of `signal`
 */
// biome-ignore lint/suspicious/noConfusingVoidType: `test(name, () => shake(...))` must remain a function that returns `Promise<void>`.
export function shake(scenario: Scenario, options?: ShakeOptions): Promise<ShakeResult & void>;
export function shake(scenario: Scenario<never>, options: ShakeOptions<Subject> = {}): Promise<ShakeResult> {
  return start(scenario, options, false);
}

/** {@link shake} for a scenario that stands for a program in another process, whose threads run in real time. */
export function shakeRemote(scenario: Scenario, options: ShakeOptions): Promise<ShakeResult> {
  return start(scenario, options, true);
}

function start(scenario: Scenario<never>, options: ShakeOptions<Subject>, isRemote: boolean): Promise<ShakeResult> {
  const isTestOver = isRemote ? undefined : runningTest();
  const search = async (): Promise<ShakeResult> => {
    const settings = settingsOf(scenario, options);
    const { from, seed } = settings;
    // A fork never receives the writes that are still being replicated.
    if (from !== undefined && isRegions(from)) await from.replicated();
    const stage = stageOf(from as Snowglobe | undefined);
    const given = stage?.db ?? from;
    const notes = [...new Set(given && databasesOf(given).flatMap(uninherited))];
    const db = await originOf(given, seed);
    const isOver = (): boolean => stage?.isOver() === true || isTestOver?.() === true;
    const shaker = new Shaker(stage ?? { db }, scenario as Scenario<Subject>, { ...settings, isRemote, isOver, notes });
    try {
      return await shaker.shake();
    } catch (error) {
      // The test has its result already. The rejection only keeps the rest of its body from running.
      if (isOver()) result.catch(() => undefined);
      throw error;
    } finally {
      await shaker.close();
      if (db !== given) await db.close();
    }
  };
  const result = search();
  return result;
}

/** The database that runs fork. Other instances may write to a storage and replace its blocks, so its current state is copied once. */
async function originOf(given: Subject | undefined, seed: number): Promise<Subject> {
  if (given === undefined) return await Snowglobe.open({ storage: 'memory', seed, clock: 'virtual' });
  return !isRegions(given) && typeof given['settings']?.storage === 'object' ? await given.fork() : given;
}

interface SearchSettings extends Settings {
  readonly isRemote: boolean;
  readonly isOver: IsOver;
  /** Warnings about the set-up, which also explain a failure without faults. */
  readonly notes: readonly string[];
}

class Shaker {
  /** The options of every run, unless it overrides them. */
  private defaults: RunOptions;
  private faults: readonly FaultName[];
  /** A fork with the application's one-time tables, which replaces the source. */
  private prepared: Snowglobe | undefined;
  /** A run without faults has failed by its timing. It is reported unless the search finds the race. */
  private flaky: ShakeError | undefined;
  private runs = 0;
  private inconclusive = 0;

  constructor(
    private readonly source: RunSource,
    private readonly scenario: Scenario<Subject>,
    private readonly settings: SearchSettings,
  ) {
    const { seed, faults, timeoutMs, isRemote, isOver, signal } = settings;
    const isCancelled = (): boolean => signal?.aborted === true || isOver();
    const pollingMax = { requests: POLLING.requests, ms: Math.max(POLLING.baselineMs, timeoutMs ?? 0) };
    this.faults = faults;
    this.defaults = { ...UNDISTURBED, seed, kinds: kindsOf(faults), timeoutMs, pollingMax, isRemote, isCancelled };
  }

  async shake(): Promise<ShakeResult> {
    const { plan, notes } = this.settings;
    for (const note of notes) this.warn(note);
    const untried = plan === undefined ? await this.explore() : await this.replay(plan);
    if (untried > 0) this.warn(`${singleFaults(untried)} not tried, because seeds is ${this.settings.seeds}. ${MORE_SEEDS}`);
    if (this.inconclusive > 0) this.warn(`${singleFaults(this.inconclusive)} not tried to the end. ${FAKE_TIMER}`);
    return { runs: this.runs, untried: untried + this.inconclusive };
  }

  async close(): Promise<void> {
    await this.prepared?.close();
  }

  private warn(message: string): void {
    const { onWarning, isRemote } = this.settings;
    if (onWarning !== undefined) onWarning(message);
    else if (!isRemote) console.warn(`shake: ${message}`);
  }

  private async run(options: Partial<RunOptions>): Promise<Run> {
    this.checkCancelled();
    this.runs += 1;
    const source = { ...this.source, db: this.prepared ?? this.source.db };
    const result = await run(source, this.scenario, { ...this.defaults, ...options });
    this.checkCancelled();
    return result;
  }

  private checkCancelled(): void {
    const { signal, isOver, seed } = this.settings;
    if (signal?.aborted === true) throw signal.reason;
    if (isOver()) throw new ShakeError(`The test ended during run ${this.runs}. ${TEST_OVER}`, { seed });
  }

  /** Tries all single events, then combinations. Returns the number of single events that `seeds` has left out. */
  private async explore(): Promise<number> {
    const { seed, seeds } = this.settings;
    const baseline = await this.baseline();
    const isRetried = baseline.requests.some(({ isWrite }, at) => isWrite && !baseline.unretried.has(at + 1));
    if (!isRetried) this.disable('sentTwice');
    const plans = new Plans(baseline, await this.races(baseline), seeds ?? BUDGET.runs, this.faults);
    let tried = 0;
    const attempt = async (plan: Plan): Promise<Run> => {
      tried += 1;
      const result = await this.run({ plan, findsCandidates: plans.needsMore, sparesRetries: plan.length > 1 });
      if (result.isInconclusive && plan.length === 1) this.inconclusive += 1;
      await this.judge(plan, result);
      if (!hasFailed(result) || plan.length === 1) plans.add(plan, result);
      return result;
    };
    while (plans.untried > 0 && tried < (seeds ?? Infinity)) await attempt(plans.nextSingle());

    const runsMax = seeds ?? Math.max(BUDGET.runs, tried + BUDGET.runsMin);
    let requestsLeft = seeds === undefined ? BUDGET.requests : Infinity;
    const waitCost = Math.min(baseline.timerMs * WAITS.requestsPerMs, WAITS.requestsMax);
    while (tried < runsMax && requestsLeft > 0) {
      const plan = plans.nextCombination();
      if (plan === undefined) break;
      requestsLeft -= (await attempt(plan)).requests.length + waitCost;
      // A failure that needs many events is found only by chance.
      if (plan.length === 1 || tried === runsMax) continue;
      tried += 1;
      const chance = CHANCES[tried % CHANCES.length]!;
      const random = await this.run({ seed: seed + tried, findsCandidates: true, chance, sparesRetries: true });
      await this.judge(planOf(random), random);
      requestsLeft -= random.requests.length + waitCost;
    }
    if (this.flaky !== undefined) throw this.flaky;
    return plans.untried;
  }

  private disable(fault: ShakeFault): void {
    this.faults = this.faults.filter((other) => other !== fault);
    this.defaults = { ...this.defaults, kinds: kindsOf(this.faults) };
  }

  /** Runs one plan. Its numbers and delays may refer to a scenario that has run before, which takes further runs to restore. */
  private async replay(plan: Plan): Promise<number> {
    let result = await this.run({ plan, tracing: 'exact' });
    const needsPauses = !hasFailed(result) && result.pauses.lastRequest > 0 && plan.some(isDelay);
    if (plan.length > 0 && (needsPauses || hasSetup(result))) {
      this.calibrate(await this.runAfter(result));
      result = await this.run({ plan, tracing: 'exact' });
    }
    const plausible = plausiblePart(plan, result);
    if (hasFailed(result) && plausible.length < plan.length) result = await this.run({ plan: plausible, tracing: 'exact' });
    if (result.isInconclusive) this.inconclusive += 1;
    if (!hasFailed(result) || result.isInconclusive) return 0;
    const happened = plausible.filter((event) => hasHappened(event, result));
    const requests = result.requests.length === 0 ? [] : ['Its requests:', ...requestsOf(result)];
    if (happened.length > 0) throw this.failure(happened, result, requests);
    throw this.failureAlone(result, [...(plan.length === 0 ? [] : ["None of the plan's events occurred."]), ...requests]);
  }

  private runUndisturbed(): Promise<Run> {
    return this.run({ findsCandidates: true, tracing: 'cheap' });
  }

  /** A run without faults that has the tables which the application created in the first run. */
  private async runAfter(first: Run): Promise<Run> {
    const second = await this.runUndisturbed();
    this.prepared = await withOneTimeTables(this.source.db, first, second);
    return this.prepared === undefined ? second : this.runUndisturbed();
  }

  /** Derives the waits and limits of later runs from a run without faults. */
  private calibrate({ requests, pauses, durationMs }: Run): void {
    const ms = 2 * durationMs + Math.max(POLLING.ms, this.settings.timeoutMs ?? 0);
    const pollingMax = { requests: 2 * requests.length + POLLING.requests, ms };
    this.defaults = { ...this.defaults, pauses, pollingMax, requestsMax: 10 * requests.length + 1_000 };
  }

  /** Returns a run without faults that later ones repeat. @throws ShakeError if the scenario fails, or does not repeat its requests */
  private async baseline(): Promise<Run> {
    const { seed, isRemote } = this.settings;
    const first = await this.runUndisturbed();
    const second = first.endless === undefined ? await this.runAfter(first) : first;
    const failed = [first, second].find(hasFailed);
    // The threads of another process may differ in any way.
    if (failed !== undefined && (isRemote || (hasFailed(first) && hasFailed(second)))) {
      this.calibrate(second);
      throw this.failureAlone(failed, await this.orderThatMatters(hasFailed(second) ? second : failed));
    }
    if (first.requests.length === 0 && !hasFailed(first)) throw new ShakeError(UNUSED, { seed });
    const baseline = areEquivalent(first, second) ? second : this.steadyRun(first, second, await this.runUndisturbed());
    this.calibrate(baseline);
    return baseline;
  }

  /** Chooses the baseline if the first two runs differ. @throws ShakeError unless one-time set-up or timing explains that */
  private steadyRun(first: Run, second: Run, third: Run): Run {
    if (this.settings.isRemote) {
      if (hasFailed(third)) throw this.failureAlone(third, []);
      return third;
    }
    const vanished = hasFailed(first) ? undefined : vanishedRequest(first, second, third);
    if (vanished !== undefined || (hasFailed(second) && hasFailed(third))) throw this.statefulness(first, second, vanished);
    const failed = [first, second, third].find(hasFailed);
    if (failed === undefined) {
      if (areEquivalent(second, third)) return third;
      throw this.nondeterminism(first, second);
    }
    const passed = hasFailed(third) ? second : third;
    this.flaky = failed === third ? this.nondeterminism(second, third) : this.nondeterminism(first, second);
    if (hasFailed(passed) || !isTimed(passed)) throw this.flaky;
    return passed;
  }

  /** The requests that others may overtake. A run in which all are late shows whether any are concurrent. */
  private async races(baseline: Run): Promise<Plan> {
    if (!this.faults.includes('late')) return [];
    const probe = await this.runAllLate();
    const races = racesOf(probe, baseline);
    // One overtaken request explains a failure better than what is left of the probe after shrinking.
    for (const race of isFinding(planOf(probe), probe) ? races.slice(0, BUDGET.runsMin) : []) {
      await this.judge([race], await this.run({ plan: [race] }));
    }
    await this.judge(planOf(probe), probe);
    if (races.length === 0) this.disable('late');
    return races;
  }

  private runAllLate(): Promise<Run> {
    return this.run({ kinds: kindsOf(['late']), chance: ALWAYS });
  }

  /** For a scenario that fails without faults: two concurrent requests in whose other order it passes. */
  private async orderThatMatters(failed: Run): Promise<string[]> {
    if (failed.endless !== undefined || !this.faults.includes('late')) return [];
    const races = racesOf(await this.runAllLate());
    const passes = async (plan: Plan): Promise<boolean> => {
      const result = await this.run({ plan });
      return !hasFailed(result) && plan.every(({ request }) => result.requests[request - 1]?.overtakenBy.length);
    };
    for (const race of races.slice(0, this.settings.seeds ?? BUDGET.runs)) {
      if (!(await passes([race]))) continue;
      const order = await slightest([race], await this.run({ plan: [race] }), passes);
      return [`It passes if ${sentenceOf(order, await this.run({ plan: order, tracing: 'exact' }))}. ${RACE}`];
    }
    return [];
  }

  /** @throws ShakeError if a run has failed for a reason that can occur on AWS */
  private async judge(plan: Plan, result: Run): Promise<void> {
    if (isFinding(plan, result)) throw await this.smallestFailure(plan, result);
    if (!hasFailed(result) || result.isInconclusive) return;
    const plausible = plausiblePart(plan, result);
    if (plausible.length > 0) await this.judge(plausible, await this.run({ plan: plausible }));
  }

  /** The error for a plan that has made the scenario fail, or for the part of it that suffices. */
  private async smallestFailure(plan: Plan, seen: Run): Promise<ShakeError> {
    const fails = async (part: Plan): Promise<boolean> => isFinding(part, await this.run({ plan: part }));
    let least = await smallest(plan, fails);
    if (least.some((event) => 'after' in event || 'olderThan' in event)) {
      least = await slightest(least, await this.run({ plan: least, findsCandidates: true }), fails);
      // A more precise event can make another one unnecessary.
      least = await smallest(least, fails);
      // A shorter delay can make another event unnecessary.
      least = await smallest(least, fails);
    }
    least = await this.preferringWrite(least);
    let again = seen;
    for (const tracing of least.length === 0 ? [] : REPRODUCTIONS) {
      again = await this.run({ plan: least, tracing });
      if (isFinding(least, again)) return this.failure(least, again);
    }
    const when = least.length === 0 ? 'once without any fault' : `when ${sentenceOf(least, again)}`;
    const lines = [`The scenario failed ${when}, but the failure did not reproduce.`, outcomeOf(seen), FLAKY];
    return this.error(lines, seen, least);
  }

  /** A race of two reads does not show the line to fix. Returns a plan that delays the write after the read instead, if that fails too. */
  private async preferringWrite(plan: Plan): Promise<Plan> {
    const [event] = plan;
    if (plan.length !== 1 || event === undefined || !('after' in event) || 'fault' in event) return plan;
    const { requests } = await this.run({ plan });
    const racers = [event.request, ...(requests[event.request - 1]?.overtakenBy ?? [])];
    if (racers.some((number) => requests[number - 1]?.isWrite)) return plan;
    const other = [{ request: event.request + 1, after: ALL_OTHERS }];
    const result = await this.run({ plan: other });
    if (!isFinding(other, result) || !result.requests[event.request]?.isWrite) return plan;
    return await slightest(other, result, async (part) => isFinding(part, await this.run({ plan: part })));
  }

  private failure(plan: Plan, result: Run, more?: readonly string[]): ShakeError {
    const { from, seed } = this.settings;
    const options = `${from === undefined ? '' : 'from, '}seed: ${seed}, plan: ${programOf(plan)}`;
    const numbers = plan.map(({ request }) => request);
    const lines = [
      `The scenario fails if ${sentenceOf(plan, result)}.`,
      outcomeOf(result),
      ...adviceOn(plan, result),
      ...libraryRequests(numbers, result),
      ...(more ?? [`To reproduce: shake(scenario, { ${options} })`]),
    ];
    return this.error(lines, result, plan, result.originOf(numbers[0] ?? 0)?.frames);
  }

  private failureAlone(result: Run, more: readonly string[]): ShakeError {
    const isUnloaded = this.settings.from === undefined && !this.source.show && NO_REGION.test(String(result.failure?.error));
    const hints = [...(isUnloaded ? [UNLOADED] : []), ...this.settings.notes];
    return this.error([`The scenario fails without any fault: ${outcomeOf(result)}`, ...hints, ...more], result);
  }

  private nondeterminism(first: Run, second: Run): ShakeError {
    const failed = [first, second].find(hasFailed);
    const summary = `The scenario is not deterministic with the same seed: ${differenceOf(first, second)}.`;
    return this.error([summary, ...(failed ? [outcomeOf(failed)] : []), CHANCE], failed ?? first);
  }

  private statefulness(first: Run, second: Run, vanished: number | undefined): ShakeError {
    const evidence =
      vanished === undefined ? 'only the first run passes' : `only the first run makes ${nameOf(vanished, first)}`;
    const outcome = hasFailed(second) ? [outcomeOf(second)] : [];
    return this.error([`The application keeps state between runs: ${evidence}.`, ...outcome, STATE], second);
  }

  /** Test runners show the source at the top of an error's stack, so that is the application's, not this file. */
  private error(lines: readonly string[], { failure }: Run, plan: Plan = [], frames = framesOn(failure?.error)): ShakeError {
    const error = new ShakeError(lines.join('\n'), {
      seed: this.settings.seed,
      plan,
      ...(failure && { cause: failure.error }),
    });
    if (frames.length > 0) error.stack = [`${error.name}: ${error.message}`, ...frames].join('\n');
    return error;
  }
}

/** Whether a run has failed, and all events of its plan can occur on AWS. */
const isFinding = (plan: Plan, result: Run): boolean =>
  hasFailed(result) && !result.isInconclusive && plausiblePart(plan, result).length === plan.length;

function outcomeOf({ failure, endless }: Run): string {
  return failure === undefined ? `It does not terminate: ${endless}` : saidBy(failure.error);
}

/** Warnings about what a database has and its forks lack. */
function uninherited({ streams, faults }: Snowglobe): string[] {
  return [
    ...(streams['subscriptions'].size ? [SUBSCRIPTIONS] : []),
    ...([...(faults['latest']?.values() ?? [])].some((isArmed) => isArmed()) ? [FAULTS] : []),
  ];
}

const singleFaults = (count: number): string => (count === 1 ? '1 single fault was' : `${count} single faults were`);

const UNUSED = 'The scenario made no requests to the database that it was given. It may be using a different one.';
/** The AWS SDK's message if nothing has set its variables. */
const NO_REGION = /Region is missing/;
const UNLOADED =
  "loaded() has not run. If another file calls it, import that file for its side effects: import './db'. TypeScript drops imports whose names are unused.";
const RACE = 'The two requests are concurrent, so their order is undefined.';
const CHANCE = 'It may depend on the current time or on randomness: Date, Math.random(), crypto. Use fixed values instead.';
const FLAKY =
  'The result may depend on the order of timers, on randomness, or on state that the application keeps between runs.';
const STATE =
  'Each run gets a fresh database, but a cache, counter or background task of the application survives it. Create that object inside the scenario.';
const SUBSCRIPTIONS =
  'Stream subscriptions made before shake() do not apply to its runs. Call db.streams.subscribe() inside the scenario.';
const FAULTS = 'Faults set before shake() do not apply to its runs. Call db.faults.next() inside the scenario.';
const MORE_SEEDS = 'Raise or remove that option to try them all.';
const FAKE_TIMER = 'The scenario waited for a fake timer that nothing advanced.';
const TEST_OVER = "Await shake(), and raise the test's timeout or set seeds.";
