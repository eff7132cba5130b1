// Control methods: everything that a database offers besides requests and live queries. They run where the engine is.

import { hasEngine } from '../../base/edition.js';
import { DatabaseClosedError } from '../../base/errors.js';

/** The methods that `snowglobe serve` offers below `/_snowglobe/cluster/` and `/_snowglobe/metrics/`. */
export const httpControlMethods = {
  cluster: [
    'kill',
    'restart',
    'pause',
    'resume',
    'loseZone',
    'corrupt',
    'cut',
    'slow',
    'skewClock',
    'heal',
    'promote',
    'split',
    'shake',
    'recovered',
    'leaderOf',
    'contributors',
    'setNetwork',
  ],
  metrics: ['describe', 'get', 'snapshot', 'heat', 'replay'],
} as const;

/** The methods that a client of `db.serve()` or another tab may call. Each one validates its own arguments. */
export const controlMethods = {
  // A bundler keeps any spread, so `snowglobe/connect` would download these lists.
  cluster: [...(hasEngine ? httpControlMethods.cluster : []), 'advance'],
  metrics: [...(hasEngine ? httpControlMethods.metrics : []), 'read', 'prometheus', 'requests', 'closeRequests'],
  faults: ['next', 'loseKey', 'strikes', 'clearOne', 'clear'],
  /** These are asynchronous on every backend, and idempotent: they are retried if the session is superseded. */
  database: [
    'flush',
    'flushArchive',
    'snapshot',
    'at',
    'changeKey',
    'verify',
    'compact',
    'dropClosedStreams',
    'storageStats',
    'status',
    'version',
    'position',
    'enableTtl',
    'streamsAdvanced',
    'sleep',
    'sync',
  ],
} as const;

type Group = keyof typeof controlMethods;

export type ControlName = { [G in Group]: `${G}.${(typeof controlMethods)[G][number]}` }[Group];

/** The objects that implement the control methods. */
export type Controls = { readonly [G in Group]: Record<(typeof controlMethods)[G][number], (...args: never[]) => unknown> };

/** @throws TypeError if there is no such method */
export function invokeControl(controls: Controls, name: string, args: readonly unknown[]): unknown {
  for (const [group, methods] of Object.entries<readonly string[]>(controlMethods)) {
    const method = methods.find((known) => name === `${group}.${known}`);
    const target = controls[group as Group];
    if (method !== undefined) return Reflect.apply(Reflect.get(target, method), target, args);
  }
  throw new TypeError(`Unknown control method '${name}'`);
}

/**
 * The result of a method that is synchronous on a local database. Callers may ignore it, so a rejection without a handler is logged instead
 * of ending the process.
 */
export class RemoteResult<Result> extends Promise<Result> {
  #isHandled = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  static of<Result>(name: ControlName, source: Promise<Result>): RemoteResult<Result> {
    const result = new RemoteResult<Result>((resolve) => resolve(source));
    Promise.prototype.then.call(result, undefined, (error) => {
      if (!result.#isHandled && !(error instanceof DatabaseClosedError)) console.error(`snowglobe: ${name}() failed`, error);
    });
    return result;
  }

  // biome-ignore lint/suspicious/noThenProperty: `await`, `catch` and `finally` all call it on a subclass.
  override then<Value = Result, Fallback = never>(
    resolved?: ((value: Result) => Value | PromiseLike<Value>) | null,
    rejected?: ((reason: unknown) => Fallback | PromiseLike<Fallback>) | null,
  ): Promise<Value | Fallback> {
    this.#isHandled = true;
    return super.then(resolved, rejected);
  }
}
