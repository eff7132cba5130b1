// Sends an incoming request's calls to one object: those of a turn in batches, and all that overlap on one stub.
// Cloudflare delivers the RPCs of a stub in order, so none has to wait for the response of another.
import { AbortError } from '../../../base/errors.js';
import { SMALL_REQUEST_BYTES } from '../../../hosts/durable-object/in-flight.js';
import { BATCH_CALLS_MAX, batchRequest, splitResponses } from '../batch-frames.js';
import { bodyStart, isGone, isOpaque, parseResponse } from '../protocol.js';
import { requestingUnits, type Target } from '../shard-map.js';
import { BATCH_BYTES_MAX, BATCH_ITEMS_MAX, responseItems } from './batch-limits.js';
import { ResendQueue } from './resend-queue.js';
import type { Router, Sender } from './router.js';

/** The response to a call that was not executed, because the map was stale. The router has a newer one. */
export const MOVED = Symbol('moved');

export interface Call {
  /** Empty for an HTTP exchange. */
  readonly operation: string;
  readonly frame: Uint8Array;
  readonly isRead: boolean;
  readonly isCancelled: boolean;
  /** Set if the object has to forward it, whatever the map. */
  readonly isUnrouted: boolean;
  /** Whether its response must report the consumed capacity. */
  readonly needsUnits: boolean;
}

/** A connection's side of its lanes. */
export interface Origin {
  /** Called when one of its attempts ends, before that is settled. */
  release(target: Target): void;
}

export interface Attempt {
  readonly origin: Origin;
  readonly call: Call;
  readonly hint: string;
  resolve(response: unknown): void;
  reject(error: unknown): void;
}

const resolved = Promise.resolve();

const isLarge = ({ call }: Attempt): boolean => call.frame.length - bodyStart(call.frame) > SMALL_REQUEST_BYTES;

/** Whether the runtime has refused to use another request's stub. That happens only if a scope's probe stops working. */
const isForeignStub = (error: unknown): boolean =>
  error instanceof Error && !('remote' in error) && error.message.startsWith('Cannot perform I/O on behalf of a different');

export class Lane {
  /** That of its first connection. The others have equivalent ones. */
  readonly router: Router;
  readonly #target: Target;
  #sender: Sender | undefined;
  /** The next batch, and its sums. */
  #collected: Attempt[] = [];
  #bytes = 0;
  #items = 0;
  readonly #unconfirmed = new ResendQueue();
  #inFlight = 0;
  #largeInFlight = 0;

  /** @throws the error of `namespace.get()` */
  constructor(router: Router, target: Target) {
    this.router = router;
    this.#target = target;
    this.#sender = router.sender(target);
  }

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  add(attempt: Attempt): void {
    const { operation, frame, isUnrouted } = attempt.call;
    this.#inFlight += 1;
    if (isUnrouted || isOpaque(operation)) {
      this.flush();
      void this.#sendAlone(attempt);
      return;
    }
    const items = responseItems(operation, frame, this.router.isSpread);
    const fits = this.#bytes + frame.length <= BATCH_BYTES_MAX && this.#items + items <= BATCH_ITEMS_MAX;
    if (!fits || attempt.hint !== this.#collected[0]?.hint) this.flush();
    const count = this.#collected.push(attempt);
    this.#bytes += frame.length;
    this.#items += items;
    if (count === BATCH_CALLS_MAX || items > BATCH_ITEMS_MAX) this.flush();
    else if (count === 1) void resolved.then(() => this.flush());
  }

  /** Sends the collected calls before their microtask. */
  flush(): void {
    if (this.#collected.length === 0) return;
    const attempts = this.#withoutCancelled(this.#collected);
    this.#collected = [];
    this.#bytes = this.#items = 0;
    if (attempts.length === 0) return;
    // Behind an unconfirmed batch, a call is a batch of one: an object that rejects the former then rejects both.
    const mayOvertake = !this.#unconfirmed.isEmpty || (this.#largeInFlight > 0 && !isLarge(attempts[0]!));
    if (attempts.length > 1 || mayOvertake) void this.#sendBatch(attempts);
    else void this.#sendAlone(attempts[0]!);
  }

  #withoutCancelled(attempts: readonly Attempt[]): Attempt[] {
    for (const attempt of attempts) if (attempt.call.isCancelled) this.#end(attempt).reject(new AbortError(undefined));
    return attempts.filter(({ call }) => !call.isCancelled);
  }

  #end(attempt: Attempt): Attempt {
    this.#inFlight -= 1;
    attempt.origin.release(this.#target);
    return attempt;
  }

  async #rpc(frame: Uint8Array, attempts: readonly Attempt[]): Promise<unknown> {
    const { router } = this;
    const mapHint = attempts[0]!.hint;
    const hint = attempts.some(({ call }) => call.needsUnits) ? requestingUnits(mapHint) : mapHint;
    const hasLarge = attempts.some(isLarge);
    this.#sender ??= router.sender(this.#target);
    const send = this.#sender;
    if (hasLarge) this.#largeInFlight += 1;
    try {
      return await send(frame, hint);
    } catch (error) {
      // A stub stays broken after an error.
      if (this.#sender === send) this.#sender = undefined;
      if (isForeignStub(error)) return await router.sender(this.#target)(frame, hint);
      throw error;
    } finally {
      if (hasLarge) this.#largeInFlight -= 1;
    }
  }

  #sendAlone(attempt: Attempt): Promise<void> {
    return this.#rpc(attempt.call.frame, [attempt]).then(
      (response) => this.#end(attempt).resolve(response),
      (error) => this.#end(attempt).reject(error),
    );
  }

  async #sendBatch(attempts: readonly Attempt[]): Promise<void> {
    const batch = this.#unconfirmed.add();
    let rejection: unknown;
    try {
      const { call: label } = attempts.find(({ call }) => !call.isRead) ?? attempts[0]!;
      const frames = attempts.map(({ call }) => call.frame);
      const request = batchRequest({ frames, followsLarge: this.#largeInFlight > 0 }, label.frame);
      let response = await this.#rpc(request, attempts);
      if (response instanceof ReadableStream) response = new Uint8Array(await new Response(response).arrayBuffer());
      rejection = this.#receive(attempts, response);
    } catch (error) {
      for (const attempt of attempts) this.#end(attempt).reject(error);
    }
    this.#unconfirmed.settle(batch, rejection ? () => this.#reject(attempts, rejection) : undefined);
  }

  /** If the object has executed no call, returns the response for each. */
  #receive(attempts: readonly Attempt[], routed: unknown): unknown {
    const response = this.router.learn(routed);
    let responses: readonly unknown[] | undefined = splitResponses(response);
    if (responses?.length !== attempts.length) {
      const failure = parseResponse(response);
      const isFailure = !(failure instanceof Uint8Array);
      if (isFailure && isGone(failure)) return response === routed ? response : MOVED;
      // One result cannot be that of each call, so it is reported as malformed.
      responses = attempts.map(() => (isFailure ? response : undefined));
    }
    for (let at = 0; at < attempts.length; at += 1) this.#end(attempts[at]!).resolve(responses[at]);
    return undefined;
  }

  #reject(attempts: readonly Attempt[], response: unknown): void {
    for (const attempt of this.#withoutCancelled(attempts)) this.#end(attempt).resolve(response);
  }
}
