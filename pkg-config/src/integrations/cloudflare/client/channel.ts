// Sends encoded requests to a Durable Object by RPC, and retries those that are safe to repeat. It uses no wasm.
import { withCause } from '../../../base/cause.js';
import { isRecord } from '../../../base/checks.js';
import { BUFFER_BYTES_KEPT, RequestBuffer, responseWindow } from '../../../base/codec/host-buffers.js';
import { AbortError, type ErrorMetadata } from '../../../base/errors.js';
import { failureCodeOf } from '../../../base/failure-code.js';
import { responseMetadata } from '../../../base/metadata.js';
import type { RequestEventHandler } from '../../../base/request-event.js';
import { PROBES_MAX, RequestScopes } from '../../../base/request-scopes.js';
import { retryDelay } from '../../../base/retry-delay.js';
import { deserializeError, type Failure } from '../../../base/serialized-error.js';
import { accessOf } from '../../../database/client/operations.js';
import type { RequestChannel, ResponseReader } from '../../../database/engine/backend.js';
import { Pending } from '../../../database/engine/pending.js';
import { isTooDeep } from '../call-depth.js';
import {
  bodyStart,
  isGone,
  MISCONFIGURED,
  parseResponse,
  REQUEST_BYTES_MAX,
  requestFrame,
  splitUnits,
  TOO_LARGE,
} from '../protocol.js';
import { FlatView, operationOf } from '../request-view.js';
import { isRetryable, retryWaitMs } from '../rpc-retries.js';
import { ROOT, type Target } from '../shard-map.js';
import { type Call, MOVED } from './lane.js';
import { Outbox } from './outbox.js';
import { isAmbiguous, settles, TRANSACTIONS, unknownOutcome } from './outcome.js';
import { RequestTrace } from './request-event.js';
import { type Router, UNMAPPED_ROOT } from './router.js';

/** How often a call returns with a newer map, before the shards have to forward it. */
const MOVES_MAX = 4;

/** Why a request may be executed twice: it changes nothing, or it has a `ClientRequestToken`. */
type Idempotence = 'read' | { readonly token: unknown } | 'none';

/** A call through all its attempts. */
interface RoundTrip extends Call {
  readonly idempotence: Idempotence;
  readonly trace: RequestTrace | undefined;
  isCancelled: boolean;
  isUnrouted: boolean;
}

const roundTripOf = (operation: string, frame: Uint8Array, idempotence: Idempotence, trace?: RequestTrace): RoundTrip => ({
  operation,
  frame,
  idempotence,
  trace,
  isRead: idempotence === 'read',
  needsUnits: trace !== undefined,
  isCancelled: false,
  isUnrouted: false,
});

function isRead(operation: string, request: unknown): boolean {
  const access = accessOf(operation);
  if (access !== 'statements' || !isRecord(request)) return access === 'read';
  const list = operation === 'ExecuteTransaction' ? 'TransactStatements' : 'Statements';
  const statements = operation === 'ExecuteStatement' ? [request] : request[list];
  const isSelect = (one: unknown): boolean =>
    isRecord(one) && typeof one['Statement'] === 'string' && /^\s*select\b/i.test(one['Statement']);
  return Array.isArray(statements) && statements.every(isSelect);
}

/** The fields that the runtime adds to the error of an RPC. */
interface RpcError {
  readonly message?: string;
  readonly overloaded?: boolean;
  readonly durableObjectReset?: boolean;
}

interface FailedAttempt {
  readonly failure: Failure;
  /** Set if the RPC itself has failed. */
  readonly cause?: unknown;
  readonly isTransient: boolean;
  /** Set if the request was not executed, although the status does not tell. */
  readonly isRejected?: boolean;
  /** Set if a call between shards has failed. The response does not say whether its error was retryable. */
  readonly isPeerUnreachable?: boolean;
}

/** Explains the failure of an RPC to the object of that name. @throws TypeError if it is not a `SnowglobeObject` */
function rpcFailure(cause: unknown, object: string, isRead: boolean): FailedAttempt {
  const { message = String(cause), overloaded, durableObjectReset } = Object(cause) as RpcError;
  if (/does not (?:implement the method|support RPC)/.test(message)) {
    throw new TypeError('The class of this Durable Object must extend SnowglobeObject', { cause });
  }
  if (message.includes(MISCONFIGURED)) {
    const failure = { name: 'InternalServerError', status: 500, message: message.slice(message.indexOf(MISCONFIGURED)) };
    return { failure, cause, isTransient: false, isRejected: true };
  }
  const failed = (name: string, status: number, problem: string): FailedAttempt => ({
    failure: { name, status, message: `The Durable Object "${object}" ${problem}: ${message}` },
    cause,
    // Cloudflare asks callers not to retry an overloaded object.
    isTransient: overloaded !== true,
  });
  if (isTooDeep(cause)) return failed('ServiceUnavailable', 503, 'could not be called');
  // Applications repeat a throttled write, so it must not have been executed before an overload reset the object.
  const wasReset = durableObjectReset === true || /\breset\b/.test(message);
  if (overloaded === true && (isRead || !wasReset)) return failed('ThrottlingException', 400, 'rejected the request');
  return failed('InternalServerError', 500, 'did not respond, and may or may not have executed the request');
}

