// Sends encoded requests to a Durable Object by RPC, and retries those that are safe to repeat. It uses no wasm.
import { withCause } from '../base/cause.js';
import { isRecord } from '../base/checks.js';
import { type ErrorMetadata, serviceException } from '../base/errors.js';
import { hostTimeout } from '../base/host-timers.js';
import { responseMetadata } from '../base/metadata.js';
import { BUFFER_BYTES_KEPT, RequestBuffer, responseWindow } from '../codec/host-buffers.js';
import type { RequestChannel, ResponseReader } from '../engine/backend.js';
import { Pending } from '../engine/pending.js';
import { type Failure, isGone, parseResponse, REQUEST_BYTES_MAX, requestFrame, TOO_LARGE } from './protocol.js';
import { type Router, UNMAPPED_ROOT } from './router.js';
import { ROOT } from './shard-map.js';

/** The upper bounds of the random waits before each retry. */
const RETRY_MS = [50, 200, 800];

const READS = /^(?:Get|BatchGet|TransactGet|Describe|List|Search|Query$|Scan$)/;
const TRANSACTIONS = new Set(['TransactWriteItems', 'ExecuteTransaction']);

/** Why a request may be executed twice: it changes nothing, or it has a `ClientRequestToken`. */
type Idempotence = 'read' | 'token' | 'none';

function isRead(operation: string, request: unknown): boolean {
  if (READS.test(operation)) return true;
  if (!operation.includes('Execute') || !isRecord(request)) return false;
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

const unknownOutcome = (reason = ''): Failure => ({
  name: 'InternalServerError',
  status: 500,
  message: `The Durable Object did not respond, and may or may not have executed the request: ${reason}`,
});

/**
 * Applications connect once per incoming request. So all channels of an isolate share one request area, with its tables of attribute
 * names. It holds nothing between calls.
 */
const area = { buffer: new RequestBuffer(), limit: 0, busy: false };

export class ObjectChannel implements RequestChannel {
  readonly base = 0;
  readonly window = area.buffer.window;
  readonly #router: Router;
  #seed: number | undefined;
  #sequence = 0;
  /** That of the request in the area. */
  #idempotence: Idempotence = 'none';

  constructor(router: Router) {
    this.#router = router;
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
    this.#idempotence = 'token';
    return { ...request, ClientRequestToken: request['ClientRequestToken'] ?? crypto.randomUUID() };
  }

  call<Result>({ name }: { readonly name: string }, length: number, reader: ResponseReader<Result>): Pending<Result> {
    return this.#send(name, length, reader, this.#idempotence);
  }

  /** HTTP clients have retry policies of their own. */
  exchange<Result>(length: number, reader: ResponseReader<Result>): Pending<Result> {
    return this.#send('', length, reader, 'none');
  }

  /** Sends an opaque operation that changes nothing, and returns the bytes of its response. */
  inquire(operation: string): Promise<Uint8Array> {
    return this.#roundTrip(operation, requestFrame(operation, new Uint8Array(0)), 'read', () => false);
  }

  subscribe(): never {
    throw new TypeError('A live query cannot run over RPC: use acceptLive() in the object, and followLive() of snowglobe/live');
  }

  #send<Result>(operation: string, length: number, reader: ResponseReader<Result>, idempotence: Idempotence): Pending<Result> {
    const frame = length > REQUEST_BYTES_MAX ? undefined : requestFrame(operation, this.window.current().subarray(0, length));
    if (area.limit > BUFFER_BYTES_KEPT) this.requestBuffer(0);
    if (frame === undefined || frame.length > REQUEST_BYTES_MAX) throw this.#error(TOO_LARGE);
    const pending = new Pending<Result>();
    let isCancelled = false;
    pending.onCancel = () => {
      isCancelled = true;
    };
    this.#roundTrip(operation, frame, idempotence, () => isCancelled).then(
      (tree) => pending.adopt(() => reader.read({ window: responseWindow(tree), address: 0, length: tree.length })),
      (error) => pending.reject(error),
    );
    return pending;
  }

  async #roundTrip(
    operation: string,
    frame: Uint8Array,
    idempotence: Idempotence,
    isCancelled: () => boolean,
  ): Promise<Uint8Array> {
    const router = this.#router;
    let isMapStale = false;
    let retries = 0;
    const waitToRetry = async (): Promise<boolean> => {
      const wait = idempotence === 'none' ? undefined : RETRY_MS[retries++];
      if (wait === undefined || isCancelled()) return false;
      await new Promise((resolve) => hostTimeout(resolve, Math.random() * wait));
      return !isCancelled();
    };
    for (;;) {
      const target = isMapStale ? UNMAPPED_ROOT : router.target(operation, frame);
      const send = router.sender(target);
      let response: unknown;
      try {
        response = await send(frame);
      } catch (cause) {
        const error = this.#rpcError(cause, idempotence === 'read', retries > 0);
        // Cloudflare asks callers not to retry an overloaded object.
        if (error instanceof TypeError || (Object(cause) as RpcError).overloaded === true || !(await waitToRetry()))
          throw error;
        continue;
      }
      const result = parseResponse(router.learn(response), operation);
      if (result instanceof Uint8Array) return result;
      if (target.shard !== ROOT && isGone(result)) {
        router.forget();
        isMapStale = true;
        continue;
      }
      // An earlier attempt may have committed, so the application must not take this for a rejection.
      if (retries > 0 && idempotence === 'token' && result.name === 'ThrottlingException')
        throw this.#error(unknownOutcome(result.message));
      // A message between shards can be lost like one from here, and the lost attempt of a transaction may still be running.
      const isTransient = result.status >= 500 || (retries > 0 && result.name === 'TransactionInProgressException');
      if (!(isTransient && router.isSpread && (await waitToRetry()))) throw this.#error(result);
    }
  }

  /** Explains the failure of an RPC. */
  #rpcError(cause: unknown, isRead: boolean, isRetry: boolean): Error {
    const { message = String(cause), overloaded, durableObjectReset } = Object(cause) as RpcError;
    if (/does not (?:implement the method|support RPC)/.test(message)) {
      return new TypeError('The class of this Durable Object must extend SnowglobeObject', { cause });
    }
    // Applications repeat a throttled write, so it must not have been executed: by an earlier attempt, or before an overload reset the object.
    const mayHaveRun = isRetry || durableObjectReset === true || /\breset\b/.test(message);
    if (overloaded === true && (isRead || !mayHaveRun))
      return this.#error({ name: 'ThrottlingException', status: 400, message }, cause);
    return this.#error(unknownOutcome(message), cause);
  }

  #error(failure: Failure, cause?: unknown): Error {
    const error = serviceException({ ...failure, metadata: this.metadata(failure.status) });
    return cause === undefined ? error : withCause(error, cause);
  }
}
