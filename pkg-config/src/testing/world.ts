// A world: one run of a scenario, in a database of its own, where a plan befalls its requests.
import type { Snowglobe } from 'snowglobe';
import { clearHostTimeout, hostIdle, hostTimeout } from '../base/host-timers.js';
import { type Engine, Status } from '../engine/engine.js';
import { worldOf } from '../engine/test-hook.js';
import { redeliver } from './deliveries.js';
import { type Place, placesOn, takeStack, wantPlaces } from './places.js';
import { type Happening, isRedelivery, numbersOf, type ShakeEvent } from './plan.js';

/** A program that uses a database. It fails if it throws. */
export type Scenario = (db: Snowglobe) => unknown;

/** What befalls the requests of a world. */
export interface Weather {
  readonly seed: number;
  readonly kinds: number;
  readonly plan: readonly ShakeEvent[];
  /** Whether to find out what else could have happened. */
  readonly looks: boolean;
  /** How often that does happen, in millionths. */
  readonly chance: number;
  /** Whether to find out where requests are made. */
  readonly places: boolean;
  /** Requests after which a scenario is taken for one that never ends. */
  readonly requestsMax: number;
  readonly timeoutMs: number;
}

/** A request, as the engine tells it. */
export interface Asked {
  readonly operation: string;
  readonly table?: string | null;
  readonly index?: string | null;
  readonly isWrite: boolean;
  readonly possible: readonly Happening[];
  readonly met?: Happening | null;
  /** The requests that were carried out while this one was on its way. */
  readonly overtakenBy: readonly number[];
  /** Whether others were on their way at the same time. */
  readonly hasCompany: boolean;
}

/** What came of a run. */
export interface Run {
  /** What the scenario threw; absent if it has passed. */
  readonly failure?: { readonly error: unknown };
  /** Why it was given up. */
  readonly endless?: string;
  readonly asked: readonly Asked[];
  /** Functions that got changes: by the last request before, where each was subscribed. */
  readonly batches: ReadonlyMap<number, readonly Place[]>;
  /** Where each request was made, if that was to be found out. */
  readonly places: ReadonlyMap<number, readonly Place[]>;
  /** The stacks of the same requests, the first one first. */
  readonly stacks: readonly Error[];
}

/** Hosts take longer waits for none at all. */
const TIMER_MS_MAX = 0x7fff_ffff;

/** Stacks of so many requests are kept: one that never ends makes many. */
const STACKS_MAX = 2_000;

/** Where a scenario runs. */
export interface Ground {
  /** What it begins with. */
  readonly db: Snowglobe;
  /** Shows a world to clients that the scenario is not given, until the returned function is called. */
  readonly show?: (db: Snowglobe) => () => void;
}

/** Runs a scenario in a copy of a database. */
export async function run(ground: Ground, scenario: Scenario, weather: Weather): Promise<Run> {
  const stacks: Error[] = [];
  let requests = 0;
  let giveUp: (reason: string) => void = () => undefined;
  const givenUp = new Promise<string>((resolve) => {
    giveUp = resolve;
  });
  let world!: WatchedEngine;
  const note = (): void => {
    requests += 1;
    if (weather.places && requests <= STACKS_MAX) stacks.push(takeStack());
    if (requests > weather.requestsMax) giveUp(`it made ${weather.requestsMax} requests`);
  };
  const db = ground.db[worldOf]((engine) => {
    const { seed, kinds, looks, chance, requestsMax, plan } = weather;
    engine.shake(seed, kinds, looks, chance, requestsMax, numbersOf(plan));
    world = watched(engine, note);
    return world.engine;
  });
  const batches = redeliver(db, {
    requests: () => requests,
    isDue: (request) => weather.plan.some((event) => event.request === request && isRedelivery(event)),
  });
  const hide = ground.show?.(db);
  if (weather.places) wantPlaces(true);
  const timer = hostTimeout(
    () => giveUp(`it timed out after ${weather.timeoutMs} ms`),
    Math.min(weather.timeoutMs, TIMER_MS_MAX),
  );
  const outcome = await Promise.race([attempt(scenario, db), givenUp.then((endless) => ({ endless }))]);
  clearHostTimeout(timer);
  // Requests that the scenario has not awaited are made now.
  await hostIdle();
  if (weather.places) wantPlaces(false);
  hide?.();
  const asked = world.end();
  const places = new Map(stacks.slice(0, asked.length).map((stack, n) => [n + 1, placesOn(stack)]));
  const subscribed = [...batches].map(([request, stack]) => [request, weather.places ? placesOn(stack) : []] as const);
  return { ...outcome, asked, batches: new Map(subscribed), places, stacks };
}

async function attempt(scenario: Scenario, db: Snowglobe): Promise<{ failure?: { error: unknown } }> {
  try {
    await scenario(db);
    return {};
  } catch (error) {
    return { failure: { error } };
  }
}

interface WatchedEngine {
  readonly engine: Engine;
  /** Answers no more requests; returns those that there were. */
  end(): readonly Asked[];
}

/**
 * An engine that calls `note` before each request. A scenario may go on after its end, because it has not awaited something or never ends.
 * Then it waits for an answer for ever: with a refusal it might ask again and again, or fail where nobody expects it.
 */
function watched(inner: Engine, note: () => void): WatchedEngine {
  let hasEnded = false;
  const call = (make: () => number): number => {
    if (hasEnded) return Status.Pending;
    note();
    return make();
  };
  const engine = Object.create(inner, {
    call: { value: (...args: Parameters<Engine['call']>) => call(() => inner.call(...args)) },
    exchange: { value: (...args: Parameters<Engine['exchange']>) => call(() => inner.exchange(...args)) },
    // The scenario may close its database, which is asked for its requests after that.
    free: { value: () => undefined },
  }) as Engine;
  const end = (): readonly Asked[] => {
    const asked = inner.asked() as readonly Asked[];
    hasEnded = true;
    inner.retire();
    return asked;
  };
  return { engine, end };
}
