// One named fork. The name stays while the database behind it is replaced, so clients keep their endpoint from test to test.
import type { Fault, FaultOptions, OpenOptions, Snowglobe } from 'snowglobe';
import { expect, isRecord } from '../../../base/checks.js';
import { type HttpRequest, type HttpResponse, signedRegion } from '../../../database/client/http.js';
import { worldOf } from '../../../database/engine/test-hook.js';
import type { ServedFork } from '../../server/forks.js';
import { validationError } from '../../server/messages.js';
import { ControlError } from '../../server/methods.js';
import type { Endpoint } from '../../server/routes.js';
import { RemoteShake, type ShakeStep } from './remote-shake.js';

export interface ForkOptions {
  /** The served database. */
  readonly origin: Snowglobe;
  /** Its latency, throttling and transient states, if it has any. */
  readonly cluster?: OpenOptions['cluster'];
  /** The other served regions, which forks do not include. */
  readonly otherRegions?: readonly string[];
  /** Adds the server's logging and delays to a database. */
  readonly endpointOf: (db: Snowglobe) => Endpoint;
  /** See {@link RemoteShake}. */
  readonly abandonMs?: number;
}

interface Current {
  readonly db: Snowglobe;
  readonly endpoint: Endpoint;
  /** When the clock last followed the real time. */
  syncedAt: number;
}

