// `shake` for a scenario in another process. The search calls a scenario here, which settles when the client reports its outcome.
import type { Snowglobe } from 'snowglobe';
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import type { HttpRequest, HttpResponse } from '../../../database/client/http.js';
import { validationError } from '../../server/messages.js';
import { ControlError } from '../../server/methods.js';
import type { Endpoint } from '../../server/routes.js';
import { type ShakeOptions, settingsOf } from '../../testing/options.js';
import { withPlaces } from '../../testing/places.js';
import type { ShakeEvent } from '../../testing/plan.js';
import { ShakeError, shakeRemote } from '../../testing/shake.js';
import { forHttp } from './advice.js';

export type ShakeVerdict =
  | { readonly passed: true; readonly runs: number; readonly untried: number; readonly warnings?: readonly string[] }
  | { readonly passed: false; readonly message: string; readonly seed: number; readonly plan: readonly ShakeEvent[] };

/** The response to `shake` and `ran`: the number of the next run, or the verdict. */
export type ShakeStep = { readonly run: number } | ShakeVerdict;

export interface RemoteShakeHost {
  readonly from: Snowglobe;
  /** Called before each run is forked. */
  readonly beforeRun: () => void;
  readonly endpointOf: (db: Snowglobe) => Endpoint;
  /** How long a client may stay silent after its run has timed out, before the shake is cancelled. Default: one minute. */
  readonly abandonMs?: number | undefined;
}

/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 0x7fff_ffff;
/** A run may include the start of a process. */
const TIMEOUT_MS = 60_000;
const OPTIONS = ['seeds', 'seed', 'faults', 'plan', 'timeoutMs'];

const ENDED = 'This run of shake has ended, because it timed out or made too many requests, or the shake was cancelled';

/** One run, from the search's call of the scenario to its end. */
class RemoteRun {
  hasEnded = false;
  /** Answers the requests in flight, which the engine may never complete. */
  readonly #waiting = new Set<(response: HttpResponse) => void>();

  constructor(
    readonly db: Snowglobe,
    private readonly endpoint: Endpoint,
    private readonly settle: (error: string | undefined) => void,
  ) {}

  async exchange(request: HttpRequest): Promise<HttpResponse> {
    if (this.hasEnded) return validationError(ENDED);
    return new Promise((resolve, reject) => {
      this.#waiting.add(resolve);
      withPlaces(placesIn(request), () => this.endpoint.exchange(request))
        .then(resolve, reject)
        .finally(() => this.#waiting.delete(resolve));
    });
  }

  /** Only the first call has an effect. */
  end(error: string | undefined): void {
    this.hasEnded = true;
    this.settle(error);
    for (const respond of this.#waiting) respond(validationError(ENDED));
    this.#waiting.clear();
  }
}

export class RemoteShake {
  /** Why the shake was cancelled, if its client fell silent. */
  abandonment: string | undefined;
  readonly #options: ShakeOptions;
  readonly #timeoutMs: number;
  readonly #host: RemoteShakeHost;
  /** The run that the client is in. The search may have ended it, and started the next one. */
  #run: RemoteRun | undefined;
  #count = 0;
  /** Search results that the client has not received yet. */
  #next: RemoteRun | ShakeVerdict | Error | undefined;
  #onNext: (() => void) | undefined;
  #search: Promise<void> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly #abort = new AbortController();

  /** @throws TypeError for invalid options */
  constructor(given: unknown = {}, host: RemoteShakeHost) {
    expect(isRecord(given), 'The argument of shake', given, 'an object of options');
    rejectUnknown('option of shake', given as object, OPTIONS);
    const options: ShakeOptions = Object.fromEntries(Object.entries(given as object).filter(([, value]) => value !== null));
    settingsOf(() => {}, options);
    this.#timeoutMs = Math.min(options.timeoutMs ?? TIMEOUT_MS, TIMEOUT_MS_MAX);
    this.#options = { ...options, from: host.from, timeoutMs: this.#timeoutMs, signal: this.#abort.signal };
    this.#host = host;
  }

  /** Whether the client is in a run. */
  get isActive(): boolean {
    return this.#run !== undefined;
  }

  start(): Promise<ShakeStep> {
    this.#host.beforeRun();
    const warnings: string[] = [];
    // Those before the first run are about the set-up. The later ones repeat `untried`.
    const onWarning = (message: string): void => void (this.#count === 0 && warnings.push(forHttp(message)));
    this.#search = shakeRemote((db) => this.#scenario(db), { ...this.#options, onWarning }).then(
      (result) => this.#publish({ passed: true, ...result, ...(warnings.length > 0 && { warnings }) }),
      (error: Error) => this.#publish(error instanceof ShakeError ? verdictOf(error) : error),
    );
    return this.#step();
  }

  ran(error: string | undefined): Promise<ShakeStep> {
    this.#host.beforeRun();
    this.#run?.end(error);
    return this.#step();
  }

  exchange(request: HttpRequest): Promise<HttpResponse> {
    this.#timer?.refresh();
    return this.#run!.exchange(request);
  }

  /** @throws ControlError if the run has ended */
  database(): Snowglobe {
    if (this.#run!.hasEnded) throw new ControlError(409, ENDED);
    this.#timer?.refresh();
    return this.#run!.db;
  }

  /** Resolves when the search has released its forks. */
  async cancel(): Promise<void> {
    this.#abort.abort();
    clearTimeout(this.#timer);
    for (const run of [this.#run, this.#next]) if (run instanceof RemoteRun) run.end(ENDED);
    this.#run = undefined;
    await this.#search;
  }

  #scenario(db: Snowglobe): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#abort.signal.aborted) return reject(ENDED);
      this.#publish(new RemoteRun(db, this.#host.endpointOf(db), (error) => (error === undefined ? resolve() : reject(error))));
    });
  }

  #publish(next: RemoteRun | ShakeVerdict | Error): void {
    this.#run?.end(ENDED);
    this.#next = next;
    this.#onNext?.();
  }

  async #step(): Promise<ShakeStep> {
    clearTimeout(this.#timer);
    if (this.#next === undefined) {
      await new Promise<void>((resolve) => {
        this.#onNext = resolve;
      });
    }
    const next = this.#next!;
    this.#next = undefined;
    this.#run = next instanceof RemoteRun ? next : undefined;
    if (next instanceof Error) throw next;
    if (!(next instanceof RemoteRun)) return next;
    this.#timer = setTimeout(() => this.#timeOut(next), this.#timeoutMs).unref();
    return { run: ++this.#count };
  }

  /** The search leaves this to its caller, because it may start a run long before the client does. */
  #timeOut(run: RemoteRun): void {
    run.end(`The run timed out: it made no request for ${this.#timeoutMs} ms`);
    this.#timer = setTimeout(() => {
      this.abandonment = `The shake was cancelled, because run ${this.#count} timed out and was not ended with ran`;
      void this.cancel();
    }, this.#host.abandonMs ?? TIMEOUT_MS).unref();
  }
}

function verdictOf({ message, seed, plan }: ShakeError): ShakeVerdict {
  return { passed: false, message: forHttp(message, { seed, plan }), seed, plan };
}

const PLACES_MAX = 32;
const PLACE_LENGTH_MAX = 300;

/** The places in `x-snowglobe-place`, innermost first. They may be percent-encoded. */
function placesIn({ headers }: HttpRequest): string[] {
  const places = (headers['x-snowglobe-place'] ?? '').split(',', PLACES_MAX).map((place) => decoded(place.trim()));
  return places.filter((place) => place !== '').map((place) => place.replace(/\p{Cc}/gu, ' ').slice(0, PLACE_LENGTH_MAX));
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
