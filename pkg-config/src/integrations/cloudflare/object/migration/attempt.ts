// One run of `upgrade`, and the view of the database through which it overtakes the requests that wait for it.
import { deferred } from '../../../../base/deferred.js';
import { DatabaseClosedError } from '../../../../base/errors.js';
import { hostMicrotask } from '../../../../base/host-timers.js';
import type { Backend, EncodedRequest, ResponseReader } from '../../../../database/engine/backend.js';
import { Pending } from '../../../../database/engine/pending.js';
import type { SchemaState } from '../../../../database/engine/schema-policy.js';
import type { ObjectPauses } from '../../../../hosts/durable-object/pauses.js';

/** The cost of a request against the 32 MB of an invocation: a fixed part, and a part for each capacity unit. */
const COST_BYTES = { request: 12 * 1024, unit: 4 * 1024 };

/** By the bytes of a request or a live query, or the arguments of a control method. The backend passes both on unchanged. */
const owners = new WeakMap<object, Attempt>();

export const attemptOf = (bytesOrArgs: object): Attempt | undefined => owners.get(bytesOrArgs);

/** Unlike `Object.create()`, it works with private fields. */
const withOverrides = <Target extends object>(target: Target, overrides: Partial<Target>): Target =>
  new Proxy(target, {
    get(_, name) {
      const value: unknown = Reflect.get(Object.hasOwn(overrides, name) ? overrides : target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });

export class Attempt {
  /** `'aborted'` after a failure. Its later writes would otherwise mix with those of the next attempt, or of a new database. */
  state: 'running' | 'completed' | 'aborted' = 'running';
  /** Set while the application's function runs. */
  isInUpgrade = false;
  readonly startedAt = Date.now();
  readonly backend: Backend;
  /** Resolves when it is committed, discarded or lost. */
  readonly ended = deferred();
  readonly #target: Backend;
  readonly #pauses: ObjectPauses;
  readonly #inFlight = new Set<Promise<unknown>>();
  /** The functions that close the live queries that it has opened while running. */
  readonly #liveQueries = new Set<() => void>();
  /** Concurrent requests share it, so that they keep their order and share a commit. */
  #pause: Promise<void> | undefined;
  #unpaidBytes = 0;

  /** @param base the stored version at its start */
  constructor(
    target: Backend,
    pauses: ObjectPauses,
    readonly base: SchemaState,
  ) {
    this.#target = target;
    this.#pauses = pauses;
    this.backend = withOverrides(target, {
      check: () => this.check(),
      call: ({ name }, length, reader) => this.#execute({ operation: name, bytes: target.copyRequest(length) }, reader),
      exchange: (length, reader) => this.#execute({ operation: undefined, bytes: target.copyRequest(length) }, reader),
      execute: (request, reader) => this.#execute(request, reader),
      subscribe: (operation, bytes, subscriber) => {
        this.check();
        if (this.state !== 'running') return target.subscribe(operation, bytes, subscriber);
        owners.set(bytes, this);
        const close = target.subscribe(operation, bytes, subscriber);
        this.#liveQueries.add(close);
        return () => {
          this.#liveQueries.delete(close);
          close();
        };
      },
      control: (name, shared, run, onProgress) => {
        this.check();
        const args = [...shared];
        owners.set(args, this);
        const checked: typeof run = (...given) => {
          this.check();
          return run(...given);
        };
        const send = () => target.control(name, args, checked, onProgress);
        // The other methods are synchronous.
        return name.startsWith('database.') ? (this.#afterPause(send) as ReturnType<typeof run>) : send();
      },
      flush: async () => this.#afterPause(() => target.flush()),
      // The object's own `db` configures the sessions, and closes the database.
      onSession: () => {},
      drain: async () => {},
    });
  }

  /** @throws DatabaseClosedError */
  check(): void {
    if (this.state === 'aborted') throw new DatabaseClosedError();
    this.#target.check();
  }

  abort(): void {
    this.state = 'aborted';
    // The caller may be inside a call of the engine.
    for (const close of this.#liveQueries) hostMicrotask(close);
    this.#liveQueries.clear();
  }

  /** Keeps a method from overtaking paused requests. Otherwise the version could be stored before writes that `upgrade` has not awaited. */
  #afterPause<Result>(send: () => Result): Result | Promise<Result> {
    const checked = (): Result => {
      this.check();
      return send();
    };
    return this.#pause === undefined ? checked() : this.#pause.then(checked);
  }

  /** Resolves when the requests that have reached the database have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#inFlight);
  }

  #execute<Result>(request: EncodedRequest, reader: ResponseReader<Result>): Result | Pending<Result> {
    this.check();
    if (this.state === 'completed' && this.#pause === undefined) return this.#target.execute(request, reader);
    this.#unpaidBytes += COST_BYTES.request;
    if (this.#pause === undefined) {
      this.#pause = this.#pauses.yieldJob(this.#unpaidBytes);
      this.#unpaidBytes = 0;
      void this.#pause?.then(() => (this.#pause = undefined));
    }
    const send = () => this.#send(request, reader);
    const pending = new Pending<Result>();
    if (this.#pause === undefined) pending.adopt(send);
    else void this.#pause.then(() => pending.isSettled || pending.adopt(send));
    return pending;
  }

  #send<Result>(request: EncodedRequest, reader: ResponseReader<Result>): Promise<Result> {
    this.check();
    if (this.state === 'running') owners.set(request.bytes, this);
    // The response of a filtered Scan does not show how much it has read.
    const metered: ResponseReader<Result> = Object.create(reader);
    metered.onUnits = (units) => {
      this.#unpaidBytes += units * COST_BYTES.unit || request.bytes.length;
      reader.onUnits?.(units);
    };
    const result = this.#target.execute(request, metered);
    const sent = result instanceof Pending ? result.promise() : Promise.resolve(result);
    const forget = () => this.#inFlight.delete(sent);
    this.#inFlight.add(sent);
    sent.then(forget, forget);
    return sent;
  }
}
