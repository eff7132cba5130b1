// The owner's end of one transport: executes a client's requests on a backend, and keeps the client's status replica current.

import { isRecord } from '../../base/checks.js';
import { isCore } from '../../base/edition.js';
import { DynamoDBServiceException } from '../../base/errors.js';
import { backgroundTimeout, clearHostTimeout, hostMicrotask } from '../../base/host-timers.js';
import { failureOf, summaryOf } from '../../base/serialized-error.js';
import { hasSlices } from '../../base/time-slice.js';
import { whenFree } from '../../database/client/caller.js';
import { type Backend, copyOf } from '../../database/engine/backend.js';
import { type Controls, invokeControl } from '../../database/engine/control.js';
import { Pending } from '../../database/engine/pending.js';
import type { Session } from '../../database/engine/session.js';
import type { StorageEvents } from '../../database/owner/storage-events.js';
import type { VersionChangeEvent } from '../../database/owner/version-change.js';
import type { ClusterWatch } from '../../emulator/cluster/watch.js';
import { areSameFaults, faultsOf } from './faults.js';
import { claimPort } from './opening-server.js';
import type { Presence } from './presence.js';
import {
  type ClientMessage,
  type Faults,
  isClientMessage,
  type OwnerMessage,
  PROTOCOL,
  randomId,
  type SharedOptions,
  type Status,
  type StoredIdentity,
} from './protocol.js';
import type { InFlight, RetryGuard } from './retry-guard.js';
import { SlicedTransport } from './sliced-transport.js';
import { isCurrent, statusOf } from './status.js';
import { type Port, PortTransport } from './transport.js';

/** The parts of a database that its clients reach. */
export interface Served {
  readonly backend: Backend;
  readonly controls: Controls;
  readonly events: StorageEvents;
  readonly views: ClusterWatch;
}

/** A database whose worker the page may replace: see restartable-worker.ts. */
export interface Restartable {
  readonly identity: StoredIdentity;
  isUnsaved(): boolean;
  /** Makes the next `flush()` fail. */
  noteLoss(): void;
}

export interface ServerOptions {
  /** Identifies this owner in all its messages. */
  readonly owner: number;
  readonly options: SharedOptions;
  /** Whether another owner can take over. Responses to writes are then stored, and a closed database leaves its errors to the successor. */
  readonly hasFailover: boolean;
  /** Set with `hasFailover`, where `backend` is a session. */
  readonly retries?: RetryGuard | undefined;
  /** Whether the database has begun to close. `backend` may stay open for its last requests. */
  isClosing?(): boolean;
  /** Called before each message is handled. It returns what the message has to wait for, and may end the server. */
  whenReady?(request: Message<'request'> | undefined): Promise<void> | undefined;
  /** Wraps each call of a control method. */
  runControl?(invoke: () => unknown): unknown;
  /** If set, the worker's page reports when it is frozen. */
  readonly setFrozen?: ((isFrozen: boolean) => void) | undefined;
  readonly restartable?: Restartable | undefined;
  readonly mutexScope?: string | undefined;
  onEnd(): void;
}

type Message<Kind> = Extract<ClientMessage, { kind: Kind }>;

/** After any change, the cluster's description is resent within this time. */
const DESCRIBE_MS = 100;

function storageFailureOf(error: unknown): Pick<NonNullable<Status['storage']>, 'reason' | 'message' | 'cause'> {
  const { reason = 'failed', message, cause } = summaryOf(error);
  return { reason, message, ...(cause && { cause }) };
}

export class DatabaseServer {
  readonly #served: Served;
  readonly #options: ServerOptions;
  readonly #link = randomId();
  readonly #transport: PortTransport<OwnerMessage>;
  /** Set if a worker serves through a port. Tabs detect the end of their leader by the database's lock. */
  readonly #presence: Presence | undefined;
  /** Whether each client watches the cluster, by id. The clients on a port receive the same messages. */
  readonly #clients = new Map<number, boolean>();
  /** The last status that was sent. */
  #status: Status | undefined;
  /** The faults that all clients have; undefined if they may differ. */
  #faults: Faults | undefined;
  #isStatusDue = false;
  #isEnded = false;
  #describeTimer: ReturnType<typeof backgroundTimeout> | undefined;
  /** The functions that close the client's live queries, by number, and that remove this server's listeners. */
  readonly #cleanups = new Map<number | 'change' | 'storage' | 'view', () => void>();
  readonly #requests = new Map<number, InFlight>();