/**
 * Applications connect once per incoming request. So all channels of an isolate share one request area, with its tables of attribute
 * names. It holds nothing between calls.
 */
const area = { buffer: new RequestBuffer(), limit: 0, busy: false };

export class ObjectChannel implements RequestChannel {
  readonly isDistant = true;
  readonly base = 0;
  readonly window = area.buffer.window;
  readonly #router: Router;
  readonly #onRequest: RequestEventHandler | undefined;
  /** Any outbox may block a call, so more could not be found, and would only retain the frames of cancelled requests. */
  readonly #outboxes = new RequestScopes<Outbox>(PROBES_MAX);
  #seed: number | undefined;
  #sequence = 0;
  /** That of the request in the area. */
  #idempotence: Idempotence = 'none';

  constructor(router: Router, onRequest?: RequestEventHandler) {
    this.#onRequest = onRequest;
    this.#router = router;
  }

  /** By it, `snowglobe/kv` recognises two stores on one database. */
  get databaseAddress(): readonly unknown[] {
    return this.#router.address;
  }

  get limit(): number {
    return area.limit;
  }

  get busy(): boolean {
    return area.busy;
  }

  set busy(busy: boolean) {
    area.busy = busy;
  }

  requestBuffer(capacity: number): void {
    // Encoders double the area.
    if (capacity > 2 * REQUEST_BYTES_MAX) {
      this.requestBuffer(0);
      throw this.#error(TOO_LARGE);
    }
    area.limit = 0;
    area.buffer.resize(capacity);
    area.limit = capacity;
  }

  copyRequest(length: number): Uint8Array<ArrayBuffer> {
    return this.window.current().slice(0, length);
  }

  check(): void {}