export class Fork implements ServedFork {
  readonly #options: ForkOptions;
  /** Created on demand. */
  #current: Current | undefined;
  #kept: Snowglobe | undefined;
  #shake: RemoteShake | undefined;
  /** The faults of the database that requests currently reach. */
  readonly #faults = new WeakMap<Snowglobe, Map<unknown, Fault>>();
  #lastFaultId = 0;
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: ForkOptions) {
    this.#options = options;
  }

  async exchange(request: HttpRequest): Promise<HttpResponse> {
    const region = signedRegion(request.headers['authorization']);
    if (region !== undefined && this.#options.otherRegions?.includes(region))
      return validationError(`A fork has only the first region of --regions, but the request is signed for ${region}`);
    // Wrapped, because the queue must not wait for a response that is delayed.
    const [response] = await this.#enqueue(async () => {
      if (this.#isClosed) return [validationError(CLOSED)] as const;
      const { endpoint } = await this.#open();
      const shake = request.check === undefined ? this.#shake : undefined;
      return [shake?.isActive ? shake.exchange(request) : endpoint.exchange(request)] as const;
    });
    return response;
  }

  cluster(): Promise<Snowglobe['cluster']> {
    return this.#use((db) => db.cluster);
  }

  addFault(method: 'next' | 'loseKey', [first, second]: unknown[]): Promise<{ id: number }> {
    // JSON has no infinite number.
    const options = isRecord(first) && first['times'] === 'Infinity' ? { ...first, times: Infinity } : first;
    return this.#use((db) => {
      const fault =
        method === 'next' ? db.faults.next(options as FaultOptions) : db.faults.loseKey(first as string, second as never);
      const id = ++this.#lastFaultId;
      this.#faults.set(db, (this.#faults.get(db) ?? new Map()).set(id, fault));
      return { id };
    });
  }

  strikes(id: unknown): Promise<number> {
    return this.#use((db) => this.#fault(db, id).strikes);
  }

  clearFaults(id: unknown): Promise<void> {
    return this.#use((db) => (id === undefined ? db.faults.clear() : this.#fault(db, id).clear()));
  }

  /** A copy of the current state, which the caller must close. */
  copy(): Promise<Snowglobe> {
    return this.#enqueue(() => this.#copy());
  }

  keep(): Promise<void> {
    return this.#enqueue(async () => {
      const kept = await this.#copy();
      discard(this.#kept);
      this.#kept = kept;
    });
  }

  /** Replaces the database by a fork of `source`, which it closes; by default of the kept state, or else of the served database. */
  reset(source?: Snowglobe): Promise<void> {
    return this.#enqueue(async () => {
      await this.#release();
      await this.#open(source);
    }).finally(() => discard(source));
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      this.#isClosed = true;
      await this.#release();
      discard(this.#kept);
    });
  }

  /** Replaces a shake that is in progress, whose client may have died. */
  shake(options: unknown): Promise<ShakeStep> {
    return this.#enqueue(async () => {
      const { db } = await this.#open();
      const { endpointOf, abandonMs } = this.#options;
      const shake = new RemoteShake(options, { from: db, beforeRun: () => catchUp(db), endpointOf, abandonMs });
      await this.#shake?.cancel();
      this.#shake = shake;
      return shake.start();
    });
  }

  ran(error: unknown): Promise<ShakeStep> {
    expect(error === undefined || typeof error === 'string', 'The argument of ran', error, "null, or the error's text");
    return this.#enqueue(async () => {
      if (this.#shake?.isActive) return this.#shake.ran(error as string | undefined);
      throw new ControlError(409, this.#shake?.abandonment ?? 'No shake is in progress: call shake first');
    });
  }

  cancel(): Promise<void> {
    return this.#enqueue(async () => this.#shake?.cancel());
  }

  /** Runs the operations of a name one at a time, in order of arrival. */
  #enqueue<Result>(operation: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(operation);
    this.#queue = result.then(ignore, ignore);
    return result;
  }

  /** Calls `use` with the database that requests reach. */
  #use<Result>(use: (db: Snowglobe) => Result): Promise<Result> {
    return this.#enqueue(async () => use(this.#shake?.isActive ? this.#shake.database() : (await this.#open()).db));
  }

  #fault(db: Snowglobe, id: unknown): Fault {
    const fault = this.#faults.get(db)?.get(id);
    expect(fault !== undefined, 'The ID of the fault', id, 'one that faults/next has returned for the current database');
    return fault!;
  }

  async #copy(): Promise<Snowglobe> {
    if (this.#shake?.isActive) throw new ControlError(409, 'A shake is in progress: finish it with ran, or call cancel');
    return virtualFork((await this.#open()).db);
  }

  async #open(source = this.#kept): Promise<Current> {
    if (this.#isClosed) throw new ControlError(409, CLOSED);
    const { origin, cluster, endpointOf } = this.#options;
    if (this.#current === undefined) {
      // Only `fork()` waits until the state of a persistent database is stored.
      const base = source ?? (await origin.fork());
      try {
        if (source !== undefined) catchUp(source);
        const db = virtualFork(base);
        if (cluster?.network !== undefined) db.cluster.setNetwork(cluster.network);
        this.#current = { db, endpoint: endpointOf(db), syncedAt: performance.now() };
      } finally {
        if (source === undefined) discard(base);
      }
    } else if (cluster !== undefined) {
      // Waiters and retries expect replication lag, throttling and transient states to end on their own.
      const elapsedMs = Math.floor(performance.now() - this.#current.syncedAt);
      this.#current.syncedAt += elapsedMs;
      this.#current.db.cluster.advance(elapsedMs);
    }
    return this.#current;
  }

  async #release(): Promise<void> {
    await this.#shake?.cancel();
    this.#shake = undefined;
    discard(this.#current?.db);
    this.#current = undefined;
  }
}

const CLOSED = 'The fork was closed';

const ignore = (): void => {};

/** A fork with a virtual clock, which starts at the time of `db`. */
const virtualFork = (db: Snowglobe): Snowglobe => db[worldOf]((engine) => engine);

/** Advances a virtual clock to the real time, from which clients compute their TTL values. */
function catchUp({ cluster }: Snowglobe): void {
  cluster.advance(Math.max(0, Date.now() - cluster.describe().now));
}

/** Does not wait for the requests that a test has left in flight. */
function discard(db: Snowglobe | undefined): void {
  db?.close().catch(ignore);
}