  constructor(served: Served, port: Port, options: ServerOptions) {
    this.#served = served;
    this.#options = options;
    this.#presence = options.hasFailover ? undefined : claimPort(port);
    this.#transport = new (hasSlices ? SlicedTransport : PortTransport<OwnerMessage>)(
      port,
      (message) => this.#receive(message),
      () => this.#end(),
    );
  }

  get #isOpen(): boolean {
    return this.#served.backend.isOpen && this.#options.isClosing?.() !== true;
  }

  welcome(): void {
    const { backend, events, views } = this.#served;
    if (!this.#isOpen) return;
    const { owner, options, setFrozen, restartable, retries, mutexScope } = this.#options;
    const stored = restartable?.identity;
    // A full storage still commits deletes, so its state may have no error.
    const full = events.latest.reason === 'full' ? events.latest.error : undefined;
    const storageState = backend.storageState();
    const { error = full, readError } = storageState ?? {};
    const faults = faultsOf(storageState);
    const [state, cause] = [error === undefined ? 'unreadable' : 'failing', error ?? readError] as const;
    const failure = cause !== undefined && { storage: { state, ...storageFailureOf(cause) } };
    const status = {
      ...statusOf(backend),
      ...(!isCore && { network: views.network() }),
      ...failure,
      faults,
      writers: retries?.writers,
    };
    const handshake = { owner, link: this.#link, protocol: PROTOCOL, hasPresence: this.#presence !== undefined };
    const optional = { ...(setFrozen && { needsFreeze: true as const }), ...(mutexScope && { mutexScope }) };
    this.#transport.send({ kind: 'welcome', ...handshake, options, status, stored, ...optional });
    void this.#presence?.hold().then((lock) => this.#transport.send({ kind: 'presence', owner, lock }));
    // A client that is connected already ignores a repeated welcome.
    this.#faults = this.#status === undefined || areSameFaults(this.#faults, faults) ? faults : undefined;
    this.#status ??= status;
    this.#activate();
  }

  #activate(): void {
    const { backend, events } = this.#served;
    if (this.#cleanups.has('change')) return;
    this.#transport.setIdle(false);
    this.#sendStatus();
    const unwatch = backend.onChange(() => this.#changed());
    const unlisten = events.listen(({ state, reason, error }) => {
      const { cause } = summaryOf(error);
      const storage = { state, ...(reason && { reason }), ...(error && { message: error.message }), ...(cause && { cause }) };
      // The engine may be in the middle of a call.
      hostMicrotask(() => this.#sendStatus(() => ({ storage })));
    });
    this.#cleanups.set('change', unwatch).set('storage', unlisten);
  }

  /** Tells the client that this owner stops serving it. */
  leave(versionChange?: VersionChangeEvent): void {
    this.#transport.send({ kind: 'leave', owner: this.#options.owner, ...(versionChange && { versionChange }) });
    this.#end();
  }

  #end(): void {
    this.#isEnded = true;
    this.#transport.close();
    this.#presence?.release();
    this.#deactivate();
    this.#options.onEnd();
  }

  #deactivate(): void {
    clearHostTimeout(this.#describeTimer);
    this.#describeTimer = undefined;
    for (const key of [...this.#cleanups.keys()]) this.#cleanUp(key);
  }

  /** After its last client, a port waits for the next one, and lets its thread exit. */
  #disconnect(client: number): void {
    this.#clients.delete(client);
    if (this.#clients.size > 0) this.#observe();
    // There, any listener keeps a worker alive.
    else if ('Deno' in globalThis || 'Bun' in globalThis) this.#end();
    else {
      this.#deactivate();
      this.#transport.setIdle(true);
    }
  }

  #cleanUp(key: number | 'change' | 'storage' | 'view'): void {
    this.#cleanups.get(key)?.();
    this.#cleanups.delete(key);
  }

  /** No message may throw: it would be an uncaught exception in the owner's thread. */
  async #receive(message: unknown): Promise<void> {
    // A tab's channel also carries the messages to and from another owner.
    if (!isRecord(message) || 'owner' in message || (message['to'] ?? this.#options.owner) !== this.#options.owner) return;
    const { number } = message;
    try {
      if (!isClientMessage(message)) throw new TypeError(`Malformed message for protocol version ${PROTOCOL}`);
      const ready = this.#options.whenReady?.(message.kind === 'request' ? message : undefined);
      if (ready !== undefined) await ready;
      if (!this.#isEnded) await this.#handle(message);
    } catch (error) {
      if (typeof number === 'number') this.#sendError(number, error, message['kind'] === 'request');
    }
  }

  #handle(message: ClientMessage): void | Promise<void> {
    switch (message.kind) {
      case 'who':
        this.#options.setFrozen?.(false);
        return this.welcome();
      case 'freeze':
        return this.#options.setFrozen?.(true);
      case 'lost':
        return this.#options.restartable?.noteLoss();
      case 'request':
        return this.#execute(message);
      case 'control':
        return this.#control(message);
      case 'subscribe':
        return this.#subscribe(message);
      case 'unsubscribe':
        this.#requests.get(message.number)?.cancel?.(new Error('the request was aborted'));
        return this.#cleanUp(message.number);
      case 'observe':
        this.#clients.set(message.from, message.isObserved);
        this.#activate();
        return this.#observe();
      case 'bye':
        // A tab may have returned already, and then has to say hello again.
        return this.#options.hasFailover ? this.leave() : this.#disconnect(message.from);
    }
  }

  async #execute({ operation, bytes, client, number, acknowledged, isRetry, writers }: Message<'request'>): Promise<void> {
    const { backend } = this.#served;
    // A port of the application's own may deliver a message while a request is being encoded.
    if (backend.busy) await new Promise<void>((resolve) => whenFree(backend, resolve));
    const id = this.#options.hasFailover ? { writers, client, number, acknowledged, isRetry } : undefined;
    const { retries } = this.#options;
    const [request, key] = [{ operation, bytes, id }, `${client} ${number}`];
    let result = retries?.inFlight.get(key);
    if (result === undefined) {
      const started = (backend as Session).execute(request, { read: copyOf }, undefined, () => retries?.check(request));
      result =
        started instanceof Pending
          ? { response: started.promise(), cancel: started.cancel.bind(started) }
          : { response: started };
      retries?.inFlight.set(key, result);
    }
    this.#requests.set(number, result);
    let value: Uint8Array;
    try {
      value = await result.response;
    } finally {
      this.#requests.delete(number);
      retries?.inFlight.delete(key);
    }
    // The status goes first, so that the caller sees the effects of its request.
    this.#sendStatus();
    this.#transport.batch({ kind: 'result', owner: this.#options.owner, number, value });
  }

  async #control({ number, name, args }: Message<'control'>): Promise<void> {
    const { backend, controls } = this.#served;
    const { owner, runControl } = this.#options;
    const onFault = (value: string): void => this.#transport.batch({ kind: 'update', owner, number, value });
    const invoke = () => invokeControl(controls, name, name === 'cluster.shake' ? [{ ...(args[0] as object), onFault }] : args);
    const value = await (runControl ? runControl(invoke) : invoke());
    this.#sendStatus(() => ({ ...this.#description(name.startsWith('cluster.')), feeds: backend.feeds() }));
    this.#transport.batch({ kind: 'result', owner, number, value });
  }

  #subscribe({ number, operation, bytes, acceptsParts }: Message<'subscribe'>): void {
    this.#cleanUp(number);
    const close = this.#served.backend.subscribe(operation, bytes, {
      acceptsParts,
      read: (update) => {
        const value = copyOf(update);
        return () => this.#transport.batch({ kind: 'update', owner: this.#options.owner, number, value });
      },
      fail: (error) => {
        this.#cleanups.delete(number);
        this.#sendError(number, error, true);
      },
    });
    this.#cleanups.set(number, close);
  }

  #observe(): void {
    if (isCore) return;
    if (![...this.#clients.values()].includes(true)) this.#cleanUp('view');
    else if (!this.#cleanups.has('view')) {
      const unwatch = this.#served.views.watch((view) => this.#sendStatus(() => ({ view })));
      this.#cleanups.set('view', unwatch);
    }
  }

  /** With `isApi`, the client gets an error of DynamoDB's API in any case. */
  #sendError(number: number, error: unknown, isApi: boolean): void {
    const { owner, hasFailover } = this.#options;
    // `leave` follows. The client then resends its request to the next owner, or fails it.
    if (hasFailover ? !this.#isOpen : this.#options.isClosing?.()) return;
    const serialized = isApi || error instanceof DynamoDBServiceException ? failureOf(error) : summaryOf(error);
    this.#sendStatus();
    this.#transport.batch({ kind: 'error', owner, number, error: serialized });
  }

  #changed(): void {
    this.#describeTimer ??= backgroundTimeout(() => {
      this.#describeTimer = undefined;
      this.#sendStatus(() => this.#description(true));
    }, DESCRIBE_MS);
    if (this.#isStatusDue) return;
    this.#isStatusDue = true;
    hostMicrotask(() => {
      this.#isStatusDue = false;
      this.#sendStatus();
    });
  }

  /** `backend.describe()` would advance time, which counts as a change: each description would cause the next. */
  #description(hasNetwork: boolean): Partial<Status> {
    if (isCore) return {};
    const cluster = this.#served.backend.use((state) => state.describe()) as NonNullable<Status['cluster']>;
    return { cluster, ...(hasNetwork && { network: this.#served.views.network() }) };
  }

  /** Sends what has changed, if anything, and the fields of `extra` in any case. */
  #sendStatus(extra?: () => Partial<Status>): void {
    const { backend } = this.#served;
    let status: Status;
    try {
      const [last, isUnsaved] = [this.#status, this.#options.restartable?.isUnsaved()];
      const writers = this.#options.retries?.writers;
      const isSame = last !== undefined && last.isUnsaved === isUnsaved && last.writers === writers;
      const faults = faultsOf(backend.storageState());
      const hasNewFaults = !areSameFaults(this.#faults, faults);
      if (extra === undefined && isSame && !hasNewFaults && isCurrent(last, backend)) return;
      status = {
        ...statusOf(backend, last),
        ...extra?.(),
        ...(isUnsaved !== undefined && { isUnsaved }),
        ...(hasNewFaults && { faults }),
        writers,
      };
      this.#faults = faults;
    } catch {
      // The database is closed or has failed, or its clock function throws. Requests report that.
      return;
    }
    this.#status &&= status;
    this.#transport.batch({ kind: 'status', owner: this.#options.owner, status });
  }
}