  metadata(status: number): ErrorMetadata {
    this.#seed ??= Math.floor(Math.random() * 2 ** 32);
    return responseMetadata(status, this.#seed, ++this.#sequence);
  }

  /** Operations travel by name. */
  operationNumber(name: string): number | undefined {
    return /^\w{1,255}$/.test(name) ? 0 : undefined;
  }

  /** Gives a transaction the token that makes it idempotent, as AWS's SDKs do. */
  prepare(operation: string, request: unknown): unknown {
    this.#idempotence = isRead(operation, request) ? 'read' : 'none';
    if (this.#idempotence === 'read' || !TRANSACTIONS.has(operation) || !isRecord(request)) return request;
    const token = request['ClientRequestToken'] ?? crypto.randomUUID();
    this.#idempotence = { token };
    return { ...request, ClientRequestToken: token };
  }

  call<Result>({ name }: { readonly name: string }, length: number, reader: ResponseReader<Result>): Pending<Result> {
    return this.#send(name, length, reader, this.#idempotence);
  }

  /** HTTP clients have retry policies of their own. */
  exchange<Result>(length: number, reader: ResponseReader<Result>): Pending<Result> {
    return this.#send('', length, reader, 'none');
  }

  /** Sends an opaque operation that changes nothing, and returns the bytes of its response. */
  inquire(operation: string, body: Uint8Array = new Uint8Array(0)): Promise<Uint8Array> {
    return this.#roundTrip(roundTripOf(operation, requestFrame(operation, body), 'read'));
  }

  subscribe(): never {
    throw new TypeError('A live query cannot run over RPC: use acceptLive() in the object, and followLive() of snowglobe/live');
  }

  #send<Result>(operation: string, length: number, reader: ResponseReader<Result>, idempotence: Idempotence): Pending<Result> {
    const frame = length > REQUEST_BYTES_MAX ? undefined : requestFrame(operation, this.window.current().subarray(0, length));
    if (area.limit > BUFFER_BYTES_KEPT) this.requestBuffer(0);
    if (frame === undefined || frame.length > REQUEST_BYTES_MAX) throw this.#error(TOO_LARGE);
    const pending = new Pending<Result>();
    const trace = this.#onRequest && new RequestTrace(this.#onRequest, operation, frame, this.#router.nameOf(UNMAPPED_ROOT));
    const call = roundTripOf(operation, frame, idempotence, trace);
    pending.onCancel = () => {
      call.isCancelled = true;
    };
    const response = this.#roundTrip(call);
    // The event precedes the result, because a Worker may end with that.
    if (trace !== undefined)
      response.then(
        (tree) => trace.finish(tree),
        (error) => trace.finish(error),
      );
    response.then(
      (tree) => pending.adopt(() => reader.read({ window: responseWindow(tree), address: 0, length: tree.length })),
      (error) => pending.reject(error),
    );
    return pending;
  }

  async #roundTrip(call: RoundTrip): Promise<Uint8Array> {
    const { operation, frame, idempotence } = call;
    const router = this.#router;
    let isMapStale = false;
    let isInDoubt = false;
    let mayBeRestarting = false;
    for (let retries = 0, moves = 0; ;) {
      const target = isMapStale ? UNMAPPED_ROOT : router.target(operation, frame);
      call.isUnrouted = isMapStale || moves >= MOVES_MAX;
      const result = await this.#attempt(target, call);
      if (result instanceof Uint8Array) return result;
      if (result === MOVED) {
        moves += 1;
        continue;
      }
      const { failure, cause } = result;
      if (target.shard !== ROOT && isGone(failure)) {
        router.forget();
        isMapStale = true;
        continue;
      }
      // The lost attempt of a transaction may still be running.
      const isTransient = result.isTransient || (isInDoubt && failure.name === 'TransactionInProgressException');
      isInDoubt ||= isAmbiguous(failure) && !result.isRejected;
      mayBeRestarting ||= result.isPeerUnreachable === true || isRetryable(cause);
      const mayRetry = isTransient && (idempotence !== 'none' || this.#isDivertedRead(operation, frame, target));
      const waitMs = mayRetry && !call.isCancelled ? retryWaitMs(retries++, mayBeRestarting) : undefined;
      if (waitMs !== undefined) await retryDelay(waitMs);
      if (waitMs !== undefined && !call.isCancelled) continue;
      const error = this.#error(failure, cause);
      if (typeof idempotence === 'string' || !isInDoubt || settles(failure, router.isSpread)) throw error;
      throw this.#error(unknownOutcome(failure, idempotence.token), error.cause ?? error);
    }
  }

  async #attempt(target: Target, call: RoundTrip): Promise<Uint8Array | FailedAttempt | typeof MOVED> {
    const { operation, frame, isRead, trace } = call;
    const router = this.#router;
    const outbox = this.#outboxes.find() ?? this.#outboxes.enter(new Outbox(router, this.#outboxes));
    const sent = outbox.send(call, target);
    if (trace !== undefined) [trace.shard, trace.units] = [router.nameOf(target), undefined];
    let response: unknown;
    try {
      response = await sent;
    } catch (cause) {
      if (call.isCancelled && cause instanceof AbortError) throw cause;
      router.noteCall(target, false);
      return rpcFailure(cause, router.nameOf(target), isRead);
    }
    if (response === MOVED) return MOVED;
    const unrouted = router.learn(response);
    // A batch reports the units of all its calls, if one needs them.
    const [plain, units] = splitUnits(unrouted);
    if (trace !== undefined) {
      // The map was stale, so the object may have forwarded the request.
      if (unrouted !== response) trace.shard = router.nameOf(router.target(operation, frame));
      trace.units = units;
    }
    const result = parseResponse(plain, operation);
    if (result instanceof Uint8Array || result.status < 500 || !router.isSpread) {
      router.noteCall(target, true);
      return result instanceof Uint8Array ? result : { failure: result, isTransient: false };
    }
    const { message = result.name } = result;
    const culprit = /\bShard (\d+) \(/.exec(message)?.[1];
    // A shard that cannot load its data, or was rolled back, responds but is as good as down.
    router.noteCall(target, culprit === undefined ? !isAmbiguous(result) : Number(culprit) !== target.shard);
    // Only the client knows the root's name.
    const named =
      culprit === undefined
        ? `${message} (reported by "${router.nameOf(target)}")`
        : message.replace(/the root, with the id [^)]+/, () => `the root "${router.nameOf(UNMAPPED_ROOT)}"`);
    // A message between shards can be lost like one from here.
    const isTransient = failureCodeOf(result) !== 'rolledBack' || router.target(operation, frame).shard !== target.shard;
    return { failure: { ...result, message: named }, isTransient, isPeerUnreachable: message.includes(' did not respond') };
  }

  /** Whether an HTTP exchange is a read that another shard can serve. Its client's own retry might reach another isolate, and so the same shard. */
  #isDivertedRead(operation: string, frame: Uint8Array, failed: Target): boolean {
    const name = operationOf(operation, new FlatView(frame, bodyStart(frame)));
    return accessOf(name) === 'read' && this.#router.target(operation, frame).shard !== failed.shard;
  }

  #error(failure: Failure, cause?: unknown): Error {
    const error = deserializeError(failure, (status) => this.metadata(status));
    return cause === undefined ? error : withCause(error, cause);
  }
}
